#!/usr/bin/env python3
"""Feature levels, in a cell that the last release has held at level 1."""

import unittest

from support import cell, release

AT_ONCE = ("--level-after", "1ms")


class Levels(unittest.TestCase):
    OLD = release.LAST

    def found(self, members):
        self.OLD.build()
        self.cell = self.enterContext(cell.Cell(members, program=self.OLD.coordd, options=("--level-after", "never")))
        self.cell.program = cell.COORDD
        return self.cell.servers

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

    def test_upgrade_downgrade_and_raise_while_the_cell_is_written_to(self):
        first, second, third = self.found(3)
        with cell.Writer(self.cell, "/w") as writer:
            self.restart(first, *AT_ONCE)
            self.restart(second)
            for leader in (third, first):
                self.lead(leader)
                self.wait_for(level=1, level_hold=True)
            self.restart(first, program=self.OLD.coordd)
            self.restart(third)
            self.lead(second)
            self.cell.ok("level", "raise")
            self.wait_for(level=cell.LEVEL)
            self.cell.replace(third)
            writer.line(len(writer.lines()) + 10, 30)
            writer.end()
            self.assertEqual(self.cell.missing("/w", writer.acknowledged()), set())
        self.cell.wait_agree()
        for server in (first, second, third):
            self.assertNotRegex(server.said(), "quarantine|link-refused|link-rejected")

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
        cell.stays(lambda: self.shows(level=1), 1, "the level is held")
        self.cell.ok("level", "raise")
        self.wait_for(level=cell.LEVEL, level_hold=False)


if __name__ == "__main__":
    cell.main()
