#!/usr/bin/env python3
"""What outlives a command that has exited with 0: `lock` waits for it, and `elect` leads while it lives."""

import os
import re
import signal

from support import cell
from support.processes import children
from lock_holders import LONG, WORK, WithWork, failing

POLITE = 'sh -c \'trap "echo reloaded" HUP; trap "sleep 1.5; echo clean; exit" TERM; echo pid $$; while :; do sleep 0.05; done\''


class WithRest(WithWork):
    command: tuple[str, ...] = ("lock",)

    def begin(self, script, *options):
        """Returns once the script has exited, and coordctl has said that the job goes on."""
        self.holder = self.enterContext(
            self.cell.begin(*self.command, *LONG, *options, self.path, "--", "bash", "-c", script, self.file)
        )
        self.work = self.adopt(self.holder.line())
        cell.until(lambda: "the command has exited" in self.holder.complained(), 20, "coordctl names the rest")

    def check_ends_before_the_next_holder(self, script):
        for name, disturb, code in (
            ("force", lambda: self.cell.ok("unlock", "--force", self.path), 76),
            ("kill", lambda: self.holder.signal(signal.SIGKILL), -signal.SIGKILL),
            ("guardian", lambda: os.kill(children(self.holder.process.pid)[0], signal.SIGKILL), 76),
        ):
            with self.subTest(name):
                self.begin(script, "--ttl", "8s")
                disturb()
                self.assert_next_is_alone()
                self.assertEqual(self.holder.wait(), code)


class Lock(WithRest):
    def test_the_lock_is_kept_and_one_line_names_the_process(self):
        self.begin(f"nohup {WORK} &")
        self.assert_stays_held(self.path)
        os.kill(self.work, signal.SIGKILL)
        self.assertEqual(self.holder.wait(), 137)
        self.assertRegex(self.holder.complained(), rf"\A.*process {self.work} \(\w+\).*setsid.*\n\Z")

    def test_a_signal_ends_the_rest_and_is_no_success(self):
        for number in signal.SIGTERM, signal.SIGHUP:
            self.begin(f"{WORK} &")
            self.holder.signal(number)
            self.assert_next_is_alone()
            self.assertEqual(self.holder.wait(), 128 + number)

    def test_a_loss_ends_the_rest(self):
        self.check_ends_before_the_next_holder(f"{WORK} &")

    def test_a_step_is_awaited_beside_a_daemon_and_its_launcher(self):
        for launcher in "cd . && setsid sleep 100", "(setsid sleep 100 & sleep 100)", "setsid sleep 100 | cat":
            with self.subTest(launcher):
                marked = launcher.replace(
                    "setsid sleep 100", """setsid sh -c 'echo $$ >"$0"; exec sleep 100' "$0.pid" """
                )
                self.begin(f'rm -f "$0.pid"; {marked} & until [ -s "$0.pid" ]; do sleep 0.01; done; {WORK} &')
                with open(self.file + ".pid", encoding="ascii") as file:
                    daemon = self.adopt("pid " + file.read())
                self.assertIn(f"process {self.work} ", self.holder.complained())
                os.kill(self.work, signal.SIGKILL)
                self.assertEqual((self.holder.wait(), cell.is_alive(daemon)), (137, True))

    def test_a_nested_lock_in_the_background_is_awaited(self):
        self.begin(f"{cell.COORDCTL} lock {self.path}-inner -- {WORK} &")
        self.assert_stays_held(self.path)
        os.kill(self.work, signal.SIGKILL)
        self.assertEqual(self.holder.wait(), 137)

    def test_a_killed_step_fails_the_job(self):
        step = "sh -c 'ulimit -c 0; echo pid $$; exec sleep 100'"
        for number, script in (
            (signal.SIGTERM, f"{step} &"),
            (signal.SIGTERM, f"cd . && {step} &"),
            (signal.SIGSEGV, f"{step} | cat &"),
        ):
            with self.subTest(script):
                self.begin(script)
                os.kill(self.work, number)
                self.assertEqual(self.holder.wait(), 128 + number)

    def test_a_helper_that_the_script_has_killed_fails_nothing(self):
        slow = """sh -c 'trap "sleep 0.6; trap - TERM; kill $$" TERM; echo; while :; do sleep 0.05; done'"""
        for script in (
            "sleep 100 & trap 'kill $!' EXIT",
            "sleep 100 & trap 'kill -KILL $!' EXIT",
            "(sleep 100 & sleep 0.4; kill $!) &",
            f"read < <(exec {slow}); trap 'kill $!' EXIT",
            "yes | sleep 0.4 &",
        ):
            with self.subTest(script):
                self.cell.ok("lock", *LONG, self.path, "--", "bash", "-c", script)

    def test_a_command_starts_where_a_descriptor_signals_its_owner_at_once(self):
        with failing("eager"):
            self.assertEqual(self.cell.ok("lock", self.path, "--", "echo", "ran"), "ran\n")


class Elect(WithRest):
    command = ("elect", "--value", "me")

    def test_it_leads_while_the_daemon_lives(self):
        self.begin(f"setsid --fork {WORK}")
        self.assert_stays_held(self.path)
        self.assertEqual(self.cell.ok("leader", "-o", "raw", self.path), "me")
        os.kill(self.work, signal.SIGKILL)
        self.assert_passes_on(self.path)

    def test_a_loss_ends_the_daemon(self):
        self.check_ends_before_the_next_holder(f"setsid --fork {WORK}")

    def test_the_daemon_gets_signals_and_time_to_stop(self):
        self.begin(f"setsid --fork {POLITE}")
        self.holder.signal(signal.SIGHUP)
        self.assertEqual(self.holder.line(1), "reloaded")
        self.holder.signal(signal.SIGTERM)
        self.assertEqual((self.holder.wait(), self.holder.lines()[2:]), (143, ["clean"]))

    def test_the_workers_of_a_killed_daemon_end(self):
        self.begin(f"""setsid --fork bash -c '"$@" & wait' bash {WORK}""")
        os.kill(int(re.search(r"process (\d+)", self.holder.complained())[1]), signal.SIGKILL)
        self.assert_next_is_alone()
        self.assertEqual(self.holder.wait(), 137)

    def test_the_workers_of_a_failed_daemon_end(self):
        master = f"""bash -c 'trap "exit 3" USR1; "$@" & wait' bash {WORK}"""
        for script in f"setsid --fork {master}", f"{master} &":
            with self.subTest(script):
                self.begin(script)
                os.kill(int(re.search(r"process (\d+)", self.holder.complained())[1]), signal.SIGUSR1)
                self.assertEqual(self.holder.wait(), 3)
                self.assert_next_is_alone()

    def test_neither_a_first_fork_nor_a_failed_side_step_ends_the_daemon(self):
        for script in (
            f"""setsid --fork bash -c 'trap "exit 0" USR1; echo $$ >"$0.pid"; "$@" & wait' "$0" {WORK}""",
            f"""(trap 'exit 1' USR1; while :; do sleep 0.05; done) & echo $! >"$0.pid"; setsid --fork {WORK}""",
        ):
            with self.subTest(script):
                self.begin(script)
                with open(self.file + ".pid", encoding="ascii") as file:
                    first = int(file.read())
                os.kill(first, signal.SIGUSR1)
                cell.until(lambda: not cell.is_alive(first), 10, "it has exited")
                self.assert_stays_held(self.path)
                self.holder.signal(signal.SIGKILL)
                self.assert_next_is_alone()

    def test_a_failed_check_ends_the_daemon(self):
        check = "--check", f"test ! -e {self.file}.sick", "--check-interval", "200ms", "--start-period", "0s"
        self.begin(f"setsid --fork {WORK}", *check, "--ttl", "8s")
        os.mkdir(self.file + ".sick")
        self.assert_next_is_alone()
        self.assertEqual(self.holder.wait(), 77)

    def test_a_failure_or_the_strict_form_ends_the_daemon_with_the_command(self):
        for code, *options in (1,), (0, "--no-daemons"):
            script = f'setsid --fork {WORK}; while flock -n "$0" true; do sleep 0.01; done; exit {code}'
            done = self.cell.ctl(*self.command, *options, self.path, "--", "bash", "-c", script, self.file)
            self.assertEqual(done.returncode, code)
            self.assert_next_is_alone()


if __name__ == "__main__":
    cell.main()
