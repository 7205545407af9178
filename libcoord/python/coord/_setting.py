"""A followed setting: a copy of one node's value, which a background job keeps up to date."""

import copy
import logging
from typing import TYPE_CHECKING, Self, cast

from . import _background, errors
from ._connection import PASSING, Connection
from ._feeds import Events, Queue
from ._native import ffi, lib
from ._shared_value import Known, SharedValue
from ._values import Event, SessionState, bytes_of, c_text
from ._waiting import Mailbox, end_of, left_until, mutex, process

if TYPE_CHECKING:
    from ._cell import BaseCell

FOLLOWED_MAX = 512  # settings of one Cell; follow() raises Quota for a further one
START_S = 1.0  # for which the blocking follow() waits for the first value
RETRY_S = 1.0  # after a failure


class Follower:
    """The background job of one setting in one process. It watches the node, and reads it after each event."""

    def __init__(self, connection: Connection, path: bytes, known: Known | None) -> None:
        self.connection, self.path, self.known = connection, path, known
        self.for_children = SharedValue()
        self.watch: Queue[Event] | None = None
        self.is_read = False  # `known` was read after `watch` had opened
        self.error: errors.Error | None = None  # why the cell has refused the last attempt
        self.settled = Mailbox()  # sealed when there is a value or an error, or the job has ended
        self.is_stopped = False

    @property
    def is_current(self) -> bool:
        watch = self.watch
        is_watched = watch is not None and not (watch.is_sealed or watch.has_expired())
        return is_watched and self.is_read and self.connection.state() == SessionState.SAFE

    def stop(self) -> None:
        self.is_stopped = True
        if self.watch is not None:
            self.watch.end()
        self.settled.seal()

    async def run(self) -> None:
        while True:
            changed = self.connection.changed
            if self.is_stopped or self.connection.closed:
                return self.stop()
            try:
                if self.connection.session_id():
                    await self._follow()
                else:
                    await _background.wait(changed, None)
            except errors.Error as error:
                if not isinstance(error, (*PASSING, errors.Cancelled, errors.Jeopardy)):
                    self._refused(error)
                await _background.wait(changed, RETRY_S)

    def _refused(self, error: errors.Error) -> None:
        errors.name_subject(error, self.path)
        if self.error is None:
            _background.log(logging.WARNING, "a setting cannot be followed: %s", error)
        self.error = error
        self.settled.seal()

    async def _follow(self) -> None:
        """Returns when its watch has ended."""
        self.is_read = False
        watch = self.watch = Queue(self.connection)
        try:
            await watch.open(_background.wait, None, Events(self.path, lib.COORD_WATCH_CONTENT, 0), False)
            while not (watch.is_sealed or self.is_stopped):
                while watch.take():
                    pass
                value = await self._read()
                self.for_children.write(value)
                self.known, self.error, self.is_read = (value,), None, True
                self.settled.seal()
                await _background.wait(watch, None)
        finally:
            watch.end()

    async def _read(self) -> bytes | None:
        try:
            return await self.connection.call(
                _background.wait,
                None,
                lambda session, *rest: lib.coord_get_with_async(session, self.path, ffi.NULL, *rest),
                lambda result: bytes_of(result.content, result.length),
            )
        except errors.NoNode:
            return None


class BaseSetting:
    def __init__(self, cell: "BaseCell", path: bytes) -> None:
        self._cell = cell
        self._follower = Follower(cell._connected(), path, None)

    @classmethod
    def _of(cls, cell: "BaseCell", path: str) -> tuple[Self, bool]:
        """Returns the cell's setting for the path, and whether it is new."""
        text = c_text(path, "path")
        if (known := cell._followed.get(text)) is not None:
            return cast(Self, known), False
        if len(cell._followed) >= FOLLOWED_MAX:
            raise errors.Quota(f"{path}: this cell follows {FOLLOWED_MAX} settings already; close one")
        new = cls(cell, text)
        setting = cell._followed.setdefault(text, new)
        if setting is new:
            _background.start(new._follower.run())
        return cast(Self, setting), setting is new

    def _own(self) -> Follower:
        """Returns the follower of this process. In the child of a fork, the first call starts one."""
        old = self._follower
        if old.connection.inherited and not (old.is_stopped or self._cell._closed):
            new = Follower(self._cell._connected(), old.path, old.for_children.read() or old.known)
            with mutex:
                if self._follower is old:
                    self._follower = new
                    _background.start(new.run())
        return self._follower

    @property
    def current(self) -> bool:
        """Whether this process has read the value, watches its node, and has a safe session."""
        return self._own().is_current

    @property
    def error(self) -> errors.Error | None:
        """Why the cell refuses to watch or read the node, while that is being retried."""
        return self._own().error

    def close(self) -> None:
        """Stops following, for all users of this object. The last value stays readable."""
        process()
        with mutex:
            if not self._follower.is_stopped:
                del self._cell._followed[self._follower.path]
            self._follower.stop()

    def _known(self) -> bytes | None:
        follower = self._own()
        if follower.known is not None:
            return follower.known[0]
        if follower.error is not None:
            raise copy.copy(follower.error)  # the traceback of one object would grow with each read
        if follower.is_stopped or follower.connection.closed:
            raise errors.Cancelled(f"{follower.path.decode()}: the setting or its cell is closed")
        raise errors.Unavailable(f"{follower.path.decode()}: the first value has not arrived yet")

    async def _get(self) -> bytes | None:
        """Returns the value. If none is known yet, it waits for the cell's timeout at most."""
        follower, cell = self._own(), self._cell
        if follower.known is None and not follower.settled.is_sealed:
            end = end_of(cell._settings.timeout)
            await follower.connection.wait_for_session(cell._wait, cell._settings.timeout)
            await cell._wait(follower.settled, left_until(end))
        return self._known()

    async def _start(self) -> None:
        """Waits briefly, so that the children of a fork that follows begin with the value."""
        await self._cell._wait(self._follower.settled, START_S)
        await _background.rested(self._cell._wait)
        if isinstance(error := self._follower.error, errors.Invalid):
            self.close()
            raise error
