"""Who calls: a thread, a job of a thread pool, or an asyncio task. Other schedulers are refused."""

import asyncio
import sys
import threading
import types

from .errors import Unsupported

# A pool's thread works for one stranger after another. For each pool: the module and function that
# run a job, and their variable that differs from job to job.
_POOLS = {("concurrent.futures.thread", "run"): "self",
          ("multiprocessing.pool", "worker"): "task",
          ("anyio._backends._asyncio", "run"): "context"}
_POOL_FUNCTIONS = {function for _, function in _POOLS}


class Caller:
    __slots__ = ("runner", "job")

    def __init__(self, runner: object, job: object = None) -> None:
        self.runner, self.job = runner, job

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Caller) and self.runner is other.runner and self.job is other.job


def this_thread() -> Caller:
    thread, job = threading.current_thread(), None
    frame: types.FrameType | None = None if thread is threading.main_thread() else sys._getframe(1)
    while frame is not None:
        if (function := frame.f_code.co_name) in _POOL_FUNCTIONS:
            if variable := _POOLS.get((frame.f_globals.get("__name__", ""), function)):
                job = frame.f_locals.get(variable)
        frame = frame.f_back
    return Caller(thread, job)


def this_task() -> Caller:
    task = asyncio.current_task() if asyncio._get_running_loop() else None
    return this_thread() if task is None else Caller(task)


def refuse_green_threads() -> None:
    """A wait would stop all of them, and so the holder of the lock too."""
    greenlet = sys.modules.get("greenlet")
    if greenlet is None or not hasattr(greenlet, "getcurrent"):
        return
    for module in type(greenlet.getcurrent()).__module__, threading.get_ident.__module__:
        if (name := module.partition(".")[0]) in ("gevent", "eventlet"):
            raise Unsupported(f"coord does not work with {name}; use threads, or coord.aio with asyncio")


def require_asyncio() -> None:
    if not asyncio._get_running_loop():
        raise Unsupported("coord.aio needs a running asyncio loop; under trio or curio, call the "
                          "blocking interface in a thread")
