"""Replicas of a scheduled job in coordctl, C and Python, behind the interface of clients.Driver.

Each call is one process. C and Python take the arguments PATH PERIOD_MS TICK_MS WAIT_MS TTL_MS STEPS. The work prints the
lines `EVENT AT_MS SAFE_MS TICK SEQUENCER`, and reads its orders from standard input. RESULTS and ERRORS have the exit codes."""

import collections
import contextlib
import datetime
import itertools
import signal
import subprocess
import sys
import threading
from collections.abc import Callable
from typing import Any

from support import cell, clients, examples, package

HERE = clients.ROOT / clients.SUITE
RESULTS = {0: True, 99: False}
ERRORS = {3: "THROWN", 76: "LOST"}
# It exits with 0 at TERM, like work that stops in good order. A report that the signal interrupts prints nothing.
SCRIPT = """trap 'exit 0' TERM
report() { at=$(date +%s%3N) && echo "$1 $at 1 $COORD_TICK $COORD_LOCK_SEQUENCER"; }
if [ "$1" = 0 ]; then report granted; read -r order; [ "$order" = return ] || exit 3; fi
for _ in $(seq "$1"); do report step; sleep 0.05; done"""
Form = Callable[[str, int, int, int, int, int], list[str]]


def text_of(unix_ms: int) -> str:
    return datetime.datetime.fromtimestamp(unix_ms / 1000, datetime.UTC).isoformat(timespec="milliseconds")


def ms_of(text: str) -> int:
    return int(text) if text.isdigit() else round(datetime.datetime.fromisoformat(text).timestamp() * 1000)


def coordctl(path: str, period_ms: int, tick_ms: int, wait_ms: int, ttl_ms: int, steps: int) -> list[str]:
    when = f"--once-for={text_of(tick_ms)}" if tick_ms else f"--once-per={period_ms}ms"
    wait = [] if wait_ms < 0 else [f"--wait={wait_ms}ms" if wait_ms else "--try"]
    return [cell.COORDCTL, "lock", when, *wait, f"--ttl={ttl_ms}ms", "--skip-code=99", path, "--", "sh", "-c", SCRIPT, "sh", str(steps)]


def python(*arguments: object) -> list[str]:
    return [sys.executable, str(HERE / "replica.py"), *map(str, arguments)]


def build_c(folder: str) -> Form:
    program = examples.build_program(str(HERE / "replica.c"), folder + "/replica")
    return lambda *arguments: [program, *map(str, arguments)]


class Processes(contextlib.ExitStack):
    def __init__(self, form: Form, own: cell.Cell, **environment: str) -> None:
        super().__init__()
        self._form, self._environment = form, {**package.environment(own), **environment}
        self._numbers, self._mutex = itertools.count(), threading.Lock()
        self._events: list[Any] = []
        self._running: dict[str, cell.Running] = {}
        self._lines_counts: collections.Counter[str] = collections.Counter()
        self.callback(lambda: [run.__exit__() for run in self._running.values()])

    def call(self, op: str, path: str, period_ms: int = 0, tick_ms: int = 0, wait_ms: int = -1, ttl_ms: int = 12000, steps: int = 0,
             **flags: bool) -> clients.Call:
        assert op == "once"
        command = self._form(path, period_ms, tick_ms, 0 if flags.get("try") else wait_ms, ttl_ms, steps)
        with self._mutex:
            number = str(next(self._numbers))
            self._running[number] = cell.Running(command, stdin=subprocess.PIPE, env=self._environment)
        return clients.Call(self, number)

    def send(self, id: str, op: str) -> None:
        self._running[id].process.stdin.write(op.encode() + b"\n")
        self._running[id].process.stdin.flush()

    def signal(self, number: signal.Signals) -> None:
        """Sends it to the processes of all calls."""
        with self._mutex:
            for run in self._running.values():
                run.process.send_signal(number)

    def events(self) -> list[Any]:
        with self._mutex:
            for number, run in list(self._running.items()):
                status = run.process.poll()
                for line in run.lines()[self._lines_counts[number]:]:
                    self._lines_counts[number] += 1
                    event, at, safe_ms, tick, sequencer = line.split(" ", 4)
                    self._events.append({"id": number, "event": event, "at": int(at), "safe_ms": int(safe_ms), "tick_ms": ms_of(tick),
                                         "token": int(sequencer.split(":")[3])})
                if status is not None:
                    self._events.append({"id": number, "event": "done", "result": RESULTS.get(status), "text": run.complained() or None,
                                         "error": None if status in RESULTS else ERRORS.get(status, f"exit {status}")})
                    self._running.pop(number).__exit__()
            return self._events
