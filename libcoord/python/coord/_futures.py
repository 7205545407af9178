"""Waits for the futures that work under a lock returns, because that work has only begun.

The search looks through built-in containers, down to DEPTH_MAX of them. The same holds for the result of each future.

All of them end before the first failure is raised. Otherwise the rest would run on after the release."""

import asyncio
import collections
import concurrent.futures
import inspect
import itertools
import sys
import types
from collections.abc import Iterable, Iterator
from typing import Any, TypeVar, cast

from ._introspection import futures_behind

T = TypeVar("T")

UNFINISHED_WORK = "work: must not be a generator, and an async function needs a cell of coord.aio"

DEPTH_MAX = 8  # containers around a future; a future in more of them is not awaited

# Other iterables may run the user's code, or be used up.
_COLLECTIONS: tuple[type, ...] = (
    list,
    tuple,
    set,
    frozenset,
    collections.deque,
    type({}.keys()),
    type({}.values()),
    type({}.items()),
)
_CONTAINERS: tuple[type, ...] = *_COLLECTIONS, dict, types.GeneratorType
_SUBMITTERS = "submit", "apply_async", "create_task", "ensure_future"


def _items_of(result: object) -> Iterable[object]:
    if isinstance(result, dict):
        return itertools.chain(dict.keys(result), dict.values(result))
    if inspect.isgenerator(result):
        return _items_of(futures_behind(result))
    for kind in _COLLECTIONS:
        if issubclass(type(result), kind):
            return cast(Iterable[object], cast(Any, kind).__iter__(result))  # not the method of a subclass
    return (result,)


def _is_future(kind: type) -> bool:
    pools = sys.modules.get("multiprocessing.pool")
    kinds = concurrent.futures.Future, types.CoroutineType, *([pools.AsyncResult] if pools else [])
    return issubclass(kind, kinds) or hasattr(kind, "_asyncio_future_blocking")  # the mark of asyncio.isfuture


def _submits(result: object) -> bool:
    """Whether it is `map(pool.submit, ...)` or the like, which submits nothing until it is iterated."""
    return type(result) is map and getattr(result.__reduce__()[1][0], "__name__", "") in _SUBMITTERS


def _new_items(items: list[object], kinds: set[type], seen: dict[int, object]) -> list[object]:
    """Returns the items of these types that `seen` lacks, and adds them to it. No Python code runs for other items."""
    found = []
    for item in itertools.compress(items, map(kinds.__contains__, map(type, items))) if kinds else ():
        if id(item) not in seen:
            seen[id(item)] = item
            found.append(item)
    return found


class _Search:
    """Finds the futures in results. It yields each future once."""

    def __init__(self) -> None:
        self._seen: dict[int, object] = {}  # the values keep their ids in use

    def futures_in(self, result: object) -> Iterator[Any]:
        opened = {id(result): result}  # a container may contain itself, or be in many others
        containers = [result]
        for _ in range(DEPTH_MAX):
            items = list(itertools.chain.from_iterable(map(_items_of, containers)))
            kinds = set(map(type, items))
            yield from _new_items(items, set(filter(_is_future, kinds)), self._seen)
            containers = _new_items(items, {kind for kind in kinds if issubclass(kind, _CONTAINERS)}, opened)
            if not containers:
                return


def _outcome(future: Any) -> object:
    """Blocks until the future has ended. It cannot wait for those of asyncio."""
    if inspect.iscoroutine(future):
        future.close()
        raise TypeError(UNFINISHED_WORK)
    if asyncio.isfuture(future) and not future.done():
        raise TypeError(UNFINISHED_WORK)
    return future.result() if hasattr(future, "result") else future.get()


def finish(result: T) -> T:
    """Blocks until the futures in `result` have ended, and those in their results. Returns `result`, or
    a new iterator over the futures of a lazy `map`."""
    if _submits(result):
        return cast(T, iter(finish(list(cast(Any, result)))))
    search, failures = _Search(), []
    futures = collections.deque(search.futures_in(result))
    while futures:
        try:
            futures.extend(search.futures_in(_outcome(futures.popleft())))
        except Exception as failure:
            failures.append(failure)
    if failures:
        raise failures[0]
    return result


async def _end_of(future: Any) -> None:
    """Waits without raising the future's error. A cancellation leaves the future alone."""
    if asyncio.isfuture(future):
        await asyncio.wait([future])
    elif isinstance(future, concurrent.futures.Future):
        wrapped = asyncio.wrap_future(future)
        wrapped.add_done_callback(lambda done: done.cancelled() or done.exception())
        await asyncio.wait([wrapped])
    elif not inspect.iscoroutine(future):
        await asyncio.to_thread(future.wait)


async def finish_in_task(result: T) -> T:
    """Like finish(). A cancellation is passed on to the futures, and raised when they have ended."""
    if _submits(result):
        return cast(T, iter(await finish_in_task(list(cast(Any, result)))))
    search = _Search()
    failures: list[BaseException] = []
    futures = collections.deque(search.futures_in(result))
    try:
        while futures:
            await _end_of(futures[0])
            try:
                futures.extend(search.futures_in(_outcome(futures.popleft())))
            except (asyncio.CancelledError, concurrent.futures.CancelledError):  # the caller is not cancelled
                failures.append(concurrent.futures.CancelledError("a future of the work was cancelled"))
            except Exception as failure:
                failures.append(failure)
    except asyncio.CancelledError:
        for future in futures:
            if hasattr(future, "cancel"):
                future.cancel()
        for future in futures:
            await _end_of(future)
        raise
    if failures:
        raise failures[0]
    return result
