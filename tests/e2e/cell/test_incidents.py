#!/usr/bin/env python3
"""Five servers with TLS and two teams. Each incident is explained or repaired with at most two commands."""

import json
import os
import pathlib
import re
import unittest
from unittest import mock

from support import cell, past
from support.memory_cell import DiskCell

NODES = 10000
SECRET = "hunter2"


class Incidents(unittest.TestCase):
    def setUp(self):
        self.enterContext(mock.patch.dict(os.environ))
        self.hours = 0
        self.own = own = self.enterContext(DiskCell(5, tls=True))
        self.users = {name: own.certs.user(name) for name in ("shop/ci", "shop/web", "shop/oncall", "billing/ci")}
        own.ok("acl", "set", "/shop", "shop/*=write", "shop/oncall=admin")
        own.ok("acl", "set", "/billing", "billing/*=write")
        self.file("wrong", {"/port": "1"})
        catalogue = {f"/{i // 100}/{i % 100}": f"item {i}" for i in range(NODES)}
        self.ok("shop/ci", "import", self.file("catalogue", catalogue), "/shop/catalogue")
        self.ok("shop/ci", "import", self.file("conf", {"/port": "80", "/db/password": "old"}), "/shop/conf")
        self.ok("shop/ci", "put", "/shop/timeout", "30s")
        self.ok("billing/ci", "put", "-p", "/billing/rate", "0")
        self.right = {path: own.ok("export", path) for path in ("/shop/catalogue", "/shop/conf", "/shop/timeout")}

    def file(self, name, nodes):
        pathlib.Path(self.own.top, name).write_text(past.export_of(nodes))
        return f"{self.own.top}/{name}"

    def environment(self, user):
        return {**self.own.environment(), "COORD_TLS": str(self.users[user])}

    def ctl(self, user, *words):
        return cell.run([cell.COORDCTL, "--deadline", "60s", *words], 60, env=self.environment(user))

    def ok(self, user, *words):
        done = self.ctl(user, *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def let_an_hour_pass(self):
        self.hours += 1
        os.environ.update(past.clock_ahead(3600 * self.hours))
        self.own.kill_all()
        self.own.start()

    def make_mistakes(self):
        self.ok("shop/ci", "put", "/shop/timeout", "30ms")
        self.let_an_hour_pass()
        self.ok("billing/ci", "put", "/billing/rate", str(self.hours))

        ci = self.environment("shop/ci")
        self.undo_of_rm = past.undo_in(past.on_terminal(["--deadline", "60s", "rm", "-r", "/shop/catalogue"], ci))
        past.on_terminal(["import", f"{self.own.top}/wrong", "/shop/conf", "--overwrite", "--delete"], ci)

        words = [
            cell.COORDCTL,
            "elect",
            "/shop/primary",
            "--value",
            "host-b:80",
            "--",
            "sh",
            "-c",
            "echo; exec sleep 600",
        ]
        with cell.Running(words, env=self.environment("shop/web")) as leader:
            leader.line()
            self.night = past.utc(self.own.json("put", "/ready", "1")["modified_ms"])
            self.ok("shop/oncall", "unlock", "--force", "/shop/primary")
            leader.wait()

        self.ok("shop/ci", "put", "/shop/motd", SECRET)

    def assert_is_right(self, path):
        self.assertEqual(self.own.ok("export", path), self.right[path])

    def repair(self):
        row = self.ok("shop/oncall", "history", "/shop/timeout").splitlines()[-1]
        self.assertRegex(row, r"shop/ci \(\S+, pid \d+\) +wrote +30s -> 30ms$")
        self.assertEqual(self.ok("shop/oncall", "get", "/shop/timeout", "--at", "30m"), "30ms\n")
        said = self.ok("shop/oncall", "revert", "/shop/timeout", "--before", row.split()[0])
        self.assertEqual(said, "0 created, 1 updated, 0 deleted; takes back changes of shop/ci\n")
        self.assert_is_right("/shop/timeout")

        self.assertIn(f"{NODES + 101} created", past.run_line(self.undo_of_rm, self.environment("shop/ci")))
        self.assert_is_right("/shop/catalogue")

        row = self.ok("shop/oncall", "history", "-r", "/shop/conf", "-n", "1").splitlines()[-1]
        self.ok("shop/oncall", "revert", "/shop/conf", "--before", re.match(r"\d+", row)[0])
        self.assert_is_right("/shop/conf")

        _, row = self.ok("shop/oncall", "history", "/shop/primary", "--at", self.night).splitlines()
        self.assertRegex(row, r"^shop/web \(.* host-b:80 +forced by shop/oncall \(")

        self.ok("shop/ci", "rm", "/shop/motd")
        self.assertIn(SECRET, self.own.ok("history", "/shop/motd"))
        self.ok("shop/ci", "forget", "/shop/motd")
        self.assertNotIn(SECRET, self.own.ok("history", "/shop/motd", "--json"))

        seen = json.loads(self.ok("billing/ci", "history", "-r", "/", "--json"))
        self.assertEqual({event["path"] for event in seen["events"]} - {"/billing"}, {"/billing/rate"})
        self.assertEqual(self.ctl("billing/ci", "get", "/shop/conf/db/password", "--at", "1s").returncode, 1)
        self.assertEqual(self.ok("billing/ci", "get", "/billing/rate", "--at", "30m"), f"{self.hours - 1}\n")

    def replace_the_leaders_disk(self):
        leader = self.own.leading()
        member = self.own.reboot(leader)[leader.id]
        self.own.move_leader(member)

    def restore(self):
        own = self.own
        own.ok("backup", f"{own.top}/backup")
        own.power_off(*own.servers)
        done = own.begin_epoch(own.servers[0], "restore", "--first", "--no-wait", f"{own.top}/backup")
        self.assertEqual(done.returncode, 0, done.stderr)
        own.start()

    def test_mistakes_are_taken_back_also_after_a_new_disk_and_a_restore(self):
        for event in lambda: None, self.replace_the_leaders_disk, self.restore:
            self.make_mistakes()
            event()
            self.repair()


if __name__ == "__main__":
    cell.main()
