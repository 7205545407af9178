"""The program of test_endings.py for Python's threads and tasks: ending.py threads|tasks ENDING PATH."""

import asyncio
import atexit
import signal
import sys
import threading
import time


def steps(name, grant):
    end = time.time() + grant.safe_for
    while (now := time.time()) < end:
        sys.stdout.write(f"{name} {int(1000 * now)}\n")
        yield 0.05


def act(ending):
    """Returns whether the program is to close its cell."""
    if ending == "error":
        raise RuntimeError("uncaught")
    return ending == "close"


def with_threads(coord, ending, path):
    def work(name, lock):
        with lock as grant:
            for pause in steps(name, grant):
                time.sleep(pause)

    cell = coord.connect()
    signal.signal(signal.SIGTERM, lambda *_: (cell.close(), sys.exit()))
    for name, make in ("lock", cell.lock), ("lead", cell.elect):
        threading.Thread(target=work, args=(name, make(f"{path}/{name}")), daemon=True).start()
    if sys.stdin.readline() and act(ending):
        cell.close()
        time.sleep(1)


async def with_tasks(coord, ending, path):
    async def work(name, lock):
        async with lock as grant:
            for pause in steps(name, grant):
                try:
                    await asyncio.sleep(pause)
                except asyncio.CancelledError:
                    pass  # it finishes its step

    loop, told = asyncio.get_running_loop(), asyncio.Event()
    loop.add_signal_handler(signal.SIGTERM, told.set)
    loop.add_reader(0, told.set)
    async with coord.aio.connect() as cell:
        tasks = asyncio.gather(work("lock", cell.lock(f"{path}/lock")), work("lead", cell.elect(f"{path}/lead")))
        await told.wait()
        loop.remove_reader(0)
        if act(ending):
            await cell.close()
            await tasks


def main(kind, *arguments):
    signal.signal(signal.SIGINT, signal.default_int_handler)
    atexit.register(time.sleep, 1)  # another library's exit handler, which runs after that of coord
    import coord

    if kind == "threads":
        with_threads(coord, *arguments)
    else:
        asyncio.run(with_tasks(coord, *arguments))


main(*sys.argv[1:])
