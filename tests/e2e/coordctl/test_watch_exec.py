#!/usr/bin/env python3
"""Each run of `watch --exec` gets a true state of its node, also if the event has none."""

import itertools
import json
import os
import pathlib
import signal
import unittest

from support import byzantine, cell, secure

SHOW = 'echo "$COORD_EVENT_KIND $COORD_EVENT_PATH $COORD_EVENT_EXISTS $(cat)"'
NUMBERS = itertools.count()


class Watching(unittest.TestCase):
    cell: "cell.Cell"

    def begin(self, *arguments, command=SHOW):
        return self.enterContext(self.cell.begin("watch", *arguments, "--exec", command))

    def begin_held(self, *arguments):
        """The first run lasts until self.gate is touched, so that events queue up."""
        self.gate = pathlib.Path(self.cell.top, f"gate-{next(NUMBERS)}")
        running = self.begin(*arguments, command=f"{SHOW}; until [ -e {self.gate} ]; do sleep 0.02; done")
        self.addCleanup(self.gate.touch)
        running.line(0)
        return running

    def txn(self, *lines):
        self.cell.ok("txn", "-f", "-", input="".join(line + "\n" for line in lines))

    def assert_runs(self, running, *wanted):
        running.line(len(wanted) - 1)
        self.assertEqual(running.lines(), list(wanted))


class States(Watching):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1))

    def test_a_lock_has_the_content_of_its_moment(self):
        self.cell.ok("put", "/locked", "old")
        running = self.begin_held("--value", "/locked")
        self.cell.ok("lock", "/locked", "--", cell.COORDCTL, "put", "/locked", "new")
        self.gate.touch()
        wanted = "present /locked 1 old", "lock-held /locked 1 old", "content /locked 1 new", "lock-free /locked 1 new"
        self.assert_runs(running, *wanted)

    def test_an_overtaken_write_has_the_next_content_and_the_others_keep_theirs(self):
        running = self.begin_held("--value", "/fast")
        self.txn("put /fast one", "put /fast two")
        self.txn('put /fast ""', "put /fast three")
        self.cell.ok("put", "/fast", "")
        self.txn("put /fast four", "delete /fast")
        self.cell.ok("put", "/fast", "")
        self.gate.touch()
        first = "absent /fast 0 ", "created /fast 1 two", "content /fast 1 two", *["content /fast 1 three"] * 2
        self.assert_runs(
            running, *first, "content /fast 1 ", "content /fast 0 ", "deleted /fast 0 ", "created /fast 1 "
        )

    def test_a_raw_event_has_no_value_that_its_own_entry_overwrites(self):
        self.cell.ok("mkdir", "/raw")
        running, parent = (
            self.enterContext(self.cell.begin("watch", "--value", "--json", option, "/raw"))
            for option in ("-r", "--children")
        )
        running.line(0), parent.line(0)
        self.txn('put /raw/a ""', 'put /raw/b ""', "put /raw/a one")
        self.txn('put /raw/b ""', "delete /raw/b")
        self.txn("put /raw/a two", 'put /raw/a ""')
        self.cell.ok("elect", "/raw/leader", "--value", "host", "--", "true")
        running.line(9), parent.line(4)
        events = [(e["event"], e["path"], e["exists"], e.get("content")) for e in map(json.loads, running.lines())]
        wanted = [
            ("created", "/raw/a", True, None),
            ("created", "/raw/b", True, ""),
            ("content", "/raw/a", True, "one"),
            ("content", "/raw/b", True, None),
            ("deleted", "/raw/b", False, None),
            ("content", "/raw/a", True, None),
            ("content", "/raw/a", True, ""),
            ("created", "/raw/leader", True, None),
            ("content", "/raw/leader", True, "host"),
        ]
        self.assertEqual(events[1:10], wanted)
        self.assertEqual([line for line in parent.lines()[1:] if "content" in json.loads(line)], [])

    def test_a_resync_has_the_state_with_and_without_value(self):
        self.cell.ok("put", "--parents", "/listed/node", "blue")
        generation = self.cell.json("stat", "/listed/node")["content_generation"]
        with_value, missing = self.begin("--value", "/listed/node"), self.begin("--value", "/listed/none")
        plain = self.begin("/listed/node", command='echo "$COORD_EVENT_EXISTS $COORD_EVENT_GENERATION $(cat)"')
        for running in with_value, missing, plain:
            running.line(0)
        self.cell.ok("acl", "set", "/listed", "anyone=admin")
        self.assert_runs(with_value, "present /listed/node 1 blue", "resync /listed/node 1 blue")
        self.assert_runs(missing, "absent /listed/none 0 ", "resync /listed/none 0 ")
        self.assert_runs(plain, *[f"1 {generation} blue"] * 2)

    def test_added_children_and_locked_descendants_have_their_own_content(self):
        names = [f"/top/{number}" for number in range(100)]
        self.txn("put /top top", "put /top/old old")
        children, subtree = self.begin("--value", "--children", "/top"), self.begin("--value", "-r", "/top")
        children.line(0), subtree.line(0)
        self.cell.ok("lock", "/top/old", "--", "true")
        self.assert_runs(subtree, "present /top 1 top", "lock-held /top/old 1 old", "lock-free /top/old 1 old")
        self.txn(*(f"put {name} {name}" for name in names))
        self.assert_runs(children, "present /top 1 top", *(f"child-added {name} 1 {name}" for name in names))

    def test_a_replay_has_the_state_of_nodes_that_have_changed_since(self):
        self.cell.ok("mkdir", "/past")
        since = "-r", "--from", str(self.cell.json("stat", "/past")["modified_revision"]), "/past"
        for name, value in ("a", "one"), ("a", "two"), ("b", ""):
            self.cell.ok("put", f"/past/{name}", value)
        self.cell.ok("lock", "/past/b", "--", "true")
        of_b = "created /past/b 1 ", "lock-held /past/b 1 ", "lock-free /past/b 1 "
        for options in ("--value",), ():
            self.assert_runs(self.begin(*options, *since), "created /past/a 1 two", "content /past/a 1 two", *of_b)

    def test_a_read_behind_a_full_queue_makes_no_value_go_back(self):
        self.txn("put /full 0", "put /full/other 0")
        running = self.begin_held("--value", "-r", "/full")
        self.cell.ok("acl", "set", "/full", "anyone=admin")
        for _ in range(3):
            self.txn(*["put /full/other 1"] * 120)
        for value in "12":
            self.cell.ok("put", "/full", value)
        self.gate.touch()
        running.line(363, 60)
        values = [line.split(" ")[3] for line in running.lines() if " /full " in line]
        self.assertEqual((values[2:], sorted(values)), (["1", "2"], values))
        self.assertNotIn("", values)

    def test_a_node_that_is_deleted_before_the_first_read_is_absent(self):
        self.cell.ok("put", "/brief", "1")
        command = [os.path.join(cell.HELPERS, "coordctl-racing"), "watch", "--value", "/brief", "--exec", SHOW]
        with cell.Running(
            command, env={**self.cell.environment(), "BEFORE_GET": f"{cell.COORDCTL} rm /brief"}
        ) as running:
            self.assert_runs(running, "absent /brief 0 ", "deleted /brief 0 ")


class Outages(Watching):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(1))
        self.txn("put /app blue", "put /app/unread green")

    def stall(self):
        """Returns a watch that has run all that it can while the server is paused."""
        running = self.begin_held("--value", "-r", "--ttl", "60s", "--deadline", "3s", "/app")
        twin = self.enterContext(self.cell.begin("watch", "-r", "/app"))
        twin.line(0)
        for path in "/app", "/app/unread":
            self.cell.ok("lock", path, "--", "true")
        twin.line(4)
        self.cell.servers[0].pause()
        self.gate.touch()
        cell.until(lambda: "/app/unread: CMD waits until" in running.complained(), 20, "it says why it waits")
        self.assert_runs(running, "present /app 1 blue", "lock-held /app 1 blue", "lock-free /app 1 blue")
        return running

    def test_only_a_run_that_needs_a_read_waits_for_the_cell(self):
        running = self.stall()
        self.cell.servers[0].resume()
        self.assertEqual(
            [running.line(3), running.line(4)], [f"lock-{word} /app/unread 1 green" for word in ("held", "free")]
        )

    def test_term_ends_that_wait(self):
        running = self.stall()
        running.signal(signal.SIGTERM)
        self.assertEqual((running.wait(), len(running.lines())), (0, 3))

    def test_after_an_expiry_the_runs_that_need_no_read_are_made(self):
        running = self.begin_held("--value", "-r", "/app")
        self.cell.ok("lock", "/app/unread", "--", "true")
        self.cell.ok("put", "/app", "red")
        (session,) = [s for s in self.cell.json("session", "ls")["sessions"] if s["pid"] == running.process.pid]
        self.cell.ok("session", "kill", str(session["session"]))
        self.gate.touch()
        running.line(3)
        self.assertEqual(
            running.lines(), ["present /app 1 blue", "content /app 1 red", "resync /app 1 red", "present /app 1 red"]
        )
        self.assertIn("/app/unread: CMD is not run for the lock-held event", running.complained())


class Rights(Watching):
    def test_cmd_is_not_run_for_an_unreadable_node(self):
        own = self.cell = self.enterContext(secure.Secured())
        self.txn("put /app blue", "put /app/secret green")
        own.ok("acl", "set", "/", "known=read")
        running = self.begin_held("--value", "-r", "/app", f"--tls-dir={own.certs.user('alice')}")
        own.ok("lock", "/app/secret", "--", "true")
        own.ok("acl", "set", "/app/secret", "bob=read")
        self.gate.touch()
        self.assert_runs(running, "present /app 1 blue", "resync /app 1 blue")
        self.assertIn("/app/secret: CMD is not run for the lock-held event", running.complained())
        own.ok("acl", "set", "/app", "bob=read")
        self.assertEqual((running.wait(), len(running.lines())), (1, 2))
        self.assertIn("permission denied", running.complained())


class InAByzantineCell(Watching):
    def test_a_read_gives_the_content(self):
        self.cell = self.enterContext(byzantine.Byzantine())
        self.cell.ok("mkdir", "/top")
        running = self.begin("--value", "--children", "/top")
        running.line(0)
        self.cell.ok("put", "/top/new", "blue")
        self.assert_runs(running, "present /top 1 ", "child-added /top/new 1 blue")


if __name__ == "__main__":
    cell.main()
