"""Everything that reads frames, bytecode or private attributes of other modules.

Each use has its reason, and a fallback for an interpreter that lacks it. No fallback lets two callers
hold one lock (test_python_shared_lock.py). COORD_NO_INTROSPECTION=1 chooses all of them."""

import _thread
import asyncio
import inspect
import opcode
import os
import signal
import sys
import threading
import types
import weakref
from collections.abc import Callable
from typing import Any

Frame = types.FrameType | None

IS_ON = os.environ.get("COORD_NO_INTROSPECTION") != "1"


def _private(owner: object, name: str, default: Any = None) -> Any:
    return getattr(owner, name, default) if IS_ON else default


# ---- `with` statements ----

_getframe = _private(sys, "_getframe")
HAS_FRAMES = _getframe is not None
_LOOKUPS = {opcode.opmap.get(name) for name in ("BEFORE_WITH", "BEFORE_ASYNC_WITH", "LOAD_SPECIAL")}
_SUSPENDS = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR


def calling_frame() -> Frame:
    """The frame that has called our caller. A generator's block can end in another thread, so only
    the frame tells which block of a shared Lock ends. Fallback: None; the grants then stay held
    until all blocks have ended."""
    return _getframe(1).f_back if HAS_FRAMES else None


def begins_a_block(frame: Frame) -> bool:
    """Whether a `with` statement is looking up its exit method; see _statements. Fallback: False; an
    interrupt before that method's first line then leaves the lock held."""
    return frame is not None and frame.f_code.co_code[frame.f_lasti] in _LOOKUPS


def may_suspend(frame: Frame) -> bool:
    return frame is not None and bool(frame.f_code.co_flags & _SUSPENDS)


def stack_of(frame: Frame) -> int | None:
    """Identifies the ExitStack whose method runs in the frame, also after its pop_all(), because
    another caller may close it. Fallback: None, as for a direct call."""
    if frame is None or frame.f_globals.get("__name__") != "contextlib":
        return None
    callbacks = _private(frame.f_locals.get("self"), "_exit_callbacks")
    return None if callbacks is None else id(callbacks)


def place_of(frame: Frame) -> tuple[str, int] | None:
    """The program's file and line, for a warning. Fallback: None."""
    while frame is not None and str(frame.f_globals.get("__name__")).partition(".")[0] in ("contextlib", __package__):
        frame = frame.f_back
    return None if frame is None else (frame.f_code.co_filename, frame.f_lineno)


# ---- signal handlers ----

def is_in_signal_handler() -> bool:
    """Whether a signal handler is among our callers. A handler has the interrupted frame among its
    arguments, or is still installed. Fallback: True; a block that closes its own cell then keeps its
    lock until it ends."""
    if threading.current_thread() is not threading.main_thread():
        return False
    installed = {getattr(signal.getsignal(number), "__code__", None) for number in signal.valid_signals()}
    frame = calling_frame()
    while frame is not None and frame.f_back is not None:
        given = inspect.getargvalues(frame)
        arguments = [given.locals.get(name) for name in given.args]
        if isinstance(rest := given.locals.get(given.varargs or ""), tuple):
            arguments += rest
        if frame.f_code in installed or any(argument is frame.f_back for argument in arguments):
            return True
        frame = frame.f_back
    return not HAS_FRAMES


# ---- thread pools ----

# For each pool: the module and function that run a job, and their variable that differs from job to job.
_POOLS = {("concurrent.futures.thread", "run"): "self",
          ("multiprocessing.pool", "worker"): "task",
          ("anyio._backends._asyncio", "run"): "context"}
_POOL_FUNCTIONS = {function for _, function in _POOLS}


def current_job() -> object:
    """Identifies the pool's job that this thread runs; None outside a pool. A pool's thread works for
    one stranger after another. Fallback: every call counts as another job."""
    return _job_below(_getframe(1)) if HAS_FRAMES else object()


def may_run(thread: threading.Thread, job: object) -> bool:
    """Whether the thread still runs that job of its pool, or with None any job. Fallback: True."""
    frames = _private(sys, "_current_frames")
    if frames is None or not HAS_FRAMES:
        return True
    present = _job_below(frames().get(thread.ident))
    return present is not None and job in (None, present)


def _job_below(frame: Frame) -> object:
    job = None
    while frame is not None:
        if (function := frame.f_code.co_name) in _POOL_FUNCTIONS:
            if variable := _POOLS.get((frame.f_globals.get("__name__", ""), function)):
                job = _job_in(frame, variable)
        frame = frame.f_back
    return job


def _job_in(frame: types.FrameType, variable: str) -> object:
    """The value does not refer to the job's arguments."""
    variables = frame.f_locals
    job = variables.get(variable)
    if isinstance(variables, dict):  # before Python 3.13 it is a copy, which the frame keeps
        variables.clear()
    if isinstance(job, tuple):
        return job[:2]  # multiprocessing numbers its jobs and their parts
    return None if job is None else (id(job), weakref.ref(job))


def _pool_of(thread: threading.Thread) -> Any:
    """A weak reference to its executor, or the queue of its multiprocessing pool."""
    return next(iter(_private(thread, "_args", ())), None)


def is_sole_worker(thread: threading.Thread) -> bool:
    """Programs acquire in one job of a pool with one thread, and release in another. Fallback: False;
    that works then only while the Lock has one grant."""
    pool = _pool_of(thread)
    if isinstance(pool, weakref.ref):
        return bool(_private(pool(), "_max_workers") == 1)
    return pool is not None and not any(
        other is not thread and type(other) is type(thread) and _pool_of(other) is pool
        for other in threading.enumerate())


def futures_behind(generator: Any) -> object:
    """The futures whose outcomes a generator of Executor.map() or as_completed() yields, or None for another generator.
    Iterating would use it up, and cancel the others after a failure. Fallback: None, as for any iterator."""
    frame = _private(generator, "gi_frame")
    if frame is None or not frame.f_globals.get("__name__", "").startswith("concurrent.futures."):
        return None
    variables = frame.f_locals
    return futures_behind(variables["iterable"]) if "iterable" in variables else variables.get("fs")


# ---- the mutex ----

def ownership_test(mutex: Any) -> Callable[[], bool]:
    """A signal handler or a finalizer must know whether the code that it interrupted holds the mutex.
    Fallback: a Condition tells, more slowly."""
    condition = threading.Condition(mutex)

    def is_owned() -> bool:
        try:
            condition.notify(0)
        except RuntimeError:
            return False
        return True
    test: Callable[[], bool] = _private(mutex, "_is_owned", is_owned)
    return test


def resetter(mutex: Any) -> Callable[[], None]:
    """Frees the mutex of a thread that a fork or the exit has removed. Fallback: os.fork() holds the
    mutex itself; a fork without Python's hooks can then leave it locked."""
    reset: Callable[[], None] | None = _private(mutex, "_at_fork_reinit")
    if reset is None:
        os.register_at_fork(before=mutex.acquire, after_in_parent=mutex.release, after_in_child=mutex.release)
    return reset or (lambda: None)


class Mutex(_thread.RLock):  # type: ignore
    if sys.version_info >= (3, 14) and _private(_thread.RLock, "_recursion_count"):
        def __enter__(self) -> bool:
            """Python 3.14 can raise an interrupt between an __enter__ in C and its block. Fallback:
            such an interrupt leaves the mutex locked."""
            depth = self._recursion_count()
            try:
                self.acquire()
            except BaseException:
                if self._recursion_count() > depth:
                    self.release()
                raise
            return True


# ---- asyncio ----

def mark_as_async(method: Any) -> None:
    """Mocks and frameworks then take it for an async function. Python 3.11 has no public way.
    Fallback: no mark."""
    if mark := getattr(inspect, "markcoroutinefunction", None):
        mark(method)
    elif marker := _private(asyncio.coroutines, "_is_coroutine"):
        method._is_coroutine = marker


def left_a_cancellation(group: BaseException, task: object) -> bool:
    """Whether a TaskGroup has raised this error, and has left its own cancellation counted in the task.
    Before Python 3.13 it does that if a child fails after the end of the block's body. Fallback: False;
    lead() then takes that count for a cancellation of its task, and ends."""
    traceback = group.__traceback__
    while traceback is not None and traceback.tb_next is not None:
        traceback = traceback.tb_next
    if traceback is None or sys.version_info >= (3, 13) or not IS_ON:
        return False
    variables = traceback.tb_frame.f_locals
    owner = variables.get("self")
    return (isinstance(owner, asyncio.TaskGroup) and _private(owner, "_parent_task") is task
            and _private(owner, "_parent_cancel_requested", False) and variables.get("et", True) is None)


# ---- multiprocessing at the exit ----

def has_workers() -> bool:
    """Whether multiprocessing has yet to wait for children of this process. The child of os.fork()
    inherits its parent's list. Fallback: those count too."""
    module = sys.modules.get("multiprocessing")
    is_exiting = _private(sys.modules.get("multiprocessing.util"), "is_exiting", bool)
    return module is not None and not is_exiting() and any(
        _private(child, "_parent_pid", os.getpid()) == os.getpid() for child in module.active_children())


def after_workers(function: Callable[[], None]) -> None:
    """Runs the function as the last step of multiprocessing's exit. Fallback: it does not run, so
    locks and ephemeral nodes stay until their lease ends."""
    if finalize := _private(sys.modules.get("multiprocessing.util"), "Finalize"):
        finalize(None, function, exitpriority=-sys.maxsize)
