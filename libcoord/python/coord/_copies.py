"""The copies of Cell.follow_node and Cell.follow_leader, and the calls of their `on_change`."""

import dataclasses
import re
import types
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from . import _background, errors
from ._feeds import Events, Leaders, Queue
from ._following import Followed, Follower
from ._native import ffi, lib
from ._values import Event, Leader, NodeState, bytes_of, c_text, text_of
from ._waiting import mutex, process

if TYPE_CHECKING:
    from ._cell import BaseCell

T = TypeVar("T")

COPIES_MAX = 512  # of one Cell; a further call raises Quota

_MISSING = NodeState(None, types.MappingProxyType({}))


def _state_of(result: Any) -> NodeState:
    entries = (result.children.entries[i] for i in range(result.children.count))
    children = {text_of(child.name): bytes_of(child.content, child.length) for child in entries}
    return NodeState(bytes_of(result.content, result.length), types.MappingProxyType(children))


class NodeFollower(Follower[NodeState]):
    """Reads the node with its children again after their events. A copy that applied each event instead would
    show half of a transaction."""

    subject = "node"

    async def _follow(self, watch: Queue[Event]) -> None:
        what = lib.COORD_WATCH_CONTENT | lib.COORD_WATCH_SUBTREE
        await watch.open(_background.wait, None, Events(self.path, what, 0), False)
        levels = re.sub(rb"^/ls/[^/]+", b"", self.path).rstrip(b"/").count(b"/")
        while not (watch.is_sealed or self.is_stopped):
            is_due = not self.is_read
            while letter := watch.take():
                is_deeper = ffi.string(letter.event.path).count(b"/") > levels + 1
                is_due = is_due or letter.event.kind == lib.COORD_EVENT_RESYNC or not is_deeper
            if is_due:
                self._publish(await self._read())
            await _background.wait(watch, None)

    async def _read(self) -> NodeState:
        try:
            return await self.connection.call(
                _background.wait,
                None,
                lambda session, *rest: lib.coord_children_get_async(session, self.path, *rest),
                _state_of,
            )
        except errors.NoNode:
            return _MISSING


class LeaderFollower(Follower[Leader | None]):
    subject = "leader"

    async def _follow(self, watch: Queue[Leader | None]) -> None:
        source = Leaders(self.path)
        await watch.open(_background.wait, None, source, False)
        if watch.preface:
            self._publish(None)
        while not (watch.is_sealed or self.is_stopped):
            while letter := watch.take():
                leader = source.item_of(letter)
                if not (leader and leader.superseded):
                    self._publish(leader and dataclasses.replace(leader, missed=False))
            await _background.wait(watch, None)


class Changes(Generic[T]):
    """Passes the states of a copy to `on_change`. Those that come and go during a call are skipped."""

    def __init__(self, follower: Follower[T], on_change: Callable[[T], object]) -> None:
        self.follower, self._on_change = follower, on_change
        self._told: tuple[T] | None = None

    def tell(self) -> object:
        """Calls `on_change` if the state is new to it, and returns the result."""
        known = self.follower.known
        if known is None or known == self._told or self.follower.is_over:
            return None
        self._told = known
        return self._on_change(known[0])

    async def tell_in_thread(self) -> None:
        """A background job."""
        follower = self.follower
        while True:
            changed = follower.changed
            if follower.is_over:
                return
            if follower.known is not None:
                follower.connection.on_change_calls.add(self.tell)
            await _background.wait(changed, None)


class BaseCopy(Followed[T]):
    def __init__(
        self, cell: "BaseCell", kind: type[Follower[T]], path: str, on_change: Callable[[T], object] | None
    ) -> None:
        if on_change is not None:
            if not callable(on_change):
                raise TypeError(f"on_change: must be callable, not {type(on_change).__name__}")
            self._check(on_change)
        text, connection = c_text(path, "path"), cell._connected()
        connection.check_arguments(text)
        super().__init__(cell, kind(connection, text))
        self._key = object()  # the cell counts it; a reference to the copy would form a cycle
        with mutex:
            if len(cell._copies) >= COPIES_MAX:
                raise errors.Quota(f"{path}: this cell follows {COPIES_MAX} nodes and leaders already; close one")
            cell._copies.add(self._key)
        _background.start(self._follower.run())
        if on_change is not None:
            self._start(Changes(self._follower, on_change))

    def _check(self, on_change: Callable[[T], object]) -> None:
        """Raises if this interface cannot call the function."""
        raise NotImplementedError

    def _start(self, changes: Changes[T]) -> None:
        raise NotImplementedError

    def close(self) -> None:
        """Stops following. The last state stays readable. It does not wait for a running call of `on_change`."""
        process()
        with mutex:
            self._cell._copies.discard(self._key)
            self._follower.stop()
