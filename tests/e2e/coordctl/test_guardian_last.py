#!/usr/bin/env python3
"""When a command counts as ended: not before all of it is dead, and as soon as it is. Here are
those that no signal ends, that nobody reaps, and that went elsewhere."""

import ctypes
import fcntl
import os
import signal
import struct
import subprocess
import sys
import unittest

from support import cell
from support.processes import children
from guarded import LONG, WORKER, WithCell

# Leaves its group, as daemons do, after it has started a helper there; and reaps nobody.
DAEMON = """
import os, subprocess, time
helper = subprocess.Popen(["sleep", "1000"])
os.setsid()
print(os.getpid(), helper.pid, flush=True)
time.sleep(300)
"""


class Tracer:
    """Keeps a process from dying altogether: it stops in its exit, whatever ended it."""

    SEIZE, CONTINUE, STOP_IN_EXIT, ALL = 0x4206, 7, 0x40, 0x40000000

    def __init__(self, pid):
        self.pid = pid
        self.libc = ctypes.CDLL(None)
        self.libc.ptrace.argtypes = [ctypes.c_long, ctypes.c_long, ctypes.c_void_p,
                                     ctypes.c_void_p]
        if self.libc.ptrace(self.SEIZE, pid, None, self.STOP_IN_EXIT) != 0:
            raise unittest.SkipTest("no process may be traced here")

    def is_in_exit(self):
        return cell.state_of(self.pid) == "t"

    def let_it_die(self):
        os.waitpid(self.pid, self.ALL)
        self.libc.ptrace(self.CONTINUE, self.pid, None, None)
        os.waitpid(self.pid, self.ALL)


class Last(WithCell):
    def test_the_lock_is_released_when_all_are_dead_though_nobody_reaps_them(self):
        """CMD ends; of its group a helper is left, which dies, but whose parent has left the
        group and does not ask how it ended."""
        with self.cell.begin("lock", "/last/zombie", "--", "sh", "-c",
                             '"$0" -c "$1" & cat; exit 5', sys.executable, DAEMON,
                             stdin=subprocess.PIPE) as running:
            daemon, helper = (int(word) for word in running.line(0).split())
            self.addCleanup(os.kill, daemon, signal.SIGKILL)
            running.process.stdin.close()
            self.assertEqual(running.wait(10), 5)
            self.assertEqual(cell.state_of(helper), "Z")
        self.cell.ok("lock", "--try", "/last/zombie", "--", "true")

    def test_a_full_standard_error_does_not_delay_the_release(self):
        unread, full = os.pipe()
        self.addCleanup(os.close, unread)
        self.addCleanup(os.close, full)
        os.write(full, bytes(fcntl.fcntl(full, fcntl.F_GETPIPE_SZ)))
        holder = self.enterContext(cell.spawn(
            [cell.COORDCTL, "lock", *LONG, "/last/full", "--", "sh", "-c", "echo; exec sleep 1000"],
            env=self.cell.environment(), stdout=subprocess.PIPE, stderr=full))
        self.addCleanup(holder.kill)
        holder.stdout.readline()
        guardian, = children(holder.pid)
        os.kill(guardian, signal.SIGKILL)
        self.cell.ok("lock", "--wait", "20s", "/last/full", "--", "true")

    def test_what_does_not_die_holds_the_lock(self):
        """The guardian is killed, and one of the group does not end of a KILL."""
        with self.cell.begin("lock", *LONG, "/last/stays", "--", "sh", "-c",
                             "sleep 1000 & echo $!; wait") as running:
            tracer = Tracer(int(running.line(0)))
            guardian, = children(running.process.pid)
            os.kill(guardian, signal.SIGKILL)
            cell.until(tracer.is_in_exit, 10, "it is killed, and does not end")
            done = self.cell.ctl("lock", "--wait", "2s", "/last/stays", "--", "true")
            self.assertEqual(done.returncode, 75)
            tracer.let_it_die()
            self.assertEqual(running.wait(10), 76)
        self.cell.ok("lock", "--try", "/last/stays", "--", "true")

    def test_a_command_that_left_its_own_group_is_told_to_end(self):
        script = "import os, time; os.setpgid(0, os.getppid()); print('away', flush=True);" \
                 "time.sleep(300)"
        with self.cell.begin("lock", "/last/away", "--", sys.executable, "-c", script) as running:
            running.line(0)
            running.signal(signal.SIGTERM)
            self.assertEqual(running.wait(10), 128 + signal.SIGTERM)

    def test_a_contained_command_with_its_own_group_is_told_to_end(self):
        """timeout(1) and interactive shells start a process group of their own."""
        script = "import os, time; os.setpgid(0, 0); print(os.getppid(), flush=True);" \
                 "time.sleep(300)"
        with self.cell.begin("lock", "--contain", "/last/contained", "--", sys.executable, "-c",
                             script) as running:
            if int(running.line(0)) != 1:
                self.skipTest("no PID namespace to be had")
            running.signal(signal.SIGTERM)
            self.assertEqual(running.wait(10), 128 + signal.SIGTERM)

    def test_a_command_within_a_command_ends_before_the_outer_lock_passes_on(self):
        """Though its own guardian is stopped."""
        trace = os.path.join(self.cell.top, "nested")
        with self.cell.begin("lock", *LONG, "/last/outer", "--", cell.COORDCTL, "lock", "--ttl",
                             "60s", "/last/inner", "--", sys.executable, "-c", WORKER, "one-deaf",
                             "60", trace) as running:
            cell.until(lambda: os.path.exists(trace) and os.path.getsize(trace), 15, "it runs")
            outer, = children(running.process.pid)
            coordctl, = children(outer)
            inner, = children(coordctl)
            os.kill(inner, signal.SIGSTOP)
            os.kill(coordctl, signal.SIGKILL)
            granted = self.cell.ok("lock", "--wait", "30s", "/last/outer", "--", sys.executable, "-c",
                                   "import time; print(time.clock_gettime_ns(time.CLOCK_BOOTTIME))")
            with open(trace, encoding="ascii") as file:
                last_ns = int(file.read().split("\n")[-2].split()[1])
            self.assertLess(last_ns, int(granted))
            self.assertFalse(cell.is_alive(inner))

    def test_nested_commands_end_in_order_inside_a_contained_command(self):
        """There /proc shows other pids than getpid and kill use. The shell outlives the middle
        coordctl, so that the end of the namespace does not kill the innermost command."""
        with self.cell.begin("lock", "--contain", "--ttl", "60s", "/last/around", "--", "sh", "-c",
                             'echo $PPID; "$@"; echo $?; exec sleep 1000', "sh",
                             cell.COORDCTL, "lock", "--ttl", "60s", "/last/middle", "--",
                             cell.COORDCTL, "lock", "--ttl", "60s", "/last/innermost", "--",
                             "sh", "-c", "echo runs; exec sleep 1000") as running:
            if int(running.line(0)) != 1:
                self.skipTest("no PID namespace to be had")
            self.assertEqual(running.line(1), "runs")
            chain = [running.process.pid]
            while below := children(chain[-1]):
                chain += below
            coordctl, guardian, command = chain[-3:]
            os.kill(guardian, signal.SIGSTOP)
            os.kill(coordctl, signal.SIGKILL)
            self.cell.ok("lock", "--wait", "25s", "/last/middle", "--", "true", seconds=40)
            self.assertFalse(cell.is_alive(command))
            running.signal(signal.SIGTERM)
            self.assertEqual(running.wait(10), 128 + signal.SIGTERM)


class GuardianAlone(unittest.TestCase):
    def expect_refusal(self, orders, **how):
        done = subprocess.run([cell.COORDCTL, "--guard", str(orders), "1", "", "echo", "ran"],
                              check=False, capture_output=True, timeout=cell.deadline(30), **how)
        self.assertEqual((done.returncode, done.stdout), (126, b""))
        self.assertIn(b"--guard is for internal use", done.stderr)

    def test_orders_that_a_caller_of_sudo_could_supply_are_refused(self):
        orders, pipe = os.pipe()
        file = os.memfd_create("orders")
        for fd in (orders, pipe, file):
            self.addCleanup(os.close, fd)
        order = struct.pack("<4q", *3 * [2**62], 0)
        os.write(pipe, order)
        os.pwrite(file, order, 0)
        self.expect_refusal(0, stdin=orders)
        self.expect_refusal(file, pass_fds=(file,))
        self.expect_refusal(99)
        try:
            os.fchown(orders, os.geteuid() + 1, -1)
        except OSError:
            return  # only root can make another user's pipe
        self.expect_refusal(orders, pass_fds=(orders,))

    def test_nothing_runs_before_coordctl_can_know_of_it(self):
        """Else, if the guardian died then, nobody would end the rest of the command's group."""
        orders, pipe = os.pipe2(os.O_CLOEXEC)
        report, report_in = os.pipe2(os.O_CLOEXEC)
        self.addCleanup(os.close, pipe)
        self.addCleanup(os.close, report)
        os.set_blocking(report_in, False)
        filled = 0
        try:
            while True:
                filled += os.write(report_in, bytes(4096))
        except BlockingIOError:
            os.set_blocking(report_in, True)
        os.write(pipe, struct.pack("<4q", *3 * [2**62], 0))
        guardian = subprocess.Popen(
            [cell.COORDCTL, "--guard", str(orders), str(report_in), "", "echo", "ran"],
            pass_fds=(orders, report_in), start_new_session=True, stdout=subprocess.PIPE)
        self.addCleanup(guardian.stdout.close)
        self.addCleanup(guardian.wait)
        self.addCleanup(guardian.kill)
        os.close(orders)
        os.close(report_in)
        command, = cell.until(lambda: children(guardian.pid), 10, "it has a child")
        with self.assertRaises(subprocess.TimeoutExpired):
            guardian.wait(1)
        with open(f"/proc/{command}/cmdline", encoding="ascii") as file:
            self.assertIn("--guard", file.read())  # not yet what it will be
        while filled > 0:
            filled -= len(os.read(report, filled))
        self.assertEqual(struct.unpack("<i", os.read(report, 4)), (command,))
        self.assertEqual(guardian.stdout.read(), b"ran\n")

    def test_the_command_does_not_start_after_its_holder_died(self):
        """A missing program shows an attempt to start it as a report of ENOENT."""
        for _ in range(5):
            orders, pipe = os.pipe2(os.O_CLOEXEC)
            os.write(pipe, struct.pack("<4q", *3 * [2**62], 0) * 2000)  # they take time to read
            os.close(pipe)
            done = subprocess.run(
                [cell.COORDCTL, "--guard", str(orders), "1", "", "/no/such/program"], check=False,
                pass_fds=(orders,), stdout=subprocess.PIPE, timeout=cell.deadline(30))
            os.close(orders)
            killed = 128 + signal.SIGKILL
            self.assertEqual(done.returncode, killed)
            self.assertEqual(done.stdout[4:], struct.pack("<2i", -1, -100 - killed))


if __name__ == "__main__":
    cell.main()
