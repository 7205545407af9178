#!/usr/bin/env python3
"""A lease is safe if either clock of a machine is right. A preloaded library makes the other one wrong."""

import os
import signal
import struct
import time
import unittest
import urllib.request
from unittest import mock

from support import cell
from guarded import Command, now_ns


def slewed(rate, raw=1):
    """For the processes that start meanwhile."""
    return mock.patch.dict(os.environ, COORD_FAILING_SLEW=str(rate), COORD_FAILING_RAW=str(raw),
                           ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0",
                           LD_PRELOAD=os.path.join(cell.HELPERS, "failing-slew.so"))


class Slew(unittest.TestCase):
    def test_a_fast_server_ends_no_session_early(self):
        with slewed(2):
            self.cell = self.enterContext(cell.Cell(members=1, options=cell.STEADY))
        self.assert_no_session_ends_early()

    def test_a_fast_raw_clock_ends_no_session_early_and_is_reported(self):
        address = f"127.0.0.1:{cell.free_ports(1)}"
        with slewed(1, raw=2):
            self.cell = self.enterContext(cell.Cell(members=1, options=(*cell.STEADY, "--metrics-listen", address)))
        self.assert_no_session_ends_early()
        with open(self.cell.servers[0].log, encoding="utf-8") as log:
            cell.until(lambda: "clock-rates-differ" in log.read(), 30, "the log names the clock")
        with slewed(1, raw=0.9):
            findings = self.cell.ctl("doctor").stdout
        self.assertRegex(findings, r"raw clock of member 1 runs \S+ % faster")
        self.assertRegex(findings, r"raw clock of this machine runs \S+ % slower")
        with urllib.request.urlopen(f"http://{address}/metrics") as page:
            ratio, = (line.split()[1] for line in page if line.startswith(b"coord_clock_skew_ratio"))
        self.assertAlmostEqual(float(ratio), 1, delta=0.2)

    def test_doctor_reports_the_clock_of_a_member_that_answers_before_the_leader(self):
        with slewed(1, raw=1.1):
            self.cell = self.enterContext(cell.Cell(members=3, options=cell.STEADY))
        cell.until(lambda: all("clock-rates-differ" in server.said() for server in self.cell.servers), 30,
                   "each log names the clock")
        findings = self.cell.ctl("--endpoints", self.cell.followers()[0].address, "doctor").stdout
        for member in 1, 2, 3:
            self.assertIn(f"raw clock of member {member} runs", findings)

    def assert_no_session_ends_early(self):
        began = time.monotonic()
        with self.cell.begin("lock", "--ttl", "3s", "/fast") as holder:
            holder.line()
            holder.signal(signal.SIGSTOP)
            self.cell.ok("lock", "--wait", "20s", "/fast", "--", "true")
        self.assertGreater(time.monotonic() - began, 3)

    def test_a_slow_holder_gives_its_guardian_no_time_beyond_the_lease(self):
        """The guardian is stopped, and the test reads its orders (struct guard_order)."""
        rate, ttl_s = 0.9, 20
        self.cell = self.enterContext(cell.Cell(members=1, options=cell.STEADY))
        with slewed(rate):
            c = Command(self, "/slow", "one", options=("--ttl", f"{ttl_s}s"))
        self.cell.servers[0].pause()
        self.addCleanup(self.cell.servers[0].resume)
        lease_end_ns = now_ns() + ttl_s * 1e9
        cell.processes.pause(c.guardian)
        self.addCleanup(os.kill, c.guardian, signal.SIGKILL)
        with open(f"/proc/{c.guardian}/cmdline", encoding="utf-8") as words:
            orders = words.read().split("\0")[2]
        with open(f"/proc/{c.guardian}/fd/{orders}", "rb") as pipe:
            *deadlines_ns, _ = struct.unpack("<4q", pipe.read(32))
        self.assertLess(max(deadlines_ns) / rate, lease_end_ns)

    def test_a_slow_holder_gives_up_when_its_lease_ends(self):
        ttl_s = cell.sized(3, 12)
        self.cell = self.enterContext(cell.Cell(members=1, options=cell.STEADY))
        with slewed(0.9), self.cell.begin("lock", "--ttl", f"{ttl_s}s", "/slow") as holder:
            holder.line()
            self.cell.servers[0].pause()
            self.addCleanup(self.cell.servers[0].resume)
            began = time.monotonic()
            while not holder.complained() and time.monotonic() < began + cell.deadline(ttl_s):
                time.sleep(0.005)
            cell.measured("a holder with a slow clock reports its loss after the end of its lease, s", time.monotonic() - began - ttl_s)
            self.assertRegex(holder.complained(), "did not renew our lease in time: .*(leader|answer)")


if __name__ == "__main__":
    cell.main()
