"""A cell and a wall clock that the test sets, for the tests of `lock --once-at` and `job ls`."""

import json
import os
import pathlib
import tempfile
import unittest
from datetime import datetime

from support import cell

TIMED = os.path.join(cell.HELPERS, "coordctl-timed")
NIGHTLY = "--once-at=0 3 * * *"
PRINT_TICK = "echo $COORD_TICK"
HANG = "echo began; exec sleep 1000"


class Scene(unittest.TestCase):
    """Each test has its own job at `path`. The clock begins at the nightly tick of 10 June 2025."""

    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1))

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.top = "/" + self.folder.name
        self.path = self.top + "/job"
        self.environment = {**self.cell.environment(), "CLOCK_FILE": str(self.folder / "clock"), "TZ": "UTC"}
        self.set_clock("10T03:00Z")

    def set_clock(self, moment):
        """Takes a datetime, or the rest of a time in June 2025."""
        moment = datetime.fromisoformat("2025-06-" + moment) if isinstance(moment, str) else moment
        (self.folder / "new").write_text(str(round(moment.timestamp() * 1000)))
        (self.folder / "new").rename(self.folder / "clock")

    def ctl(self, *words):
        return cell.run([TIMED, *words], env=self.environment)

    def call(self, *options, at=None, script=PRINT_TICK):
        if at:
            self.set_clock(at)
        return self.ctl("lock", *options, self.path, "--", "bash", "-c", script)

    def ran(self, *options, at=None):
        """Makes a call that must succeed silently. Returns the day and time of the tick that it ran, or ""."""
        done = self.call(*options, at=at)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return done.stdout[8:16]

    def begin(self, *options, script=PRINT_TICK, **variables):
        words = [TIMED, "lock", *options, self.path, "--", "sh", "-c", script]
        return self.enterContext(cell.Running(words, env={**self.environment, **variables}, cwd=self.folder))

    def hang(self, *options):
        running = self.begin(*options, script=HANG)
        running.line()
        return running

    def record(self):
        return json.loads(self.cell.ok("get", self.path))

    def listed(self, *options, at=None):
        """Returns the job's entry in the list, and checks that the exit code fits its state."""
        if at:
            self.set_clock(at)
        done = self.ctl("job", "ls", "--json", *options, self.path)
        (job,) = json.loads(done.stdout)["jobs"]
        is_trouble = job["state"] not in ("ok", "new", "running", "paused")
        self.assertEqual((done.returncode, job["trouble"]), (is_trouble, is_trouble), done.stderr)
        return job

    def state(self, *options, at=None):
        return self.listed(*options, at=at)["state"]
