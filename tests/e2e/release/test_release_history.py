#!/usr/bin/env python3
"""The history begins with the rise from the last release's level, unless the operator follows the changelog's step."""

import contextlib
import pathlib
import re
import unittest

from support import cell, machines, past, release

OLD = release.LAST


class Rise(unittest.TestCase):
    def setUp(self):
        OLD.build("coordd")
        self.own = own = self.enterContext(cell.Cell(3, program=OLD.coordd, options=cell.STEADY))
        self.early = own.json("put", "/key", "early")["content_generation"]
        changelog = pathlib.Path(cell.ROOT, "CHANGELOG.md").read_text()
        step = re.search(r"\*\*Old values are now kept.*?\n- ", changelog, re.S)[0]
        self.hold, self.turn_off = re.findall("`(coordctl [^`]*)`", step)
        own.program = cell.COORDD
        for server in own.servers:
            if server is own.servers[-1]:
                past.run_line(self.hold, own.environment())
            server.stop()
            own.start()
        cell.until(
            lambda: {member["program_level"] for member in own.json("level")["members"]} == {cell.LEVEL},
            20,
            "all are new",
        )

    def test_it_begins_with_the_rise(self):
        own = self.own
        own.ok("put", "/key", "before")
        self.assertIn("EVENT", own.ok("history", "/key"))
        self.assertEqual(own.ctl("get", "/key", "--at", str(self.early)).returncode, 1)
        own.ok("level", "raise")
        revision = own.json("put", "/key", "after")["content_generation"]
        self.assertEqual(own.ok("get", "/key", "--before", str(revision)), "before\n")
        self.assertIn("the history begins after", own.ctl("get", "/key", "--at", str(self.early)).stderr)

    def test_the_changelogs_step_keeps_old_values_out_of_backups(self):
        own = self.own
        past.run_line(self.turn_off, own.environment())
        own.ok("put", "/key", "after")
        own.ok("backup", f"{own.top}/backup")
        self.assertNotIn(b"early", pathlib.Path(own.top, "backup").read_bytes())


class SeveralCells(unittest.TestCase):
    def test_a_further_cell_shows_its_own_budget_before_the_first_change(self):
        OLD.build("coordd")
        own = self.enterContext(contextlib.closing(machines.Machines(("red", "blue"), 1)))
        own.init()
        for program in OLD.coordd, cell.COORDD:
            server = own.launch(0, program)
            own.start()
            if program == OLD.coordd:
                self.assertEqual(server.stop(), 0)
        own["blue"].ok("level", "raise")
        cell.until(lambda: own["blue"].json("history-limit")["bytes"] == 4 << 20, 10, "it has the smaller budget")


if __name__ == "__main__":
    cell.main(skip=OLD.missing())
