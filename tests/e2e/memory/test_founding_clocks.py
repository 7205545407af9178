#!/usr/bin/env python3
"""Wrong clocks neither lower fencing tokens at a founding, nor block it, nor choose its backup."""

import os
import shutil
import time
import unittest

from support import cell
from support.memory_cell import MemoryCell, says, token

WRONG_CLOCK = os.path.join(cell.HELPERS, "failing-clock.so")


def boot_with_clock(c, server, seconds):
    path = os.path.join(c.top, f"coordd-with-clock-{server.id}")
    with open(path, "w", encoding="utf-8") as script:
        script.write(f"#!/bin/sh\nASAN_OPTIONS=$ASAN_OPTIONS:verify_asan_link_order=0 "
                     f"LD_PRELOAD='{WRONG_CLOCK}' COORD_FAILING_CLOCK={seconds} "
                     f"exec '{cell.COORDD}' \"$@\"\n")
    os.chmod(path, 0o755)
    server.start(*c.arguments(server.id), program=path)


def back_up(c, second=0):
    """Seat 1 finds it at its next boot."""
    folder = os.path.join(c.top, "backups")
    os.makedirs(folder, exist_ok=True)
    c.ok("backup", f"{folder}/test-{c.cell_id}-m1-20200101T00000{second}Z.backup")
    c.own_options = {1: ("--backup-dir", folder)}
    return folder


class Clocks(unittest.TestCase):
    def seats(self, count):
        c = MemoryCell(count)
        self.addCleanup(c.close)
        return c

    def test_a_missing_mount_holds_the_founding_up_and_one_wrong_clock_does_not(self):
        c = self.seats(3)
        one, two, three = c.servers
        mount = os.path.join(c.top, "mount")
        c.own_options = {3: ("--backup-dir", f"{mount}/backups")}
        boot_with_clock(c, one, -3600)
        c.boot(two, three)
        says(three, "cannot list the backups")
        self.assertNotIn(" founded epoch=", "".join(s.said() for s in c.servers))
        os.mkdir(mount)
        c.start()
        self.assertNotIn(" founded epoch=", one.said())

        back_up(c)
        c.power_off(*c.servers)
        boot_with_clock(c, one, -3600)
        c.boot(two, three)
        says(two, "seat 1 has the newest backup, but its clock is not within 30 s")

    def test_no_cell_is_founded_in_1970(self):
        c = self.seats(1)
        boot_with_clock(c, c.server(1), 40 - int(time.time()))
        says(c.server(1), "clock is not set")
        self.assertFalse(os.path.exists(c.server(1).directory))

    def refound_after_a_lead(self, seconds):
        c = self.seats(1)
        boot_with_clock(c, c.server(1), seconds)
        c.start()
        c.ok("put", "/saved", "1")
        c.server(1).stop()
        c.start()
        folder, before = back_up(c), token(c)
        c.reboot(*c.servers)
        c.wait_ready()
        self.assertEqual(c.ok("get", "/saved").strip(), "1")
        self.assertGreater(token(c), before)
        return c, folder

    def test_a_backup_that_is_far_ahead_is_leapt_over(self):
        c, _ = self.refound_after_a_lead(86400)
        self.assertIn("keep_a_backup_until=", c.server(1).said())

    def test_after_a_small_lead_tokens_rise_without_the_backup_too(self):
        c, folder = self.refound_after_a_lead(5)
        before = token(c)
        c.power_off(*c.servers)
        shutil.rmtree(folder)
        c.start()
        self.assertGreater(token(c), before)

    def test_a_write_without_a_revision_makes_a_backup_the_newer_one(self):
        with MemoryCell(1) as c:
            back_up(c, 3)
            back_up(c, 1)
            revision = c.json("status")["revision"]
            c.ok("quota", "set", "--who", "alice", "sessions=7")
            self.assertEqual(c.json("status")["revision"], revision)
            back_up(c, 2)
            c.reboot(*c.servers)
            self.assertRegex(c.server(1).said(), r"founded epoch=\d+ from=\S+000002Z.backup")


if __name__ == "__main__":
    cell.main()
