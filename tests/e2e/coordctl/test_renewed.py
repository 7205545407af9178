#!/usr/bin/env python3
"""`watch` and `leader --follow` go on when their session has expired."""

import json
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
