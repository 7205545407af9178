#!/usr/bin/env python3
"""The releases. The tests open what each of them has stored, which is in tests/e2e/release. They run only the programs of
the last one, which are built from this repository's own history and kept in build/releases.

    tests/e2e/support/release.py    builds them, if they are not there; says where they are"""

import contextlib
import fcntl
import glob
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest
from collections.abc import Iterator

E2E = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
# tests/mutants/run runs the tests in a copy that has no history.
ROOT = os.environ.get("COORD_TEST_REPOSITORY") or os.path.dirname(os.path.dirname(E2E))
# By format or kind: where the members of a stored cell expect each other.
STORED_PORTS = {1: range(9471, 9474), 2: range(9474, 9475), 3: range(9475, 9478), 4: range(9478, 9481),
                "several": range(9481, 9484), "byzantine": range(9484, 9489), 5: range(9489, 9492),
                "seats": range(9492, 9495), 6: range(9495, 9498), "setup": range(9498, 9501),
                "gateway": range(9501, 9502), 7: range(9502, 9505), 8: range(9505, 9508)}
COMMITS = dict(line.split() for line in pathlib.Path(ROOT, "tools/release/releases.txt").read_text("ascii").splitlines()
               if line and not line.startswith("#"))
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


class Release:
    def __init__(self, version: str, formats: tuple[int, ...]) -> None:
        self.version = version
        self.formats = formats  # the feature levels that it added, or else its highest
        self.level = formats[-1]
        self.stored = os.path.join(E2E, "release", version + ".tar.xz")  # see release/make.py
        self.tree = os.path.join(ROOT, "build/releases", version)
        self.include = os.path.join(self.tree, "libcoord/include")
        self.lib = os.path.join(self.tree, "build/release/lib")
        self.bin = os.path.join(self.tree, "build/release/bin")
        self.coordd = os.path.join(self.bin, "coordd")
        self.coordctl = os.path.join(self.bin, "coordctl")
        self._fetched = os.path.join(self.tree, "fetched")  # there once all sources are
        self._built = os.path.join(self.tree, "built")  # there once all of it is

    @property
    def commit(self) -> str:
        """That of its last patch. A release that is being cut has none yet."""
        return [commit for number, commit in COMMITS.items() if number.startswith(self.version + ".")][-1]

    def missing(self) -> str:
        """Why the programs cannot be had here; "" if they can. In CI, a lack of history ends the test program."""
        if os.environ.get("COORD_TEST_TIER") == "first":
            return "`tests/run long` builds the last release"
        if os.path.exists(self._built):
            return ""
        lack = self._lack_of_history()
        if lack and os.environ.get("CI"):
            sys.exit(f"CI must not skip the tests of upgrades, but {lack}")
        return lack

    def _lack_of_history(self) -> str:
        if shutil.which("git") is None:
            return "there is no git"
        if _git("cat-file", "-e", self.commit + "^{commit}").returncode != 0:
            return (f"the history here does not reach back to commit {self.commit[:7]}, "
                    f"which is release {self.version} (git fetch --unshallow)")
        return ""

    @contextlib.contextmanager
    def _alone(self) -> Iterator[None]:
        """Of two tests that want the programs one builds them."""
        os.makedirs(os.path.dirname(self.tree), exist_ok=True)
        with open(self.tree + ".lock", "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield

    def fetch_sources(self) -> None:
        """Fills `tree` from the history. Skips the calling test if that is impossible."""
        if self.missing():
            raise unittest.SkipTest(self.missing())
        with self._alone():
            if os.path.exists(self._fetched) or os.path.exists(self._built):
                return
            tree = os.path.realpath(self.tree)
            shutil.rmtree(tree, ignore_errors=True)
            os.makedirs(tree)
            archive = tree + ".tar"
            with open(archive, "wb") as file:
                if _git("archive", self.commit, stdout=file).returncode != 0:
                    raise RuntimeError(f"git archive {self.commit} failed")
            _run("tar", "-xf", archive, "-C", tree)
            os.unlink(archive)
            pathlib.Path(self._fetched).touch()

    def build(self, *targets: str) -> None:
        """Builds those targets, or else everything. Skips the calling test if that is impossible."""
        self.fetch_sources()
        with self._alone():
            if os.path.exists(self._built):
                return
            tree = os.path.realpath(self.tree)
            # With ccache a file that has not changed since then costs nothing: what it is called
            # from the top of its tree is what counts.
            own = {**os.environ, "CCACHE_BASEDIR": tree, "CCACHE_NOHASHDIR": "1"}
            # The tests need its behaviour, not its speed: no optimisation builds much faster. And only
            # on Debian 12 can it carry gRPC.
            if not os.path.exists(os.path.join(tree, "build/release/build.ninja")):
                _run("cmake", "--preset", "release", "-DCOORD_TESTS=OFF", "-DCMAKE_BUILD_TYPE=Plain",
                     "-DCMAKE_C_FLAGS=-w", "-DCOORD_CARRY_GRPC=OFF", cwd=tree, env=own)
            _run("cmake", "--build", "--preset", "release", "--target", *targets or ("all",), cwd=tree, env=own)
            if not targets:
                with open(self._built, "w", encoding="ascii") as file:
                    print(self.commit, file=file)

    def optimised(self, *targets: str) -> str:
        """A build folder with those targets as they were shipped, for benchmarks. Call build() first."""
        folder = os.path.join(self.tree, "build/optimised")
        with self._alone():
            _run("cmake", "--preset", "release", "-B", folder, "-DCOORD_TESTS=OFF", cwd=self.tree)
            _run("cmake", "--build", folder, "--target", *targets)
        return folder

    def source(self, pattern: str) -> str:
        """The one file of its tree that matches. Files have moved between releases."""
        path, = glob.glob(os.path.join(glob.escape(self.tree), pattern), recursive=True)
        return path

    def compile_c(self, source: str, program: str) -> None:
        """A C file, as a user of that release did. It takes another library if LD_LIBRARY_PATH
        has one."""
        _run("cc", "-std=gnu11", source, "-o", program, "-I" + self.include, "-iquote" + ROOT,
             "-L" + self.lib, "-lcoord", "-Wl,--enable-new-dtags,-rpath," + self.lib)


V0_1 = Release("0.1", formats=(1,))
V0_2 = Release("0.2", formats=(2, 3))
V0_3 = Release("0.3", formats=(4,))
V0_4 = Release("0.4", formats=(5,))
V0_5 = Release("0.5", formats=(6,))
V0_6 = Release("0.6", formats=(6,))
V0_7 = Release("0.7", formats=(6,))
V0_8 = Release("0.8", formats=(6,))
V0_9 = Release("0.9", formats=(6,))
V0_10 = Release("0.10", formats=(6,))
V0_11 = Release("0.11", formats=(6,))
V0_12 = Release("0.12", formats=(6,))
V0_13 = Release("0.13", formats=(7,))
V0_14 = Release("0.14", formats=(8,))
ALL = (V0_1, V0_2, V0_3, V0_4, V0_5, V0_6, V0_7, V0_8, V0_9, V0_10, V0_11, V0_12, V0_13, V0_14)
LAST = V0_13  # the last one before this tree


def being_cut(coordd: str) -> Release:
    """Returns the release that this program is. A script that stores a release's data refuses any other program."""
    said = subprocess.run([coordd, "--version"], stdout=subprocess.PIPE, text=True, check=True).stdout
    if not re.search(rf"\b{re.escape(ALL[-1].version)}\.0(?!\S)", said):
        sys.exit(f"{coordd} is not release {ALL[-1].version}.0; follow \"Cutting a release\" in docs/internals/releasing.md")
    return ALL[-1]


def main() -> None:
    if sys.argv[1:]:
        sys.exit(__doc__)
    if LAST.missing():
        print(f"skipped: release {LAST.version}:", LAST.missing())
    else:
        LAST.build()
        print(LAST.bin)


def unpack(test, old, path=None):
    """A fresh copy of what that release stored (release/make.py), or of its archive at `path`.

    Its cells are released as after a move of all disks: the first member's `positions` is deleted."""
    top = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory(prefix="coord-e2e-")))
    with tarfile.open(path or old.stored) as archive:
        archive.extractall(top)
    for file in list(top.glob("**/1/positions")):
        file.unlink()
    return top


if __name__ == "__main__":
    main()
