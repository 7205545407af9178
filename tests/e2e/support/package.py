"""Puts the Python package of the build on the path, here and in the programs that a test starts."""

import contextlib
import os
import sys
import textwrap
import unittest

from support import cell

SITE = os.path.join(os.path.dirname(cell.BIN), "python")
sys.path.insert(0, SITE)


def environment(of: cell.Cell) -> dict[str, str]:
    return {**of.environment(), "PYTHONPATH": SITE, "COORD_BIN": cell.BIN, "PYTHONUNBUFFERED": "1"}


class WithCell(unittest.TestCase):
    """One server for all tests of a class."""

    cell: "cell.Cell"

    @classmethod
    def setUpClass(cls) -> None:
        cls.cell = cls.enterClassContext(cell.Cell(1))

    def program(self, text: str, *arguments: str, **options):
        """A Running that has imported coord."""
        source = "import asyncio, os, signal, sys, threading, time, coord\n" + textwrap.dedent(text)
        return self.enterContext(cell.Running([sys.executable, "-c", source, *arguments],
                                              env=environment(self.cell), **options))

    def ends_well(self, program) -> list[str]:
        self.maxDiff = None
        self.assertEqual((program.wait(), program.complained()), (0, ""))
        return program.lines()

    def revoke(self, path: str) -> None:
        """Takes the lock by force, and does not wait for its holder, which may be the caller."""
        done = self.cell.ctl("-o", "json", "unlock", "--force", "--wait", "0s", path)
        self.assertTrue(done.stdout, done.stderr)

    def await_no_claim(self, path: str) -> None:
        cell.until(lambda: not self.cell.json("locks", path)["locks"], 10, f"no claim below {path}")


class Connected(WithCell):
    """Each test has the connection `c`."""

    def setUp(self):
        self.c = self.connect()

    def connect(self, **options):
        import coord
        return self.enterContext(coord.connect(self.cell.endpoints, **{"timeout": cell.deadline(10), **options}))

    def kill_session(self, of):
        old = of.session_id
        self.cell.ok("session", "kill", str(old))
        cell.until(lambda: of.session_id not in (old, None), 20, "a new session")

    @contextlib.contextmanager
    def silence(self):
        self.cell.servers[0].pause()
        try:
            yield
        finally:
            self.cell.servers[0].resume()
