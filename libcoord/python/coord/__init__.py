"""Distributed locks, leader election and small data, stored by a Coord cell.

    with coord.connect() as cell, cell.lock("/jobs/nightly") as grant:
        work(grant.token)

coord.aio has the same for asyncio, and coord.testing starts a cell for tests."""

from . import aio
from ._native import lib
from ._past import Author, ChangeKind, GrantEnd, PastChange, PastGrant
from ._sync import Cell, Copy, Feed, Grant, GrantEnded, Lock, Lost, Registration, Setting, Transaction, connect
from ._values import (Change, Contender, Event, EventKind, Leader, Node, NodeState, Sequencer, SessionState,
                      Stat, Znode, text_of)
from .errors import (BadGeneration, Cancelled, Deadlock, Ephemeral, Error, Expired, Forgotten, InstanceGone,
                     Internal, Invalid, Jeopardy, LockHeld, LockLost, MaybeApplied, NoNode, NoSpace,
                     NodeExists, NotEmpty, NotHeld, PermissionDenied, Quota, StaleSequencer,
                     Throttled, Timeout, TooLarge, Unavailable, Unsupported)

__all__ = ["Author", "BadGeneration", "Cancelled", "Cell", "Change", "ChangeKind", "Contender", "Copy",
           "Deadlock", "Ephemeral", "Error", "Event", "EventKind", "Expired", "Feed", "Forgotten", "Grant",
           "GrantEnd", "GrantEnded", "InstanceGone", "Internal", "Invalid", "Jeopardy", "Leader", "Lock",
           "LockHeld", "LockLost", "Lost", "MaybeApplied", "NoNode", "NoSpace", "Node", "NodeExists",
           "NodeState", "NotEmpty", "NotHeld", "PastChange", "PastGrant", "PermissionDenied", "Quota",
           "Registration", "Sequencer", "SessionState", "Setting", "StaleSequencer", "Stat", "Throttled",
           "Timeout", "TooLarge", "Transaction", "Unavailable", "Unsupported", "Znode", "aio", "connect"]
__version__ = text_of(lib.coord_version())
