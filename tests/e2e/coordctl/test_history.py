#!/usr/bin/env python3
"""history, reads of the past, revert, forget and coordd export, with real servers."""

import os
import pathlib
import shlex
import unittest
from typing import Any

from support import byzantine, cell, machines, memory_cell, past, secure


class Case(unittest.TestCase):
    own: Any

    def now(self):
        """Returns a revision after all earlier changes."""
        return str(self.own.json("put", "/ready", "1")["content_generation"])

    def fill(self, top, nodes):
        self.own.ok("import", "-", top, input=past.export_of(nodes))

    def refused(self, code, words, *arguments):
        done = self.own.ctl(*arguments)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(words, done.stderr)
        return done

    def heat(self, path):
        """Returns a revision at which the node's value was not kept."""
        self.own.ok(input="".join(f"put {path} {i}\n" for i in range(120)))
        revision = self.now()
        self.own.ok("put", path, "last")
        return revision


class Plain(Case):
    @classmethod
    def setUpClass(cls):
        cls.own = cls.enterClassContext(cell.Cell(1, options=cell.STEADY))


class Changes(Plain):
    def test_a_change_has_its_author_and_both_values(self):
        with self.own.begin("put", "/a", "one") as writer:
            self.assertEqual(writer.wait(), 0)
        stat = self.own.json("put", "/a", "-", input="two\0")
        self.own.ok("rm", "/a")
        created, written, deleted = self.own.json("history", "/a")["events"]
        self.assertEqual(
            (created["event"], created["pid"], created["host"]), ("created", writer.process.pid, os.uname()[1])
        )
        self.assertEqual(
            [written[key] for key in ("event", "revision", "time_ms", "before", "after_base64")],
            ["content", stat["content_generation"], stat["modified_ms"], "one", "dHdvAA=="],
        )
        self.assertEqual((deleted["event"], deleted["before_base64"]), ("deleted", "dHdvAA=="))
        self.assertEqual(self.own.json("history", "/a", "--since", str(written["revision"]))["events"], [deleted])
        self.assertRegex(
            self.own.ok("history", "/a", "-n", "2"), r"VALUE\n.* one -> \(4 bytes\)\n.* deleted +\(4 bytes\)\n$"
        )

    def test_a_value_cannot_write_to_the_terminal_or_fake_a_row(self):
        self.own.ok("put", "/text", "a\x1b[2J\n99 fake")
        for options in (), ("--diff",):
            shown = self.own.ok("history", "/text", *options)
            self.assertNotIn("\x1b", shown)
            self.assertNotIn("\n99", shown)

    def test_a_mass_change_is_one_row(self):
        self.fill("/mass", {f"/{i}": "x" for i in range(300)})
        self.own.ok("rm", "-r", "/mass")
        self.assertRegex(
            self.own.ok("history", "-r", "/mass"),
            r"^.*\n.* created 301 nodes in +/mass *\n.* deleted 301 nodes in +/mass *\n$",
        )

    def test_a_gap_is_marked_and_its_read_is_refused_by_name(self):
        self.fill("/gap", {"/hot": "first", "/quiet": "q"})
        first, lost = self.now(), self.heat("/gap/hot")
        self.assertRegex(self.own.ok("history", "/gap/hot"), r"\n\.\.\. +gap +later writes")
        self.assertEqual(self.own.ok("get", "/gap/hot", "--at", first), "first\n")
        for command in "get /gap/hot", "export /gap", "diff /gap":
            self.assertEqual(self.refused(1, "/gap/hot", *command.split(), "--at", lost).stdout, "")
        self.assertEqual(self.own.ok("ls", "/gap", "--at", lost), "hot\nquiet\n")

    def test_a_subtree_counts_the_writes_that_a_busy_script_has_hidden(self):
        self.fill("/busy", {f"/{i}": "old" for i in range(150)})
        revision = self.now()
        self.assertEqual(self.own.ctl("history", "-r", "/busy").stderr, "")
        self.own.ok(input="".join(f"put /busy/{i} new\n" for i in range(150)))
        for options in (), ("--since", revision), ("--since", "1h"):
            self.assertIn("is not listed: 50, such as /busy/1", self.own.ctl("history", "-r", "/busy", *options).stderr)
        self.assertGreater(self.own.json("history", "-r", "/busy")["complete_after"], int(revision))

    def test_each_holder_is_listed_with_its_end(self):
        hold = "elect", "/led", "--value", "v", "--", "sh", "-c", "echo $COORD_LOCK_TOKEN; exec sleep 600"
        self.own.ok("elect", "/led", "--value", "v", "--", "true")
        tokens = []
        for end in (
            lambda holder: holder.process.kill(),
            lambda holder: self.own.ok("unlock", "--force", "/led"),
            lambda holder: self.own.ok("session", "kill", str(self.own.lock("/led")["holders"][0]["session"])),
        ):
            with self.own.begin(*hold) as holder:
                tokens.append(int(holder.line()))
                present = self.own.json("history", "/led", "--at", self.now())["holders"]
                self.assertEqual(
                    [(h["end"], h["value"], h["pid"]) for h in present], [("held", "v", holder.process.pid)]
                )
                end(holder)
                self.own.ok("lock", "/led", "--", "true")
        holders = [h for h in self.own.json("history", "/led")["holders"] if h.get("value") == "v"]
        self.assertEqual([h["end"] for h in holders], ["released", "reported dead", "forced", "killed"])
        self.assertEqual([h["token"] for h in holders[1:]], tokens)
        self.assertEqual(["ended_by" in h for h in holders], [False, False, True, True])
        second = past.utc(holders[-1]["from_ms"] // 1000 * 1000)
        self.assertIn(holders[-1], self.own.json("history", "/led", "--at", second)["holders"])
        self.refused(1, "no holder is recorded", "history", "/led", "--at", self.now())


class Moments(Plain):
    def test_each_command_reads_a_revision_and_a_time(self):
        self.fill("/then", {"/a": "1", "/b/c": "2"})
        export, stat = self.own.ok("export", "/then"), self.own.json("put", "/ready", "1")
        cell.until(lambda: self.own.json("put", "/ready", "1")["modified_ms"] > stat["modified_ms"], 10, "time passes")
        later = self.own.json("put", "/then/a", "3")["content_generation"]
        self.own.ok("rm", "-r", "/then/b")
        self.own.ok("put", "/then/new", "4")
        for moment in (
            ("--at", str(stat["content_generation"])),
            ("--at", past.utc(stat["modified_ms"])),
            ("--before", str(later)),
        ):
            self.assertEqual(self.own.ok("get", "/then/a", *moment), "1\n")
            self.assertEqual(self.own.ok("ls", "-R", "/then", *moment).split(), ["/then/a", "/then/b", "/then/b/c"])
            self.assertEqual(self.own.ok("export", "/then", *moment), export)
            self.own.ok("diff", "-r", "/then", "-", *moment, input=export)
            self.assertRegex(
                self.refused(1, "", "diff", "/then", *moment).stdout, r"(?s)\n-1\n.*\+3\n.*past: /then/b\n"
            )
            self.refused(1, "no such node at that moment", "get", "/then/new", *moment)

    def test_a_moment_that_is_unclear_or_unknown_is_refused(self):
        berlin = {**self.own.environment(), "TZ": "CET-1CEST,M3.5.0,M10.5.0/3"}
        for when, code, words in (
            ("2025-10-26 02:30", 2, "ambiguous"),
            ("2025-03-30 02:30", 2, "does not exist"),
            ("2025-10-26T02:30+02:00", 1, "the history begins after"),
            ("2999-01-01", 2, "in the future"),
            ("yesterday", 2, "no age such as 2h"),
            (str(2**63), 2, "has not reached"),
        ):
            done = cell.run([cell.COORDCTL, "get", "/ready", "--at", when], env=berlin)
            self.assertIn(words, done.stderr)
            self.assertEqual((done.returncode, done.stdout), (code, ""), when)


class Revert(Plain):
    def test_it_can_be_tried_and_taken_back(self):
        self.fill("/r", {"/same": "s", "/written": "1", "/deleted/x": "2"})
        first, revision = self.own.ok("export", "/r"), self.now()
        self.own.ok(input="put /r/written 2\nrm -r /r/deleted\nput /r/created 3\n")
        second = self.own.ok("export", "/r")
        self.assertIn("2 created, 1 updated, 1 deleted", self.own.ok("revert", "/r", "--at", revision, "--dry-run"))
        self.assertEqual(self.own.ok("export", "/r"), second)
        shown = past.on_terminal(["revert", "/r", "--at", revision], self.own.environment())
        self.assertEqual(self.own.ok("export", "/r"), first)
        past.run_line(past.undo_in(shown), self.own.environment())
        self.assertEqual(self.own.ok("export", "/r"), second)

    def test_each_printed_undo_works_whatever_the_path(self):
        top, file = "/it's $HOME", pathlib.Path(self.own.top, "other.jsonl")
        file.write_text(past.export_of({"/a": "other", "/z": ""}))
        self.fill(top, {"/from/a": "1", "/from/b": "2"})
        before = self.own.ok("export", top)
        for words in (
            ["rm", "-r", top],
            ["mv", f"{top}/from", f"{top}/to"],
            ["import", str(file), f"{top}/from", "--overwrite", "--delete"],
            ["import", str(file), f"{top}/new"],
        ):
            line = past.undo_in(past.on_terminal(words, self.own.environment()))
            past.run_line(line, self.own.environment())
            self.assertEqual(self.own.ok("export", top), before, shlex.join(words))
        self.assertNotIn("undo", self.own.ok("rm", "-r", top))

    def test_an_unknown_value_stops_it_unless_it_is_partial(self):
        self.fill("/p", {"/hot": "", "/port": "80"})
        lost = self.heat("/p/hot")
        self.own.ok("put", "/p/port", "81")
        self.assertIn("--partial", self.refused(1, "/p/hot", "revert", "/p", "--at", lost).stderr)
        self.assertEqual(self.own.ok("get", "/p/port"), "81\n")
        self.own.ok("revert", "/p", "--at", lost, "--partial")
        self.assertEqual(self.own.ok(input="get /p/port\nget /p/hot\n"), "80\nlast\n")

    def test_it_puts_back_what_was_written_under_a_transient_lock(self):
        self.own.ok("lock", "--transient", "--keep", "1h", "/kept/m")
        self.own.ok("put", "/kept/m", "first")
        revision = self.now()
        self.own.ok("put", "/kept/m", "second")
        self.own.ok("revert", "/kept", "--at", revision)
        self.assertEqual(self.own.ok("get", "/kept/m"), "first\n")

    def test_it_says_that_some_authors_are_not_recorded(self):
        self.own.ok("put", "/authors", "first")
        revision = self.now()
        self.heat("/authors")
        self.assertIn("unrecorded authors", self.own.ok("revert", "/authors", "--at", revision))

    def test_it_leaves_leaders_and_locks(self):
        with self.own.begin(
            "elect", "/live/primary", "--value", "old", "--", "sh", "-c", "echo; exec sleep 600"
        ) as old:
            old.line()
            revision = self.now()
            old.process.terminate()
            old.wait()
        self.own.ok("lock", "--keep", "1h", "/live/later")
        self.own.ok("revert", "/live", "--at", revision)
        self.assertEqual(self.own.ok("get", "/live/primary"), "")
        self.assertEqual(len(self.own.lock("/live/later")["holders"]), 1)

    def test_it_stops_at_a_concurrent_writer(self):
        """The other write comes after the plan, while revert asks for the authors."""
        self.fill("/race", {"/a": "1", "/b": "1"})
        revision = self.now()
        self.own.ok(input="put /race/a 2\nput /race/b 2\n")
        environment = {**self.own.environment(), "BEFORE_CHANGES": f"{cell.COORDCTL} put /race/b 3"}
        done = cell.run([f"{cell.HELPERS}/coordctl-racing", "revert", "/race", "--at", revision], env=environment)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("/race/b", done.stderr)
        self.assertEqual(self.own.ok(input="get /race/a\nget /race/b\n"), "2\n3\n")


class Rights(Case):
    @classmethod
    def setUpClass(cls):
        cls.own = cls.enterClassContext(secure.Secured(1, options=cell.STEADY))
        cls.alice = "--tls-dir", str(cls.own.certs.user("alice"))

    def test_a_list_that_opens_or_closes_shows_no_old_value(self):
        for top, first, second in ("/opened", "bob=write", "alice=write"), ("/closed", "alice=write", "bob=write"):
            self.own.ok("acl", "set", top, first)
            self.fill(top, {"/key": "secret", "/secret-name": ""})
            revision = self.now()
            self.own.ok(input=f"put {top}/key public\nrm {top}/secret-name\nacl set {top} {second}\n")
            for command in (
                f"history -r {top} --json",
                f"ls {top} --at",
                f"export {top} --at",
                f"revert {top} --dry-run --at",
            ):
                done = self.own.ctl(*self.alice, *command.split(), *([revision] if command.endswith("--at") else []))
                self.assertNotIn("secret", done.stdout + done.stderr)
                self.assertTrue(done.returncode == 1 or "history" in command, command)

    def test_a_revert_names_who_would_gain_a_value(self):
        self.own.ok("acl", "set", "/gain", "bob=write")
        self.fill("/gain", {"/key": "secret"})
        revision = self.now()
        self.own.ok(input="put /gain/key public\nacl set /gain bob=write alice=read\n")
        self.assertIn("--accept-rights", self.refused(1, "alice", "revert", "/gain", "--at", revision).stderr)
        self.assertEqual(self.own.ok("get", "/gain/key"), "public\n")
        self.own.ok("revert", "/gain", "--at", revision, "--accept-rights")
        self.assertEqual(self.own.ok(*self.alice, "get", "/gain/key"), "secret\n")

    def test_forget_blanks_values_and_keeps_authors(self):
        self.own.ok(*self.alice, "put", "-p", "/f/key", "secret")
        revision = self.now()
        self.own.ok("put", "/f/key", "public")
        self.assertIn("-r", self.own.ctl("forget", "/f").stderr)
        self.refused(1, "no change of it", "forget", "/f/typo")
        self.own.ok("acl", "set", "/f", "alice=read")
        self.refused(1, "permission denied", *self.alice, "forget", "-r", "/f")
        self.own.ok("forget", "-r", "/f")
        self.assertRegex(
            self.own.ok("history", "/f/key"), r"alice .* created +\(forgotten\)\n.* \(forgotten\) -> public\n"
        )
        self.refused(1, "/f/key", "get", "/f/key", "--at", revision)

    def test_an_undo_keeps_the_options_of_its_connection(self):
        self.own.ok("put", "/undone", "1")
        environment = {**self.own.environment(), "COORD_TLS": ""}
        shown = past.on_terminal([*self.alice, "--tls-server-name", "coord-member", "rm", "-r", "/undone"], environment)
        self.assertIn("1 created", past.run_line(past.undo_in(shown), environment))

    def test_only_an_admin_sets_the_limits(self):
        self.refused(1, "permission denied", *self.alice, "history-limit", "0")
        self.refused(2, "90d", "history-limit", "90")


class Limits(Case):
    def setUp(self):
        self.own = self.enterContext(cell.Cell(1, options=cell.STEADY))

    def test_0_turns_it_off_and_drops_what_it_held(self):
        limits = self.own.json("history-limit")
        self.assertEqual((limits["days"], limits["bytes"]), (30, 16 << 20))
        self.fill("/older", {f"/{i}": "" for i in range(5000)})
        self.own.ok(input="put /k secret\nput /k public\n")
        self.assertEqual(self.own.json("history-limit", "0")["changes_count"], 0)
        self.own.ok("backup", f"{self.own.top}/backup")
        self.assertNotIn(b"secret", pathlib.Path(self.own.top, "backup").read_bytes())
        self.assertIn("EVENT", self.own.ok("history", "/k"))
        self.refused(1, "the history is off", "get", "/k", "--at", "1s")

    def test_a_backup_serves_where_too_little_was_kept(self):
        self.own.ok("history-limit", "64KiB")
        self.fill("/big", {f"/{i}": "é\n" * i for i in range(300)})
        self.own.ok("put", "/big/bytes", "-", input=b"\xff\0", text=False)
        before, backup = self.own.ok("export", "/big"), f"{self.own.top}/backup"
        with self.own.begin("register", "/big/web/one", "v", "--", "sleep", "600") as service:
            cell.until(lambda: self.own.ctl("ls", "/big/web").stdout, 10, "it is registered")
            self.own.ok("backup", backup)
            service.process.terminate()
            service.wait()
        self.assertIn("too little was kept", past.on_terminal(["rm", "-r", "/big"], self.own.environment()))
        self.refused(2, "coordd export", "import", backup, "/big")
        export = cell.run([cell.COORDD, "export", backup, "/big"]).stdout
        self.own.ok("import", "-", "/big", input=export)
        self.assertEqual(
            [line for line in self.own.ok("export", "/big").splitlines() if '"/big/web"' not in line],
            before.splitlines(),
        )
        self.assertNotEqual(cell.run([cell.COORDD, "export", backup, "/missing"]).returncode, 0)


class KindsOfCells(Case):
    def check(self, own):
        self.own = own
        own.ok("put", "-p", "/app/port", "8080")
        revision = str(own.json("put", "/app/port", "8081")["content_generation"])
        self.assertRegex(own.ok("history", "/app/port"), r"wrote +8080 -> 8081\n$")
        own.ok("revert", "/app", "--before", revision)
        self.assertEqual(own.ok("get", "/app/port"), "8080\n")

    def test_a_memory_cell_remembers_through_a_reboot_of_each_seat(self):
        self.check(self.enterContext(memory_cell.MemoryCell(3)))
        before = self.own.json("history", "/app/port")["events"]
        for server in self.own.servers:
            self.own.reboot(server)
        self.assertEqual(self.own.json("history", "/app/port")["events"], before)

    def test_each_cell_of_a_process_has_its_own(self):
        for part in self.enterContext(machines.Machines(("red", "blue"), 1, ("--wal-mib", "1"))):
            self.check(part)
            self.assertEqual(len(part.json("history", "/app/port")["events"]), 3)

    def test_a_byzantine_cell(self):
        self.check(self.enterContext(byzantine.Byzantine()))


if __name__ == "__main__":
    cell.main()
