"""An ephemeral node that is created again whenever it is gone."""

import contextlib
import logging
import time
from typing import TYPE_CHECKING, Any

from . import _background, _unanswered, errors
from ._connection import POLL_S
from ._feeds import Events, Queue
from ._native import lib
from ._values import Data, Event, SessionState, WriteOptions, c_data, c_text, write_flags
from ._waiting import Mailbox, mutex

if TYPE_CHECKING:
    from ._cell import BaseCell

RETRY_S = 1.0  # after a failure


class Keeping:
    """A background job that brings the node to the wanted value, with one call at a time. No call
    is cancelled, so the outcome of each is known."""

    def __init__(self, cell: "BaseCell", path: bytes, persists: bool) -> None:
        self.cell = cell  # it keeps its cell from being garbage-collected
        self.connection = cell._connected()
        self.path = path
        self.persists = persists  # no caller waits for it, so it waits for a node of somebody else to go
        self.is_taken = False  # by such a node, and `watch` has reported no deletion since
        self.wanted: bytes | None = None  # None: no node
        self.written: bytes | None = None
        self.session_id = self.instance = 0  # of what was written
        self.deleted = 0  # the revision of the last deletion
        self.deleted_early = 0  # the instance that the close has deleted
        self.watch: Queue[Event] | None = None
        self.pause = Mailbox()  # what the job waits for; it may be the watch
        self.error: errors.Error | None = None
        self.runs = False
        self.settled = Mailbox()  # the node is as wanted, or a call has failed

    def want(self, value: bytes | None) -> Mailbox:
        closed = self.connection.closed
        with mutex:
            self.wanted = value
            if value is None or not self.persists:  # else the cause lasts until a write succeeds
                self.error = None
            if self.settled.is_sealed:
                self.settled = Mailbox()
            settled = self.settled
            if closed:
                self._give_up()
            elif self.runs:
                self.review()
            else:
                _background.start(self._keep())
                self.runs = True
            return settled

    def review(self) -> None:
        """Wakes the job. At the close, it deletes the node before the session can end."""
        if self.connection.closed:
            self._delete_early()
        lib.mailbox_post(self.pause.name, lib.letter_new())

    def present(self) -> bytes | None:
        """The value that was written, unless the node is gone. The caller holds the mutex."""
        while self.watch is not None and (letter := self.watch.take()):
            if letter.event.kind == lib.COORD_EVENT_DELETED:
                self.deleted, self.is_taken = letter.event.revision, False
            elif letter.event.kind == lib.COORD_EVENT_RESYNC:
                self.watch.end()
        if self.deleted > self.instance or self.session_id != self.connection.session_id():
            self.written = None
        return self.written

    async def _keep(self) -> None:
        while not self.connection.closed:
            with mutex:
                self.connection.handles.add(self)
                wanted, present = self.wanted, self.present()
                if wanted is None and present is None:
                    self.runs = False
                    self._end_watch()
                    return self.settled.seal()
                is_watched = self.watch is not None and not self.watch.is_sealed
                is_idle = is_watched and (wanted == present or self.is_taken)
                self.pause = self.watch if self.watch and is_idle else Mailbox()
                if is_idle and wanted == present and self.persists:
                    self.error = None
                if is_idle:
                    self.settled.seal()
            try:
                if is_idle or not self.connection.session_id():
                    await _background.wait(self.pause, 0 if self.connection.closed else None)
                elif wanted is not None and present is None and self.persists:
                    await self._create(wanted)
                elif wanted != present:
                    await self._write(wanted)
                elif not await self._watch():
                    await self._poll_later(wanted)
            except (errors.Expired, errors.Cancelled):
                await _background.wait(self.pause, POLL_S)
            except errors.Error as error:
                self._report(error, "a registration has failed")
                await self._retry_later(wanted, error, RETRY_S)
        self._delete_early()
        self._give_up()

    def _delete_early(self) -> None:
        with mutex:
            if self.runs and self.instance not in (0, self.deleted_early) and not self.connection.inherited:
                self.deleted_early = self.instance
                self.connection.delete_early(self.path, self.instance)

    def _report(self, error: errors.Error, what: str) -> None:
        errors.name_subject(error, self.path)
        if not (self.persists and isinstance(self.error, type(error))):
            _background.log(logging.WARNING, "%s: %s", what, error)

    async def _create(self, value: bytes) -> None:
        """If the path is taken, it opens a watch and tries again, so that no deletion is missed."""
        is_watched, deleted = self.watch is not None and not self.watch.is_sealed, self.deleted
        try:
            return await self._write(value)
        except errors.NodeExists as error:
            self._report(error, "a registration waits for the node of somebody else to go")
            self.error = error
        if is_watched:
            with mutex:
                self.is_taken = self.deleted == deleted
        elif not await self._open_watch():
            await self._poll_later(value, self.error)

    async def _poll_later(self, wanted: bytes | None, error: errors.Error | None = None) -> None:
        spare = self.connection.spare_watches
        spare.pollers_count += 1
        await self._retry_later(wanted, error, spare.poll_interval())
        spare.pollers_count -= 1

    async def _retry_later(self, wanted: bytes | None, error: errors.Error | None, seconds: float) -> None:
        with mutex:
            if wanted != self.wanted:
                return
            self.error = error
            self.settled.seal()
        await _background.wait(self.pause, seconds)

    def _give_up(self) -> None:
        self.error = errors.Cancelled("the cell is closed")
        self.settled.seal()

    async def _call(self, function: Any, *arguments: object) -> tuple[int, int]:
        """Returns the node's owner and instance."""
        return await self.connection.call(
            _background.wait, None,
            lambda session, *rest: function(session, self.path, *arguments, *rest),
            lambda result: (result.stat.owner_session, result.stat.instance))

    async def _write(self, value: bytes | None) -> None:
        node = 0, 0
        if value is None:
            with contextlib.suppress(errors.NoNode, errors.InstanceGone):
                await self._call(lib.coord_delete_async, WriteOptions(if_instance=self.instance).c)
        else:
            options = WriteOptions(write_flags(create=True, parents=True, ephemeral=True))
            node = await self._call(lib.coord_set_async, value, len(value), options.c)
        with mutex:
            (self.session_id, self.instance), self.written, self.error = node, value, None
            self.is_taken = False

    def _end_watch(self) -> None:
        with mutex:
            if self.watch is not None:
                self.watch.end()
            self.watch, self.is_taken = None, False

    async def _open_watch(self) -> bool:
        """Returns False if no watch is spare."""
        self._end_watch()
        watch: Queue[Event] = Queue(self.connection)
        spare = self.connection.spare_watches
        with contextlib.suppress(errors.Quota, errors.PermissionDenied):
            if await spare.are_available(self.connection, self.path):
                spare.opening_count += 1
                try:
                    await watch.open(_background.wait, None, Events(self.path, lib.COORD_WATCH_CONTENT, 0), False)
                finally:
                    spare.opening_count -= 1
                spare.add(watch)
                self.watch = watch
        return self.watch is not None

    async def _watch(self) -> bool:
        """Watches the node, and checks that it is still there. False: no watch is spare."""
        await self._open_watch()
        with contextlib.suppress(errors.NoNode):
            if await self._call(lib.coord_stat_get_async) == (self.session_id, self.instance):
                return self.watch is not None
        self.written = None
        return True


class BaseRegistration:
    def __init__(self, cell: "BaseCell", path: str, value: Data, background: bool = False) -> None:
        self._keeping = Keeping(cell, c_text(path, "path"), background)
        self._first: bytes | None = None if background else c_data(value)  # until it is opened
        if background:
            self._want(c_data(value))

    def _want(self, value: bytes) -> None:
        self._keeping.connection.check_arguments(self._keeping.path, value)
        self._keeping.want(value)

    @property
    def registered(self) -> bool:
        """Whether the node exists as far as the cell has said, and its session is safe."""
        keeping = self._keeping
        if keeping.connection.closed:
            return False
        with mutex:
            has_news, present = lib.mailbox_peek(keeping.pause.name), keeping.present()
            if (has_news or present is None) and keeping.pause is keeping.watch:
                keeping.review()  # its letter was taken here
        return present is not None and keeping.connection.state() == SessionState.SAFE

    @property
    def error(self) -> errors.Error | None:
        """Why the last attempt failed, while it is being retried."""
        return self._keeping.error

    async def _settle(self, value: bytes | None) -> None:
        """After a failure or an interrupt, the former value is wanted again."""
        keeping = self._keeping
        former, began = keeping.wanted, time.monotonic()
        try:
            settled = keeping.want(value)
            if _background.is_current():  # a finalizer cannot wait for its own thread
                return
            if _background.is_gone():
                _background.stand_in(settled, keeping.connection.settings.timeout)
            else:
                await keeping.cell._wait(settled, keeping.connection.settings.timeout)
            if value is not None and not settled.is_sealed:
                raise errors.Timeout("the cell did not confirm the registration in time")
            if value is not None and keeping.error is not None:
                raise keeping.error
        except BaseException as error:
            _unanswered.note(error, keeping.connection.settings, began)
            if value is not None:
                keeping.want(former)
            raise

    async def _open(self) -> None:
        value, self._first = self._first, None
        if value is not None:
            self._keeping.cell._ready()
            await self._settle(value)
            await _background.rested(self._keeping.cell._wait)

    async def _update(self, value: Data) -> None:
        """Replaces the value, also for later sessions."""
        if self._keeping.wanted is None:
            raise errors.Invalid("the registration is not open")
        if self._keeping.persists:
            return self._want(c_data(value))
        await self._settle(c_data(value))

    async def _close(self) -> None:
        """Deletes the node. After the cell's timeout, that goes on in the background."""
        await self._settle(None)
