#!/usr/bin/python3
"""Locks that outlive their process: lock --keep, lock --renew and unlock."""

import os
import subprocess
import time
import unittest
from typing import Any

from support import cell


class WithCell(unittest.TestCase):
    cell: Any

    def keep(self, *arguments: str, duration: str = "2h") -> str:
        return str(self.cell.ok("lock", "--keep", duration, *arguments).strip())

    def holder(self, path: str) -> Any:
        return self.cell.lock(path)["holders"][0]

    def refused(self, code: int, text: str, *arguments: str) -> None:
        done = self.cell.ctl(*arguments)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(text, done.stderr)


class Commands(WithCell):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cell = cls.enterClassContext(cell.Cell(1))

    def test_keep_list_renew_and_unlock(self) -> None:
        sequencer = self.keep("--note", "disk swap\x1b[2J", "/deploy")
        self.refused(75, "not acquired", "lock", "--try", "--keep", "1m", "/deploy")
        table = self.cell.ok("locks", "/deploy")
        self.assertRegex(table, r"kept by \S+ until \S+Z: disk swap")
        self.assertNotIn("\x1b", table)
        before = self.holder("/deploy")
        self.assertEqual(self.keep("--renew", sequencer, duration="30d"), sequencer)
        self.cell.ok("lock", "--renew", sequencer)
        after = self.holder("/deploy")
        self.assertGreater(after["until_ms"], before["until_ms"] + 29 * 86400000)
        for field in ("note", "since_ms", "sequencer"):
            self.assertEqual(after[field], before[field])
        with self.cell.begin("lock", "--keep", "1h", "/deploy") as waiter:
            self.cell.wait_in_line("/deploy")
            self.cell.ok("unlock", sequencer)
            self.assertEqual(waiter.wait(), 0)
            self.refused(1, "no longer held", "unlock", sequencer)
            self.refused(1, "no longer held", "lock", "--renew", sequencer)
            self.cell.ok("check", waiter.line())

    def test_a_long_lease_is_readable_and_its_end_is_said_once(self) -> None:
        for duration, shown in ("50m", r"\d+m"), ("3h", r"\dh\d+m"), ("30d", r"(29|30)d\d+h\d+m"):
            sequencer = self.keep("/long", duration=duration)
            self.assertRegex(self.cell.ok("locks", "/long"), rf" {shown}\d+s ")
            self.assertRegex(self.cell.ok("session", "ls"), rf" {shown}\d+s ")
            self.cell.ok("unlock", sequencer)
        self.assertEqual(self.cell.ctl("unlock", sequencer).stderr.count("no longer held"), 1)

    def test_a_refusal_names_the_holder(self) -> None:
        def says(text: str, *words: str) -> None:
            cell.until(lambda: text in self.cell.ctl("lock", *words).stderr, 60, text)

        self.keep("--note", "disk swap", "/frozen", duration="1h30m")
        says("Z: disk swap", "--try", "/frozen")
        says("Z: disk swap", "--wait", "100ms", "/frozen")
        with self.cell.begin("lock", "/busy") as holder:
            holder.line()
            says(f"pid {self.holder('/busy')['pid']}) since ", "--try", "/busy")

    def test_a_path_in_place_of_the_sequencer_tells_where_to_find_it(self) -> None:
        self.refused(2, "'locks --json'", "unlock", "/x")
        self.refused(2, "'locks --json'", "lock", "--renew", "/x")
        self.assertIn("'locks --json'", self.cell.ctl(input="unlock /x\n").stderr)

    def test_an_operator_ends_it(self) -> None:
        first, second = self.keep("--shared", "/force"), self.keep("--shared", "/force")
        self.cell.ok("session", "kill", str(self.holder("/force")["session"]))
        self.refused(1, "no longer held", "check", first)
        self.cell.ok("check", second)
        self.assertIn("now free", self.cell.ok("unlock", "--force", "/force"))

    def test_bad_input_and_a_lost_sequencer_leave_no_lock(self) -> None:
        for text, *words in (("--keep", "--keep", "0"), ("1ms and 30d", "--keep", "31d"),
                             ("--note", "--note", "x"), ("sequencer", "--renew"),
                             ("256", "--keep", "1h", "--note", "x" * 257),
                             ("no command", "--keep", "1h", "--", "true")):
            self.refused(2, text, "lock", "/bad", *words)
        with open("/dev/full", "wb") as full:
            done = subprocess.run([cell.COORDCTL, "lock", "--keep", "1h", "/bad"], stdout=full,
                                  stderr=subprocess.DEVNULL, env=self.cell.environment(),
                                  check=False)
        self.assertEqual(done.returncode, 1)
        self.assertEqual(self.cell.json("locks", "/bad")["locks"], [])

    def test_it_outlives_the_shell(self) -> None:
        sequencer = self.cell.ok(input="lock --keep 1h shell\n").strip()
        self.cell.ok(input=f"lock --renew {sequencer}\nunlock {sequencer}\n")
        self.assertEqual(self.cell.json("locks", "/shell")["locks"], [])


class Cells(WithCell):
    def test_leader_changes_and_an_outage_neither_prolong_nor_shorten_it(self) -> None:
        self.cell = self.enterContext(cell.Cell(3))
        asked = time.monotonic()
        self.keep("/long")
        answered = time.monotonic()
        self.keep("/short", duration="1s")
        self.cell.ctl("step-down")
        self.cell.kill_all()
        cell.until(lambda: time.monotonic() > answered + 3, 30, "the outage has lasted")
        self.cell.start()
        least = time.monotonic() - answered
        passed = 7200 - self.holder("/long")["lease_left_ms"] / 1000
        self.assertLess(passed, time.monotonic() - asked + 0.01)
        self.assertLess(least - passed, cell.sized(2.5, 1), "the outage of 3 s has prolonged the lock")  # K4
        self.cell.ok("lock", "/short", "--", "true")
        self.cell.wait_agree()

    def test_rights_quota_and_restore(self) -> None:
        self.cell = self.enterContext(cell.Cell(1))
        server, backup = self.cell.servers[0], os.path.join(self.cell.top, "backup")
        anonymous = ("--endpoints", f"[::ffff:127.0.0.1]:{server.port}")
        self.cell.ok("quota", "set", "--who", "anyone", "sessions=2")
        sequencer = self.keep(*anonymous, "--note", "freeze", "/a")
        self.refused(1, "sessions=2", *anonymous, "lock", "--keep", "1h", "/b")
        self.cell.ok("acl", "set", "/a", "anyone=read")
        for command in (["unlock"], ["lock", "--renew"]):
            self.assertIn("permission", self.cell.ctl(*anonymous, *command, sequencer).stderr)
        self.cell.ok("backup", backup)
        server.kill()
        server.directory += "-restored"
        done = cell.run([cell.COORDD, "restore", "--dir", server.directory, "--address",
                         server.address, "--first", "--no-wait", backup])
        self.assertIn("kept locks (1)", done.stdout + done.stderr)
        server.start("--tls", "off")
        cell.until(lambda: self.cell.ctl("stat", "/a").returncode == 0, 30, "it serves")
        self.assertEqual(self.cell.json("status")["level"], cell.LEVEL)
        self.refused(1, "earlier epoch", "unlock", sequencer)
        self.assertEqual(self.holder("/a")["note"], "freeze")
        self.cell.ok("unlock", self.holder("/a")["sequencer"])


if __name__ == "__main__":
    cell.main()
