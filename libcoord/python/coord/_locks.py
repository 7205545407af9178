"""Locks, permits and leaderships. Each is a Claim; a BaseLock makes one for each acquire."""

import dataclasses
import threading
import time
from typing import TYPE_CHECKING, Any

from . import errors
from ._admission import Ticket
from ._connection import FOREVER, UINT32_MAX, Call, ignore
from ._native import ffi, lib
from ._values import Sequencer, c_ms, c_number, c_text, text_of
from ._waiting import Signal, Wait, mutex

if TYPE_CHECKING:
    from ._cell import BaseCell

# A function of the library, and its arguments between the session and the timeout.
Request = tuple[Any, tuple[object, ...]]

_REASONS = {lib.COORD_SESSION_JEOPARDY: "the cell did not renew the lease in time",
            lib.COORD_SESSION_EXPIRED: "the session has expired or was killed",
            lib.COORD_SESSION_ENDED: "the cell was closed"}
_REVOKED = "it was taken by force"


@dataclasses.dataclass(frozen=True)
class Wish:
    paths: tuple[str, ...]
    timeout: float | None
    delay: float
    shared: bool = False
    limit: int | None = None  # of a semaphore
    value: bytes | None = None  # of an election

    def request(self) -> Request:
        options = ffi.new("coord_lock_options *", lib.coord_lock_options_init)
        options.shared = self.shared
        options.delay_ms = c_ms(self.delay, "delay", UINT32_MAX)
        paths = [ffi.new("char[]", c_text(path, "path")) for path in self.paths]
        what: tuple[object, ...]
        if self.value is not None:
            function, what = lib.coord_campaign_with_async, (paths[0], self.value, len(self.value))
        elif self.limit is not None:
            function = lib.coord_semaphore_acquire_async
            what = paths[0], c_number(self.limit, "limit", 32)
        else:
            function, what = lib.coord_lock_acquire_all_async, (paths, len(paths))
        return function, (*what, options)


class Claim:
    """One grant. A loss is permanent, even if the session recovers."""

    def __init__(self, cell: "BaseCell", wish: Wish, owner: object) -> None:
        self.wish, self.count = wish, len(wish.paths)
        self.cell = cell  # a held lock keeps its cell from being garbage-collected
        self.connection = cell._connected()
        self.ticket = Ticket(self.connection.admission, owner)
        self.lock = self.election = ffi.NULL  # owned; with an election, the lock is borrowed
        self.sequencers: tuple[Sequencer, ...] = ()
        self.lost = Signal()
        self.reason = ""
        self.in_block = False

    async def acquire(self, wait: Wait, request: Request, timeout: float | None) -> None:
        connection, wish = self.connection, self.wish
        function, arguments = request
        if c_ms(timeout, "timeout") != 0:  # a try does not wait, not even here
            # A semaphore's queue is a lock too.
            self.ticket.join((wish.paths, wish.shared), self.count + (wish.limit is not None))
            if not self.ticket.is_set:
                timeout = await self._await_turn(wait, timeout)
        await connection.call(
            wait, timeout,
            lambda call, ms: function(connection.session, *arguments, ms, lib.on_done, call.context),
            self._take)
        if connection.closed:
            raise connection.closed_error()

    async def _await_turn(self, wait: Wait, timeout: float | None) -> float | None:
        """Returns the time that is left."""
        began = time.monotonic()
        await wait(self.ticket, timeout)
        if not self.ticket.is_set:
            raise errors.Timeout("the lock was not granted before the timeout; this cell holds or "
                                 f"waits for {self.connection.admission.load} locks")
        return None if timeout is None else max(timeout - (time.monotonic() - began), 0.001)

    def _take(self, result: Any) -> None:
        self.election = result.election
        self.lock = result.lock or ffi.cast("coord_lock *", lib.coord_election_lock(self.election))
        for index in range(self.count):
            self.sequencers += (Sequencer(text_of(lib.coord_lock_sequencer_at(self.lock, index))),)
        self.connection.residents.add(self)
        self.ticket.hold(self.count)
        if self.connection.closed:
            self.session_changed(lib.COORD_SESSION_ENDED)

    def _lose(self, reason: str) -> None:
        if not self.lost.is_set:
            self.reason = reason
            self.lost.set()
            self.ticket.leave()  # its holder need not release it

    def session_changed(self, state: int) -> None:
        if state in _REASONS and self.lock:
            self._lose(_REASONS[state])
        if state == lib.COORD_SESSION_ENDED:
            self.drop()

    def lock_revoked(self, sequencer: bytes) -> None:
        if self.lock and sequencer.decode() in self.sequencers:
            self._lose(_REVOKED)

    def safe_ms(self) -> int:
        """Reads the clock, so a process that wakes up from a pause sees a loss at once."""
        with mutex:
            if self.lost.is_set or not self.lock:
                return 0
            ms: int = lib.coord_lock_safe_ms(self.lock)
            if ms == 0:
                if self.connection.inherited:
                    self.lost.wakers.clear()
                    self._lose("it belongs to the parent process")
                else:
                    self._lose("it was taken by force, or its session has ended"
                               if lib.coord_lock_lost(self.lock)
                               else _REASONS[lib.COORD_SESSION_JEOPARDY])
            return ms

    def _unlock(self, ms: int, done: Any, context: Any) -> Any:
        function = lib.coord_resign_async if self.election else lib.coord_unlock_async
        handle, self.lock, self.election = self.election or self.lock, ffi.NULL, ffi.NULL
        return function(handle, ms, done, context)

    def drop(self) -> None:
        """Releases in the background, unless that was done."""
        with mutex:
            if self.lock:
                self._unlock(FOREVER, ffi.NULL, ffi.NULL)
            self.ticket.leave()
            self.connection.residents.discard(self)

    def check(self) -> None:
        self.safe_ms()
        if self.lost.is_set:
            paths = ", ".join(sequencer.path for sequencer in self.sequencers)
            raise errors.LockLost(f"{paths}: the lock was lost: {self.reason}")

    async def release(self, wait: Wait) -> None:
        """The library goes on releasing after a timeout or an interrupt."""
        call = Call(ignore)
        try:
            if self.safe_ms() > 0:
                ms = c_ms(self.connection.settings.timeout, "timeout")
                call.start(lambda call: self._unlock(ms, lib.on_done, call.context))
                await wait(call, None)
        finally:
            self.drop()
        if isinstance(call.error, errors.NotHeld):
            self._lose(_REVOKED)
        elif isinstance(call.error, errors.Expired) and not self.connection.closed:
            self._lose(_REASONS[lib.COORD_SESSION_EXPIRED])
        self.check()

    async def keep(self, wait: Wait, seconds: float, note: str) -> Sequencer:
        keep_ms, text = c_ms(seconds, "seconds"), c_text(note, "note")
        ms = c_ms(self.connection.settings.timeout, "timeout")
        if self.election or self.count > 1:
            raise errors.Invalid("only a single lock or permit can be kept")
        self.check()

        def start(call: Call[Sequencer]) -> Any:
            lock, self.lock = self.lock, ffi.NULL
            return lib.coord_lock_keep_async(lock, keep_ms, text, ms, lib.on_done, call.context)

        def undo() -> None:
            if call.error is None:
                Call(ignore).start(lambda undoing: lib.coord_kept_release_async(
                    self.connection.session, call.value.encode(), FOREVER, lib.on_done,
                    undoing.context))

        call = Call(lambda result: Sequencer(text_of(result.sequencer)))
        try:
            call.start(start)
            await wait(call, None)
        except BaseException:  # nobody learns the sequencer
            with mutex:
                if call.is_set:
                    undo()
                else:
                    call.wakers.append(undo)
            raise
        finally:
            self.drop()
        if call.error is not None:
            raise call.error
        return call.value


class BaseLost:
    """Says that a lock was lost: revoked, or its lease may have run out."""

    def __init__(self, claim: Claim) -> None:
        self._claim = claim

    def is_set(self) -> bool:
        self._claim.safe_ms()
        return self._claim.lost.is_set

    __bool__ = is_set

    async def _wait(self, timeout: float | None = None) -> bool:
        """Waits for the loss, and returns is_set()."""
        if not self.is_set():
            await self._claim.cell._wait(self._claim.lost,
                                         None if timeout is None else max(timeout, 0))
        return self.is_set()


class BaseLock:
    """Threads or tasks may share one object: each has its own claim, and they exclude each other."""

    def __init__(self, cell: "BaseCell", wish: Wish) -> None:
        self._claims: dict[object, Claim] = {}  # by owner, oldest first
        self._last: Claim | None = None
        self._request: Request | None = None
        self._cell, self._wish = cell, wish

    def __del__(self) -> None:
        for claim in getattr(self, "_claims", {}).values():  # an interrupt can end __init__
            if claim.in_block:  # an interrupt came between the block and its __exit__
                claim.drop()

    def _owner(self) -> object:
        return threading.current_thread()

    def _claim(self) -> Claim:
        """The caller's claim, or else the one that it works for."""
        return self._claims.get(self._owner()) or self._helped_claim()

    def _helped_claim(self) -> Claim:
        """It does not guess: the claim of another holder would hide a loss."""
        claims = list(self._claims.values())
        if len(claims) > 1:
            raise errors.Invalid("several threads or tasks have acquired this Lock, and the caller "
                                 "is none of them; let the holder pass on its `sequencer` and `lost`")
        if self._last is None:
            raise errors.NotHeld("the lock has not been acquired")
        return claims[0] if claims else self._last

    @property
    def sequencer(self) -> Sequencer:
        """The fencing token; of the first path, if there are several."""
        return self._claim().sequencers[0]

    @property
    def sequencers(self) -> dict[str, Sequencer]:
        """The fencing token of each path."""
        return dict(zip(self._wish.paths, self._claim().sequencers))

    @property
    def safe_for(self) -> float:
        """Seconds from now for which the lock is certainly held; 0 if it is not held."""
        return self._claim().safe_ms() / 1000 if self._last is not None else 0.0

    def check(self) -> None:
        """Raises LockLost if the lock was lost."""
        self._claim().check()

    async def _enter(self, timeout: float | None, in_block: bool) -> Claim:
        owner = self._owner()
        former = self._claims.get(owner)
        if former is not None and not former.connection.inherited:
            if former.in_block or former.safe_ms() > 0:
                raise errors.Invalid("the lock is not reentrant, and the caller holds it already"
                                     + "; call semaphore() for each permit" * bool(self._wish.limit))
            former.drop()
        self._request = self._request or self._wish.request()
        claim = Claim(self._cell, self._wish, owner)
        claim.in_block = in_block
        try:
            await claim.acquire(self._cell._wait, self._request, timeout)
            self._claims[owner] = self._last = claim
            return claim
        except BaseException as error:
            claim.drop()
            errors.name_subject(error, ", ".join(self._wish.paths))
            raise

    def _leave(self, ends_block: bool) -> Claim:
        """The caller's claim, or else the oldest of that kind: another thread or task may release
        what acquire() took, or end a block, but it may not release the lock under a block."""
        claim = None
        try:
            with mutex:
                owner = self._owner()
                if owner not in self._claims:
                    owner = next((other for other, held in tuple(self._claims.items())
                                  if held.in_block == ends_block), None)
                if owner is None:
                    raise errors.NotHeld("the lock is held by the block of another thread or task"
                                         if self._claims else "the lock is not held")
                claim = self._claims[owner]
                if ends_block or not claim.in_block:
                    del self._claims[owner]
                return claim
        except BaseException:  # an interrupt, after which nobody knows the claim
            if claim is not None:
                claim.drop()
            raise

    def _abandon(self, unless: Claim | None = None) -> None:
        """Releases the caller's claim in the background."""
        owner = self._owner()
        if self._claims.get(owner, unless) is not unless:
            self._claims.pop(owner).drop()

    async def _exit(self, claim: Claim, raised: BaseException | None) -> None:
        if isinstance(raised, GeneratorExit):  # it may not wait
            claim.drop()
            return
        try:
            await claim.release(self._cell._wait)
        except errors.LockLost as lost:
            if raised is None or (isinstance(raised, Exception)
                                  and not isinstance(raised, errors.LockLost)):
                raise lost from raised

    async def _acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        """Returns False if the lock was not granted in time. The default is the lock's timeout."""
        timeout = 0 if not blocking else self._wish.timeout if timeout is None else timeout
        try:
            await self._enter(None if timeout == -1 else timeout, in_block=False)  # as threading.Lock
        except (errors.Timeout, errors.LockHeld):
            return False
        return True

    async def _release(self) -> None:
        """Raises LockLost if the lock was lost while it was held."""
        claim = self._leave(ends_block=False)
        try:
            await claim.release(self._cell._wait)
        finally:
            claim.drop()

    async def _keep(self, seconds: float, note: str = "") -> Sequencer:
        """Hands the lock to the cell, which holds it for `seconds`, also after this process ends.
        Pass the result to Cell.renew() and Cell.unlock()."""
        claim = self._claim()
        sequencer = await claim.keep(self._cell._wait, seconds, note)
        for owner, held in tuple(self._claims.items()):
            if held is claim and not claim.in_block:
                self._claims.pop(owner, None)
        return sequencer
