#!/usr/bin/python3
"""The crontabs of the README and the guide work in cron's bare environment, on a cell from Setup, through an outage."""

import json
import re
import shlex
import signal
import time

from support import cell, hosts, manual

README = "../README.md", "Use it"
GUIDE = "use/scheduled-jobs.md", "Scheduled jobs"
OUTAGE_S = 20  # longer than the default lease and deadline
REPORT = "echo reported; until [ -e finish ]; do sleep 0.1; done"


class Crontabs(hosts.Hosts):
    def setUp(self):
        super().setUp()
        self.set_up()
        self.sh("coordctl cert user prod report")
        self.sh("coordctl acl set /jobs report=write")
        self.program("report", REPORT)
        self.names |= {
            "/usr/bin": cell.BIN,
            "/usr/local/bin": f"{self.folder}/bin",
            "/etc/report/tls": f"{self.folder}/prod/report",
            "'0 3 * * *'": "'0 3 29 2 *'",  # so that no tick begins during the test
        }

    def fire(self, page, job, edit=str, line=0):
        """Starts a line as cron does. `edit` may change its command."""
        (text,) = [self._real(block.text, "") for block in manual.blocks(*page) if block.language == "crontab"]
        environment = {"PATH": "/usr/bin:/bin", "HOME": str(self.folder), **dict(re.findall(r"(?m)^(\w+)=(.*)", text))}
        command = edit(re.findall(r"(?m)^\d\S*(?: \S+){4} (.*)", text)[line].replace("/jobs/report", f"/jobs/{job}"))
        return self.enterContext(cell.Running(["/bin/sh", "-c", command], env=environment, cwd=self.folder))

    def replicas(self, *arguments):
        return [self.fire(*arguments) for _ in range(3)]

    def waiters_count(self):
        return sum(len(lock["waiters"]) for lock in json.loads(self._script("coordctl locks --json /jobs"))["locks"])

    def test_three_replicas_run_a_job_once_through_an_outage(self):
        def by_default(command):
            return "exec " + command.replace("--deadline 1h", "")

        def in_the_shell(command):
            _, program, words = by_default(command).split(" ", 2)
            return f"echo {shlex.quote(words)} | {program}"

        edits = {"ends": str, "ends-by-default": by_default, "ends-in-the-shell": in_the_shell}
        jobs = {job: self.replicas(GUIDE, job, edit) for job, edit in edits.items()}
        limited = self.fire(GUIDE, "limited", lambda command: command.replace("--deadline 1h", "--deadline 10s"))
        stopped = self.fire(GUIDE, "stopped", by_default)
        for calls in *jobs.values(), [limited], [stopped]:
            cell.until(lambda: any(call.said() for call in calls), 30, "the job runs")
        cell.until(lambda: self.waiters_count() == 2 * len(jobs), 30, "the other replicas wait")

        for host in "abc":
            self.kill(host)
        (self.folder / "finish").touch()
        jobs |= {"begins": self.replicas(GUIDE, "begins"), "readme": self.replicas(README, "readme")}
        time.sleep(OUTAGE_S / 4)
        stopped.signal(signal.SIGTERM)
        time.sleep(OUTAGE_S * 3 / 4)
        for host in "abc":
            self.sh("systemctl start coordd", on=host)

        for job, calls in jobs.items():
            with self.subTest(job):
                results = sorted((call.wait(60), call.said(), call.complained()) for call in calls)
                self.assertEqual(results, [(0, "", ""), (0, "", ""), (0, "reported\n", "")])
        self.assertNotIn(0, (limited.wait(), stopped.wait()))
        self.assertIn("may run again", limited.complained())

        def mail():
            listing = self.fire(GUIDE, "", line=1)
            listing.wait()
            return listing.said()

        cell.until(lambda: re.search("/jobs/limited +failed", mail()), 60, "the list names the unrecorded job")


if __name__ == "__main__":
    cell.main()
