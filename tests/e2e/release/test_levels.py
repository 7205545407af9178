#!/usr/bin/env python3
"""Feature levels, with servers of each earlier release."""

import pathlib
import unittest

from support import cell, relays, release

AT_ONCE = ("--level-after", "1ms")


def databases(server):
    return {path.name: path.read_bytes() for path in pathlib.Path(server.directory).glob("*.db*")}


class Levels:
    def found(self, members, program=None, options=()):
        self.OLD.build()
        self.cell = self.enterContext(cell.Cell(members, program=program or self.OLD.coordd,
                                                options=options))
        self.cell.program = cell.COORDD
        return self.cell.servers

    def check_refusals(self):
        """What the cell refuses while member 3 is old."""

    def restart(self, server, *options, program=cell.COORDD):
        self.assertEqual(server.stop(), 0)
        server.start(*options, program=program)
        self.cell.wait_ready()

    def lead(self, server):
        cell.until(lambda: self.cell.leader() is server or self.cell.ctl(
            "step-down", "--to", str(server.id)).returncode == 0, 30, f"{server.id} leads")

    def shows(self, **fields):
        return fields.items() <= self.cell.json("status").items()

    def wait_for(self, **fields):
        cell.until(lambda: self.shows(**fields), 20, f"status shows {fields}")

    def refused(self, text, *arguments):
        done = self.cell.ctl(*arguments)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(text, done.stderr)

    def assert_old_program_ends(self, server):
        cell.until(lambda: self.cell.listed()[server.id]["stored_level"] == cell.LEVEL, 20,
                   "it has the latest level")
        server.kill()
        before = databases(server)
        server.start(program=self.OLD.coordd)
        self.assertEqual(server.wait(), 12)
        self.assertIn(f"format {cell.LEVEL}", server.said())
        self.assertTrue(databases(server) == before, "the old program changed a database")
        server.start()
        self.cell.wait_ready()

    def test_a_zookeeper_relay_says_what_it_lacks(self):
        server, = self.found(1)
        self.assertIn("older release", relays.run(self.cell, "init", relays.ROOT).stderr)
        relay = relays.Relay(self.cell)
        self.addCleanup(relay.kill)
        relay.launch()
        cell.until(lambda: "the leader runs an older release" in relay.said(), 10, "the relay names the release")
        self.restart(server, "--level-after", "never")
        cell.until(lambda: "needs feature level 4" in relay.said(), 10, "the relay names the level")

    def test_upgrade_downgrade_and_raise_while_the_cell_is_written_to(self):
        first, second, third = self.found(3)
        with cell.Writer(self.cell, "/w") as writer:
            self.restart(first, *AT_ONCE)
            self.wait_for(level=self.OLD.level, level_held_back_by=[2, 3])
            self.restart(second)
            for leader in (third, first):
                self.lead(leader)
                self.wait_for(level=self.OLD.level, level_held_back_by=[3])
                self.assertIn("held back by 3 (older program)", self.cell.ok("status"))
                self.refused("upgrade", "level", "raise")
                self.check_refusals()
            self.restart(first, program=self.OLD.coordd)
            self.restart(third)
            self.lead(first)
            self.wait_for(level=self.OLD.level, level_held_back_by=[1])
            self.restart(first)
            cell.until(lambda: self.cell.json("status")["level_rise_ms"] > 50 * 60 * 1000, 20,
                       "the level is due to rise in an hour")
            self.cell.ok("level", "raise")
            self.wait_for(level=cell.LEVEL)
            self.assert_old_program_ends(second)
            self.cell.replace(third)
            writer.line(len(writer.lines()) + 10, 30)
            writer.end()
            self.assertEqual(self.cell.missing("/w", writer.acknowledged()), set())
        self.cell.wait_agree()
        for server in (first, second, third):
            self.assertNotRegex(server.said(), "quarantine|link-refused|link-rejected")

    def test_the_doctor_and_top_say_what_it_does_not_report(self):
        self.found(1)
        done = self.cell.ctl("doctor")
        self.assertEqual((done.returncode, done.stdout), (0, ""))
        self.assertIn("member 1 runs an older release", done.stderr)
        self.assertIn("reports no activity", self.cell.ok("top", "-n", "1", "--interval", "100ms"))

    def test_a_mixed_cell_fails_over_from_either_program(self):
        first, second, third = self.found(3)
        self.restart(first)
        self.restart(second)
        with self.cell.begin("lock", "/held") as holder, cell.Writer(self.cell, "/w") as writer:
            sequencer = holder.line()
            for leader, program in ((first, cell.COORDD), (third, self.OLD.coordd)):
                self.lead(leader)
                leader.kill()
                self.cell.ok("put", "/after", str(leader.id))
                self.assertEqual(self.cell.ok("get", "/after").strip(), str(leader.id))
                leader.start(program=program)
                self.cell.wait_ready()
            writer.end()
            self.assertEqual(self.cell.missing("/w", writer.acknowledged()), set())
            self.cell.ok("check", sequencer)
        self.cell.wait_agree()

    def test_the_level_rises_by_itself_after_the_last_upgrade(self):
        for server in self.found(3):
            self.assertTrue(self.shows(level=self.OLD.level))
            self.restart(server, *AT_ONCE)
        self.wait_for(level=cell.LEVEL)
        self.assert_old_program_ends(self.cell.servers[0])

    def test_a_hold_is_taken_under_an_old_leader_and_survives_restarts(self):
        first, second, third = self.found(3)
        self.restart(first, *AT_ONCE)
        self.lead(third)
        self.cell.ok("level", "hold")
        for server in (second, third, first):
            self.restart(server, *AT_ONCE)
        self.cell.kill_all()
        self.cell.options = AT_ONCE
        self.cell.start()
        self.wait_for(level_hold=True, level_held_back_by=[])
        cell.stays(lambda: self.shows(level=self.OLD.level), 1, "the level is held")
        self.cell.ok("level", "raise")
        self.wait_for(level=cell.LEVEL, level_hold=False)

    def test_raise_without_a_lost_member_which_must_return_upgraded(self):
        lost, *others = self.found(3)
        for server in others:
            self.restart(server)
        lost.kill()
        self.wait_for(level_held_back_by=[1])
        self.refused("--without 1", "level", "raise")
        self.cell.ok("level", "raise", "--without", "1")
        self.wait_for(level=cell.LEVEL)
        lost.start(program=self.OLD.coordd)
        lost.wait_started()
        others[0].kill()
        self.assertNotEqual(self.cell.ctl("--deadline", "2s", "put", "/x", "1").returncode, 0,
                            "the old program counted for a quorum")
        others[0].start()
        self.restart(lost)
        self.cell.wait_agree()
        self.assert_old_program_ends(lost)


class From01(Levels, unittest.TestCase):
    OLD = release.V0_1

    def check_refusals(self):
        self.refused("upgrade", "member", "add", "--no-wait")
        if self.cell.leader().id != 3:
            self.refused("member 3 runs an older program", "quota", "set", "/", "nodes=9")

    def test_a_request_that_it_does_not_know_is_explained(self):
        self.found(1)
        self.refused("runs an older release", "lock", "--keep", "1m", "/kept")

    def test_a_new_cell_starts_at_the_latest_level_unless_told_never(self):
        self.found(1, cell.COORDD)
        self.assertTrue(self.shows(level=cell.LEVEL))
        server, = self.found(1, cell.COORDD, ("--level-after", "never", "--checkpoint-slots", "5"))
        written = self.cell.write("/w", 20)
        self.assertTrue(self.shows(level=1, level_hold=True))
        self.restart(server, program=self.OLD.coordd)
        self.assertEqual(self.cell.missing("/w", written), set())
        self.assertNotIn(" error ", server.said())


class From02(Levels, unittest.TestCase):
    OLD = release.V0_2

    def test_a_hold_of_the_old_cell_applies_to_the_upgrade(self):
        servers = self.found(3)
        self.cell.ok("level", "hold")
        for server in servers:
            self.restart(server, *AT_ONCE)
        self.wait_for(level_hold=True, level_held_back_by=[])
        cell.stays(lambda: self.shows(level=self.OLD.level), 1, "the level is held")
        self.cell.ok("backup", self.cell.top + "/backup")
        self.assertEqual(cell.run([self.OLD.coordd, "verify", self.cell.top + "/backup"]).returncode, 0)
        for server in servers:
            self.restart(server, program=self.OLD.coordd)
        self.cell.wait_agree()

    def test_either_program_joins_until_the_level_has_risen(self):
        first, = self.found(1)
        second = self.cell.add()
        self.restart(first)
        self.cell.program = self.OLD.coordd
        third = self.cell.add()
        self.cell.ok("member", "promote", str(second.id), str(third.id))
        self.wait_for(level=self.OLD.level, level_held_back_by=[third.id])
        self.restart(third)
        cell.until(lambda: self.cell.ctl("level", "raise").returncode == 0, 20, "the level rises")
        late = self.cell.join(self.cell.invite("add"))
        self.cell.retire(late)
        self.assertNotEqual(late.wait(), 0)
        self.assertIn("upgrade it", late.said())


class From03(Levels, unittest.TestCase):
    OLD = release.V0_3
    test_a_zookeeper_relay_says_what_it_lacks = None  # it lacks nothing
    test_the_doctor_and_top_say_what_it_does_not_report = None

    def check_refusals(self):
        self.refused("needs feature level 5", "lock", "--transient", "/order", "--", "true")
        self.cell.ok("lock", "--limit", "2", "/pool", "--", "true")

    def test_old_and_new_clients_take_turns_at_one_permit(self):
        self.found(1, program=cell.COORDD)
        permit = self.cell.ok("lock", "--limit", "1", "--keep", "1h", "/pool").strip()
        log, waiters = pathlib.Path(self.cell.top, "turns"), []
        for turn, program in enumerate([cell.COORDCTL, self.OLD.coordctl] * 2):
            work = f"echo {turn} >>{log}; sleep 0.05; echo {turn} >>{log}"
            waiters.append(cell.spawn([program, "lock", "--limit", "1", "/pool", "--", "sh", "-c", work],
                                      env=self.cell.environment()))
            self.addCleanup(waiters[-1].kill)
            cell.until(lambda: len((self.cell.lock("/pool") or {}).get("waiters", ())) == len(waiters), 20, "it waits")
        self.cell.ok("unlock", permit)
        self.assertEqual([waiter.wait(30) for waiter in waiters], [0] * 4)
        self.assertEqual("".join(log.read_text().split()), "00112233")


if __name__ == "__main__":
    cell.main()
