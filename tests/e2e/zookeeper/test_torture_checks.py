#!/usr/bin/env python3
"""The checks of `tests/system/torture/run --zookeeper` find what is wrong, and a short run passes them."""

import os
import pathlib
import sys
import tempfile
import unittest

from support import cell, relays

sys.dont_write_bytecode = True
sys.path.append(os.path.join(cell.ROOT, "tests/system/torture"))
from zookeeper_run import CLIENT, Trace


class Checks(unittest.TestCase):
    def setUp(self):
        self.path = pathlib.Path(self.enterContext(tempfile.NamedTemporaryFile()).name)

    def anomalies(self, *lines):
        self.path.write_text("".join(line + "\n" for line in lines))
        return Trace(str(self.path)).anomalies()

    def test_a_read_may_miss_only_a_write_that_had_not_ended(self):
        self.assertEqual(self.anomalies("made 1 3 7", "saw 2 4 6"), [])
        self.assertEqual(self.anomalies("saw 4 5 6", "made 1 3 7"),
                         ["a request of 4.0 saw version 6 when 7 was known"])

    def test_a_version_is_made_once(self):
        self.assertEqual(self.anomalies("made 1 3 7", "made 2 4 7"), ["2 writes made version 7"])

    def test_a_holder_counts_until_its_release_or_its_last_timeout(self):
        first = ("believes 1 1 3", "believes 1 2 4")
        self.assertEqual(self.anomalies(*first, "believes 2 4.5 6"), [])
        self.assertEqual(self.anomalies(*first, "releases 1 2.5", "believes 2 3.5 6"), [])
        self.assertEqual(self.anomalies(*first, "believes 2 3.5 6"), ["2 held the lock from 3.5, and 1 until 4.0"])

    @cell.full_only
    def test_a_client_notices_a_lost_write_a_repeated_one_and_a_lost_ephemeral_node(self):
        own = self.enterContext(cell.Cell(1, options=cell.STEADY))
        relay = self.enterContext(relays.serving(own))[0]
        self.enterContext(cell.Running([sys.executable, "-B", CLIENT, self.path, "c", "1", str(relay.port)],
                                       env={**os.environ, "PYTHONPATH": cell.E2E}))
        cell.until(lambda: Trace(str(self.path)).counts["bursts"] > 30, 10, "all workers write")
        self.assertEqual(Trace(str(self.path)).anomalies(), [])

        def found(text):
            return any(text in anomaly for anomaly in Trace(str(self.path)).anomalies())
        own.ok("put", "/zk/c-0", "0")
        cell.until(lambda: found("c-0: "), 10, "the lost write is noticed")
        own.ok("put", "/zk/c-1", own.ok("get", "/zk/c-1").strip())
        cell.until(lambda: found("c-1: "), 10, "the repeated write is noticed")
        for name in own.ok("ls", "/zk/alive").split():
            own.ctl("rm", f"/zk/alive/{name}")
        cell.until(lambda: found("lost its node"), 10, "the lost node is noticed")

    @cell.full_only
    def test_a_short_run_finds_nothing(self):
        done = cell.run([os.path.join(cell.ROOT, "tests/system/torture/run"), "--minutes", "0.2", "--zookeeper",
                         *["--loopback"] * (os.geteuid() != 0)], 150)
        self.assertEqual(done.returncode, 0, done.stdout[-4000:] + done.stderr)
        self.assertRegex(done.stdout, r"ZooKeeper hand-offs +[1-9]")


if __name__ == "__main__":
    cell.main()
