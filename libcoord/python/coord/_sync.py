"""The blocking interface. Any thread may use any of these objects."""

from collections.abc import Callable, Coroutine
from typing import Any, ParamSpec, TypeVar

from ._cell import BaseCell, Factories, events, leaders
from ._feeds import BaseFeed, Ended
from ._locks import BaseLock, BaseLost
from ._registration import BaseRegistration
from ._transaction import BaseTransaction
from ._values import Data, Event, Leader
from ._waiting import Signal, blocking, run, wait_in_thread

T = TypeVar("T")
P = ParamSpec("P")
Opened = TypeVar("Opened", bound=BaseCell | BaseFeed[Any] | BaseRegistration)


def _opened(thing: Opened) -> Opened:
    run(thing._open())
    return thing


class Lost(BaseLost):
    wait = blocking(BaseLost._wait)


class Lock(BaseLock):
    """A lock, several locks, a permit or a leadership. Leaving its block raises LockLost if it was
    lost meanwhile."""

    release = blocking(BaseLock._release)
    keep = blocking(BaseLock._keep)

    @property
    def lost(self) -> Lost:
        return Lost(self._claim())

    def _take(self, operation: Callable[P, Coroutine[Any, Any, T]], /,
              *arguments: P.args, **options: P.kwargs) -> T:
        former = self._claims.get(self._owner())
        try:
            return run(operation(*arguments, **options))
        except BaseException:  # an interrupt may have come just after the grant
            self._abandon(unless=former)
            raise

    def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        """Returns False if the lock was not granted in time. The default is the lock's timeout."""
        return self._take(self._acquire, blocking, timeout)

    def __enter__(self) -> "Lock":
        self._take(self._enter, self._wish.timeout, in_block=True)
        return self

    def __exit__(self, kind: object, raised: BaseException | None, traceback: object) -> None:
        claim = None
        try:
            claim = self._leave(ends_block=True)
            run(self._exit(claim, raised))
        except BaseException:
            if claim is None:
                self._abandon()
            else:
                claim.drop()
            raise


class Feed(BaseFeed[T]):
    """An iterator over the events of a watch, or the leaders of an election."""

    def get(self, timeout: float | None = None) -> T:
        """The next item. Raises Timeout after `timeout` seconds, and Cancelled after a close."""
        return run(self._get(timeout))

    def __iter__(self) -> "Feed[T]":
        return self

    def __next__(self) -> T:
        try:
            return run(self._next(None))
        except Ended:
            raise StopIteration from None

    def __enter__(self) -> "Feed[T]":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Registration(BaseRegistration):
    update = blocking(BaseRegistration._update)
    close = blocking(BaseRegistration._close)

    def __enter__(self) -> "Registration":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Transaction(BaseTransaction):
    """Its block commits it, unless the block raises."""

    commit = blocking(BaseTransaction._commit)

    def __enter__(self) -> "Transaction":
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        if kind is None:
            self.commit()


class Cell(Factories[Lock]):
    """A connection to a cell, with one session at a time."""

    _lock_type = Lock

    def _wait(self, signal: Signal, timeout: float | None) -> Coroutine[Any, Any, None]:
        return wait_in_thread(signal, timeout)

    def __enter__(self) -> "Cell":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    close = blocking(BaseCell._close)
    cell_names = blocking(BaseCell._cell_names)
    get = blocking(BaseCell._get)
    stat = blocking(BaseCell._stat)
    znode = blocking(BaseCell._znode)
    exists = blocking(BaseCell._exists)
    list = blocking(BaseCell._list)
    children = blocking(BaseCell._children)
    set = blocking(BaseCell._set)
    create = blocking(BaseCell._create)
    delete = blocking(BaseCell._delete)
    check_sequencer = blocking(BaseCell._check_sequencer)
    renew = blocking(BaseCell._renew)
    unlock = blocking(BaseCell._unlock)
    leader = blocking(BaseCell._leader)

    def transaction(self) -> Transaction:
        return Transaction(self)

    def watch(self, path: str, *, content: bool = True, children: bool = False, lock: bool = False,
              subtree: bool = False, values: bool = True, present: bool = False,
              from_revision: int | None = None) -> Feed[Event]:
        """The changes of a node, which need not exist. `present` reports its state first."""
        return _opened(Feed(self, events(path, content, children, lock, subtree, values,
                                         present, from_revision)))

    def observe(self, path: str) -> Feed[Leader | None]:
        """The current leader of an election and each later one; None while nobody leads."""
        return _opened(Feed(self, leaders(path)))

    def register(self, path: str, value: Data = b"") -> Registration:
        """An ephemeral node that is created again after each expiry of the session."""
        return _opened(Registration(self, path, value))


def _connector(make: Callable[P, Cell]) -> Callable[P, Cell]:
    def connect(*arguments: P.args, **options: P.kwargs) -> Cell:
        return _opened(make(*arguments, **options))
    connect.__doc__ = f"Connects to a cell and opens a session.\n{Cell.__init__.__doc__}"
    setattr(connect, "__wrapped__", make)  # for inspect.signature
    return connect


connect = _connector(Cell)
