#!/usr/bin/python3
"""Commands on large trees, under a rate quota and on a slow link."""

import json
import random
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

    def test_one_message_may_outlast_the_deadline_while_it_advances(self):
        """The answer also outlasts the 5 s that a server gives a client that does not read."""
        given = lines({f"/app/{number}": "x" * 34_000 for number in range(30)})
        with NarrowCell(1, options=cell.STEADY) as own:
            own.narrow(130_000, 10)
            self.assertEqual(own.json("import", "--deadline", "3s", input=given)["transactions"], 1)
            self.assertEqual(own.ok("export", "--deadline", "3s", "/app").count("\n"), 31)


class Bytes(unittest.TestCase):
    """What a command transfers, which on a slow link is its time."""

    def setUp(self):
        self.cell = self.enterContext(NarrowCell(1, options=cell.STEADY))

    def fill(self, nodes):
        self.cell.ok("import", input=lines(nodes))

    def received(self, *words, code=0, **options):
        before = self.cell.carried_to_clients()
        done = self.cell.ctl(*words, seconds=cell.deadline(120), **options)
        self.assertEqual(done.returncode, code, done.stderr)
        return self.cell.carried_to_clients() - before

    def test_an_import_reads_no_value_of_another_node(self):
        for top, count, size in ("/few", 10, 100_000), ("/many", 60, 100_000), ("/as-many", 300, 2000):
            self.fill({f"{top}/large{number}": "x" * size for number in range(count)})
            given = lines({f"{top}/small{number}": "v" for number in range(300)})
            self.assertLess(self.received("import", input=given), 100_000)
            self.assertEqual(self.cell.json("import", input=given)["unchanged"], 301)

    def test_a_transaction_may_take_longer_than_one_deadline(self):
        self.cell.narrow(300_000, 10)
        given = lines({f"/app/{number}": "x" * 20_000 for number in range(100)})
        done = self.cell.json("import", "--deadline", "5s", input=given, seconds=cell.deadline(120))
        self.assertEqual((done["created"], done["transactions"]), (101, 1))

    def test_a_walk_asks_for_no_more_than_arrives_within_its_deadline(self):
        self.fill({f"/wide/{number}": "x" * 2000 for number in range(1100)})
        self.fill({f"/deep/{number % 128}/{number}": "" for number in range(128 * 250)})
        commands = ("export", "/wide"), ("ls", "-R", "/deep")
        needed = [self.received(*words) for words in commands]
        self.cell.narrow(300_000, 10)
        for words, count in zip(commands, needed):
            self.assertLess(self.received(*words, "--deadline", "5s"), 1.1 * count, words)

    def test_a_deletion_does_not_list_the_whole_tree_again_after_an_error(self):
        self.fill({f"/app/{number:05}": "" for number in range(30_000)})
        whole = self.received("ls", "-R", "/app")
        self.enterContext(self.cell.begin("lock", "--ttl", "60s", "/app/00600")).line()
        self.assertLess(self.received("rm", "-r", "/app", code=1), 1.7 * whole)
        self.assertIn("/app/00600: ", self.cell.ctl("rm", "-r", "/app").stderr)

    def test_a_deletion_finishes_while_others_delete_in_the_tree(self):
        paths = [f"/app/{number % 5}/{number % 1500}/{number}" for number in range(15_000)]
        self.fill(dict.fromkeys(paths, ""))
        self.cell.narrow(0, 5)
        with self.cell.begin("rm", "-r", "/app") as removal:
            for path in random.Random(1).sample(paths, 1000):
                if removal.process.poll() is None:
                    self.cell.ctl("rm", path)
            self.assertEqual(removal.wait(), 0, removal.complained())
        self.assertEqual(self.cell.ctl("stat", "/app").returncode, 1)


if __name__ == "__main__":
    cell.main()
