#!/usr/bin/env python3
"""The last release's servers number no refusal and name no candidate. Today's programs stay safe and usable beside them."""

import contextlib
import functools
import json
import pathlib
import unittest

from support import cell, machines, release

OLD = release.LAST


class BesideOldServers(unittest.TestCase):
    def setUp(self):
        OLD.build("coordd")

    def test_a_leader_is_told_from_a_holder_that_writes(self):
        own = self.enterContext(cell.Cell(1, program=OLD.coordd))
        for words in ["elect", "/leads", "--value", "first"], ["lock", "/writes"]:
            self.enterContext(own.begin(*words)).line()
            own.ok("put", words[1], "second")
        self.assertRegex(own.ok("leader", "/leads"), r"value +second\n")
        self.assertEqual(own.ctl("leader", "/writes").stdout, "")
        exported = own.ok("export", "/")
        self.assertIn("/writes", exported)
        self.assertNotIn("/leads", exported)

    def test_refusals_are_printed_and_the_history_is_known_to_be_missing(self):
        own = self.enterContext(cell.Cell(1, program=OLD.coordd))
        revision = own.json("put", "/key", "1")["content_generation"]
        self.assertIn("EVENT", own.ok("history", "/key"))
        self.assertIn("feature level 8", own.ctl("get", "/key", "--at", str(revision)).stderr)
        self.assertIn("no such parent", own.ctl("cp", "/key", "/none/key").stderr)
        misspelt = own.ctl("--cell", "misspelt", "get", "/key")
        self.assertEqual(misspelt.returncode, 2)
        self.assertIn('unknown cell "misspelt"', misspelt.stderr)

    def test_a_step_down_to_a_dead_member_is_refused_with_the_leaders_reason(self):
        own = self.enterContext(cell.Cell(3, program=OLD.coordd, options=cell.STEADY))
        leader = own.json("status")["leader"]
        dead = own.server(leader % 3 + 1)
        dead.stop()
        cell.until(lambda: not own.listed()[dead.id]["ready"], 20, "the leader knows")
        done = own.ctl("step-down", "--json", "--to", str(dead.id))
        self.assertEqual((done.returncode, json.loads(done.stdout)), (1, {"before": leader, "leader": leader}))
        self.assertIn(f"member {dead.id} cannot take over", done.stderr)

    def test_a_restore_is_refused_beside_a_server_whose_cells_are_all_stopped(self):
        own = self.enterContext(contextlib.closing(machines.Machines("ab", 2)))
        a, b = own
        own.init()
        for server in a.servers:
            server.start = functools.partial(server.start, program=OLD.coordd)
        own.start()
        first, second = a.servers
        backup = pathlib.Path(own.top, "a.backup")
        a.ok("backup", str(backup))
        cell.run([OLD.coordd, "cell", "remove", "--dir", first.directory], check=True)
        for part in b, a:
            cell.run([OLD.coordd, "cell", "stop", "--dir", part.servers[1].directory], check=True)
        words = "--dir", first.directory, "--address", first.address, "--first", "--no-wait", str(backup)
        self.assertIn(f"{second.address} still has", cell.run([cell.COORDD, "restore", *words]).stderr)


if __name__ == "__main__":
    cell.main(skip=OLD.missing())
