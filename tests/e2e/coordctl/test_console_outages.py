#!/usr/bin/env python3
"""The console's page never shows old data as current. Each view has a window of its own when an outage begins."""

import contextlib
import re
import signal
import time
import unittest

from support import browser, cell

# For each view: its place, and something that it shows while all is well.
VIEWS = {
    "overview": ("overview", "1 waiting"),
    "tree": ("tree?path=/app/config", "the value"),
    "locks": ("locks", "/app/job"),
    "elections": ("elections", "the leader"),
    "sessions": ("sessions", "pid"),
    "changes": ("changes", "/app/config"),
}
CLAIMS_OF_NOTHING = r"Nobody waits|No (requests|writes|lock|election|client|change|nodes)|None on"
RED = "unreachable", "no leader", "disconnected"
CHART_LINE = "document.querySelector('path.line').getAttribute('d')"
ENDS_EARLY = r"[ML](\d\d?|[1-4]\d\d|5[0-8]\d)\.\d [\d.]+h0$"  # the present is at 600


class Outages(unittest.TestCase):
    consoles: dict

    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(3))
        cls.page = cls.enterClassContext(browser.Browser())
        cls.windows = {view: cls.page.new_window() for view in VIEWS}
        cls.hold("elect", "/app/boss", "--value", "the leader").line()
        cls.hold("lock", "/app/job").line()
        cls.hold("lock", "/app/job")
        cls.open_windows()

    @classmethod
    def hold(cls, *words):
        return cls.enterClassContext(cls.cell.begin(*words, "--ttl", "60s"))

    @classmethod
    def each_view(cls):
        for view, window in cls.windows.items():
            cls.page.switch_to(window)
            yield view

    @classmethod
    def open_windows(cls):
        """With this deadline, a page that waits for a failed read never reports the outage."""
        cls.consoles = {view: cls.enterClassContext(cls.cell.begin("console", "--deadline", "10m")) for view in VIEWS}
        for view in cls.each_view():
            cls.page.open(f"{cls.consoles[view].line()}#{VIEWS[view][0]}")

    def setUp(self):
        self.cell.start()
        self.cell.ok("put", "/app/config", "the value")
        self.expect_current_views()
        self.page.switch_to(self.windows["overview"])
        cell.until(lambda: re.match(r"reads \d", self.page.text(".legend")), 30, "the chart has a line")
        self.runs_count = self.page.value(CHART_LINE).count("M")

    def tearDown(self):
        self.assertEqual(self.page.errors(), [])

    def expect_current_views(self):
        for view in self.each_view():
            self.page.shows(VIEWS[view][1])
            cell.until(
                lambda: not self.page.text("#trouble, #age, main.old")
                and re.fullmatch(r"healthy|\d findings?", self.page.text("#health")),
                30,
                f"{view} is current",
            )

    def expect_outage(self, words):
        began = time.monotonic()
        for view in self.each_view():
            self.page.shows(words, "#trouble")
            cell.until(lambda: self.page.text("#health.bad") in RED, 30, f"{view} is red")
        cell.measured("all views of the console report an outage, s", time.monotonic() - began)
        for view in self.each_view():
            if view == "overview":
                self.expect_unknown_overview()
                cell.until(lambda: re.search(ENDS_EARLY, self.page.value(CHART_LINE)), 30, "the chart's line ends")
                continue
            self.page.shows(VIEWS[view][1], "main.old")
            cell.until(lambda: re.fullmatch(r"data is ([2-9]|\d\d+) s old", self.page.text("#age")), 30, "it ages")
        # The last window now visits every view, and ends at its own.
        for key, view in enumerate(VIEWS, 1):
            self.page.press(str(key))
            if view == "overview":
                self.expect_unknown_overview()
            else:
                self.page.shows("Unknown until the cell answers.")
            self.page.shows(words, "#trouble")

    def expect_unknown_overview(self):
        for title in "Contended locks", "Busiest paths", "Busiest sessions", "Slowest writes":
            cell.until(lambda: re.search(f"{title}[A-Za-z ]*?Unknown", self.page.text("main")), 30, f"{title}: unknown")
        self.assertNotRegex(self.page.text("main"), CLAIMS_OF_NOTHING)
        self.page.shows("reads –,writes –", ".legend")
        self.page.shows("Writes/s–Reads/s–", ".tiles")
        self.page.shows("Locks–", ".tiles")

    def expect_recovery(self):
        self.cell.start()
        self.cell.ok("put", "/app/config", self.id())
        self.page.switch_to(self.windows["tree"])
        self.page.shows(self.id())
        self.cell.ok("put", "/app/config", "the value")
        self.expect_current_views()
        self.page.switch_to(self.windows["overview"])
        cell.until(lambda: self.page.value(CHART_LINE).count("M") > self.runs_count, 30, "the chart has a gap")

    def test_a_stopped_cell(self):
        self.cell.kill_all()
        self.expect_outage("The cell is unreachable")
        self.expect_recovery()

    def test_a_stalled_cell(self):
        with contextlib.ExitStack() as stalled:
            for server in self.cell.servers:
                server.pause()
                stalled.callback(server.resume)
            self.expect_outage("The cell is unreachable")
        self.expect_recovery()

    def test_a_lost_majority(self):
        for server in self.cell.followers():
            server.kill()
        self.expect_outage("The cell is unreachable")
        self.page.switch_to(self.windows["overview"])
        cell.until(lambda: self.page.text(".member .pill").count("unreachable") == 2, 30, "it names who is missing")
        self.expect_recovery()

    def test_the_end_of_the_console(self):
        for console in self.consoles.values():
            console.signal(signal.SIGTERM)
            self.assertEqual(console.wait(), 0)
        self.expect_outage("The console has stopped")
        self.open_windows()
        self.expect_current_views()


if __name__ == "__main__":
    cell.main()
