#!/usr/bin/env python3
"""Short commands that only read open no session, and still find the leader."""

import unittest

from support import cell


class Reads(unittest.TestCase):
    def test_they_open_no_session(self):
        own = self.enterContext(cell.Cell(1))
        sequencer = self.enterContext(own.begin("elect", "/led", "--value", "me")).line()
        before = max(s["session"] for s in own.json("session", "ls")["sessions"])
        for command in "get /ready", "stat /ready", "ls -R /", "tree /", "locks", "acl ls", "leader /led", f"check {sequencer}":
            own.ok(*command.split())
        self.assertEqual(max(s["session"] for s in own.json("session", "ls")["sessions"]), before + 1)

    def test_they_outlast_a_silent_leader(self):
        own = self.enterContext(cell.Cell(3))
        own.leader().pause()
        self.assertEqual(own.ok("get", "/ready"), "1\n")


if __name__ == "__main__":
    cell.main()
