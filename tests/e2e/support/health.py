"""What the tests of `coordctl register` and `elect --check` share."""

import contextlib
import os
import pathlib
import signal
import tempfile
import unittest

from support import cell

QUICK = ("--check-interval", "100ms")
LONG_LEASE = ("--ttl", "60s")  # no deadline of a test outlasts it, so a lease explains no removal
# A check that hangs. Its children are in its own process group, in another one, and orphaned in another Unix session.
HANGS = """echo stuck; sleep 1000 & echo $! >>hung; timeout 1000 sleep 1000 & echo $! >>hung
setsid --fork sh -c 'echo $$ >>hung; exec sleep 1000'; echo $$ >>hung; wait"""


def value_at(own: cell.Cell, path: str) -> str | None:
    done = own.ctl("get", "-o", "raw", path)
    assert done.returncode in (0, 1), done.stderr
    return done.stdout if done.returncode == 0 else None


def session_of(own: cell.Cell, running: cell.Running) -> int | None:
    sessions = own.json("session", "ls")["sessions"]
    return next((session["session"] for session in sessions if session["pid"] == running.process.pid), None)


def kill_session(own: cell.Cell, running: cell.Running) -> None:
    own.ok("session", "kill", str(session_of(own, running)))


def kill_marked(mark: str) -> None:
    """Kills the processes that have inherited this text in their environment."""
    for pid in cell.processes_with(mark):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


class Case(unittest.TestCase):
    """A cell of one server. Commands run in `folder`, and all that they start ends with the test."""

    def setUp(self) -> None:
        self.cell = self.enterContext(cell.Cell(1))
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coord-health-")))
        self.addCleanup(kill_marked, f"COORD_TEST_MARK={self.folder}")

    def begin(self, *arguments: str, **variables: str) -> cell.Running:
        environment = {**self.cell.environment(), "COORD_TEST_MARK": str(self.folder), **variables}
        environment["PATH"] = f"{cell.BIN}:{environment['PATH']}"
        return self.enterContext(cell.Running([cell.COORDCTL, *arguments], env=environment, cwd=self.folder))

    def lines(self, name: str, count: int = 1) -> list[str]:
        """Waits until the file has at least so many whole lines, and returns them."""
        path = self.folder / name
        cell.until(lambda: path.exists() and path.read_text().count("\n") >= count, 10, f"{count} lines in {name}")
        return path.read_text().split("\n")[:-1]

    def await_value(self, path: str, value: str | None) -> None:
        cell.until(lambda: value_at(self.cell, path) == value, 10, f"{path} has {value}")

    def await_message(self, running: cell.Running, text: str) -> None:
        cell.until(lambda: text in running.complained(), 10, f"coordctl says '{text}'")

    def await_death(self, pids: list[str]) -> None:
        cell.until(lambda: not any(cell.is_alive(int(pid)) for pid in pids), 10, f"{pids} have ended")
