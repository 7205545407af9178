#!/usr/bin/env python3
"""Backups of a Byzantine cell beside a member that falsifies them, their restore, and proofs."""

import glob
import json
import os
import pathlib
import re
import time
import unittest

from support import byzantine, cell
from support.byzantine import Restored, restore

LARGE = "x" * 200_000  # three of them make a file of several pieces


class Backups(unittest.TestCase):
    """Member 1 is asked first, and saves false contents."""

    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(byzantine.Byzantine({1: "false-backup"}))
        cls.file = os.path.join(cls.cell.top, "cell.backup")
        for name in "abc":
            cls.cell.ok("put", f"/large-{name}", "-", input=LARGE)
        cls.holder = cls.enterClassContext(cls.cell.begin("lock", "--ttl", "60s", "/held"))
        cls.sequencer = cls.holder.line(seconds=60)
        cls.cell.ok("put", "/x", "the truth")
        cls.revision = cls.cell.json("status")["revision"]
        for _ in range(10):  # a member that lags, or answers late, is not asked first
            cls.cell.wait_agree(60)
            cls.result = cls.cell.json("--deadline", "60s", "backup", cls.file)
            if "for=client" in cls.cell.server(1).said():
                break
        cls.epoch = int(time.time()) + 1

    def test_a_false_backup_is_refused_and_that_of_another_member_is_kept(self):
        self.assertIn("for=client", self.cell.server(1).said())
        self.assertNotEqual(self.result["member"], 1)
        self.assertGreaterEqual(self.result["revision"], self.revision)
        content = pathlib.Path(self.file).read_bytes()
        self.assertEqual(self.result["bytes"], len(content))
        self.assertIn(b"the truth", content)
        for done in (cell.run([cell.COORDD, "verify", self.file]),
                     cell.run([cell.COORDD, "verify", "-"], input=content, text=False)):
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn(f"{self.result['records']} records, whole", str(done.stdout))

    def test_a_damaged_file_the_other_kind_and_a_wrong_epoch_are_refused(self):
        top = pathlib.Path(self.cell.top)
        server = cell.Server(1, 1, str(top / "refused"))
        keys = "--keys", os.path.join(self.cell.server(2).directory, "tls", "members.pem")
        content = pathlib.Path(self.file).read_bytes()
        (top / "changed").write_bytes(content.replace(b"the truth", b"the trutH"))
        (top / "cut").write_bytes(content[:-1])
        with cell.Cell(1) as paxos:
            paxos.ok("backup", str(top / "paxos"))
            self.assertIn("only a Byzantine cell", paxos.ctl("evidence", "1").stderr)
        for file, epoch, options, status, text in (
                (top / "changed", self.epoch, keys, 13, "checksum"),
                (top / "cut", self.epoch, keys, 13, "checksum"),
                (top / "paxos", self.epoch, keys, 15, "a backup of a Paxos cell"),
                (self.file, 1, keys, 2, "must be at least"),
                (self.file, self.epoch - 86400, keys, 2, "must be at least"),
                (self.file, self.epoch + 86400, keys, 2, "between that of the backup"),
                (self.file, self.epoch, (*keys, "--cell", "other"), 15, "another cell"),
                (self.file, self.epoch, (), 21, "members.pem")):
            with self.subTest(text=text):
                done = restore(self.cell, server, str(file), epoch, *options)
                self.assertEqual(done.returncode, status, done.stderr)
                self.assertIn(text, done.stderr)
        done = cell.run([cell.COORDD, "restore", "--dir", server.directory, "--address", "127.0.0.1:1", "--first",
                         self.file])
        self.assertEqual(done.returncode, 15)
        self.assertIn("a backup of a Byzantine cell", done.stderr)
        done = cell.run([cell.COORDD, "restore", "--dir", server.directory, "--id", "1", "--epoch", "2", self.file])
        self.assertIn("--epoch needs --byzantine", done.stderr)
        self.assertFalse(os.path.exists(server.directory))

    def attempt(self, name, file, epoch, *options, clock=0):
        return restore(self.cell, cell.Server(1, 1, os.path.join(self.cell.top, name)), file, epoch,
                       "--keys", self.cell.certs.dir / "members.pem", *options, clock=clock)

    def test_a_later_restore_gets_a_higher_epoch(self):
        epoch = int(time.time()) + 2
        self.assertEqual(self.attempt("first", self.file, epoch, "--no-wait").returncode, 0)
        self.assertGreater(int(time.time()), epoch)
        self.assertIn("over an hour old", self.attempt("again", self.file, epoch, clock=7200).stderr)
        self.assertEqual(self.attempt("late", self.file, epoch, "--trust-clock", clock=7200).returncode, 0)

    def test_the_epoch_after_a_fast_clock_leaps(self):
        last, fast = self.epoch + 86400, os.path.join(self.cell.top, "fast")
        self.attempt("fast", self.file, last, clock=86400)
        cell.run([cell.COORDD, "recover", "--force", "--dir", fast])
        said = self.attempt("right", f"{fast}/recovered.backup", self.epoch).stderr
        advised = int(re.findall(r"\d{10}", said)[0])
        self.assertGreater(advised, last + 2 ** 20)
        self.assertEqual(self.attempt("right", f"{fast}/recovered.backup", advised, "--trust-clock").returncode, 0)

    def test_verify_prints_the_fingerprint_of_a_recovered_backup(self):
        self.attempt("survivor", self.file, self.epoch)
        survivor = os.path.join(self.cell.top, "survivor")
        said = cell.run([cell.COORDD, "recover", "--force", "--dir", survivor]).stdout
        line, = re.findall(r"epoch .* fingerprint \w{32}", said)
        self.assertIn(line, cell.run([cell.COORDD, "verify", f"{survivor}/recovered.backup"]).stdout)

    def test_recover_is_not_done_before_the_name_of_its_backup_is_synced(self):
        self.attempt("unsynced", self.file, self.epoch)
        survivor, wish = os.path.join(self.cell.top, "unsynced"), pathlib.Path(self.cell.top, "wish")
        wish.write_text(os.path.realpath(survivor) + "$")
        failing = {"LD_PRELOAD": os.path.join(cell.HELPERS, "failing-sync.so"), "COORD_FAILING_SYNC": str(wish),
                   "ASAN_OPTIONS": "verify_asan_link_order=0"}
        done = cell.run([cell.COORDD, "recover", "--force", "--dir", survivor], env=os.environ | failing)
        self.assertEqual(done.returncode, 1)
        self.assertIn("recovered.backup: Input/output error", done.stderr)

    def test_a_restored_member_does_not_start_without_a_list_of_users(self):
        new = Restored(self.file, self.epoch, "--no-wait")
        self.addCleanup(new.close)
        new.init()
        server = new.server(1)
        os.unlink(server.directory + "/tls/admitted.txt")
        done = cell.run([cell.COORDD, "check", "--dir", server.directory])
        self.assertEqual((done.returncode, "admitted.txt is missing" in done.stderr), (2, True), done.stderr)
        new.launch(server)
        self.assertEqual(server.wait(), 21)
        self.assertRegex(server.said(), "admitted.txt: No such file.*restored.*the line `everybody`")
        new.admit("everybody\n", 1)
        new.launch(server)
        server.wait_started()

    def test_members_of_two_epochs_name_the_remedy(self):
        new = Restored(self.file, self.epoch, epochs={2: self.epoch + 1})
        self.addCleanup(new.close)
        new.init()
        for server in new.servers[:2]:
            new.launch(server)
        cell.until(lambda: "with the same --epoch" in new.server(1).said(), 60, "the log has it")

    def test_five_restored_members_wait_for_old_leases_serve_and_restart(self):
        with Restored(self.file, self.epoch, "--wait", "2s") as new:
            self.assertEqual(len(set(new.fingerprints)), 1)
            self.assertEqual(new.ok("get", "/x").strip(), "the truth")
            self.assertEqual(new.ctl("check", self.sequencer).returncode, 1)
            status = new.json("status")
            self.assertEqual(status["epoch"], self.epoch)
            self.assertGreater(status["revision"], self.epoch << 20)
            new.ok("lock", "/held", "--", "true")
            new.kill_all()
            for path in glob.glob(os.path.join(new.server(3).directory, "state.db*")):
                os.remove(path)
            new.start()
            new.wait_agree(60)
            self.assertIn("took the state of another member", new.server(3).said())
            self.assertEqual(new.json("--deadline", "60s", "backup", self.file + ".2")["epoch"], self.epoch)

    @cell.full_only
    def test_a_member_that_is_restored_differently_is_ignored_and_a_clone_has_one_new_id(self):
        with Restored(self.file, self.epoch, "--clone", "copy", epochs={5: self.epoch + 1}) as new:
            self.assertEqual(len(set(new.fingerprints[:4])), 1)
            self.assertNotEqual(new.fingerprints[4], new.fingerprints[0])
            status = new.json("status")
            self.assertEqual(status["name"], "copy")
            self.assertNotEqual(status["cell"], self.cell.cell_id)
            self.assertEqual(new.ok("get", "/x").strip(), "the truth")

    def test_the_false_state_is_noticed_and_a_lie_leaves_a_proof_that_openssl_confirms(self):
        self.assertEqual(self.cell.ctl("evidence", "1").returncode, 1)
        liar = self.cell.server(1)
        liar.stop()
        self.cell.liars = {1: "equivocate slander"}
        self.cell.launch(liar)
        cell.until(lambda: "has caught up" in liar.said(), 120, "member 1 replaces its state")
        self.assertIn("differs from that of three members", liar.said())

        def proof():
            self.cell.ok("--deadline", "60s", "put", "/y", "1")
            done = self.cell.ctl("evidence", "1", "-o", "json")
            return done.returncode == 0 and json.loads(done.stdout)
        evidence = cell.until(proof, 120, "a proof against member 1")
        self.assertRegex(self.cell.ok("evidence", "1"), r"(?s)^member 1 (voted|proposed) .*\nverified: ")
        self.assertEqual(self.cell.ctl("evidence", "2").returncode, 1)
        self.assertEqual(self.cell.ctl("evidence", "6").returncode, 2)
        first, second = evidence["statements"]
        self.assertEqual(first["view"], second["view"])
        self.assertNotEqual(first["block"], second["block"])
        top = pathlib.Path(self.cell.top)
        key = cell.run(["openssl", "pkey", "-pubout", "-outform", "DER", "-in",
                        os.path.join(liar.directory, "tls", "key.pem")], text=False).stdout
        self.assertEqual(evidence["key"], key.hex())
        (top / "key").write_bytes(key)
        for statement in first, second:
            for part in "signed", "signature":
                (top / part).write_bytes(bytes.fromhex(statement[part]))
            done = cell.run(["openssl", "dgst", "-sha256", "-keyform", "DER", "-verify", str(top / "key"),
                             "-signature", str(top / "signature"), str(top / "signed")])
            self.assertEqual(done.returncode, 0, done.stderr)


@cell.full_only
class TooFew(unittest.TestCase):
    def test_three_members_give_only_a_stale_backup_and_two_give_none(self):
        own = self.enterContext(byzantine.Byzantine())
        file = os.path.join(own.top, "cell.backup")
        own.wait_agree(60)
        for number in 4, 5:
            own.server(number).stop()
        self.assertIn("only a stale backup", own.ctl("--deadline", "2s", "backup", file).stderr)
        own.ok("backup", "--stale", file)
        own.server(3).stop()
        self.assertEqual(own.ctl("--deadline", "2s", "backup", "--stale", file + ".2").returncode, 69)
        self.assertFalse(os.path.exists(file + ".2"))


if __name__ == "__main__":
    cell.main()
