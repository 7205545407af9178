#!/usr/bin/env python3
"""Short commands that only read open no session, and still find the leader."""

import pathlib
import unittest

from support import cell, narrow

READS = ("get /ready", "get --quorum /ready", "stat /ready", "ls -R /", "tree /", "export /", "import --dry-run export",
         "diff /ready value", "diff -r /ready export", "find /", "grep 1 /", "history /ready", "leader /led", "locks",
         "locks --tree", "status", "doctor", "top --count 1", "cell ls", "backup saved", "member ls", "level",
         "acl get /", "acl ls", "quota get /", "quota ls")


class Reads(unittest.TestCase):
    def test_they_write_no_log_entry(self):
        own = self.enterContext(cell.Cell(1))
        sequencer = self.enterContext(own.begin("elect", "/led", "--value", "me", "--ttl", "60s")).line()
        pathlib.Path(own.top, "value").write_text("1")
        pathlib.Path(own.top, "export").write_text(own.ok("export", "/ready"))

        def entries(command):
            before = own.json("status")["members"][0]["applied"]
            own.ok(*command.split(), cwd=own.top)
            return int(own.json("status")["members"][0]["applied"]) - int(before)

        for command in (*READS, f"check {sequencer}"):
            with self.subTest(command):  # the cell may write an entry of its own
                self.assertIn(0, (entries(command) for _ in range(3)))
        self.assertGreater(entries("put /ready 1"), 0)

    def test_a_long_walk_goes_on_in_a_session_and_ends_it(self):
        own = self.enterContext(cell.Cell(1))
        paths = ["/t", *(f"/t/{n}{leaf}" for n in range(1100) for leaf in ("", "/leaf"))]
        pathlib.Path(own.top, "nodes").write_text("".join(f'{{"path":"{path}","content":""}}\n' for path in paths))
        own.ok("import", "nodes", cwd=own.top)
        before = own.json("session", "ls")["sessions"][-1]["session"]
        self.assertCountEqual(own.ok("find", "/t").split(), paths)
        self.assertEqual([s["session"] for s in own.json("session", "ls")["sessions"]], [before + 2])

    def test_a_slow_answer_is_fetched_once(self):
        own = self.enterContext(narrow.NarrowCell(1))
        value = "x" * 100_000
        own.ok("put", "/large", value)
        own.narrow(100_000)  # so the deadline suffices for one transfer, but not for two
        cell.until(lambda: own.ctl("--deadline", "1900ms", "get", "/large").stdout.strip() == value, 10,
                   "the value arrives")

    def test_they_outlast_a_silent_leader(self):
        own = self.enterContext(cell.Cell(3))
        own.leader().pause()
        self.assertEqual(own.ok("get", "/ready"), "1\n")


if __name__ == "__main__":
    cell.main()
