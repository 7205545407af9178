#!/usr/bin/env python3
"""A log that is damaged in the middle: the server says so, sets it aside, gets the
state from the others, and is as good as before. Where its promise may be gone, it
stays down."""

import contextlib
import os
import re
import sqlite3
import unittest

from support import cell

SETTINGS = (*cell.STEADY, "--checkpoint-slots", "60", "--log-keep-slots", "30")
TAKEN_OVER = "took the state of another member"
ASIDE = "log.db.damaged"
CORRUPT = 13
SLOTS_MIN = 10  # of a log that can be damaged in the middle


def has_state(said):
    """Got from another member; or it has all of it, for its own checkpoint reaches as far as
    its log did."""
    lost = re.search(r'there is none yet" slot=(\d+)', said)
    own = re.search(r" started .* checkpoint=(\d+)", said)
    return TAKEN_OVER in said or (lost is not None and own is not None
                                  and int(own[1]) >= int(lost[1]))


class Repair(unittest.TestCase):
    options = SETTINGS

    def setUp(self):
        self.cell = self.enterContext(cell.Cell(options=self.options))

    def execute(self, server, statement):
        with contextlib.closing(sqlite3.connect(server.directory + "/log.db")) as log:
            log.execute(statement)
            log.commit()

    def slots(self, server):
        """That its log holds, as far as it goes: what is at or below the floor is dropped."""
        with contextlib.closing(sqlite3.connect(server.directory + "/log.db")) as log:
            return [slot for slot, in log.execute(
                "SELECT slot FROM log WHERE slot > coalesce((SELECT value FROM number"
                " WHERE name = 5), 0) ORDER BY slot")]

    def stopped(self, count):
        """A follower that is down and has a log, and the numbers that were written. One that
        was slow has the state of another member instead, and hardly a log behind that: it
        gets another chance."""
        for _ in range(10):
            self.cell.wait_agree()
            lame = self.cell.followers()[0]
            numbers = self.cell.write("/w", count)
            self.assertEqual(lame.stop(), 0)
            if len(self.slots(lame)) >= SLOTS_MIN:
                return lame, numbers
            self.cell.start()
        self.fail("never had the follower a log of some length")

    def damage(self, server, change):
        """Of the slot in the middle."""
        slots = self.slots(server)
        slot = slots[len(slots) // 2]
        with contextlib.closing(sqlite3.connect(server.directory + "/log.db")) as log:
            self.assertEqual(log.execute(change, (slot,)).rowcount, 1)
            log.commit()
        return slot

    def repaired(self, change):
        """One member with a damaged log, that has been brought up again."""
        lame, numbers = self.stopped(200)
        slot = self.damage(lame, change)
        before = len(lame.said())
        self.cell.start()
        cell.until(lambda: has_state(lame.said()[before:]), 20, "it has the state again")
        self.assertIn(f"slot {slot} ", lame.said()[before:])
        self.assertTrue(os.path.exists(os.path.join(lame.directory, ASIDE)))
        self.cell.wait_agree()
        self.assertEqual(self.cell.missing("/w", numbers), set())
        return lame

    def is_needed(self, lame):
        """With two others gone each write needs it; and its log is as good as any."""
        for other in [s for s in self.cell.servers if s is not lame][:2]:
            other.kill()
        self.cell.write("/u", 20)
        self.assertEqual(lame.stop(), 0)
        before = len(lame.said())
        self.cell.start()
        self.assertNotIn(ASIDE, lame.said()[before:])
        self.cell.wait_agree()

    def test_a_row_whose_value_was_changed_costs_nothing_but_a_transfer(self):
        self.is_needed(self.repaired(
            "UPDATE log SET value = zeroblob(length(value) + 1) WHERE slot = ?"))

    def test_a_row_that_is_gone_is_missed(self):
        self.is_needed(self.repaired("DELETE FROM log WHERE slot = ?"))

    def test_killed_again_and_again_it_has_no_vote_until_it_has_the_state(self):
        lame, _ = self.stopped(100)
        self.damage(lame, "DELETE FROM log WHERE slot = ?")
        for _ in range(4):
            before = len(lame.said())
            lame.start(*self.options)
            cell.until(lambda: ' started ' in lame.said()[before:], 20, "it is started")
            lame.kill()
        self.cell.start()
        self.cell.wait_agree()
        self.is_needed(lame)

    def test_a_lost_promise_is_not_made_good(self):
        lame = self.cell.followers()[0]
        self.cell.write("/w", 20)
        self.assertEqual(lame.stop(), 0)
        self.execute(lame, "UPDATE number SET value = value - 65536 WHERE name = 1")
        done = cell.run([cell.COORDD, "serve", "--dir", lame.directory], 20)
        self.assertEqual(done.returncode, CORRUPT, done)
        self.assertIn("leave the member down and run `coordctl member replace`", done.stderr)
        self.assertFalse(os.path.exists(os.path.join(lame.directory, ASIDE)))
        self.cell.write("/u", 20)


class RepairEarly(Repair):
    """Before there was any checkpoint: the log is all that anybody has."""
    options = ()


if __name__ == "__main__":
    cell.main()
