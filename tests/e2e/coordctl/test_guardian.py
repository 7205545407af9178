#!/usr/bin/env python3
"""A command under a lock is dead before the next holder is granted it, whatever
becomes of coordctl, of its guardian and of the way to the cell.

The command writes the time (CLOCK_BOOTTIME, which is one for all processes) every
10 ms; the next holder's command begins with doing so once. Last life and first
life are compared. When it died is printed, as seconds after the blow. A guardian
alone, with orders from here, shows how far from the ordered times it is."""

import fcntl
import os
import signal
import struct
import subprocess
import sys
import tempfile
import termios
import time
import unittest

from support import cell
from guarded import LONG, TTL_S, WORKER, Command, WithCell, now_ns

AT_ONCE_S = 4


class LosingOneself(WithCell):
    """coordctl or the guardian go, the cell stays."""

    def test_the_guardian_is_in_a_session_of_its_own_and_the_command_in_a_group(self):
        c = Command(self, "/shape", "one")
        self.assertEqual(os.getsid(c.guardian), c.guardian)
        self.assertEqual(os.getsid(c.child), c.guardian)
        self.assertEqual(os.getpgid(c.child), c.child)
        # Nothing of ours is open in the command.
        targets = [os.readlink(f"/proc/{c.child}/fd/{fd}") for fd in
                   os.listdir(f"/proc/{c.child}/fd")]
        self.assertEqual([t for t in targets if t.startswith(("pipe", "socket", "anon"))], [])

    def test_killed_coordctl(self):
        c = Command(self, "/killed", "one", "two-deaf", options=LONG)
        began = now_ns()
        c.running.signal(signal.SIGKILL)
        self.at_most_after(c.check_order(began), began, AT_ONCE_S)

    def test_stopped_coordctl(self):
        c = Command(self, "/stopped", "one-deaf", "two-deaf")
        began = now_ns()
        c.running.signal(signal.SIGSTOP)
        self.at_most_after(c.check_order(began), began, TTL_S)
        c.running.signal(signal.SIGCONT)
        self.assertEqual(c.running.wait(), 76)
        self.assertIn("lost", c.running.complained())

    def test_stopped_coordctl_asks_the_command_first(self):
        with self.cell.begin("lock", "--ttl", f"{TTL_S}s", "/asked", "--", "sh", "-c",
                             "trap 'echo asked; exit' TERM; echo up; while :; do sleep 0.02; done"
                             ) as running:
            running.line(0)
            running.signal(signal.SIGSTOP)
            self.assertEqual(running.line(1), "asked")
            running.signal(signal.SIGCONT)
            self.assertEqual(running.wait(), 76)

    def test_stopped_guardian_is_killed_by_the_timer(self):
        c = Command(self, "/guardian-stopped", "one-deaf", "two-deaf")
        began = now_ns()
        os.kill(c.guardian, signal.SIGSTOP)
        # Coordctl goes on and renews the session: it releases when all are dead.
        self.assertEqual(c.running.wait(), 76)
        self.at_most_after(c.check_order(began), began, TTL_S)
        self.assertEqual(cell.state_of(c.guardian), "gone")

    def test_stopped_guardian_and_stopped_coordctl(self):
        c = Command(self, "/both-stopped", "one-deaf", "two-deaf")
        began = now_ns()
        os.kill(c.guardian, signal.SIGSTOP)
        c.running.signal(signal.SIGSTOP)
        self.at_most_after(c.check_order(began), began, TTL_S)

    def test_killed_guardian(self):
        c = Command(self, "/guardian-killed", "one", "two-deaf", options=LONG)
        began = now_ns()
        os.kill(c.guardian, signal.SIGKILL)
        self.assertEqual(c.running.wait(), 76)
        self.at_most_after(c.check_order(began), began, AT_ONCE_S)

    def test_both_killed(self):
        c = Command(self, "/both-killed", "one-deaf", "two-deaf", options=LONG)
        began = now_ns()
        c.running.signal(signal.SIGSTOP)  # so that it cannot do anything between the two
        os.kill(c.guardian, signal.SIGKILL)
        c.running.signal(signal.SIGKILL)
        self.at_most_after(c.check_order(began), began, AT_ONCE_S)

    def test_both_stopped_after_an_exec_from_a_thread(self):
        c = Command(self, "/thread-exec", "one-deaf-exec")
        began = now_ns()
        os.kill(c.guardian, signal.SIGSTOP)
        c.running.signal(signal.SIGSTOP)
        self.at_most_after(c.check_order(began), began, TTL_S)

    def test_both_killed_with_a_namespace(self):
        c = Command(self, "/contained", "one-deaf", "two-deaf", "three-away",
                    options=["--contain", *LONG])
        if "no PID namespace" in c.running.complained() or not self._contained(c):
            self.skipTest("no PID namespace to be had")
        began = now_ns()
        c.running.signal(signal.SIGSTOP)
        os.kill(c.guardian, signal.SIGKILL)
        c.running.signal(signal.SIGKILL)
        self.at_most_after(c.check_order(began), began, AT_ONCE_S)

    @staticmethod
    def _contained(c):
        return os.readlink(f"/proc/{c.child}/ns/pid") != os.readlink("/proc/self/ns/pid")


class LosingTheCell(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell())

    def test_cut_off_from_the_cell(self):
        plain = Command(self, "/cut", "one", "two")
        deaf = Command(self, "/cut-deaf", "one-deaf", "two-deaf")
        quiet = Command(self, "/cut-contained", "one-deaf", "two-away", options=["--contain"])
        began = now_ns()
        for server in self.cell.servers:
            server.pause()
        for c in (plain, deaf, quiet):
            self.assertEqual(c.running.wait(), 76)
            self.assertIn("lost", c.running.complained())
        for server in self.cell.servers:
            server.resume()
        for c in (plain, deaf, quiet):
            last = c.check_order(began)
            self.assertLess((last - began) / 1e9, TTL_S)


class GuardianAlone(unittest.TestCase):
    """Orders as coordctl writes them (struct guard_order)."""

    LATE_MS = 1500  # of a busy machine; what is measured is printed

    def begin(self, *term_kill_end_ms, name="one-deaf"):
        orders, self.pipe = os.pipe2(os.O_CLOEXEC | os.O_NONBLOCK)
        report, report_in = os.pipe2(os.O_CLOEXEC)
        self.addCleanup(os.close, report)
        self.trace = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "trace")
        self.began = now_ns()
        self.order(60000, 60000, 60000)
        self.guardian = subprocess.Popen(
            [cell.COORDCTL, "--guard", str(orders), str(report_in), "", sys.executable, "-c",
             WORKER, name, "60", self.trace], pass_fds=(orders, report_in), start_new_session=True,
            stderr=subprocess.DEVNULL)
        self.addCleanup(self.guardian.wait)
        self.addCleanup(self.guardian.kill)
        os.close(orders)
        os.close(report_in)
        self.child, = struct.unpack("<i", os.read(report, 4))
        cell.until(lambda: os.path.exists(self.trace) and os.path.getsize(self.trace), 20,
                   "it runs")
        self.began = now_ns()
        self.order(*term_kill_end_ms)

    def order(self, *term_kill_end_ms, number=0):
        os.write(self.pipe, struct.pack("<4q", *(self.began + ms * 10**6
                                                 for ms in term_kill_end_ms), number))

    def stop_when_it_has_its_order(self):
        def waits():
            unread = fcntl.ioctl(self.pipe, termios.FIONREAD, b"\0\0\0\0")
            return unread == b"\0\0\0\0" and cell.state_of(self.guardian.pid) == "S"
        cell.until(waits, 5, "it took the order")
        self.guardian.send_signal(signal.SIGSTOP)

    def died_at(self, due_ms, what):
        end = time.monotonic() + cell.deadline(10)
        while cell.is_alive(self.child) and time.monotonic() < end:
            time.sleep(0.005)
        late_ms = (now_ns() - self.began) / 1e6 - due_ms
        print(f"{what}: {late_ms:+.1f} ms", file=sys.stderr)
        self.assertGreater(late_ms, -1)
        self.assertLess(late_ms, self.LATE_MS)

    def close_pipe(self):
        os.close(self.pipe)

    def test_term_at_its_time(self):
        self.begin(1000, 4000, 5000, name="one")
        self.addCleanup(self.close_pipe)
        self.died_at(1000, "TERM")
        self.assertEqual(self.guardian.wait(cell.deadline(10)), 128 + signal.SIGTERM)

    def test_kill_at_its_time(self):
        self.begin(800, 1200, 4000)
        self.addCleanup(self.close_pipe)
        self.died_at(1200, "KILL")
        self.assertEqual(self.guardian.wait(cell.deadline(10)), 128 + signal.SIGKILL)

    def test_the_kernel_ends_a_stopped_guardian_at_its_time(self):
        self.begin(3000, 3500, 4000)
        self.addCleanup(self.close_pipe)
        self.stop_when_it_has_its_order()
        self.died_at(4000, "KILL by the kernel's timer")
        self.assertEqual(self.guardian.wait(cell.deadline(10)), -signal.SIGKILL)

    def test_the_end_of_the_pipe_kills_at_once(self):
        self.begin(50000, 50000, 50000)
        ended_ms = (now_ns() - self.began) / 1e6
        self.close_pipe()
        self.died_at(ended_ms, "KILL by the end of the pipe")

    def test_orders_prolong_until_it_is_lost(self):
        self.begin(2000, 2800, 5000)
        self.addCleanup(self.close_pipe)
        self.order(3000, 4800, 6000)
        cell.until(lambda: now_ns() > self.began + 3100 * 10**6 and
                   cell.state_of(self.guardian.pid) == "S", 5, "the guardian has sent TERM")
        self.order(9000, 9000, 9000)
        self.died_at(4800, "KILL, prolonged once")

    def test_signals_are_passed_on(self):
        self.begin(9000, 9000, 9000, name="one")
        self.addCleanup(self.close_pipe)
        self.order(9000, 9000, 9000, number=signal.SIGINT)
        self.assertEqual(self.guardian.wait(cell.deadline(5)), 128 + signal.SIGINT)

    def test_a_time_that_is_past_already(self):
        orders, self.pipe = os.pipe2(os.O_CLOEXEC)
        self.began = now_ns()
        self.order(-3, -2, -1)
        guardian = subprocess.run([cell.COORDCTL, "--guard", str(orders), "1", "", "echo", "ran"],
                                  pass_fds=(orders,), stdout=subprocess.PIPE, timeout=cell.deadline(10))
        self.assertEqual((guardian.returncode, guardian.stdout), (-signal.SIGKILL, b""))
        os.close(orders)
        self.close_pipe()


if __name__ == "__main__":
    cell.main()
