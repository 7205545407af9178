#!/usr/bin/env python3
"""Commands and the shell reach each cell of one process, and only the one that they name."""

import json
import os
import pathlib
import unittest

from support import cell, machines


class Reaching(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.all = cls.enterClassContext(machines.Machines(("red", "blue", "green"), 1, ("--wal-mib", "1")))
        for part in cls.all:
            part.ok("put", "/who", part.name)

    def ctl(self, *arguments, program=cell.COORDCTL, env=None, **options):
        environment = {**os.environ, "COORD_ENDPOINTS": self.all.first.endpoints, **(env or {})}
        return cell.run([program, *arguments], env=environment, **options)

    def ok(self, *arguments, **options):
        done = self.ctl(*arguments, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def refused(self, code, text, *arguments, **options):
        done = self.ctl(*arguments, **options)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(text, done.stderr)

    def test_the_path_wins_over_the_option_and_that_over_the_variable(self):
        blue = {"COORD_CELL": "blue"}
        self.assertEqual(self.ok("get", "/who"), "red\n")
        self.assertEqual(self.ok("get", "/who", env=blue), "blue\n")
        self.assertEqual(self.ok("get", "/ls/local/who", env=blue), "blue\n")
        self.assertEqual(self.ok("get", "--cell", "green", "/who", env=blue), "green\n")
        self.assertEqual(self.ok("--cell", "green", "get", "/ls/red/who", env=blue), "red\n")
        self.assertEqual(self.ok("get", "--stale", "/ls/green/who"), "green\n")
        self.assertEqual(json.loads(self.ok("--cell", "blue", "status", "--json"))["name"], "blue")
        self.assertEqual(self.ok("__complete", "get", "/ls/green/wh"), "words\n/ls/green/who\n")

    def test_an_unknown_cell_is_refused_at_once_with_the_names(self):
        for arguments in (("put", "/ls/pink/x", "1"), ("--cell", "pink", "status")):
            self.refused(2, 'unknown cell "pink": the servers have red, blue, green', "--deadline", "1h", *arguments)
        self.refused(2, "--cell is empty", "--cell", "", "get", "/who")
        self.refused(2, "a cell's name has only", "get", "/who", env={"COORD_CELL": "*"})

    def test_cell_ls(self):
        self.assertEqual(self.ok("cell", "ls", "-o", "raw"), "red\nblue\ngreen\n")
        self.assertEqual(json.loads(self.ok("cell", "ls", "--json"))["cells"][1],
                         {"name": "blue", "id": self.all["blue"].cell_id, "leader": 1, "servers": [
                             {"address": self.all.first.endpoints, "member": 1, "role": "leader", "reason": ""}]})

    def test_a_lock_and_its_sequencer_belong_to_one_cell(self):
        with self.all["blue"].begin("lock", "/job", "-o", "raw") as holder:
            sequencer = holder.line()
            self.ok("--cell", "blue", "check", sequencer)
            self.assertEqual(self.ctl("check", sequencer).returncode, 1)
            self.assertEqual(self.ctl("lock", "--try", "/ls/blue/job", "--", "true").returncode, 75)
            self.assertEqual(self.ok("lock", "--try", "/ls/green/job", "--", cell.COORDCTL, "get", "/who"), "green\n")

    def test_a_command_under_a_lock_of_the_first_cell_reaches_other_servers(self):
        with cell.Cell(1, name="elsewhere") as other:
            self.assertEqual(self.ok("lock", "/ls/red/outer", "--", cell.COORDCTL, "--endpoints", other.endpoints,
                                     "get", "/ready"), "1\n")
        self.assertEqual(self.ok("--cell", "blue", "lock", "/ls/red/outer", "--", cell.COORDCTL, "get", "/who"), "red\n")

    def test_the_witness_reports_to_the_cell_of_the_lock(self):
        with self.all.first.begin("lock", "--ttl", "60s", "/ls/green/watched") as holder:
            holder.line()
            holder.process.kill()
            self.ok("lock", "--wait", "20s", "/ls/green/watched", "--", "true")

    def test_cp_and_diff_between_cells(self):
        self.ok("put", "-p", "/ls/blue/app/port", "80")
        self.assertIn("/ls/blue/app -> /app  2 nodes", self.ok("cp", "-r", "/ls/blue/app", "/app"))
        self.assertEqual(self.all["red"].ok("get", "/app/port"), "80\n")
        self.assertEqual(self.ok("diff", "/app", "/ls/blue/app"), "")
        self.ok("put", "/app/port", "81")
        done = self.ctl("diff", "/ls/red/app", "/ls/blue/app")
        self.assertEqual(done.returncode, 1)
        self.assertIn("-81\n", done.stdout)
        self.refused(1, "the node exists", "cp", "-r", "/app", "/ls/blue/app")
        self.refused(1, "contain each other", "cp", "-r", "/app", "/ls/red/app/in")
        self.ok("cp", "-r", "--overwrite", "/app", "/ls/blue/app")
        self.assertEqual(self.all["blue"].ok("get", "/app/port"), "81\n")

    def test_a_transaction_over_two_cells_changes_nothing(self):
        self.refused(2, "cannot span two cells", "mv", "/who", "/ls/blue/moved")
        self.refused(2, "-:2: a transaction cannot span two cells, blue and green", "txn", "-f", "-",
                     input="put /ls/blue/moved 1\nput /ls/green/moved 1\n")
        self.refused(2, 'names the cell "blue"', "txn", "-f", "-", input="put /moved 1\nput /ls/blue/moved 1\n")
        for part in self.all:
            self.assertNotIn("moved", part.ok("ls", "/"))
        self.ok("txn", "-f", "-", input="check exists /ls/blue/who\nput /ls/blue/both 1\n")
        self.assertEqual(self.all["blue"].ok("get", "/both"), "1\n")

    def test_the_shell_has_a_session_in_each_cell(self):
        script = ("get /who\ncd /ls/green\npwd\nget who\nget /who\ncreate --ephemeral mine\nlock one\nlock /one\n"
                  "unlock /ls/blue/one\nlock --try /one\nunlock /one\ncp who /copied\nget /copied\nsleep 1h\n")
        path = pathlib.Path(self.all.top, "script")
        path.write_text(script)
        with self.all["blue"].begin("-f", str(path)) as shell:
            cell.until(lambda: shell.lines().count("green") == 2 or shell.process.poll(), 20, "the script sleeps")
            self.assertEqual(shell.lines()[:4], ["blue", "/ls/green", "green", "blue"], shell.complained())
            self.assertIn("mine", self.ok("ls", "/ls/green"))
            self.assertIsNone(self.all["blue"].lock("/one"))
            self.ok("unlock", "--force", "/ls/green/one")
            self.assertEqual(shell.wait(), 76)
            self.assertIn("/ls/green/one: lock lost", shell.complained())
        self.assertNotIn("mine", self.ok("ls", "/ls/green"))

    def test_each_cell_has_its_own_backup_and_audit_log(self):
        file = os.path.join(self.all.top, "blue.backup")
        self.ok("--cell", "blue", "backup", file)
        self.assertRegex(cell.run([cell.COORDD, "verify", file]).stdout, "^blue, epoch 1")
        logs = {part.name: pathlib.Path(part.servers[0].directory, "audit-admin.log") for part in self.all}

        def has_entry(name):
            return logs[name].exists() and " backup " in logs[name].read_text()
        cell.until(lambda: has_entry("blue"), 10, "the entry is written")
        self.assertFalse(has_entry("red") or has_entry("green"))


if __name__ == "__main__":
    cell.main()
