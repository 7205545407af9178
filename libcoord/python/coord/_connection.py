"""A client of libcoord with a session that is replaced after each expiry, and its calls.

Only the library's asynchronous functions are used. Its threads renew the lease without the GIL, and
the waits are Python's own, which a signal or a cancellation can end.

A callback finds its receiver by a number. If the receiver is gone, because its caller was
interrupted, the callback releases whatever the call has yielded. Where a handle changes its owner,
no call lies between the two steps: CPython raises KeyboardInterrupt only around calls and loops."""

import atexit
import dataclasses
import itertools
import os
import threading
import time
from collections.abc import Callable
from typing import Any, Generic, Protocol, TypeVar

from . import errors
from ._admission import Admission
from ._native import ffi, lib
from ._values import c_ms, c_text
from ._waiting import Signal, Wait, mutex, run, wait_in_thread, without_mutex

R = TypeVar("R")
F = TypeVar("F")

DEFAULT_ENDPOINTS = "127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402"  # of `coordd dev`
FOREVER = -1
UINT32_MAX = 2**32 - 1
CLOSE_S = 2.0  # then the session is left to expire
BACKOFF_S = (0.01, 0.5)  # first and longest pause after THROTTLED
POLL_S = 0.1  # of the reason why there is no session


@dataclasses.dataclass(frozen=True)
class Settings:
    endpoints: str | None
    cell: str | None
    tls_dir: str | None
    server_name: str | None
    ttl: float
    timeout: float | None
    lets_go_late: bool
    witness: bool


class Resident(Protocol):
    """A held lock, a watch or a registration. Its methods run under the mutex."""

    def session_changed(self, state: int) -> None:
        """A coord_session_state. SAFE also announces a new session."""

    def lock_revoked(self, sequencer: bytes) -> None: ...


_numbers = itertools.count(1)
receivers: dict[int, "Call[Any]"] = {}
connections: dict[int, "Connection"] = {}
_exiting = False


def callback(function: F) -> F:
    """Makes the function the C callback of the same name in `lib`."""
    ffi.def_extern()(function)
    return function


def number_of(context: Any) -> int:
    return int(ffi.cast("uintptr_t", context))


class Call(Signal, Generic[R]):
    """One asynchronous call. `take` copies from its successful result, under the mutex."""

    __slots__ = ("number", "context", "take", "value", "error")
    value: R

    def __init__(self, take: Callable[[Any], R]) -> None:
        super().__init__()
        self.number = next(_numbers)
        self.context = ffi.cast("void *", self.number)
        self.take = take
        self.error: errors.Error | None = None

    def start(self, function: Callable[["Call[R]"], Any]) -> None:
        """The function passes lib.on_done and self.context to the library."""
        with mutex:
            receivers[self.number] = self
            try:
                code = function(self)
                self.error = errors.from_code(code) if code else None
            except errors.Error as error:
                self.error = error
            if self.error is not None:
                del receivers[self.number]
                self.set()

    def abandon(self, client: Any) -> None:
        with mutex:
            if receivers.pop(self.number, None) is not None:
                lib.coord_client_cancel(client, self.context)


def ignore(result: Any) -> None:
    pass


@callback
def on_done(context: Any, result: Any) -> None:
    with mutex:
        call = receivers.pop(number_of(context), None)
        if call is not None:
            try:
                if result.error:
                    call.error = errors.from_code(result.error, result.detail)
                    call.error.part = result.txn.failed or None if result.txn else None
                else:
                    call.value = call.take(result)
            finally:
                call.set()
            return
    lib.coord_unlock_async(result.lock, FOREVER, ffi.NULL, ffi.NULL)
    lib.coord_resign_async(result.election, FOREVER, ffi.NULL, ffi.NULL)
    lib.coord_watch_close(result.watch)
    lib.coord_observe_close(result.observer)


class Connection:
    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.number = next(_numbers)
        self.client = self.keeper = ffi.NULL
        self.session = ffi.NULL  # NULL while there is none; valid under the mutex
        self.usable = Signal()  # there is a session, or it is closed
        self.ended = Signal()
        self.closed = self.inherited = False
        self.residents: set[Resident] = set()
        self.handles: dict[int, tuple[Any, Any]] = {}  # of watches: their function to close, and them
        self.dropped: list[int] = []  # of these, the ones that were garbage-collected
        self.admission = Admission()
        self._closer_waits = False
        if _exiting and threading.current_thread() is not threading.main_thread():
            raise SystemExit
        try:
            self._open()
        except BaseException:
            self.begin_close()
            raise

    def _open(self) -> None:
        s = self.settings
        client = ffi.new("coord_client_options *", lib.coord_client_options_init)
        client.flags = lib.COORD_CLIENT_NO_WAIT
        texts = []  # the options only point to them
        for name in "cell", "tls_dir", "server_name":
            if (value := getattr(s, name)) is not None:
                c_text(value, name)
                texts.append(ffi.new("char[]", os.fsencode(value)))
                setattr(client, name, texts[-1])
        session = ffi.new("coord_session_options *", lib.coord_session_options_init)
        session.ttl_ms = c_ms(s.ttl, "ttl", UINT32_MAX)
        session.lets_go_late = s.lets_go_late
        session.flags = lib.COORD_WITNESS if s.witness else 0
        if s.timeout is not None:  # so that an attempt has failed, with its reason, by the timeout
            session.deadline_ms = min(session.deadline_ms, (c_ms(s.timeout, "timeout") + 1) // 2)
        session.callback, session.on_loss = lib.on_state, lib.on_loss
        session.context = context = ffi.cast("void *", self.number)
        endpoints = c_text(DEFAULT_ENDPOINTS if s.endpoints is None else s.endpoints, "endpoints")
        opened, kept = ffi.new("coord_client **"), ffi.new("coord_keeper **")
        with mutex:
            connections[self.number] = self
            try:
                code = (lib.coord_client_open(endpoints, client, opened)
                        or lib.coord_keeper_open(opened[0], session, lib.on_start, context, kept))
            finally:
                self.client, self.keeper = opened[0], kept[0]
            if code:
                raise errors.from_code(code)

    # ---- calls ----

    def closed_error(self) -> BaseException:
        if _exiting and threading.current_thread() is not threading.main_thread():
            return SystemExit()  # ends a daemon thread without a traceback
        return errors.Cancelled("the cell is closed")

    async def wait_for_session(self, wait: Wait, timeout: float | None) -> None:
        end = None if timeout is None else time.monotonic() + timeout
        while True:
            with mutex:
                usable = self.usable
                if self.closed:
                    raise self.closed_error()
                if self.session:
                    return
                code = lib.coord_keeper_error(self.keeper)
                error = errors.from_code(code)
            passes = isinstance(error, (errors.Unavailable, errors.Throttled, errors.Expired,
                                        errors.Timeout))
            if code and not passes:
                raise error
            if end is not None and time.monotonic() >= end:
                hint = "; set COORD_ENDPOINTS or run `coordd dev`" * (self.settings.endpoints is None)
                raise errors.Unavailable(f"no session with the cell: {error}{hint}")
            await wait(usable, POLL_S)

    async def call(self, wait: Wait, timeout: float | None, start: Callable[[Call[R], int], Any],
                   take: Callable[[Any], R]) -> R:
        """`start` gets the milliseconds that are left, and uses self.session."""
        ms, began, pause = c_ms(timeout, "timeout"), time.monotonic(), BACKOFF_S[0]
        while self.dropped:
            self.close_handle(self.dropped.pop())
        while True:
            if not self.session:
                await self.wait_for_session(wait, self.settings.timeout if ms == 0 else
                                            None if ms == FOREVER else ms / 1000)
                ms = _left_ms(timeout, began)
            call = Call(take)
            try:
                with mutex:
                    if not self.session:
                        continue
                    call.start(lambda call: start(call, ms))
                await wait(call, None)
            except BaseException:
                with mutex:
                    call.abandon(self.client)
                raise
            if call.error is None:
                return call.value
            if self.closed and isinstance(call.error, (errors.Cancelled, errors.Expired)):
                raise self.closed_error()
            if not isinstance(call.error, errors.Throttled) or 0 <= ms <= pause * 1000:
                try:
                    raise call.error
                finally:
                    call.error = None  # else the traceback is in a cycle with its frames
            await wait(self.ended, pause)
            ms, pause = _left_ms(timeout, began), min(2 * pause, BACKOFF_S[1])

    def close_handle(self, number: int) -> None:
        handle = self.handles.pop(number, None)
        if handle is not None:
            without_mutex(*handle)

    def tell(self, state: int) -> None:
        for resident in tuple(self.residents):
            resident.session_changed(state)

    # ---- closing ----

    def begin_close(self) -> None:
        """Releases the locks and ends the session. Does not wait."""
        with mutex:
            if self.inherited or self.ended.is_set:
                return
            first, self.closed, self.session = not self.closed, True, ffi.NULL
            try:
                self.tell(lib.COORD_SESSION_ENDED)
                self.usable.set()
            finally:
                if first:
                    call = Call(ignore)
                    call.wakers.append(self._session_closed)
                    call.start(lambda call: lib.coord_keeper_close_async(
                        self.keeper, int(CLOSE_S * 1000), lib.on_done, call.context))

    def _session_closed(self) -> None:
        self.keeper = ffi.NULL
        if not self._closer_waits:
            self._free()
        self.ended.set()

    def _free(self) -> None:
        """In a callback, the library closes the client in the background."""
        while self.handles:
            self.close_handle(next(iter(self.handles), 0))
        with mutex:
            connections.pop(self.number, None)
            client, self.client = self.client, ffi.NULL
        without_mutex(lib.coord_client_close, client)

    async def close(self, wait: Wait) -> None:
        """Afterwards the connection has no thread or descriptor."""
        if self.inherited:
            return
        try:
            self._closer_waits = True
            self.begin_close()
            await wait(self.ended, 2 * CLOSE_S)
        finally:
            with mutex:
                self._closer_waits = False
                ended = self.ended.is_set
            if ended:
                self._free()


def _left_ms(timeout: float | None, began: float) -> int:
    if not timeout:
        return c_ms(timeout, "timeout")
    return c_ms(max(timeout - (time.monotonic() - began), 0.001), "timeout")


@callback
def on_start(context: Any, session: Any) -> None:
    with mutex:
        connection = connections.get(number_of(context))
        if connection is not None and not connection.closed:
            connection.session = session
            connection.tell(lib.COORD_SESSION_SAFE)
            connection.usable.set()


@callback
def on_state(context: Any, session: Any, state: int) -> None:
    with mutex:
        connection = connections.get(number_of(context))
        if connection is not None and connection.session == session:
            if state == lib.COORD_SESSION_EXPIRED:
                connection.session, connection.usable = ffi.NULL, Signal()
            connection.tell(state)


@callback
def on_loss(context: Any, session: Any, loss: Any) -> None:
    with mutex:
        connection = connections.get(number_of(context))
        for resident in tuple(connection.residents) if connection is not None else ():
            resident.lock_revoked(ffi.string(loss.sequencer))


def _forget_parent() -> None:
    """The child of a fork leaves the parent's sessions alone, and opens its own."""
    inherited = list(connections.values())
    connections.clear()
    receivers.clear()
    for connection in inherited:
        connection.inherited = connection.closed = True
        connection.session = connection.client = ffi.NULL
        connection.handles.clear()


def _close_all() -> None:
    """Passes the locks on at once, and keeps callbacks out of the finalizing interpreter."""
    global _exiting
    _exiting = True
    remaining = list(connections.values())
    for connection in remaining:
        connection._closer_waits = True
        connection.begin_close()
    for connection in remaining:
        run(connection.close(wait_in_thread))


os.register_at_fork(after_in_child=_forget_parent)
atexit.register(_close_all)
