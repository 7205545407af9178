#!/usr/bin/env python3
"""A relay lends its rights to strangers only if its settings say so. No test here needs a cell."""

import os
import pathlib
import socket
import tempfile
import unittest

from support import cell, relays

CERTIFICATE, REMOTE = ("--tls-dir", "certs"), ("--listen", "0.0.0.0:2181")
SASL, TLS = ("--sasl-users", "users"), ("--client-tls", "clients")


class Access(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def relay(self, *words, **environment):
        plain = {name: value for name, value in os.environ.items() if not name.startswith("COORD_")}
        plain["COORD_ENDPOINTS"] = f"unix:{self.folder}/absent"
        return cell.run([relays.PROGRAM, *words], env=plain | environment, cwd=self.folder)

    def assert_refused(self, cause, *options, **environment):
        # `check` comes first, so that a wrong verdict opens no port.
        for command in "check", "serve":
            done = self.relay(command, *options, **environment)
            self.assertEqual(done.returncode, 2, (command, options, done.stderr))
            for words in cause, "--sasl-required", "--client-tls", "anonymous = 1":
                self.assertIn(words, done.stderr)

    def assert_accepted(self, *options, **environment):
        done = self.relay("check", *options, **environment)
        self.assertEqual((done.returncode, done.stderr), (0, ""), options)

    def test_a_certificate_is_not_lent_by_default(self):
        self.assert_refused("rights of its certificate", *CERTIFICATE)
        self.assert_refused("rights of its certificate", COORD_TLS="certs")

    def test_other_machines_are_not_served_by_default(self):
        for host in "0.0.0.0", "[::]", "192.0.2.1", "relay.invalid":
            self.assert_refused("not loopback", "--listen", f"{host}:2181")

    def test_a_login_that_is_only_offered_is_not_enough(self):
        for options in (
            SASL,
            ("--sasl-keytab", "keytab"),
            (*TLS, "--client-auth", "want"),
            (*TLS, "--client-auth", "none"),
            ("--anonymous", "0"),
        ):
            self.assert_refused("not loopback", *REMOTE, *options)
            self.assert_refused("rights of its certificate", *CERTIFICATE, *options)

    def test_each_remedy_is_accepted(self):
        for options in TLS, (*TLS, "--client-auth", "need"), (*SASL, "--sasl-required"), ("--anonymous", "1"):
            self.assert_accepted(*CERTIFICATE, *REMOTE, *options)

    def test_loopback_without_a_certificate_needs_no_setting(self):
        for host in "127.0.0.1", "127.0.0.2", "[::1]", "localhost":
            self.assert_accepted("--listen", f"{host}:2181", COORD_TLS="")

    def test_check_judges_a_file_beside_a_running_relay_and_writes_nothing(self):
        taken = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        shipped = pathlib.Path(cell.ROOT, "tools/zookeeper/zookeeper.conf").read_text()
        secured = shipped.replace("#tls_dir", "tls_dir") + f"listen = 127.0.0.1:{taken}\ninit = 1\n"
        file = self.folder / "zookeeper.conf"
        file.write_text(shipped)
        self.assert_accepted("--config", file)
        file.write_text(secured)
        self.assert_refused("rights of its certificate", "--config", file)
        file.write_text(secured.replace("#anonymous = 0", "anonymous = 1"))
        self.assert_accepted("--config", file)
        self.assertEqual(self.relay("check", "--config", file, "--anonymous", "2").returncode, 2)
        self.assertEqual(os.listdir(self.folder), [file.name])


if __name__ == "__main__":
    cell.main()
