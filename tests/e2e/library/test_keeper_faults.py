#!/usr/bin/env python3
"""Runs the blocking calls of a C keeper through faults, refusals and other kinds of cell.

At full size there are 200 faults, and the programs run with the address and thread sanitizers."""

import collections
import itertools
import pathlib
import random
import re
import signal
import tempfile
import time
import unittest

from support import byzantine, cell, cuts, examples, secure

TTL_MS, GRACE_MS = 2000, cell.sized(3000, 45000)
Step = collections.namedtuple("Step", "began ended sequencer")


def steps(user):
    return [Step(int(began), int(ended), name) for name, began, ended in map(str.split, user.lines()[1:])]


class Users(unittest.TestCase):
    cell: cell.Cell

    @classmethod
    def setUpClass(cls):
        top = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.program = examples.build_program(f"{cell.ROOT}/tests/e2e/library/keeper_user.c", top + "/user", "-pthread")

    def setUp(self):
        self.users = []

    def start(self, mode, program=None, ttl_ms=TTL_MS, **environment):
        command = [program or self.program, mode, str(ttl_ms), str(GRACE_MS)]
        user = self.enterContext(cell.Running(command, env={**self.cell.environment(), **environment}))
        self.assertEqual(user.line(), "started")
        self.users.append(user)
        return user

    def stop(self, user):
        user.signal(signal.SIGTERM)
        self.assertEqual(user.wait(), 0, user.complained())

    def working(self, *users):
        """Returns the first of them that works from now on."""
        known = {user: len(user.said()) for user in users}
        return cell.until(lambda: next((u for u in users if len(u.said()) > known[u]), None), 60, "one works")

    def kill_session(self, user):
        def killed():
            listed = self.cell.json("session", "ls")["sessions"]
            ids = [str(s["session"]) for s in listed if s["pid"] == user.process.pid]
            return ids and self.cell.ctl("session", "kill", ids[-1]).returncode == 0

        cell.until(killed, 30, "its session is killed")

    def finish(self, leaders, servers):
        """Each of them must still be able to work, and no two may ever have worked at once."""
        for server in servers:
            self.stop(self.working(server))
        while leaders:
            self.stop(leaders.pop(leaders.index(self.working(*leaders))))
        by_path = collections.defaultdict(list)
        for user in self.users:
            self.assertNotRegex(user.complained(), "Sanitizer|runtime error")
            for step in steps(user):
                by_path[step.sequencer.split(":")[-1]].append(step)
        for done in by_path.values():
            for before, after in itertools.pairwise(sorted(done)):
                self.assertLessEqual(before.ended, after.began, f"two work at once: {before}, {after}")
        print({path: len(done) for path, done in by_path.items()}, "steps of work")


class Faults(Users):
    def outage(self):
        self.cell.kill_all()
        time.sleep((TTL_MS + GRACE_MS) / 1000 + 1)
        self.cell.start()

    def restore(self):
        server, backup = self.cell.servers[0], self.cell.top + "/backup"
        self.cell.ok("backup", backup)
        server.kill()
        server.directory += "-restored"
        options = "--dir", server.directory, "--address", self.cell.endpoints, "--first", "--wait", "2s"
        cell.run([cell.COORDD, "restore", *options, backup], check=True)
        self.cell.start()

    def cut(self, user, leases):
        self.network.cut = user.process.pid
        time.sleep(leases * TTL_MS / 1000)
        self.network.cut = 0

    def restart(self, user, how):
        user.signal(how)
        self.assertEqual(user.wait(), 0 if how == signal.SIGTERM else -how, user.complained())
        program, mode = user.process.args[-4:-2]
        return self.start(mode, program)

    def test_no_work_overlaps_and_all_recover(self):
        programs = (
            [examples.build_sanitized("keeper-user", p) for p in ("asan", "tsan")] if cell.FULL else [self.program]
        )
        self.network = self.enterContext(cuts.Network())
        self.cell = self.enterContext(cuts.ProxiedCell(self.network, 1))
        leaders = [self.start("lead", programs[i % len(programs)]) for i in range(5)]
        servers = [self.start("serve", program) for program in programs]
        chance = random.Random(cell.SEED)
        faults = [*itertools.product(("session", "cut", "SIGTERM", "SIGKILL"), (leaders, servers))] * cell.sized(1, 25)
        faults += [("outage", leaders), ("restore", leaders)]
        chance.shuffle(faults)
        for kind, group in faults:
            victim = chance.choice([self.working(*group)] * 2 + [chance.choice(group)])
            if kind == "session":
                self.kill_session(victim)
            elif kind == "cut":
                self.cut(victim, chance.uniform(0.3, 1.7))
            elif kind.startswith("SIG"):
                group[group.index(victim)] = self.restart(victim, signal.Signals[kind])
            else:
                getattr(self, kind)()
        self.finish(leaders, servers)
        print(len(faults), "faults")


class Cells(Users):
    def recover_in(self, own):
        self.cell = self.enterContext(own)
        *leaders, server = [self.start(mode, ttl_ms=4000) for mode in ("lead", "lead", "serve")]
        self.kill_session(self.working(*leaders))
        self.kill_session(self.working(server))
        self.finish(leaders, [server])

    def test_in_a_byzantine_cell(self):
        self.recover_in(byzantine.Byzantine())

    def test_a_lasting_refusal_is_made_known(self):
        self.cell = own = self.enterContext(secure.Secured())
        self.cell.ok("acl", "set", "/", "known=read")
        expired = own.certs.custom("old", "DNS:old", days=(-9, -2))
        refused = {
            'unknown cell "misspelt"': self.start("lead", COORD_CELL="misspelt"),
            "certificate": self.start("serve", COORD_TLS=str(expired)),
        }
        for words, user in refused.items():
            cell.until(lambda: words in user.complained(), 30, words)
            self.stop(user)
        reader = self.start("lead", COORD_TLS=str(own.certs.user("reader")))
        self.assertEqual(reader.wait(), 1)
        self.assertIn("reader has read, this needs write", reader.complained())

    def test_idle_candidates_sleep_and_end_at_term_in_an_outage(self):
        def wakeups(user):
            texts = (path.read_text() for path in pathlib.Path(f"/proc/{user.process.pid}/task").glob("*/status"))
            return sum(int(re.search(r"\nvoluntary_ctxt_switches:\s+(\d+)", text)[1]) for text in texts)

        self.cell = self.enterContext(cell.Cell(1, options=cell.STEADY))
        self.start("session", ttl_ms=12000)
        leader = self.start("idle", ttl_ms=12000)
        leader.line(1)
        standby = self.start("idle", ttl_ms=12000)
        self.cell.wait_in_line("/lead")
        time.sleep(2)
        before = list(map(wakeups, self.users))
        time.sleep(cell.sized(8, 60))
        session, *candidates = [wakeups(user) - count for user, count in zip(self.users, before)]
        print("wake-ups of a session:", session, "and of a leader and a standby:", candidates)
        self.assertLessEqual(max(candidates), session + 12)  # a busy machine adds a few, and polling adds far more
        self.cell.servers[0].pause()
        for name, user in ("standby", standby), ("leader", leader), ("newcomer", self.start("idle")):
            began = time.monotonic()
            user.signal(signal.SIGTERM)
            self.assertEqual(user.wait(5), 0)
            cell.measured(f"seconds from TERM to the end of a {name}", time.monotonic() - began)


if __name__ == "__main__":
    cell.main()
