#!/usr/bin/env python3
"""What README.md shows is compiled and run as it stands there."""

import os
import re
import shutil
import subprocess
import tempfile
import threading
import unittest

import cell


def read(path):
    with open(os.path.join(cell.ROOT, path), encoding="utf-8") as file:
        return file.read()


def blocks(language, page="README.md"):
    """The fenced blocks of the page in that language."""
    return re.findall(rf"^```{language}\n(.*?)^```$", read(page), re.M | re.S)


def build_example(name, directory):
    """The example of that name, compiled as a user would."""
    path = os.path.join(directory, name)
    libraries = os.path.join(os.path.dirname(cell.BIN), "lib")
    done = cell.run(["cc", "-Wall", "-Wextra", "-Werror",
                     os.path.join(cell.ROOT, f"docs/examples/{name}.c"), "-o", path,
                     "-I" + os.path.join(cell.ROOT, "libcoord/include"), "-L" + libraries,
                     "-Wl,-rpath," + libraries, "-lcoord"], 60)
    assert done.returncode == 0, done.stderr
    return path


class Readme(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(options=cell.STEADY))
        cls.top = tempfile.mkdtemp(prefix="coord-readme-")
        cls.addClassCleanup(shutil.rmtree, cls.top)

    def build(self, name):
        return build_example(name, self.top)

    def test_it_shows_two_of_the_examples(self):
        self.assertEqual(blocks("c"), [read(f"docs/examples/{name}.c") for name in ("lock", "election")])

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

    def test_the_election(self):
        program = self.build("election")
        running = [self.enterContext(cell.Running([program, self.cell.endpoints, f"host-{i}:80"]))
                   for i in range(3)]
        generations = set()
        for i, r in enumerate(running):
            self.assertEqual(r.wait(30), 0, r.complained())
            said = re.fullmatch(r"(\S+) leads as [0-9a-f]{32}:\d+:x:(\d+):/demo/leader\n", r.said())
            self.assertEqual(said[1], f"host-{i}:80")
            generations.add(said[2])
        self.assertEqual(len(generations), 3)
        self.assertEqual(self.cell.ctl("leader", "/demo/leader").returncode, 1)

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
        program = self.build("election")
        done = cell.run([program, "nowhere", "me"])
        self.assertEqual(done.returncode, 1)
        self.assertTrue(done.stderr.startswith("not elected: "))

    def test_the_children(self):
        """Nobody reads what it says until it has missed events, and must begin anew."""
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
        read_until("now there are\n")
        read_until(f"present {names[-1]}\n")
        self.assertEqual(there, set(names))
        self.cell.ok("rm", f"/children/{names[0]}")
        self.cell.ok("create", "/children/last")
        read_until("added last\n")
        self.assertEqual(there, {*names[1:], "last"})

    def run_shell(self, index, page="README.md"):
        """The block of that number, as it stands there; what it said."""
        script = blocks("sh", page)[index]
        self.assertLessEqual(len(script.splitlines()), 20)
        environment = {**self.cell.environment(), "PATH": cell.BIN + ":" + os.environ["PATH"]}
        done = cell.run(["bash", "-e", "-u", "-o", "pipefail", "-c", script], 60,
                        env=environment, cwd=self.top)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_there_are_three_runs_of_the_shell(self):
        self.assertEqual(len(blocks("sh")), 3)

    def test_a_freeze_a_rendered_file_and_an_export(self) -> None:
        stdout = self.run_shell(2)
        for said in (": disk swap\n", "not now\n", "listen 8080;\n", "\n+80\n", "3 created"):
            self.assertIn(said, stdout)

    def test_the_shell_in_twenty_lines(self):
        stdout = self.run_shell(0)
        for said in ("colour=blue\n", "somebody was faster\n", "we are alone, by ",
                     "that lock was given back\n", "value      10.0.0.1:80\n", "nobody leads now\n",
                     "present        /app/config", "colour=green\n"):
            self.assertIn(said, stdout)
        self.assertNotIn("too late\n", stdout)
        self.assertEqual(self.cell.ctl("stat", "/app").returncode, 1)

    def test_more_of_the_shell(self):
        stdout = self.run_shell(1)
        for said in ("/shop/sold  generation ", "├── sold  (9 bytes, ", "\n9\n", " shared ",
                     "/shop/till  was held by  session ", "the till was taken from us\n", "leader  ",
                     "AGREE\n", "present /shop \n", "content /shop/stock 9\n",
                     "created /shop/sold one chair\n", "created /shop/order-00"):
            self.assertIn(said, stdout)
        self.assertEqual(self.cell.ctl("stat", "/shop").returncode, 1)


if __name__ == "__main__":
    cell.main()
