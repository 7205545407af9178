"""The programs coordd and coordctl of Coord, with their libraries."""

import os
import signal
import sys
from typing import NoReturn

FOLDER = os.path.dirname(os.path.abspath(__file__))


def _become(name: str) -> NoReturn:
    for number in signal.SIGPIPE, signal.SIGXFSZ:  # Python ignores them, and a program inherits that
        signal.signal(number, signal.SIG_DFL)
    program = os.path.join(FOLDER, name)
    os.execv(program, [program, *sys.argv[1:]])


def coordd() -> NoReturn:
    _become("coordd")


def coordctl() -> NoReturn:
    _become("coordctl")
