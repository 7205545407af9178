#!/usr/bin/env python3
"""Links that are narrower than what is to be said: a leader stays, a state arrives, and elections
end, in about the time that the bytes take."""

import os
import time
import unittest

from support import cell
from support.narrow import NarrowCell

LARGE = 250_000
TOGETHER = 4  # of them in one transaction, and so in one slot


class Narrow(unittest.TestCase):
    def begin(self, **options):
        return self.enterContext(NarrowCell(**options))

    def begin_large_writes(self, own, seconds, count):
        """Clients that each write a megabyte at a time; their number of writes is what it prints."""
        file = os.path.join(own.top, "large")
        with open(file, "w", encoding="ascii") as lines:
            for i in range(TOGETHER):
                print(f"put /large{i} {'x' * LARGE}", file=lines)
        script = f"""end=$(($(date +%s) + {seconds})); done=0
            while [ $(date +%s) -lt $end ]; do
                setpriv --pdeathsig KILL "$0" --deadline 30s txn -f "$1" >/dev/null &&
                    done=$((done + 1)); done; echo $done"""
        return [self.enterContext(cell.Running(["sh", "-c", script, cell.COORDCTL, file],
                                               env=own.environment())) for _ in range(count)]

    def reigns(self, own):
        """How many there were, at least: ballots are counted above the number of the member."""
        return max(m["ballot"] or 0 for m in own.json("status")["members"]) >> 16

    def test_a_leader_stays_however_much_is_on_its_way(self):
        own = self.begin(options=("--lease-ms", "2000"))
        before = self.reigns(own)
        own.narrow(2_000_000)
        writers = self.begin_large_writes(own, 12, 4)
        written = sum(int(writer.line(0, 60)) for writer in writers)
        print(f"{written} writes of a megabyte")
        own.narrow(0)
        self.assertGreater(written, 3)
        self.assertEqual(self.reigns(own), before)

    def test_a_state_arrives(self):
        size = cell.sized(3_000_000, 6_000_000)
        own = self.begin(members=3, options=(*cell.STEADY, "--checkpoint-slots", "40",
                                             "--log-keep-slots", "20"))
        away = own.followers()[0]
        away.kill()
        for i in range(size // LARGE):
            own.ok("put", f"/{i}", "-", input="x" * LARGE)
        own.write("/w", 150)
        own.narrow(800_000)
        began = time.monotonic()
        own.start()
        cell.until(lambda: "took the state of another" in away.said(), 40, "the state is there")
        print(f"{size} bytes took {time.monotonic() - began:.1f} s")
        own.narrow(0)
        own.wait_agree()

    def test_an_election_ends(self):
        """Who led has megabytes that nobody else has, and without its promise nobody can lead."""
        own = self.begin(members=3, options=("--lease-ms", "3000"))
        own.narrow(1_000_000)
        self.begin_large_writes(own, 5, cell.sized(4, 8))
        leader, (other, _) = own.leader(), own.followers()
        time.sleep(5)  # as much as can be is on its way
        leader.pause()
        other.kill()
        time.sleep(4)  # it is missed
        leader.resume()
        began = time.monotonic()
        cell.until(lambda: own.ctl("--deadline", "9s", "put", "/after", "1").returncode == 0, 40,
                   "somebody leads, and serves")
        cell.measured("an election on links of 1 MB/s ends, s", time.monotonic() - began)


if __name__ == "__main__":
    cell.main()
