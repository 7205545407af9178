#!/usr/bin/env python3
"""The programs of release 0.1, as whoever installed it has them: built from this repository's
own history, and kept in build/releases.

    tests/e2e/release.py    builds them, if they are not there; says where they are

Data that they stored is in tests/e2e/release, for clones whose history does not reach back."""

import contextlib
import fcntl
import os
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
COMMIT = "cda467d18e3db2bd08e8c7eed8da699c68093043"
TREE = os.path.join(ROOT, "build/releases/0.1")
BIN = os.path.join(TREE, "build/release/bin")
LIB = os.path.join(TREE, "build/release/lib")
INCLUDE = os.path.join(TREE, "libcoord/include")
COORDD = os.path.join(BIN, "coordd")
COORDCTL = os.path.join(BIN, "coordctl")
TARGETS = ("coordd", "coordctl", "coord_shared")
BUILT = os.path.join(TREE, "built")  # there once all of it is
OTHER_GIT = "GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"  # as a hook of git has them


def _run(*arguments, **options):
    done = subprocess.run(arguments, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False, **options)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(arguments)}: {done.returncode}\n{done.stdout[-4000:]}")


def _git(*arguments, **options):
    own = {name: value for name, value in os.environ.items() if name not in OTHER_GIT}
    return subprocess.run(["git", "-C", ROOT, *arguments], env=own, check=False,
                          stderr=subprocess.DEVNULL, **options)


def missing():
    """Why the programs cannot be had here; "" if they can."""
    if os.path.exists(BUILT):
        return ""
    if shutil.which("git") is None:
        return "there is no git"
    if _git("cat-file", "-e", COMMIT + "^{commit}").returncode != 0:
        return (f"the history here does not reach back to commit {COMMIT[:7]}, "
                "which is release 0.1 (git fetch --unshallow)")
    return ""


@contextlib.contextmanager
def _alone():
    """Of two tests that want the programs one builds them."""
    os.makedirs(os.path.dirname(TREE), exist_ok=True)
    with open(TREE + ".lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def build():
    """Makes what is not there. Ask missing() first."""
    with _alone():
        if os.path.exists(BUILT):
            return
        shutil.rmtree(TREE, ignore_errors=True)
        os.makedirs(TREE)
        archive = TREE + ".tar"
        with open(archive, "wb") as file:
            if _git("archive", COMMIT, stdout=file).returncode != 0:
                raise RuntimeError(f"git archive {COMMIT} failed")
        _run("tar", "-xf", archive, "-C", TREE)
        os.unlink(archive)
        # With ccache a file that has not changed since then costs nothing: what it is called
        # from the top of its tree is what counts.
        own = {**os.environ, "CCACHE_BASEDIR": TREE, "CCACHE_NOHASHDIR": "1"}
        # The tests need its behaviour, not its speed: light optimisation builds much faster.
        _run("cmake", "--preset", "release", "-DCOORD_TESTS=OFF", "-DCMAKE_BUILD_TYPE=Plain",
             "-DCMAKE_C_FLAGS=-O1 -w", cwd=TREE, env=own)
        _run("cmake", "--build", "--preset", "release", "--target", *TARGETS, cwd=TREE, env=own)
        with open(BUILT, "w", encoding="ascii") as file:
            print(COMMIT, file=file)


def optimised_library():
    """The folder of the library as it was shipped, for benchmarks. Call build() first."""
    folder = os.path.join(TREE, "build/optimised")
    with _alone():
        _run("cmake", "--preset", "release", "-B", folder, "-DCOORD_TESTS=OFF", cwd=TREE)
        _run("cmake", "--build", folder, "--target", "coord_shared")
    return os.path.join(folder, "lib")


def compile_c(source, program):
    """A C file, as a user of that release did. It takes another library if LD_LIBRARY_PATH has
    one."""
    _run("cc", "-std=gnu11", source, "-o", program, "-I" + INCLUDE, "-L" + LIB, "-lcoord",
         "-Wl,--enable-new-dtags,-rpath," + LIB)


if __name__ == "__main__":
    WHY = missing()
    if WHY:
        print("SKIPPED: no programs of release 0.1, for", WHY)
        sys.exit(0)
    build()
    print(BIN)
