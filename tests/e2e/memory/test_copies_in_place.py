#!/usr/bin/env python3
"""Earlier files that are written over a server's own make it a copy, and a crash never does."""

import os
import pathlib
import random
import shutil
import time
import unittest

from support import cell
from support.memory_cell import DiskCell, says, token

NO_ORIGINAL = "is a copy, and no original answers"


def stamp(server):
    return pathlib.Path(server.directory, "positions").read_bytes()[:8]


class InPlace(unittest.TestCase):
    def begin(self, count):
        c = self.enterContext(DiskCell(count))
        if stamp(c.server(1)) == bytes(8):
            self.skipTest("this file system keeps no birth times")
        return c

    def stop(self, c):
        self.assertEqual([server.stop() for server in c.servers], [0] * len(c.servers))

    def waits_when_put_back(self, c):
        for server in c.servers:
            cell.run(["cp", "-a", server.directory + ".copy/.", server.directory], check=True)
        for _ in range(2):  # a restart does not make a copy an original
            c.kill_all()
            counts = [server.said().count(NO_ORIGINAL) for server in c.servers]
            c.boot(*c.servers)
            for server, count in zip(c.servers, counts):
                says(server, NO_ORIGINAL, count + 1)
                self.assertFalse(server.has_started())
            self.stop(c)

    def test_the_files_of_stopped_servers_wait_for_a_recovery(self):
        c = self.begin(3)
        self.stop(c)
        c.copy_all()
        c.start()
        before = token(c)
        c.kill_all()
        self.waits_when_put_back(c)
        done = c.begin_epoch(c.server(1), "recover", "--force", "--no-wait")
        self.assertEqual(done.returncode, 0, done.stderr)
        c.boot(c.server(1))
        self.assertGreater(token(c), before)

    def test_the_files_of_a_running_server_wait_after_its_stop(self):
        c = self.begin(1)
        c.copy_all()
        token(c)
        self.stop(c)
        self.waits_when_put_back(c)

    def test_the_files_of_a_running_server_wait_after_a_later_crash(self):
        c = self.begin(1)
        c.copy_all()
        saved = pathlib.Path(c.server(1).directory + ".copy", "positions").read_bytes()[:8]
        token(c)
        cell.until(lambda: stamp(c.server(1)) != saved, 30, "the file is renewed")
        c.kill_all()
        self.waits_when_put_back(c)

    def test_a_server_that_stops_leaves_a_copy_in_its_place_a_copy(self):
        c = self.enterContext(cell.Cell(1))
        server = c.server(1)
        if stamp(server) == bytes(8):
            self.skipTest("this file system keeps no birth times")
        server.pause()
        os.rename(server.directory, server.directory + ".original")
        shutil.copytree(server.directory + ".original", server.directory)
        before = stamp(server)
        server.resume()
        server.stop()
        self.assertEqual(stamp(server), before)
        server.start()
        says(server, NO_ORIGINAL)

    def test_no_crash_in_a_start_or_a_stop_looks_like_a_copy(self):
        c, dice = self.begin(1), random.Random(cell.SEED)
        server, before = c.server(1), token(c)
        draft = pathlib.Path(server.directory, "positions.new")
        for _ in range(cell.sized(10, 200)):
            old = stamp(server)
            draft.unlink(missing_ok=True)
            if server.is_running():
                server.process.terminate()
            else:
                c.boot(server)
            ends = time.monotonic() + cell.deadline(cell.READY_S)
            while not draft.exists() and stamp(server) == old:  # no pause, because the draft exists only for one sync
                self.assertLess(time.monotonic(), ends, "the file is not renewed")
            server.kill()
            if dice.random() < 0.5:
                c.start()
        server.kill()
        draft.write_bytes(b"torn")
        c.start()
        self.assertGreater(token(c), before)
        self.assertNotIn("is a copy", server.said())


if __name__ == "__main__":
    cell.main()
