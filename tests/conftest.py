"""Lets pytest collect and run the Python tests.

Each test file is a program: it may change the import path and the environment, or enter namespaces before its tests
begin. So pytest never imports one itself. A child process lists the file's tests, and the program then runs the
selected ones, as it does under tests/run."""

import concurrent.futures
import functools
import importlib
import json
import multiprocessing
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator
from typing import Any

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.append(str(ROOT / "tests/e2e"))
from support import needs, runner

BUILDS = ROOT / "build/test", ROOT / "build"
NO_BUILD = "the tests need a build: run `cmake -B build -DBUILD_TESTING=ON && cmake --build build`"


def pytest_configure() -> None:
    os.environ.setdefault("COORD_TEST_TIER", "first")
    servers = [build / "bin/coordd" for build in BUILDS if (build / "tests/writer").exists()]
    if newest := max(filter(os.path.exists, servers), key=os.path.getmtime, default=None):
        os.environ.setdefault("COORD_BIN", str(newest.parent))


def pytest_pycollect_makemodule(module_path: pathlib.Path, parent: pytest.Collector) -> "Program | None":
    return None if module_path.name == "__init__.py" else Program.from_parent(parent, path=module_path)


def list_tests(path: pathlib.Path) -> list[str]:
    """Imports the file, and returns its tests as CLASS.TEST. Call it only in a child process."""
    sys.argv, sys.path[0] = [str(path)], str(path.parent)
    try:
        module = importlib.import_module(path.stem)
    except ModuleNotFoundError as error:
        package = (error.name or "").partition(".")[0]
        optional = {need.partition(".")[0] for _, _, row in needs.rows() for need in row}
        if package == "coord":
            raise unittest.SkipTest(NO_BUILD) from None
        if package == "_cffi_backend" or f"python:{package}" in optional:
            raise unittest.SkipTest(f"{sys.executable} lacks the module {error.name}") from None
        raise
    return [runner.name_of(test) for test in runner.tests_in(unittest.defaultTestLoader.loadTestsFromModule(module))]


class Program(pytest.File):
    def collect(self) -> Iterator[pytest.Item | pytest.Collector]:
        try:
            self.tests = self.list_in_child()
        except unittest.SkipTest as reason:
            whole = Case.from_parent(self, name="all")
            whole.add_marker(pytest.mark.skip(reason=str(reason)))
            yield whole
            return
        for name in dict.fromkeys(test.partition(".")[0] for test in self.tests):
            yield Suite.from_parent(self, name=name)

    def list_in_child(self) -> list[str]:
        if not os.access(self.path, os.X_OK):
            raise unittest.SkipTest("it is not executable; a script in its folder runs it")
        if os.environ["COORD_TEST_TIER"] == "first" and (lack := needs.lack(self.path)):
            raise unittest.SkipTest(lack)
        with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as child:
            return child.submit(list_tests, self.path).result()

    @functools.cached_property
    def outcomes(self) -> dict[str, list[str]]:
        """Runs the selected tests in one process, so that they share their fixtures. See runner.outcome_of."""
        if "COORD_BIN" not in os.environ:
            pytest.exit(NO_BUILD, pytest.ExitCode.USAGE_ERROR)
        names = [item.test for item in self.session.items if isinstance(item, Case) and item.program is self]
        seconds_max = "1800" if os.environ.get("COORD_TEST_FULL") == "1" else "600"
        with tempfile.NamedTemporaryFile() as report:
            command = [str(ROOT / "tests/runner/ctest/supervise"), seconds_max, str(self.path), *names]
            status = subprocess.call(command, cwd=ROOT, env={**os.environ, runner.REPORT: report.name})
            reported = json.loads(report.read() or "{}")
        if status != 0 and all(verdict != "failed" for verdict, _ in reported.values()):
            reported = {}  # it crashed, hung or left a process behind
        unknown = ["failed", f"{self.path.name} ended with status {status}; its first test shows the output"]
        return {name: reported.get(name, unknown) for name in names}


class Suite(pytest.Collector):
    def collect(self) -> Iterator["Case"]:
        for suite, _, name in (test.partition(".") for test in self.getparent(Program).tests):
            if suite == self.name:
                yield Case.from_parent(self, name=name)


class Case(pytest.Item):
    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.program, self.test = self.getparent(Program), f"{self.parent.name}.{self.name}"

    def runtest(self) -> None:
        verdict, text = self.program.outcomes[self.test]
        if verdict == "skipped":
            pytest.skip(f"{self.nodeid}: {text}")
        if verdict != "passed":
            pytest.fail(text, pytrace=False)

    def reportinfo(self) -> tuple[pathlib.Path, int, str]:
        return self.path, 0, self.test
