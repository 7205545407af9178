#!/usr/bin/env python3
"""Nothing leads a user to another cell than the one that was meant."""

import contextlib
import json
import pathlib
import re
import unittest

from support import cell, machines


class Paths(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.all = cls.enterClassContext(machines.Machines(("red", "blue"), 1, ("--wal-mib", "1")))
        for part in cls.all:
            part.ok("put", "-p", "/app/who", part.name)
        cls.red = cls.all["red"]
        cls.red.more_environment = {"COORD_CELL": ""}

    def test_printed_paths_keep_their_cell(self):
        top = "/ls/blue/app"
        self.red.ok("lock", "--keep", "1h", top + "/kept")
        self.red.ok("quota", "set", top, "nodes=100")
        self.red.ok("acl", "set", top, "anyone=admin")
        for index, form in enumerate(("table", "json")):
            for command in (("find", top), ("grep", "blue", top), ("history", "-r", top), ("locks", top),
                            ("locks", "--tree", top), ("create", "--sequential", top + "/n-"),
                            ("cp", top + "/who", f"{top}/copy{index}"), ("acl", "ls", top), ("quota", "get", top),
                            ("txn", "-f", "-")):
                said = self.red.ok("-o", form, *command, input=f"put {top}/t 1\n")
                self.assertEqual(set(re.findall(r'(?:^|[\s"])([/\w]*/app)', said)), {top}, (command, said))
        self.assertEqual(self.red.ok("find", "/ls/blue").split()[0], "/ls/blue")
        self.assertEqual(self.red.ok("-f", "-", input="cd /ls/blue\ngrep -l blue app/who\n"), top + "/who\n")

    def test_events_keep_their_cell(self):
        with self.red.begin("watch", "-r", "--json", "/ls/blue/seen") as watch:
            watch.line()
            self.red.ok("put", "/ls/blue/seen", "1")
            cell.until(lambda: len(watch.lines()) > 1, 10, "the event comes")
            self.assertEqual(json.loads(watch.lines()[1])["path"], "/ls/blue/seen")

    def test_paths_of_the_default_cell_stay_plain(self):
        self.assertEqual(self.red.ok("find", "/ls/red/app/who"), "/app/who\n")
        self.assertEqual(self.red.ok("--cell", "blue", "find", "/ls/blue/app/who"), "/app/who\n")
        self.assertEqual(self.red.ok("--cell", "blue", "find", "/ls/red/app/who"), "/ls/red/app/who\n")

    def test_locks_of_two_cells_are_refused(self):
        for paths in (("/ls/blue/a", "/b"), ("/a", "/ls/blue/b"), ("/ls/blue/a", "/ls/red/b"),
                      ("/ls/blue/a", "/ls/local/b")):
            done = self.red.ctl("lock", *paths, "--", "true")
            self.assertEqual(done.returncode, 2, paths)
            self.assertIn("are in different cells", done.stderr)
        self.red.ok("lock", "/ls/red/a", "/b", "--", "true")
        self.red.ok("lock", "/ls/blue/a", "/ls/blue/b", "--", "true")

    def test_a_template_does_not_mix_cells(self):
        template = pathlib.Path(self.all.top, "template")
        template.write_text("{{/app/who}} {{/ls/blue/app/who}}")
        render = ("watch", "--render", "-", "--template", str(template), "--once")
        done = self.red.ctl(*render)
        self.assertEqual((done.returncode, done.stdout), (2, ""))
        self.assertIn("line 1: /ls/blue/app/who is not in the cell red", done.stderr)
        self.assertEqual(self.red.ok("--cell", "blue", *render), "blue blue")

    def test_import_writes_to_the_cell_of_its_path(self):
        self.red.ok("import", "-", "/ls/blue/imported", input=self.red.ok("export", "/app/who"))
        self.assertEqual(self.all["blue"].ok("get", "/imported"), "red\n")

    def test_listing_ls_names_the_command(self):
        self.assertIn("'coordctl cell ls' lists", self.red.ctl("ls", "/ls").stderr)


class Order(unittest.TestCase):
    def test_servers_with_different_first_cells_are_reported(self):
        own = self.enterContext(contextlib.closing(machines.Machines(("red", "blue"), 3, ("--wal-mib", "1", *cell.STEADY))))
        own.init()
        own.start()
        self.assertEqual(own.first.ctl("cell", "ls").stderr, "")
        own.first.servers[2].stop()
        own.options += ("--default-cell", "blue")
        own.launch(2)
        cell.until(lambda: "a client that names no cell" in own.first.ctl("cell", "ls").stderr, cell.READY_S,
                   "cell ls warns")
        findings = json.loads(own.first.ctl("doctor", "--json").stdout)["findings"]
        self.assertIn("cells", [finding["check"] for finding in findings])


if __name__ == "__main__":
    cell.main()
