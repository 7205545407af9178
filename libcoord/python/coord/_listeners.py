"""Calls the program's listeners and `on_change` functions. They run in threads of their own, so they may block."""

import collections
import functools
import signal
import sys
import threading
from collections.abc import Callable

from ._values import SessionState
from ._waiting import Mailbox, Wait, mutex

Listener = Callable[[SessionState], object]
Listeners = dict[Listener, Listener]  # what the application added, and what is called for it

PENDING_MAX = 1024  # then the oldest state is dropped


def _call(function: Callable[[], object]) -> None:
    try:
        function()
    except BaseException:
        threading.excepthook(threading.ExceptHookArgs(
            (*sys.exc_info(), threading.current_thread())))


class SerialCalls:
    """Calls functions one at a time, in a thread that ends when none is pending."""

    def __init__(self, name: str, pending_max: int | None = None) -> None:
        self._name = name
        self._pending: collections.deque[Callable[[], object]] = collections.deque(maxlen=pending_max)
        self._ended: Mailbox | None = None  # while the thread runs
        self._thread: threading.Thread | None = None
        self._mask = signal.pthread_sigmask(signal.SIG_BLOCK, ())  # a listener's children inherit it

    def add(self, function: Callable[[], object]) -> None:
        """A function that is pending already is not added again."""
        if sys.is_finalizing():
            return
        with mutex:
            if function not in self._pending:
                self._pending.append(function)
            if self._ended is not None:
                return
            ended = self._ended = Mailbox()
            thread = self._thread = threading.Thread(target=self._run, args=[ended], name=self._name, daemon=True)
        try:
            thread.start()
        except RuntimeError:  # no thread now; the next function tries again
            self._ended = None
            ended.seal()

    async def finish(self, wait: Wait, timeout: float | None) -> None:
        """Waits for the running and the pending calls, unless the caller is one of them."""
        if (ended := self._ended) is not None and self._thread is not threading.current_thread():
            await wait(ended, timeout)

    def _run(self, ended: Mailbox) -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, self._mask)
        while True:
            with mutex:
                if not self._pending:
                    self._ended = None
                    return ended.seal()
                function = self._pending.popleft()
            _call(function)


class Announcer:
    def __init__(self, listeners: Listeners) -> None:
        self._listeners = listeners
        self._calls = SerialCalls("coord-listeners", PENDING_MAX)

    def announce(self, state: SessionState) -> None:
        if self._listeners:
            self._calls.add(functools.partial(self._tell, state))

    def _tell(self, state: SessionState) -> None:
        for listener in tuple(self._listeners.values()):
            _call(functools.partial(listener, state))
