#!/usr/bin/env python3
"""Slow syncs delay writes, and cost no holder its lock."""

import os
import pathlib
import unittest
from unittest import mock

from support import cell

HOLDERS = 3
TTL = "4s"
SLOW_S = cell.sized(8, 40)


class SlowDisks(unittest.TestCase):
    def setUp(self):
        self.cell = cell.Cell()
        self.addCleanup(self.cell.close)
        self.cell.init()
        for server in self.cell.servers:
            with mock.patch.dict(os.environ, COORD_FAILING_DISK=str(self.fault(server)),
                                 LD_PRELOAD=os.path.join(cell.HELPERS, "failing-disk.so")):
                server.start("--lease-ms", "600")
        self.cell.wait_ready()
        self.cell.ok("put", "/before", "kept")
        self.holders = [self.enterContext(self.cell.begin(
            "lock", "--ttl", TTL, f"/job{number}", "--", "sh", "-c", "echo runs; exec sleep 600"))
            for number in range(HOLDERS)]
        for holder in self.holders:
            self.assertEqual(holder.line().strip(), "runs")
        self.writer = self.enterContext(cell.Writer(self.cell, "/written"))
        self.writer.line()

    def fault(self, server):
        return pathlib.Path(self.cell.top, f"fault-{server.id}")

    def all_hold(self):
        return all(holder.process.poll() is None for holder in self.holders)

    def test_no_holder_loses_its_lock_while_all_disks_are_slow(self):
        for server in self.cell.servers:
            self.fault(server).write_text("crawl")
        cell.stays(self.all_hold, SLOW_S, "the jobs run")
        self.assertEqual(self.cell.ok("get", "/before", "-o", "raw"), "kept")
        for server in self.cell.servers:
            self.fault(server).unlink()
            cell.stays(self.all_hold, 0.5, "the jobs run while the disks return")
        self.cell.wait_ready()
        self.assertTrue(all(self.cell.lock(f"/job{number}") for number in range(HOLDERS)))

    def test_step_down_is_refused_while_all_disks_are_slow(self):
        old = self.cell.leader()
        for server in self.cell.servers:
            self.fault(server).write_text("crawl")
        for options in [], ["--to", str(old.id % len(self.cell.servers) + 1)]:
            done = self.cell.ctl("step-down", *options)
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertRegex(done.stderr, "step-down: --to: .* slow" if options else "step-down: no member can take over: .* slow")
        self.assertIs(self.cell.leader(), old)
        self.assertTrue(self.all_hold())

    def test_a_leader_whose_disk_alone_is_slow_is_replaced(self):
        old = self.cell.leader()
        self.fault(old).write_text("hang")
        cell.until(lambda: "stepped down" in old.said(), 15, "the leader steps down")
        self.cell.ok("put", "/during", "1")
        self.assertTrue(self.all_hold())


if __name__ == "__main__":
    cell.main()
