#!/usr/bin/env python3
"""Whoever has release 0.1 goes on with this one: what its servers stored is there whole, and
a cell is brought from one to the other member by member, while clients of both work on it."""

import json
import os
import tarfile
import tempfile
import unittest

import cell
import release
import test_divergence

STORED = os.path.join(cell.HERE, "release")
STORED_PORTS = range(9471, 9474)  # what its members know of each other
CHANGES_BY_ITSELF = {"revision", "lease_left_ms"}
# States are saved, compared and sent to others every few slots.
OPTIONS = (*cell.STEADY, "--checkpoint-slots", "40", "--log-keep-slots", "20")


def told(found):
    """Without what passes with time."""
    if isinstance(found, dict):
        return {k: told(v) for k, v in found.items() if k not in CHANGES_BY_ITSELF}
    return [told(f) for f in found] if isinstance(found, list) else found


class AsBefore(unittest.TestCase):
    def assert_as_before(self, now, before, where=""):
        """All that was there, and as it was; there may be more."""
        if isinstance(before, dict):
            for key, value in before.items():
                self.assertIn(key, now, where)
                self.assert_as_before(now[key], value, f"{where}.{key}")
        elif isinstance(before, list):
            self.assertEqual(len(now), len(before), where)
            for i, value in enumerate(before):
                self.assert_as_before(now[i], value, f"{where}[{i}]")
        else:
            self.assertEqual(now, before, where)

    def assert_well(self, own):
        """All have the same state, and nobody ever had another."""
        own.wait_agree(60)
        for server in own.servers:
            said = [line for line in server.said().splitlines() if "quarantine" in line]
            self.assertEqual(said, [], f"member {server.id}")


class Stored(AsBefore):
    """The members died while clients held locks (release/make.py)."""

    def setUp(self):
        cell.until(lambda: cell.reserve(STORED_PORTS), 60, "nobody else plays this")
        top = tempfile.mkdtemp(prefix="coord-e2e-")
        with tarfile.open(os.path.join(STORED, "cell.tar.xz")) as archive:
            archive.extractall(top)
        with open(os.path.join(STORED, "cell.json"), encoding="utf-8") as file:
            self.before = json.load(file)
        self.cell = cell.Cell(members=len(STORED_PORTS), top=top, port=STORED_PORTS.start,
                              options=OPTIONS)
        self.addCleanup(self.cell.close)

    def check_nodes(self):
        now = {node["path"]: node for node in self.cell.json("ls", "-R", "/")["entries"]}
        before = {node["path"]: node for node in self.before["nodes"]}
        del before["/ready"]  # is written to see whether the cell serves
        self.assertEqual(set(now) - {"/ready"}, set(before))
        for path, node in before.items():
            self.assert_as_before(told(now[path]), told(node), path)
        for path, content in self.before["contents"].items():
            self.assertEqual(self.cell.ok("get", path, "-o", "raw"), content, path)

    def check_claims(self):
        """Each session has its full lease once more, and holds what it held."""
        now = {s["session"]: s for s in self.cell.json("session", "ls")["sessions"]}
        claiming = [s for s in self.before["sessions"]["sessions"]
                    if s["locks_count"] + s["waits_count"] + s["ephemerals_count"] > 0]
        self.assertEqual(len(claiming), 6)
        for session in claiming:
            self.assertIn(session["session"], now)
            self.assert_as_before(told(now[session["session"]]), told(session))
        self.assert_as_before(told(self.cell.json("locks")), told(self.before["locks"]))
        for lock in self.before["locks"]["locks"]:
            if lock["sequencer"]:
                self.assertEqual(self.cell.ok("check", lock["sequencer"]), "held\n")

    def test_all_that_it_stored_is_there(self):
        self.cell.start()
        self.check_claims()
        self.check_nodes()
        revision = self.before["status"]["revision"]
        self.assertGreater(self.cell.json("status")["revision"], revision)
        self.assert_well(self.cell)
        # And once more from what is stored now.
        self.cell.kill_all()
        self.cell.start()
        self.check_nodes()


@unittest.skipIf(release.missing(), release.missing())
class Upgrade(AsBefore):
    @classmethod
    def setUpClass(cls):
        release.build()

    def setUp(self):
        self.cell = self.enterContext(cell.Cell(members=cell.sized(3, 5), program=release.COORDD,
                                                options=OPTIONS))
        self.writers = {}

    def begin(self, program, *arguments):
        return self.enterContext(cell.Running([program, *arguments], env=self.cell.environment()))

    def begin_writer(self, prefix, library):
        """With the library of that folder."""
        program = os.path.join(self.cell.top, "writer")
        if not os.path.exists(program):
            release.compile_c(os.path.join(release.TREE, "tests/e2e/writer.c"), program)
        self.writers[prefix] = self.enterContext(cell.Running(
            [program, prefix, str(cell.WRITER_S)],
            env={**self.cell.environment(), "LD_LIBRARY_PATH": library}))

    def all_go_on(self, more=30):
        for writer in self.writers.values():
            writer.line(len(writer.lines()) + more, 30)

    def bring(self, server, program):
        """Stopped, long enough to need the state of another, and started with that program."""
        self.assertEqual(server.stop(), 0)
        self.all_go_on(100)
        server.start(*OPTIONS, program=program)
        cell.until(lambda: server.id in self.up_to_date(), 30, f"{server.id} has caught up")
        self.all_go_on()

    def up_to_date(self):
        done = self.cell.ctl("--deadline", "2s", "status", "-o", "json")
        if done.returncode != 0:
            return []
        members = json.loads(done.stdout)["members"]
        chosen = max(m["chosen"] or 0 for m in members)
        return [m["id"] for m in members if (m["applied"] or 0) > chosen - 1000 and
                m["role"] in ("leader", "follower")]

    def lead(self, server):
        cell.until(lambda: self.cell.leader() is server or self.cell.ctl(
            "step-down", "--to", str(server.id)).returncode == 0, 30, f"{server.id} leads")
        self.all_go_on()

    def check_written(self):
        for prefix, writer in self.writers.items():
            self.assertIsNone(writer.process.poll(), writer.complained())
            writer.process.kill()
            writer.wait()
            words = [line.split() for line in writer.lines()]
            self.assertEqual({word[0] for word in words}, {"ack"})
            self.assertEqual(self.cell.missing(prefix, [int(w[1]) for w in words]), set())

    def test_member_by_member_under_load(self):
        holders = [self.begin(program, "lock", f"/held/{i}")
                   for i, program in enumerate((release.COORDCTL, cell.COORDCTL))]
        sequencers = [holder.line() for holder in holders]
        self.begin_writer("/old", release.LIB)
        self.begin_writer("/new", os.path.join(os.path.dirname(cell.BIN), "lib"))
        first, second, third, *rest = self.cell.servers
        for server in (first, second):
            self.bring(server, cell.COORDD)
        for server in (first, third, second):  # one of the new leads the old, and so on
            self.lead(server)
        self.bring(first, release.COORDD)  # somebody thought better of it
        self.lead(first)
        for server in (first, third, *rest):
            self.bring(server, cell.COORDD)
        for holder, sequencer in zip(holders, sequencers):
            self.assertIsNone(holder.process.poll(), holder.complained())
            self.assertEqual(self.cell.ok("check", sequencer), "held\n")
        self.check_written()
        self.assert_well(self.cell)
        taken = [s.id for s in self.cell.servers if "took the state of another" in s.said()]
        print("took the state of a member with the other program:", taken)
        self.assertGreater(len(taken), 0)

    def test_a_quarantined_member_goes_back_to_it(self):
        """Its saved state says what that release does not know: to that it is damaged."""
        self.cell.write("/w", 100)
        server = self.cell.servers[1]
        for program, said in ((cell.COORDD, "quarantined until"),
                              (release.COORDD, "the data is damaged")):
            self.assertEqual(server.stop(), 0)
            test_divergence.mark(server.directory)
            before = len(server.said())
            server.start(*OPTIONS, program=program)
            cell.until(lambda b=before: "took the state of another" in server.said()[b:], 30,
                       "it gets the state of another")
            self.assertIn(said, server.said()[before:])
        self.cell.wait_agree()


if __name__ == "__main__":
    cell.main()
