"""One exception class for each error of libcoord. The message names the cause."""

from ._native import ffi, lib


class Error(Exception):
    """The base of all errors of this package."""

    code = 0  # the coord_error of <coord/coord.h>
    part: int | None = None  # of a transaction: the part that failed, from 1 and checks first


class Invalid(Error, ValueError):
    """An argument is wrong, or the object is in the wrong state. Nothing was changed."""
    code = lib.COORD_ERR_INVALID


class TooLarge(Error):
    """The request or its answer exceeds a limit."""
    code = lib.COORD_ERR_TOO_LARGE


class Unsupported(Error):
    """The cell or this machine lacks the feature."""
    code = lib.COORD_ERR_UNSUPPORTED


class NoNode(Error):
    """The node or its parent is missing."""
    code = lib.COORD_ERR_NO_NODE


class NodeExists(Error):
    """The node exists already."""
    code = lib.COORD_ERR_NODE_EXISTS


class NotEmpty(Error):
    """The node has children."""
    code = lib.COORD_ERR_NOT_EMPTY


class Ephemeral(Error):
    """An ephemeral node cannot have children, or be locked by another session."""
    code = lib.COORD_ERR_EPHEMERAL


class BadGeneration(Error):
    """The node was written after the given generation."""
    code = lib.COORD_ERR_BAD_GENERATION


class InstanceGone(Error):
    """The given instance of the node was deleted."""
    code = lib.COORD_ERR_INSTANCE_GONE


class StaleSequencer(Error):
    """The lock of the sequencer is no longer held."""
    code = lib.COORD_ERR_STALE_SEQUENCER


class LockHeld(Error):
    """Somebody else holds the lock."""
    code = lib.COORD_ERR_LOCK_HELD


class NotHeld(Error):
    """The caller does not hold the lock."""
    code = lib.COORD_ERR_NOT_HELD


class PermissionDenied(Error):
    """An access list denies the call."""
    code = lib.COORD_ERR_PERMISSION


class Quota(Error):
    """A quota is used up."""
    code = lib.COORD_ERR_QUOTA


class Deadlock(Error):
    """Waiting would deadlock."""
    code = lib.COORD_ERR_DEADLOCK


class Timeout(Error, TimeoutError):
    """The time ran out. Nothing was changed."""
    code = lib.COORD_ERR_TIMEOUT


class Throttled(Error):
    """The cell or the session stayed overloaded until the timeout. Nothing was changed."""
    code = lib.COORD_ERR_THROTTLED


class Unavailable(Error, ConnectionError):
    """No leader of the cell was reached."""
    code = lib.COORD_ERR_UNAVAILABLE


class Cancelled(Error):
    """The cell was closed, before or during the call."""
    code = lib.COORD_ERR_CANCELLED


class NoSpace(Error):
    """The servers' disks or memory are full. Nothing was changed."""
    code = lib.COORD_ERR_NO_SPACE


class Forgotten(Error):
    """The cell has not kept that part of its past."""

    code = lib.COORD_ERR_FORGOTTEN


class MaybeApplied(Error):
    """A write got no answer in time. It was applied once, or not at all."""
    code = lib.COORD_ERR_MAYBE_APPLIED


class Jeopardy(Error):
    """The session's lease may have run out."""
    code = lib.COORD_ERR_JEOPARDY


class Expired(Error):
    """The session expired during the call. The next call uses a new session."""
    code = lib.COORD_ERR_EXPIRED


class Internal(Error):
    """A server sent an invalid answer."""
    code = lib.COORD_ERR_INTERNAL


class LockLost(NotHeld):
    """The lock was lost while it was held, so somebody else may have held it meanwhile."""


_BY_CODE = {kind.code: kind for kind in Error.__subclasses__()}


def name_subject(error: BaseException, subject: str | bytes) -> None:
    """Starts the message of an Error with the path or sequencer that the call was about."""
    if isinstance(error, Error):
        text = subject if isinstance(subject, str) else subject.decode(errors="replace")
        error.args = (f"{text}: {str(error).removeprefix('path: ')}",)


def from_code(code: int, detail: object = None) -> Error:
    """Without a `detail`, takes that of this thread's last call of the library."""
    text = ffi.string(lib.coord_error_detail() if detail is None else detail)
    return _BY_CODE.get(code, Internal)(text.decode(errors="replace"))
