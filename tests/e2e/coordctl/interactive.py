"""The interactive shell of coordctl on a pseudo-terminal."""

import os
import pty
import re
import select
import tempfile
import termios
import unittest
from pathlib import Path

from support import cell

PROMPT = r"\]> "
CTRL_C, CTRL_D, UP = "\x03", "\x04", "\x1b[A"
PATIENT = ("--ttl", "60s", "--deadline", "60s")


class Terminal:
    def __init__(self, test: "Base", *arguments: str, **variables: str):
        self.master, self.slave = pty.openpty()
        test.addCleanup(os.close, self.master)
        test.addCleanup(os.close, self.slave)
        termios.tcsetwinsize(self.slave, (24, 200))
        self.modes = termios.tcgetattr(self.slave)
        self.unread = b""
        self.process = cell.spawn(
            ["setsid", "-c", cell.COORDCTL, *PATIENT, *arguments], cwd=test.top,
            stdin=self.slave, stdout=self.slave, stderr=self.slave,
            env={**test.own.environment(), "HOME": str(test.top), "TERM": "xterm", "NO_COLOR": "1",
                 "LC_ALL": "C", "COORD_PAGER": "sed s/^/paged:/", **variables})
        test.addCleanup(self.process.wait)
        test.addCleanup(self.process.kill)
        self.greeting = self.expect(r"test:/ \S*\[safe\]\S*> ")

    def expect(self, pattern: str, keys: str = "") -> str:
        """Types the keys, and returns the output up to the end of the pattern."""
        def match() -> re.Match[bytes] | None:
            while select.select([self.master], [], [], 0)[0]:
                self.unread += os.read(self.master, 65536).replace(b"\r", b"")
            return re.search(pattern.encode(), self.unread, re.S)

        os.write(self.master, keys.encode())
        try:
            end = cell.until(match, 60, pattern).end()
        except AssertionError as error:
            raise AssertionError(f"{error}, in {self.unread!r}") from None
        seen, self.unread = self.unread[:end], self.unread[end:]
        return seen.decode()

    def run(self, line: str) -> str:
        """Returns the output between the line and the next prompt."""
        self.expect("\n", line + "\r")
        return self.expect(PROMPT).rpartition("\n")[0]

    def leave(self) -> int:
        self.expect("\n", CTRL_D)
        return self.process.wait(60)


class Base(unittest.TestCase):
    own: cell.Cell

    @classmethod
    def setUpClass(cls):
        cls.own = cls.enterClassContext(cell.Cell(members=1, options=cell.STEADY))

    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory()))
