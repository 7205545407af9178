#!/usr/bin/env python3
"""A member of a Byzantine cell gets the state of the others, beside one that lies about it."""

import glob
import os
import unittest

from support import byzantine, cell

SHORT_LOG = ("--checkpoint-slots", "8", "--log-keep-slots", "1")
BEYOND_THE_LOG = 60  # writes; a server keeps 32 slots before its checkpoint
CAUGHT_UP = "has caught up at this slot"


class Transfers(unittest.TestCase):
    """Member 3 asks member 4 first."""

    def setUp(self):
        self.cell = self.enterContext(byzantine.Byzantine({4: "false-state false-root"}, SHORT_LOG))
        self.away = self.cell.server(3)

    def check_that_it_serves(self, written):
        """Without member 5, each answer needs the report of member 3."""
        self.cell.server(5).stop()
        self.cell.ok("--deadline", "60s", "put", "/after", "x")
        self.assertEqual(self.cell.missing("/w", written), set())

    def test_a_member_that_was_away_for_longer_than_the_log_refuses_a_false_state_and_catches_up(self):
        holder = self.enterContext(self.cell.begin("lock", "--ttl", "60s", "/held"))
        sequencer = holder.line(seconds=60)
        for _ in range(10):  # the liar's link or checkpoint may come too late for it to be asked
            self.away.kill()
            written = self.cell.write("/w", BEYOND_THE_LOG)
            self.cell.launch(self.away)
            self.cell.wait_agree(120)
            if "differs from the root of three members" in self.away.said():
                break
            self.cell.kill_all()  # the source of a state would keep its log for 30 s
            self.cell.start()
        cell.until(lambda: CAUGHT_UP in self.away.said(), 120, "member 3 catches up")
        self.assertIn("false-state", self.cell.told(4))
        self.assertIn("have cut the log that this one lacks", self.away.said())
        self.assertIn("differs from the root of three members", self.away.said())
        self.assertIn("false-root", self.cell.told(4))
        for server in self.cell.servers:
            self.assertNotIn("differs from that of three members", server.said())

        self.away.kill()
        self.cell.launch(self.away)
        self.cell.wait_agree(60)
        self.check_that_it_serves(written)
        self.cell.ok("check", sequencer)

    @cell.full_only
    def test_a_member_that_has_lost_its_checkpoint_gets_a_state_under_load(self):
        written = self.cell.write("/w", BEYOND_THE_LOG)
        self.away.stop()
        for path in glob.glob(os.path.join(self.away.directory, "state.db*")):
            os.remove(path)
        with cell.Writer(self.cell, "/load") as writer:
            self.cell.launch(self.away)
            cell.until(lambda: CAUGHT_UP in self.away.said(), 120, "member 3 catches up")
            writer.end()
        self.cell.wait_agree(60)
        self.check_that_it_serves(written)


if __name__ == "__main__":
    cell.main()
