"""Stands for the package when this folder itself is on the path, as it is for a script in it.
`import cell` and `from support import cell` then give the same module."""

import importlib
import os

__path__ = [os.path.dirname(__file__)]


def __getattr__(name: str) -> object:
    if not os.path.exists(f"{__path__[0]}/{name}.py"):
        raise AttributeError(name)
    return importlib.import_module(name)
