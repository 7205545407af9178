#!/usr/bin/env python3
"""Changes of members with real servers: planned ones, lost machines, crashes and bad input."""

import json
import os
import pathlib
import shlex
import signal
import tempfile
import unittest
import unittest.mock

from support import cell, renewal
from support.cell import REMOVED


def ids(servers):
    return [str(server.id) for server in servers]


class MemberTest(unittest.TestCase):
    def found(self, members, **options):
        self.cell = self.enterContext(cell.Cell(members, **options))
        return self.cell

    def wait_voters(self, servers):
        """Waits until exactly these vote, and no member is leaving."""
        def look():
            return {n for n, m in self.cell.listed().items() if m["role"] in ("voter", "leaving")}
        try:
            cell.until(lambda: look() == {s.id for s in servers}, 20, f"{ids(servers)} vote")
        except AssertionError:
            self.cell.show_logs()
            raise

    def lose(self, server):
        server.kill()
        cell.until(lambda: not self.cell.listed()[server.id]["alive"], 10, "the leader misses it")

    def change(self, verb, servers, *more):
        cell.until(lambda: all(m["ready"] for m in self.cell.listed().values()), 10, "all are ready")
        return self.cell.ok("member", verb, *ids(servers), *more)

    def assert_nothing_lost(self, writer):
        writer.line(len(writer.lines()) + 1)
        writer.end()
        self.assertEqual(self.cell.missing("/w", writer.acknowledged()), set())
        self.cell.wait_agree()


class Planned(MemberTest):
    def test_one_to_three_to_five_to_seven_voters_and_back(self):
        own = self.found(1)
        with own.begin("lock", "/held") as holder:
            sequencer = holder.line().split()[-1]
            for step, count in enumerate((3, 5, 7, 5, 3, 1), 1):
                own.ok("put", "-p", f"/steps/{step}", "")
                if count > len(own.servers):
                    said = self.change("promote", [own.add(), own.add()])
                else:
                    leaving = [own.leader()]
                    leaving.append(next(s for s in own.servers if s not in leaving))
                    said = self.change("remove", leaving)
                    for server in leaving:
                        self.assertEqual(server.wait(), REMOVED)
                        own.retire(server)
                self.assertRegex(said, rf"has {count} voters? \(configuration {step}\)")
                status = own.json("status")
                self.assertEqual((status["voters_count"], status["failures_tolerated"]),
                                 (count, count // 2))
                self.assertLess(max(m["ballot"] for m in status["members"]), 1 << 44)
            own.ok("check", sequencer)
        own.kill_all()
        own.start()
        self.assertEqual(own.missing("/steps", range(1, 7)), set())

    def test_one_to_seven_voters_and_back_in_one_step_each(self):
        own = self.found(1)
        self.change("promote", [own.add() for _ in range(6)])
        self.assertEqual(own.voters(), list(range(1, 8)))
        self.change("demote", own.servers[:6])
        self.assertEqual(own.voters(), [7])
        self.assertEqual(own.ok("hash").splitlines()[-1], "AGREE")
        for server in own.servers[:6]:
            server.kill()
        own.ok("put", "/alone", "1")

    def test_all_five_machines_are_replaced_under_load(self):
        own = self.found(5)
        first = own.endpoints
        for _, new, _, _ in renewal.replace_all(own, 2, 4, 5, (False, True, False, True, False)):
            done = own.ctl("--endpoints", first, "--deadline", "20s" if new.id < 10 else "200ms",
                           "put", "/by-old-addresses", "1")
            self.assertEqual(done.returncode, 0 if new.id < 10 else 69, done.stderr)
        self.assertEqual(own.voters(), [6, 7, 8, 9, 10])

    def test_the_address_of_a_spare_is_enough_to_find_the_cell(self):
        own = self.found(1)
        spare = own.add()
        new = own.replace(own.servers[0])
        for command in (("put", "/a", "1"), ("member", "auto", "--off"), ("status",)):
            said = own.ok("--endpoints", f"{own.retired[0].address},{spare.address}", *command)
        self.assertRegex(said, rf"(?m)^3 +{new.address} +leader .*\n2 +{spare.address} +learner ")
        self.assertIn("voters    1 (configuration 1)", said)

    def test_leadership_moves_to_the_highest_priority(self):
        own = self.found(3)
        preferred = own.followers()[0]
        own.ok("member", "set", str(preferred.id), "--priority", "2")
        cell.until(lambda: own.leader() is preferred, 30, "the preferred member leads")

    def test_a_member_that_is_down_moves_to_another_address(self):
        own = self.found(3)
        moved, other = own.followers()
        moved.kill()
        moved.address = own.machine().address
        own.ok("member", "move", str(moved.id), moved.address)
        moved.start("--listen", moved.address)
        own.wait_agree()
        other.kill()
        own.ok("--endpoints", moved.address, "put", "/needs-its-vote", "1")
        self.assertEqual(own.listed()[moved.id]["address"], moved.address)

    def test_the_only_voter_moves_to_another_address(self):
        own = self.found(1)
        own.endpoints = own.machine().address
        own.ok("--endpoints", own.servers[0].address, "member", "move", "1", own.endpoints)
        own.servers[0].stop()
        own.servers[0].start("--listen", own.endpoints)
        own.wait_ready()

    def test_cancel_ends_a_pending_change_and_the_command_that_waits(self):
        own = self.found(1)
        spare = own.add()
        self.lose(spare)
        done = own.ctl("member", "promote", "2", "--even", "--wait", "50ms")
        self.assertEqual(done.returncode, 1)
        self.assertIn("not done yet", done.stderr)
        self.assertRegex(own.ok("member", "ls"), "learner .* promote pending, no answer for")
        own.ok("member", "cancel", "2")
        with own.begin("member", "replace", "1", "--force", "--json") as command:
            own.ok("member", "cancel", str(json.loads(command.line())["id"]))
            self.assertEqual(command.wait(), 1)
            self.assertIn("cancelled", command.complained())
        self.assertEqual([(m["role"], m["pending"]) for m in own.listed().values()],
                         [("voter", ""), ("learner", "")])


class LostMachine(MemberTest):
    def test_two_commands_replace_it_and_it_never_votes_again(self):
        own = self.found(3)
        old = own.leader()
        self.lose(old)
        with own.begin("member", "replace", str(old.id)) as command:
            self.assertRegex(command.line(), rf"^{old.id} \({old.address}\) has not answered for ")
            words = shlex.split(command.line(1))
            self.assertEqual(words[:2], ["coordd", "join"])
            own.join(words[-1])
            self.assertEqual(command.wait(), 0, command.complained())
            self.assertRegex(command.line(2), r"^4 has joined; state \d+ of \d+ KiB; votes in "
                                              rf"place of {old.id} \(configuration 1\)$")
        own.retire(old)
        old.start()
        self.assertEqual(old.wait(), REMOVED)
        own.servers[0].kill()
        own.ok("put", "/needs-the-new-vote", "1")
        own.kill_all()
        old.start()  # without a peer to tell it
        self.assertEqual(old.wait(), REMOVED)

    def test_the_successor_can_use_the_same_address(self):
        own = self.found(3)
        old = own.server(2)
        self.lose(old)
        own.join(own.invite("replace", "2"), old.address)
        own.retire(old)
        self.wait_voters(own.servers)
        own.server(1).kill()
        own.ok("put", "/needs-the-new-vote", "1")

    def test_a_spare_takes_over_unasked_and_keeps_the_zones_apart(self):
        own = self.found(3)
        for number, zone in zip("123", "aba"):
            own.ok("member", "set", number, "--zone", zone)
        self.assertIn("2 of 3 voters are in zone a", own.ok("status"))
        own.ok("member", "set", "3", "--zone", "c")
        own.add("--zone", "a")
        spare, lost = own.add("--zone", "d"), own.server(3)
        lost.kill()
        self.assertEqual(own.json("status")["failures_tolerated"], 0)  # spares do not count
        own.ok("member", "auto", "--after", "2s")
        self.wait_voters(own.servers[:2] + [spare])
        self.assertEqual(own.json("status")["critical_zone"], "")
        own.start()
        cell.until(lambda: own.listed()[3]["ready"], 10, "the lost voter is the next spare")
        self.assertEqual(own.listed()[3]["role"], "learner")


class Crashes(MemberTest):
    """crash_points.c describes the points."""

    def setUp(self):
        self.points = self.enterContext(tempfile.TemporaryDirectory(prefix="coord-points-"))
        self.enterContext(unittest.mock.patch.dict(os.environ, COORD_CRASH_POINTS=self.points))
        self.found(3, program=cell.POWERCUT)

    def crash(self, point):
        """Replaces a follower until a server dies at the point. Returns both."""
        old = self.cell.followers()[0]
        token = self.cell.invite("replace", str(old.id), "--force")
        pathlib.Path(self.points, point).touch()
        self.cell.join(token)
        dead = cell.until(lambda: [s for s in self.cell.servers
                                   if s.process.poll() == -signal.SIGKILL],
                          20, f"a server dies at the point '{point}'")
        return old, dead[0]

    def finish(self, old):
        self.cell.retire(old)
        self.wait_voters(self.cell.servers)
        if old.wait() == -signal.SIGKILL:  # it reached the crash point first
            old.start()
        self.assertEqual(old.wait(), REMOVED)
        self.cell.start()

    def test_coordctl_dies(self):
        with self.cell.begin("member", "replace", "1", "--force", "--wait=1m", "-o", "raw") as command:
            token = command.line()
        self.cell.join(token)
        self.finish(self.cell.server(1))

    def test_the_leader_dies_at_each_point(self):
        with cell.Writer(self.cell, "/w") as writer:
            for point in ("proposed", "stored", "chosen", "promised"):
                self.finish(self.crash(point)[0])
            self.assert_nothing_lost(writer)

    def test_the_power_of_all_fails_at_each_point(self):
        with cell.Writer(self.cell, "/w") as writer:
            for seed, point in enumerate(("promised", "chosen", "stored")):
                old, _ = self.crash(point)
                self.cell.cut_power(seed)
                for server in self.cell.servers:
                    server.start(program=cell.POWERCUT)
                self.finish(old)
            self.assert_nothing_lost(writer)

    def test_the_newcomer_dies_during_its_transfer(self):
        done = cell.run([os.path.join(cell.HELPERS, "filler"), "make", "/big", "30", "100000"],
                        env=self.cell.environment())
        self.assertEqual(done.returncode, 0, done.stderr)
        self.cell.wait_agree()
        old, new = self.crash("transfer")
        self.assertEqual((new.id, self.cell.voters()), (4, [1, 2, 3]))
        new.join(new.process.args[-1], program=cell.POWERCUT)
        self.finish(old)
        self.cell.wait_agree()


class BadInput(MemberTest):
    def refused(self, command, text):
        """Checks the message and that the list is unchanged. Returns the exit status."""
        version = self.cell.json("member", "ls")["list_version"]
        done = cell.run(command, env=self.cell.environment())
        self.assertGreater(done.returncode, 0, command)
        self.assertRegex(done.stderr, text)
        self.assertEqual(self.cell.json("member", "ls")["list_version"], version, command)
        return done.returncode

    def test_a_refused_command_changes_nothing(self):
        spare = self.found(1).add()
        for words, status, text in (
                ("replace 1", 1, "is alive"), ("promote 2", 1, "even number of voters"),
                ("remove 1", 1, "last voter"), ("replace 9", 1, "no member 9"),
                (f"move 1 {spare.address}", 1, "in use by member 2"),
                ("set 1 --zone 'a b'", 1, "zone: must be"), ("move 1 nowhere", 2, "HOST:PORT"),
                ("remove x", 2, "not a member id"), ("remove 4294967298", 2, "not a member id"),
                ("promote 2 2", 2, "twice"), ("promote", 2, "ID is missing"),
                ("set 1", 2, "--zone or --priority"), ("set 1 --priority -1", 2, "not a priority"),
                ("auto", 2, "--after or --off")):
            with self.subTest(words):
                self.assertEqual(self.refused([cell.COORDCTL, "member", *shlex.split(words)], text),
                                 status)

    def test_a_refused_join_changes_nothing(self):
        own = self.found(1)
        spare, machine = own.add(), own.machine()
        good, cancelled = own.invite("add"), own.invite("add")
        own.ok("member", "cancel", "4")
        with cell.Cell(1, cell_id="f" * 32) as other:
            foreign = other.invite("add").split("@")[0] + "@" + own.endpoints
        join = [cell.COORDD, "join", "--address", machine.address, "--dir"]
        for token, text in (("nonsense", "token"), (good.replace(".3.", ".5.", 1), "token"),
                            (cancelled, "cancelled"), (foreign, "cell"),
                            (spare.process.args[-1], "already")):
            with self.subTest(token):
                self.refused([*join, machine.directory, token], text)
                self.assertEqual(list(pathlib.Path(machine.directory).glob("*")), [])
        spare.kill()
        self.refused([*join, spare.directory, good], "needs an empty directory")
        own.start()
        own.join(good)
        own.wait_agree()

    def test_the_example_of_each_help_is_accepted(self):
        own = self.found(1)
        for name in [f"member {verb}" for verb in "ls add replace promote demote remove move cancel "
                     "set auto".split()] + ["level", "level hold", "level raise"]:
            example = own.ok(*name.split(), "--help").splitlines()[-1].split()
            done = own.ctl(*example[1:])
            self.assertTrue(done.returncode == 0 or "has no member" in done.stderr, done.stderr)


if __name__ == "__main__":
    cell.main()
