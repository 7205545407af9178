"""The copies of Cell.follow_node and Cell.follow_leader, and the calls of their `on_change`."""

import dataclasses
import types
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from . import _background, errors
from ._connection import ignore
from ._feeds import Leaders, Queue, Source
from ._following import Followed, Follower
from ._native import ffi, lib
from ._values import Leader, NodeState, bytes_of, c_text, text_of
from ._waiting import mutex, process

if TYPE_CHECKING:
    from ._cell import BaseCell

T = TypeVar("T")

COPIES_MAX = 512  # of one Cell; a further call raises Quota

_MISSING = NodeState(None, types.MappingProxyType({}))


def _state_of(view: Any) -> NodeState:
    if not view.exists:
        return _MISSING
    entries = view.children[0 : view.children_count] if view.children_count else ()
    children = {text_of(child.name): bytes_of(child.content, child.length) for child in entries}
    return NodeState(bytes_of(view.value, view.length), types.MappingProxyType(children))


@dataclasses.dataclass
class _FolderChanges(Source[None]):
    """The watch of a folder's copy in the library. A letter only says that the copy has events to apply."""

    path: bytes
    folder: Any = None

    def release(self) -> None:
        """Frees the copy now, because it keeps its session and that session's witness."""
        if self.folder is not None:
            ffi.release(self.folder)

    def start(self, session: Any, again: bool, *rest: object) -> Any:
        self.folder = ffi.gc(lib.folder_new(), lib.folder_unref)  # each attempt needs a copy of its own
        return lib.folder_watch_async(self.folder, session, self.path, False, lib.post_event, *rest)

    def preface(self, result: Any, first: Any, again: bool) -> list[None]:
        return []


class NodeFollower(Follower[NodeState]):
    """Publishes the views of the library's copy, which reads the node with its children once and applies events."""

    subject = "node"

    async def _follow(self, watch: Queue[None]) -> None:
        source = _FolderChanges(self.path)
        try:
            await watch.open(_background.wait, None, source, False)
            await self._publish_views(watch, source.folder)
        finally:
            source.release()

    async def _publish_views(self, watch: Queue[None], folder: Any) -> None:
        revision = None
        while not (watch.is_sealed or self.is_stopped):
            while watch.take():
                pass
            state = lib.folder_update(folder)
            if state != lib.FOLDER_IS_WHOLE:
                self._fall_behind()
            if state == lib.FOLDER_NEEDS_READ:
                await self._read(folder)
                revision = None
            if state != lib.FOLDER_AWAITS_EVENT and (view := lib.folder_view(folder)).revision != revision:
                revision = view.revision
                self._publish(_state_of(view))
            if state != lib.FOLDER_NEEDS_READ:
                await _background.wait(watch, None)

    async def _read(self, folder: Any) -> None:
        await self.connection.call(
            _background.wait, None, lambda session, *rest: lib.folder_read_async(folder, *rest), ignore
        )


class LeaderFollower(Follower[Leader | None]):
    subject = "leader"

    def _behind_s(self) -> float:
        watch = self.watch
        return 0.0 if watch is None else watch.observer_behind_s()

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
