"""Keeps the acquires of one connection within the limits of its session.

A session holds and waits for at most 1,024 locks, and has as many calls in progress. Further
acquires wait here, in one line for each lock. The first of a line may use room that the others may
not, so a crowd at one lock cannot keep its holder from another.

No call lies between two changes that belong together, so an interrupt cannot separate them."""

import collections
import math
from collections.abc import Hashable

from ._native import lib
from ._waiting import Mailbox, mutex

# Bounds of the locks that are held or asked for.
CROWD_MAX: int = lib.COORD_ASYNC_MAX // 2  # above it, only one acquire of each line is at the cell
LOAD_MAX: int = lib.COORD_ASYNC_MAX - 16  # above it, only holders ask; the cell refuses what is too much

_Key = tuple[Hashable, bool]  # what is wanted, and whether the callers hold a lock already


class _Line:
    __slots__ = ("queued", "asking_count")

    def __init__(self) -> None:
        self.queued: collections.OrderedDict[Ticket, None] = collections.OrderedDict()
        self.asking_count = 0


class Admission:
    def __init__(self) -> None:
        self.load = 0
        self.lines: dict[_Key, _Line] = {}
        # The lines of which nobody is at the cell, oldest first.
        self.starved: collections.OrderedDict[_Key, None] = collections.OrderedDict()
        self.holders: dict[object, int] = {}  # threads and tasks, with their numbers of grants

    def advance(self, key: _Key) -> None:
        """Admits what fits: of this line, and then of the starved ones."""
        self._admit(key)
        while self.starved and self._admit(next(iter(self.starved), key)):
            pass

    def _admit(self, key: _Key) -> bool:
        """Returns False if the line is starved."""
        line = self.lines.get(key)
        while line is not None and (ticket := next(iter(line.queued), None)) is not None:
            if line.asking_count:
                if self.load + ticket.weight > CROWD_MAX:
                    break
            elif self.load + ticket.weight > self._room(key):
                self.starved[key] = None
                return False
            if ticket in line.queued:  # else a finalizer has come in between
                del line.queued[ticket]
                line.asking_count += 1
                self.load += ticket.weight
                ticket.load, ticket.asks = ticket.weight, True
                lib.mailbox_seal(ticket.turn.name)
        self.starved.pop(key, None)
        if line is not None and not line.asking_count and not line.queued:
            self.lines.pop(key, None)
        return True

    def _room(self, key: _Key) -> float:
        """Holders never wait for room, because they may be the ones who use it up."""
        return math.inf if key[1] else LOAD_MAX if next(iter(self.starved), key) == key else 0


class Ticket:
    """The place of one acquire."""

    __slots__ = ("admission", "owner", "key", "weight", "load", "asks", "holds", "turn")

    def __init__(self, admission: Admission, owner: object) -> None:
        self.admission, self.owner = admission, owner
        self.key: _Key = (None, False)
        self.weight = self.load = 0  # what it needs, and what is counted for it
        self.asks = self.holds = False
        self.turn: Mailbox  # only if it has to queue; sealed when it may ask

    def join(self, wanted: Hashable, weight: int) -> None:
        admission = self.admission
        with mutex:
            self.key, self.weight = (wanted, self.owner in admission.holders), weight
            line = admission.lines.setdefault(self.key, _Line())
            if not (line.queued or admission.starved) and admission.load + weight <= CROWD_MAX:
                line.asking_count += 1
                admission.load += weight
                self.load, self.asks = weight, True
                return
            self.turn = Mailbox()
            line.queued[self] = None
            admission.advance(self.key)

    def hold(self, count: int) -> None:
        """So many locks were granted."""
        with mutex:
            self._settle(count)

    def leave(self) -> None:
        """May be repeated."""
        with mutex:
            self._settle(0)

    def _settle(self, count: int) -> None:
        admission, holds = self.admission, count > 0
        line = admission.lines.get(self.key)
        grants = admission.holders.get(self.owner, 0) + holds - self.holds
        if grants:
            admission.holders[self.owner] = grants
        elif self.owner in admission.holders:
            del admission.holders[self.owner]
        admission.load += count - self.load
        asked, self.load, self.asks, self.holds = self.asks, count, False, holds
        if line is not None:
            line.asking_count -= asked
            line.queued.pop(self, None)
        if line is not None or admission.starved:
            admission.advance(self.key)
