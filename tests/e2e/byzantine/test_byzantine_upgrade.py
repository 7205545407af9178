#!/usr/bin/python3
"""The feature level of a Byzantine cell: a rolling upgrade from the last release, and a new cell."""

import concurrent.futures
import contextlib
import signal
import subprocess
import threading
import unittest

from support import byzantine, cell, release

OLD = release.LAST
TRANSIENT = "lock", "--transient", "/order", "--", "true"


class Upgrade(unittest.TestCase):
    def refused(self, words, *arguments):
        done = self.cell.ctl(*arguments)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(words, done.stderr)

    def restart(self, server, program):
        self.assertEqual(server.stop(), 0)
        self.cell.program = program
        self.cell.start()
        self.cell.ok("--deadline", "30s", "lock", "/turn", "--", "true")

    def old_client(self, *arguments, **options):
        return self.enterContext(cell.Running([OLD.coordctl, *arguments], env=self.cell.environment(), **options))

    def count(self, shell, stop):
        """Writes and reads in one session, and returns how often."""
        turn = 0
        while not stop.wait(0.02):
            shell.process.stdin.write(f"put /count {turn}\nget /count\n".encode())
            shell.process.stdin.flush()
            self.assertEqual(shell.line(2 * turn + 1, 60), str(turn))
            turn += 1
        return turn

    def test_an_old_cell_is_upgraded_under_load_and_raises_its_level(self):
        OLD.build()
        own = self.cell = self.enterContext(byzantine.Byzantine({}, ("--level-after", "never"), OLD.coordd))
        sequencer = self.old_client("lock", "--ttl", "30s", "/held").line()
        leader = self.old_client("elect", "--ttl", "12s", "/primary", "--value", "old")
        leader.line()
        shell = self.old_client("--ttl", "30s", "--deadline", "60s", stdin=subprocess.PIPE)
        stop = threading.Event()
        load = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(self.count, shell, stop)
        self.addCleanup(stop.set)

        own.options = byzantine.SMALL  # the members pass the hold on
        for server in own.servers:
            self.assertEqual(own.json("status")["level"], OLD.level)
            self.restart(server, cell.COORDD)
        for program in OLD.coordd, cell.COORDD:
            self.restart(own.server(1), program)
        self.assertIn(f"level {OLD.level}; all members support level {cell.LEVEL}; on hold", own.ok("level"))
        self.assertEqual(own.ok("--deadline", "30s", "level", "raise"), f"level {cell.LEVEL}\n")
        own.ok(*TRANSIENT)
        self.assertEqual(self.old_client("lock", "--limit", "2", "/permits", "--", "true").wait(), 0)

        stop.set()
        self.assertGreater(load.result(), 0)
        self.assertEqual(own.ok("check", sequencer), "held\n")
        leader.signal(signal.SIGKILL)
        cell.until(lambda: own.ok("get", "-o", "raw", "/primary") == "", 60, "the value ends with its session")
        own.wait_agree()
        for server in own.servers:
            self.assertNotIn("differs from", server.said())

    def test_no_operator_overrides_the_hold_of_a_party(self):
        OLD.build()
        own = self.cell = self.enterContext(contextlib.closing(byzantine.Byzantine(founder=OLD.coordd)))
        own.init()
        own.launch(own.server(5), "--level-after", "never")
        own.start()
        cell.until(lambda: "all members support" in own.ok("level"), 20, "the five have met")
        self.refused("level_after = never", "level", "raise")
        self.assertEqual(own.json("status")["level"], OLD.level)
        self.restart(own.server(5), cell.COORDD)
        self.assertEqual(own.ok("--deadline", "30s", "level", "raise"), f"level {cell.LEVEL}\n")

    def test_a_new_cell_has_transient_locks_and_admits_to_semaphores(self):
        own = self.cell = self.enterContext(byzantine.Byzantine())
        self.assertEqual(own.json("status")["level"], cell.LEVEL)
        own.ok(*TRANSIENT)
        self.assertNotIn("order", own.ok("ls", "/"))
        self.enterContext(own.begin("lock", "--limit", "1", "/pool")).line()
        self.enterContext(own.begin("lock", "--limit", "1", "/pool"))
        own.wait_in_line("/pool")
        self.refused("permit", "lock", "--try", "/pool", "--", "true")
        own.ok("lock", "--wait", "20s", "--keep", "1h", "/pool")  # a stop passes the waiter
        self.refused("all five members", "level", "raise", "--without", "3")
        own.ok("acl", "set", "/", "known=write")
        own.tls = str(own.certs.user("bob"))
        self.refused("admin", "level", "hold")


if __name__ == "__main__":
    cell.main()
