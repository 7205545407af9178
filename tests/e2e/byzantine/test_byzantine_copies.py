#!/usr/bin/env python3
"""Members whose directories are file copies begin only beside three originals."""

import os
import pathlib
import shutil
import unittest

from support import byzantine, cell
from support.memory_cell import says, token

WAITS = "is a copy, and too few originals answer"


class Copies(unittest.TestCase):
    def setUp(self):
        self.cell = c = self.enterContext(byzantine.Byzantine())
        self.first = token(c)
        self.stop()
        if pathlib.Path(c.server(1).directory, "positions").read_bytes()[:8] == bytes(8):
            self.skipTest("this file system keeps no birth times")

    def stop(self):
        for server in self.cell.servers:
            server.process.terminate()
        self.assertEqual([server.wait() for server in self.cell.servers], [0] * 5)

    def move(self, *servers):
        for server in servers:
            os.rename(server.directory, server.directory + ".original")
            shutil.copytree(server.directory + ".original", server.directory)
            shutil.rmtree(server.directory + ".original")

    def all_wait(self, copies):
        counts = [server.said().count(WAITS) for server in copies]
        for server in self.cell.servers:
            self.cell.launch(server)
        for server, count in zip(copies, counts):
            says(server, WAITS, count + 1)
        self.assertNotEqual(self.cell.ctl("--deadline", "2s", "put", "/x", "1").returncode, 0)
        self.assertEqual([server.has_started() for server in copies], [False] * len(copies))

    def test_earlier_files_of_all_members_wait(self):
        c = self.cell
        for server in c.servers:
            shutil.copytree(server.directory, server.directory + ".copy")
        c.start()
        token(c)
        self.stop()
        for server in c.servers:
            cell.run(["cp", "-a", server.directory + ".copy/.", server.directory], check=True)
        self.all_wait(c.servers)

    def test_three_moved_members_wait_also_after_a_restart_until_their_marks_are_deleted(self):
        c = self.cell
        self.move(*c.servers[:3])
        for _ in range(2):
            self.all_wait(c.servers[:3])
            self.stop()
        for server in c.servers[:3]:
            os.unlink(server.directory + "/positions")
        c.start()
        self.assertGreater(token(c), self.first)

    def test_two_moved_members_begin_and_are_then_originals(self):
        c = self.cell
        for moved in c.servers[:2], c.servers[2:4]:
            self.move(*moved)
            c.start()
            self.assertGreater(token(c), self.first)
            self.stop()


if __name__ == "__main__":
    cell.main()
