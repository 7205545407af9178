"""What followed settings, nodes and elections share: a background job that keeps a copy up to date in every session."""

import copy
import logging
import time
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from . import _background, errors
from ._connection import PASSING, Connection
from ._feeds import Queue
from ._values import SessionState
from ._waiting import Mailbox, end_of, left_until, mutex

if TYPE_CHECKING:
    from ._cell import BaseCell

T = TypeVar("T")

RETRY_S = 1.0  # after a failure


class Follower(Generic[T]):
    """The background job of one copy in one process."""

    subject: str  # what is followed, for messages

    def __init__(self, connection: Connection, path: bytes, known: tuple[T] | None = None) -> None:
        self.connection, self.path, self.known = connection, path, known
        self.watch: Queue[Any] | None = None
        self.is_read = False  # `known` was read after `watch` had opened
        self.behind_since: float | None = None  # when it began to wait for a state that it knows to be newer
        self.error: errors.Error | None = None  # why the cell has refused the last attempt
        self.settled = Mailbox()  # sealed when there is a value or an error, or the job has ended
        self.changed = Mailbox()  # sealed and replaced when `known` changes, and sealed at the end
        self.is_stopped = False

    @property
    def is_current(self) -> bool:
        watch = self.watch
        is_watched = watch is not None and not (watch.is_sealed or watch.has_expired())
        # A throttled read is repeated for ever, so only the time shows that the copy is stale.
        is_late = self._behind_s() > self.connection.settings.ttl / 2
        return is_watched and self.is_read and not is_late and self.connection.state() == SessionState.SAFE

    def _behind_s(self) -> float:
        since = self.behind_since
        return 0.0 if since is None else time.monotonic() - since

    def _fall_behind(self) -> None:
        if self.behind_since is None:
            self.behind_since = time.monotonic()

    @property
    def is_over(self) -> bool:
        return self.is_stopped or self.connection.closed

    def for_child(self, connection: Connection) -> "Follower[T]":
        """Returns the job that takes this one's place in the child of a fork."""
        return type(self)(connection, self.path)

    def stop(self) -> None:
        self.is_stopped = True
        if self.watch is not None:
            self.watch.end()
        self.settled.seal()
        self.changed.seal()

    async def run(self) -> None:
        while True:
            changed = self.connection.changed
            if self.is_over:
                return self.stop()
            try:
                if self.connection.session_id():
                    await self._follow_once()
                else:
                    await _background.wait(changed, None)
            except errors.Error as error:
                if not isinstance(error, (*PASSING, errors.Cancelled, errors.Jeopardy)):
                    self._refused(error)
                await _background.wait(changed, RETRY_S)

    def _refused(self, error: errors.Error) -> None:
        errors.name_subject(error, self.path)
        if self.error is None:
            _background.log(logging.WARNING, "a %s cannot be followed: %s", self.subject, error)
        self.error = error
        self.settled.seal()

    async def _follow_once(self) -> None:
        self.is_read = False
        watch = self.watch = Queue(self.connection)
        try:
            await self._follow(watch)
        finally:
            watch.end()

    async def _follow(self, watch: Queue[Any]) -> None:
        """Opens the watch, and publishes each state until the watch is sealed."""
        raise NotImplementedError

    def _publish(self, state: T) -> None:
        is_news = self.known != (state,)
        self.known, self.error, self.is_read, self.behind_since = (state,), None, True, None
        self.settled.seal()
        if is_news:
            changed, self.changed = self.changed, Mailbox()
            changed.seal()


class Followed(Generic[T]):
    """The program's handle of a copy."""

    def __init__(self, cell: "BaseCell", follower: Follower[T]) -> None:
        self._cell, self._follower = cell, follower

    def _own(self) -> Follower[T]:
        """Returns the follower of this process. In the child of a fork, the first call starts one."""
        old = self._follower
        if old.connection.inherited and not (old.is_stopped or self._cell._closed):
            new = old.for_child(self._cell._connected())
            with mutex:
                if self._follower is old:
                    self._follower = new
                    _background.start(new.run())
        return self._follower

    @property
    def current(self) -> bool:
        """Whether this process has the value, watches its node, has a safe session, and awaits no overdue read."""
        return self._own().is_current

    @property
    def error(self) -> errors.Error | None:
        """Why the cell refuses to watch or read the node, while that is being retried."""
        return self._own().error

    def _known(self) -> T:
        follower = self._own()
        if follower.known is not None:
            return follower.known[0]
        if follower.error is not None:
            raise copy.copy(follower.error)  # the traceback of one object would grow with each read
        if follower.is_over:
            raise errors.Cancelled(f"{follower.path.decode()}: the {follower.subject} or its cell is closed")
        raise errors.Unavailable(f"{follower.path.decode()}: the first value has not arrived yet")

    async def _get(self) -> T:
        """Returns the value. If none is known yet, it waits for the cell's timeout at most."""
        follower, cell = self._own(), self._cell
        if follower.known is None and not follower.settled.is_sealed:
            end = end_of(cell._settings.timeout)
            await follower.connection.wait_for_session(cell._wait, cell._settings.timeout)
            await cell._wait(follower.settled, left_until(end))
        return self._known()
