#!/usr/bin/env python3
"""With `tls = require`, a new, founded or restored cell admits only operators and its first admin."""

import contextlib
import json
import os
import pathlib
import shutil
import unittest

from support import cell, memory_cell, secure


class RootList(unittest.TestCase):
    def rights(self, own, folder):
        """The commands that the certificate may run."""
        done = {
            words[0]: own.ctl("--tls-dir", str(folder), *words)
            for words in (("put", "/a", "1"), ("ls", "/"), ("backup", os.path.join(own.top, "stolen")))
        }
        for each in done.values():
            self.assertTrue(each.returncode == 0 or "permission denied" in each.stderr, each.stderr)
        return [name for name, each in done.items() if each.returncode == 0]

    def findings(self, own):
        found = json.loads(own.ctl("doctor", "--json").stdout)["findings"]
        return [(f["remark"], f["cause"]) for f in found if f["check"] == "acl"]

    def without_list(self):
        """A cell that has served with `allow`, and then got `require`, as in "Closing a running cell"."""
        own = secure.Closed(1)
        own.options = "--tls", "allow"
        self.enterContext(own)
        own.options = secure.REQUIRE
        own.server(1).stop()
        own.start()
        return own

    def test_a_cell_of_init_is_closed(self):
        for options, admitted in ((), []), (("--first-admin", "alice"), ["put", "ls", "backup"]):
            with secure.Closed(3, options=options) as own:
                self.assertEqual(self.rights(own, own.certs.user("alice")), admitted)
                self.assertEqual(self.rights(own, own.certs.user("bob")), [])
                self.assertEqual(self.findings(own), [])

    def test_a_memory_cell_is_closed_at_each_founding(self):
        own = self.enterContext(memory_cell.MemoryCell(tls=True))
        bob = own.certs.user("bob")
        own.ok("acl", "set", "/", "bob=admin")
        own.power_off(*own.servers)
        own.start()
        self.assertEqual(self.rights(own, bob), [])

    def test_setup_admits_admin(self):
        own = self.enterContext(contextlib.closing(cell.Cell(1)))
        prod = pathlib.Path(own.top, "prod")
        own.ok("setup", str(prod), own.endpoints)
        own.ok("cert", "user", str(prod), "bob")
        folder, backups, metrics = prod / "member-1", os.path.join(own.top, "backups"), cell.free_ports(1)
        options = "--config", folder / "coordd.conf", "--tls-dir", folder, "--backup-dir", backups
        own.server(1).start(*options, "--metrics-listen", f"127.0.0.1:{metrics}")
        own.ok("--tls-dir", str(folder), "found", "--no-wait", "--deadline", "30s")
        self.assertEqual(self.rights(own, prod / "bob"), [])
        self.assertEqual(self.rights(own, prod / "admin"), ["put", "ls", "backup"])

    def test_the_list_cannot_be_removed(self):
        own = self.enterContext(secure.Closed(1))
        done = own.ctl("acl", "rm", "/")
        self.assertEqual(done.returncode, 1)
        self.assertIn("acl set / known=admin", done.stderr)
        bob = own.certs.user("bob")
        self.assertEqual(self.rights(own, bob), [])
        own.ok("acl", "set", "/", "known=admin")
        self.assertEqual(self.rights(own, bob), ["put", "ls", "backup"])

    def test_a_running_cell_keeps_its_rights_and_doctor_fails(self):
        own = self.without_list()
        self.assertEqual(self.rights(own, own.certs.user("bob")), ["put", "ls", "backup"])
        own.ok("acl", "set", "/shop", "bob=write")
        ((remark, cause),) = self.findings(own)
        self.assertFalse(remark)
        self.assertIn("a restore or a new founding would close", cause)
        own.ok("acl", "set", "/", "bob=read")
        self.assertEqual(self.findings(own), [])

    def test_a_restore_closes_it_and_a_recovery_does_not(self):
        own = self.without_list()
        bob, server, backup = own.certs.user("bob"), own.server(1), os.path.join(own.top, "backup")
        own.ok("lock", "--keep", "1h", "/kept")  # it takes a revision of the new epoch
        own.ok("backup", backup)
        common = "--dir", server.directory, "--seat", "1", "--no-wait"
        server.stop()
        pathlib.Path(server.directory, "new-cell").touch()  # as a founder has it whose leader set no list
        self.assertEqual(cell.run([cell.COORDD, "recover", "--force", *common]).returncode, 0)
        own.start()
        self.assertEqual(self.rights(own, bob), ["put", "ls", "backup"])

        epoch = own.json("status")["epoch"]
        server.stop()
        shutil.rmtree(server.directory)
        done = cell.run([cell.COORDD, "restore", *common, "--address", server.address, "--after", str(epoch), backup])
        self.assertIn("first_admin", done.stdout, done.stderr)
        own.certs.install(1, server.directory)
        own.start()
        self.assertEqual(self.rights(own, bob), [])

    def test_a_wrong_first_admin_is_named(self):
        for name in "a*b", "alice,bob", "x" * 256:
            done = cell.run([cell.COORDD, "check", "--dir", "absent", "--first-admin", name])
            self.assertEqual((done.returncode, "first_admin: " in done.stderr), (2, True), name)


if __name__ == "__main__":
    cell.main()
