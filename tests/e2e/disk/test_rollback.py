#!/usr/bin/env python3
"""A member's directory is copied back from a snapshot: no acknowledged write is lost."""

import os
import shutil
import unittest

from support import cell
from support.cell import until

CORRUPT = 13
HALTED = 19


def positions(server):
    with open(os.path.join(server.directory, "positions"), "rb") as file:
        return file.read()


class Rollback(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(3, options=("--reserve-mib", "0")))
        self.cell.ok("put", "/stock", "10")
        self.cell.wait_agree()
        self.witness = self.cell.leader()
        self.victim, self.absent = [s for s in self.cell.servers if s is not self.witness]
        self.snapshot = self.victim.directory + ".snapshot"

    def sell_after_a_snapshot(self):
        """Only the witness and the victim know of the sale. All members end up stopped."""
        self.victim.pause()
        shutil.copytree(self.victim.directory, self.snapshot)
        self.victim.resume()
        self.absent.kill()
        self.cell.ok("put", "/stock", "9")
        self.assertEqual(self.victim.stop(), 0)
        self.assertEqual(self.witness.stop(), 0)

    def start(self, *servers):
        for server in servers:
            server.start(*self.cell.options)

    def assert_victim_halts(self):
        until(lambda: not self.victim.is_running(), 20, "the outdated member halts")
        self.assertEqual(self.victim.process.returncode, HALTED)
        last = self.victim.said().splitlines()[-1]
        self.assertIn("old copy", last)
        self.assertNotIn("restore", last)

    def test_a_disk_snapshot_halts_and_stays_halted(self):
        self.sell_after_a_snapshot()
        for name in set(os.listdir(self.victim.directory)) - set(os.listdir(self.snapshot)):
            os.remove(os.path.join(self.victim.directory, name))
        shutil.copytree(self.snapshot, self.victim.directory, dirs_exist_ok=True)  # same files
        os.unlink(self.victim.directory + "/positions")  # a block-level snapshot does not look like a copy
        self.start(self.witness, self.victim)
        self.assert_victim_halts()
        self.witness.kill()
        self.start(self.absent, self.victim)
        self.assert_victim_halts()
        self.start(self.witness)
        self.assertEqual(self.cell.ok("get", "/stock").strip(), "9")

    def test_a_copy_has_no_vote_while_the_witness_is_away(self):
        if positions(self.victim)[:8] == bytes(8):
            self.skipTest("this file system keeps no birth times")
        self.sell_after_a_snapshot()
        shutil.rmtree(self.victim.directory)
        os.rename(self.snapshot, self.victim.directory)
        self.start(self.absent, self.victim)
        until(lambda: "vote withheld" in self.victim.said(), 20, "the copy says why it waits")
        self.assertEqual(self.cell.ctl("--deadline", "2s", "get", "/stock").returncode, 69)
        self.start(self.witness)
        self.assert_victim_halts()
        self.assertEqual(self.cell.ok("get", "/stock").strip(), "9")

    def test_a_moved_directory_keeps_its_vote(self):
        self.victim.kill()
        shutil.copytree(self.victim.directory, self.snapshot)
        self.victim.directory = self.snapshot
        self.start(self.victim)
        self.cell.ok("put", "/stock", "9")
        self.cell.wait_agree()
        self.absent.kill()
        self.assertEqual(self.victim.stop(), 0)
        self.start(self.victim)
        self.cell.ok("put", "/stock", "8")

    def test_a_clone_does_not_displace_the_running_member(self):
        original = self.cell.servers[-1]  # it dials all the others, and so does its clone
        if positions(original)[:8] == bytes(8):
            self.skipTest("this file system keeps no birth times")
        clone = cell.Server(original.id, cell.free_ports(1), self.snapshot)
        self.addCleanup(clone.kill)
        original.pause()
        shutil.copytree(original.directory, clone.directory)
        original.resume()
        clone.start(*self.cell.options, "--listen", clone.address)
        until(lambda: clone.said().count("state=up") > 4 or not clone.is_running(), 20,
              "the two take the links from each other")

        def one_has_halted():
            self.cell.ctl("put", "/stock", "9")
            return not (clone.is_running() and original.is_running())
        until(one_has_halted, 20, "one of the two halts")
        self.assertNotIn("votes again", clone.said())
        self.assertEqual(clone.process.returncode, HALTED)
        self.cell.wait_agree()

    def test_a_damaged_table_costs_no_vote(self):
        self.victim.kill()
        self.absent.kill()
        with open(os.path.join(self.victim.directory, "positions"), "r+b") as file:
            file.seek(12)
            file.write(b"\x02")  # the verdict "outdated"
        self.start(self.victim)
        self.cell.ok("put", "/stock", "9")


class OnlyMember(unittest.TestCase):
    """No peer can detect or repair the loss."""

    def setUp(self):
        options = ("--reserve-mib", "0", "--checkpoint-slots", "20", "--log-keep-slots", "1")
        self.cell = self.enterContext(cell.Cell(1, options=options))
        self.server = self.cell.servers[0]
        self.snapshot = self.server.directory + ".snapshot"

    def assert_exits(self, file):
        self.server.start(*self.cell.options)
        self.assertEqual(self.server.wait(10), CORRUPT)
        self.assertRegex(self.server.said().splitlines()[-1], file + ".*no other member")

    def test_a_session_expires_when_the_revision_goes_back(self):
        watch = self.enterContext(self.cell.begin("watch", "/stock"))
        watch.line(0)
        self.server.pause()
        shutil.copytree(self.server.directory, self.snapshot)
        self.server.resume()
        for number in range(3):
            self.cell.ok("put", "/stock", str(number))
        watch.line(3)
        self.server.kill()
        shutil.rmtree(self.server.directory)
        os.rename(self.snapshot, self.server.directory)
        os.unlink(self.server.directory + "/positions")  # a block-level snapshot does not look like a copy
        self.server.start(*self.cell.options)
        self.assertEqual([watch.line(number).split()[0] for number in (4, 5)], ["resync", "absent"])
        self.assertIn("the session expired", watch.complained())
        self.cell.wait_ready()

    def test_a_missing_or_damaged_state_ends_the_server(self):
        written = self.cell.write("/w", 300)
        self.assertEqual(self.server.stop(), 0)
        shutil.copytree(self.server.directory, self.snapshot,
                        ignore=shutil.ignore_patterns("log.db*", "positions", "lock"))
        for name in os.listdir(self.snapshot):
            os.remove(os.path.join(self.server.directory, name))
        self.assert_exits("state.db")
        with open(self.server.directory + "/state.db", "wb") as file:
            file.write(b"x" * 8192)
        self.assert_exits("state.db")
        shutil.copytree(self.snapshot, self.server.directory, dirs_exist_ok=True)
        self.cell.start()
        self.assertEqual(self.cell.missing("/w", written), set())


if __name__ == "__main__":
    cell.main()
