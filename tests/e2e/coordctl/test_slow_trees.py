#!/usr/bin/python3
"""Commands on large trees, under a rate quota and on a slow link."""

import json
import unittest

from support import cell, metrics, secure
from support.narrow import NarrowCell


def lines(nodes):
    return "".join(json.dumps({"path": path, "content": content}) + "\n" for path, content in nodes.items())


class Metered(metrics.Watched, secure.Secured):
    def count(self, series):
        return metrics.scrape(self.servers[0])[series]


class RateQuota(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(Metered(1))
        self.user = self.cell.environment() | {"COORD_TLS": str(self.cell.certs.user("alice"))}

    def run_throttled(self, rate, *words, **options):
        self.cell.ok("quota", "set", "--who", "alice", f"rate={rate}")
        done = cell.run([cell.COORDCTL, *words], cell.deadline(120), env=self.user, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertGreater(self.cell.count('coord_requests_shed_total{reason="quota"}'), 0)

    def test_an_import_waits(self):
        given = lines({f"/app/d{number // 100}/n{number}": "v" for number in range(3000)})
        self.run_throttled(5, "import", input=given)
        self.assertEqual(self.cell.json("import", input=given)["unchanged"], 3031)

    def test_a_deletion_lists_each_folder_once(self):
        folders = 300
        self.cell.ok("import", input=lines({f"/app/d{number // 8}/n{number}": "" for number in range(8 * folders)}))
        reads = 'coord_requests_total{kind="read"}'
        before = self.cell.count(reads)
        self.run_throttled(60, "rm", "-r", "/app")
        self.assertEqual(self.cell.ctl("stat", "/app").returncode, 1)
        self.assertLess(self.cell.count(reads) - before, folders + 50)


class SlowLink(unittest.TestCase):
    def test_each_request_keeps_a_deadline_that_the_whole_folder_exceeds(self):
        """The empty nodes let the rounds grow before the others come."""
        empty = {f"/app/a{number:04}": "" for number in range(1919)}
        given = lines(empty | {f"/app/b{number:04}": "x" * 700 for number in range(1152)})
        with NarrowCell(1, options=cell.STEADY) as own:
            own.narrow(100_000, 10)
            for count in "created", "unchanged":
                done = own.json("import", "--deadline", "6s", input=given, seconds=cell.deadline(120))
                self.assertEqual(done[count], 3072)


if __name__ == "__main__":
    cell.main()
