"""Transactions. The parts are collected here, and given to the library at the commit."""

from typing import TYPE_CHECKING, Any, TypeVar

from ._native import ffi, lib
from ._values import (Change, Data, WriteOptions, c_data, c_number, c_text, stat_of, text_of,
                      write_flags)
from ._waiting import Wait
from .errors import Error, Invalid, name_subject

if TYPE_CHECKING:
    from ._cell import BaseCell

Self = TypeVar("Self", bound="BaseTransaction")


def _changes_of(result: Any) -> list[Change]:
    return [Change(text_of(node.path), stat_of(node.stat) if node.stat.size else None)
            for node in (result.txn.nodes[i] for i in range(result.txn.count))]


class BaseTransaction:
    """Up to 128 checks and changes, applied in one revision or not at all. Checks run first."""

    def __init__(self, cell: "BaseCell") -> None:
        self._cell = cell
        self._parts: list[tuple[Any, tuple[Any, ...], WriteOptions | None]] = []
        self.changes: list[Change] = []  # of the last commit
        self._in_block = self._tried = self._applied = False  # the last two: in this block

    def _add(self: Self, function: Any, *arguments: object, options: WriteOptions | None = None) -> Self:
        if self._tried:
            raise Invalid("the transaction of this block is committed; begin another")
        self._parts.append((function, (*arguments, options.c) if options else arguments, options))
        return self

    def check_exists(self: Self, path: str, instance: int | None = None) -> Self:
        return self._add(lib.coord_txn_check_exists, c_text(path, "path"),
                         c_number(instance, "instance"))

    def check_absent(self: Self, path: str) -> Self:
        return self._add(lib.coord_txn_check_absent, c_text(path, "path"))

    def check_generation(self: Self, path: str, generation: int) -> Self:
        return self._add(lib.coord_txn_check_generation, c_text(path, "path"),
                         c_number(generation, "generation"))

    def check_sequencer(self: Self, sequencer: str) -> Self:
        return self._add(lib.coord_txn_check_sequencer, c_text(sequencer, "sequencer"))

    def create(self: Self, path: str, value: Data = b"", *, parents: bool = False,
               ephemeral: bool = False, sequential: bool = False) -> Self:
        data = c_data(value)
        flags = write_flags(parents=parents, ephemeral=ephemeral, sequential=sequential)
        return self._add(lib.coord_txn_create, c_text(path, "path"), data, len(data),
                         options=WriteOptions(flags))

    def set(self: Self, path: str, value: Data, *, create: bool = True, parents: bool = False,
            if_generation: int | None = None, if_instance: int | None = None) -> Self:
        data = c_data(value)
        flags = write_flags(create=create and not if_generation and not if_instance, parents=parents)
        return self._add(lib.coord_txn_set, c_text(path, "path"), data, len(data),
                         options=WriteOptions(flags, if_generation, if_instance))

    def delete(self: Self, path: str, *, if_generation: int | None = None,
               if_instance: int | None = None) -> Self:
        return self._add(lib.coord_txn_delete, c_text(path, "path"),
                         options=WriteOptions(0, if_generation, if_instance))

    async def _commit(self) -> list[Change]:
        """Returns an entry for each change. A failed part raises its error, with `part` set."""
        return await self._commit_through(self._cell._wait)

    async def _commit_through(self, wait: Wait) -> list[Change]:
        if self._applied:
            return self.changes
        connection, self._tried = self._cell._ready(), self._in_block

        def start(session: Any, *rest: object) -> Any:
            txn = ffi.new("coord_txn **")
            try:
                code = lib.coord_txn_new(session, txn)
                for function, arguments, _ in self._parts:
                    code = code or function(txn[0], *arguments)
                return code or lib.coord_txn_commit_async(txn[0], *rest)
            finally:
                lib.coord_txn_free(txn[0])

        try:
            self.changes = await connection.call(wait, connection.settings.timeout, start, _changes_of)
        except Error as error:
            checks_first = sorted(self._parts, key=lambda part: part[2] is not None)
            if error.part is not None and error.part <= len(checks_first):
                name_subject(error, checks_first[error.part - 1][1][0])
            raise
        self._applied = self._in_block
        return self.changes

    async def _exit(self, has_raised: bool) -> None:
        tried = self._tried
        self._in_block = self._tried = self._applied = False
        if not has_raised and not tried:
            await self._commit()
