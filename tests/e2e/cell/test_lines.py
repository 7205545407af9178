#!/usr/bin/env python3
"""A change that needs seconds to cross a line costs no lock, and is sent about once. tests/bench/lines judges its time."""

import contextlib
import os
import pathlib
import sys
import unittest

from support import cell, lines, package, unshared

WAITING = "coord_send_waiting_bytes"
IMPATIENT_READER = """
import concurrent.futures, contextlib, coord, time
def read(end):
    while time.monotonic() < end:
        with contextlib.suppress(coord.Timeout, coord.Unavailable):
            c.get("/config", freshness="stale")
with coord.Cell(timeout=1) as c, concurrent.futures.ThreadPoolExecutor(4) as pool:
    grant = None
    while grant is None:
        with contextlib.suppress(coord.Timeout, coord.Unavailable):
            grant = c.lock("/job").grant()
    list(pool.map(read, [time.monotonic() + 13] * 4))
    grant.check()
    print("kept")
"""


class Lines(unittest.TestCase):
    def start(self, count):
        stack = self.enterContext(contextlib.ExitStack())
        places = [lines.place(number, stack) for number in range(1, count + 1)]
        if cell.run(
            [
                *places[0]["server"],
                "/usr/sbin/tc",
                *"qdisc add dev eth0 root tbf rate 1gbit burst 1mb latency 1s".split(),
            ]
        ).returncode:
            self.skipTest("the kernel has no tbf")
        own = lines.PlacedCell(places)
        own.options += cell.STEADY
        self.enterContext(own).ok("put", "/config", "first")
        return own

    def test_holders_keep_their_locks_while_a_change_fills_the_leaders_line(self):
        own, count = self.start(1), cell.sized(120, 400)
        holders = self.enterContext(lines.Holders(own, count))
        holders.counts()
        leader = own.leader()
        lines.shape("eth0", 40, own.places[leader.id - 1]["server"])
        outcome = lines.change(
            own,
            holders,
            cell.deadline(30),
            lambda: cell.until(lambda: own.metric(leader, WAITING) > 0, 10, "messages wait for their turn"),
        )
        self.assertEqual((outcome.values, outcome.lapses, outcome.elections), (count, 0, 0))
        self.assertLess(outcome.times_the_bytes, 1.3)
        self.assertEqual(own.metric(leader, WAITING), 0)

    def test_healthy_watchers_do_not_wait_for_each_dead_one(self):
        own = self.start(1)
        site = lines.place(2, self.enterContext(contextlib.ExitStack()))
        dead = self.enterContext(lines.Holders(own, 80, name="dead", prefix=site["server"]))
        healthy = self.enterContext(lines.Holders(own, 8))  # they are spread over the queue
        dead.counts()
        healthy.counts()
        lines.shape("eth0", 40, own.places[0]["server"])
        lines.sh(f"ip route add blackhole {site['host']}")
        self.addCleanup(lines.sh, f"ip route delete blackhole {site['host']}")

        def have_it():
            sockets = pathlib.Path(f"/proc/{own.servers[0].pid}/net/tcp").read_text().splitlines()[1:]
            unsent_bytes = [int(row.split()[4].partition(":")[0], 16) for row in sockets]
            self.assertLess(sum(size > 10000 for size in unsent_bytes), dead.count // 2, "transfers that have begun")
            return healthy.counts()[0] == healthy.count

        own.ok("put", "/config", input="x" * lines.VALUE_BYTES)
        cell.until(have_it, 30, "the healthy watchers have the value")
        self.assertEqual(healthy.counts()[1], 0)

    def test_a_revocation_waits_for_no_turn(self):
        own = self.start(1)
        holders = self.enterContext(lines.Holders(own, 160))
        holders.counts()
        lines.shape("eth0", 16, own.places[0]["server"])  # the whole change needs 20 s
        own.ok("put", "/config", input="x" * lines.VALUE_BYTES)
        # The leases of several of these holders would end before their turns.
        forced = [self.enterContext(own.begin("unlock", "--force", f"/job{n}")) for n in range(5, holders.count, 15)]
        self.assertEqual([command.wait() for command in forced], [0] * len(forced))
        self.assertNotIn("what=expired", pathlib.Path(own.servers[0].log).read_text())

    def test_forwarded_sessions_take_turns(self):
        own = self.start(3)
        leader, follower = own.leader(), own.followers()[0]
        # What this namespace sends itself does not reach the leader. The members' packets pass.
        lines.sh(f"ip rule add iif lo to {own.places[leader.id - 1]['host']} ipproto tcp dport {leader.port} prohibit")
        self.addCleanup(lines.sh, "ip rule delete iif lo")
        holders = self.enterContext(lines.Holders(own, 40, COORD_ENDPOINTS=follower.address))
        holders.counts()
        self.assertGreaterEqual(own.metric(follower, "coord_forwarded_streams"), holders.count)
        lines.shape("eth0", 20, own.places[leader.id - 1]["server"])
        own.ok("put", "/config", input="x" * lines.VALUE_BYTES)
        cell.until(lambda: own.metric(leader, WAITING) > 0, 10, "messages wait for their turn")
        cell.until(lambda: holders.counts()[0] == holders.count, 30, "all have the value")
        self.assertEqual(holders.counts()[1], 0)

    def test_stale_reads_that_time_out_on_a_thin_line_cost_no_lock(self):
        own = self.start(1)
        own.ok("put", "/config", input="x" * 200000)
        lines.shape("eth0", 1, own.places[0]["server"])
        done = cell.run([sys.executable, "-c", IMPATIENT_READER], 60, env=package.environment(own))
        self.assertEqual((done.returncode, done.stdout), (0, "kept\n"), done.stderr)

    def test_a_large_value_is_written_and_read_on_a_thin_line(self):
        own, value = self.start(1), "x" * lines.VALUE_BYTES
        lines.shape("v1", 0.8)
        lines.shape("eth0", 0.8, own.places[0]["server"])
        self.assertEqual(own.ctl("--deadline=60s", "put", "/config", input=value).returncode, 0)
        with own.begin("watch", "--render", f"{own.top}/file", "/config"):
            cell.until(lambda: os.path.exists(f"{own.top}/file"), 20, "the value has arrived")
        self.assertLess(lines.sent_bytes(own.places), 1.5 * len(value))


if __name__ == "__main__":
    unshared.main()
