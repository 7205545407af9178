#!/usr/bin/env python3
"""A cell below the oldest feature level rises at its first start, whatever faults meet it.

The directories are those of a cell that 0.12.0 has held at level 1. They name their ports, so the test has its own network."""

import json
import os
import pathlib
import shutil
import sys
import unittest
from unittest import mock

from support import cell, release, small_disk

OLDEST_LEVEL = 6
PORTS = release.STORED_PORTS[1]
OPTIONS = "--level-after", "never", "--wal-mib", "1", "--reserve-mib", "0", "--lease-ms", "350"
ISOLATED = ["unshare", "-rnm", "sh", "-c", 'PATH=$PATH:/usr/sbin; ip link set lo up && exec "$@"', "-"]


@unittest.skipUnless("--isolated" in sys.argv, "needs network and mount namespaces")
class Rise(unittest.TestCase):
    def setUp(self):
        self.stored = release.unpack(self, release.V0_12) / "format-1"
        self.before = json.loads((self.stored / "told.json").read_bytes())
        self.cell = cell.Cell(len(PORTS), port=PORTS.start, options=OPTIONS)
        self.addCleanup(self.cell.close)

    def put_in_place(self):
        for server in self.cell.servers:
            shutil.copytree(self.stored / str(server.id), server.directory, dirs_exist_ok=True)

    def assert_risen_whole(self):
        self.cell.wait_ready()
        status = self.cell.json("status")
        self.assertEqual((status["level"], status["level_hold"]), (OLDEST_LEVEL, True))
        for path, content in self.before["contents"].items():
            self.assertEqual(self.cell.ok("get", path, "-o", "raw"), content, path)
        for lock in self.before["locks"]["locks"]:
            if lock["sequencer"]:
                self.assertEqual(self.cell.ok("check", lock["sequencer"]), "held\n")
        self.cell.ok("lock", "--transient", "/order", "--", "true")
        self.cell.wait_agree()

    def test_a_majority_is_enough_and_the_dead_member_follows_later(self):
        self.put_in_place()
        for server in self.cell.servers[:2]:
            server.start(*OPTIONS)
        self.assert_risen_whole()
        self.cell.start()
        self.assert_risen_whole()
        cell.until(lambda: self.cell.listed()[3]["stored_level"] == OLDEST_LEVEL, 20, "the third has stored the level")

    def cut_power_at(self, number):
        """Member 1, which the majority needs, dies in that write or sync, and the power fails for both.
        Returns False if the cell has served before."""
        first, second, _ = self.cell.servers
        with mock.patch.dict(os.environ, COORD_POWERCUT_AT=str(number)):
            first.start(*OPTIONS, program=cell.POWERCUT)
        second.start(*OPTIONS, program=cell.POWERCUT)
        with self.cell.begin("--deadline", "60s", "get", "/app/config") as reader:
            cell.until(lambda: not first.is_running() or reader.lines(), 60, "it has died, or the cell serves")
            has_died = not first.is_running()
        for server in first, second:
            server.kill()
        cell.run([cell.POWERCUT_APPLY, "--seed", str(number), first.directory, second.directory], check=True)
        return has_died

    def test_a_power_cut_in_any_write_loses_nothing(self):
        step = cell.sized(29, 1)
        number, is_rising = 1 + cell.SEED % step, True
        while is_rising:
            self.put_in_place()
            is_rising = self.cut_power_at(number)
            for server in self.cell.servers[:2]:
                server.start(*OPTIONS)
            self.assert_risen_whole()
            for server in self.cell.servers:
                server.kill()
                shutil.rmtree(server.directory)
            number += step
        print("the last cut was at operation", number - step)
        self.assertGreater(number, 20)

    def test_full_disks_only_delay_it(self):
        for server in self.cell.servers:
            os.mkdir(server.directory)
            small_disk.mount(server.directory, 16)
            self.addCleanup(small_disk.unmount, server.directory)
        self.put_in_place()
        for server in self.cell.servers:
            small_disk.fill_up(server)
            server.start(*OPTIONS)
        for server in self.cell.servers:
            cell.until(lambda s=server: "role=follower" in s.said() and "no space on disk" in s.said(), 30, "it waits")
        self.assertEqual(self.cell.ctl("--deadline", "1s", "get", "/app/config").returncode, 69)
        for server in self.cell.servers:
            pathlib.Path(server.directory, "foreign").unlink()
        self.assert_risen_whole()


if __name__ == "__main__":
    if sys.argv[1:2] == ["--isolated"]:
        del sys.argv[1]
    elif cell.run([*ISOLATED, "true"]).returncode == 0:
        os.execvp(ISOLATED[0], [*ISOLATED, sys.executable, __file__, "--isolated", *sys.argv[1:]])
    cell.main()
