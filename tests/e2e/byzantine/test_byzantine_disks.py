#!/usr/bin/env python3
"""A Byzantine cell whose five disks fill up together. Needs root, and is skipped without."""

import os
import unittest

from support import byzantine, cell, small_disk

SIZE_MIB = 32
REFUSED = "the disks of the cell are full"
VALUE = "x" * 250_000


class Small(byzantine.Byzantine):
    def __init__(self):
        super().__init__()
        self.options = ("--reserve-mib", "8", "--wal-mib", "1")

    def init(self):
        for server in self.servers:
            os.mkdir(server.directory)
            small_disk.mount(server.directory, SIZE_MIB)
        super().init()

    def close(self):
        for server in self.servers:
            server.kill()
            small_disk.unmount(server.directory)
        super().close()

    def put(self, path, value):
        """False if the disks are full."""
        done = self.ctl("--deadline", "60s", "put", "--parents", path, "-", input=value)
        if done.returncode != 0 and REFUSED not in done.stderr:
            self.show_logs()
            raise AssertionError(done.stderr)
        return done.returncode == 0


@cell.full_only
class FullDisks(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(Small())

    def test_the_cell_fills_its_disks_and_deletes_free_them(self):
        count = 0
        while self.cell.put(f"/fill/{count}", VALUE):
            count += 1
        self.assertEqual(len(self.cell.ok("ls", "/fill").split()), count)
        self.cell.ok("--deadline", "60s", "rm", "-r", "/fill")
        cell.until(lambda: self.cell.put("/again", "1"), 60, "the cell takes writes again")
        self.cell.wait_agree()

    def test_another_program_fills_them_and_refused_writes_do_not_use_up_the_reserve(self):
        for server in self.cell.servers:
            small_disk.fill_up(server)
        cell.until(lambda: not self.cell.put("/small", "1"), 60, "a write is refused")
        for _ in range(40):
            self.assertFalse(self.cell.put("/large", VALUE))
        reserves = [os.path.join(server.directory, "reserve") for server in self.cell.servers]
        cell.until(lambda: all(map(os.path.getsize, reserves)), 20, "each server has a part of its reserve")
        self.cell.ok("--deadline", "60s", "rm", "/ready")
        for server in self.cell.servers:
            os.unlink(os.path.join(server.directory, "foreign"))
        cell.until(lambda: self.cell.put("/again", "1"), 60, "the cell takes writes again")
        self.cell.wait_agree()


if __name__ == "__main__":
    small_disk.main()
