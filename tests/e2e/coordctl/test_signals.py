#!/usr/bin/env python3
"""Signals and orphans of the commands that coordctl runs."""

import os
import shlex
import signal
import sys
import unittest

from support import cell

# Prints the number of each signal that it receives.
REPORTER = """
import signal
signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
print("up", flush=True)
while (info := signal.sigtimedwait(signal.valid_signals(), 60)).si_signo != signal.SIGTERM:
    print(info.si_signo, flush=True)
"""
FORWARDED = [signal.Signals["SIG" + name] for name in
             "QUIT ABRT USR1 USR2 PIPE ALRM CONT URG XCPU WINCH PWR RTMIN RTMAX".split()]


class Signals(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(options=cell.STEADY, members=1))

    def begin(self, settings, *arguments):
        return self.enterContext(cell.Running(
            ["env", "--default-signal", *settings, cell.COORDCTL, *arguments],
            env=self.cell.environment()))

    def ways_to_run(self, *command):
        path = "/" + self.id()
        return (["lock", path, "--", *command], ["lock", "--contain", path, "--", *command],
                ["elect", path, "--value", "v", "--", *command],
                ["watch", path, "--exec", "exec " + shlex.join(command)])

    def test_signals_are_forwarded(self):
        for arguments in self.ways_to_run(sys.executable, "-c", REPORTER):
            running = self.begin([], *arguments)
            running.line(0)
            for line, number in enumerate(FORWARDED, 1):
                running.signal(number)
                self.assertEqual(int(running.line(line)), number, arguments[:2])
            running.signal(signal.SIGTERM)
            self.assertEqual(running.wait(), 0)

    def test_the_command_inherits_ignored_signals_and_no_blocked_ones(self):
        for names in (["QUIT", "PIPE", "TERM", "USR1", "TTOU", "CHLD"], ["USR2"]):
            for arguments in self.ways_to_run("grep", "^Sig[BI]", "/proc/self/status"):
                running = self.begin(["--block-signal", "--ignore-signal=" + ",".join(names)],
                                     *arguments)
                wanted = sum(1 << signal.Signals["SIG" + name] - 1 for name in names
                             if (name, arguments[0]) != ("CHLD", "watch"))  # sh needs CHLD
                self.assertEqual([int(running.line(i).split()[1], 16) for i in (0, 1)],
                                 [0, wanted], arguments[:2])

    def test_ignored_signals_are_not_forwarded(self):
        running = self.begin(["--ignore-signal=QUIT,USR1,TERM"], "lock", "/ignored", "--",
                             sys.executable, "-c", REPORTER)
        running.line(0)
        for number in (signal.SIGQUIT, signal.SIGUSR1, signal.SIGTERM, signal.SIGRTMAX):
            running.signal(number)
        self.assertEqual(int(running.line(1)), signal.SIGRTMAX)

    def test_a_signal_has_its_default_action_before_the_command_starts(self):
        self.begin([], "lock", "/queue").line(0)
        waiting = self.begin([], "lock", "/queue", "--", "true")
        self.cell.wait_in_line("/queue")
        waiting.signal(signal.SIGWINCH)
        waiting.signal(signal.SIGRTMAX)
        self.assertEqual(waiting.wait(), -signal.SIGRTMAX)

    def test_orphans_are_reaped_while_the_command_runs(self):
        script = "echo $(sleep 60 >/dev/null & echo $!); exec sleep 60"
        # As process 1 of a container, coordctl adopts orphans: PR_SET_CHILD_SUBREAPER.
        adopting = [sys.executable, "-c", "import ctypes, os, sys; "
                    "ctypes.CDLL(None).prctl(36, 1); os.execv(sys.argv[1], sys.argv[1:])"]
        for arguments in (["lock", "/orphans", "--", "sh", "-c", script],
                          ["watch", "/orphans", "--exec", script]):
            running = self.begin(adopting, *arguments)
            orphan = int(running.line(0))
            os.kill(orphan, signal.SIGKILL)
            cell.until(lambda: cell.state_of(orphan) == "gone", 5, "the orphan is reaped")
            running.signal(signal.SIGTERM)
            running.wait()


if __name__ == "__main__":
    cell.main()
