#!/usr/bin/python3
"""The test cells of Go, JavaScript, Java and Python leave no process behind, however a user's test ends."""

import contextlib
import os
import pathlib
import shlex
import sys
import tempfile
import unittest

from support import cell, clients, manual, package

END_S = 40
SUITE = clients.ROOT / clients.SUITE
# The programs get other messages, and the first start finds its port taken.
COORDD = """#!/bin/sh
mkdir "$0.started" 2>/dev/null && exit 10
exec %s "$@"
"""
COORDCTL = """#!/bin/sh
%s "$@" 2>/dev/null || { status=$?; echo "other words" >&2; exit $status; }
"""
PYTEST = """
import threading, time

def hold(cell):
    held = threading.Event()
    def work():
        with cell.lock("/a"):
            held.set()
            time.sleep(3600)
    threading.Thread(target=work, daemon=True).start()
    held.wait()

def test_Wait(coord_cell):
    hold(coord_cell)
    print("\\nholds", flush=True)
    time.sleep(3600)

def test_Outage(coord_cell, coord_outage):
    with coord_outage():
        print("\\nholds", flush=True)
        time.sleep(3600)

def test_Fail(coord_cell):
    hold(coord_cell)
    raise AssertionError("the message of the test")
"""


class Ends:
    """A subclass has command(name), which runs the user's test of that name."""

    @classmethod
    def setUpClass(cls):
        cls.built = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))

    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text, real in ("coordd", COORDD, cell.COORDD), ("coordctl", COORDCTL, cell.COORDCTL):
            (self.top / name).write_text(text % shlex.quote(real))
            (self.top / name).chmod(0o755)
        self.environment = {**os.environ, "TMPDIR": str(self.top), "COORD_BIN": str(self.top), "PYTHONPATH": package.SITE}

    def processes(self):
        """Returns the pids of the user's test and of all that it has started."""
        found = []
        for folder in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if f"COORD_BIN={self.top}".encode() in (folder / "environ").read_bytes().split(b"\0"):
                    found.append(int(folder.name))
        return found

    def kill(self, name):
        with cell.Running(self.command(name), env=self.environment) as test:
            cell.until(lambda: "holds" in test.lines() or test.process.poll() is not None, END_S, "the test has its cell")
            self.assertGreaterEqual(len(self.processes()), 3, test.complained())
            test.process.kill()
            cell.until(lambda: not self.processes(), END_S, "the cell has ended")

    def failure(self, name):
        """Returns the output of a test that must fail."""
        done = cell.run(self.command(name), END_S, env=self.environment)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertEqual(self.processes(), [])
        return done.stdout + done.stderr

    def test_the_cell_ends_when_the_test_is_killed(self):
        self.kill("Wait")

    def test_a_test_that_fails_under_a_lock_ends_with_its_message(self):
        self.assertIn("the message of the test", self.failure("Fail"))


class WithGateway(Ends):
    def kill(self, name):
        super().kill(name)
        self.assertEqual(list(self.top.rglob("*.db")), [])

    def test_revoke_fails_only_for_a_free_lock_whatever_coordctl_says(self):
        said = self.failure("Revoke")
        self.assertRegex(said, 'cannot revoke "/free": .*other words')
        self.assertNotIn('cannot revoke "/a"', said)

    def test_the_server_can_run_in_a_container(self):
        if cell.run(["unshare", "--map-root-user", "--net", "true"]).returncode != 0:
            self.skipTest("namespaces are not available")
        scripts = manual.blocks("reference/clients.md", "Test cells in a container")
        for name, script in zip(("coordd", "coordctl"), scripts, strict=True):
            (self.top / name).write_text(script.text)
        (self.top / "podman").symlink_to(SUITE / "podman.py")
        self.environment["PATH"] = f"{self.top}:{os.environ['PATH']}"
        self.environment["IMAGE_BIN"] = cell.BIN
        said = self.failure("Revoke")
        self.assertIn('cannot revoke "/free"', said)
        self.assertNotIn('cannot revoke "/a"', said)

    def test_a_missing_server_is_named(self):
        (self.top / "coordd").unlink()
        self.assertRegex(self.failure("Wait"), "did not start: .*/coordd")


class Go(WithGateway, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        clients.succeed("go", "test", "-vet=off", "-ldflags=-s -w", "-c", "-o", cls.built / "test", cwd=SUITE / "go/testcell")

    def command(self, name):
        return [str(self.built / "test"), "-test.run", name]

    def test_a_test_that_fails_under_a_lock_ends_with_its_message(self):
        self.assertRegex(self.failure("Fail"), "(?s)the work was stopped.*the message of the test")

    def test_work_that_ignores_its_context_does_not_hang_the_test(self):
        self.assertRegex(self.failure("Deaf"), "(?s)the message of the test.*still runs")


class JavaScript(WithGateway, unittest.TestCase):
    def command(self, name):
        return ["node", str(SUITE / "js/uses-test-cell.mjs"), name]


class Java(WithGateway, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        clients.succeed("javac", *("-J" + option for option in clients.SHORT_LIVED_JVM), "-cp", clients.GSON, "-d", cls.built,
                        *clients.ROOT.glob("libcoord/java/src/main/java/coord/**/*.java"), SUITE / "java/UsesTestCell.java")

    def command(self, name):
        return ["java", *clients.SHORT_LIVED_JVM, f"-Djava.io.tmpdir={self.top}", "-cp", f"{self.built}:{clients.GSON}", "UsesTestCell", name]


class Python(Ends, unittest.TestCase):
    def command(self, name):
        (self.top / "test_mine.py").write_text(PYTEST)
        return [sys.executable, "-m", "pytest", "-qs", f"{self.top}/test_mine.py::test_{name}"]

    def test_the_cell_ends_when_the_test_is_killed_during_an_outage(self):
        self.kill("Outage")


if __name__ == "__main__":
    cell.main()
