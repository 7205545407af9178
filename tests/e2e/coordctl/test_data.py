#!/usr/bin/python3
"""export, import, diff, edit, cp, mv, find, grep, history and locks --tree, with a real server."""

import base64
import json
import os
import pathlib
import shlex
import subprocess
import tempfile
import unittest

from support import cell
from exports import exported, own

CTL = shlex.quote(cell.COORDCTL)


def setUpModule() -> None:
    unittest.enterModuleContext(own)


def lines(nodes: dict[str, bytes]) -> str:
    return "".join(json.dumps({"path": path, "content_base64": base64.b64encode(value).decode()})
                   + "\n" for path, value in nodes.items())


def put(nodes: dict[str, bytes]) -> None:
    own.ok("import", "--overwrite", input=lines(nodes))


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "file"

    def refused(self, code: int, text: str, *arguments: str, given: str = "") -> None:
        done = own.ctl(*arguments, input=given)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(text, done.stderr + done.stdout)

    def running(self, *arguments: str) -> cell.Running:
        """A command that has printed its first line."""
        command = self.enterContext(own.begin(*arguments, stdin=subprocess.PIPE))
        cell.until(lambda: os.path.getsize(command.out.name), 60, "the command prints")
        return command

    def counting(self, *paths: str) -> cell.Running:
        """Writes 1, 2 and so on to each path in turn, until a write fails."""
        self.file.write_text("".join(f"put {p} {i}\n" for i in range(1, 600) for p in paths))
        return self.running("-f", str(self.file))


class Transfer(Case):
    def test_every_byte_survives_an_export_to_another_path(self) -> None:
        nodes = {"": b"top", "/a": b"", "/a/b": b"x\0y", "/a b": bytes(range(256)),
                 '/q"\\$(x)': "\ufeffé😀\r\n\\u0000".encode()}
        put({"/trip" + p: v for p, v in nodes.items()})
        self.assertEqual(own.json("export", "/ls/test/trip", str(self.file))["nodes"], 5)
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)
        text = self.file.read_text("utf-8")
        self.assertIn('{"path":"/trip","content":"top"}\n', text)
        for encoding in ("utf-8", "utf-8-sig"):
            self.file.write_text(text, encoding, newline="\r\n")
            own.ok("import", str(self.file), f"/new/{encoding}")
            self.assertEqual(list(exported(f"/new/{encoding}").items()),
                             [(f"/new/{encoding}{p}", v) for p, v in nodes.items()])

    def test_json_has_no_raw_control_characters(self) -> None:
        nodes = {"/controls": "é\x7f\x9b2J\u2028\u202e".encode()}
        put(nodes)
        for command in ("export", "get"):
            self.assertIn(r"é\u007f\u009b2J\u2028\u202e", own.ok(command, "--json", "/controls"))
        self.assertEqual(exported("/controls"), nodes)

    def test_a_transaction_is_read_as_editors_save_it(self) -> None:
        for encoding in ("utf-8", "utf-8-sig"):
            self.file.write_text(f"put /saved é{encoding}\r\n", encoding)
            own.ok("txn", "-f", str(self.file))
            self.assertEqual(exported("/saved"), {"/saved": f"é{encoding}".encode()})

    def test_every_reader_refuses_another_encoding_and_names_the_remedy(self) -> None:
        file = str(self.file)
        put({"/encoded": b"old"})
        readers = [('{"path":"/encoded","content":"é"}', "import", "--overwrite", file),
                   ("put /encoded é", "txn", "-f", file),
                   ("put /encoded é", "-f", file),
                   ("é", "diff", "/encoded", file),
                   ("é {{/encoded}}", "watch", "--once", "--template", file, "--render", file + ".out")]
        for text, *words in readers:
            for encoding in "cp1252", "utf-16", "utf-16-le", "utf-16-be", "utf-32":
                self.file.write_text(text + "\n", encoding)
                done = own.ctl(*words)
                self.assertNotEqual(done.returncode, 0, (words, encoding))
                self.assertRegex(done.stderr, "is not UTF-8 text; .*'iconv -f ENCODING -t UTF-8 FILE >NEW'")
        self.assertEqual(exported("/encoded"), {"/encoded": b"old"})

    def test_a_folder_may_exceed_one_answer_and_one_transaction(self) -> None:
        nodes = {f"/wide/{i}": b"%d" % i for i in range(cell.sized(10001, 100000))}
        nodes |= {f"/wide/7/{i}": b"x" * 262144 for i in range(9)} | {"/wide": b""}
        put(nodes)
        self.assertTrue(exported("/wide") == nodes)
        self.assertEqual(len(own.ok("find", "/wide").split()), len(nodes))
        self.assertEqual(len(own.json("history", "--events", "-r", "/wide")["events"]), len(nodes))
        self.refused(1, "the limit is 64 nodes and 2097152 bytes", "mv", "/wide/7", "/narrow")

    def test_nodes_below_ls_are_not_taken_for_a_cell_name(self) -> None:
        put({"/ls/local/inner": b"1"})
        self.assertEqual(list(exported("/ls")), ["/ls", "/ls/local", "/ls/local/inner"])

    def test_a_bad_last_line_prevents_all_writes(self) -> None:
        good = lines({f"/bad/{i}": b"" for i in range(200)})
        self.refused(2, "line 201", "import", given=good + '{"path":"/bad/z","cont')
        self.refused(2, "/bad/zzz", "import", given=good + lines({"/bad/" + "z" * 256: b""}))
        self.refused(0, "create  /bad/199", "import", "--dry-run", given=good)
        self.refused(1, "no such node", "export", "/bad", str(self.file))
        self.assertEqual(os.listdir(self.folder), [])

    def test_existing_content_is_replaced_only_on_request(self) -> None:
        put({"/old": b"top", "/old/b": b"mine"})
        given = lines({"/old/a": b"1", "/old/b": b"2"})
        self.refused(1, "/old/b: exists with other content", "import", given=given)
        self.assertEqual(own.ok("import", "--skip-existing", input=given),
                         "1 created, 0 updated, 1 unchanged, 1 skipped\n")
        self.assertEqual(own.json("import", "--overwrite", "-n", input=given)["changes"],
                         [{"path": "/old/b", "action": "update"}])
        self.assertEqual(own.json("import", "--overwrite", input=given)["updated"], 1)
        self.assertEqual(exported("/old"), {"/old": b"top", "/old/a": b"1", "/old/b": b"2"})

    def test_a_stopped_import_continues(self) -> None:
        given = lines({f"/full/{i:03}": b"" for i in range(199)})
        own.ok("quota", "set", "/full", "nodes=150")
        self.refused(1, "confirmed 128 of 200", "import", given=given)
        own.ok("quota", "rm", "/full")
        self.assertEqual(own.json("import", input=given)["created"], 72)

    def test_ephemeral_nodes_are_neither_copied_nor_overwritten(self) -> None:
        self.running("create", "-e", "-p", "/live/e", "x")
        self.refused(0, "ephemeral nodes skipped: 1", "export", "/live")
        own.ok("import", "-", "/live2", input=own.ok("export", "--ephemeral", "/live"))
        own.ok("cp", "-r", "/live", "/live2/copy")
        self.assertEqual(list(exported("/live2")), ["/live2", "/live2/copy"])
        self.refused(1, "ephemeral", "mv", "/live", "/live3")
        self.refused(1, "ephemeral", "mv", "--overwrite", "/live2/copy", "/live/e")
        self.refused(1, "ephemeral", "import", "--overwrite", given=lines({"/live/e": b""}))
        self.assertEqual(own.ok("find", "/live", "--ephemeral"), "/live/e\n")

    def test_an_export_shows_one_revision(self) -> None:
        first, second = "/busy/a", "/busy" + "/b" * 30
        put({first: b"0", second: b"0"})
        self.counting(first, second)
        for _ in range(5):
            nodes = exported("/busy")
            self.assertIn(int(nodes[first]) - int(nodes[second]), (0, 1))

    def test_a_watch_continues_an_export_as_its_help_says(self) -> None:
        self.assertIn("PATH alone, also with -r", own.ok("watch", "--help"))
        put({"/follow/a": b"1"})
        revision = own.json("export", "/follow", str(self.file))["revision"]
        put({"/follow/b": b"2"})
        with own.begin("watch", "-r", "--from", str(revision), "/follow") as watch:
            self.assertRegex(watch.line(), "created +/follow/b")

    def test_diff_compares_a_node_with_a_file(self) -> None:
        put({"/text": b"a\nb\n"})
        self.refused(1, "@@ -1,2 +1,2 @@\n a\n-b\n+\\x1b\n", "diff", "/text", "-", given="a\n\x1b\n")
        self.refused(2, "No such file", "diff", "/text", str(self.file))
        self.file.write_text("a\r\nb\r\n", "utf-8-sig")
        self.assertTrue(own.json("diff", "/text", str(self.file))["equal"])
        self.refused(1, "@@", "diff", "--bytes", "/text", str(self.file))

    def test_diff_compares_a_subtree_with_an_export(self) -> None:
        put({"/d/a": b"1", "/d/b": b"2", "/d/same": b""})
        self.assertEqual(own.ok("diff", "/d", "-", input=own.ok("export", "/d")), "")
        given = lines({"/x/b": b"3", "/x/c": b"", "/x/same": b""})
        changes = json.loads(own.ctl("diff", "--json", "/d", "-", input=given).stdout)["changes"]
        self.assertEqual([(c["path"], c["change"]) for c in changes],
                         [("/d/a", "removed"), ("/d/b", "changed"), ("/d/c", "added")])
        self.refused(2, "line 4", "diff", "/d", "-", given=given + "{")
        self.refused(2, "export /b | coordctl diff /a -", "diff", "/d", "/d/a")


class Edit(Case):
    def edit(self, path: str, script: str) -> subprocess.CompletedProcess[str]:
        return cell.run([cell.COORDCTL, "edit", path], env={
            **own.environment(), "TMPDIR": str(self.folder), "EDITOR": f"f() {{ {script}; }}; f"})

    def test_the_text_is_stored_in_the_style_of_the_node(self) -> None:
        path = "/edit/$(x) y"
        for script, value in (("printf 80 >$1", b"80"), ("sed -i s/0/1/ $1; echo >>$1", b"81"),
                              ("kill -INT $PPID $$; printf 82 >$1", b"82"),
                              (r"printf '\357\273\277a\r\nb\r\n' >$1", b"a\nb\n")):
            self.assertEqual(self.edit(path, script).stderr, "")
            self.assertEqual(exported(path), {path: value})
        self.assertIn("unchanged", self.edit(path, "true").stdout)
        self.assertEqual(os.listdir(self.folder), [])

    def test_the_text_survives_every_failure(self) -> None:
        put({"/kept": b"old"})
        for then, cause in ((f"{CTL} rm /kept", "no such node"),
                            (f"{CTL} put /kept new", "changed while"),
                            (f"{CTL} put /kept theirs", "changed while"),
                            ("false", "failed"), ("kill $PPID", "kept"),
                            (r"printf '\351' >>$1", "UTF-8"), ("seq 60000 >>$1", "too large")):
            done = self.edit("/kept", f"echo mine >$1; {then}")
            self.assertNotEqual(done.returncode, 0, then)
            self.assertIn(cause, done.stderr)
            self.assertEqual(pathlib.Path(done.stderr.split()[-1]).read_bytes()[:5], b"mine\n")
        self.assertEqual(exported("/kept"), {"/kept": b"theirs"})


class Copy(Case):
    def test_a_subtree_moves_in_one_revision(self) -> None:
        put({f"/c/a/{i}": b"\0%d" % i for i in range(63)})
        self.refused(1, "-r copies", "cp", "/c/a", "/c/b")
        self.refused(1, "contain each other", "mv", "/c/a", "/c/a/x")
        self.refused(1, "-p creates", "mv", "/c/a", "/c/no/x")
        self.refused(1, "65 nodes", "mv", "/c", "/c2")
        own.ok("cp", "-rp", "/c/a", "/c/deep/b")
        own.ok("put", "/c/a/0", "new")
        before = own.ok("export", "/c/a")
        self.refused(1, "exists", "mv", "/c/a", "/c/deep/b")
        revision = own.json("mv", "--overwrite", "/c/a", "/c/deep/b")["revision"]
        own.ok("diff", "/c/deep/b", "-", input=before)
        events = own.json("history", "-r", "/c")["events"]
        self.assertEqual([e["event"] for e in events if e["revision"] == revision],
                         ["deleted"] * 64 + ["content"] * 64)

    def test_a_locked_node_prevents_the_whole_move(self) -> None:
        put({"/held/a": b"", "/held/b": b""})
        own.ok("lock", "--keep", "1h", "--note", "why", "/held/a")
        self.assertRegex(own.ok("locks", "--tree", "/held"), "kept by .*: why")
        self.refused(1, "/held/a", "mv", "/held", "/held2")
        self.assertEqual(len(exported("/held")), 3)
        self.assertEqual(own.ok("find", "/held", "--locked"), "/held/a\n")

    def test_a_move_does_not_leave_an_access_list_behind(self) -> None:
        put({"/guarded/key": b"secret"})
        own.ok("acl", "set", "/guarded/key", "alice=admin")
        self.refused(1, "--accept-rights", "mv", "/guarded", "/moved")
        self.refused(1, "--accept-rights", "cp", "-r", "/guarded", "/copied")
        own.ok("acl", "set", "/moved/key", "alice=admin")
        own.ok("mv", "/guarded", "/moved")

    def test_a_move_loses_no_concurrent_write(self) -> None:
        put({"/race/x": b"0", "/race" + "/b" * 30: b""})
        writer = self.counting("/race/x")
        cell.until(lambda: own.ctl("mv", "/race", "/raced").returncode == 0, 120, "mv succeeds")
        writer.process.wait(120)
        self.assertEqual(int(own.ok("get", "/raced/x")),
                         pathlib.Path(writer.out.name).read_text().count("\n"))


class Seeing(Case):
    def test_find_and_grep(self) -> None:
        put({"/s/é.conf": "a.c\r\nÉté\x1b\n".encode(), "/s/sub/b": b"abc", "/s/z": b"\xff\0abc"})
        self.assertEqual(own.ok("find", "/s", "-i", "--name", "?.CONF"), "/s/é.conf\n")
        self.assertEqual(own.json("find", "/s", "--name", "b", "--newer", "1h")["nodes"][0]["content_bytes"], 3)
        self.assertEqual(own.ok("grep", "^a.c$", "/s"),
                         "/s/sub/b:abc\n/s/z: binary content matches\n/s/é.conf:a.c\n")
        self.assertEqual(own.ok("grep", "-in", "été", "/s"), "/s/é.conf:2:Été\\x1b\n")
        self.assertEqual(own.json("grep", "-lF", "a.c", "/s"), {"matches": [{"path": "/s/é.conf"}]})
        self.refused(1, '"matches"', "grep", "--json", "nothing", "/s")
        self.refused(2, "not a regular expression", "grep", "(", "/s")
        self.assertEqual(own.ok(input="cd /s/sub\nfind\ngrep -l abc\n"),
                         "/s/sub\n/s/sub/b\n/s/sub/b\n")

    def test_history_outlives_the_node(self) -> None:
        writes = [own.json("put", "/past", value) for value in "ab"]
        own.ok("lock", "/past", "--", "true")
        own.ok("rm", "/past")
        events = own.json("history", "--events", "/past")["events"]
        self.assertEqual([e["event"] for e in events],
                         ["created", "content", "lock-held", "lock-free", "deleted"])
        self.assertEqual([(e["revision"], e["time_ms"]) for e in events[:2]],
                         [(w["content_generation"], w["modified_ms"]) for w in writes])
        self.assertRegex(own.ok(input="history --events -n 1 past\n"), r"PATH\n\d+ +\S+Z +deleted +/past\n$")
        self.refused(1, "no such node", "history", "/never")

    def test_history_names_its_gap_and_the_last_write_before_it(self) -> None:
        with cell.Cell(1) as other:
            writes = [other.json("put", "/early", value)["content_generation"] for value in "abc"]
            other.ok("import", "-", ("/" + "x" * 250) * 4,
                     input=lines({f"/{i}": b"" for i in range(4400)}))
            history = other.json("history", "--events", "/early")
        self.assertGreaterEqual(history["complete_after"], writes[2])
        self.assertEqual([e["revision"] for e in history["events"]], writes[::2])

    def test_history_leaves_unreadable_nodes_out(self) -> None:
        put({"/acl/open": b"1", "/acl/secret": b"2"})
        own.ok("acl", "set", "/acl/secret", "alice=admin")
        # The library does not replace this address with the UNIX socket, where we are an operator.
        tcp = ("--endpoints", f"[::ffff:127.0.0.1]:{own.servers[0].port}")
        self.assertNotIn("secret", own.ok(*tcp, "history", "-r", "/acl"))
        self.refused(1, "permission denied", *tcp, "history", "/acl/secret")

    def cross(self, holders: list[cell.Running], top: str, line: str) -> None:
        """The holders of a and b ask for the other lock, which takes this input line."""
        for holder, name in zip(holders, "ba"):
            self.assertEqual(own.json("locks", "--tree", top)["deadlocks"], [])
            holder.process.stdin.write(f"{line}{top}/{name}\n".encode())
            holder.process.stdin.flush()
            own.wait_in_line(f"{top}/{name}")
        found, = own.json("locks", "--tree", f"{top}/a")["deadlocks"]
        self.assertEqual(found["locks"], [f"{top}/a", f"{top}/b"])
        self.assertRegex(own.ok("locks", "--tree", top),
                         rf"deadlock:\n  {top}/a is held by .* pid {holders[0].process.pid}\)")

    def test_two_sessions_deadlock(self) -> None:
        put({"/two/a": b"", "/two/b": b""})
        shells = [self.enterContext(own.begin(stdin=subprocess.PIPE)) for _ in "ab"]
        for shell, name in zip(shells, "ab"):
            os.write(shell.process.stdin.fileno(), f"lock /two/{name}\n".encode())
        cell.until(lambda: own.lock("/two/a") and own.lock("/two/b"), 60, "both hold a lock")
        self.cross(shells, "/two", "lock ")

    def test_nested_commands_deadlock(self) -> None:
        put({"/nest/a": b"", "/nest/b": b""})
        script = f"echo; read path; {CTL} lock $path -- true"
        self.cross([self.running("lock", f"/nest/{name}", "--", "sh", "-c", script)
                    for name in "ab"], "/nest", "")


if __name__ == "__main__":
    cell.main()
