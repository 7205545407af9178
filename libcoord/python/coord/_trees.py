"""The recursive delete."""

from typing import TYPE_CHECKING, Any

from . import errors
from ._native import ffi, lib
from ._transaction import BaseTransaction
from ._values import c_text, text_of

if TYPE_CHECKING:
    from ._cell import BaseCell

BATCH_MAX = 100  # deletions in one transaction


def _page_of(result: Any) -> dict[str, int]:
    entries = (result.listing.entries[i] for i in range(result.listing.count))
    return {text_of(entry.name): entry.stat.children_count for entry in entries}


async def delete_descendants(cell: "BaseCell", top: str, generation: int | None,
                             instance: int | None, sequencer: str | None) -> None:
    """Leaves go first. Others may delete nodes meanwhile."""
    found = await cell._stat(top)
    if top.rstrip("/").count("/") == (2 if top.startswith("/ls/") else 0):
        raise errors.Invalid(f"{top}: the root cannot be deleted")
    parents = [top]
    while parents:
        parent = parents.pop()
        try:
            page = await cell._call(_page_of, lib.coord_list_async, c_text(parent, "path"),
                                    ffi.NULL, BATCH_MAX)
            if not page:
                continue
            parents += [parent, *(f"{parent}/{name}" for name in page if page[name])]
            txn = BaseTransaction(cell).check_exists(top, instance or found.instance)
            if generation is not None:
                txn.check_generation(top, generation)
            if sequencer is not None:
                txn.check_sequencer(sequencer)
            for name in page:
                if not page[name]:
                    txn.delete(f"{parent}/{name}")
            if not all(page.values()):
                await txn._commit()
        except errors.NoNode:
            pass
