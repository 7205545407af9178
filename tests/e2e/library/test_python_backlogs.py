#!/usr/bin/python3
"""Many changes at once cost a Python program neither events nor timers, and a stuck reader has a bound."""

import pathlib
import threading

from support import cell, package
from coord import _background
from coord._waiting import Mailbox

WAIT_S = cell.deadline(10)


class Backlogs(package.Connected):
    def fill(self, top, count):
        for first in range(0, count, 100):
            with self.c.transaction() as txn:
                for number in range(first, first + 100):
                    txn.create(f"{top}/{number}")

    def test_a_long_replay_arrives_whole_here_and_in_coordctl(self):
        self.c.set("/replay", "")
        revision = self.cell.json("ls", "/replay")["revision"]
        self.fill("/replay", 10000)
        paths = [f"/replay/{number}" for number in range(10000)]
        with self.c.watch("/replay", subtree=True, from_revision=revision) as watch:
            self.assertEqual([watch.get(WAIT_S).path for _ in paths], paths)
        words = "watch", "-r", "--from", str(revision), "/replay"
        script = pathlib.Path(self.cell.top, "script")
        script.write_text(" ".join(words) + "\n")
        for command in words, ("-f", str(script)):
            with self.cell.begin(*command) as running:
                cell.until(lambda: paths[-1] in running.said() or "resync" in running.said(), 20, "the replay")
                self.assertEqual(running.said().count("/replay/"), len(paths))

    def test_a_stuck_reader_of_large_values_gets_a_resync(self):
        self.c.set("/large", "")
        with self.c.watch("/large") as watch:
            for _ in range(1100):
                self.c.set("/large", b"x" * 65536)
            self.assertIn("resync", (watch.get(WAIT_S).kind for _ in range(1100)))

    def test_a_job_that_is_always_ready_starves_no_timer(self):
        fired, is_over, ready = threading.Event(), threading.Event(), Mailbox()
        ready.seal()
        self.addCleanup(is_over.set)

        async def busy():
            while not is_over.is_set():
                await _background.wait(ready, None)

        async def retry():
            await _background.wait(Mailbox(), 0.01)
            fired.set()

        _background.start(busy())
        _background.start(retry())
        self.assertTrue(fired.wait(WAIT_S))


if __name__ == "__main__":
    cell.main()
