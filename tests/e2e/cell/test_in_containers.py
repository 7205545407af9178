#!/usr/bin/env python3
"""What programs meet in containers: being process 1, Secrets, and published ports."""

import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import tempfile
import unittest

from support import cell, secure, unshared


class InContainers(unittest.TestCase):
    def setUp(self):
        self.top = self.enterContext(tempfile.TemporaryDirectory())

    def test_a_waiting_command_ends_on_term_as_process_1(self):
        for words in ([cell.COORDCTL, "get", "/x"], [cell.COORDCTL, "backup", self.top + "/backup"],
                      [cell.COORDCTL, "member", "add"], [cell.COORDCTL, "lock", "/x", "--", "true"]):
            with self.subTest(words), socket.create_server(("127.0.0.1", 0)) as silent:
                outer = self.begin(words[0], "--deadline", "10m", "--endpoints",
                                   f"127.0.0.1:{silent.getsockname()[1]}", *words[1:])
                silent.settimeout(cell.deadline(20))
                with silent.accept()[0]:
                    self.assertNotEqual(self.end(outer), 0)

    def test_process_1_deletes_its_copy_of_a_pipe(self):
        outer = self.begin(cell.COORDD, "verify", "-")
        cell.until(lambda: os.listdir(self.top), 20, "it copies")
        self.assertEqual((self.end(outer), os.listdir(self.top)), (128 + signal.SIGTERM, []))

    def begin(self, *words):
        outer = self.enterContext(cell.spawn(["unshare", "--pid", "--kill-child", *words], stdin=subprocess.PIPE,
                                             env={**os.environ, "TMPDIR": self.top}))
        self.addCleanup(outer.kill)
        return outer

    def end(self, outer):
        os.kill(cell.processes.children(outer.pid)[0], signal.SIGTERM)
        return outer.wait(cell.deadline(10))

    def test_servers_and_clients_read_the_names_of_a_secret(self):
        own = secure.Secured()
        folder = pathlib.Path(own.tls)
        for ours, theirs in ("ca.pem", "ca.crt"), ("cert.pem", "tls.crt"), ("key.pem", "tls.key"):
            (folder / ours).rename(folder / theirs)
        with own:
            (folder / "tls.key").chmod(0o644)
            self.assertIn("tls.key: is open to other users", own.ctl("get", "/ready").stderr)
            (folder / "key.pem").touch(0o600)
            (folder / "key.pem").write_bytes((folder / "tls.key").read_bytes())
            self.assertEqual(own.ok("get", "/ready").strip(), "1")

    def test_the_images_default_command_prints_the_usage_and_makes_no_cell(self):
        text = pathlib.Path(cell.ROOT, "tools/container/Containerfile").read_text()
        done = cell.run(json.loads(re.search(r"(?m)^CMD (.*)", text)[1]), 10, cwd=self.top,
                        env={"PATH": f"{cell.BIN}:{os.environ['PATH']}", "HOME": self.top})
        self.assertEqual((done.returncode, os.listdir(self.top)), (0, []))
        self.assertRegex(done.stdout, "^usage: coordd ")

    def test_dev_listens_on_all_addresses_only_if_asked(self):
        for options in [], ["--all-addresses"]:
            with cell.Running([cell.COORDD, "dev", "--dir", self.top + "/dev", "--members", "1",
                               "--zookeeper", "2181", *options]) as dev:
                cell.until(lambda: "ready" in dev.lines(), 30, "it serves")
                for port in 7400, 2181:
                    with socket.socket() as s:
                        self.assertEqual(s.connect_ex(("127.0.0.9", port)) == 0, bool(options))
                dev.process.terminate()
                self.assertEqual(dev.wait(20), 0)


if __name__ == "__main__":
    unshared.main()
