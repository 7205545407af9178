#!/usr/bin/env python3
"""The console's page in a browser. It needs `tools/dev/install-deps browser`."""

import json
import time
import unittest

from support import browser, cell
from support.browser import DOWN, ENTER, LEFT, RIGHT, TAB

MARKUP = "<img src=x onerror=document.title='ran'>"
VIEWS = {"overview": "Member 1", "tree": "Value", "locks": "Locks", "elections": "Elections",
         "sessions": "Sessions", "changes": "Changes"}


@cell.full_only
@unittest.skipUnless(browser.IS_THERE, "needs chromium and chromium-driver")
class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1, options=cell.STEADY))
        cls.address = cls.enterClassContext(cls.cell.begin("console", "--write")).line()
        cls.page = cls.enterClassContext(browser.Browser())

    def go(self, place, text, width=1200):
        self.page.open("about:blank")
        self.page.resize(width, 800)
        self.page.open(f"{self.address}#{place}")
        self.page.shows(text)

    def tearDown(self):
        self.assertEqual(self.page.errors(), [])

    def test_it_shows_who_holds_a_lock_and_who_waits(self):
        holder = self.enterContext(self.cell.begin("lock", "/job"))
        holder.line()
        waiter = self.enterContext(self.cell.begin("lock", "/job"))
        for view in "overview", "locks":
            self.go(view, "/job")
            self.page.shows(f"pid {holder.process.pid}", ".holder")
            self.page.shows(f"pid {waiter.process.pid}", ".waiter")
        holder.process.terminate()
        self.page.shows(f"pid {waiter.process.pid}", ".holder")

    def test_a_change_appears_without_reloading(self):
        self.cell.ok("put", "/live", "before")
        self.go("tree?path=/live", "before")
        self.cell.ok("put", "/live", "afterwards")
        self.page.shows("afterwards", "pre")
        self.page.press("6")
        self.cell.ok("put", "/just-now", "")
        self.page.shows("created/just-now")

    def test_markup_stays_text_and_every_view_fits_a_phone(self):
        path = "/" + MARKUP + "w" * 150
        self.enterContext(self.cell.begin("elect", path, "--value", MARKUP)).line()
        self.enterContext(self.cell.begin("elect", path, "--value", "next"))
        for view, text in VIEWS.items():
            self.go(view, text if view == "sessions" else MARKUP, width=360)
            self.assertEqual(self.page.value("document.querySelectorAll('main img').length"), 0)
            self.assertLessEqual(self.page.value("document.documentElement.scrollWidth"), 360, view)
            self.assertNotEqual(self.page.value("document.title"), "ran")

    def test_the_keyboard_walks_the_tree_and_edits(self):
        self.cell.ok(input="put -p /keys/a/leaf old\nput /keys/b other\n")
        self.go("tree?path=/keys", "Value")
        self.page.press(DOWN + RIGHT)
        self.page.shows("leaf", ":focus")
        self.page.press(ENTER)
        self.page.shows("old", "pre")
        self.page.press(TAB)
        self.page.shows("Edit", ":focus")
        self.page.press(ENTER)
        self.page.value("document.activeElement.select()")
        self.page.press("new" + TAB + TAB + ENTER)
        self.page.shows("new", "pre")
        self.assertEqual(self.cell.ok("get", "/keys/a/leaf"), "new\n")
        self.page.press(LEFT)
        self.page.shows("b", ".children .name")
        for key, text in enumerate(VIEWS.values(), 1):
            self.page.press(str(key))
            self.page.shows(text)

    def test_a_folder_of_100000_nodes_stays_usable(self):
        self.cell.ok("import", seconds=300, input="".join(
            json.dumps({"path": f"/wide/n{i:06}", "content": f"value {i}"}) + "\n" for i in range(100000)))
        began = time.monotonic()
        self.go("tree?path=/wide", "n000199")
        self.page.value("document.querySelector('[name=from]').focus()")
        self.page.press("n099990" + ENTER)
        self.page.shows("n099990", ":focus")
        self.page.press(ENTER)
        self.page.shows("value 99990", "pre")
        self.assertLess(self.page.value("document.querySelectorAll('*').length"), 2000)
        cell.measured("the console opens a folder of 100,000 nodes and finds one, s", time.monotonic() - began)


if __name__ == "__main__":
    cell.main()
