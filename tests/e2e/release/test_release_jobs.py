#!/usr/bin/python3
"""The programs of releases 0.8 and 0.9 and of this tree read each other's records of scheduled jobs."""

import sys
from datetime import UTC, datetime, timedelta

from support import cell, release
from support.schedules import PRINT_TICK, Scene

MEMBERS = ["tick", "called", "finished", "host"]
DAY = timedelta(days=1)
PYTHON = """import coord, datetime, sys
with coord.connect() as cell:
    cell.once(sys.argv[1], datetime.datetime.fromisoformat(sys.argv[2]), lambda grant: print(grant.tick))"""


class Records(Scene):
    """The old programs have the real clock, so the daily schedule has its tick in the minute before the test."""

    OLD = release.V0_8

    def setUp(self):
        self.OLD.build("coordctl", "libcoord/python/all")
        super().setUp()
        self.tick = datetime.now(UTC).replace(second=0, microsecond=0)
        self.daily = f"--once-at={self.tick.minute} {self.tick.hour} * * *"
        self.set_clock(datetime.now())

    def prints(self, *command):
        done = cell.run(command, env={**self.environment, "PYTHONPATH": self.OLD.bin + "/../python"})
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return bool(done.stdout)

    def old_call(self, option):
        return self.prints(self.OLD.coordctl, "lock", option, self.path, "--", "sh", "-c", PRINT_TICK)

    def old_coordctl(self):
        return self.old_call("--once-per=1d")

    def old_python(self):
        return self.prints(sys.executable, "-B", "-c", PYTHON, self.path, self.tick.isoformat())

    def test_this_tree_continues_an_old_record(self):
        for old in self.old_coordctl, self.old_python:
            self.setUp()
            self.assertTrue(old())
            written = self.record()
            self.assertEqual(self.listed()["last_success"]["host"], written["host"])
            self.assertEqual((self.ran("--once-per=1d"), self.ran(self.daily), old()), ("", "", False))
            self.assertLessEqual(written.items(), self.record().items())
            self.assertTrue(self.ran(self.daily, at=self.tick + DAY))

    def test_the_old_programs_skip_a_finished_tick(self):
        self.assertTrue(self.ran(self.daily))
        written = self.record()
        self.assertEqual((self.old_coordctl(), self.old_python(), self.record()), (False, False, written))

    def test_the_old_programs_take_over_a_failed_tick(self):
        for old in self.old_coordctl, self.old_python:
            for yesterday in "true", "false":
                self.setUp()
                self.call(self.daily, at=self.tick - DAY, script=yesterday)
                self.assertEqual(self.call(self.daily, at=self.tick, script="exit 3").returncode, 3)
                self.assertEqual((old(), self.ran(self.daily), self.state()), (True, "", "ok"))

    def test_the_old_options_write_the_old_record(self):
        for option in "--once-per=1d", f"--once-for={self.tick.isoformat()}":
            self.setUp()
            self.assertEqual(self.call(option, script="false").returncode, 1)
            self.assertEqual(self.cell.ok("get", self.path).strip(), "")
            self.assertTrue(self.ran(self.daily, at=self.tick - DAY))
            self.assertTrue(self.ran(option, at=self.tick))
            self.assertEqual((list(self.record()), self.old_call(option)), (MEMBERS, False))


class RecordsOf09(Records):
    OLD = release.V0_9

    def old_listing(self):
        return cell.run([self.OLD.coordctl, "job", "ls", self.path], env=self.environment).stdout

    def test_this_tree_continues_an_old_record_with_a_cron_schedule(self):
        self.assertTrue(self.old_call(self.daily))
        written = self.record()
        self.assertEqual((self.ran(self.daily), self.state(), self.record()), ("", "ok", written))
        self.assertTrue(self.ran(self.daily, at=self.tick + DAY))

    def test_the_old_program_lists_and_continues_a_record_with_a_cron_schedule(self):
        self.assertEqual(self.call(self.daily, at=self.tick, script="exit 3").returncode, 3)
        self.assertIn("failed", self.old_listing())
        self.assertEqual(
            (self.old_call(self.daily), self.old_call(self.daily), self.ran(self.daily)), (True, False, "")
        )


if __name__ == "__main__":
    cell.main()
