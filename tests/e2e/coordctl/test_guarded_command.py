#!/usr/bin/env python3
"""How a command under a lock ends by itself, and what it finds on a terminal: codes,
what it leaves behind, the foreground."""

import os
import signal
import sys

from support import cell
from support.processes import children
from guarded import WORKER, Terminal, WithCell, now_ns


class Ending(WithCell):
    def test_what_is_left_of_the_group_ends_before_the_release(self):
        trace = os.path.join(self.cell.top, "left")
        script = '"$0" -c "$1" left-deaf 60 "$2" & while ! [ -s "$2" ]; do sleep 0.02; done; exit 5'
        done = self.cell.ctl("lock", "/left", "--", "sh", "-c", script, sys.executable, WORKER,
                             trace)
        ended_ns = now_ns()
        self.assertEqual(done.returncode, 5)
        self.assertEqual(self.cell.ctl("lock", "--try", "/left", "--", "true").returncode, 0)
        with open(trace, encoding="ascii") as file:
            self.assertLess(int(file.read().split()[-1]), ended_ns)

    def test_who_waits_is_granted_after_what_was_left(self):
        trace = os.path.join(self.cell.top, "left2")
        script = '"$0" -c "$1" left-deaf 60 "$2" & while ! [ -e "$2.go" ]; do sleep 0.02; done; exit 5'
        with self.cell.begin("lock", "/left2", "--", "sh", "-c", script, sys.executable, WORKER,
                             trace) as first:
            cell.until(lambda: os.path.exists(trace) and os.path.getsize(trace), 15, "it runs")
            with self.cell.begin("lock", "/left2", "--", sys.executable, "-c",
                                 "import time; print(time.clock_gettime_ns(time.CLOCK_BOOTTIME))"
                                 ) as second:
                self.cell.wait_in_line("/left2")
                with open(trace + ".go", "w", encoding="ascii"):
                    pass
                grant_ns = int(second.line())
                self.assertEqual(second.wait(), 0)
            self.assertEqual(first.wait(), 5)
        with open(trace, encoding="ascii") as file:
            self.assertLess(int(file.read().split()[-1]), grant_ns)

    def test_codes(self):
        cases = ((0, "exit 0"), (3, "exit 3"), (76, "exit 76"), (137, "kill -KILL $$"),
                 (143, "kill -TERM $$"))
        for options in ((), ("--contain",)):
            for code, script in cases:
                with self.subTest(script, options=options):
                    done = self.cell.ctl("lock", *options, "/codes", "--", "sh", "-c", script)
                    self.assertEqual((done.returncode, done.stderr), (code, ""))
            for code, program in ((127, "/no/such/program"), (126, "/etc/passwd")):
                done = self.cell.ctl("lock", *options, "/codes", "--", program)
                self.assertEqual(done.returncode, code)
        with self.cell.begin("lock", "/codes") as holder:
            holder.line()
            done = self.cell.ctl("lock", "--try", "/codes", "--", "true")
            self.assertEqual(done.returncode, 75)
        done = self.cell.ctl("elect", "/codes-e", "--value", "v", "--", "sh", "-c", "exit 9")
        self.assertEqual(done.returncode, 9)

    def test_no_namespace_to_be_had(self):
        limit = 'echo 0 > /proc/sys/user/max_pid_namespaces'
        done = cell.run(["unshare", "-Ur", "sh", "-c",
                         f'{limit} || exit 99; exec "$0" lock --contain /none -- sh -c "exit 4"',
                         cell.COORDCTL], env=self.cell.environment())
        if done.returncode in (1, 99):
            self.skipTest("no user namespace to try it in: " + done.stderr)
        self.assertEqual(done.returncode, 4)
        self.assertIn("no PID namespace", done.stderr)

    def state_under_the_next_leader(self, stop_guardian):
        """The process state of a stopped leader's command, as the next leader's command sees
        it. `kill -0` cannot tell: it succeeds for a zombie."""
        with self.cell.begin("elect", "--ttl", "10s", "/lead", "--value", "a", "--", "sh",
                             "-c", "trap '' TERM; echo $$; while :; do sleep 0.02; done") as first:
            child = int(first.line())
            first.signal(signal.SIGSTOP)
            if stop_guardian:
                os.kill(children(first.process.pid)[0], signal.SIGSTOP)
            state = self.cell.ok("elect", "--wait", "60s", "/lead", "--value", "b", "--", "sh",
                                 "-c", f"cut -d ' ' -f 3 /proc/{child}/stat || echo gone").strip()
            first.signal(signal.SIGCONT)
            self.assertEqual(first.wait(), 76)
            return state

    def test_leaders_are_guarded_as_well(self):
        self.assertIn(self.state_under_the_next_leader(stop_guardian=False), ("gone", "Z", "X"))

    def test_a_late_guardian_leaves_a_zombie_under_a_stopped_leader(self):
        """The guardian has a fortieth of the lease to reap the command before its own timer
        kills it. The dead command then passes to coordctl, which cannot reap while stopped."""
        self.assertEqual(self.state_under_the_next_leader(stop_guardian=True), "Z")


class OnATerminal(WithCell):
    def test_the_command_has_the_foreground_and_gives_it_back(self):
        script = "import os, sys\n" \
                 "print('front', os.tcgetpgrp(0) == os.getpgrp())\n" \
                 "print('got', sys.stdin.readline().strip())\nsys.exit(6)"
        for options in ((), ("--contain",)):
            t = Terminal(self, "lock", *options, "/tty", "--", sys.executable, "-c", script)
            t.expect("front True")
            t.type("hello\n")
            t.expect("got hello")
            t.expect("after 6")
            t.type("again\n")
            t.expect("read again")

    def test_who_waits_is_told_for_whom(self):
        with self.cell.begin("lock", "/tty-wait") as first:
            first.line()
            t = Terminal(self, "lock", "/tty-wait", "--", "true")
            said = t.expect(r"waiting for session \d+ \(.*, pid (\d+)\) to release the lock; 1 in the queue")
            self.assertEqual(int(said[1]), first.process.pid)
            first.signal(signal.SIGTERM)
            t.expect("after 0")

    def test_an_interrupt_goes_to_the_command(self):
        t = Terminal(self, "lock", "/tty-int", "--", "sh", "-c",
                     "trap 'echo interrupted; exit 8' INT; echo up; while :; do sleep 0.05; done")
        t.expect("up")
        t.type("\x03")
        t.expect("interrupted")
        t.expect("after 8")

    def test_nothing_is_suspended(self):
        t = Terminal(self, "lock", "/tty-stop", "--", "sh", "-c",
                     "echo up; i=0; while [ $i -lt 100 ]; do sleep 0.02; i=$((i+1)); done; exit 3")
        t.expect("up")
        t.type("\x1a")
        t.expect("after 3")


if __name__ == "__main__":
    cell.main()
