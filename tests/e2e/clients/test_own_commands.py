#!/usr/bin/env python3
"""`go test`, `npm test` and `mvn test` pass in a checkout with a build, and find a loss that is not reported."""

import pathlib
import shutil
import tempfile
import unittest

import scenarios
from support import cell, clients

HIDDEN_LOSS = "test_3_the_call_reports_the_loss_although_the_work_succeeds"


class Command:
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.library = self.top / "libcoord" / self.NAME
        shutil.copytree(clients.ROOT / "libcoord" / self.NAME, self.library, ignore=shutil.ignore_patterns("target"))
        (self.top / "build").mkdir()
        (self.top / "build/bin").symlink_to(cell.BIN)

    def run_command(self):
        return clients.succeed(
            *self.COMMAND, cwd=self.library, COORD_BIN="", MAVEN_OPTS=" ".join(clients.SHORT_LIVED_JVM)
        )

    def test_it_passes(self):
        self.assertRegex(self.run_command(), self.PASSED)

    @cell.full_only  # like the other mutants
    def test_it_finds_a_hidden_loss(self):
        mistake = next(m for m in scenarios.MISTAKES if (m["language"], m["scenario"]) == (self.NAME, HIDDEN_LOSS))
        file = self.library / mistake["file"]
        file.write_text(file.read_text().replace(mistake["old"], mistake["new"]))
        self.assertRaisesRegex(RuntimeError, self.FOUND, self.run_command)


class Go(Command, unittest.TestCase):
    NAME, COMMAND = "go", ("go", "test", "-vet=off", "-v", "./...")
    PASSED, FOUND = "PASS: TestALossStops", "FAIL: TestALossStops"


class JavaScript(Command, unittest.TestCase):
    NAME, COMMAND = "js", ("npm", "test", "--no-update-notifier")
    PASSED, FOUND = r"(ok \d+ -|✔) a loss stops", r"(not ok \d+ -|✖) a loss stops"


class Java(Command, unittest.TestCase):
    NAME, COMMAND = "java", ("mvn", "--offline", "--batch-mode", "-Dmaven.repo.local=../../maven", "test")
    PASSED, FOUND = r"Errors: 0, Skipped: 0, .*CellTest", r"aLossWarns.*FAILURE"

    def setUp(self):
        """Maven takes its plugins from Debian. It writes to its repository, and so gets a copy."""
        super().setUp()
        clients.succeed(
            "cp", "--recursive", "--symbolic-link", "--dereference", "/usr/share/maven-repo", self.top / "maven"
        )


if __name__ == "__main__":
    cell.main()
