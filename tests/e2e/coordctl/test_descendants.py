#!/usr/bin/env python3
"""No work of a lock's holder runs beside the next holder, whatever its process group.

The work ignores TERM and holds flock on a file, which the next holder tries to take."""

import os
import signal
import time

from support import cell
from support.processes import children, pause
from guarded import Terminal
from lock_holders import LONG, SHORT, UNDER_TIMEOUT, WORK, WithCommand, WithWork, witnesses


class Commands(WithCommand):
    def test_coordctl_is_killed(self):
        for script in (UNDER_TIMEOUT, f"set -m; : | {WORK} & read",
                       f"(timeout 100 {WORK} &); sleep 100",
                       f"(timeout 100 {WORK} & exec setsid cat); :",
                       f"{cell.COORDCTL} lock /inner -- timeout 100 {WORK}; :"):
            with self.subTest(script):
                self.begin(script)
                pause(self.work)
                self.holder.signal(signal.SIGKILL)
                cell.until(lambda: not cell.is_alive(self.work), 5, "the work is dead")
                self.holder.process.stdin.close()
                self.assert_next_is_alone()

    def test_work_that_keeps_forking_and_exiting_is_caught(self):
        self.begin('exec 9>"$0"; flock 9; hop() { ((n++ < 2000)) && hop & }; set -m;'
                   "(hop) & echo pid $$; read")
        self.holder.signal(signal.SIGKILL)
        self.assert_next_is_alone()

    def test_coordctl_is_stopped(self):
        self.begin(options=SHORT)
        self.holder.signal(signal.SIGSTOP)
        self.assert_next_is_alone()

    def test_the_command_exits(self):
        self.begin(f"timeout 100 {WORK} & read; exit 3")
        self.tell(self.holder, "")
        self.assert_next_is_alone()
        self.assertEqual(self.holder.wait(), 3)

    def test_a_stopped_job_gets_term_when_the_lock_is_revoked(self):
        self.begin("""set -m; sh -c 'trap "echo asked; exit" TERM; echo pid $$; while :; do sleep 0.05;
                      done' & trap '' TERM; read""")
        pause(self.work)
        self.enterContext(self.cell.begin("unlock", "--force", self.path))
        self.assertEqual(self.holder.line(1), "asked")

    def test_the_guardian_is_killed(self):
        self.begin_unseen((*LONG, "--no-witness"))
        os.kill(self.guardian, signal.SIGKILL)
        self.assert_next_is_alone()

    def test_the_witness_stands_in_for_both(self):
        for number in (signal.SIGSTOP, signal.SIGKILL):
            self.path += "x"
            self.begin_unseen(LONG)
            self.holder.signal(number)
            os.kill(self.guardian, signal.SIGKILL)
            cell.until(lambda: not cell.is_alive(self.work), 5, "the work is dead")

    def test_the_kernel_continues_a_stopped_nested_guardian(self):
        # A guardian or witness that is seen while it starts would be tied as work.
        self.begin_unseen((*SHORT, "--no-witness"), f"exec {cell.COORDCTL} lock --ttl 60s --no-witness /stopped -- {WORK}")
        os.kill(self.guardian, signal.SIGCONT)
        cell.until(lambda: self.tied_count() == 2, 5, "the guardian has seen the nested one")
        nested, = children(*children(self.guardian))
        for pid in self.adopt(f"pid {nested}"), self.holder.process.pid:
            pause(pid)
        os.kill(self.guardian, signal.SIGKILL)
        self.assert_next_is_alone()

    def test_the_kernel_stands_in_for_all_three(self):
        self.begin_seen(UNDER_TIMEOUT)
        self.holder.signal(signal.SIGSTOP)
        os.kill(self.guardian, signal.SIGKILL)
        self.assert_next_is_alone()

    def test_on_a_terminal_the_shell_survives(self):
        for victim in ("coordctl", "guardian"):
            t = Terminal(self, "lock", *LONG, self.path, "--", "sh", "-c",
                         "echo up; read line; " + UNDER_TIMEOUT, self.file)
            t.expect("up")
            coordctl, = children(t.process.pid)
            guardian, = children(coordctl)
            if victim == "guardian":
                pause(guardian)
            t.type("\n")
            self.adopt(t.expect(r"pid \d+\s")[0])
            os.kill(guardian if victim == "guardian" else coordctl, signal.SIGKILL)
            self.assert_next_is_alone()
            t.type("still here\n")
            t.expect("read still here")

    def test_a_daemon_is_spared_but_delays_the_witness(self):
        self.begin(f"setsid --fork {WORK}; read")
        self.await_adoption(self.work, self.guardian)
        self.holder.signal(signal.SIGKILL)
        self.assert_stays_held(self.path)
        self.assertTrue(cell.is_alive(self.work))
        os.kill(self.work, signal.SIGKILL)
        self.assert_next_is_alone()

    def test_a_daemon_has_time_to_leave_after_the_commands_exit(self):
        self.begin("sleep 100 & echo pid $!; read; exit 1")
        began = time.monotonic()
        self.tell(self.holder, "")
        cell.until(lambda: not cell.is_alive(self.work), 20, "the work is dead")
        self.assertGreaterEqual(time.monotonic() - began, 0.25)

    def test_a_daemon_delays_no_release(self):
        self.begin(f"setsid {WORK} & read")
        self.tell(self.holder, "")
        self.assert_passes_on(self.path)
        self.assertTrue(cell.is_alive(self.work))

    def test_nor_does_the_daemon_of_a_nested_command(self):
        self.begin(f"exec {cell.COORDCTL} lock --ttl 60s /nested -- "
                   f"""sh -c 'setsid --fork "$@"; exec sleep 100' sh {WORK}""")
        inner, = children(self.guardian)
        self.await_adoption(self.work, children(inner)[0])
        self.adopt(f"pid {witnesses(inner)[0]}")
        os.kill(inner, signal.SIGKILL)
        self.assert_passes_on(self.path)
        self.assertTrue(cell.is_alive(self.work))


class Programs(WithWork):
    def test_a_subprocess_delays_the_witness(self):
        for script in (WORK, UNDER_TIMEOUT, WORK + "&"):
            with self.subTest(script):
                program = self.program(self.path)
                program.line()
                self.tell(program, "run " + script.replace('"$0"', self.file))
                work = self.adopt(program.line(1))
                program.signal(signal.SIGKILL)
                self.assert_stays_held(self.path)
                os.kill(work, signal.SIGKILL)
                self.assert_next_is_alone()

    def test_other_processes_do_not(self):
        program = self.program(self.path)
        program.line()
        self.enterContext(cell.Running(["sleep", "100"]))
        program.signal(signal.SIGKILL)
        self.assert_passes_on(self.path)

    def test_coordctl_waits_for_no_orphan_of_a_stranger(self):
        holder = self.hold(self.path)
        self.adopt(cell.run(["sh", "-c", "sleep 100 >&- 2>&- & echo pid $!"]).stdout)
        holder.signal(signal.SIGKILL)
        self.assert_passes_on(self.path)


if __name__ == "__main__":
    cell.main()
