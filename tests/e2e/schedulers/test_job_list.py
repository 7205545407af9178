#!/usr/bin/python3
"""`coordctl job ls` shows each failed, hung and missed job, and no healthy one."""

import json
import pathlib
import re
import shutil
import signal
import socket
import time
import unittest
from datetime import datetime, timedelta, timezone

from support import cell
from support.schedules import NIGHTLY, Scene

HOST = socket.gethostname()


class Epochs(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(1))
        self.cell.ok("lock", "--once-at=@yearly", "/jobs/shop/report", "--", "true")

    def begin_epoch(self):
        (server,), backup = self.cell.servers, self.cell.top + "/backup"
        self.cell.ok("backup", backup)
        server.kill()
        shutil.rmtree(server.directory)
        options = "--dir", server.directory, "--address", server.address, "--clone", "copy"
        cell.run([cell.COORDD, "restore", *options, backup], check=True)
        self.cell.start()

    def paths(self):
        return [job["path"] for job in self.cell.json("job", "ls")["jobs"]]

    def test_a_new_epoch_turns_no_folder_into_a_job(self):
        self.cell.ok("mkdir", "/jobs/empty")
        self.cell.ok("mkdir", "/jobs/failing")
        self.begin_epoch()
        self.assertEqual(self.paths(), ["/jobs/shop/report"])
        self.cell.ctl("lock", "--once-per=1d", "/jobs/failing", "--", "false")
        self.assertEqual(self.paths(), ["/jobs/failing", "/jobs/shop/report"])

    def test_nor_does_an_epoch_with_a_paused_job(self):
        self.cell.ok("lock", "--keep=1h", "/jobs/paused")
        self.begin_epoch()
        self.assertEqual(self.paths(), ["/jobs/paused", "/jobs/shop/report"])


class States(Scene):
    def test_a_missed_run_is_overdue_after_the_grace_time(self):
        self.ran(NIGHTLY)
        self.assertEqual(self.state("--max-age=1h", at="11T03:05Z"), "ok")
        self.assertEqual((self.state(at="11T03:05:01Z"), self.state("--grace=1h")), ("overdue", "ok"))
        self.ran(NIGHTLY)
        self.assertEqual(self.state(), "ok")

    def test_a_run_that_holds_up_the_next_tick_is_hung(self):
        self.hang(NIGHTLY)
        job = self.listed(at="11T02:00Z")
        since_ms = self.cell.lock(self.path)["holders"][0]["since_ms"]
        self.assertEqual((job["state"], job["running"]), ("running", {"host": HOST, "since_ms": since_ms}))
        self.assertEqual(self.state(at="11T03:06Z"), "hung")

    def test_a_failure_is_hidden_only_by_a_retry_or_a_success(self):
        self.call(NIGHTLY, script="exit 3")
        self.assertRegex(self.ctl("job", "ls", self.top).stdout, f"job +failed .*exit 3 on {re.escape(HOST)} in try 1")
        for moment, options, state in (
            ("10T04:00Z", [NIGHTLY], "running"),
            ("10T05:00Z", [], "failed"),
            ("11T03:00Z", [NIGHTLY], "failed"),
        ):
            self.set_clock(moment)
            holder = self.hang(*options, "--ttl=6s")
            self.assertEqual(self.state(), state, moment)
            holder.signal(signal.SIGKILL)
        self.ran(NIGHTLY)
        self.assertEqual(self.state(), "ok")

    def test_the_duration_leaves_out_the_wait(self):
        holder, waiter = self.hang(), self.begin(NIGHTLY, script="echo $(($(cat clock) + 7000)) >new; mv new clock")
        self.cell.wait_in_line(self.path)
        self.set_clock("10T04:00Z")
        holder.signal(signal.SIGTERM)
        self.assertEqual(waiter.wait(), 0)
        success = self.listed()["last_success"]
        self.assertEqual((success["duration_ms"], success["host"]), (7000, HOST))

    def test_a_skipping_call_stores_its_schedule(self):
        self.ran("--once-per=1d")
        self.assertEqual((self.ran(NIGHTLY), self.state(at="12T00:00Z")), ("", "overdue"))
        self.assertEqual((self.ran("--once-at=@monthly"), self.state()), ("", "ok"))

    def test_a_job_without_a_schedule_needs_a_maximum_age(self):
        now, later = datetime.now(), datetime.now() + timedelta(hours=30)
        for script, state in ("false", "new"), ("true", "ok"):
            self.call("--once-per=1d", at=now, script=script)
            self.assertEqual((self.state("--max-age=25h"), self.state(at=later)), (state, state))
            self.assertEqual(self.state("--max-age=25h"), "overdue")
        self.hang("--once-per=1d")
        self.assertEqual((self.state(), self.state("--max-age=25h")), ("running", "hung"))

    def test_a_paused_job_is_no_trouble(self):
        self.ran(NIGHTLY)
        sequencer = self.cell.ok("lock", "--keep=1h", self.path).strip()
        self.assertEqual((self.state(at="12T04:00Z"), self.ran(NIGHTLY, "--try")), ("paused", ""))
        self.cell.ok("unlock", sequencer)
        self.assertEqual(self.state(), "overdue")

    def test_a_pause_shows_its_end_and_its_reason(self):
        self.cell.ok("lock", "--keep=1h", "--note", 'the "%s" moves', self.path)
        pause = self.cell.json("job", "ls", self.path)["jobs"][0]["paused"]
        self.assertEqual(pause["note"], 'the "%s" moves')
        self.assertAlmostEqual(pause["until_ms"] - pause["since_ms"], 3_600_000, delta=60_000)
        until = datetime.fromtimestamp(pause["until_ms"] // 1000, timezone.utc)
        self.assertIn(f'until {until:%FT%TZ}: the "%s" moves\n', self.cell.ok("job", "ls", self.path))


class Output(Scene):
    def metrics(self):
        self.path = self.top + '/a"} 1 \\n%s é'
        self.ran(NIGHTLY)
        self.hang()
        return self.ctl("job", "ls", "--prometheus", self.top).stdout

    def test_paths_and_hosts_stay_text(self):
        label = json.dumps(self.top + '/a"} 1 \\n%s é', ensure_ascii=False)
        self.assertIn(f"coord_job_trouble{{path={label}}} 0", self.metrics().splitlines())
        self.assertEqual(self.listed()["path"], self.path)
        record = self.record()
        record["last"].update(tick=record["next"], host="a\n\x1b[2J")
        self.cell.ok("put", self.top + "/other", json.dumps(record, separators=(",", ":")))
        self.assertIn(r"on a\n\x1b[2J", self.ctl("job", "ls", self.top).stdout)

    @cell.not_replayed
    def test_the_reference_and_the_alerts_name_the_printed_metrics(self):
        def named_in(file):
            return set(re.findall(r"coord_job_\w+", pathlib.Path(cell.ROOT, file).read_text()))

        printed = set(re.findall(r"(?m)^\w+", self.metrics()))
        self.assertEqual(named_in("docs/reference/scheduled-jobs.md"), printed)
        self.assertLess(named_in("tools/monitoring/alerts.yml"), printed)

    @unittest.skipUnless(shutil.which("promtool"), "needs promtool: tools/dev/install-deps packages")
    def test_promtool_accepts_the_metrics(self):
        done = cell.run(["promtool", "check", "metrics"], input=self.metrics())
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_a_missing_path_is_trouble(self):
        done = self.ctl("job", "ls", "--prometheus", self.top)
        self.assertEqual((done.returncode, done.stdout), (1, ""))

    def test_a_thousand_jobs_are_listed_without_other_nodes(self):
        self.ran(NIGHTLY)
        paths = [f"{self.top}/team{number % 7}/{number}" for number in range(999)]
        nodes = {**dict.fromkeys(paths, self.cell.ok("get", self.path).strip()), self.top + "/setting": "blue"}
        lines = [f"put {path} '{value}' --parents\n" for path, value in nodes.items()]
        for first in range(0, len(lines), 100):
            self.cell.ok("txn", "-f", "-", input="".join(lines[first : first + 100]))
        began = time.monotonic()
        done = self.ctl("job", "ls", "-o", "raw", self.top)
        print(f"1,000 jobs were listed in {time.monotonic() - began:.2f} s")
        rows = [line.split()[:2] for line in done.stdout.splitlines()]
        self.assertEqual((done.returncode, rows), (0, [[path, "ok"] for path in sorted([self.path, *paths])]))


if __name__ == "__main__":
    cell.main()
