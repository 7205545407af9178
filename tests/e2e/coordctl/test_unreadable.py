#!/usr/bin/python3
"""Commands that walk a subtree say what an access list hides from them, and fail."""

import json
import os
import pathlib
import tempfile
import unittest

from support import cell

own = cell.Cell(1, options=cell.STEADY)
WAIT_S = 60


def put(*paths):
    own.ok("import", input="".join(json.dumps({"path": p, "content": "v"}) + "\n" for p in paths))


def hide(path):
    own.ok("acl", "set", path, "alice=write")


def show(path):
    own.ok("acl", "set", path, "anyone=write")


def stranger():
    """The library does not replace this address with the UNIX socket, where we are an operator."""
    return f"--endpoints=[::ffff:127.0.0.1]:{own.servers[0].port}"


def setUpModule():
    unittest.enterModuleContext(own)
    put("/t/a/open", "/t/a/secret/x", "/t/a/secret/public/y", "/t/a/secret/public/z", "/t/b")
    hide("/t/a/secret")
    for path in ("/t/a/secret/public", "/t/a/secret/public/z", "/t/b"):
        show(path)


class Unreadable(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def fails(self, *words, cause="1 unreadable child of /t/a", **options):
        done = own.ctl(stranger(), *words, cwd=self.top, **options)
        self.assertEqual(done.returncode, 1, words)
        self.assertIn(cause, done.stderr)
        return done.stdout

    def test_readers_print_the_rest_and_fail(self):
        for words in (["tree"], ["tree", "--json"], ["ls", "-R"], ["find"],
                      ["find", "--json"], ["grep", "v"], ["export"]):
            self.assertIn("open", self.fails(*words, "/t"))
            own.ok(stranger(), *words, "/t/a/secret/public")

    def test_a_readable_node_below_an_unreadable_one_is_seen_once(self):
        leaves = ["/t/a/open", "/t/a/secret/public/y", "/t/a/secret/public/z", "/t/b"]
        self.assertEqual(self.fails("grep", "-l", "v", "/t").split(), leaves)
        everything = sorted(["/t", "/t/a", "/t/a/secret/public", *leaves])
        self.assertEqual(self.fails("find", "/t").split(), everything)
        self.assertEqual([json.loads(n)["path"] for n in self.fails("export", "/t").splitlines()],
                         everything)

    def test_no_part_is_copied_compared_or_rendered(self):
        for path in ("b", "a/secret/public", "a/secret/public/z"):
            show(f"/new/{path}")  # otherwise mv refuses because of the lists
        for words in (["cp", "-r", "/t", "/new"], ["mv", "/t", "/new"]):
            self.fails(*words)
            self.assertIn("no such node", own.ctl("stat", "/new").stderr)
        self.assertEqual(self.fails("diff", "--json", "/t", "-", input=self.fails("export", "/t")), "")
        self.fails("watch", "--once", "--render", "out", "-r", "/t")
        self.assertEqual(os.listdir(self.top / "out"), [])

    def test_a_template_fails_only_if_it_uses_the_node(self):
        render = ("watch", "--once", "--render", "out", "--template", "-")
        own.ok(stranger(), *render, cwd=self.top, input="{{#/t}}{{name}}{{#open}}!{{/}}{{/}}")
        self.fails(*render, input="{{#/t/a}}{{name}}{{/}}")
        self.fails(*render, input="{{#/t}}{{#secret}}down{{/}}{{/}}", cause="/t/a/secret is unreadable")
        self.assertEqual((self.top / "out").read_text(), "a!b")

    def test_a_running_render_notices_a_child_that_sent_no_event(self):
        put("/live/a")
        hide("/live/b")
        (self.top / "template").write_text("{{/t/b}}:{{#/live}}{{name}}{{/}}")
        with own.begin(stranger(), "watch", "--render", "out", "--template", "template",
                       "--settle", "0", cwd=self.top) as running:
            running.line(0, WAIT_S)
            put("/live/b", "/live/c")
            cell.until(lambda: "child of /live" in running.complained(), WAIT_S, "the refusal")
            self.assertEqual((self.top / "out").read_text(), "v:a")
            own.ok("rm", "/live/b")
            running.line(1, WAIT_S)
            self.assertEqual((self.top / "out").read_text(), "v:ac")

    def test_changing_siblings_neither_hide_nor_fake_an_unreadable_child(self):
        put("/busy/secret")
        script = self.top / "script"
        script.write_text("".join(f"create /busy/{i}\ncreate /busy/{i}x\nrm /busy/{i}\n"
                                  for i in range(3000)))
        with own.begin("-f", str(script)) as changer:
            changer.line(0, WAIT_S)
            for _ in range(5):
                for command in ("export", "find"):
                    own.ok(stranger(), command, "/busy")
            hide("/busy/secret")
            for _ in range(5):
                self.fails("export", "/busy", cause="1 unreadable child of /busy")


if __name__ == "__main__":
    cell.main()
