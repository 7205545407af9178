#!/usr/bin/env python3
"""Commands without a session find the leader as sessions do, and stay with it."""

import contextlib
import unittest
from collections.abc import Callable

from support import cell, metrics, outside
from support.forwarding import Forwarder

DEPTH = 63  # a walk needs a round trip for each level


class Swallower(Forwarder):
    """Counts and drops what contains the word."""

    word, swallowed = b"/swallowed", 0

    def _pump(self, source, sink, lost):
        with source, contextlib.suppress(OSError):
            while data := source.recv(65536):
                self.swallowed += self.word in data
                sink.sendall(b"" if self.word in data else data)


class Tripwire(Forwarder):
    """Runs the action once, before it passes on the first request for the third level of the tree."""

    action: Callable[[], None] | None = None

    def _pump(self, source, sink, lost):
        with source, contextlib.suppress(OSError):
            while data := source.recv(65536):
                if b"/app/d/d/d" in data and (action := self.action):
                    self.action = None
                    action()
                sink.sendall(data)


class Follow(unittest.TestCase):
    def test_a_silent_leader_costs_a_listing_one_pause(self):
        own = self.enterContext(metrics.Plain(3))
        own.ok("mkdir", "-p", "/app" + "/d" * DEPTH)
        leader, port = own.leader(), cell.free_ports(1)
        tunnel = self.enterContext(contextlib.closing(Tripwire(port, leader.port)))
        tunnel.action = leader.pause
        command = self.enterContext(own.begin("--endpoints", f"127.0.0.1:{port},{own.endpoints}", "ls", "-R", "/app"))
        self.assertEqual(command.wait(), 0, command.complained())  # too short for a pause in each request
        self.assertEqual(len(command.lines()), DEPTH)
        self.assertIsNone(tunnel.action, "the leader was paused during the listing")

    def test_a_write_without_an_answer_is_not_sent_again(self):
        own = self.enterContext(cell.Cell(1))
        own.ok("quota", "set", "--who=anonymous", "sessions=0")
        port = cell.free_ports(1)
        tunnel = self.enterContext(contextlib.closing(Swallower(port, own.servers[0].port)))
        done = cell.run([cell.COORDCTL, "quota", "set", "/swallowed", "nodes=1"], env={**own.environment(), **outside.only(port)})
        self.assertEqual((done.returncode, tunnel.swallowed), (69, 1), done.stderr)
        self.assertIn("may", done.stderr)

    def test_a_read_waits_until_a_recovered_cell_serves(self):
        own = self.enterContext(cell.Cell(1))
        own.kill_all()
        done = cell.run([cell.COORDD, "recover", "--force", "--dir", own.servers[0].directory])
        self.assertEqual(done.returncode, 0, done.stderr)
        own.servers[0].start()
        own.ok("status")
        patient = self.enterContext(own.begin("--deadline", "2m", "get", "/ready"))
        hasty = own.ctl("--deadline", "1s", "get", "/ready")
        self.assertEqual(hasty.returncode, 69)
        self.assertIn("restored or recovered", hasty.stderr)
        self.assertIn("restored or recovered", own.ctl("--deadline", "10m", "top", "--count", "1", "--json").stdout)
        self.assertIsNone(patient.process.poll(), patient.complained())
        if cell.FULL:  # the wait takes a minute
            self.assertEqual(patient.wait(60), 0, patient.complained())
            self.assertEqual(patient.lines(), ["1"])


if __name__ == "__main__":
    cell.main()
