#!/usr/bin/python3
"""The fencing examples: a paused holder wakes up and writes, and its database refuses it."""

import os
import signal
import subprocess
import sys

from support import cell, package, postgres
from support.examples import build_example


class Fencing(package.WithCell):
    def start(self, *command, **options):
        return self.enterContext(cell.Running(command, env=package.environment(self.cell), **options))

    def play(self, *command):
        paused = self.start(*command, "1", stdin=subprocess.PIPE)
        self.assertRegex(paused.line(), "^read 0 ")
        paused.signal(signal.SIGSTOP)
        successor = self.start(*command, "20", stdin=subprocess.PIPE)
        successor.line()
        paused.process.stdin.close()
        paused.signal(signal.SIGCONT)  # after the successor's read, and before its write
        self.assertEqual(paused.wait(), 1)
        self.assertRegex(paused.complained(), r"^refused: token \d+ is stale\n$")
        successor.process.stdin.close()
        self.assertEqual(successor.line(1), "wrote 20")
        self.assertEqual(self.start(*command, "300").line(1), "wrote 320")

    def postgres(self):
        """Starts a server on a UNIX socket, and returns its DSN."""
        command, dsn = postgres.prepare(self)
        server = self.start(*command)
        self.addCleanup(server.wait)
        self.addCleanup(server.signal, signal.SIGINT)
        cell.until(lambda: "ready to accept" in server.complained(), 20, "PostgreSQL has started")
        return dsn

    def test_postgresql_refuses_a_paused_holder(self):
        self.play(sys.executable, os.path.join(cell.ROOT, "docs/examples/fence_postgres.py"),
                  self.postgres())

    def test_sqlite_refuses_a_paused_holder(self):
        self.play(build_example("fence_sqlite", self.cell.top, "-lsqlite3"), self.cell.top + "/bank.db")


if __name__ == "__main__":
    cell.main()
