"""The grants of one Lock object, and which of them a call means.

A call means the grant of its caller, or else the only one. If that leaves a choice that matters,
the call is refused: a wrong release would let a rival in, and a wrong answer would hide a loss."""

import threading
import weakref
from collections.abc import Callable
from typing import Any

from . import errors
from ._callers import Caller
from ._claims import Claim
from ._introspection import HAS_FRAMES, Frame, may_suspend, place_of, stack_of
from ._statements import new_token
from ._waiting import mutex, process

LOST_MAX = 2048  # lost grants that still await a release(); beyond it the oldest is forgotten
NAMED_MAX = 8  # grants in an error's text; the rest are counted

_ADVICE = "use the grant that `with` yields or grant() returns"
_SEVERAL = f"this Lock has several grants, and the caller's is not known; {_ADVICE}"


class Entry:
    """A grant, until the program ends it. A lost one stays, so that its release finds it."""

    number = 0  # in the order of the ledger's grants
    ended_after: int | None = None  # the latest number when the program ended it
    block_runner: object = None
    guard: object = None  # a weak reference that ends the block if its exit method does not
    statement: int | None = None  # the id of the frame whose `with` began its block
    stack: int | None = None  # the ExitStack that began it, and may be handed to another caller
    token: object = None  # of a collected ledger; the grant ends when it is freed
    may_be_pushed = False  # it counts as a block, unless a release() shows that it is none
    frame: Frame = None  # of a block that another thread or task may resume
    stop_cancelling: Callable[[], bool] | None = None  # of a block under asyncio
    is_seen = False  # the program can tell it from the others
    is_superseded = False  # it is lost, and its caller has acquired again
    twin: Claim | None = None  # a lost grant; it is not known which of the two was released

    def __init__(self, claim: Claim, callers: tuple[Caller, ...]) -> None:
        self.claim = claim
        self.callers = callers  # who ran the acquire, and who had it run

    @property
    def in_block(self) -> bool:
        return self.claim.in_block

    @property
    def sole_worker(self) -> object:
        """The thread that acquired it, if that is the only one of a pool."""
        return next((caller.runner for caller in self.callers if caller.is_sole_worker), None)

    def begin_block(self, frame: Frame) -> None:
        self.claim.holder, self.claim.holder_thread = self.callers[-1], weakref.ref(threading.current_thread())
        self.claim.in_block, self.block_runner = True, self.callers[-1].runner
        self.stack, self.claim.place = stack_of(frame), place_of(frame)
        if self.guard is not None:  # the frame itself would keep the statement's token alive
            self.statement = id(frame)
        elif may_suspend(frame):
            self.frame = frame

    def claim_for(self, caller: Caller) -> Claim:
        """The claim whose loss concerns the caller."""
        return self.twin if self.twin is not None and caller not in self.callers else self.claim


class Ledger:
    def __init__(self) -> None:
        self.entries: list[Entry] = []  # oldest first
        self.last: Entry | None = None
        self.exits_count = 0  # of blocks that have ended, but are not identified

    def __del__(self) -> None:
        """The finalizer of a generator may follow this one, and run the rest of a block."""
        for entry in getattr(self, "entries", ()):  # an interrupt can end __init__
            if (entry.in_block or entry.twin) and entry.claim in entry.claim.connection.grants:
                entry.token = new_token()
                entry.claim.abandon_after(entry.token)

    def _of(self, caller: Caller) -> list[Entry]:
        return [entry for entry in tuple(self.entries) if caller in entry.callers]

    def _of_worker(self, caller: Caller, with_blocks: bool = False) -> list[Entry]:
        """What earlier jobs of a pool with one thread have acquired. In a larger pool, chance picks
        the thread. A job may also be sent by a caller that has lost a grant from elsewhere."""
        entries = [entry for entry in tuple(self.entries) if with_blocks or not entry.in_block]
        found = [entry for entry in entries if entry.sole_worker is caller.runner]
        if found and any(not (entry.sole_worker or entry.in_block) and entry.claim.is_lost() for entry in entries):
            return []
        return found

    def admit(self, callers: tuple[Caller, ...]) -> None:
        """Before an acquire."""
        here = process()
        for entry in tuple(self.entries):
            claim = entry.claim
            if claim.connection.process != here:
                entry.is_superseded = True
                if not entry.in_block:
                    self.remove(entry)
            elif entry.callers[:1] == callers[:1] and (entry.in_block or not claim.is_lost()):
                raise errors.Invalid("the lock is not reentrant, and the caller holds it already"
                                     + "; call grant() for each permit" * bool(claim.wish.limit))
            elif callers[-1] in entry.callers and not entry.in_block and claim.is_lost():
                claim.drop()
            elif claim.is_told and not entry.in_block and any(
                    former.runner is callers[-1].runner for former in entry.callers):
                entry.is_superseded = True  # by a later job of the pool's thread
                if not claim.lingers:
                    claim.drop()

    def add(self, entry: Entry) -> None:
        with mutex:
            if self.entries:
                for former in self._of(entry.callers[-1]):
                    former.is_superseded |= bool(former.claim.reason) and not former.in_block
                lost = [each for each in self.entries if each.claim.reason and not each.in_block]
                for former in lost[:-LOST_MAX]:
                    self.remove(former)
            entry.number = self.last.number + 1 if self.last else 1
            self.last = entry
            self.entries.append(entry)

    def remove(self, entry: Entry) -> None:
        with mutex:
            entry.callers, entry.frame, entry.guard = (), None, None
            if entry in self.entries:
                entry.ended_after = (self.last or entry).number
                self.entries.remove(entry)
                if self.exits_count:
                    self._end_blocks()

    def discard(self, entry: Entry) -> None:
        """Releases it in the background, unless that was done."""
        self.remove(entry)
        entry.claim.drop()

    def guard(self, entry: Entry, token: "weakref.ref[Any] | None") -> None:
        """The block ends at the latest when the token is freed."""
        if token is not None:
            entry.guard = weakref.ref(token(), lambda _: self._end_block(entry))

    def successor(self, ended: Entry, caller: Caller) -> Entry:
        """A program may use the target of a past `with` like its Lock, and must not miss the loss
        of a later grant. The blocks of other threads and tasks do not concern it."""
        later = [entry for entry in self._of(caller) or self._of_worker(caller) or tuple(self.entries)
                 if entry.number > (ended.ended_after or 0) and not entry.is_superseded
                 and entry.block_runner in (None, ended.block_runner, caller.runner)]
        entry = next((entry for entry in later if entry.claim.is_lost()), later[-1] if later else ended)
        entry.is_seen = True
        return entry

    def still_held(self) -> str:
        """For the error of a release that may mean several grants."""
        held = [entry.claim.sequencers[0] for entry in tuple(self.entries)
                if not entry.in_block and entry.claim.safe_ms()]
        more = f" and {len(held) - NAMED_MAX} more" * (len(held) > NAMED_MAX)
        return f"; held until a further release(): {', '.join(held[:NAMED_MAX])}{more}" if held else ""

    def meant(self, caller: Caller, surrounding: Entry | None, ends: bool) -> Entry:
        """The grant that a caller asks about, or that it `ends`."""
        own = self._of(caller)
        if not own and surrounding is not None:
            return surrounding
        entries = [entry for entry in own or self._of_worker(caller, not ends) or tuple(self.entries)
                   if not entry.is_superseded or (ends and not own)]
        if len(entries) > 1:
            raise errors.Invalid(_SEVERAL)
        if self.last is None:
            raise errors.NotHeld("the lock has not been acquired")
        entry = (entries or own or [self.last])[-1]
        entry.is_seen = True
        return entry

    def to_release(self, caller: Caller) -> Entry:
        """Anybody may release what acquire() took, but not the lock under another's block. The
        caller holds the mutex."""
        own = self._of(caller)
        if entries := [entry for entry in own if not entry.is_superseded]:
            for entry in own:
                if entry.is_superseded and not entry.in_block:
                    self.remove(entry)
        entries = (entries or own or self._of_worker(caller)
                   or [entry for entry in self.entries if not entry.in_block])
        if not entries:
            raise errors.NotHeld("the lock is held by the block of another thread or task"
                                 if self.entries else "the lock is not held")
        if len(entries) == 1:
            return entries[0]
        if lost := next((entry for entry in entries if entry.claim.is_lost()), None):
            for entry in entries:  # they stay held until each has had a release
                entry.twin = lost.claim
            return lost
        if any(entry.is_seen or entry.in_block for entry in entries):
            raise errors.Invalid(_SEVERAL)
        if not own:  # permits that nobody has told apart are only counted
            for entry in entries:
                entry.callers = ()
        return entries[0]

    def _blocks(self) -> list[Entry]:
        """Those that any caller may end. The block of a statement ends in its own frame."""
        return [entry for entry in tuple(self.entries) if entry.in_block and entry.statement is None]

    def block_of(self, caller: Caller, frame: Frame) -> Entry | None:
        """The block that ends, if that is known. ExitStack.push ends an acquire() like a block."""
        entries = tuple(self.entries)
        if len(entries) == 1 and entries[0].in_block:
            return entries[0]
        if known := [entry for entry in entries if entry.statement == id(frame)]:
            return known[-1]
        blocks, stack = self._blocks(), stack_of(frame)
        if not HAS_FRAMES and len(blocks) > 1:
            return None
        possible = [entry for entry in blocks if stack is None or entry.stack in (None, stack)]
        known = ([entry for entry in possible if frame is not None and entry.frame is frame]
                 or [entry for entry in possible if caller in entry.callers])
        if not known and (known := [entry for entry in self._of(caller) if not entry.is_superseded
                                    and not (entry.in_block and (blocks or stack))]):
            if any(entry.stack for entry in blocks):  # the caller may have been handed that stack
                known[-1].claim.in_block = known[-1].may_be_pushed = True
                return None
        if not known and all(entry.sole_worker for entry in blocks):
            known = [entry for entry in possible if entry.sole_worker is caller.runner]
            if len(known) > 1 or any(entry.frame for entry in known):
                known = []
        return known[-1] if known else blocks[0] if len(blocks) == 1 else None

    def count_exit(self) -> None:
        """One of the blocks has ended. All stay held until all have, and a loss concerns each."""
        with mutex:
            if not (blocks := self._blocks()):
                raise errors.NotHeld("the lock is not held")
            self.exits_count += 1
            try:
                for entry in blocks:
                    entry.claim.check()
            finally:
                self._end_blocks()

    def _end_blocks(self) -> None:
        if self.exits_count >= len(blocks := self._blocks()):
            self.exits_count = 0
            for entry in blocks:
                self._end_block(entry)

    def _end_block(self, entry: Entry) -> None:
        process()
        if entry.stop_cancelling is not None:
            entry.stop_cancelling()
        self.discard(entry)
