"""An ephemeral node that is created again in each new session."""

import threading
from typing import TYPE_CHECKING, Any

from . import errors
from ._connection import FOREVER, Call
from ._native import lib
from ._values import Data, WriteOptions, c_data, c_text, write_flags
from ._waiting import Signal, mutex

if TYPE_CHECKING:
    from ._cell import BaseCell

RETRY_S = 1.0


class Keeping:
    """Brings the node to the wanted value, with one call at a time. No call is cancelled, so the
    outcome of each is known. The mutex guards it."""

    def __init__(self, cell: "BaseCell", path: bytes) -> None:
        self.cell = cell  # it keeps its cell from being garbage-collected
        self.connection = cell._connected()
        self.path = path
        self.wanted: bytes | None = None  # None: no node
        self.written: bytes | None = None
        self.instance: int | None = None
        self.error: errors.Error | None = None
        self.is_busy = False
        self.settled = Signal()  # the node is as wanted, or a call has failed

    def want(self, value: bytes | None) -> Signal:
        with mutex:
            self.wanted, self.error = value, None
            if self.settled.is_set:
                self.settled = Signal()
            self.connection.residents.add(self)
            settled = self.settled
            self.proceed()
            return settled

    def proceed(self) -> None:
        with mutex:
            if self.connection.closed:
                self.written, self.error = None, errors.Cancelled("the cell is closed")
            elif self.is_busy or (self.wanted != self.written and not self.connection.session):
                return
            elif self.wanted != self.written:
                self._send(self.wanted)
                return
            if self.wanted is None or self.connection.closed:
                self.connection.residents.discard(self)
            self.settled.set()

    def _send(self, value: bytes | None) -> None:
        def start(call: Call[Any]) -> Any:
            if value is None:
                options = WriteOptions(if_instance=self.instance)
                return lib.coord_delete_async(self.connection.session, self.path, options.c,
                                              FOREVER, lib.on_done, call.context)
            options = WriteOptions(write_flags(create=True, parents=True, ephemeral=True))
            return lib.coord_set_async(self.connection.session, self.path, value, len(value),
                                       options.c, FOREVER, lib.on_done, call.context)

        def done() -> None:
            self.is_busy = False
            gone = value is None and isinstance(call.error, (errors.NoNode, errors.InstanceGone))
            if call.error is None or gone:
                self.written, self.instance, self.error = value, None if gone else call.value, None
            if call.error is None or gone or self.wanted != value:
                self.proceed()
                return
            if not isinstance(call.error, (errors.Throttled, errors.Expired)):
                errors.name_subject(call.error, self.path)
                self.error = call.error
                self.settled.set()
            retry = threading.Timer(RETRY_S, self.proceed)
            retry.daemon = True
            retry.start()

        call: Call[Any] = Call(lambda result: result.stat.instance or None)
        call.wakers.append(done)
        self.is_busy = True
        call.start(start)

    def session_changed(self, state: int) -> None:
        if state == lib.COORD_SESSION_EXPIRED:
            self.written = None
        self.proceed()

    def lock_revoked(self, sequencer: bytes) -> None:
        pass


class BaseRegistration:
    def __init__(self, cell: "BaseCell", path: str, value: Data) -> None:
        self._keeping = Keeping(cell, c_text(path, "path"))
        self._first: bytes | None = c_data(value)  # until it is opened

    @property
    def registered(self) -> bool:
        """Whether the node was created in the current session, and that session is safe."""
        with mutex:
            return (self._keeping.written is not None
                    and lib.coord_session_safe_ms(self._keeping.connection.session) > 0)

    @property
    def error(self) -> errors.Error | None:
        """Why the last attempt failed, while it is being retried."""
        return self._keeping.error

    async def _settle(self, value: bytes | None) -> None:
        """After a failure or an interrupt, the former value is wanted again."""
        keeping = self._keeping
        former = keeping.wanted
        try:
            settled = keeping.want(value)
            await keeping.cell._wait(settled, keeping.connection.settings.timeout)
            if value is not None and not settled.is_set:
                raise errors.Timeout("the cell did not confirm the registration in time")
            if value is not None and keeping.error is not None:
                raise keeping.error
        except BaseException:
            if value is not None:
                keeping.want(former)
            raise

    async def _open(self) -> None:
        value, self._first = self._first, None
        if value is not None:
            await self._settle(value)

    async def _update(self, value: Data) -> None:
        """Replaces the value, also for later sessions."""
        if self._keeping.wanted is None:
            raise errors.Invalid("the registration is not open")
        await self._settle(c_data(value))

    async def _close(self) -> None:
        """Deletes the node. After the cell's timeout, that goes on in the background."""
        await self._settle(None)
