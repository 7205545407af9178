#!/usr/bin/env python3
"""The gateway takes no token from a file that is open to the machine's other users."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from support import cell, gateways, small_disk

NO_MOUNTS = small_disk.be_apart()


class TokenFile(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "token"
        self.file.write_text("secret\n")

    def refusal(self, **environment):
        """Returns why the gateway exits, or "" if it starts and demands the token. It needs no cell."""
        port = cell.free_ports(1)
        plain = {name: value for name, value in os.environ.items() if name != "INVOCATION_ID"}
        words = cell.COORDCTL, "--endpoints", f"unix:{self.folder}/absent", "gateway", "--listen", f"127.0.0.1:{port}"
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        with cell.spawn([*words, "--token-file", self.file], env=plain | environment, **pipes) as process:
            try:
                if process.stdout.readline():
                    gateways.Client(port).ask("GET", "/v1/nodes/a").expect(401)
                    return ""
                self.assertEqual(process.wait(cell.deadline(20)), 2)
                return process.stderr.read()
            finally:
                process.kill()

    def mount_read_only(self, path):
        cell.run(["mount", "--bind", "-o", "ro", path, path], check=True)
        self.addCleanup(cell.run, ["umount", "--lazy", path], check=True)

    def test_only_the_owner_and_the_group_may_have_it(self):
        for mode in 0o644, 0o444, 0o602:
            self.file.chmod(mode)
            self.assertIn(f"{self.file} is open to every user; run chmod 600 on it", self.refusal())
        for mode in 0o600, 0o400, 0o640:
            self.file.chmod(mode)
            self.assertEqual(self.refusal(), "")

    @unittest.skipIf(NO_MOUNTS, NO_MOUNTS)
    def test_a_secret_of_kubernetes_is_a_link_in_a_read_only_folder(self):
        self.file.chmod(0o644)
        self.file.rename(self.folder / "..data")
        self.file.symlink_to("..data")
        self.assertIn("open to every user", self.refusal())
        self.mount_read_only(self.folder)
        self.assertEqual(self.refusal(), "")

    @unittest.skipIf(NO_MOUNTS, NO_MOUNTS)
    def test_a_secret_of_docker_is_one_read_only_file(self):
        self.file.chmod(0o444)
        self.mount_read_only(self.file)
        self.assertEqual(self.refusal(), "")

    @unittest.skipIf(NO_MOUNTS, NO_MOUNTS)
    def test_the_sandbox_of_systemd_excuses_nothing_and_a_credential_needs_no_excuse(self):
        credential = self.folder / "credential"
        credential.write_text("secret\n")
        credential.chmod(0o440)
        self.file.chmod(0o644)
        self.mount_read_only(self.folder)
        self.assertRegex(self.refusal(INVOCATION_ID="1"), "chmod 600 .* LoadCredential=")
        self.file = credential
        self.assertEqual(self.refusal(INVOCATION_ID="1"), "")


class Probe(unittest.TestCase):
    def test_it_tells_the_cause_only_to_a_caller_with_the_token(self):
        own = self.enterContext(cell.Cell(1))
        file = pathlib.Path(own.top, "token")
        file.touch(0o600)
        file.write_text("secret\n")
        own.server(1).stop()
        gateway = gateways.Gateway(own, "--token-file", str(file))
        gateway.start()
        self.addCleanup(gateway.kill)

        def cause(**headers):
            return gateway.ask("GET", "/readyz", **headers).expect(503).body.decode()

        address = own.server(1).address
        cell.until(lambda: address in cause(Authorization="Bearer secret"), 20, "the cause names the server")
        self.assertNotIn(address, cause())
        self.assertNotIn(address, cause(Authorization="Bearer wrong"))


if __name__ == "__main__":
    cell.main()
