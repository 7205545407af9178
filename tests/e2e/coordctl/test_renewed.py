#!/usr/bin/env python3
"""`watch` and `leader --follow` go on when their session has expired."""

import json
import shutil
import signal

from support import cell, health


class Renewed(health.Case):
    def expire(self, running):
        """Leaves it stopped, and without a session."""
        running.signal(signal.SIGSTOP)
        cell.until(lambda: health.session_of(self.cell, running) is None, 10, "it has expired")

    def test_a_watch_goes_on_with_the_present_state(self):
        self.cell.ok("put", "/app", "old")
        watch = self.begin("watch", "-r", "--value", "--json", "--ttl", "2s", "/app")
        watch.line()
        self.expire(watch)
        self.cell.ok("put", "/app", "new")
        watch.signal(signal.SIGCONT)
        watch.line(2)
        self.cell.ok("put", "/app/child", "later")
        watch.line(3)
        events = [json.loads(line) for line in watch.lines()]
        self.assertEqual(
            [(event["event"], event.get("content")) for event in events[:4]],
            [("present", "old"), ("resync", None), ("present", "new"), ("created", "later")],
        )
        self.assertLess(events[1]["revision"], events[3]["revision"])
        watch.signal(signal.SIGTERM)
        self.assertEqual(watch.wait(), 0)

    @cell.full_only  # a client gives its session up only after a grace of 45 s
    def test_both_end_if_another_cell_takes_the_address(self):
        self.cell.ok("put", "/app", "old")
        self.begin("elect", "/leader", "--value", "first").line()
        both = self.begin("watch", "--ttl", "2s", "/app"), self.begin("leader", "--follow", "--ttl", "2s", "/leader")
        for running in both:
            running.line()
            self.expire(running)
        server = self.cell.server(1)
        server.stop()
        shutil.rmtree(server.directory)
        server.init("cd" * 16, self.cell.members)
        self.cell.start()
        for running in both:
            running.signal(signal.SIGCONT)
        for running in both:
            self.assertEqual(running.wait(90), 76)
            self.assertIn("wrong cell", running.complained())

    def test_leader_follow_goes_on_with_the_present_leader(self):
        first = self.begin("elect", "/leader", "--value", "first")
        first.line()
        follower = self.begin("leader", "--follow", "--json", "--ttl", "2s", "/leader")
        follower.line()
        health.kill_session(self.cell, follower)
        follower.line(1)
        self.expire(follower)
        first.signal(signal.SIGTERM)
        self.begin("elect", "/leader", "--value", "second").line()
        follower.signal(signal.SIGCONT)
        follower.line(2)
        self.assertEqual(
            [(report["value"], report["missed"]) for report in map(json.loads, follower.lines())],
            [("first", False), ("first", False), ("second", True)],
        )
        follower.signal(signal.SIGTERM)
        self.assertEqual(follower.wait(), 0)


if __name__ == "__main__":
    cell.main()
