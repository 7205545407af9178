#!/usr/bin/env python3
"""The console's page in a browser. test_console_outages.py takes its views through outages."""

import contextlib
import json
import re
import signal
import socket
import time
import unittest

from support import browser, cell
from support.browser import DOWN, ENTER, LEFT, RIGHT, TAB

MARKUP = "<img src=x onerror=document.title='ran'>"
VIEWS = {"overview": "Member 1", "tree": "Value", "locks": "Locks", "elections": "Elections",
         "sessions": "Sessions", "changes": "Changes"}
DRAFT = "document.querySelector('textarea').value"
IS_OPEN = "document.querySelector('dialog').open"
SELECTED_IN_VIEW = """(row => {
    const box = row?.getBoundingClientRect();
    return box && row.contains(document.elementFromPoint(box.x + 20, box.y + box.height / 2)) && row.firstChild.textContent
})(document.querySelector('.children [aria-current]'))"""


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1, options=cell.STEADY))
        cls.address = cls.enterClassContext(cls.cell.begin("console", "--write", "--deadline", "10m")).line()
        cls.page = cls.enterClassContext(browser.Browser())

    def go(self, place, text, width=1200):
        self.page.open("about:blank")
        self.page.resize(width, 800)
        self.page.open(f"{self.address}#{place}")
        self.page.shows(text)

    def edit(self, path, draft):
        self.go(f"tree?path={path}", "Generation")
        self.page.click("Edit")
        self.page.value("document.querySelector('textarea').select()")
        self.page.press(draft)

    @contextlib.contextmanager
    def stalled(self):
        self.cell.servers[0].pause()
        try:
            yield
        finally:
            self.cell.servers[0].resume()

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

    def test_a_pending_save_is_shown_and_its_answer_closes_no_other_dialog(self):
        self.cell.ok("put", "/pending", "old")
        self.edit("/pending", "sent")
        with self.stalled():
            self.page.click("Save")
            self.page.shows("cannot be cancelled", "#pending")
            self.page.click("Close")
            self.page.shows("Saving /pending", "#notices")
            self.page.click("New child")
            self.page.press("child" + TAB + "typed")
        self.page.shows("/pending was saved.", "#notices")
        self.assertEqual((self.page.value(IS_OPEN), self.page.value(DRAFT)), (True, "typed"))
        self.page.click("Create")
        self.page.shows("typed", "main pre")
        self.assertEqual(self.cell.ok(input="get /pending\nget /pending/child\n"), "sent\ntyped\n")

    def test_a_save_that_fails_after_its_dialog_was_closed_keeps_the_draft(self):
        self.cell.ok("put", "/late", "old")
        self.edit("/late", "mine")
        self.cell.ok("put", "/late", "theirs")
        with self.stalled():
            self.page.click("Save")
            self.page.click("Close")
        self.page.shows("/late was not saved", "#notices")
        self.page.click("Reopen")
        self.page.shows("theirs", "dialog pre")
        self.assertEqual(self.page.value(DRAFT), "mine")

    def test_a_save_whose_answer_is_lost_is_not_called_failed(self):
        self.cell.ok("put", "/lost", "old")
        console = self.enterContext(self.cell.begin("console", "--write", "--deadline", "10m"))
        self.address = console.line()
        self.edit("/lost", "mine")
        with self.stalled():
            self.page.click("Save")
            console.signal(signal.SIGKILL)
            self.page.shows("It is unknown whether /lost was saved", "dialog")
        self.assertEqual(self.page.value(DRAFT), "mine")

    def test_a_conflict_shows_the_other_value_and_keeps_the_draft(self):
        self.cell.ok("put", "/contested", "old")
        self.edit("/contested", "mine")
        self.cell.ok("put", "/contested", MARKUP)
        self.page.click("Save")
        self.page.shows("/contested was not saved, because it has changed", "dialog")
        self.assertEqual((self.page.text("dialog pre"), self.page.value(DRAFT)), (MARKUP, "mine"))
        self.assertEqual(self.cell.ok("get", "/contested"), MARKUP + "\n")
        self.cell.ok("rm", "/contested")
        self.page.click("Save")
        self.page.shows("somebody has deleted it", "dialog")
        self.page.click("Save")
        self.page.shows("mine", "main pre")
        self.page.click("Delete")
        self.cell.ok("put", "/contested", "newer")
        self.page.click("Delete")
        self.page.shows("newer", "dialog pre")
        self.page.click("Delete")
        self.page.shows("/contested was deleted.", "#notices")
        self.assertNotIn("contested", self.cell.ok("ls", "/"))

    def test_crlf_is_kept_and_other_values_say_why_they_have_no_editor(self):
        values = {"crlf": b"a\r\nb\r\n", "mixed": b"a\r\nb\n", "binary": b"\xff\0"}
        for name, value in values.items():
            self.cell.ok("put", "-p", f"/ends/{name}", input=value, text=False)
        self.go("tree?path=/ends/crlf", "Generation")
        self.page.click("Edit")
        self.page.press("c" + ENTER)
        self.page.click("Save")
        self.page.shows("c", "main pre")
        self.assertEqual(self.cell.ok("get", "-o", "raw", "/ends/crlf", text=False), b"a\r\nb\r\nc\r\n")
        for name, reason in ("mixed", "mixed line ends"), ("binary", "it is not text"):
            self.go(f"tree?path=/ends/{name}", reason)
            self.assertNotIn("Edit", self.page.text("main button"))

    def test_the_question_before_a_revocation_names_the_holder(self):
        holder = self.enterContext(self.cell.begin("lock", "/revoked"))
        holder.line()
        session = self.cell.lock("/revoked")["holders"][0]["session"]
        self.go("locks?path=/revoked", "holds")
        self.page.click("Revoke")
        self.page.shows(f"process {holder.process.pid} on the host {socket.gethostname()}, session {session}", "dialog")
        self.page.click("Revoke")
        self.assertEqual(holder.wait(), 76)

    def test_a_revocation_is_not_called_done_while_a_hung_holder_has_the_lock(self):
        holder = self.enterContext(self.cell.begin("lock", "/hung", "--ttl", "60s"))
        holder.line()
        self.go("locks?path=/hung", "holds")
        holder.signal(signal.SIGSTOP)
        try:
            self.page.click("Revoke")
            self.page.click("Revoke")
            self.page.shows("/hung is being revoked", "#notices")
            self.page.shows("revoking")
            self.assertNotIn("was revoked", self.page.text("#notices"))
        finally:
            holder.signal(signal.SIGCONT)
        self.page.shows("/hung was revoked.", "#notices")
        self.assertIsNone(self.cell.lock("/hung"))

    def test_changes_show_who_wrote_what_also_after_many_other_revisions(self):
        self.cell.ok("put", "-p", "/app/port", "8080")
        writer = self.enterContext(self.cell.begin("put", "/app/port", MARKUP))
        self.assertEqual(writer.wait(), 0)
        self.cell.ok(input="put /noise x\n" * 250)
        self.go("tree?path=/app/port", "Generation")
        self.page.value("[...document.querySelectorAll('main a')].find(a => a.textContent === 'Changes').click()")
        self.page.shows(f"wrote,/app/port,8080,{MARKUP},", "tbody tr:first-child td")
        self.assertRegex(self.page.text("tbody tr:first-child td"), rf"pid {writer.process.pid},\d{{4}}-\d\d-\d\d ")
        self.cell.ok("forget", "/app/port")
        self.page.shows("wrote,/app/port,forgotten,", "tbody td")
        self.assertNotIn("Put back", self.page.text("main"))

    def test_without_a_history_changes_show_the_events_of_a_quiet_path(self):
        own = self.enterContext(cell.Cell(1, options=(*cell.STEADY, "--level-after", "never")))
        own.ok(input="put /quiet x\n" + "put /noise x\n" * 250)
        self.address = self.enterContext(own.begin("console")).line()
        self.go("changes?path=/quiet", "created/quiet")
        self.assertNotIn("Who", self.page.text("th"))

    def test_an_old_value_is_put_back_after_a_confirmation(self):
        old = "a long value " * 30
        for value in old, "mistake":
            self.cell.ok("put", "/undone", value)
        self.go("changes?path=/undone", "mistake")
        self.page.click("Put back")
        self.page.shows(f"mistake,{old}", "dialog[open] pre")
        self.cell.ok("put", "/undone", "theirs")
        self.page.click("Put back")
        self.page.shows(f"theirs,{old}", "dialog pre")
        self.assertEqual(self.cell.ok("get", "/undone"), "theirs\n")
        self.page.click("Put back")
        self.page.shows("/undone was put back.", "#notices")
        self.assertEqual(self.cell.ok("get", "/undone"), old + "\n")
        self.cell.ok("rm", "/undone")
        self.page.shows("deleted/undone")
        self.page.click("Put back")
        self.page.shows("will be created", "dialog[open]")
        self.page.click("Put back")
        self.page.shows("created/undone", "tbody tr:first-child")
        self.assertEqual(self.cell.ok("get", "/undone"), old + "\n")

    def test_a_lock_shows_its_former_holders(self):
        leader = self.enterContext(self.cell.begin("elect", "/former", "--value", "a:80"))
        leader.line()
        force = self.enterContext(self.cell.begin("unlock", "--force", "/former"))
        self.assertEqual(force.wait(), 0)
        self.go("tree?path=/former", "Former holders")
        self.assertRegex(self.page.text("tbody td"), rf"pid {leader.process.pid},.*,a:80,forced by .* pid {force.process.pid}$")

    def test_saving_a_registration_that_has_ended_creates_no_node(self):
        instance = self.enterContext(self.cell.begin("register", "/instance", "a:80"))
        cell.until(lambda: self.cell.ctl("get", "/instance").returncode == 0, 30, "it is registered")
        self.edit("/instance", "b:80")
        instance.signal(signal.SIGTERM)
        instance.wait()
        for _ in range(2):
            self.page.click("Save")
            self.page.shows("it has gone with the program", "#failure")
        self.assertNotIn("instance", self.cell.ok("ls", "/"))

    def test_the_page_of_a_lock_shows_more_than_12_waiters(self):
        self.enterContext(self.cell.begin("lock", "/queue")).line()
        for _ in range(14):
            self.enterContext(self.cell.begin("lock", "/queue"))
        self.cell.wait_in_line("/queue", 14)
        self.go("locks?path=/queue", "and 2 more")
        self.page.value("document.querySelector('.queue a').click()")
        self.page.shows("14. ", ".waiter")

    def test_deleting_the_last_child_of_a_page_shows_the_others(self):
        self.cell.ok(input="put -p /paged/first 1\nput /paged/last 2\n")
        self.go("tree?path=/paged/last&after=first", "Generation")
        self.page.click("Delete")
        self.page.click("Delete")
        self.page.shows("first", ".children")

    def test_an_election_is_listed_during_its_delay(self):
        campaign = "elect", "/delayed", "--delay", "60s", "--no-witness", "--value", "the value"
        leader = self.enterContext(self.cell.begin(*campaign, "--ttl", "4s"))
        leader.line()
        candidates = [self.enterContext(self.cell.begin(*campaign)) for _ in range(2)]
        self.cell.wait_in_line("/delayed", 2)
        leader.signal(signal.SIGKILL)
        self.go("elections?path=/delayed", "Elections")
        self.page.shows("no leader")
        self.assertRegex(self.page.text("main .pill"), r"^no leader,delayed for \d+ s,2 candidates$")
        self.assertNotIn("the value", self.page.text("main"))
        for candidate in candidates:
            self.page.shows(f"pid {candidate.process.pid}", ".waiter")

    def test_a_node_far_down_a_folder_stays_selected_and_in_view(self):
        names = [f"n{i:04}" for i in range(3000)] + ["z" * 255]
        self.cell.ok("import", input="".join(json.dumps({"path": f"/far/{n}", "content": n}) + "\n" for n in names))

        def is_in_view(name):
            cell.until(lambda: self.page.value(SELECTED_IN_VIEW) == name, 30, f"{name} is selected and in view")

        for name in "n0150", "n2500", names[-1]:
            self.go("tree", "Value")
            self.page.press(f"//far/{name}{ENTER}")
            is_in_view(name)
        self.edit("/far/n2150&after=n2000", "changed")
        self.page.click("Save")
        self.page.shows("changed", "main pre")
        is_in_view("n2150")

    def test_times_fit_the_data_while_the_page_is_paused(self):
        self.go("overview", "Member 1")
        self.page.press("p")
        self.enterContext(self.cell.begin("lock", "/timed")).line()
        since_s = self.cell.lock("/timed")["holders"][0]["since_ms"] / 1000
        cell.until(lambda: time.time() - since_s > 2, 10, "the lock is 2 s old")
        self.page.value("location.hash = 'locks?path=/timed'")
        self.page.shows("holds for")
        held_s = int(re.search(r"holds for (\d+) s", self.page.text("main"))[1])
        self.assertTrue(2 <= held_s <= time.time() - since_s, held_s)
        cell.until(lambda: re.fullmatch(r"data is [1-9]\d* s old", self.page.text("#age")), 30, "it ages")
        self.page.shows(f"holds for {held_s} s")

    def test_slow_answers_are_marked_as_old_and_are_no_outage(self):
        self.cell.ok("put", "/slow", "before")
        self.go("tree?path=/slow", "before")
        self.page.value("""void (window.fetch = (plain => async (address, options) => {
            if (/children|pulse/.test(address)) await (window.gate ??= new Promise(open => window.release = open));
            return plain(address, options);
        })(window.fetch))""")
        self.cell.ok("put", "/slow", "afterwards")
        cell.until(lambda: self.page.text("#age, #health, #trouble").endswith(" s old,checking"), 30, "it is only old")
        self.page.value("release()")
        self.page.shows("afterwards", "pre")
        cell.until(lambda: not self.page.text("#age, #trouble"), 30, "it is current")

    @cell.full_only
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
