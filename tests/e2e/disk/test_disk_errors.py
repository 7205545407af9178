#!/usr/bin/env python3
"""The disks of all members fail in the same way, for a while, and are well again. What is sound
must not be given up for damaged, and with an exceeded quota the cell lives on, as it does with
full disks."""

import glob
import os
import unittest

from support import cell

SHIM = os.path.join(cell.HELPERS, "failing-disk.so")
OPTIONS = ("--reserve-mib", "4", "--checkpoint-slots", "40", "--log-keep-slots", "1")
DISK = 16  # COORDD_EXIT_DISK
END_S = 30
LARGE = "x" * 100_000


class DiskErrors(unittest.TestCase):
    def setUp(self):
        self.own = self.enterContext(cell.Cell(options=OPTIONS))
        self.wish = self.own.top + "/wish"
        self.own.ok("put", "/keep", "sound")
        self.fill(5)
        self.own.write("/w", 100)
        cell.until(lambda: all(self.has_state(s) for s in self.own.servers), END_S,
                   "each has saved a state")
        self.own.kill_all()
        os.environ.update(LD_PRELOAD=SHIM, COORD_FAILING_DISK=self.wish)
        self.addCleanup(os.environ.pop, "COORD_FAILING_DISK")
        self.addCleanup(os.environ.pop, "LD_PRELOAD")

    def fill(self, count):
        """What cannot be written is refused. How often that was so."""
        return sum(self.own.ctl("--deadline", "3s", "put", "--parents", f"/many/{i}", "-",
                                input=LARGE).returncode != 0 for i in range(count))

    def has_state(self, server):
        return os.path.getsize(server.directory + "/state.db") > len(LARGE)

    def inject(self, fault):
        with open(self.wish + ".new", "w", encoding="ascii") as file:
            file.write(fault)
        os.rename(self.wish + ".new", self.wish)

    def test_a_state_that_cannot_be_read_for_a_moment_is_kept(self):
        self.inject("read")
        for server in self.own.servers:
            server.start(*OPTIONS)
        for server in self.own.servers:
            self.assertEqual(server.wait(END_S), DISK, server.said()[-1000:])
            self.assertEqual(glob.glob(server.directory + "/*.damaged*"), [])
        os.unlink(self.wish)
        self.own.start()
        self.assertEqual(self.own.ok("get", "/keep"), "sound\n")
        self.own.wait_agree()

    def test_an_exceeded_quota_is_a_full_disk(self):
        self.own.start()
        self.inject("quota")
        cell.until(lambda: self.fill(10) > 0, END_S, "writes are refused")
        self.assertEqual([s.id for s in self.own.servers if not s.is_running()], [])
        self.assertEqual(self.own.ok("get", "/keep"), "sound\n")
        os.unlink(self.wish)
        cell.until(lambda: self.own.ctl("put", "/keep", "more").returncode == 0, END_S,
                   "writes are taken again")
        self.assertEqual([s.id for s in self.own.servers if not s.is_running()], [])


if __name__ == "__main__":
    cell.main()
