#!/usr/bin/env python3
"""Plays README.md and the tutorial, and runs the small programs of docs/examples."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading
import unittest

from support import cell, gateways, manual
from support.examples import build_example, build_program, read


class FirstCell(manual.DevPage):
    """`coordd dev` gets a folder and ports of the test. test_first_minute.py covers its defaults."""

    def setUp(self):
        super().setUp()
        port = cell.free_ports(5)
        self.endpoints = ",".join(f"127.0.0.1:{port + i}" for i in range(5))
        self.names = {"coordd dev": f"coordd dev --dir cell --port {port}",
                      "127.0.0.1:7400": f"127.0.0.1:{port}",
                      "build/release": os.path.dirname(cell.BIN),
                      **{folder: f"{cell.ROOT}/{folder}" for folder in ("docs/", "libcoord/")}}


class Readme(FirstCell):
    PAGE = "../README.md"

    def test_the_first_screen(self):
        self.follow("Use it")
        (self.folder / "main.c").write_text(self._real(self.documented("Use it", "c"), ""))
        program = build_program(self.folder / "main.c", self.folder / "main", "-Wno-unused-parameter")
        running = self.enterContext(cell.Running([program]))
        self.assertEqual(running.line(), "the colour is pink")
        self._script("coordctl put /app/colour green")
        self.assertEqual(running.line(1), "the colour is green")
        self._script("coordctl rm /app/colour")
        self.assertEqual(running.line(2), "the colour is ")
        cell.until(lambda: "ok" in self._script("coordctl get /app/state || true"), 30, "it leads and writes")

    def test_it_names_the_command_that_ci_runs(self):
        text = read("README.md")
        command = re.search(r"&& (\S+) &&", read(".ci/run"))[1]
        self.assertIn(f"\n{command} ", text)


class Tutorial(FirstCell):
    PAGE = "tutorial.md"

    def test_from_start_to_end(self):
        self.follow("Start a cell")
        self.follow("Store and watch a setting")
        self.follow("Take a lock")
        self.follow("Elect a leader")
        self.follow("Kill the cell's leader")
        self.follow("A lock in C")
        self.follow("A service in C")

    def test_it_shows_the_examples_as_they_are(self):
        self.assertEqual(self.documented("A lock in C", "c"), read("docs/examples/lock.c"))


class Compose(FirstCell):
    PAGE = "reference/clients.md"

    def test_its_commands_run(self):
        text, port = self.documented("A Compose file for development", "yaml"), cell.free_ports(1)
        self.names["7470"] = str(port)
        serve, check = (words.replace(",", "") for words in re.findall(r"(?:command: \[|CMD, )(.*?)\]", text))
        self._run(manual.Step("cell", serve, ["ready", "(keeps running)"]))
        self._run(manual.Step("", check, []))
        gateways.Client(port).hold("/composed")


class StandardC(unittest.TestCase):
    def test_every_example_compiles_as_c11(self):
        root = pathlib.Path(cell.ROOT)
        programs = {str(path): path.read_text() for path in (*root.glob("docs/examples/*.c"), root / "tools/man/examples.c")}
        for page in root / "README.md", *root.glob("docs/**/*.md"):
            for block in manual.blocks(page):
                if block.language == "c" and "int main(" in block.text:
                    programs[f"{page}: {block.heading}"] = block.text
        self.assertIn(f"{root}/README.md: Use it", programs)
        for loop in "glib", "libuv":  # the first tier lacks these libraries, so test_event_loops.py compiles them
            del programs[f"{root}/docs/examples/loop_{loop}.c"]
        command = ["cc", "-std=c11", "-Wall", "-Wpedantic", "-Werror", "-fsyntax-only", f"-I{root}/libcoord/include",
                   f"-I{root}/docs/examples", "-xc", "-"]
        for name, text in programs.items():
            with self.subTest(name):
                done = cell.run(command, 60, input=text)
                self.assertEqual(done.returncode, 0, done.stderr)


class Examples(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(options=cell.STEADY))
        cls.top = tempfile.mkdtemp(prefix="coord-readme-")
        cls.addClassCleanup(shutil.rmtree, cls.top)

    def build(self, name):
        return build_example(name, self.top)

    def test_the_lock(self):
        program = self.build("lock")
        target = os.path.join(self.top, "lines")
        running = [self.enterContext(cell.Running([program, self.cell.endpoints, target, f"line {i}"]))
                   for i in range(4)]
        for r in running:
            self.assertEqual(r.wait(30), 0, r.complained())
            self.assertRegex(r.said(), r"^we hold [0-9a-f]{32}:\d+:x:\d+:/demo/lock, for \d+ ms")
        with open(target, encoding="utf-8") as file:
            self.assertEqual(sorted(file.read().splitlines()), [f"line {i}" for i in range(4)])

    def test_the_setting(self):
        """Each line is read after the change before it was acknowledged."""
        program = self.build("setting")
        process = cell.spawn([program, self.cell.endpoints, "/colour"], stdin=subprocess.PIPE,
                             stdout=subprocess.PIPE, text=True)
        self.addCleanup(lambda: (process.kill(), process.wait(), process.stdout.close()))
        patience = threading.Timer(cell.deadline(30), process.kill)
        self.addCleanup(patience.cancel)
        patience.start()

        def ask(line):
            print(line, file=process.stdin, flush=True)
            return process.stdout.readline()
        self.assertEqual([ask("1"), ask("2"), ask("3")], [f"not set: {i}\n" for i in "123"])
        for colour in ("red", "green", "blue"):
            self.cell.ok("put", "/colour", colour)
            self.assertEqual([ask("1"), ask("2"), ask("3")], [f"{colour}: {i}\n" for i in "123"])
        process.stdin.close()
        self.assertEqual(process.wait(), 0)

    def test_they_say_so_if_there_is_no_cell(self):
        program = self.build("lock")
        done = cell.run([program, "nowhere", os.path.join(self.top, "unused"), "line"])
        self.assertEqual(done.returncode, 1)
        self.assertTrue(done.stderr.startswith("no lock: "))

    def test_the_children(self):
        """Nobody reads what it says until 1,800 events have queued up."""
        program = self.build("children")
        self.cell.ok("create", "--parents", "/children/first")
        names = [f"{i:04}" + "x" * 200 for i in range(1800)]
        process = cell.spawn([program, self.cell.endpoints, "/children"], stdout=subprocess.PIPE,
                             text=True)
        self.addCleanup(lambda: (process.kill(), process.wait(), process.stdout.close()))
        patience = threading.Timer(cell.deadline(30), process.kill)  # ends a readline in vain
        self.addCleanup(patience.cancel)
        patience.start()
        self.assertEqual([process.stdout.readline() for _ in range(2)],
                         ["now there are\n", "present first\n"])
        self.cell.ok("rm", "/children/first")
        for i in range(0, len(names), 120):
            self.cell.ok("txn", "-f", "-",
                         input="".join(f"create /children/{n}\n" for n in names[i:i + 120]))
        there = {"first"}

        def read_until(last):
            """What the lines up to that one come to."""
            for line in process.stdout:
                word, name = line.split()[0], line.split()[-1]
                if word == "now":
                    there.clear()
                elif word == "removed":
                    there.discard(name)
                else:
                    there.add(name)
                if line == last:
                    return
            self.fail(f"it never said {last}")
        read_until(f"added {names[-1]}\n")
        self.assertEqual(there, set(names))
        self.cell.ok("rm", f"/children/{names[0]}")
        self.cell.ok("create", "/children/last")
        read_until("added last\n")
        self.assertEqual(there, {*names[1:], "last"})


if __name__ == "__main__":
    cell.main()
