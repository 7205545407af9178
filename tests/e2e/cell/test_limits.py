#!/usr/bin/env python3
"""Small forms of tests/bench/limits. A round's CPU time does not depend on the machine's load."""

import os
import sys
import unittest

from support import cell

sys.path.insert(0, os.path.join(cell.ROOT, "tests/bench/lib"))
import crowded

ROUND_MS_MAX = 300


class Limits(unittest.TestCase):
    def play(self, dimension, *events):
        for event, outcome in crowded.play(dimension, list(events), 3, cell.STEADY):
            print(event, outcome)
            self.assertEqual(outcome.lost, 0, event)
            self.assertLess(outcome.leader_cpu_ms, ROUND_MS_MAX, event)
            self.assertLessEqual(outcome.elections, 0, event)  # S3

    def test_a_reconnect_storm_ends(self):
        self.play(crowded.Dimension("storm", "sessions", 100, 4000, 1, 60), "killed-leader")

    def test_the_waiters_of_dead_sessions_leave_beside_a_caching_client(self):
        self.play(crowded.Dimension("waiters", "waiters", 2, 15, 1000, 6), "mass-expiry")

    def test_watches_whose_events_are_denied_cost_little(self):
        self.play(crowded.Dimension("watches", "watches", 2, 4, 2500, 60, as_team=True),
                  "write-list", "changed-list")

    def test_a_first_quota_and_a_mass_delete_cost_little(self):
        self.play(crowded.Dimension("nodes", "children", 2, 100, 100, 60, events=crowded.TREE_EVENTS), *crowded.TREE_EVENTS)


class Counting(unittest.TestCase):
    def test_a_round_is_the_leaders_until_its_loss_of_the_lead_is_logged(self):
        outcome = crowded.Outcome()
        crowded.count_rounds(outcome, "t info role role=leader ballot=1\n", "\n".join([
            "t info slow-round ms=9 cpu_ms=3", "t info role role=follower ballot=2",
            "t info slow-round ms=8 cpu_ms=7", "t info slow-round ms=50 cpu_ms=40",
            "t info serving ballot=3"]))
        self.assertEqual(outcome, crowded.Outcome(1, 7, 9, 40))


if __name__ == "__main__":
    cell.main()
