"""The interface of the package `coord` for asyncio.

    async with coord.aio.connect() as cell, cell.lock("/jobs/nightly") as lock:
        await work(lock.sequencer)

A cell, a feed and a registration open when they are awaited or entered. The library's threads renew
the lease, so a blocked event loop does not lose it."""

import asyncio
import contextlib
import contextvars
from collections.abc import Callable, Generator
from typing import Any, TypeVar

from ._cell import BaseCell, Factories, events, leaders
from ._feeds import BaseFeed, Ended
from ._locks import BaseLock, BaseLost, Claim, Wish
from ._registration import BaseRegistration
from ._transaction import BaseTransaction
from ._values import Data, Event, Leader
from ._waiting import Signal

__all__ = ["Cell", "Feed", "Lock", "Lost", "Registration", "Transaction", "connect"]

T = TypeVar("T")
Self = TypeVar("Self", bound="_Opens")

# The blocks around the caller, innermost last. A task or to_thread call inherits those of its start.
_entered: contextvars.ContextVar[tuple[tuple["Lock", Claim], ...]] = contextvars.ContextVar(
    "coord_entered", default=())


def _in_loop(function: Callable[[], None]) -> Callable[[], None]:
    """Lets any thread run the function in the running loop."""
    loop = asyncio.get_running_loop()

    def post() -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(function)
    return post


class _Opens:
    async def _open(self) -> None:
        raise NotImplementedError

    async def __aenter__(self: Self) -> Self:
        await self._open()
        return self

    def __await__(self: Self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()


class Lost(BaseLost):
    wait = BaseLost._wait


class _Block:
    """Cancels the task that is in a lock's block when the lock is lost."""

    def __init__(self, claim: Claim) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._task, self._cancels_before = task, task.cancelling()
        self._inside, self._cancelled = True, False
        wake = _in_loop(self._cancel)
        claim.lost.wakers.append(wake)
        if claim.lost.is_set:
            wake()

    def _cancel(self) -> None:
        if self._inside and not self._cancelled:
            self._cancelled = self._task.cancel("the lock was lost")

    def leave(self) -> bool:
        """Returns whether the task was cancelled for this loss, and for nothing else."""
        self._inside = False
        return self._cancelled and self._task.uncancel() <= self._cancels_before


class Lock(BaseLock):
    """A lock, several locks, a permit or a leadership. If it is lost, its block is cancelled, and
    `async with` raises LockLost."""

    acquire = BaseLock._acquire
    release = BaseLock._release
    keep = BaseLock._keep

    def __init__(self, cell: BaseCell, wish: Wish) -> None:
        super().__init__(cell, wish)
        self._blocks: dict[Claim, _Block] = {}

    def _owner(self) -> object:
        try:
            return asyncio.current_task()
        except RuntimeError:  # a thread that works for the task, or a finalizer
            return super()._owner()

    def _helped_claim(self) -> Claim:
        for lock, claim in reversed(_entered.get()):
            if lock is self:
                return claim
        return super()._helped_claim()

    @property
    def lost(self) -> Lost:
        return Lost(self._claim())

    async def __aenter__(self) -> "Lock":
        claim = await self._enter(self._wish.timeout, in_block=True)
        self._blocks[claim] = _Block(claim)
        _entered.set((*_entered.get(), (self, claim)))
        return self

    async def __aexit__(self, kind: object, raised: BaseException | None, traceback: object) -> None:
        claim = self._leave(ends_block=True)
        _entered.set(tuple(entry for entry in _entered.get() if entry[1] is not claim))
        block = self._blocks.pop(claim, None)
        if block is not None and block.leave() and isinstance(raised, asyncio.CancelledError):
            raised = None
        await self._exit(claim, raised)


class Feed(BaseFeed[T], _Opens):
    """An asynchronous iterator over the events of a watch, or the leaders of an election."""

    async def get(self, timeout: float | None = None) -> T:
        """The next item. Raises Timeout after `timeout` seconds, and Cancelled after a close."""
        return await self._get(timeout)

    def __aiter__(self) -> "Feed[T]":
        return self

    async def __anext__(self) -> T:
        try:
            return await self._next(None)
        except Ended:
            raise StopAsyncIteration from None

    async def __aexit__(self, *_: object) -> None:
        self.close()


class Registration(BaseRegistration, _Opens):
    update = BaseRegistration._update
    close = BaseRegistration._close

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class Transaction(BaseTransaction):
    """Its block commits it, unless the block raises."""

    commit = BaseTransaction._commit

    async def __aenter__(self) -> "Transaction":
        return self

    async def __aexit__(self, kind: object, *_: object) -> None:
        if kind is None:
            await self.commit()


class Cell(Factories[Lock], _Opens):
    """A connection to a cell, with one session at a time. It is bound to no event loop."""

    _lock_type = Lock

    async def _wait(self, signal: Signal, timeout: float | None) -> None:
        loop = asyncio.get_running_loop()
        future: asyncio.Future[None] = loop.create_future()

        def resolve() -> None:
            if not future.done():
                future.set_result(None)

        wake = _in_loop(resolve)
        timer = None if timeout is None else loop.call_later(timeout, resolve)
        signal.wakers.append(wake)
        try:
            if not signal.is_set:
                await future
        finally:
            signal.wakers.remove(wake)
            if timer is not None:
                timer.cancel()

    async def __aexit__(self, kind: object, *_: object) -> None:
        if kind is not GeneratorExit:  # then it may not wait, and the finalizer closes the cell
            await self.close()

    close = BaseCell._close
    cell_names = BaseCell._cell_names
    get = BaseCell._get
    stat = BaseCell._stat
    znode = BaseCell._znode
    exists = BaseCell._exists
    list = BaseCell._list
    children = BaseCell._children
    set = BaseCell._set
    create = BaseCell._create
    delete = BaseCell._delete
    check_sequencer = BaseCell._check_sequencer
    renew = BaseCell._renew
    unlock = BaseCell._unlock
    leader = BaseCell._leader

    def transaction(self) -> Transaction:
        return Transaction(self)

    def watch(self, path: str, *, content: bool = True, children: bool = False, lock: bool = False,
              subtree: bool = False, values: bool = True, present: bool = False,
              from_revision: int | None = None) -> Feed[Event]:
        """The changes of a node, which need not exist. `present` reports its state first."""
        return Feed(self, events(path, content, children, lock, subtree, values,
                                 present, from_revision))

    def observe(self, path: str) -> Feed[Leader | None]:
        """The current leader of an election and each later one; None while nobody leads."""
        return Feed(self, leaders(path))

    def register(self, path: str, value: Data = b"") -> Registration:
        """An ephemeral node that is created again after each expiry of the session."""
        return Registration(self, path, value)


connect = Cell
