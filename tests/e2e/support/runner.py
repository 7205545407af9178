"""Runs the unittest cases of one file, and reports them in the form that tests/run reads:

    passed: FILE.TEST
    skipped: CLASS.TEST: REASON
    N passed, N failed, N skipped

Besides unittest's arguments, it takes `--without WORD`, which leaves out the tests whose CLASS.TEST contains the word.
"""

import argparse
import inspect
import json
import os
import sys
import time
import unittest
from collections.abc import Iterator
from typing import Any, NoReturn, cast

REPORT = "COORD_TEST_REPORT"  # names a file that gets each test's outcome as JSON, for tests/conftest.py


def tests_in(suite: Any) -> Iterator[unittest.TestCase]:
    for test in suite:
        yield from tests_in(test) if isinstance(test, unittest.TestSuite) else [test]


def name_of(test: unittest.TestCase) -> str:
    """Returns CLASS.TEST."""
    return f"{type(test).__name__}.{test._testMethodName}"


class _Result(unittest.TextTestResult):
    """Logs the elapsed time of each test, and the CPU time of the processes it has reaped."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.passed: list[str] = []
        self.passed_ids: set[str] = set()

    def startTest(self, test: unittest.TestCase) -> None:
        self.began = time.monotonic(), sum(os.times()[:4])
        super().startTest(test)

    def stopTest(self, test: unittest.TestCase) -> None:
        super().stopTest(test)
        print(f"  {time.monotonic() - self.began[0]:.1f} s, "
              f"{sum(os.times()[:4]) - self.began[1]:.1f} s CPU: {test.id()}", file=sys.stderr)

    def addSuccess(self, test: unittest.TestCase) -> None:
        """Names the test as tests/runner/promises.txt does: by the file that defines it."""
        super().addSuccess(test)
        self.passed_ids.add(test.id())
        name = test.id().rpartition(".")[2]
        owner = next(kind for kind in type(test).__mro__ if name in vars(kind))
        self.passed.append(f"{os.path.basename(inspect.getfile(owner)).removesuffix('.py')}.{name}")


def outcome_of(test_id: str, result: _Result) -> tuple[str, str]:
    """Returns "passed", "failed" or "skipped", and the reason. It includes the subtests and the test's fixtures."""
    fixtures = f"Class ({test_id.rpartition('.')[0]})", f"Module ({test_id.partition('.')[0]})"

    def texts(entries: list[tuple[unittest.TestCase, str]]) -> list[str]:
        return [text for test, text in entries if test.id().split()[0] == test_id or test.id().endswith(fixtures)]

    if failures := texts(result.failures + result.errors):
        return "failed", "\n".join(failures)
    if test_id in result.passed_ids:
        return "passed", ""
    reasons = texts(result.skipped)
    return ("skipped", reasons[0]) if reasons else ("failed", "the test has no result")


def _lack(test: unittest.TestCase) -> str:
    """Returns why the first tier skips the test, or "". In the other tiers a missing package is a failure."""
    if os.environ.get("COORD_TEST_TIER") != "first":
        return ""
    from support import needs  # the copy of this file in build/compat lacks that module
    return needs.lack(sys.argv[0], name_of(test))


def main(skip: str = "") -> NoReturn:
    """With a reason in `skip`, no test runs, and each counts as skipped."""
    report = os.environ.pop(REPORT, None)
    ids: dict[str, str] = {}
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--without", action="append", default=[])
    options, arguments = parser.parse_known_args()

    class Runner(unittest.TextTestRunner):
        def run(self, test: Any) -> Any:
            chosen = [each for each in tests_in(test) if not any(word in name_of(each) for word in options.without)]
            ids.update((name_of(each), each.id()) for each in chosen)
            skipped = {each: reason for each in chosen if (reason := skip or _lack(each))}
            ready = unittest.TestSuite(each for each in chosen if each not in skipped)
            test._tests.clear()  # a suite frees each test after its run, unless another suite still has it
            result = super().run(ready)
            result.skipped += skipped.items()
            return result

    runner = Runner(verbosity=2, resultclass=_Result)
    result = cast(_Result, unittest.main(argv=[sys.argv[0], *arguments], exit=False, testRunner=runner).result)
    if report:
        with open(report, "w", encoding="utf-8") as file:
            json.dump({name: outcome_of(test_id, result) for name, test_id in ids.items()}, file)
    failed = len(result.failures) + len(result.errors) + len(result.unexpectedSuccesses)
    for name in result.passed:
        print("passed:", name)
    for test, reason in result.skipped:
        print(f"skipped: {test.id().replace('__main__.', '')}:", *reason.split())
    print(f"{len(result.passed)} passed, {failed} failed, {len(result.skipped)} skipped")
    sys.exit(0 if failed == 0 and (result.passed or result.skipped) else 1)
