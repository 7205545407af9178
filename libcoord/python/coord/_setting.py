"""A followed setting: a copy of one node's value, which the children of a fork can read at once."""

from typing import TYPE_CHECKING, Self, cast

from . import _background, errors
from ._connection import Connection
from ._feeds import Events, Queue
from ._following import Followed, Follower
from ._native import lib
from ._shared_value import Known, SharedValue
from ._values import Event, bytes_of, c_text
from ._waiting import mutex, process

if TYPE_CHECKING:
    from ._cell import BaseCell

FOLLOWED_MAX = 512  # settings of one Cell; follow() raises Quota for a further one
START_S = 1.0  # for which the blocking follow() waits for the first value


class _ValueFollower(Follower[bytes | None]):
    """Watches the node, and reads it after each event."""

    subject = "setting"

    def __init__(self, connection: Connection, path: bytes, known: Known | None = None) -> None:
        super().__init__(connection, path, known)
        self.for_children = SharedValue()

    def for_child(self, connection: Connection) -> "_ValueFollower":
        return _ValueFollower(connection, self.path, self.for_children.read() or self.known)

    async def _follow(self, watch: Queue[Event]) -> None:
        await watch.open(_background.wait, None, Events(self.path, lib.COORD_WATCH_CONTENT, 0), False)
        while not (watch.is_sealed or self.is_stopped):
            while watch.take():
                pass
            self._fall_behind()
            value = await self._read()
            self.for_children.write(value)
            self._publish(value)
            await _background.wait(watch, None)

    async def _read(self) -> bytes | None:
        try:
            return await self.connection.call(
                _background.wait,
                None,
                lambda session, *rest: lib.fetch_get_async(session, self.path, *rest),
                lambda result: bytes_of(result.content, result.length),
            )
        except errors.NoNode:
            return None


class BaseSetting(Followed[bytes | None]):
    def __init__(self, cell: "BaseCell", path: bytes) -> None:
        super().__init__(cell, _ValueFollower(cell._connected(), path))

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

    def close(self) -> None:
        """Stops following, for all users of this object. The last value stays readable."""
        process()
        with mutex:
            if not self._follower.is_stopped:
                del self._cell._followed[self._follower.path]
            self._follower.stop()

    async def _start(self) -> None:
        """Waits briefly, so that the children of a fork that follows begin with the value."""
        await self._cell._wait(self._follower.settled, START_S)
        await _background.rested(self._cell._wait)
        if isinstance(error := self._follower.error, errors.Invalid):
            self.close()
            raise error
