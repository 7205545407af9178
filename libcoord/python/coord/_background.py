"""The package's own thread. It runs what no caller waits for: it tells grants and watches of their
loss, and keeps registrations. No result passes through it, so a finalizer may call the cell there.

Its jobs are coroutines that wait with `wait`. Programs wait for all threads that `threading` lists, so
the thread ends whenever all jobs wait. A sleeper starts the next one. That is a low-level thread in a
C function: `threading` does not list it, and it has no frame for a stack dump to find."""

import _thread
import functools
import logging
import math
import operator
import signal
import sys
import threading
import time
import types
from collections.abc import Coroutine, Generator
from typing import Any

from ._native import lib
from ._waiting import (Bell, Mailbox, Wait, end_of, holds_mutex, mutex, process, run, wait_for_mailbox,
                       without_mutex)

Job = Coroutine[Any, None, None]

REST_S = 1.0  # then the thread is busy with other work, and `rested` returns
STAND_IN_MS = 10  # between two looks at the timers

_logger = logging.getLogger("coord")
_logger.addHandler(logging.NullHandler())


def log(level: int, text: str, *arguments: object) -> None:
    """A handler may block, so a record from under the mutex is left to the thread."""
    if _logger.isEnabledFor(level):
        async def write() -> None:
            _logger.log(level, text, *arguments)
        if holds_mutex():
            start(write())
        else:
            run(write())


@types.coroutine
def wait(mailbox: Mailbox, timeout: float | None) -> Generator[object, None, None]:
    yield mailbox, timeout


class _Thread(threading.Thread):
    def join(self, timeout: float | None = None) -> None:
        """`threading` lists a thread just before it starts, and a real join would raise then."""


class _Runner:
    def __init__(self) -> None:
        self.bell = Bell()  # has a callback for each job
        self.timers: dict[Job, tuple[float, Mailbox, int]] = {}
        self.thread: threading.Thread | None = None  # the latest
        self.ident: int | None = None  # of the thread that runs the jobs now
        self.runs = False  # a thread or a sleeper
        self.was_refused = False  # Python 3.12 starts no thread for an atexit function

    def step(self, job: Job) -> None:
        self.timers.pop(job, None)
        try:
            mailbox, timeout = job.send(None)
        except (StopIteration, SystemExit):
            return
        except Exception:
            _logger.exception("a background job has failed")
            return
        tag = self.bell.when(mailbox, lambda: self.step(job))
        if timeout is not None:
            self.timers[job] = end_of(timeout), mailbox, tag

    def expire(self) -> int:
        """Returns the milliseconds until the next timer."""
        for job, (end, mailbox, tag) in tuple(self.timers.items()):
            if end <= time.monotonic():
                self.bell.cancel(mailbox, tag)
                self.step(job)
        return min((max(math.ceil(1000 * (end - time.monotonic())), 0)
                    for end, _, _ in self.timers.values()), default=-1)

    def run(self) -> None:
        signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())  # they are the application's
        with mutex:
            if self.runs:
                return
            self.runs, self.thread = True, threading.current_thread()
        self.work()

    def work(self) -> None:
        while True:
            self.ident = threading.get_ident()
            self.bell.answer()
            ms = self.expire()
            with mutex:
                self.ident = None
                if not self.bell.callbacks:
                    self.runs = False
                    return
            if ms == 0 or lib.mailbox_peek(self.bell.name):
                continue
            try:
                return self.start_sleeper(ms)
            except RuntimeError:  # no further thread is allowed
                self.thread = None
                wait_for_mailbox(self.bell.name, ms)

    def start_sleeper(self, ms: int) -> None:
        sleeper_ended = threading.Lock()

        def resume() -> None:
            with sleeper_ended:
                self.thread = thread
            self.work()

        def wake() -> None:
            self.ident = threading.get_ident()  # a finalizer may run here
            try:
                thread.start()
            except RuntimeError:
                self.work()

        thread = _Thread(target=resume, name="coord", daemon=True)
        sleeper_ended.acquire()
        steps: list[Any] = [functools.partial(wait_for_mailbox, self.bell.name, ms), wake, sleeper_ended.release]
        _thread.start_new_thread(list, (map(operator.call, steps),))


_runners: dict[int, _Runner] = {}  # by process; the jobs of a parent stay suspended


def _runner() -> _Runner:
    return _runners.get(process()) or _runners.setdefault(process(), _Runner())


def is_gone() -> bool:
    """The interpreter exits, and runs no further thread. Thread.start() could wait for ever."""
    return sys.is_finalizing() or _runner().was_refused


def stand_in(done: Mailbox, timeout: float | None) -> None:
    """Runs the jobs in the caller's thread, until `done` is sealed."""
    runner, end = _runner(), end_of(timeout)
    while not done.is_sealed and time.monotonic() < end:
        wait_for_mailbox(runner.bell.name, STAND_IN_MS)
        runner.bell.answer()
        runner.expire()


def start(job: Job) -> None:
    runner = _runner()
    with mutex:
        runner.bell.when(None, lambda: runner.step(job))
        runs = runner.runs
    if not runs and not is_gone():
        try:
            without_mutex(_Thread(target=runner.run, name="coord", daemon=True).start)
        except RuntimeError:
            if threading.main_thread().is_alive():
                raise
            runner.was_refused = True


def is_current() -> bool:
    return _runner().ident == threading.get_ident()


async def rested(caller_wait: Wait) -> None:
    """Waits until the thread has ended, and any sleeper sleeps. If it wanted the GIL during a fork without
    Python's hooks, the child would wait for it for ever."""
    runner, end = _runner(), end_of(REST_S)
    while not (is_current() or is_gone() or time.monotonic() > end):
        thread = runner.thread
        if not (thread and thread.is_alive()) and (
                lib.mailbox_is_awaited(runner.bell.name) or not (runner.bell.callbacks or runner.runs)):
            if thread is runner.thread:
                return
        await caller_wait(Mailbox(), 0.001)
