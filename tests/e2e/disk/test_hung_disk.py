#!/usr/bin/env python3
"""A server whose disk stops responding warns, and then exits with its own status."""

import os
import pathlib
import unittest
from unittest import mock

from support import cell

DISK_HUNG = 24


class HungDisk(unittest.TestCase):
    def setUp(self):
        self.cell = cell.Cell(members=1)
        self.addCleanup(self.cell.close)
        self.cell.init()
        self.server = self.cell.servers[0]
        self.fault = pathlib.Path(self.cell.top, "fault")

    def start(self, timeout_ms):
        with mock.patch.dict(os.environ, COORD_FAILING_DISK=str(self.fault),
                             LD_PRELOAD=os.path.join(cell.HELPERS, "failing-disk.so")):
            self.server.start("--disk-timeout-ms", str(timeout_ms))

    def hang_in_a_write(self):
        self.cell.wait_ready()
        before = len(self.server.said())
        self.fault.write_text("hang")
        self.enterContext(self.cell.begin("put", "/during", "1"))
        cell.until(lambda: "the disk is not responding" in self.server.said()[before:], 15,
                   "the warning")

    def expect_exit(self):
        cell.until(lambda: not self.server.is_running(), 15, "the server exits")
        self.assertEqual(self.server.process.returncode, DISK_HUNG)
        self.assertRegex(self.server.said(), "error disk .*the disk is hung.* operation=fsync")

    def test_the_timeout_ends_a_server(self):
        self.fault.write_text("hang")
        self.start(1000)
        self.expect_exit()

    def test_a_server_survives_a_shorter_stall(self):
        self.start(600000)
        self.hang_in_a_write()
        self.fault.unlink()
        cell.until(lambda: "responding again" in self.server.said(), 15, "the recovery is logged")
        self.cell.wait_ready()

    def test_sigterm_works_without_a_timeout_and_loses_nothing(self):
        self.start(0)
        self.cell.wait_ready()
        self.cell.ok("put", "/before", "kept")
        self.hang_in_a_write()
        self.server.process.terminate()
        self.expect_exit()
        self.cell.start()
        self.assertEqual(self.cell.ok("get", "/before", "-o", "raw"), "kept")


if __name__ == "__main__":
    cell.main()
