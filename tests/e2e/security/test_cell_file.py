#!/usr/bin/env python3
"""DIR/coordd.conf can add to the security of a lone cell's process, but takes nothing away."""

import contextlib
import pathlib
import unittest

from support import cell, secure


class CellFile(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(contextlib.closing(cell.Cell(1)))
        self.cell.init()
        self.server, = self.cell.servers
        self.tls = str(secure.Certs(self.cell.top).dir / "member-1")
        self.file = pathlib.Path(self.server.directory, "coordd.conf")

    def assert_requires_tls(self, *options):
        self.server.start(*options)
        self.server.wait_started()
        self.cell.ok("--tls-dir", self.tls, "put", "/x", "1")
        self.assertIn("this cell wants TLS", self.cell.ctl("--deadline", "2s", "get", "/x").stderr)

    def test_weaker_settings_are_ignored_and_named(self):
        (config := pathlib.Path(self.cell.top, "process.conf")).write_text(
            f"tls_dir = {self.tls}\naudit = all\ntls_members = 1=coord-member-1\n")
        self.file.write_text(f"tls = off\ntls_dir = /none\ntls_members = *=alice\nlisten = 0.0.0.0:{self.server.port}\n"
                             "audit = admin\nlocal_users = 1\nstate_mib = 5\n")
        self.assert_requires_tls(*secure.REQUIRE, "--config", str(config), "--listen", self.server.address)
        self.assertIn(f"file={config}\n", self.server.said())
        self.assertIn(f"file={self.file} ignored=tls,tls_dir,tls_members,listen,audit,local_users ", self.server.said())
        self.assertEqual(self.cell.json("--tls-dir", self.tls, "status")["state_bytes_max"], 5 << 20)

    def test_stronger_settings_hold(self):
        self.file.write_text(f"tls = require\ntls_dir = {self.tls}\n")
        self.assert_requires_tls("--tls", "allow")
        self.assertNotIn("ignored", self.server.said())


if __name__ == "__main__":
    cell.main()
