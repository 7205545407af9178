"""Watches and observers: the library fills a bounded mailbox that the application reads."""

import dataclasses
import time
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from . import errors
from ._connection import PASSING, POLL_S, Call, Connection
from ._native import ffi, lib
from ._values import Event, EventKind, Leader, Sequencer, SessionState, bytes_of, event_of, text_of
from ._waiting import Mailbox, Wait, end_of, left_until, mutex

if TYPE_CHECKING:
    from ._cell import BaseCell

T = TypeVar("T")

# Later items are dropped, and the feed starts over when the queue is empty. mailbox.c also bounds their bytes.
QUEUED_MAX = 65_536


class Ended(Exception):
    """The feed or its cell was closed."""


class Source(Generic[T]):
    path: bytes

    def start(self, session: Any, again: bool, *rest: object) -> Any:
        raise NotImplementedError

    def preface(self, result: Any, first: Any, again: bool) -> list[T]:
        """The items before the `first` letter, which may be NULL. With `again`, the reader must
        learn that items were dropped."""
        raise NotImplementedError

    def item_of(self, letter: Any) -> T:
        raise NotImplementedError


@dataclasses.dataclass
class Events(Source[Event]):
    path: bytes
    what: int
    from_revision: int

    def start(self, session: Any, again: bool, *rest: object) -> Any:
        options = ffi.new("coord_watch_options *", lib.coord_watch_options_init)
        options.what = self.what
        options.from_revision = 0 if again else self.from_revision
        return lib.coord_watch_open_with_async(session, self.path, options, lib.post_event, *rest)

    def preface(self, result: Any, first: Any, again: bool) -> list[Event]:
        if not again:
            return []
        revision = result.revision
        if first:
            event = first.event
            revision = min(revision, event.revision - (event.kind != lib.COORD_EVENT_PRESENT))
        return [Event(EventKind.RESYNC, self.path.decode(), revision)]

    def item_of(self, letter: Any) -> Event:
        return event_of(letter.event)


@dataclasses.dataclass
class Leaders(Source[Leader | None]):
    path: bytes
    missed: bool = False

    def start(self, session: Any, again: bool, *rest: object) -> Any:
        return lib.coord_observe_async(session, self.path, lib.post_leader, *rest)

    def preface(self, result: Any, first: Any, again: bool) -> list[Leader | None]:
        self.missed = again
        return [] if result.sequencer else [None]  # the library reports no vacancy at the start

    def item_of(self, letter: Any) -> Leader | None:
        leader = letter.leader
        if leader.denied:
            raise errors.PermissionDenied("an access list now hides the election")
        if not leader.sequencer:
            return None
        missed, self.missed = self.missed or leader.missed, False
        return Leader(bytes_of(leader.value, leader.length), Sequencer(text_of(leader.sequencer)),
                      leader.superseded, missed)


class Queue(Mailbox, Generic[T]):
    """The items of one watch or observer of the library. An overflow or its end seals it."""

    def __init__(self, connection: Connection) -> None:
        super().__init__(QUEUED_MAX)
        self.connection = connection
        self.session_id = 0
        self.preface: list[T] = []
        self._call: Call | None = None  # owns the handle

    async def open(self, wait: Wait, timeout: float | None, source: Source[T], again: bool) -> None:
        def start(session: Any, *rest: object) -> Any:
            self.session_id = lib.coord_session_id(session)
            return source.start(session, again, *rest)

        try:
            call = await self.connection.complete(wait, timeout, start, self)
        except errors.Quota:
            if not self.connection.spare_watches.were_used:
                raise
            self.connection.spare_watches.give_up()
            call = await self.connection.complete(wait, timeout, start, self)
        self.preface = source.preface(call.result, lib.mailbox_peek(self.name), again)
        with mutex:
            self._call = call
            self.connection.handles.add(self)
        self.review()

    def observer_behind_s(self) -> float:
        """Returns for how long its observer has been reading to learn who leads."""
        return 0.0 if self._call is None else float(lib.mailbox_observer_behind_ms(self._call.name)) / 1000

    def has_expired(self) -> bool:
        return self.session_id != self.connection.session_id()

    def review(self) -> None:
        if self.has_expired():
            self.end()

    def end(self) -> None:
        self.seal()
        if self._call is not None:
            self._call.close()


class BaseFeed(Generic[T]):
    def __init__(self, cell: "BaseCell", source: Source[T], resume: bool) -> None:
        self._queue: Queue[T] | None = None
        self._opening: Mailbox | None = None
        self._error: errors.Error | None = None
        self._closed = False
        self._cell, self._source, self._resumes = cell, source, resume

    async def _open(self) -> None:
        while self._queue is None and not self._closed:
            await self._replace(None, None)

    async def _replace(self, old: Queue[T] | None, patience: float | None) -> None:
        """Opens a queue, or waits for the thread or task that does."""
        connection, mine = self._cell._ready(), Mailbox()
        try:
            with mutex:
                if self._queue is not old:
                    return
                self._opening = opening = self._opening or mine
            if opening is not mine:
                return await self._cell._wait(opening, patience)
            queue: Queue[T] = Queue(connection)
            await queue.open(self._cell._wait, connection.settings.timeout, self._source, old is not None)
            self._queue = queue
            if self._closed:
                queue.end()
        except errors.Error as error:
            errors.name_subject(error, self._source.path)
            raise
        finally:
            if self._opening is mine:
                self._opening = None
            mine.seal()

    async def _start_over(self, queue: Queue[T], end: float) -> None:
        """After an overflow or an expiry."""
        queue.end()
        if not self._resumes and queue.has_expired():
            raise errors.Expired("the session has expired, and its watches with it")
        try:
            if not self._resumes or queue.connection.state() == SessionState.SAFE:
                return await self._replace(queue, left_until(end))
        except (*PASSING, errors.Cancelled):
            if not self._resumes and not queue.connection.closed:
                raise
        await self._cell._wait(queue.connection.changed, min(POLL_S, end - time.monotonic()))

    async def _next(self, timeout: float | None) -> T:
        end = end_of(timeout)
        await self._open()
        while True:
            queue = self._queue
            if queue is not None and queue.connection.inherited:
                raise errors.Invalid("the watch belongs to the parent process")
            with mutex:
                if queue is None or self._closed or queue.connection.closed:
                    raise Ended
                if self._error is not None:
                    raise self._error
                if queue.preface:
                    return queue.preface.pop()
                is_sealed = queue.is_sealed
                if letter := queue.take():
                    try:
                        return self._source.item_of(letter)
                    except errors.Error as error:
                        self._error = error
                        raise
            is_late = time.monotonic() >= end
            if is_sealed:
                await self._start_over(queue, end)
            elif not is_late:
                await self._cell._wait(queue, left_until(end))
            if is_late and self._queue is queue:
                raise errors.Timeout("nothing happened before the timeout")

    async def _get(self, timeout: float | None = None) -> T:
        """The next item. Raises Timeout after `timeout` seconds, and Cancelled after a close."""
        try:
            return await self._next(timeout)
        except Ended:
            raise errors.Cancelled("the watch is closed") from None

    def close(self) -> None:
        """Ends the iteration, also in other threads and tasks."""
        self._closed = True
        if self._queue is not None:
            self._queue.end()
