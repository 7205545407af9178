#!/usr/bin/env python3
"""`coordctl bench` measures a running cell, and leaves nothing in it."""

import signal
import unittest

from support import cell

KINDS = "lock", "write", "read"


class Bench(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(1))
        self.cell.ok("put", "--parents", "/app/value", "mine")
        self.before = self.contents()

    def contents(self):
        return self.cell.ok("tree", "/"), self.cell.ok("export", "/"), len(self.cell.json("session", "ls")["sessions"])

    def await_no_trace(self):
        cell.until(lambda: self.contents() == self.before, 20, "nothing is left")

    def running(self, task, *words):
        run = self.enterContext(self.cell.begin("bench", *words))
        cell.until(lambda: f"progress task={task} " in run.complained(), 20, "it shows its progress")
        return run

    def test_it_reports_real_operations_at_no_more_than_its_rate(self):
        began = self.cell.json("put", "/ready", "1")["content_generation"]
        result = self.cell.json("bench", "--duration", "400ms", "/app")
        for one in map(result.get, KINDS):
            self.assertTrue(1 <= one["ops"] <= 20 and 0 < one["ops_per_s"] <= 50, one)
            self.assertTrue(0 < one["p50_us"] <= one["p90_us"] <= one["p99_us"] <= one["max_us"], one)
        changes = self.cell.json("put", "/ready", "1")["content_generation"] - began
        self.assertGreaterEqual(changes, 2 * result["lock"]["ops"] + result["write"]["ops"])
        self.await_no_trace()

    def test_the_heaviest_load_leaves_not_even_the_parents_that_it_made(self):
        table = self.cell.ok("bench", "--duration", "100ms", "--unlimited", "--workers", "256", "/new/parent")
        self.assertEqual([line.split()[0] for line in table.splitlines()], ["OPERATION", *KINDS])
        self.await_no_trace()

    def test_a_signal_leaves_nothing(self):
        for how, status in (signal.SIGTERM, 143), (signal.SIGKILL, -9):
            run = self.running("lock", "--duration", "5m", "/new/parent")
            self.assertIn("coordctl-bench-", self.cell.ok("ls", "/new/parent"))
            run.process.send_signal(how)
            self.assertEqual((run.wait(), run.said()), (status, ""))
            self.await_no_trace()

    def test_nor_does_a_forced_unlock_of_its_folder(self):
        run = self.running("lock", "--duration", "5m", "/new")
        self.cell.ctl("unlock", "--force", "--wait", "0s", "/new/" + self.cell.ok("ls", "/new").strip("/\n"))
        self.assertIn('"revoking":\ttrue', self.cell.ok("locks", "--json"))
        run.process.terminate()
        self.await_no_trace()

    def test_a_refusal_is_reported_in_place_of_figures(self):
        self.cell.ok("quota", "set", "/app", "bytes=50")
        done = self.cell.ctl("bench", "--duration", "100ms", "/app")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertRegex(done.stderr, "write: .*quota")
        self.await_no_trace()

    def test_so_is_a_cell_that_falls_silent(self):
        run = self.running("lock", "--duration", "5m", "--deadline", "3s")
        self.cell.servers[0].pause()
        self.assertEqual((run.wait(), run.said()), (69, ""))
        self.cell.servers[0].resume()
        self.await_no_trace()

    def test_bad_input_is_named(self):
        for words in "--workers 257", "--rate 0", "--rate 1000001", "--duration 6m", "--rate 5 --unlimited", "relative":
            done = self.cell.ctl("bench", *words.split())
            self.assertEqual(done.returncode, 2, done)
            self.assertIn(words.split()[0], done.stderr)
        self.await_no_trace()


if __name__ == "__main__":
    cell.main()
