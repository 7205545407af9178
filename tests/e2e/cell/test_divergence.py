#!/usr/bin/env python3
"""A member whose saved state is wrong although every checksum of it is right, as if a
command had been applied wrongly: the servers find it by comparing their states through
the log, quarantine it, and it gets the state of another. Without a majority that agrees
all of them stop."""

import contextlib
import json
import re
import sqlite3
import struct
import unittest

from support import cell
from support.saved_state import MASK, checksum, put_about, signed

SETTINGS = (*cell.STEADY, "--checkpoint-slots", "60", "--log-keep-slots", "30")
QUARANTINED = "quarantined until it"
WELL = "has the state of the majority again"
FOUND_S = 60  # the states are compared each few seconds
HALTED = 19
LANES = (0x243f6a8885a308d3, 0x13198a2e03707344)  # of the state's hash
CONTENT = 4  # the kind of a record


def record_hash(lane, key, value):
    return checksum(LANES[lane], struct.pack("<I", len(key)) + key + value)


def forge(directory, old, new):
    """In the saved state a node's content is another, and all that proves the state is made
    to fit: the record's checksum, the state's hash, and the checksum of that."""
    with contextlib.closing(sqlite3.connect(directory + "/state.db")) as state:
        key, = state.execute("SELECT key FROM record WHERE value = ? AND substr(key, 1, 1) = ?",
                             (old, bytes([CONTENT]))).fetchone()
        state.execute("UPDATE record SET value = ?, checksum = ? WHERE key = ?",
                      (new, signed(checksum(checksum(0, key), new)), key))
        of, self_id, incarnation, slot, about = state.execute(
            "SELECT cell, self, incarnation, slot, about FROM about").fetchone()
        version, encoding, about_slot, *lanes = struct.unpack_from("<IIQQQ", about)
        for lane in (0, 1):
            lanes[lane] += record_hash(lane, key, new) - record_hash(lane, key, old)
            lanes[lane] &= MASK
        rest = about[struct.calcsize("<IIQQQ"):]
        about = struct.pack("<IIQQQ", version, encoding, about_slot, *lanes) + rest
        put_about(state, of, self_id, incarnation, slot, about)


class Divergence(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(options=SETTINGS))
        self.cell.ok("put", "/said", "the truth")
        # Until a checkpoint has it. No member may fall behind the log meanwhile: a state from a
        # snapshot does not count in comparisons.
        for _ in range(4):
            for _ in range(20):
                self.cell.ok("put", "/w", "1")
            self.cell.wait_agree()

    def lie(self, servers):
        """Each is stopped, gets a wrong state of its own, and is started again."""
        for i, server in enumerate(servers):
            self.assertEqual(server.stop(), 0)
            forge(server.directory, b"the truth", b"not that %d" % i)
        for server in servers:
            server.start(*SETTINGS)

    def said_since(self, server, before):
        return server.said()[before:]

    def found_and_healed(self, servers):
        before = {s: len(s.said()) for s in servers}
        self.lie(servers)
        for server in servers:
            self.cell.ctl("put", "/after", str(server.id))  # something to compare
            cell.until(lambda s=server: QUARANTINED in self.said_since(s, before[s]), FOUND_S,
                       f"member {server.id} is quarantined")
            cell.until(lambda s=server: WELL in self.said_since(s, before[s]), FOUND_S,
                       f"member {server.id} is well again")
        self.agree()

    def agree(self):
        """All have the same state, and found so themselves."""
        def look():
            done = self.cell.ctl("--deadline", "2s", "hash", "-o", "json")
            return done.returncode == 0 and json.loads(done.stdout)["result"] == "agree"
        cell.until(look, 20, "all members agree")

    def test_a_member_with_a_wrong_state_is_quarantined_and_healed(self):
        lame = self.cell.followers()[0]
        self.found_and_healed([lame])
        for server in self.cell.servers:
            self.assertTrue(server.is_running())
            if server is not lame:
                self.assertNotIn(QUARANTINED, server.said())
                cell.until(lambda s=server: "; it is quarantined" in s.said(),
                           FOUND_S, f"member {server.id} says so, too")
        # What is right is there, in it too: with two others gone it is needed.
        for other in [s for s in self.cell.followers() if s is not lame][:2]:
            other.kill()
        self.assertEqual(self.cell.ok("get", "/said"), "the truth\n")
        self.cell.write("/u", 5)
        # And it is durable: no start brings the wrong one back.
        before = len(lame.said())
        lame.kill()
        self.cell.start()
        self.agree()
        self.assertNotIn(QUARANTINED, self.said_since(lame, before))

    def test_two_that_are_wrong_are_a_minority(self):
        self.found_and_healed(self.cell.followers()[:2])
        self.assertEqual(self.cell.ok("get", "/said"), "the truth\n")

    def test_a_leader_with_a_wrong_state_leads_no_longer(self):
        lame = self.cell.followers()[0]
        before = len(lame.said())
        self.lie([lame])
        self.cell.wait_ready()
        cell.until(lambda: QUARANTINED in self.said_since(lame, before) or
                   self.cell.ctl("step-down", "--to", str(lame.id)).returncode == 0, 20,
                   "it leads, or was found before")
        self.cell.ctl("put", "/after", "1")
        cell.until(lambda: WELL in self.said_since(lame, before), FOUND_S, "it is well again")
        self.assertEqual(self.cell.ok("get", "/said"), "the truth\n")
        self.agree()

    def test_without_a_majority_all_stop_and_stay_down(self):
        for server in self.cell.servers:
            self.assertEqual(server.stop(), 0)
        for i, server in enumerate(self.cell.servers[:3]):
            forge(server.directory, b"the truth", b"not that %d" % i)
        for _ in range(2):
            for server in self.cell.servers:
                # A member that links after the others have halted never learns why. The long
                # lease delays the election at the second start.
                server.start(*cell.STEADY)
            def gone():
                self.cell.ctl("--deadline", "1s", "put", "/after", "1")
                return not any(server.is_running() for server in self.cell.servers)
            try:
                cell.until(gone, FOUND_S, "all have stopped")
            except AssertionError:
                self.cell.show_logs()
                raise
            for server in self.cell.servers:
                self.assertEqual(server.process.returncode, HALTED)
                self.assertIn("no majority of them agrees", server.said())


class Hash(unittest.TestCase):
    def test_hash_says_who_differs(self):
        """An idle cell compares nothing, so only `hash` can find the wrong member. Each slot is
        checkpointed, so that member does not replay an earlier comparison either."""
        settings = (*cell.STEADY, "--checkpoint-slots", "1")
        with cell.Cell(members=3, options=settings) as own:
            own.ok("put", "/said", "the truth")
            own.wait_agree()

            def is_idle():  # the last entry only closes the comparison of the one before it
                return all(m["compared_by_log"] == m["applied"] - 1 for m in own.json("hash")["members"])
            cell.until(is_idle, FOUND_S, "the members have compared all that happened")
            found = own.json("hash")
            self.assertEqual(found["result"], "agree")
            self.assertFalse(any(m["differs"] or m["quarantined"] for m in found["members"]))
            lame = own.followers()[0]
            self.assertEqual(lame.stop(), 0)
            forge(lame.directory, b"the truth", b"a falsehood")
            lame.start(*settings)

            def differs():
                done = own.ctl("--deadline", "1s", "hash")
                return done.returncode == 1 and done.stdout
            said = cell.until(differs, 20, "it differs")
            self.assertEqual(re.findall(r"(?m)^(\d+) .*  DIFFERS ", said), [str(lame.id)], said)
            self.assertIn("DIFFER  at ", said)


if __name__ == "__main__":
    cell.main()
