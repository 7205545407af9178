#!/usr/bin/env python3
"""A memory cell whose tmpfs fills up. Needs root, and is skipped without."""

import os
import unittest

from support import cell, small_disk
from support.memory_cell import MemoryCell

VALUE = "x" * 250_000


class SmallMemoryCell(MemoryCell):
    def init(self):
        for server in self.servers:
            os.mkdir(server.directory)
            small_disk.mount(server.directory, 16)

    def close(self):
        for server in self.servers:
            server.kill()
            small_disk.unmount(server.directory)
        super().close()


class FullTmpfs(unittest.TestCase):
    def test_writes_are_refused_but_the_cell_keeps_its_leader_and_deletes(self):
        with SmallMemoryCell(cell.sized(1, 3), options=("--no-wait", *cell.STEADY)) as c:
            c.ok("mkdir", "/fill")
            done = c.ctl(input="".join(f"put /fill/{n} {VALUE}\n" for n in range(100)), seconds=60)
            self.assertIn("the disks of the cell are full", done.stderr)
            self.assertEqual(c.ok("get", "/fill/0").strip(), VALUE)
            c.ok("rm", "-r", "/fill")
            cell.until(lambda: c.ctl("put", "/again", "1").returncode == 0, 30, "the cell takes writes")

    def test_doctor_sees_a_tmpfs_that_another_program_has_filled(self):
        with SmallMemoryCell(1) as c:
            small_disk.fill_up(c.server(1))
            cell.until(lambda: "critical: disk-space" in c.ctl("doctor").stdout, 20, "doctor reports it")
            c.ok("rm", "/ready")


if __name__ == "__main__":
    small_disk.main()
