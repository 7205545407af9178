#!/usr/bin/env python3
"""Unusual names, values, hosts and endpoint lists in coordctl's input and output."""

import json
import pty
import sys
import unittest

from support import cell

VALUE = "a\ndeleted  /x\r\x1b[2J\u009b\u2028 é\\"
ESCAPED = r"a\ndeleted  /x\r\x1b[2J\xc2\x9b\xe2\x80\xa8 é" + "\\"


class Text(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(options=cell.STEADY, members=1))

    def test_a_value_stays_on_its_line(self):
        with self.cell.begin("elect", "/value", "--value", VALUE) as leader:
            leader.line(0)
            for command in (["watch", "--value"], ["leader"], ["leader", "--follow"]):
                with self.cell.begin(*command, "/value") as running:
                    self.assertTrue(running.line(0).endswith("  " + ESCAPED), running.said())
            self.assertEqual(self.cell.json("leader", "/value")["value"], VALUE)

    def test_get_escapes_only_for_a_terminal(self):
        self.cell.ok("put", "/get", VALUE)
        self.assertEqual(self.cell.ok("get", "/get", text=False), VALUE.encode() + b"\n")
        master, slave = pty.openpty()
        with open(master, "rb") as screen, open(slave, "wb") as terminal:
            self.assertEqual(cell.spawn([cell.COORDCTL, "get", "/get"], stdout=terminal,
                                        env=self.cell.environment()).wait(), 0)
            self.assertEqual([screen.readline().decode().rstrip() for _ in range(2)],
                             ESCAPED.split(r"\n"))

    def test_names_are_escaped_except_in_raw_output(self):
        path = "/names/a\u2028\u202eb"
        with self.cell.begin("lock", path) as holder:
            holder.line(0)
            for command in (["ls", "/names"], ["ls", "-lR", "/names"], ["tree", "/names"],
                            ["stat", path], ["put", path, "v"], ["locks", "/names"],
                            ["watch", path], ["unlock", "--force", path]):
                with self.cell.begin(*command) as running:
                    cell.until(lambda: r"a\xe2\x80\xa8\xe2\x80\xaeb" in running.said(), 10, command)
        self.assertEqual(self.cell.ok("ls", "-R", "-o", "raw", "/names"), path + "\n")

    def test_a_refusal_names_a_character_that_looks_like_ascii(self):
        for words, cause in (([cell.COORDCTL, "get", "/absent\u00a0"], "no-break space"),
                             ([cell.COORDCTL, "--deadline", "5s\u200b", "ls", "/"], "zero-width"),
                             ([cell.COORDCTL, "create", "/dash", "\u2013e"], "typographic dash"),
                             ([cell.COORDD, "serve", "\u2014dir", "x"], "typographic dash")):
            done = cell.run(words, env=self.cell.environment())
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(cause, done.stderr)

    def test_special_blanks_separate_endpoints(self):
        variables = self.cell.environment()
        variables["COORD_ENDPOINTS"] = "\ufeff{0},\u00a0{0}\u200b".format(variables["COORD_ENDPOINTS"])
        done = cell.run([cell.COORDCTL, "stat", "/"], env=variables)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_host_names_are_escaped(self):
        if cell.run(["unshare", "-ru", "true"]).returncode != 0:
            self.skipTest("needs a UTS namespace")
        rename = ("import os, socket, sys; socket.sethostname('h\\x9bx'); "
                  "os.execv(sys.argv[1], sys.argv[1:])")
        with cell.Running(["unshare", "-ru", sys.executable, "-c", rename, cell.COORDCTL, "lock",
                           "/host"], env=self.cell.environment()) as holder:
            holder.line(0)
            for command in (["locks"], ["session", "ls"], ["unlock", "--force", "/host"]):
                self.assertIn(r"h\xc2\x9bx", self.cell.ok(*command))

    def test_arguments_are_escaped_in_messages(self):
        for command in ([], ["get"], ["check"], ["txn", "-f"], ["session", "kill"],
                        ["status", "--endpoints"], ["status", "--deadline"], ["lock", "/m", "--"]):
            self.assertIn(ESCAPED, self.cell.ctl(*command, VALUE).stderr, command)

    def test_a_word_after_the_path_never_empties_a_node(self):
        self.cell.ok("put", "/kept", "old")
        for words in (["--"], ["--", "-"], ["-pp"], ["--par"], ["--deadline=9s"],
                      ["-o", "json", "-p"], ["-p", "-o", "json"], ["new", "-h"]):
            self.assertIn(self.cell.ctl("put", "/kept", *words).returncode, (1, 2), words)
        self.assertRegex(self.cell.ok("rm", "/kept", "--version"), r"coordctl \d+\.")
        self.assertEqual(self.cell.ok("get", "/kept"), "old\n")
        self.assertEqual(self.cell.json("put", "/kept", "-", input="")["content_bytes"], 0)

    def test_a_refused_value_gets_advice_that_works(self):
        self.assertIn("after --", self.cell.ctl("put", "/dash", "-p").stderr)
        self.assertIn("pipe such a value in, and", self.cell.ctl("put", "/dash", "--", "-").stderr)
        self.cell.json("put", "/dash", input="-")
        self.assertEqual(self.cell.ok("get", "/dash"), "-\n")

    def test_create_and_elect_store_or_refuse_a_value_with_dashes(self):
        for word in ("--", "--version", "-h", "-5"):
            self.assertEqual(self.cell.ctl("create", "/new", word).returncode, 2, word)
        self.cell.ok("create", "/new", "--", "--")
        self.assertEqual(self.cell.ok("get", "/new"), "--\n")
        self.assertEqual(self.cell.ok("elect", "/new", "--value", "--try", "--", cell.COORDCTL,
                                      "get", "/new"), "--try\n")

    def test_endpoint_lists_may_contain_white_space_and_extra_commas(self):
        for form in (" {0} , {0},", "{0}\r\n{0}\n", "{0} {0}"):
            self.cell.ok("--endpoints", form.format(self.cell.endpoints), "ls", "/")
        closed = f"127.0.0.1:{cell.free_ports(1)}"
        done = self.cell.ctl("--endpoints", f" {closed},\n", "--deadline=100ms", "status", "-ojson")
        self.assertEqual([m["address"] for m in json.loads(done.stdout)["members"]], [closed])


if __name__ == "__main__":
    cell.main()
