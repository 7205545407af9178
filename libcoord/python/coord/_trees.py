"""The recursive delete.

The first sweep deletes each folder right after its children, without asking whether it is empty. A session's writes
take effect in order, so it need not wait for their answers either. If others have changed the tree meanwhile, further
sweeps delete the leaves that they find, until none is left."""

import dataclasses
import functools
import itertools
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from . import errors
from ._native import ffi, lib
from ._together import together
from ._transaction import BaseTransaction
from ._values import c_text, text_of
from ._waiting import Wait

if TYPE_CHECKING:
    from ._cell import BaseCell

LISTINGS_MAX = 128  # in flight
BATCH_MAX = 100  # deletions in one transaction
BATCHES_MAX = 16  # in flight
BYTES_MAX = 256 << 10  # in flight, because on a slow link the session's renewals wait behind them
IDLE_SWEEPS_MAX = 3  # after more, a folder that is not empty has hidden children rather than new ones
PAGE_MAX, STAT_BYTES = 1000, 80  # the children in a page of a listing, and about the size of each without its path

_Page = tuple[dict[str, int], bool]  # each name with its number of children, and whether more follow


def _page_of(result: Any) -> _Page:
    entries = (result.listing.entries[i] for i in range(result.listing.count))
    return {text_of(entry.name): entry.stat.children_count for entry in entries}, result.listing.more


def _count_within_bytes(sizes: Iterable[int]) -> int:
    """How many of the requests may be in flight. The last of them may exceed the limit."""
    return 1 + sum(total < BYTES_MAX for total in itertools.accumulate(sizes))


@dataclasses.dataclass
class _Deletion:
    cell: "BaseCell"
    top: str
    instance: int
    generation: int | None
    sequencer: str | None
    takes_only_leaves: bool = False
    idle_sweeps: int = 0  # that have ended since the last deletion
    doomed: list[str] = dataclasses.field(default_factory=list)  # children before their parent
    # The transactions in flight. It doubles with each round, so that an early refusal stops the deletion at once.
    window: int = 1

    async def read_page(self, folder: str, after: str, wait: Wait) -> _Page:
        try:
            return await self.cell._call(_page_of, lib.coord_list_async, c_text(folder, "path"),
                                         c_text(after, "path") if after else ffi.NULL, 0, wait=wait)
        except errors.NoNode:
            return {}, False

    async def sweep(self, folders: dict[str, int]) -> set[str]:
        """Takes folders with their numbers of children. Dooms their descendants, and returns those that have any."""
        parents: set[str] = set()
        unread = [(folder, "") for folder in folders]
        while unread:
            asked = unread[:LISTINGS_MAX]
            del asked[_count_within_bytes(min(folders[path], PAGE_MAX) * (STAT_BYTES + len(path)) for path, _ in asked):]
            del unread[:len(asked)]
            pages = await together(self.cell._wait, [functools.partial(self.read_page, *place) for place in asked])
            children: dict[str, int] = {}
            for (folder, _), page in zip(asked, pages):
                if isinstance(page, errors.Error):
                    raise page
                names, has_more = page
                children |= {f"{folder}/{name}": count for name, count in names.items()}
                if names:
                    parents.add(folder)
                    if has_more:
                        unread.append((folder, next(reversed(names))))
            deeper = await self.sweep({path: count for path, count in children.items() if count})
            self.doomed += [path for path in children if not (self.takes_only_leaves and path in deeper)]
            while len(self.doomed) >= self.window * BATCH_MAX:
                await self.commit_window()
        return parents

    def transaction(self, paths: list[str]) -> BaseTransaction:
        txn = BaseTransaction(self.cell).check_exists(self.top, self.instance)
        if self.generation is not None:
            txn.check_generation(self.top, self.generation)
        if self.sequencer is not None:
            txn.check_sequencer(self.sequencer)
        for path in paths:
            txn.delete(path)
        return txn

    async def commit_window(self) -> None:
        paths = self.doomed[:self.window * BATCH_MAX]
        del paths[_count_within_bytes(map(len, paths)):]
        del self.doomed[:len(paths)]
        batches = [self.transaction(paths[first:first + BATCH_MAX]) for first in range(0, len(paths), BATCH_MAX)]
        left_to_next_sweep = (errors.NoNode,) if self.idle_sweeps > IDLE_SWEEPS_MAX else (errors.NoNode, errors.NotEmpty)
        for outcome in await together(self.cell._wait, [batch._commit_through for batch in batches]):
            if not isinstance(outcome, errors.Error):
                self.idle_sweeps = 0
            elif not isinstance(outcome, left_to_next_sweep):
                raise outcome
        self.window = min(2 * self.window, BATCHES_MAX)


async def delete_descendants(cell: "BaseCell", top: str, generation: int | None,
                             instance: int | None, sequencer: str | None) -> None:
    """Leaves go first. Others may delete nodes meanwhile."""
    found = await cell._stat(top)
    if top.rstrip("/").count("/") == (2 if top.startswith("/ls/") else 0):
        raise errors.Invalid(f"{top}: the root cannot be deleted")
    deletion = _Deletion(cell, top, instance or found.instance, generation, sequencer)
    while await deletion.sweep({top: found.children_count}):
        while deletion.doomed:
            await deletion.commit_window()
        deletion.takes_only_leaves = True
        deletion.idle_sweeps += 1
