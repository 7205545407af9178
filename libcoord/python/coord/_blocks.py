"""Decides which `with` blocks keep their locks when their cell is closed.

A close releases no lock under a block that can still run, unless that block has called close() itself.

Such a block is told of the close at once. The session stays open until the last one has ended."""

import asyncio
import threading
from collections.abc import Iterable
from typing import TYPE_CHECKING

from . import _introspection
from ._callers import Caller, this_task
from ._waiting import Wait, left_until, wait_in_thread

if TYPE_CHECKING:
    from ._claims import Claim


def _closer() -> Caller | None:
    """Returns the caller of close(). A callback of an event loop belongs to no block, so it gets None."""
    try:
        return this_task() if asyncio.current_task() else None
    except RuntimeError:  # no loop runs
        return this_task()


def exempt_own(claims: Iterable["Claim"]) -> None:
    """Lets the close release the locks of the caller's own blocks. A signal handler has none, because the block
    that it has interrupted goes on afterwards."""
    closer = _closer()
    own = [claim for claim in claims if closer is not None and claim.block_caller == closer]
    if own and not _introspection.is_in_signal_handler():
        for claim in own:
            claim.ends_with_cell = True


def exempt_stopped(claims: Iterable["Claim"]) -> None:
    """Lets the interpreter's exit release the locks of all blocks except those of other live threads."""
    others = set(threading.enumerate()) - {threading.current_thread()}
    for claim in claims:
        if claim.block_thread is None or claim.block_thread() not in others:
            claim.ends_with_cell = True


async def await_ends(claims: Iterable["Claim"], wait: Wait, end: float) -> None:
    """Waits until the blocks have ended, or until `end`. It skips those that cannot run while this thread waits."""
    for claim in claims:
        is_here = claim.block_thread is not None and claim.block_thread() is threading.current_thread()
        if claim.dropped is not None and not (is_here and wait is wait_in_thread):
            await wait(claim.dropped, left_until(end))
