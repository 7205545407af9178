#!/usr/bin/env python3
"""A frozen server of the old cell holds a new epoch up, and a removed one cannot end the cell."""

import os
import unittest

from support import cell
from support.memory_cell import DiskCell

REFUSED = 25


class Frozen(unittest.TestCase):
    def refuses(self, c):
        frozen, survivor, lost = c.servers
        c.ok("backup", f"{c.top}/backup")
        frozen.pause()
        survivor.kill()
        c.power_off(lost)
        for server, words in (lost, ("restore", "--first", f"{c.top}/backup")), (survivor, ("recover", "--force")):
            with self.subTest(command=words[0]):
                done = c.begin_epoch(server, *words, "--no-wait")
                self.assertEqual(done.returncode, REFUSED, done.stderr)
                self.assertRegex(
                    done.stderr, f"{frozen.address} accepts connections but does not answer.*--old-stopped"
                )
        self.assertFalse(
            os.path.exists(lost.directory + "/log.db") or os.path.exists(survivor.directory + "/before-recovery.1")
        )
        done = c.begin_epoch(survivor, "recover", "--force", "--no-wait", "--old-stopped")
        self.assertEqual(done.returncode, 0, done.stderr)
        frozen.kill()
        done = c.begin_epoch(lost, "restore", "--first", "--no-wait", f"{c.top}/backup")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_restore_and_recover_refuse_beside_a_frozen_server(self):
        self.refuses(self.enterContext(DiskCell(3)))

    def test_they_refuse_with_tls_too(self):
        self.refuses(self.enterContext(DiskCell(3, tls=True)))


class Removed(unittest.TestCase):
    def test_the_rehearsal_of_a_removed_server_ends_beside_the_cell(self):
        c = self.enterContext(DiskCell(3))
        stays, _, removed = c.servers
        c.ok("put", "/kept", "old")
        c.ok("backup", f"{c.top}/backup")
        c.ok("member", "remove", "2", "3")
        cell.until(lambda: list(c.listed()) == [1], cell.READY_S, "one member is left")
        c.power_off(*c.servers[1:])
        c.own_options[1] = "--members", f"1={stays.address}"
        c.ok("put", "/kept", "new")
        self.assertEqual(stays.stop(), 0)  # this cuts the rehearsal off

        done = c.begin_epoch(removed, "restore", "--first", "--no-wait", f"{c.top}/backup")
        self.assertEqual(done.returncode, 0, done.stderr)
        c.boot(removed)
        self.assertEqual(c.ok("get", "/kept"), "old\n")
        self.assertEqual(removed.stop(), 0)

        c.boot(stays)
        self.assertEqual(c.ok("get", "/kept"), "new\n")
        c.boot(removed)
        cell.until(lambda: not (removed.is_running() and stays.is_running()), cell.READY_S, "one epoch ends")
        self.assertEqual((stays.process.poll(), removed.process.poll()), (None, cell.REMOVED))
        self.assertEqual(c.ok("get", "/kept"), "new\n")


if __name__ == "__main__":
    cell.main()
