#!/usr/bin/env python3
"""When two epochs have met, neither a restart nor a new member brings the loser back too early."""

import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import time
import unittest

from support import cell
from support.memory_cell import DiskCell, says, token


class Rivals(unittest.TestCase):
    def backed_up(self, c):
        self.enterContext(c)
        cell.until(lambda: c.json("status")["level"] > 4, cell.READY_S, "the level has risen")
        c.ok("put", "/kept", "1")
        self.backup = f"{c.top}/backup"
        c.ok("backup", self.backup)
        c.kill_all()
        return c

    def unstarted(self, c):
        return self.enterContext(contextlib.closing(c))

    def restore(self, server, *options):
        done = cell.run([cell.COORDD, "restore", "--first", "--old-stopped", "--dir", server.directory,
                         "--address", server.address, *options, self.backup])
        self.assertEqual(done.returncode, 0, done.stderr)

    def restored_everywhere(self):
        c = self.backed_up(DiskCell(3))
        c.configure(founding="never")
        c.power_off(*c.servers)
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            list(pool.map(lambda s: self.restore(s, "--seat", str(s.id), "--no-wait"), c.servers))
        return c

    def test_of_restores_without_a_wait_on_all_seats_one_votes(self):
        c = self.restored_everywhere()
        c.start()
        self.assertEqual([s.said().count(" started ") for s in c.servers], [2] * 3)
        self.assertEqual(c.ok("get", "/kept"), "1\n")

    def test_a_losing_restore_does_not_take_over_when_the_winner_is_down(self):
        c = self.restored_everywhere()
        winner, loser, _ = c.servers
        c.boot(winner)
        before = token(c)
        loser.start()  # without seats, so that it does not join
        says(loser, "gives way")
        c.kill_all()
        c.boot(loser)
        cell.until(lambda: loser.has_started() or "for good" in loser.said(), cell.READY_S, "it decides")
        if loser.has_started():
            self.fail(f"the token {token(c)} of another history follows {before}")
        c.boot(winner)
        winner.wait_started()  # the third restore has met no winner, and with --no-wait would serve
        c.start()
        self.assertGreater(token(c), before)

    def test_the_wait_begins_anew_after_a_rival_and_outlives_a_restart(self):
        old, new = self.backed_up(cell.Cell(1)), self.unstarted(cell.Cell(1))
        server = new.servers[0]
        self.restore(server, "--wait", "2s")
        server.start()
        new.listed()
        cell.until(lambda: not new.json("status").get("epoch_wait_ms"), cell.READY_S, "the first wait is over")
        old.start()
        says(server, "gives way")
        old.kill_all()
        cell.until(lambda: server.said().count(" started ") == 2, cell.READY_S, "it votes again")
        server.kill()
        restarted = time.monotonic()
        server.start()
        token(new)
        self.assertGreater(time.monotonic() - restarted, 2)

    def all_give_way(self, new, old):
        old.start()
        for server in new.servers:
            says(server, "gives way to epoch 1")
        old.ok("put", "/kept", "2")

    def test_all_seats_on_new_machines_give_way_and_remember_the_old_ones(self):
        old, new = self.backed_up(cell.Cell(1)), self.unstarted(DiskCell(3))
        new.configure()
        self.restore(new.server(1), "--seat", "1")
        new.boot(*new.servers)
        new.wait_seated()
        self.all_give_way(new, old)
        says(new.server(1), "gives way to epoch 1", 2)
        self.assertNotIn("emptying", new.server(1).said())

    def test_a_join_does_not_count_as_serving(self):
        old, new = self.backed_up(cell.Cell(1)), self.unstarted(cell.Cell(1))
        self.restore(new.servers[0])
        new.servers[0].start()
        new.add()
        self.all_give_way(new, old)

    def founded_beside(self):
        """The mount of seat 3 fails while the others are off, and its settings list only itself."""
        c = self.backed_up(DiskCell(3))
        stale = c.server(3)
        os.rename(stale.directory, stale.directory + ".unmounted")
        c.own_options[3] = ("--members", f"3={stale.address}")
        c.boot(stale)
        c.ok("put", "/kept", "2")
        return c, c.servers[:2], stale

    def test_a_founding_that_has_served_ends_beside_a_leader(self):
        c, old, stale = self.founded_beside()
        stale.kill()
        c.boot(*old)
        c.ok("put", "/kept", "3")
        c.boot(stale)
        self.assertEqual(stale.wait(), cell.REMOVED)
        self.assertEqual(c.ok("get", "/kept"), "3\n")

    def test_a_founding_that_has_served_ends_old_volumes_without_a_leader(self):
        c, old, _ = self.founded_beside()
        c.boot(*old)
        self.assertEqual([(s.wait(), s.has_started()) for s in old], [(cell.REMOVED, False)] * 2)
        self.assertEqual(c.ok("get", "/kept"), "2\n")

    def test_a_restarted_copy_does_not_attest_other_copies(self):
        c = self.enterContext(DiskCell(5))
        original, copy, other = c.servers[:3]
        positions = pathlib.Path(copy.directory, "positions")
        for server in copy, other:
            server.stop()
            c.ok("put", "/kept", "1")
        original.stop()
        c.kill_all()
        stamp = positions.read_bytes()[:8]
        if stamp == bytes(8):
            self.skipTest("this file system keeps no birth times")
        for server in copy, other:
            os.rename(server.directory, server.directory + ".original")
            shutil.copytree(server.directory + ".original", server.directory)
        c.boot(copy, original)
        cell.until(lambda: positions.read_bytes()[:8] != stamp, cell.READY_S, "one copy saves what the other knows")
        c.kill_all()
        c.boot(copy, other)
        for server in copy, other:
            says(server, "is a copy, and no original answers", 1)
        self.assertFalse(other.has_started())


if __name__ == "__main__":
    cell.main()
