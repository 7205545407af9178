#!/usr/bin/python3
"""Processes, threads and tasks contend while leaders are killed and tasks are cancelled."""

import collections
import json
import pathlib
import subprocess
import sys
import unittest

from support import cell, package

PROCESSES, THREADS, TASKS = cell.sized((3, 6, 40), (50, 50, 1000))
KILLS, GRANTS_BETWEEN = cell.sized((2, 50), (5, 600))


class Contention(unittest.TestCase):
    def test_the_limits_hold_and_nothing_is_left(self):
        own = self.enterContext(cell.Cell(cell.sized(3, 5)))
        kinds = [("threads", 1)] * PROCESSES + [("threads", THREADS), ("tasks", TASKS)]
        programs = [self.enterContext(cell.Running(
            [sys.executable, cell.HERE + "/contenders.py", own.top, str(seed), kind, str(count)],
            stdin=subprocess.PIPE, env=package.environment(own)))
            for seed, (kind, count) in enumerate(kinds)]
        for program in programs:
            program.line(0, 60)

        def await_grants():
            def grants():
                return int(counter.read_text() or 0) if counter.exists() else 0
            counter = pathlib.Path(own.top, "grants")
            wanted = grants() + GRANTS_BETWEEN
            cell.until(lambda: grants() >= wanted, 60, "locks are granted")

        for _ in range(KILLS):
            await_grants()
            own.leader().kill()
            await_grants()
            own.start()
        for program in programs:
            program.process.stdin.close()
        numbers = collections.Counter()
        for program in programs:
            numbers.update(json.loads(program.line(1, 120)))
            self.assertEqual(program.complained(), "")
        print(dict(numbers))
        seen = {"a 1", "b 1", "permits 1", "cancelled"}  # a name, and how many were inside
        self.assertEqual(set(numbers) - {"permits 2", "permits 3"}, seen)
        cell.until(lambda: not own.json("locks")["locks"], 10, "nothing is held or waited for")
        self.assertTrue(all(program.process.poll() is None for program in programs))


if __name__ == "__main__":
    cell.main()
