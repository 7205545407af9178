"""Runs the commands of a release. Their output goes to one log, whose end is shown if one fails."""

import contextlib
import os
import pathlib
import shlex
import subprocess
import time
from collections.abc import Iterator

from versions import ROOT, Refused

LOG = ROOT / "build/release.log"
SHOWN_LINES = 40


def run(*command: object, cwd: pathlib.Path = ROOT, **environment: object) -> str:
    """Returns what the command wrote, to either stream."""
    words = list(map(str, command))
    with LOG.open("a+", encoding="utf-8", errors="replace") as log:
        print("$", shlex.join(words), file=log, flush=True)
        start = log.tell()
        status = subprocess.run(words, cwd=cwd, stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=False,
                                env=os.environ | {name: str(value) for name, value in environment.items()}).returncode
        log.seek(start)
        said = log.read()
    if status != 0:
        raise Refused("\n".join([f"{shlex.join(words)} exited with {status}:", *said.splitlines()[-SHOWN_LINES:], f"{LOG} has all of it."]))
    return said


@contextlib.contextmanager
def step(name: str) -> Iterator[None]:
    start = time.monotonic()
    print(f"{name} ...", end=" ", flush=True)
    try:
        yield
    except BaseException:
        print("failed", flush=True)
        raise
    print(f"ok ({time.monotonic() - start:.0f} s)", flush=True)


def one(folder: pathlib.Path, pattern: str) -> pathlib.Path:
    found = list(folder.glob(pattern))
    if len(found) != 1:
        raise Refused(f"{folder} has {len(found)} files that match {pattern}, and should have one")
    return found[0]
