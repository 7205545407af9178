#!/usr/bin/env python3
"""coord-bench: every workload runs, and says what it measured. The numbers mean
nothing here: each runs for a moment."""

import contextlib
import json
import os
import shlex
import signal
import unittest

from support import cell

TIMED = {"write-throughput-1000": (10, 1000), "write-throughput-100x1": (100, 100),
         "read-throughput-1000": (10, 1000), "read-throughput-100x1": (100, 100),
         "lock-contended": (50, 50), "write-beside-readers": (101, 101)}
COUNTED = {"write-latency": (1, 1), "read-latency": (1, 1), "lock-cycle": (1, 1),
           "lock-cycle-unwaited": (1, 1), "read-after-pause": (1, 1),
           "election": (10, 10), "election-close": (10, 10)}
COUNT = 10


class Bench(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(options=cell.STEADY))

    def bench(self, *arguments):
        return cell.run([cell.BENCH, "--endpoints", self.cell.endpoints, "--warmup", "0", "--seconds",
                         "0.2", "--count", str(COUNT), *arguments])

    def line(self, *arguments):
        done = self.bench(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(done.stderr, "")
        self.assertEqual(done.stdout.count("\n"), 1)
        result = json.loads(done.stdout)
        self.assertEqual(result["workload"], arguments[-1])
        self.assertEqual(result["peer"], "coord")
        return result

    def check_shape(self, result, shape):
        self.assertEqual((result["clients"], result["inflight"]), shape)
        self.assertGreater(result["server_rss_kib"], 0)
        self.assertLessEqual(result["p50_us"], result["p99_us"])
        self.assertLessEqual(result["p99_us"], result["max_us"])

    def test_workloads_of_a_time(self):
        for name, shape in TIMED.items():
            with self.subTest(name):
                result = self.line("--seconds", "1", name)
                self.check_shape(result, shape)
                self.assertGreater(result["ops"], 0)
                self.assertAlmostEqual(result["ops_per_s"], result["ops"] / result["seconds"],
                                       delta=0.01 * result["ops_per_s"] + 1)

    def test_a_lone_writer_has_a_slot_for_each_write_and_many_share_one(self):
        alone = self.line("--clients", "1", "--inflight", "1", "write-throughput")
        self.assertTrue(0 < alone["writes_per_slot"] <= 1, alone)
        self.assertIs(alone["election"], False)
        self.assertGreater(self.line("write-throughput-1000")["writes_per_slot"], 1)

    def test_workloads_of_a_count(self):
        for name, shape in COUNTED.items():
            with self.subTest(name):
                result = self.line(name)
                self.check_shape(result, shape)
                self.assertEqual(result["ops"], COUNT)

    def test_a_killed_holders_lock_passes_on(self):
        for more in ((), ("--witness",)):
            with self.subTest(more):
                result = self.line("--count", "1", *more, "holder-killed")
                self.assertEqual((result["ops"], result["lease_ms"]), (1, 2000))
                self.assertGreater(result["p50_us"], 0)

    def test_orders_leave_no_node(self):
        result = self.line("lock-orders")
        self.check_shape(result, (100, 100))
        self.assertEqual(self.cell.ok("ls", "/bench/orders"), "")

    def test_a_steady_load_accounts_for_each_write_that_was_due(self):
        self.line("write-keys")
        result = self.line("write-steady-3000")
        self.assertEqual(result["ops"] + result["unsent"], 600)
        self.assertGreaterEqual(result["seconds"], 0.199)

    def test_reads_of_what_is_kept(self):
        result = self.line("cached-read")
        self.assertEqual(result["ops"], COUNT)
        self.assertLessEqual(result["thousand_p50_us"], result["thousand_p99_us"])

    def test_shapes_that_are_told(self):
        for name in ("write-throughput", "read-throughput"):
            with self.subTest(name):
                result = self.line("--seconds", "1", "--clients", "3", "--inflight", "7", name)
                self.check_shape(result, (3, 7))
                self.assertGreater(result["ops"], 0)
                self.assertNotIn("buckets", result)
        self.assertIn("between 1 and --inflight",
                      self.bench("--clients", "3", "--inflight", "2", "write-throughput").stderr)

    def test_contents_of_any_size(self):
        for size in (0, 262144):
            for name in ("write-latency", "read-latency"):
                with self.subTest(name, size=size):
                    result = self.line("--bytes", str(size), name)
                    self.assertEqual((result["ops"], result["value_bytes"]), (COUNT, size))
        self.assertEqual(self.line("read-throughput")["clients"], 10)  # whose keys are as before

    def test_how_latencies_are_spread(self):
        result = self.line("--details", "write-latency")
        starts = [start for start, _ in result["buckets"]]
        self.assertEqual(starts, sorted(set(starts)))
        self.assertEqual(sum(count for _, count in result["buckets"]), COUNT)
        self.assertLessEqual(starts[-1], result["max_us"])
        self.assertGreaterEqual(starts[-1] * 17 / 16, result["max_us"] - 1)

    def test_memory_of_each_server(self):
        result = self.line("rss")
        self.assertEqual(len(result["rss_each_kib"]), 5)
        self.assertEqual(sum(result["rss_each_kib"]) // 1024, result["server_rss_kib"] // 1024)

    def test_warm_up_says_nothing(self):
        done = self.bench("--warmup", "0.2", "warmup")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", ""))

    def test_a_mistake_is_a_usage_error_and_an_absent_cell_a_failure(self):
        self.assertEqual(cell.run([cell.BENCH, "--seconds", "1"]).returncode, 2)
        self.assertNotEqual(self.bench("no-such-workload").returncode, 0)
        self.assertIn("--restart", self.bench("failover").stderr)


class Failover(unittest.TestCase):
    def test_the_leader_is_killed_and_comes_back(self):
        with cell.Cell() as five:
            pids = os.path.join(five.top, "pids")
            command = (f"{shlex.quote(cell.COORDD)} serve --dir {shlex.quote(five.top)}/{{id}} "
                       f">/dev/null 2>&1 </dev/null & echo $! >>{shlex.quote(pids)}")
            self.addCleanup(self.end_all, pids)
            try:
                done = cell.run([cell.BENCH, "--endpoints", five.endpoints, "--warmup", "0", "--count",
                                 "1", "--details", "--restart", command, "failover"])
            finally:
                self.end_all(pids)
            self.assertEqual(done.returncode, 0, done.stderr)
            result = json.loads(done.stdout)
            self.assertEqual(len(result["each_ms"]), 1)
            self.assertAlmostEqual(result["each_ms"][0], result["p50_us"] / 1000, delta=1)
            self.check_timeline(result)
            self.assertEqual(sum(s.is_running() for s in five.servers), 4)

    def check_timeline(self, result):
        """There were writes before the kill, none while nobody led, and then again."""
        step = result["timeline_step_ms"]
        killed = result["timeline_before_ms"] // step
        self.assertEqual(len(result["timelines"]), 1)
        line = result["timelines"][0]
        again = killed + int(result["each_ms"][0] // step)
        self.assertGreater(sum(line[:killed]), 0)
        self.assertEqual(sum(line[killed + 1:again]), 0)
        if again + 1 < len(line):  # the machine may be slow
            self.assertGreater(sum(line[again:again + 2]), 0)

    def end_all(self, pids):
        with contextlib.suppress(FileNotFoundError), open(pids, encoding="ascii") as file:
            for pid in map(int, file.read().split()):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)


if __name__ == "__main__":
    cell.main()
