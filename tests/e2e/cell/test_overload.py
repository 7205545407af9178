#!/usr/bin/env python3
"""A cell that is asked for far more than it can bear, for a while by a leader whose
followers stand still: then it can bear nothing. It sheds, and says so; what it took is
answered; memory is bounded; and nobody's session or lock is lost. Who does one thing after
the other only has to wait."""

import os
import subprocess
import time
import unittest

from support import cell

OVERLOAD = os.path.join(cell.HELPERS, "overload")
SESSIONS = cell.sized(32, 100)  # each with 1,024 calls under way
SECONDS = 5
IDLE = 100
SERVER_KIB_MAX = 256 * 1024  # resident; 20 MiB without load
OUTAGE_S = 2  # a third of the leases; a longer one may put the holder in jeopardy
PATIENT = {"OK", "THROTTLED"}
HASTY = PATIENT | {"TIMEOUT", "MAYBE_APPLIED"}


def rss_kib(pid):
    with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmRSS:"))


class Overload(unittest.TestCase):
    def setUp(self):
        # Who leads is not what this is about.
        self.cell = self.enterContext(cell.Cell(options=cell.STEADY))
        self.most_kib = 0

    def begin(self, *arguments, nice=0, **options):
        running = self.enterContext(cell.Running(["nice", "-n", str(nice), OVERLOAD, *arguments],
                                                 env=self.cell.environment(), **options))
        self.assertEqual(running.line(0, 60), "ready")
        return running

    def watch_memory(self):
        self.most_kib = max(self.most_kib, *(rss_kib(s.pid) for s in self.cell.servers))

    def counted(self, running):
        self.assertEqual(running.process.returncode, 0, running.said() + running.complained())
        print(" ".join(running.lines()))
        pairs = [line.split() for line in running.lines() if " " in line]
        return {name: int(value) for name, value in pairs}

    def reign(self):
        return max(member["ballot"] or 0 for member in self.cell.json("status")["members"])

    def outcomes(self, counted, who):
        return {name.partition("_")[2] for name in counted if name.startswith(who)}

    def stand_still(self, load):
        """No majority, until the load has felt it."""
        def throttled():
            self.watch_memory()
            return "throttled" in load.lines()
        followers = self.cell.followers()[:3]
        for server in followers:
            server.pause()
        try:
            cell.until(throttled, 20, "a call is told THROTTLED")
        finally:
            for server in followers:
                server.resume()

    def end(self, load):
        def ended():
            self.watch_memory()
            return load.process.poll() is not None
        cell.until(ended, 60, "every call is answered")

    def test_it_sheds_and_loses_nothing(self):
        reign = self.reign()
        living = self.begin("live", str(IDLE), stdin=subprocess.PIPE)
        # Clients are elsewhere, mostly: they are not to take the servers' processors.
        load = self.begin("load", str(SESSIONS), str(SECONDS), nice=cell.sized(0, 10))
        began = time.monotonic()
        self.stand_still(load)
        outage_s = time.monotonic() - began
        self.end(load)
        living.process.stdin.close()
        living.process.wait(cell.deadline(20))
        loaded, lived = self.counted(load), self.counted(living)
        print("rss_most_kib", self.most_kib, "outage_s", round(outage_s, 1))

        self.assertGreater(loaded["patient_OK"], 0)
        if self.reign() == reign:  # else nobody may know of some
            self.assertLessEqual(self.outcomes(loaded, "patient"), PATIENT)
        self.assertLessEqual(self.outcomes(loaded, "hasty"), HASTY)
        self.assertEqual((loaded["expired"], lived["expired"]), (0, 0))
        if outage_s < OUTAGE_S or cell.FULL:
            self.assertEqual(lived["lost"], 0)
        self.assertGreater(lived["tries"], 0)
        cell.measured("five calls of a bystander during an overload, ms", lived["longest_ms"])
        self.assertLess(self.most_kib, SERVER_KIB_MAX)
        for server in self.cell.servers:
            self.assertTrue(server.is_running())
        self.cell.wait_agree()


if __name__ == "__main__":
    cell.main()
