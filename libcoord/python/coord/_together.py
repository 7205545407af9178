"""Runs several operations of a cell at once, in one thread or task."""

import types
from collections.abc import Callable, Coroutine, Generator, Sequence
from typing import Any, TypeVar

from . import errors
from ._waiting import Mailbox, Wait, end_of, left_until

R = TypeVar("R")


@types.coroutine
def _hand_over(mailbox: Mailbox, timeout: float | None) -> Generator[tuple[Mailbox, float], None, None]:
    """A Wait that leaves the waiting to `together`."""
    yield mailbox, end_of(timeout)


async def together(
    wait: Wait, operations: Sequence[Callable[[Wait], Coroutine[Any, Any, R]]]
) -> list[R | errors.Error]:
    """Starts the operations in order, and returns the result or the cell's error of each. An operation must wait
    only through its argument. An interrupt cancels them all."""
    running = {number: operation(_hand_over) for number, operation in enumerate(operations)}
    awaited: dict[int, tuple[Mailbox, float]] = {}
    outcomes: dict[int, R | errors.Error] = {}
    try:
        while running:
            for number, coroutine in list(running.items()):
                if number in awaited:
                    mailbox, end = awaited.pop(number)
                    try:
                        await wait(mailbox, left_until(end))
                    except BaseException as interrupt:
                        coroutine.throw(interrupt)  # it notes that its call got no answer
                        raise
                try:
                    awaited[number] = coroutine.send(None)
                    continue
                except StopIteration as stop:
                    outcomes[number] = stop.value
                except errors.Error as error:
                    outcomes[number] = error
                del running[number]
    finally:
        for coroutine in running.values():
            coroutine.close()
    return [outcomes[number] for number in range(len(operations))]
