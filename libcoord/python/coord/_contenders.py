"""Who holds a lock and who waits for it, as the cell sees it."""

import contextlib
import re
from typing import TYPE_CHECKING, Any

from . import errors
from ._claims import Wish
from ._native import ffi, lib
from ._values import Contender, c_text, text_of

if TYPE_CHECKING:
    from ._cell import BaseCell

Contenders = tuple[list[Contender], list[Contender]]  # holders and waiters


def _page_of(result: Any) -> tuple[dict[str, Contenders], bool]:
    def contender(claim: Any, kept: Any) -> Contender:
        return Contender(path, claim.session, text_of(claim.host), claim.pid, claim.since_ms / 1000,
                         claim.exclusive, text_of(kept.note) if kept else None)

    page = {}
    for lock in (result.locks.locks + i for i in range(result.locks.count)):
        path = text_of(lock.path)
        page[path] = ([contender(lock.holders[i], lib.coord_lock_info_kept(lock, i))
                       for i in range(lock.holders_count)],
                      [contender(lock.waiters[i], None) for i in range(lock.waiters_count)])
    return page, result.locks.more


async def read(cell: "BaseCell", wish: Wish) -> Contenders:
    """The lock of a semaphore's own path is its queue."""
    holders: list[Contender] = []
    waiters: list[Contender] = []
    is_semaphore = wish.limit is not None
    for given in wish.paths:
        text, after = c_text(given, "path"), ffi.NULL
        own = re.sub(r"^/ls/[^/]+", "", given) or "/"
        while True:
            page, more = await cell._call(_page_of, lib.coord_locks_async, text, after,
                                          0 if is_semaphore else 1)
            for path, (holding, waiting) in page.items():
                if path == own:
                    (waiters if is_semaphore else holders).extend(holding)
                    waiters += waiting
                elif is_semaphore and re.fullmatch(r"/?permit-\d+-of-\d+", path[len(own):]):
                    holders += holding
                after = path.encode()
            if not (is_semaphore and more and page):
                break
    return holders, waiters


async def is_locked(cell: "BaseCell", wish: Wish) -> bool:
    if wish.limit is not None:
        return len((await read(cell, wish))[0]) >= wish.limit
    for path in wish.paths:
        with contextlib.suppress(errors.NoNode):
            if (await cell._stat(path)).lock_holders_count:
                return True
    return False
