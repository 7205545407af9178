"""Threads or tasks that contend for locks and permits, for test_python_contention.py.

    contenders.py FOLDER SEED threads|tasks COUNT

They count themselves in files of FOLDER while they are inside. After the end of standard input,
the program prints its numbers and stays connected."""

import asyncio
import collections
import contextlib
import fcntl
import json
import os
import random
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any

import coord

LIMITS = {"a": 1, "b": 1, "permits": 3}
INSIDE_S = {"a": 0.004, "b": 0.004, "permits": 0.03}  # permits overlap only if they last

folder, seed, kind, count = sys.argv[1], int(sys.argv[2]), sys.argv[3], int(sys.argv[4])
numbers: collections.Counter[str] = collections.Counter()
over = threading.Event()


def add(name: str, change: int) -> int:
    descriptor = os.open(os.path.join(folder, name), os.O_RDWR | os.O_CREAT)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        now = int(os.pread(descriptor, 8, 0) or 0) + change
        os.pwrite(descriptor, b"%8d" % now, 0)
        return now
    finally:
        os.close(descriptor)


@contextlib.contextmanager
def inside(names: list[str]) -> Iterator[None]:
    for name in names:
        numbers[f"{name} {add(name, 1)}"] += 1
    try:
        yield
    finally:
        for name in names:
            add(name, -1)
        add("grants", 1)


def choose(cell: Any, chance: random.Random) -> tuple[Any, list[str]]:
    names = chance.choice([["a"], ["b"], ["a", "b"], ["b", "a"], ["permits"], ["permits"]])
    if names == ["permits"]:
        return cell.semaphore("/contended/permits", LIMITS["permits"]), names
    return cell.lock(*("/contended/" + name for name in names)), names


def contend_in_thread(cell: coord.Cell, chance: random.Random) -> None:
    while True:
        lock, names = choose(cell, chance)
        with lock, inside(names):
            time.sleep(INSIDE_S[names[0]])
        if over.is_set():
            return


async def enter_once(cell: coord.aio.Cell, chance: random.Random) -> None:
    lock, names = choose(cell, chance)
    async with lock:
        with inside(names):
            await asyncio.sleep(INSIDE_S[names[0]])


async def contend_in_task(cell: coord.aio.Cell, chance: random.Random) -> None:
    while not over.is_set():
        task = asyncio.create_task(enter_once(cell, chance))
        if chance.random() < 0.5:  # at a moment between 0.1 ms and 10 s
            asyncio.get_running_loop().call_later(10 ** chance.uniform(-4, 1), task.cancel)
        try:
            await task
        except asyncio.CancelledError:
            numbers["cancelled"] += 1


def await_end_of_input() -> None:
    sys.stdin.read()
    over.set()


async def main() -> None:
    threading.Thread(target=await_end_of_input, daemon=True).start()
    chances = [random.Random(f"{seed} {i}") for i in range(count)]
    if kind == "tasks":
        tasks = await coord.aio.connect(ttl=60, timeout=60)
        print("connected")
        await asyncio.gather(*(contend_in_task(tasks, chance) for chance in chances))
    else:
        cell = coord.connect(ttl=60, timeout=60)
        print("connected")
        threads = [threading.Thread(target=contend_in_thread, args=(cell, chance)) for chance in chances]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    print(json.dumps(numbers))
    await asyncio.Future()


asyncio.run(main())
