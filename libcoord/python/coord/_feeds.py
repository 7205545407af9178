"""Watches and observers: the library's callbacks fill a bounded queue that the application reads."""

import collections
import dataclasses
import time
import weakref
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from . import errors
from ._connection import Call, Connection, callback, number_of
from ._native import ffi, lib
from ._values import Event, EventKind, Leader, Sequencer, bytes_of, event_of, text_of
from ._waiting import Signal, mutex

if TYPE_CHECKING:
    from ._cell import BaseCell

T = TypeVar("T")

QUEUED_MAX = 1024  # later items are dropped, and the feed starts over when the queue is empty

_queues: "weakref.WeakValueDictionary[int, Queue[Any]]" = weakref.WeakValueDictionary()


class Ended(Exception):
    """The feed or its cell was closed."""


class Queue(Generic[T]):
    """The items of one watch or observer of the library. The mutex guards it."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.number = 0
        self.items: collections.deque[T] = collections.deque()
        self.changed = Signal()
        self.overflowed = self.closed = False
        self.error: errors.Error | None = None

    def wake(self) -> None:
        changed, self.changed = self.changed, Signal()
        changed.set()

    def put(self, item: T) -> None:
        self.overflowed |= len(self.items) >= QUEUED_MAX
        if not self.overflowed and self.error is None:
            self.items.append(item)
            self.wake()

    def session_changed(self, state: int) -> None:
        if state == lib.COORD_SESSION_EXPIRED:
            self.error = errors.Expired("the session has expired, and its watches with it")
        self.wake()

    def lock_revoked(self, sequencer: bytes) -> None:
        pass

    def drop(self) -> None:
        """The connection's next call closes the library's handle."""
        self.closed = True
        self.connection.residents.discard(self)
        self.connection.dropped.append(self.number)
        self.wake()


@callback
def on_event(context: Any, event: Any) -> None:
    with mutex:
        queue = _queues.get(number_of(context))
        if queue is not None:
            queue.put(event_of(event))


@callback
def on_leader(context: Any, leader: Any) -> None:
    with mutex:
        queue = _queues.get(number_of(context))
        if queue is not None and leader.denied:
            queue.error = errors.PermissionDenied("an access list now hides the election")
            queue.wake()
        elif queue is not None:
            queue.put(Leader(bytes_of(leader.value, leader.length),
                             Sequencer(text_of(leader.sequencer)), leader.superseded, leader.missed)
                      if leader.sequencer else None)


class Source(Generic[T]):
    path: bytes

    def start(self, session: Any, ms: int, context: Any, again: bool) -> Any:
        raise NotImplementedError

    def opened(self, queue: Queue[T], result: Any, again: bool) -> None:
        """With `again`, the first item must say that earlier ones were dropped."""

    def hand_out(self, item: T) -> T:
        return item


@dataclasses.dataclass
class Events(Source[Event]):
    path: bytes
    what: int
    from_revision: int

    def start(self, session: Any, ms: int, context: Any, again: bool) -> Any:
        options = ffi.new("coord_watch_options *", lib.coord_watch_options_init)
        options.what = self.what
        options.from_revision = 0 if again else self.from_revision
        return lib.coord_watch_open_with_async(session, self.path, options, lib.on_event, ms,
                                               lib.on_done, context)

    def opened(self, queue: Queue[Event], result: Any, again: bool) -> None:
        if not again:
            return
        revision = result.revision
        if queue.items:
            first = queue.items[0]
            revision = min(revision, first.revision - (first.kind != EventKind.PRESENT))
        queue.items.appendleft(Event(EventKind.RESYNC, self.path.decode(), revision))


@dataclasses.dataclass
class Leaders(Source[Leader | None]):
    path: bytes
    missed: bool = False

    def start(self, session: Any, ms: int, context: Any, again: bool) -> Any:
        return lib.coord_observe_async(session, self.path, lib.on_leader, ms, lib.on_done, context)

    def opened(self, queue: Queue[Leader | None], result: Any, again: bool) -> None:
        self.missed = again
        if not result.sequencer:  # the library reports no vacancy at the start
            queue.items.appendleft(None)

    def hand_out(self, item: Leader | None) -> Leader | None:
        if item is not None and self.missed:
            item, self.missed = dataclasses.replace(item, missed=True), False
        return item


class BaseFeed(Generic[T]):
    def __init__(self, cell: "BaseCell", source: Source[T]) -> None:
        self._queue: Queue[T] | None = None
        self._opening: Signal | None = None
        self._closed = False
        self._cell, self._source = cell, source

    def __del__(self) -> None:
        queue = getattr(self, "_queue", None)  # an interrupt can end __init__
        if queue is not None and not self._closed:
            queue.drop()

    def _is_due(self) -> bool:
        queue = self._queue
        return not self._closed and (queue is None or (queue.overflowed and not queue.items))

    async def _open(self) -> None:
        """Opens it at first, and again after an overflow; in one thread or task at a time."""
        while True:
            with mutex:
                other = self._opening
                if not self._is_due():
                    return
                if other is None:
                    self._opening = mine = Signal()
                    break
            await self._cell._wait(other, None)
        try:
            await self._replace_queue()
        finally:
            self._opening = None
            mine.set()

    async def _replace_queue(self) -> None:
        old, connection = self._queue, self._cell._connected()
        queue: Queue[T] = Queue(connection)

        def start(call: Call[None], ms: int) -> Any:
            queue.number = call.number
            _queues[call.number] = queue
            return self._source.start(connection.session, ms, call.context, old is not None)

        def take(result: Any) -> None:
            connection.handles[queue.number] = (
                (lib.coord_watch_close, result.watch) if result.watch
                else (lib.coord_observe_close, result.observer))
            connection.residents.add(queue)
            self._source.opened(queue, result, old is not None)

        try:
            await connection.call(self._cell._wait, connection.settings.timeout, start, take)
            self._queue = queue
        except errors.Error as error:
            errors.name_subject(error, self._source.path)
            raise
        finally:
            unused = old if self._queue is queue else queue
            if unused is not None:
                unused.drop()
            if self._closed:
                queue.drop()

    async def _next(self, timeout: float | None) -> T:
        end = None if timeout is None else time.monotonic() + timeout
        while True:
            if self._is_due():
                await self._open()
            with mutex:
                queue = self._queue
                if queue is not None and queue.connection.inherited:
                    raise errors.Invalid("the watch belongs to the parent process")
                if queue is None or self._closed or queue.connection.closed:
                    raise Ended
                if queue.items:
                    return self._source.hand_out(queue.items.popleft())
                if queue.error is not None:
                    raise queue.error
                if queue.overflowed:
                    continue
                changed = queue.changed
            left = None if end is None else end - time.monotonic()
            if left is not None and left <= 0:
                raise errors.Timeout("nothing happened before the timeout")
            await self._cell._wait(changed, left)

    async def _get(self, timeout: float | None = None) -> T:
        """The next item. Raises Timeout after `timeout` seconds, and Cancelled after a close."""
        try:
            return await self._next(timeout)
        except Ended:
            raise errors.Cancelled("the watch is closed") from None

    def close(self) -> None:
        """Ends the iteration, also in other threads and tasks."""
        with mutex:
            queue, self._closed = self._queue, True
            if queue is None:
                return
            queue.drop()
        queue.connection.close_handle(queue.number)
