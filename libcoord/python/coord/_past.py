"""Reads of the history: the recorded changes of a path, and nodes as they were."""

import dataclasses
import datetime
import enum
import time
from typing import TYPE_CHECKING, Any

from . import errors
from ._native import ffi, lib
from ._values import Node, Stat, bytes_of, c_number, c_text, text_of

if TYPE_CHECKING:
    from ._cell import BaseCell

Moment = int | float | datetime.datetime | datetime.timedelta


class ChangeKind(enum.StrEnum):
    CREATED = "created"
    WRITTEN = "written"
    DELETED = "deleted"
    ACL = "acl"  # the values are access lists, as b"who=right who=right"
    FORGOT = "forgot"
    REVOKED = "revoked"  # the author forced a grant, or killed its session
    GRANT = "grant"  # a grant has ended; the author held it


class GrantEnd(enum.StrEnum):
    RELEASED = "released"
    CLOSED = "closed"  # the holder closed its session
    EXPIRED = "expired"
    DEAD = "dead"  # its witness reported it dead
    FORCED = "forced"
    KILLED = "killed"
    RESTORED = "restored"  # the cell was restored from a backup in which it was held


@dataclasses.dataclass(frozen=True, slots=True)
class Author:
    """Who made a request. The client reports its own host and pid."""

    principal: str
    host: str
    pid: int
    session_id: int


@dataclasses.dataclass(frozen=True, slots=True)
class PastGrant:
    """A grant of a lock, which ended at the time of its change."""

    token: int
    since: float  # Unix time
    waited: float  # seconds
    exclusive: bool
    end: GrantEnd
    ended_by: Author | None  # who forced or killed it, if that is known


@dataclasses.dataclass(frozen=True, slots=True)
class PastChange:
    """One entry of the history. A value is None if there was none, or if it is not kept or not readable."""

    kind: ChangeKind
    path: str
    revision: int
    time: float  # Unix time
    author: Author
    before: bytes | None  # the replaced value, or that of a grant's leader
    after: bytes | None
    follows_gap: bool  # the node's previous change is not recorded
    precedes_gap: bool  # its next change is not recorded
    grant: PastGrant | None


_KINDS = {getattr(lib, "COORD_CHANGE_" + kind.name): kind for kind in ChangeKind}
_ENDS = {getattr(lib, "COORD_GRANT_" + end.name): end for end in GrantEnd}


def _author_of(author: Any) -> Author:
    return Author(text_of(author.principal), text_of(author.host), author.pid, author.session)


def _value_of(value: Any) -> bytes | None:
    return bytes_of(value.data, value.length) if value.status == lib.COORD_VALUE_KNOWN else None


def _grant_of(c: Any) -> PastGrant | None:
    if c.kind != lib.COORD_CHANGE_GRANT:
        return None
    by = _author_of(c.ended_by)
    return PastGrant(
        c.token, c.granted_ms / 1000, c.waited_ms / 1000, not c.shared, _ENDS[c.end], by if by.principal else None
    )


def _change_of(c: Any) -> PastChange:
    return PastChange(
        _KINDS[c.kind],
        text_of(c.path),
        c.revision,
        c.time_ms / 1000,
        _author_of(c.author),
        _value_of(c.before),
        _value_of(c.after),
        c.follows_gap,
        c.after.status == lib.COORD_VALUE_LOST,
        _grant_of(c),
    )


async def read_changes(cell: "BaseCell", path: str, recursive: bool) -> list[PastChange]:
    """Reads all pages of the changes."""

    def take(r: Any) -> tuple[list[PastChange], Any]:
        page = r.changes
        after = ffi.new("coord_change_page *", {"cursor": page.cursor}) if page.more else None
        return [_change_of(page.changes[i]) for i in range(page.count)], after

    changes: list[PastChange] = []
    after = ffi.NULL
    while after is not None:
        page, after = await cell._call(take, lib.coord_changes_async, c_text(path, "path"), bool(recursive), after)
        changes += page
    return changes


def _c_moment(at: Moment) -> tuple[int, int]:
    """Returns the fields of a coord_moment."""
    if isinstance(at, bool) or not isinstance(at, (int, float, datetime.datetime, datetime.timedelta)):
        raise TypeError(f"at: must be a revision, a Unix time, a datetime or a timedelta, not {type(at).__name__}")
    if isinstance(at, int):
        return c_number(at, "at"), 0
    now = time.time()
    if isinstance(at, datetime.timedelta):
        at = now - at.total_seconds()
    elif isinstance(at, datetime.datetime):
        if at.tzinfo is None and at.replace(fold=0).timestamp() != at.replace(fold=1).timestamp():
            raise errors.Invalid(f"at: {at} is ambiguous, because the clocks were changed then; give it a time zone")
        at = at.timestamp()
    if not 1 <= at <= now:
        raise errors.Invalid("at: must be a time in the past")
    return 0, int(at * 1000)


def _node_of(value: bytes, revision: int) -> Node:
    """The history keeps no Stat, so only its length is set."""
    return Node(value, Stat(0, 0, 0, 0, 0, 0, 0, 0, len(value), 0, 0, 0, False, False, 0, 0, False), revision)


async def read_past(cell: "BaseCell", path: str, depth: int, at: Moment) -> list[tuple[str, Node]]:
    """Returns the paths and nodes down to `depth`, the top first. Raises NoNode if that was missing."""

    def take(r: Any) -> tuple[list[tuple[str, Node]], tuple[int, int], bytes | None]:
        page, moment = r.past, r.past.moment
        nodes = [
            (text_of(node.path), _node_of(bytes_of(node.value.data, node.value.length), moment.revision))
            for node in (page.nodes[i] for i in range(page.count))
        ]
        return nodes, (moment.revision, moment.time_ms), ffi.string(page.cursor) if page.more else None

    nodes: list[tuple[str, Node]] = []
    moment, after = _c_moment(at), ffi.NULL
    while True:
        page, moment, cursor = await cell._call(take, lib.coord_past_async, c_text(path, "path"), depth, moment, after)
        nodes += page
        if cursor is None:
            break
        text = ffi.new("char[]", cursor)  # `after` does not keep it alive
        after = ffi.new("coord_past_page *", {"cursor": text, "moment": moment})
    if not nodes:
        raise errors.NoNode(f"{path}: did not exist at that moment")
    return nodes
