#!/usr/bin/env python3
"""A Byzantine cell whose servers differ in their limits and their TLS files."""

import json
import os
import shutil
import unittest

from support import byzantine, cell

SMALLEST = 1  # member
VALUE = "x" * 200_000


class Uneven(byzantine.Byzantine):
    def launch(self, server, *options):
        super().launch(server, *options, "--state-mib", "1" if server.id == SMALLEST else "2")

    def ctl(self, *arguments, **options):
        patience = () if "--deadline" in arguments else ("--deadline", "60s")
        return super().ctl(*patience, *arguments, **options)


class Limits(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(Uneven())

    def await_warning(self, text):
        def warns():
            done = self.cell.ctl("status", "-o", "json")
            return done.stdout and any(text in w["text"] for w in json.loads(done.stdout)["warnings"])
        cell.until(warns, 30, f"status warns: {text}")

    def test_growth_ends_at_state_mib_but_not_for_one_small_server(self):
        for number in range(11):
            self.cell.ok("put", "--parents", f"/large/{number}", "-", input=VALUE)
        done = self.cell.ctl("put", "/large/more", "x")
        self.assertEqual(done.returncode, 1)
        self.assertIn("state_mib", done.stderr)
        cell.until(lambda: "critical: memory" in self.cell.ctl("doctor").stdout, 30, "the doctor names it")
        self.cell.ok("rm", "-r", "/large")
        self.cell.ok("put", "/large", "x")
        self.cell.wait_agree()

    def test_a_running_member_takes_a_renewed_certificate_but_no_new_key(self):
        server = self.cell.server(3)
        self.cell.certs.ok("renew", "member-3")
        self.cell.certs.install(3, server.directory)
        cell.until(lambda: "reloaded the certificate files" in server.said(), 30, "it reloads")
        kept = shutil.copytree(os.path.join(server.directory, "tls"), os.path.join(self.cell.top, "kept"))
        self.addCleanup(shutil.copytree, kept, os.path.join(server.directory, "tls"), dirs_exist_ok=True)
        self.cell.certs.ok("renew", "member-3", "--new-key")
        self.cell.certs.install(3, server.directory)
        self.await_warning("keeps its key")

    def test_a_revocation_list_at_one_server_splits_nothing(self):
        alice = str(self.cell.certs.user("alice"))
        self.cell.ok("acl", "set", "/by-alice", "alice=write")
        self.cell.certs.ok("revoke", "alice")
        shutil.copy(self.cell.certs.dir / "crl.pem", os.path.join(self.cell.server(5).directory, "tls"))
        self.await_warning("the revocation lists of members")
        done = cell.run([cell.COORDCTL, "--deadline", "60s", "put", "/by-alice", "1"], 90,
                        env={**self.cell.environment(), "COORD_TLS": alice})
        self.assertEqual(done.returncode, 0, done.stderr)
        self.cell.wait_agree()


if __name__ == "__main__":
    cell.main()
