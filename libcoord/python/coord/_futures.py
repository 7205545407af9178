"""Waits for the futures that work under a lock returns, because that work has only begun.

All of them end before the first failure is raised. Otherwise the rest would run on after the release."""

import asyncio
import collections
import concurrent.futures
import inspect
import sys
from collections.abc import Iterator
from typing import Any

UNFINISHED_WORK = "work: must not be a generator, and an async function needs a cell of coord.aio"


class _Search:
    """Finds the futures in results, and in the collections among them. It yields each future once."""

    def __init__(self) -> None:
        self._seen: dict[int, object] = {}  # the values keep their ids in use
        pools = sys.modules.get("multiprocessing.pool")
        self._kinds: tuple[type, ...] = (concurrent.futures.Future, *([pools.AsyncResult] if pools else []))

    def futures_in(self, result: object) -> Iterator[Any]:
        rest: collections.deque[Any] = collections.deque([result])
        while rest:
            item = rest.popleft()
            is_future = isinstance(item, self._kinds) or asyncio.isfuture(item) or inspect.iscoroutine(item)
            if not (is_future or isinstance(item, (list, tuple, set, frozenset, dict))) or id(item) in self._seen:
                continue
            self._seen[id(item)] = item
            if is_future:
                yield item
            else:
                rest.extend((*item, *item.values()) if isinstance(item, dict) else item)


def _outcome(future: Any) -> object:
    """Blocks until the future has ended. It cannot wait for those of asyncio."""
    if inspect.iscoroutine(future):
        future.close()
        raise TypeError(UNFINISHED_WORK)
    if asyncio.isfuture(future) and not future.done():
        raise TypeError(UNFINISHED_WORK)
    return future.result() if hasattr(future, "result") else future.get()


def finish(result: object) -> None:
    """Blocks until the futures in `result` have ended, and those in their results."""
    search, failures = _Search(), []
    futures = collections.deque(search.futures_in(result))
    while futures:
        try:
            futures.extend(search.futures_in(_outcome(futures.popleft())))
        except Exception as failure:
            failures.append(failure)
    if failures:
        raise failures[0]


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


async def finish_in_task(result: object) -> None:
    """Like finish(). A cancellation is passed on to the futures, and raised when they have ended."""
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
