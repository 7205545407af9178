"""Who calls: a thread, a job of a thread pool, or an asyncio task. Other schedulers are refused."""

import asyncio
import sys
import threading
import weakref

from . import _introspection
from .errors import Unsupported


class Caller:
    """It keeps neither its runner nor its job alive. They may own a generator that holds a lock."""

    __slots__ = ("runner", "job", "is_sole_worker")

    def __init__(self, runner: object, job: object = None, is_sole_worker: bool = False) -> None:
        self.runner, self.job, self.is_sole_worker = weakref.ref(runner), job, is_sole_worker
        hash(self.runner)  # so it is still a key after the runner's end

    @property
    def is_finished_task(self) -> bool:
        """A task of a closed loop never runs again."""
        runner = self.runner()
        return runner is None or (isinstance(runner, asyncio.Task) and (runner.done() or runner.get_loop().is_closed()))

    @property
    def is_finished_job(self) -> bool:
        """The jobs of a pool with one thread share their grants, so there the thread must be idle."""
        thread = self.runner()
        if self.job is None or not isinstance(thread, threading.Thread):
            return False
        return not _introspection.may_run(thread, None if self.is_sole_worker else self.job)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Caller) and self.runner is other.runner and self.job == other.job


def this_thread() -> Caller:
    thread = threading.current_thread()
    job = None if thread is threading.main_thread() else _introspection.current_job()
    return Caller(thread, job, job is not None and _introspection.is_sole_worker(thread))


def this_task() -> Caller:
    try:
        task = asyncio.current_task()
    except RuntimeError:  # no loop runs
        task = None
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
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        raise Unsupported("coord.aio needs a running asyncio loop; under trio or curio, call the "
                          "blocking interface in a thread") from None
