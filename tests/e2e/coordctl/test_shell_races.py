#!/usr/bin/env python3
"""coordctl when something happens between two steps of a command."""

import os
import subprocess
import unittest

from support import cell


class ShellRaces(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(options=cell.STEADY))

    def racing(self, *arguments, stdin="", **variables):
        return subprocess.run([os.path.join(cell.HELPERS, "coordctl-racing"), *arguments],
                              env={**self.cell.environment(), **variables}, input=stdin,
                              capture_output=True, text=True, timeout=30, check=False)

    def test_rm_goes_on_when_another_client_deletes_a_subtree(self):
        self.cell.ok("mkdir", "-p", "/tree/a/b")
        done = self.racing("rm", "-r", "/tree", LISTED_PATH="/tree/a",
                           BEFORE_LIST=f"{cell.COORDCTL} rm -r /tree/a && echo raced")
        self.assertEqual((done.returncode, done.stdout), (0, "raced\n"), done.stderr)
        self.cell.ok("create", "/tree")

    def test_watch_exits_when_opening_fails_after_many_events(self):
        for _ in range(3):
            done = self.racing("txn", "-f", "-", stdin="put /busy x\n" * 100)
            self.assertEqual(done.returncode, 0, done.stderr)
        done = self.racing("watch", "--from", "1", "--deadline", "2s", "/busy", WATCH_TIMES_OUT="1")
        self.assertEqual(done.returncode, 69, done.stderr)


if __name__ == "__main__":
    cell.main()
