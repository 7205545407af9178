"""Waiting, for threads and for asyncio tasks.

Every operation of the package is one coroutine that waits through a `Wait` function. With
wait_in_thread it never suspends, so `blocking` turns it into a plain function.

One mutex guards the state that the library's callbacks share with the application. Nothing blocks
while it is held."""

import functools
import os
import threading
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, ParamSpec, TypeVar

P = ParamSpec("P")
R = TypeVar("R")

mutex = threading.RLock()  # a finalizer or a signal handler may enter it again
os.register_at_fork(before=mutex.acquire, after_in_parent=mutex.release,
                    after_in_child=mutex.release)


class Signal:
    """Is set once, from any thread."""

    __slots__ = ("is_set", "wakers")

    def __init__(self) -> None:
        self.is_set = False
        self.wakers: list[Callable[[], object]] = []

    def set(self) -> None:
        if not self.is_set:
            self.is_set = True
            for wake in tuple(self.wakers):
                wake()


# Waits for the signal, for at most so many seconds.
Wait = Callable[[Signal, float | None], Awaitable[None]]


def without_mutex(function: Callable[..., object], *arguments: object) -> None:
    """Calls a function that waits for a callback. A signal handler can get here while the code that
    it interrupted holds the mutex, which the callback needs."""
    depth = 0
    try:
        while mutex._is_owned():  # type: ignore[attr-defined]
            depth += 1
            mutex.release()
        function(*arguments)
    finally:
        for _ in range(depth):
            mutex.acquire()


async def wait_in_thread(signal: Signal, timeout: float | None) -> None:
    gate = threading.Lock()
    gate.acquire()
    wake = gate.release
    signal.wakers.append(wake)
    try:
        if not signal.is_set:
            without_mutex(gate.acquire, True,
                          -1 if timeout is None else min(timeout, threading.TIMEOUT_MAX))
    finally:
        signal.wakers.remove(wake)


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
