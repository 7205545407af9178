"""Notices the end of a `with` statement whose exit method was interrupted before its first line.

No Python code can catch that interrupt. But the statement looks the method up just before it enters,
and drops it when it ends. So the method carries a token, and a weak reference reports its end."""

import functools
import threading
import weakref
from typing import Any, TypeVar, cast

from ._introspection import Frame, begins_a_block, calling_frame
from ._native import ffi

T = TypeVar("T")

_thread = threading.local()


class _ExitMethod:
    def __init__(self, function: Any) -> None:
        self._function = function

    def __get__(self, manager: object, owner: object = None) -> Any:
        frame = calling_frame()
        if manager is None or not begins_a_block(frame):
            return self._function.__get__(manager, owner)
        method: Any = functools.partial(self._function, manager)  # no traceback refers to a partial
        method.token = new_token()
        _thread.entering = (id(manager), id(frame)), weakref.ref(method.token)
        return method


def new_token() -> Any:
    """The cycle collector does not track this type. So a weak reference reports its end only after
    all finalizers of its cycle, and a dropped generator has run the rest of its block by then."""
    return ffi.new("char *")


def exit_method(function: T) -> T:
    """Decorates __exit__ or __aexit__ in a base class. For the public class, mock's autospec then
    looks the method up, and gets the plain function."""
    return cast(T, _ExitMethod(function))


def take_token(manager: object, frame: Frame) -> "weakref.ref[Any] | None":
    """The token of the statement that is entering; None if the enter method was called directly."""
    key, token = vars(_thread).pop("entering", (None, None))
    return token if key == (id(manager), id(frame)) else None
