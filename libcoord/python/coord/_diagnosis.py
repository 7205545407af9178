"""Finds out whether an outage, or a loss that the session has not heard of yet, has made a leader's work fail."""

import contextlib
from collections.abc import Iterator

from . import _contenders, _unanswered, errors
from ._claims import Claim, Wish
from ._connection import ignore
from ._native import lib

SILENCE_S = 0.5  # a cell that takes longer to confirm the leadership counts as out

# These errors occur in an outage or after a loss, but also without either.
_AMBIGUOUS = (errors.Timeout, errors.Unavailable, errors.Throttled, errors.StaleSequencer)


def chain(error: BaseException | None, seen: set[int]) -> Iterator[BaseException]:
    """Yields the error and each one that it wraps. A program can link its errors in a cycle."""
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        yield error
        error = error.__cause__ or error.__context__


class Diagnosis:
    """Examines the failure of one term, which began at the monotonic time `began`."""

    def __init__(self, term: Claim, began: float) -> None:
        self._term, self._began = term, began
        self._is_confirmed: bool | None = None

    async def is_loss(self, raised: BaseException, outer: frozenset[int] = frozenset()) -> bool:
        """A group counts only if all of its errors do, so that it hides no error of the work's own."""
        seen = set(outer)
        for error in chain(raised, seen):
            if isinstance(error, BaseExceptionGroup):
                return all([await self.is_loss(member, frozenset(seen)) for member in error.exceptions])
            if await self._shows_loss(error):
                return True
        return False

    async def _shows_loss(self, error: BaseException) -> bool:
        call, own = _unanswered.noted(error), self._term.connection.settings
        if call is None or (call.settings.endpoints, call.settings.cell) != (own.endpoints, own.cell):
            return (call is not None or isinstance(error, _AMBIGUOUS)) and not await self._confirms(SILENCE_S)
        if call.ended < self._began:  # lead() was called in the handler of that error
            return False
        if call.wish is not None:
            return not (await self._confirms(SILENCE_S) and await self._is_taken(call.wish))
        if isinstance(error, errors.Error):
            return True
        patience = SILENCE_S - (call.ended - call.began)  # the work has cancelled the call
        return patience <= 0 or not await self._confirms(patience)

    async def _confirms(self, timeout: float) -> bool:
        """Returns False if the cell is silent, or says that the term is over. It asks only once."""
        if self._is_confirmed is None:
            term, self._is_confirmed = self._term, True
            sequencer = term.sequencers[0].encode()
            try:
                await term.connection.call(
                    term.cell._wait,
                    timeout,
                    lambda session, *rest: lib.coord_check_sequencer_async(session, sequencer, *rest),
                    ignore,
                )
            except errors.Error as error:
                self._is_confirmed = not (isinstance(error, errors.StaleSequencer) or _unanswered.noted(error))
        return self._is_confirmed

    async def _is_taken(self, wish: Wish) -> bool:
        """A wait for a lock that is free has timed out in an outage, even if that is over by now."""
        cell = self._term.cell
        try:
            for path in wish.paths:
                with contextlib.suppress(errors.NoNode):
                    stat = await cell._stat(path)
                    if stat.lock_holders_count or stat.lock_waiters_count or stat.lock_delayed:
                        return True
            return wish.limit is not None and await _contenders.is_locked(cell, wish)
        except errors.Error as error:
            return _unanswered.noted(error) is None
