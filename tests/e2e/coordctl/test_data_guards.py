#!/usr/bin/python3
"""export, import, cp, mv and scripts neither reveal nor damage data."""

import json
import pathlib
import re
import tempfile
import unittest
from collections.abc import Callable

from exports import exported, own
from support import cell, secure
from support.foreign_exports import consul, etcd


def setUpModule():
    unittest.enterModuleContext(own)


class Readers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(secure.Secured(1))

    def scene(self, top, lists):
        self.cell.ok("put", "-p", top + "/from/dir/key", "secret")
        self.cell.ok("mkdir", top + "/to")
        for path, entries in lists.items():
            self.cell.ok("acl", "set", top + path, *entries.split())

    def test_nobody_gains_the_right_to_read(self):
        for number, (who, lists) in enumerate(
            (
                ("known", {"/from": "ann=write"}),
                ("known", {"/from/dir/key": "ann=write"}),
                ("anyone", {"/to": "anyone=read"}),
                ("bob", {"/from": "ann=write", "/to": "ann=write bob=read"}),
                ("bob", {"/from": "known=read bob=none", "/to": "known=read"}),
                ("shop/*", {"/from": "shop/a*=read", "/to": "shop/*=read"}),
                ("known", {"/from": "k*=read", "/to": "known=read"}),
                ("bob", {"/from/dir": "ann=read", "/to/dir": "ann=read", "/to/dir/key": "bob=read"}),
                ("bob", {"/from/dir": "ann=read", "/to/dir": "ann=read", "/to": "bob=admin"}),
            )
        ):
            top = f"/gain{number}"
            self.scene(top, lists)
            for command in "cp", "mv":
                with self.subTest(command=command, lists=lists):
                    done = self.cell.ctl(command, "-r", top + "/from/dir", top + "/to/dir")
                    self.assertEqual(done.returncode, 1)
                    self.assertIn(f": {who} would gain the right to read", done.stderr)
                    self.assertEqual(self.cell.ok("ls", top + "/to"), "")

    def test_equal_or_fewer_readers_are_no_obstacle(self):
        for number, lists in enumerate(
            (
                {"": "ann=write"},
                {"/to": "ann=read"},
                {"/from": "ann=read bob=read", "/to": "ann=write"},
                {"/from": "shop/*=read", "/to": "shop/a*=read shop/b=write"},
                {"": "bob=admin", "/from": "ann=read", "/to": "bob=read"},
            )
        ):
            top = f"/same{number}"
            self.scene(top, lists)
            for command in "cp", "mv":
                self.cell.ok(command, "-r", top + "/from/dir", f"{top}/to/{command}")

    def test_the_message_names_all_gainers_and_an_option_that_changes_no_list(self):
        for command in "cp", "mv":
            top = f"/a ${command}"
            self.scene(top, {"/from/dir": "tester=write", "/to": "service=read ops/*=write"})
            words, lists = (command, "-r", top + "/from/dir", top + "/to/dir"), self.cell.ok("acl", "ls", top)
            said = self.cell.ctl(*words).stderr
            self.assertCountEqual(re.findall(r"(\S+) would gain", said), ["service", "ops/*"])
            self.assertNotIn("acl set", said)
            self.cell.ok(*words, *re.findall(r"--[a-z-]+", said))
            self.assertEqual(self.cell.ok("get", top + "/to/dir/key"), "secret\n")
            self.assertEqual(self.cell.ok("acl", "ls", top), lists)

    def test_a_user_who_cannot_see_all_admins_copies_only_below_the_same_ones(self):
        self.scene("/blind", {"": "boss=admin", "/from": "ann=write", "/mine": "ann=write"})
        self.scene("/other", {"": "bob=admin", "/to": "ann=write"})
        ann = f"--tls-dir={self.cell.certs.user('ann')}"
        self.cell.ok(ann, "cp", "-r", "/blind/from", "/blind/mine")
        done = self.cell.ctl(ann, "cp", "-r", "/blind/from/dir", "/other/to/dir")
        self.assertEqual(done.returncode, 1)
        self.assertIn("the admins of /other", done.stderr)


class Live(unittest.TestCase):
    def setUp(self):
        self.top = "/" + self.id().rpartition(".")[2]
        own.ok("put", "-p", self.top + "/colour", "blue")

    def elect(self, value, name="/primary"):
        leader = self.enterContext(own.begin("elect", self.top + name, "--value", value))
        leader.line()
        return leader

    def runs(self, tick):
        return own.ok("lock", "--once-for", tick, self.top + "/job", "--", "echo", "ran").count("ran")

    def get(self, name):
        return own.ok("get", "-o", "raw", self.top + name)

    def test_copies_lack_leaders_values_and_only_an_export_has_job_records(self):
        self.elect("a")
        self.elect("b", "/rewritten")
        own.ok("put", self.top + "/rewritten", "c")
        own.ok("put", self.top + "/rewritten/child", "1")
        self.runs("2020-01-01")
        self.enterContext(own.begin("lock", self.top + "/colour")).line()
        own.ok("put", self.top + "/colour", "red")
        self.assertEqual(own.ctl("export", self.top).stderr, "coordctl: leaders' values skipped: 2\n")
        said = own.ctl("cp", "-r", self.top, "/copy").stderr
        self.assertRegex(said, "job records skipped: 1\n.*leaders' values skipped: 2\n")
        for top in self.top, "/copy":
            more = {top + "/job": self.get("/job").encode()} if top == self.top else {}
            self.assertEqual(
                exported(top),
                {top: b"", top + "/colour": b"red", top + "/rewritten": b"", top + "/rewritten/child": b"1"} | more,
            )
        self.assertEqual(own.ok("ls", "/copy").split(), ["colour", "rewritten"])
        saved = own.ok("export", self.top)
        own.ok("diff", self.top, "-", input=saved)
        self.assertEqual(own.json("import", "--overwrite", "--delete", input=saved)["transactions"], 0)

    def test_an_old_copy_replaces_no_job_record_and_no_leaders_value(self):
        self.runs("2020-01-01")
        old = {
            "/job": self.get("/job"),
            "/primary": "former",
            "/rewritten": "former",
            "/vacant": "former",
            "/colour": "red",
        }
        lines = "".join(json.dumps({"path": self.top + name, "content": value}) + "\n" for name, value in old.items())
        self.assertIn("job records skipped: 1", own.ctl("import", "-", "/old", input=lines).stderr)
        self.assertNotIn("job", own.ok("ls", "/old"))
        own.ok("put", "/old/job", "")
        self.runs("2020-01-02")
        self.elect("now")
        self.elect("first", "/rewritten")
        own.ok("put", self.top + "/rewritten", "now")
        own.ok("elect", self.top + "/vacant", "--value", "former", "--", "true")
        for words in ("import", "--overwrite"), ("cp", "-r", "--overwrite", "/old", self.top):
            own.ok("put", self.top + "/colour", "blue")
            done = own.ctl(*words, input=lines)
            self.assertRegex(done.stderr, "job records skipped: 1\n.*leaders' values skipped: 2\n")
            self.assertEqual([self.get(name) for name in list(old)[1:]], ["now", "now", "former", "red"])
            self.assertEqual(self.runs("2020-01-02"), 0)
        self.assertEqual(own.ctl("mv", "--overwrite", "/old/primary", self.top + "/primary").returncode, 1)

    def test_an_export_restores_a_missing_job_record_only_at_its_own_path(self):
        self.runs("2020-01-01")
        saved = own.ok("export", self.top)
        own.ok("import", "-", self.top + "-moved", input=saved)
        self.assertEqual(own.ok("ls", self.top + "-moved"), "colour\n")
        own.ok("rm", "-r", self.top)
        own.ok("import", input=saved)
        self.assertEqual(own.ok("export", self.top), saved)
        self.assertEqual((self.runs("2020-01-01"), self.runs("2020-01-02")), (0, 1))
        own.ok("import", "--overwrite", "--delete", input=saved)
        self.assertEqual(self.runs("2020-01-02"), 0)

    def test_a_locked_setting_is_imported(self):
        line = json.dumps({"path": self.top + "/colour", "content": "red"})
        own.ok("lock", self.top + "/colour", "--", cell.COORDCTL, "import", "--overwrite", input=line)
        self.assertEqual(self.get("/colour"), "red")


class Files(unittest.TestCase):
    def test_an_open_prefix_must_be_stated(self):
        forms: list[Callable[..., str]] = [etcd, consul]
        for form in forms:
            for number, keys in enumerate(
                (["app/db/host", "app/db/port"], ["app/db/host"], ["app/db/", "app/db/host"])
            ):
                given, top = form(dict.fromkeys(keys, "v")), f"/{form.__name__}{number}"
                for words in ("import", "-", top), ("diff", "-r", top, "-"), ("import", "--prefix=ap", "-", top):
                    done = own.ctl(*words, input=given)
                    self.assertEqual(done.returncode, 2)
                    self.assertIn("prefix", done.stderr)
                self.assertEqual(own.ctl("stat", top).returncode, 1)
                own.ok("import", "--prefix", "app/", "-", top, input=given)
                own.ok("diff", "-r", "--prefix", "/app", top, "-", input=given)
                own.ok("import", "--prefix", "/", "-", top, input=given)
                self.assertEqual(own.ok("get", top + "/db/host") + own.ok("get", top + "/app/db/host"), "v\nv\n")
        self.assertEqual(own.ctl("import", "-", "/both", input=etcd({"app/a": "1", "apple/b": "2"})).returncode, 2)
        own.ok("import", "-", "/both", input=etcd({"app/a": "1", "web/b": "2"}))
        self.assertEqual(own.ok("ls", "/both").split(), ["app", "web"])

    def test_keys_without_values_overwrite_nothing(self):
        own.ok("put", "-p", "/keys/a", "good")
        keys = etcd({"keys/a": ""})
        for given in keys, etcd({"keys/b": "1"}) + keys, json.dumps(json.loads(keys)["kvs"]):
            done = own.ctl("import", "--overwrite", input=given)
            self.assertEqual(done.returncode, 2)
            self.assertIn("--keys-only", done.stderr)
        self.assertEqual(exported("/keys"), {"/keys": b"", "/keys/a": b"good"})
        own.ok("import", "--overwrite", input=etcd({"keys/a": "", "keys/b": "1"}))

    def test_an_incomplete_export_replaces_no_file(self):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "export")
        own.ok("put", "-p", "/hidden/a/secret", "1")
        own.ok("export", "/hidden", str(file))
        complete = file.read_text()
        own.ok("acl", "set", "/hidden/a/secret", "alice=write")
        done = own.ctl(f"--endpoints=[::ffff:127.0.0.1]:{own.servers[0].port}", "export", "/hidden", str(file))
        self.assertEqual((done.returncode, done.stdout, file.read_text()), (1, "", complete))


class Scripts(unittest.TestCase):
    def test_a_script_refuses_the_paths_that_the_command_line_refuses(self):
        own.ok("put", "-p", "/teams/red/a", "1")
        before = own.ok("export", "/teams"), own.ok("acl", "ls", "/")
        commands = (
            "acl set {} anyone=admin",
            "quota set {} nodes=50",
            "cp --overwrite /teams/red/a {}",
            "lock {} -- true",
        )
        commands += "lock /teams/red {} -- true", "elect {} --value v", "mkdir -p {}", "rm -r {}", "export {}", "ls {}"
        for command in commands:
            for path in "/teams/", "/teams//red", "/teams/red/..", "/teams/.":
                done = own.ctl("shell", input=command.format(path))
                self.assertEqual(done.returncode, 2, (command, path))
                self.assertIn("component", done.stderr)
        for line in "cd /teams/", "rm -r teams/red/..", "rm -r ./", "import /dev/null /teams/", "unlock /teams/":
            self.assertIn("empty component", own.ctl("shell", input=line).stderr, line)
        self.assertEqual((own.ok("export", "/teams"), own.ok("acl", "ls", "/")), before)

    def test_relative_paths_and_roots_stay_valid(self):
        script = "mkdir -p /valid/q\ncd /valid/q\nput ../a 1\nget ./../a\ncd ..\nls .\nls /\nls /ls/local/"
        own.ok("shell", input=script)


if __name__ == "__main__":
    cell.main()
