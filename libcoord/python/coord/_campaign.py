"""Decides for Cell.lead whether to enter the election again."""

import logging
import time
from typing import TYPE_CHECKING

from . import _background, errors
from ._claims import Claim
from ._connection import PASSING
from ._diagnosis import Diagnosis
from ._locks import BaseLock

if TYPE_CHECKING:
    from ._cell import BaseCell

PAUSE_S = (0.05, 2.0)  # the first and the longest pause after a failed attempt
SHORT_TERM_S = 1.0  # a term that is lost so soon counts as a failed attempt
# The errors of a wait for the leadership that a later attempt can overcome.
_TEMPORARY = (*PASSING, errors.NotHeld, errors.MaybeApplied, errors.Jeopardy, errors.InstanceGone)


def _longer(pause_s: float) -> float:
    return min(max(2 * pause_s, PAUSE_S[0]), PAUSE_S[1])


class Campaign:
    """One call of lead(). As a context manager, it surrounds one attempt and the term that follows."""

    def __init__(self, cell: "BaseCell", path: str) -> None:
        self._cell, self._path = cell, path
        self._term: Claim | None = None
        self._term_began = 0.0
        self._pause_s = 0.0
        self._term_pause_s = 0.0  # after the last term
        self._is_over = False

    async def goes_on(self) -> bool:
        """Returns whether another attempt is due. After a failed one, it pauses first."""
        if self._pause_s and not (self._is_over or self._cell._closed):
            await self._cell._wait(self._cell._ready().changed, self._pause_s)
        return not (self._is_over or self._cell._closed)

    def begin_term(self, grant: BaseLock) -> None:
        self._term, self._term_began, self._pause_s = grant._claim(), time.monotonic(), 0

    async def examine(self, raised: Exception) -> None:
        """Ends the term as lost if an outage has made its work fail. A call can fail long before the lease is in
        doubt, and in a short outage it never is."""
        term = self._term
        if term is not None and term.safe_ms() and await Diagnosis(term, self._term_began).is_loss(raised):
            term.lose("the cell did not answer the work's call, or no longer confirms the leadership")

    def __enter__(self) -> None:
        self._term = None

    def __exit__(self, kind: object, raised: BaseException | None, traceback: object) -> bool:
        """Hides the errors that an outage, a loss or the cell's close has caused."""
        self._is_over = True
        connection, term = self._cell._connection, self._term
        if not isinstance(raised, Exception) or (term is not None and term.connection.inherited):
            return False
        # The end of a lost block raises LockLost from the error of its work.
        is_lost = term is not None and bool(term.reason)
        cause = raised.__cause__ if is_lost else None
        if self._cell._closed or (connection is not None and connection.closed):
            if cause is not None and not isinstance(cause, errors.Error):
                raise cause
            return isinstance(raised, errors.Error)
        if term is None and isinstance(raised, _TEMPORARY):
            self._pause_s = _longer(self._pause_s)
        elif is_lost:
            is_short = time.monotonic() - self._term_began < SHORT_TERM_S
            self._pause_s = self._term_pause_s = _longer(self._term_pause_s) if is_short else 0
        else:
            return False
        _background.log(logging.WARNING, "%s: entering the election again after %r", self._path, cause or raised)
        self._is_over = False
        return True
