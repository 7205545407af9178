"""Notes on an exception that a call of the cell got no answer. Cell.lead reads the note, because the type of an
error does not tell: a Timeout can also mean that a lock stayed held, or come from the program itself."""

import asyncio
import dataclasses
import time
from typing import TYPE_CHECKING

from . import errors

if TYPE_CHECKING:
    from ._claims import Wish
    from ._connection import Settings

_KEY = "_coord_unanswered"
_KINDS = (
    errors.Timeout,
    errors.MaybeApplied,
    errors.Unavailable,
    errors.Jeopardy,
    errors.Expired,
    asyncio.CancelledError,  # as by asyncio.timeout
)


@dataclasses.dataclass
class Unanswered:
    settings: "Settings"  # of the connection that made the call
    began: float  # on the monotonic clock
    ended: float
    wish: "Wish | None" = None  # the lock that the call waited for


def note(error: BaseException, settings: "Settings", began: float) -> None:
    """Does nothing for an error that is an answer of the cell."""
    if isinstance(error, _KINDS):
        vars(error)[_KEY] = Unanswered(settings, began, time.monotonic())


def note_wait(error: BaseException, wish: "Wish") -> None:
    """Adds that the call waited for a lock, so that its time may have run out while the cell answered."""
    if (call := noted(error)) and isinstance(error, (errors.Timeout, asyncio.CancelledError)):
        call.wish = wish


def noted(error: BaseException) -> Unanswered | None:
    return vars(error).get(_KEY)
