#!/usr/bin/env python3
"""`coordd recover` and `coordd restore`, typed as root, serve a server of another user."""

import os
import pathlib
import shutil
import tempfile
import unittest

from support import cell
from support.memory_cell import DiskCell

USER = 65534


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class AsRoot(unittest.TestCase):
    def setUp(self):
        self.cell = c = DiskCell(3)
        self.addCleanup(c.close)
        self.server = c.server(1)
        self.program = f"{c.top}/coordd-of-user"
        copy = shutil.copy(cell.COORDD, c.top)
        pathlib.Path(self.program).write_text(
            f'#!/bin/sh\nexec setpriv --reuid={USER} --regid={USER} --clear-groups {copy} "$@"\n')
        os.chmod(self.program, 0o755)
        os.chown(c.top, USER, USER)
        c.configure()
        self.start_as_user()
        c.start()
        c.ok("put", "/kept", "1")
        c.wait_agree()
        c.configure(founding="never")

    def start_as_user(self):
        self.server.start(*self.cell.arguments(1), program=self.program)

    def assert_serves(self):
        directory = pathlib.Path(self.server.directory)
        self.cell.wait_seated()
        self.assertEqual(self.cell.ok("get", "/kept"), "1\n")
        self.assertEqual([path for path in (directory, *directory.glob("*"), *directory.glob("before-*/*"))
                          if path.exists() and (path.stat().st_uid, path.stat().st_gid) != (USER, USER)], [])

    def test_recover_beside_a_running_server(self):
        c = self.cell
        self.assertIn("has a leader", c.begin_epoch(self.server, "recover", "--force").stderr)
        c.power_off(*c.servers[1:])
        c.boot(*c.servers[1:])
        done = c.begin_epoch(self.server, "recover", "--force", "--no-wait")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assert_serves()

    @cell.full_only
    def test_a_server_that_hangs_is_not_said_to_have_a_leader(self):
        self.server.pause()
        self.assertIn("has not released it", self.cell.begin_epoch(self.server, "recover", "--force").stderr)

    def test_restore_from_a_file_that_only_root_can_read(self):
        c, private = self.cell, self.enterContext(tempfile.TemporaryDirectory())
        c.ok("backup", f"{private}/backup")
        c.power_off(*c.servers)
        done = c.begin_epoch(self.server, "restore", "--first", "--no-wait", f"{private}/backup")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.start_as_user()
        c.boot(*c.servers[1:])
        self.assert_serves()


if __name__ == "__main__":
    cell.main()
