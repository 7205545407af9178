#!/usr/bin/python3
"""Tells what a test lacks on this machine, according to tests/runner/needs.txt.

    tests/e2e/support/needs.py PROGRAM    prints why the whole program cannot run, or nothing

Only `tests/run WORD`, ctest and pytest skip such a test. The other tiers install the packages."""

import fnmatch
import functools
import glob
import os
import pathlib
import shutil
import subprocess
import sys

TESTS = pathlib.Path(__file__).resolve().parents[2]
DOWNLOADS = "downloads"


@functools.cache
def rows() -> list[tuple[str, str, list[str]]]:
    """Returns each row's pattern of programs, its word in a test's name, and its needs."""
    lines = [
        line.split() for line in (TESTS / "runner/needs.txt").read_text("utf-8").splitlines() if line and line[0] != "#"
    ]
    return [(name.partition(":")[0], name.partition(":")[2], needs) for name, *needs in lines]


@functools.cache
def is_present(need: str) -> bool:
    kind, _, name = need.rpartition(":")
    if kind:
        probe = {"python": ["/usr/bin/python3", "-c", f"import {name}"], "library": ["pkg-config", name]}[kind]
        return subprocess.run(probe, capture_output=True, check=False).returncode == 0
    if name.startswith("/"):
        return bool(glob.glob(name))
    return shutil.which(name, path=os.pathsep.join([*os.get_exec_path(), "/usr/sbin"])) is not None


def lack(program: str | pathlib.Path, test: str = "") -> str:
    """Returns why the program, or its test CLASS.TEST, cannot run. Returns "" if it can."""
    path = os.path.relpath(os.path.realpath(program), TESTS)
    wanted = {need for files, word, needs in rows() if fnmatch.fnmatch(path, files) and word in test for need in needs}
    if DOWNLOADS in wanted:
        return "it downloads packages, which only `tests/run long` does"
    missing = sorted(need for need in wanted if not is_present(need))
    return f"it needs {', '.join(missing)}; run `tools/dev/install-deps long`" if missing else ""


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print(lack(sys.argv[1]), end="")
