#!/usr/bin/env python3
"""coordctl elect --check."""

import os
import signal
import sys

from support import cell, health, manual
from support.health import QUICK

PATH = "/leader"
JOB = ("--", "sh", "-c", "echo $$ >pid; exec sleep 1000")


class ElectCheck(health.Case):
    def elect(self, *arguments, **variables):
        return self.begin("elect", PATH, "--value", "v", *arguments, **variables)

    def occupy(self):
        first = self.elect()
        first.line()
        return first

    def test_a_candidate_stands_in_the_queue_only_while_it_is_fit(self):
        first = self.occupy()
        candidate = self.elect(*QUICK, "--check", "test -e fit", *JOB)
        self.await_message(candidate, "unhealthy")
        self.cell.wait_in_line(PATH, 0)
        (self.folder / "fit").touch()
        self.cell.wait_in_line(PATH, 1)
        (self.folder / "fit").unlink()
        self.cell.wait_in_line(PATH, 0)
        first.signal(signal.SIGTERM)
        first.wait()
        self.assertEqual(self.cell.ctl("leader", PATH).returncode, 1)
        (self.folder / "fit").touch()
        self.lines("pid")

    def test_an_old_pass_starts_no_job(self):
        first = self.occupy()
        check = "echo run >>runs; test ! -e empty"
        candidate = self.elect("--check-interval", "1s", "--check", check, *JOB)
        self.cell.wait_in_line(PATH, 1)
        (self.folder / "empty").touch()
        first.signal(signal.SIGTERM)
        self.await_message(candidate, "unhealthy")
        cell.until(lambda: self.cell.lock(PATH) is None, 10, "it has given the lock back")
        self.assertFalse((self.folder / "pid").exists())
        (self.folder / "empty").unlink()
        self.lines("pid")

    def test_a_candidate_resigns_at_the_first_failure_after_its_election(self):
        first = self.occupy()
        candidate = self.elect("--check-interval", "1h", "--check", "test ! -e empty", *JOB)
        self.cell.wait_in_line(PATH, 1)
        (self.folder / "empty").touch()
        first.signal(signal.SIGTERM)
        self.await_message(candidate, "unhealthy")
        cell.until(lambda: self.cell.lock(PATH) is None, 10, "it has given the lock back")
        self.assertFalse((self.folder / "pid").exists())

    def test_only_a_leaders_check_has_the_token(self):
        first = self.occupy()
        job = ("--", "sh", "-c", "echo $COORD_LOCK_TOKEN >token; exec sleep 1000")
        self.elect(*QUICK, "--check", "echo ${COORD_LOCK_TOKEN-none} >>seen", *job, COORD_LOCK_TOKEN="outer")
        self.assertEqual(set(self.lines("seen", 2)), {"none"})
        first.signal(signal.SIGTERM)
        (token,) = self.lines("token")
        cell.until(lambda: self.lines("seen")[-1] == token, 10, "the check has the job's token")

    def test_an_unhealthy_leaders_job_is_dead_before_the_lock_passes_on(self):
        """The job outlives its TERM, and has a child in another Unix session."""
        script = "trap 'echo >term' TERM; setsid sleep 1000 & echo $! >pid; echo $$ >>pid; while :; do sleep 0.05; done"
        check = '[ -z "$COORD_LOCK_TOKEN" ] || { test ! -e sick && echo >passed; }'
        leader = self.elect("--ttl", "6s", *QUICK, "--check", check, "--", "sh", "-c", script)
        pids = self.lines("pid", 2)
        self.lines("passed")
        successor = self.elect("--", "sh", "-c", f"kill -0 {pids[0]} || kill -0 {pids[1]} || exit 0; exit 9")
        self.cell.wait_in_line(PATH, 1)
        (self.folder / "sick").touch()
        self.assertEqual((leader.wait(), successor.wait()), (77, 0))
        self.assertTrue((self.folder / "term").exists())
        self.assertIn("resigned, because the check kept failing", leader.complained())
        self.assertNotIn("--start-period", leader.complained())

    def test_a_leader_has_time_to_start(self):
        check = '[ -z "$COORD_LOCK_TOKEN" ] || { echo run >>runs; false; }'
        leader = self.elect(*QUICK, "--start-period", "1h", "--check", check, *JOB)
        self.lines("runs", 5)
        leader.signal(signal.SIGTERM)
        self.assertEqual(leader.wait(), 143)
        for job in (JOB, ()):
            leader = self.elect(*QUICK, "--start-period", "200ms", "--check", check, *job)
            self.assertEqual((leader.wait(), "a longer --start-period" in leader.complained()), (77, True))
            self.assertIsNone(self.cell.lock(PATH))

    def test_a_job_that_was_told_to_end_keeps_its_time(self):
        script = "trap 'touch stopping; sleep 1; exit 3' TERM; echo >up; while :; do sleep 0.1; done"
        leader = self.elect(*QUICK, "--start-period", "0s", "--check", "test ! -e stopping", "--", "sh", "-c", script)
        self.lines("up")
        leader.signal(signal.SIGTERM)
        self.assertEqual(leader.wait(), 3)

    def test_the_check_of_the_guide(self):
        (block,) = manual.blocks("use/services.md", "Health checks")
        port = cell.free_ports(1)
        check = block.text.strip().removeprefix("ELECT_CHECK=").replace("8080", str(port))
        (self.folder / "health").touch()
        server = sys.executable, "-m", "http.server", "--bind", "127.0.0.1", str(port)
        leader = self.elect(*QUICK, "--check", check, "--", *server, no_proxy="127.0.0.1")
        cell.until(lambda: leader.complained().count('/health HTTP/1.1" 200') > 1, 30, "the check passes")
        (self.folder / "health").unlink()
        self.assertEqual(leader.wait(), 77)

    def test_a_revoked_leader_exits_with_76(self):
        leader = self.elect("--check", "true", *JOB)
        self.lines("pid")
        health.kill_session(self.cell, leader)
        self.assertEqual(leader.wait(), 76)

    def test_a_killed_guardian_ends_the_job_and_the_check(self):
        check = '[ -z "$COORD_LOCK_TOKEN" ] || { echo $$ >checking; exec sleep 1000; }'
        leader = self.elect("--check", check, "--", "sh", "-c", "echo $PPID >guardian; echo $$ >pid; exec sleep 1000")
        pids = self.lines("pid") + self.lines("checking")
        os.kill(int(self.lines("guardian")[0]), signal.SIGKILL)
        self.assertEqual(leader.wait(), 76)
        self.assertFalse(any(cell.is_alive(int(pid)) for pid in pids))

    def test_try_wait_and_term_end_an_unfit_candidate(self):
        for limit in (["--try"], ["--wait", "200ms"]):
            candidate = self.elect(*limit, "--check", "false", *JOB)
            self.assertEqual(candidate.wait(), 75)
            self.assertIn("the check does not pass", candidate.complained())
        candidate = self.elect("--check", "false", *JOB)
        self.await_message(candidate, "unhealthy")
        candidate.signal(signal.SIGTERM)
        self.assertEqual(candidate.wait(), 75)
        for check in ("true", ""):
            self.assertEqual(self.elect("--try", f"--check={check}", "--", "sh", "-c", "exit 5").wait(), 5)
        self.occupy()
        self.assertEqual(self.elect("--try", "--check", "true", *JOB).wait(), 75)


if __name__ == "__main__":
    cell.main()
