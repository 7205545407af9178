#!/usr/bin/env python3
"""A founding in the middle of an upgrade leaves the way back open."""

import pathlib
import unittest

from support import cell, release
from support.memory_cell import MemoryCell

OLD = release.LAST


class Mixed(MemoryCell):
    upgraded: set[int] = set()

    def boot(self, *servers):
        for server in servers:
            server.start(*self.arguments(server.id), program=cell.COORDD if server.id in self.upgraded else OLD.coordd)


class Foundings(unittest.TestCase):
    def setUp(self):
        OLD.build("coordd")
        self.cell = Mixed(3)
        self.addCleanup(self.cell.close)

    def reboot_all(self, *upgraded):
        """Returns the level at which the cell serves."""
        c = self.cell
        c.power_off(*(server for server in c.servers if server.process is not None))
        c.upgraded = set(upgraded)
        c.start()
        return c.json("status")["level"]

    def test_seats_of_two_releases_found_the_cell_at_the_lower_level(self):
        for upgraded in (1,), (1, 2), (2, 3):
            with self.subTest(upgraded=upgraded):
                self.assertEqual(self.reboot_all(*upgraded), OLD.level)
        self.assertEqual(self.reboot_all(1, 2, 3), cell.LEVEL)

    def test_a_founding_keeps_the_level_and_the_hold_of_its_backup(self):
        c = self.cell
        folder = pathlib.Path(c.top, "backups")
        c.options += "--backup-dir", str(folder), "--backup-every", "1s"
        self.reboot_all()
        c.upgraded = {1}
        c.reboot(c.server(1))
        c.ok("level", "hold")
        c.upgraded = {1, 2, 3}
        for server in c.servers[1:]:
            c.reboot(server)
        c.ok("put", "/kept", "1")
        for _ in range(2):
            before = set(folder.glob("*.backup"))
            cell.until(
                lambda: all(set(folder.glob(f"*-m{s.id}-*.backup")) - before for s in c.servers),
                cell.READY_S,
                "backups",
            )
        self.assertEqual(self.reboot_all(1, 2, 3), OLD.level)
        self.assertIn("hold", c.ok("level").splitlines()[0])
        c.upgraded = {1, 2}
        c.reboot(c.server(3))
        self.assertEqual(c.ok("get", "/kept"), "1\n")


if __name__ == "__main__":
    cell.main(skip=OLD.missing())
