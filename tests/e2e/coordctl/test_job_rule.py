#!/usr/bin/env python3
"""Who leaves a job: a daemon once its launcher or the command has ended by itself, but no orphan of a signal, and nothing after a
loss. test_job_idioms.py has the table of shell idioms."""

import os
import re
import signal
import sys
import unittest

from support import cell
from support.processes import children, pause
from guarded import Terminal
from lock_holders import KERNEL_TELLS, LONG, WORK, WithCommand, failing

# Like pg_ctl, this launcher waits until its daemon has started: here, for a line.
LAUNCHER = f"(setsid {WORK} & read)"
# Forks a worker with a session of its own for each line, as PostgreSQL does for each client.
SERVER = """
import fcntl, os, sys, time
for line in sys.stdin:
    if os.fork() == 0:
        os.setsid()
        fcntl.flock(file := open(sys.argv[1], "w"), fcntl.LOCK_SH)
        print("pid", os.getpid(), flush=True)
        time.sleep(100)
"""


class WithJob(WithCommand):
    def assert_named(self, *sessions):
        self.holder.wait()
        self.assertCountEqual(re.findall(rf"{self.path}: killed Unix session (\d+) \(\w+\)", self.holder.complained()),
                              map(str, sessions))

    def assert_spared(self, daemon):
        self.assert_passes_on(self.path)
        self.assertTrue(cell.is_alive(daemon))
        os.kill(daemon, signal.SIGKILL)

    def await_ties(self, count):
        cell.until(lambda: self.tied_count() == count, 10, f"the guardian has seen {count} groups")

    def serve(self, wrapper):
        """Returns the server and its first worker."""
        self.begin(f"""echo pid $$; {sys.executable} -c '{SERVER}' "$0"; {wrapper}""")
        self.tell(self.holder, "")
        worker = self.adopt(self.holder.line(1))
        self.await_ties(2)
        return *children(self.work), worker


class Rule(WithJob):
    def test_a_trap_restarts_a_service(self):
        for number in signal.SIGTERM, signal.SIGHUP:
            for start in LAUNCHER, f"setsid {WORK} & read":
                with self.subTest(number=number, start=start):
                    self.begin(f"start() {{ {start}; }}; trap start EXIT; echo pid $$; read")
                    self.holder.signal(number)
                    daemon = self.adopt(self.holder.line(1))
                    self.await_ties(2)
                    self.tell(self.holder, "")
                    self.assertEqual(self.holder.wait(), 128 + number)
                    self.assert_named()
                    self.assert_spared(daemon)

    def test_a_trap_restarts_a_service_after_ctrl_c(self):
        previous = signal.signal(signal.SIGINT, signal.default_int_handler)  # a runner may ignore it
        self.addCleanup(signal.signal, signal.SIGINT, previous)
        t = Terminal(self, "lock", *LONG, self.path, "--", "bash", "-c",
                     f"start() {{ echo trapped; read; {LAUNCHER}; }}; trap start EXIT;"
                     "sh -c 'echo guardian $0.; exec sleep 100' $PPID; :", self.file)
        self.guardian = int(t.expect(r"guardian (\d+)\.")[1])
        before = children(self.guardian)
        t.type("\x03")
        t.expect("trapped")
        cell.until(lambda: set(children(self.guardian)) - set(before), 10, "the guardian has noticed the key")
        t.type("\n")
        daemon = self.adopt(t.expect(r"pid \d+\s")[0])
        self.await_ties(2)
        t.type("\n")
        self.assert_spared(daemon)

    def test_after_the_loss_nothing_leaves(self):
        self.begin(f"start() {{ setsid --fork {WORK}; read; }}; trap start EXIT; echo pid $$; read")
        self.enterContext(self.cell.begin("unlock", "--force", self.path))
        work = self.adopt(self.holder.line(1))
        self.tell(self.holder, "")
        self.assert_next_is_alone()
        self.assert_named(work)

    def test_the_workers_of_a_killed_server_stay_under_its_wrapper(self):
        for wrapper in "exit $?", "kill -9 $$":
            with self.subTest(wrapper):
                server, worker = self.serve(wrapper)
                pause(self.guardian)
                self.tell(self.holder, "")
                unseen = self.adopt(self.holder.line(2))
                os.kill(server, signal.SIGKILL)
                self.await_adoption(unseen, self.guardian)
                os.kill(self.guardian, signal.SIGCONT)
                self.assert_next_is_alone()
                self.assert_named(worker, unseen)

    def test_a_daemon_leaves_although_its_launcher_outlives_the_command(self):
        daemon = self.begin_seen(f"(setsid {WORK} & wait) & read", LONG)
        self.tell(self.holder, "")
        self.assert_named()
        self.assert_spared(daemon)

    def test_a_launcher_that_a_crash_has_orphaned_takes_no_worker_out_of_the_job(self):
        self.begin(f"""(setsid bash -c 'echo pid $$; setsid "$@" & wait' bash {WORK} & read; exit 137); exit $?""")
        worker = self.adopt(self.holder.line(1))
        self.await_ties(3)
        self.tell(self.holder, "")
        self.assert_next_is_alone()
        self.assert_named(self.work, worker)

    def test_a_launcher_that_handles_term_has_not_ended_by_itself(self):
        self.begin(f"trap 'exit 0' TERM; setsid {WORK} & wait")
        self.holder.signal(signal.SIGTERM)
        self.assert_next_is_alone()
        self.assert_named(self.work)

    def test_a_daemon_that_is_killed_later_leaves_its_workers_outside(self):
        self.begin(f"""(setsid bash -c 'echo pid $$; setsid "$@" & wait' bash {WORK} & read); read; exit 137""")
        worker = self.adopt(self.holder.line(1))
        self.await_ties(3)
        self.tell(self.holder, "")
        self.await_ties(1)
        os.kill(self.work, signal.SIGKILL)
        self.await_adoption(worker, self.guardian)
        cell.until(lambda: self.pidfds_count() == 0, 10, "the guardian has forgotten the launcher")
        self.tell(self.holder, "")
        self.assert_spared(worker)

    def pidfds_count(self):
        return cell.run(["ls", "-l", f"/proc/{self.guardian}/fd"]).stdout.count("pidfd")


class OnAnOlderKernel(Rule):
    def setUp(self):
        super().setUp()
        self.enterContext(failing("status"))


class Others(WithJob):
    @unittest.skipUnless(KERNEL_TELLS, "needs Linux 6.15")
    def test_orphans_stay_if_the_wrapper_hides_the_signal(self):
        server, worker = self.serve("exit 0")
        os.kill(server, signal.SIGKILL)
        self.assert_next_is_alone()
        self.assert_named(worker)

    @unittest.skipUnless(KERNEL_TELLS, "needs Linux 6.15")
    def test_a_daemon_leaves_if_the_command_fails_by_another_signal(self):
        daemon = self.begin_seen(f"{LAUNCHER}; exit 137", LONG)
        self.tell(self.holder, "")
        self.assert_spared(daemon)

    def test_sessions_that_die_with_the_guardian_are_named(self):
        work = self.begin_seen(f"setsid {WORK} & exec cat", LONG)  # a shell could reap the work before it dies itself
        os.kill(self.guardian, signal.SIGKILL)
        self.assert_named(work)

    def test_with_no_daemons_nothing_leaves(self):
        self.begin(f"setsid --fork {WORK}; read", (*LONG, "--no-daemons"))
        self.tell(self.holder, "")
        self.assert_next_is_alone()
        self.assert_named(self.work)
        self.begin(f"setsid --fork {WORK}; read", (*LONG, "--no-daemons"))
        self.await_adoption(self.work, self.guardian)
        self.holder.signal(signal.SIGKILL)
        self.assert_next_is_alone()

    def test_a_daemon_that_the_last_search_misses_is_spared(self):
        """/proc can omit a process while its siblings exit. Here it omits all children of the daemon."""
        with failing("missed", marker := self.file + ".hide"):
            self.begin(f"""setsid bash -c 'echo pid $$; setsid "$@" & wait' bash {WORK} & read""")
        worker = self.adopt(self.holder.line(1))
        self.await_ties(3)
        os.symlink(f"/proc/{self.work}/task/{self.work}/children", marker)
        self.tell(self.holder, "")
        self.assert_named()
        self.assert_spared(worker)


if __name__ == "__main__":
    cell.main()
