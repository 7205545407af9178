"""Decides which holders keep their locks when their cell is closed.

A close releases no lock under a block that can still run, unless that block has called close() itself. Without a
block, the same holds for the thread, task or pool's job that has acquired the lock, for as long as it lives.

Such a holder is told of the close at once. The session stays open until the last one has released or ended."""

import asyncio
import threading
import time
from collections.abc import Iterable
from typing import TYPE_CHECKING

from . import _introspection
from ._callers import Caller, this_task
from ._waiting import Wait, left_until, wait_in_thread

if TYPE_CHECKING:
    from ._claims import Claim

POLL_S = 0.05  # between two looks at whether a holder without a block still lives


def _closer() -> Caller | None:
    """Returns the caller of close(). A callback of an event loop belongs to no block, so it gets None."""
    try:
        return this_task() if asyncio.current_task() else None
    except RuntimeError:  # no loop runs
        return this_task()


def _is_own(claim: "Claim", closer: Caller | None) -> bool:
    if claim.in_block:
        return claim.holder == closer
    return claim.holder.runner() is threading.current_thread() or (
        closer is not None and claim.holder.runner is closer.runner
    )


def exempt_own(claims: Iterable["Claim"]) -> None:
    """Lets the close release the caller's own locks. A signal handler has none, because the code
    that it has interrupted goes on afterwards."""
    closer = _closer()
    own = [claim for claim in claims if _is_own(claim, closer)]
    if own and not _introspection.is_in_signal_handler():
        for claim in own:
            claim.ends_with_cell = True


def exempt_stopped(claims: Iterable["Claim"]) -> None:
    """Lets the interpreter's exit release all locks except those of other live threads."""
    others = set(threading.enumerate()) - {threading.current_thread()}
    for claim in claims:
        if claim.holder_thread() not in others:
            claim.ends_with_cell = True


async def await_ends(claims: Iterable["Claim"], wait: Wait, end: float) -> None:
    """Waits until their holders are done, or until `end`. It skips those that cannot run while this thread waits."""
    for claim in claims:
        if claim.dropped is None or (claim.holder_thread() is threading.current_thread() and wait is wait_in_thread):
            continue
        while claim.outlives_close and time.monotonic() < end:
            await wait(claim.dropped, left_until(end if claim.in_block else min(end, time.monotonic() + POLL_S)))
        claim.review()
