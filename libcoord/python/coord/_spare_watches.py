"""A registration watches its node while there is room, and otherwise polls."""

import contextlib
import math
import time
import weakref
from typing import TYPE_CHECKING, Any

from . import _background, errors
from ._native import ffi, lib
from ._waiting import mutex

if TYPE_CHECKING:
    from ._connection import Connection
    from ._feeds import Queue

POLL_S = 1.0
POLLS_PER_S_MAX = 20  # of a connection; with more registrations, each polls less often
RECOUNT_S = 30  # after it found no room


def _room_of(result: Any) -> float:
    """Half of a quota is left to the programs. They may run in other processes, which cannot take
    a watch from a registration."""
    limit = result.quotas.count and lib.coord_quota_limit_of(result.quotas.quotas, lib.COORD_QUOTA_WATCHES)
    return float(limit.limit // 2 - limit.used) if limit else math.inf


class SpareWatches:
    """Those of one connection."""

    def __init__(self) -> None:
        self.pollers_count = 0
        self.opening_count = 0  # watches that the cell has not counted yet
        self.were_used = False
        self._are_scarce = False  # the program has needed them
        self._full_until, self._full_in = 0.0, 0  # a time, and a session
        self._principal: bytes | None = None
        self._watches: "weakref.WeakSet[Queue[Any]]" = weakref.WeakSet()

    async def are_available(self, connection: "Connection", path: bytes) -> bool:
        if self._are_scarce or (time.monotonic() < self._full_until and self._full_in == connection.session_id()):
            return False
        with contextlib.suppress(errors.Unsupported, errors.Invalid):  # such a cell has no such quota
            who = self._principal = self._principal or await connection.call(
                _background.wait, None,
                lambda session, *rest: lib.coord_acl_get_async(session, path, ffi.NULL, *rest),
                lambda result: bytes(ffi.string(result.acls.who)))
            if await connection.call(
                    _background.wait, None,
                    lambda session, *rest: lib.coord_quotas_async(session, ffi.NULL, who, *rest),
                    _room_of) <= self.opening_count:
                self._full_until, self._full_in = time.monotonic() + RECOUNT_S, connection.session_id()
                return False
        return not self._are_scarce

    def add(self, watch: "Queue[Any]") -> None:
        with mutex:
            self.were_used = True
            self._watches.add(watch)
            if self._are_scarce:
                watch.end()

    def give_up(self) -> None:
        with mutex:
            self._are_scarce = True
            for watch in tuple(self._watches):
                watch.end()

    def poll_interval(self) -> float:
        return max(POLL_S, self.pollers_count / POLLS_PER_S_MAX)
