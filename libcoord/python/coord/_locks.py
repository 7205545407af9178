"""What the Lock of coord and that of coord.aio have in common."""

import datetime
import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from . import _contenders, errors
from ._callers import Caller
from ._claims import Claim, Request, Wish
from ._introspection import Frame
from ._ledger import Entry, Ledger
from ._statements import take_token
from ._values import Contender, Sequencer
from ._waiting import end_of, left_until, mutex, process

if TYPE_CHECKING:
    from ._cell import BaseCell


class BaseLost:
    """Says that a grant has ended in another way than by its release."""

    def __init__(self, claim: Claim) -> None:
        self._claim = claim

    def is_set(self) -> bool:
        return self._claim.tell()

    __bool__ = is_set

    async def _wait(self, timeout: float | None = None) -> bool:
        """Waits for the loss, and returns is_set()."""
        claim, end = self._claim, end_of(timeout)
        while not claim.is_lost() and time.monotonic() < end and not claim.connection.inherited:
            lease_end = end_of(claim.safe_ms() / 1000 or None)
            await claim.cell._wait(claim.lost, left_until(min(end, lease_end)))
        return claim.tell()


class BaseEnded:
    """Says that a grant has ended in any way. It is set before the release is sent."""

    def __init__(self, claim: Claim) -> None:
        self._claim = claim

    def is_set(self) -> bool:
        return self._claim.tell() or not self._claim.safe_ms()

    __bool__ = is_set

    async def _wait(self, timeout: float | None = None) -> bool:
        """Waits for the end, and returns is_set()."""
        claim, end = self._claim, end_of(timeout)
        while (safe_ms := claim.safe_ms()) and time.monotonic() < end:
            await claim.cell._wait(claim.ended, left_until(min(end, end_of(safe_ms / 1000))))
        return self.is_set()


class BaseLock:
    """Threads or tasks may share one object: each has its own grant, and they exclude each other.
    A Grant is a lock that is pinned to one entry of the ledger."""

    _caller: Callable[[], Caller]
    tick: datetime.datetime | None = None  # of the grant that Cell.once passes to its work

    def __init__(self, cell: "BaseCell", wish: Wish, ledger: Ledger | None = None,
                 pinned: Entry | None = None) -> None:
        self._cell, self._wish, self._ledger, self._pinned = cell, wish, ledger or Ledger(), pinned
        self._request: Request | None = None

    def _surrounding(self) -> Entry | None:
        """The block for which the caller works."""
        return None

    def _meant(self, caller: Caller, ends: bool = False) -> Entry:
        return self._pinned or self._ledger.meant(caller, self._surrounding(), ends)

    def _claim(self) -> Claim:
        if self._pinned is not None:
            return self._pinned.claim
        caller = self._caller()
        return self._meant(caller).claim_for(caller)

    def _checked(self) -> Claim:
        """The claim whose loss is reported."""
        entry = self._pinned
        if entry is None or entry.ended_after is None or entry.claim.reason:
            return self._claim()
        return self._ledger.successor(entry, self._caller()).claim

    @property
    def token(self) -> int:
        """The fencing token, which rises with each grant; the highest, if there are several paths."""
        return max(sequencer.token for sequencer in self._claim().sequencers)

    @property
    def sequencer(self) -> Sequencer:
        """The string that names this grant; of the first path, if there are several."""
        return self._claim().sequencers[0]

    @property
    def sequencers(self) -> dict[str, Sequencer]:
        """The sequencer of each path."""
        return dict(zip(self._wish.paths, self._claim().sequencers))

    @property
    def safe_for(self) -> float:
        """Seconds from now for which the lock is certainly held; 0 if it is not held."""
        if self._ledger.last is None or (claim := self._claim()).tell():
            return 0.0
        return claim.safe_ms() / 1000

    def check(self) -> None:
        """Raises LockLost if the lock was lost."""
        self._checked().check()

    async def _locked(self) -> bool:
        """Asks the cell whether anybody holds one of the paths, or all permits are taken."""
        return await _contenders.is_locked(self._cell, self._wish)

    async def _holders(self) -> list[Contender]:
        """Asks the cell who holds the lock."""
        return (await _contenders.read(self._cell, self._wish))[0]

    async def _waiters(self) -> list[Contender]:
        """Asks the cell who waits for the lock, in the order of its queue."""
        return (await _contenders.read(self._cell, self._wish))[1]

    # ---- acquiring ----

    def _entry(self, ledger: Ledger, *asker: Caller) -> Entry:
        callers = (self._caller(), *asker)
        ledger.admit(callers)
        return Entry(Claim(self._cell, self._wish, callers[-1]), callers)

    def _block(self, frame: Frame, *asker: Caller) -> Entry:
        token = take_token(self, frame)
        if (entry := self._pinned) is not None:
            process()
            with mutex:
                if not entry.in_block and entry in self._ledger.entries:
                    entry.claim.check()  # the block takes over what grant() has acquired
                    entry.callers = (self._caller(), *asker)
                    self._ledger.guard(entry, token)
                    entry.begin_block(frame)
                    return entry
        entry = self._entry(self._ledger, *asker)
        self._ledger.guard(entry, token)
        entry.begin_block(frame)
        return entry

    def _timeout(self, given: float | None) -> float | None:
        timeout = self._wish.timeout if given is None else given
        return None if timeout == -1 else timeout  # as threading.Lock

    async def _take(self, ledger: Ledger, entry: Entry, timeout: float | None) -> None:
        if entry.claim.sequencers:  # taken over
            return
        self._request = self._request or self._wish.request(self._cell._settings.timeout)
        try:
            await entry.claim.acquire(self._cell._wait, self._request, self._timeout(timeout))
            ledger.add(entry)
        except BaseException as error:
            ledger.discard(entry)
            errors.name_subject(error, ", ".join(self._wish.paths))
            raise
        if ledger is self._ledger:
            self._pinned = None

    async def _acquire(self, entry: Entry, blocking: bool, timeout: float | None) -> bool:
        timeout = timeout if blocking else 0
        try:
            await self._take(self._ledger, entry, timeout)
        except errors.LockHeld:
            return False
        except errors.Timeout:
            if self._timeout(timeout) == 0:  # the cell has not said that the lock is held
                raise
            return False
        return True

    # ---- releasing ----

    def _ending(self, frame: Frame) -> Entry | None:
        process()
        return self._pinned or self._ledger.block_of(self._caller(), frame)

    async def _exit(self, entry: Entry | None, raised: BaseException | None) -> None:
        try:
            if entry is None:
                return self._ledger.count_exit()
            self._ledger.remove(entry)
            if not isinstance(raised, GeneratorExit):  # then it may not wait
                await entry.claim.release(self._cell._wait)
        except errors.LockLost as lost:
            if raised is None or (isinstance(raised, Exception)
                                  and not isinstance(raised, errors.LockLost)):
                raise lost from raised
        finally:
            if entry is not None:
                entry.claim.drop()

    def _to_release(self, caller: Caller) -> Entry:
        entry = self._pinned
        if entry is None:
            return self._ledger.to_release(caller)
        if entry not in self._ledger.entries:
            entry.claim.check()
            raise errors.NotHeld("the lock is not held")
        if entry.in_block and caller not in entry.callers:
            raise errors.NotHeld("the lock is held by the block of another thread or task")
        return entry

    async def _release(self, caller: Caller) -> None:
        entry, is_own = None, True
        process()
        try:
            with mutex:
                entry = self._to_release(caller)
                is_own = entry is self._pinned or caller in entry.callers
                concern = entry.claim_for(caller)
                if not entry.in_block or entry.may_be_pushed:
                    self._ledger.remove(entry)
            await entry.claim.release(self._cell._wait)
            concern.check()
        except errors.LockLost as lost:
            if not is_own:
                lost.args = (f"{lost}{self._ledger.still_held()}",)
            if entry is not None and entry.twin is not None:
                lost.add_note("This Lock had several grants, and the caller's is not known. Each "
                              "needs its release(). Use grant() to tell them apart.")
            raise
        finally:
            if entry is not None:
                entry.claim.drop()
                if not entry.in_block:
                    self._ledger.remove(entry)

    async def _keep(self, caller: Caller, seconds: float, note: str) -> Sequencer:
        process()
        entry = self._meant(caller, ends=True)
        sequencer = await entry.claim_for(caller).keep(self._cell._wait, seconds, note)
        if not entry.in_block:
            self._ledger.remove(entry)
        return sequencer
