"""Waiting for the mailboxes of mailbox.h, in threads and in asyncio tasks.

Every operation of the package is one coroutine that waits through a `Wait` function. With
wait_in_thread it never suspends, so `blocking` turns it into a plain function.

One mutex guards the state that threads share. Nothing blocks while it is held."""

import asyncio
import contextvars
import functools
import itertools
import math
import os
import sys
import time
import weakref
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, ParamSpec, TypeVar

from . import _introspection
from ._native import ffi, lib

P = ParamSpec("P")
R = TypeVar("R")

# A thread's wait returns to the interpreter so often. Only then does the thread see an exception that another thread
# has set for it, or a signal that arrived just before the wait.
SLICE_MS = 1000

mutex: Any = _introspection.Mutex()  # a finalizer or a signal handler may enter it again
holds_mutex = _introspection.ownership_test(mutex)
_reset_mutex = _introspection.resetter(mutex)
_forks_count: int = lib.mailbox_forks_count()
_tags = itertools.count(1)


def process() -> int:
    """Differs in the child of a fork. uWSGI forks without Python's hooks, so every operation calls
    this before it takes the mutex, which another thread of the parent may have held."""
    global _forks_count
    count: int = lib.mailbox_forks_count()
    if count != _forks_count:
        is_mine = holds_mutex()
        known, _forks_count = _forks_count, count
        if count != known and not is_mine:
            _reset_mutex()
    elif sys.is_finalizing() and not holds_mutex():  # a daemon thread may have died with it
        _reset_mutex()
    return count


os.register_at_fork(after_in_child=process)


def without_mutex(function: Callable[..., R], *arguments: object) -> R:
    """Calls a function that waits. A signal handler or a finalizer can get here while the code that
    it interrupted holds the mutex."""
    if not holds_mutex():
        return function(*arguments)
    depth = 0
    try:
        while holds_mutex():
            depth += 1
            mutex.release()
        return function(*arguments)
    finally:
        for _ in range(depth):
            mutex.acquire()


# The functions of `lib` keep the GIL. A call through their address releases it.
wait_for_mailbox = ffi.addressof(lib, "mailbox_wait")


class Mailbox:
    """Ends a wait when it has a letter, or is sealed. Without letters it is a one-time event."""

    __slots__ = ("name",)
    name: Any

    def __init__(self, letters_max: int = 0, items: "Mailbox | None" = None) -> None:
        self.name = ffi.gc(lib.mailbox_open(letters_max, items.name if items else ffi.NULL),
                           lib.mailbox_close)

    @property
    def is_sealed(self) -> bool:
        return bool(lib.mailbox_is_sealed(self.name))

    def seal(self) -> None:
        lib.mailbox_seal(self.name)

    def close(self) -> None:
        lib.mailbox_close(self.name)

    def take(self) -> Any:
        """The oldest letter or None. Its fields are valid while it is referenced."""
        letter = lib.mailbox_take(self.name)
        return ffi.gc(letter, lib.letter_free) if letter else None


class Bell(Mailbox):
    """Lets one thread wait for many mailboxes."""

    def __init__(self) -> None:
        super().__init__()
        self.callbacks: dict[int, Callable[[], None]] = {}

    def when(self, mailbox: Mailbox | None, callback: Callable[[], None]) -> int:
        """answer() runs the callback once the mailbox is ready; None is ready."""
        tag = next(_tags)
        self.callbacks[tag] = callback
        lib.mailbox_alarm(mailbox.name if mailbox else ffi.NULL, self.name, tag)
        return tag

    def cancel(self, mailbox: Mailbox, tag: int) -> None:
        if self.callbacks.pop(tag, None) is not None:
            lib.mailbox_alarm_cancel(mailbox.name, tag)

    def answer(self) -> None:
        """A letter is taken last, so that an interrupt repeats its callback and does not lose it.
        Callbacks that are added meanwhile wait for the next call, so that a busy one starves no timer."""
        later = next(_tags)
        while (letter := lib.mailbox_peek(self.name)) and letter.number < later:
            if (callback := self.callbacks.get(tag := letter.number)) is not None:
                callback()
            self.callbacks.pop(tag, None)
            self.take()


# Waits until the mailbox is ready, for at most so many seconds.
Wait = Callable[[Mailbox, float | None], Awaitable[None]]


def end_of(timeout: float | None) -> float:
    return math.inf if timeout is None else time.monotonic() + timeout


def left_until(end: float, least: float = 0) -> float | None:
    return None if end == math.inf else max(end - time.monotonic(), least)


async def wait_in_thread(mailbox: Mailbox, timeout: float | None) -> None:
    if timeout is None:
        while not without_mutex(wait_for_mailbox, mailbox.name, SLICE_MS):
            pass
        return
    end = end_of(timeout)
    while (left := end - time.monotonic()) > 0:
        if without_mutex(wait_for_mailbox, mailbox.name, math.ceil(min(1000 * left, SLICE_MS))):
            return


# By process and loop. A loop owns its bell, and drops it when it is closed.
_bells: "weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, tuple[int, weakref.ref[Bell]]]"
_bells = weakref.WeakKeyDictionary()


def bell_of(loop: asyncio.AbstractEventLoop) -> Bell:
    known = _bells.get(loop)
    bell = known[1]() if known is not None and known[0] == process() else None
    if bell is None:
        bell = Bell()
        descriptor = lib.mailbox_descriptor(bell.name)
        if descriptor < 0:
            raise OSError(ffi.errno, os.strerror(ffi.errno))
        contextvars.Context().run(loop.add_reader, descriptor, bell.answer)
        _bells[loop] = process(), weakref.ref(bell)
    return bell


async def wait_in_task(mailbox: Mailbox, timeout: float | None) -> None:
    loop = asyncio.get_running_loop()
    future: asyncio.Future[None] = loop.create_future()

    def resolve() -> None:
        if not future.done():
            future.set_result(None)

    bell = bell_of(loop)
    tag = bell.when(mailbox, resolve)
    timer = None if timeout is None else loop.call_later(timeout, resolve)
    try:
        await future
    finally:
        bell.cancel(mailbox, tag)
        if timer is not None:
            timer.cancel()


def run(coroutine: Coroutine[Any, Any, R]) -> R:
    try:
        coroutine.send(None)
    except StopIteration as stop:
        result: R = stop.value
        return result
    finally:
        coroutine.close()
    raise AssertionError("a blocking operation was suspended")


def blocking(operation: Callable[P, Coroutine[Any, Any, R]]) -> Callable[P, R]:
    @functools.wraps(operation)
    def call(*arguments: P.args, **options: P.kwargs) -> R:
        return run(operation(*arguments, **options))
    return call
