#!/usr/bin/env python3
"""Clients follow the successor of a leader that answers nothing and closes no connection."""

import json
import os
import time
import unittest

from support import cell

# Such a session sends a KeepAlive every 20 s, so only a follower can tell it sooner.
LONG_LEASE = ("--ttl", "60s")
TOLD_S = 10


def sockets(running):
    folder = f"/proc/{running.process.pid}/fd"
    paths = (os.path.realpath(os.path.join(folder, fd)) for fd in os.listdir(folder))
    return sum("socket:" in path for path in paths)


class SilentLeader(unittest.TestCase):
    def setUp(self):
        self.own = self.enterContext(cell.Cell())

    def begin(self, *arguments):
        return self.enterContext(self.own.begin(*arguments, *LONG_LEASE))

    def test_a_watcher_follows_two_successors_and_a_new_client_finds_them(self):
        self.own.ok("put", "/key", "0")
        watcher = self.begin("watch", "/key")
        watcher.line()
        for turn in (1, 2):
            self.own.leader().pause()
            began = time.monotonic()
            self.own.ok("put", "/key", str(turn))
            watcher.line(turn)
            self.assertLess(time.monotonic() - began, TOLD_S)

    def test_watchers_follow_although_a_follower_falls_silent_too(self):
        self.own.ok("put", "/key", "0")
        watchers = [self.begin("watch", "/key") for _ in range(16)]  # each follower is asked by some
        for watcher in watchers:
            watcher.line()
        cell.until(lambda: min(map(sockets, watchers)) > 1, 10, "followers are asked")
        for server in self.own.leader(), self.own.followers()[0]:
            server.pause()
        began = time.monotonic()
        self.own.ok("put", "/key", "1")
        for watcher in watchers:
            watcher.line(1)
        self.assertLess(time.monotonic() - began, TOLD_S)

    def test_a_waiter_asks_two_followers_only_until_it_holds_the_lock(self):
        holder = self.begin("lock", "/lock", "--no-witness")
        holder.line()
        waiter = self.begin("lock", "/lock", "--no-witness")
        self.own.wait_in_line("/lock")
        cell.until(lambda: (sockets(holder), sockets(waiter)) == (1, 3), 10, "followers are asked")
        self.own.leader().pause()
        began = time.monotonic()
        holder.process.terminate()
        waiter.line()
        self.assertLess(time.monotonic() - began, TOLD_S)
        cell.until(lambda: sockets(waiter) == 1, 10, "the idle holder asks nobody")

    def test_the_benchmark_times_a_write_a_waiter_and_a_watcher(self):
        done = cell.run([cell.BENCH, "--endpoints", self.own.endpoints,
                         "--warmup", "0", "--count", "1", "leader-silent"])
        self.assertEqual(done.returncode, 0, done.stderr)
        result = json.loads(done.stdout)
        for field in ("p90_us", "waiter_p90_us", "watcher_p90_us"):
            self.assertGreater(result[field], 0, field)

    def test_step_down_to_a_silent_member_is_refused(self):
        silent = self.own.followers()[0]
        silent.pause()
        done = self.own.ctl("step-down", "--to", str(silent.id))
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(f"--to: member {silent.id} cannot take over", done.stderr)


if __name__ == "__main__":
    cell.main()
