#!/usr/bin/python3
"""This tree continues the records of scheduled jobs that the releases since 0.8 wrote, and writes what they read."""

import json
import re
import sys
from datetime import UTC, datetime, timedelta

from support import cell, release
from support.schedules import PRINT_TICK, Scene
import records

MEMBERS = ["tick", "called", "finished", "host"]
DAY = timedelta(days=1)


class Stored(Scene):
    """The clock is set to the time at which the old program was called."""

    def each_record(self):
        """Yields the option that makes the same call, and the record."""
        for old in release.ALL[release.ALL.index(release.V0_8) :]:
            calls = json.loads(records.jobs_file(old).read_bytes())
            self.assertGreaterEqual(len(calls), 3)
            for call in calls:
                print(old.version, call["program"], call["option"])
                self.setUp()
                self.called = datetime.fromisoformat(json.loads(call["record"])["called"])
                self.daily = records.daily_at(self.called)
                self.set_clock(self.called)
                yield call["option"], call["record"]

    def test_this_tree_continues_an_old_record(self):
        for option, text in self.each_record():
            self.cell.ok("put", "--parents", self.path, text)
            written = json.loads(text)
            self.assertEqual(self.listed()["last_success"]["host"], written["host"])
            self.assertEqual((self.ran(option), self.ran(self.daily), self.state()), ("", "", "ok"))
            self.assertLessEqual(written.items(), self.record().items())
            self.assertTrue(self.ran(self.daily, at=self.called + DAY))

    def test_this_tree_writes_each_member_of_an_old_record_in_its_place_and_form(self):
        for option, text in self.each_record():
            self.assertTrue(self.ran(option))
            written, now = json.loads(text), self.record()
            self.assertEqual(now["tick"], written["tick"])
            self.assertEqual(form(now)[: len(form(written))], form(written))


def form(record):
    """Returns the names of the members in their order, each with the form of its value."""

    def of(name, value):
        if isinstance(value, dict):
            return form(value)
        return "text" if name == "host" else re.sub(r"\d+", "N", json.dumps(value))

    return [(name, of(name, value)) for name, value in record.items()]


class LastRelease(Scene):
    """The old programs have the real clock, so the daily schedule has its tick in the minute before the test."""

    OLD = release.LAST

    def setUp(self):
        self.OLD.build()
        super().setUp()
        self.tick = datetime.now(UTC).replace(second=0, microsecond=0)
        self.daily = records.daily_at(self.tick)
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
        return self.prints(sys.executable, "-B", "-c", records.PYTHON, self.path, self.tick.isoformat())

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
