#!/usr/bin/env python3
"""Work in a session of its own belongs to the job until it detaches, and no job holds up its guardian."""

import contextlib
import os
import shutil
import re
import signal
import subprocess
import unittest

from support import cell
from support.processes import children, pause
from guarded import Terminal
from lock_holders import LONG, SHORT, UNDER_TIMEOUT, WORK, WithCommand, failing, witnesses

ATTACHED = f"setsid --fork --wait {WORK}; :"


class Sessions(WithCommand):
    def test_it_dies_when_coordctl_is_ended(self):
        for number in signal.SIGKILL, signal.SIGTERM, signal.SIGHUP:
            with self.subTest(number):
                self.begin(f"trap 'exit 0' TERM; trap 'exit 1' HUP; {ATTACHED}")
                self.holder.signal(number)
                self.assert_next_is_alone()

    def test_it_dies_if_the_command_cleans_up_after_a_hangup(self):
        self.begin(f"trap 'read; exit 1' HUP; {ATTACHED}")
        self.holder.signal(signal.SIGHUP)
        self.await_adoption(self.work, self.guardian)
        self.assert_stays_held(self.path)  # meanwhile the guardian sees the orphan
        self.tell(self.holder, "")
        self.assert_next_is_alone()

    def test_it_dies_unseen_if_a_forwarded_signal_kills_the_command(self):
        self.begin("""sleep 1; echo pid $$; read; setsid sh -c 'exec 9>"$0"; flock 9; echo pid $$;
                       kill -ALRM $1; exec sleep 20' "$0" $REPLY; :""")
        self.tell(self.holder, str(self.holder.process.pid))
        with contextlib.suppress(ProcessLookupError):
            self.adopt(self.holder.line(1))
        self.assert_next_is_alone()

    def test_it_dies_when_coordctl_is_stopped(self):
        self.begin(ATTACHED, SHORT)
        self.holder.signal(signal.SIGSTOP)
        self.assert_next_is_alone()

    def test_it_dies_when_the_lock_is_revoked(self):
        self.begin(ATTACHED)
        self.cell.ok("unlock", "--force", self.path)
        self.assert_next_is_alone()

    def test_so_does_an_orphan_in_its_session(self):
        self.begin(f"""setsid sh -c '("$@" &); sleep 100' sh {WORK}; :""")
        self.await_adoption(self.work, self.guardian)
        self.holder.signal(signal.SIGKILL)
        self.assert_next_is_alone()

    def test_it_dies_with_a_guardian_that_has_not_seen_it(self):
        self.begin("echo pid $$; read; " + ATTACHED)
        pause(self.guardian)
        self.tell(self.holder, "")
        self.adopt(self.holder.line(1))
        os.kill(self.guardian, signal.SIGKILL)
        self.assert_next_is_alone()

    def test_the_kernel_kills_a_hundred_sessions(self):
        self.begin('exec 9>"$0"; flock 9; for i in {1..100}; do setsid sleep 100 & done; echo pid $$; read')
        cell.until(lambda: self.tied_count() == 101, 10, "the guardian has seen all")
        pause(self.holder.process.pid)
        os.kill(self.guardian, signal.SIGKILL)
        self.assertEqual(cell.run(["flock", "--wait", "20", self.file, "true"]).returncode, 0)

    def test_it_dies_when_the_command_is_killed(self):
        self.begin_seen(f"setsid {WORK} & read", LONG)
        os.kill(self.work, signal.SIGKILL)
        self.assert_next_is_alone()

    def test_it_dies_of_ctrl_c(self):
        t = Terminal(self, "lock", *LONG, self.path, "--", "env", "--default-signal=INT", "sh", "-c", ATTACHED, self.file)
        self.adopt(t.expect(r"pid \d+\s")[0])
        t.type("\x03")
        self.assert_next_is_alone()

    def interrupt(self, script):
        """Runs the script on a terminal, and types Ctrl-C once its work has started."""
        previous = signal.signal(signal.SIGINT, signal.default_int_handler)  # a runner may ignore it
        self.addCleanup(signal.signal, signal.SIGINT, previous)
        t = Terminal(self, "lock", *LONG, self.path, "--", "sh", "-c", script, self.file)
        self.adopt(t.expect(r"pid \d+\s")[0])
        t.type("\x03")
        return t

    def test_it_dies_if_the_command_handles_ctrl_c(self):
        for handler in "exit 1", "exit 0", "sleep 1; exit 130", "sleep 1; exit 0":
            with self.subTest(handler):
                self.interrupt(f"trap '{handler}' INT; {ATTACHED}")
                self.assert_next_is_alone()

    def test_a_command_that_goes_on_after_ctrl_c_can_start_a_daemon(self):
        t = self.interrupt(f"trap : INT; {ATTACHED}; echo guardian $PPID; read line; setsid sleep 100 & echo daemon $!; read line")
        guardian = int(t.expect(r"guardian (\d+)\s")[1])

        def is_pending():  # other signals, such as CONT, may be pending too
            said = cell.run(["cat", *(f"/proc/{pid}/status" for pid in children(guardian))]).stdout
            return any(int(mask, 16) >> (signal.SIGINT - 1) & 1 for mask in re.findall(r"ShdPnd:\t(\w+)", said))
        cell.until(lambda: not is_pending(), 10, "the guardian has noticed")
        t.type("\n")
        daemon = self.adopt("pid " + t.expect(r"daemon (\d+)\s")[1])
        # While it is still called setsid, it counts as a worker of the setsid that Ctrl-C has killed.
        cell.until(lambda: cell.run(["cat", f"/proc/{daemon}/comm"]).stdout == "sleep\n", 10, "it has its session and its name")
        t.type("\n")
        self.assert_next_is_alone()
        self.assertTrue(cell.is_alive(daemon))

    def test_it_is_spared_when_the_command_exits_after_a_reload(self):
        work = self.begin_seen(f"trap 'echo reloaded' HUP; setsid {WORK} & wait; read", LONG)
        self.holder.signal(signal.SIGHUP)
        self.holder.line(2)
        self.tell(self.holder, "")
        self.assert_passes_on(self.path)
        self.assertTrue(cell.is_alive(work))

    def test_it_is_spared_once_it_has_detached(self):
        for end in (lambda: self.cell.ok("unlock", "--force", self.path), lambda: self.holder.signal(signal.SIGTERM),
                    lambda: os.kill(self.guardian, signal.SIGKILL)):
            daemon = self.begin_seen(f"(setsid {WORK} & read); read", LONG)
            self.tell(self.holder, "")
            cell.until(lambda: self.tied_count() == 1, 5, "the guardian has seen it detach")
            end()
            self.assert_passes_on(self.path)
            self.assertTrue(cell.is_alive(daemon))
            os.kill(daemon, signal.SIGKILL)

    def test_a_child_that_coordctl_inherited_is_spared(self):
        holder = self.enterContext(cell.Running(
            ["sh", "-c", 'setsid sleep 100 & echo pid $!; exec "$@"', "sh", cell.COORDCTL, "lock", *LONG, self.path,
             "--", "sh", "-c", "echo $PPID; exec sleep 100"], env=self.cell.environment()))
        stranger = self.adopt(holder.line())
        os.kill(int(holder.line(1)), signal.SIGKILL)
        self.assert_passes_on(self.path)
        self.assertTrue(cell.is_alive(stranger))

    def test_the_witness_of_a_nested_lock_is_spared(self):
        self.begin(f"{cell.COORDCTL} lock --ttl 60s /nested -- {ATTACHED}")
        shell, = children(self.guardian)
        witness, = witnesses(*children(shell))
        cell.until(lambda: cell.run(["cat", f"/proc/{witness}/comm"]).stdout == "coord-witness\n", 5, "the witness has started")
        self.holder.signal(signal.SIGKILL)
        self.assert_next_is_alone()
        self.assert_passes_on("/nested")

    @unittest.skipUnless(os.geteuid() == 0 and shutil.which("setpriv"), "needs root and setpriv")
    def test_work_that_may_not_be_signalled_keeps_the_lock(self):
        holder = self.enterContext(cell.Running(
            ["setpriv", "--bounding-set=-kill", "--inh-caps=-kill", cell.COORDCTL, "lock", *LONG, self.path, "--", "sh", "-c",
             "setsid setpriv --reuid=nobody sh -c 'echo pid $$; read line'; :"],
            env=self.cell.environment(), stdin=subprocess.PIPE))
        work = self.adopt(holder.line())
        holder.signal(signal.SIGTERM)
        cell.until(lambda: f"no permission to signal process {work} " in holder.complained(), 20, "coordctl says so")
        self.assert_stays_held(self.path)
        self.tell(holder, "")
        self.assert_passes_on(self.path)


class Proc(WithCommand):
    def test_a_stalled_job_does_not_block_the_guardian(self):
        with failing("stalled"):
            self.begin_seen(f"setsid {WORK} & read; exit 3", LONG)
        self.tell(self.holder, "")
        self.assertEqual(self.holder.wait(), 3)

    def test_the_job_is_found_on_a_kernel_that_lists_no_children(self):
        for script in ATTACHED, UNDER_TIMEOUT:
            with failing("children"):
                t = Terminal(self, "lock", *LONG, self.path, "--", "sh", "-c", script, self.file)
            self.adopt(t.expect(r"pid \d+\s")[0])
            os.kill(children(t.process.pid)[0], signal.SIGKILL)
            self.assert_next_is_alone()


if __name__ == "__main__":
    cell.main()
