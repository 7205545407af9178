#!/usr/bin/env python3
"""`coordd dev --byzantine`, and the quickstart that runs it with a liar."""

import os
import signal
import tempfile
import unittest

from support import cell


class Dev(unittest.TestCase):
    def setUp(self):
        self.top = self.enterContext(tempfile.TemporaryDirectory(prefix="coord-dev-"))
        self.port = cell.free_ports(5)

    def run_once(self, *command):
        with cell.Running([cell.COORDD, "dev", "--byzantine", "--port", str(self.port)],
                          env={**os.environ, "XDG_STATE_HOME": self.top}) as dev:
            cell.until(lambda: "ready" in dev.lines() or dev.process.poll() is not None, 60, "it is ready")
            said = dev.lines()
            self.assertIn("ready", said, dev.complained())
            done = cell.run([cell.COORDCTL, "--deadline", "60s", "--tls-dir", said[0].removeprefix("export COORD_TLS="),
                             "--endpoints", said[1].removeprefix("endpoints: "), *command])
            dev.signal(signal.SIGTERM)
            self.assertEqual((dev.wait(), done.returncode), (0, 0), done.stderr)
        return done.stdout

    def test_its_user_is_an_operator_and_the_cell_keeps_its_data_and_its_kind(self):
        self.run_once("lock", "--transient", "/order", "--", "true")
        self.run_once("acl", "set", "/", "alice=read")
        self.assertIn("alice", self.run_once("acl", "get", "/"))
        done = cell.run([cell.COORDD, "dev", "--dir", f"{self.top}/coord/dev-byzantine"])
        self.assertEqual(done.returncode, 15)
        self.assertIn("give --byzantine", done.stderr)

    @cell.full_only
    def test_the_quickstart_shows_a_liar_a_lock_and_the_proof(self):
        done = cell.run([f"{cell.ROOT}/tools/quickstart", "--byzantine", "--no-build", "--port", str(self.port)],
                        240, env={**os.environ, "COORD_BIN": cell.TEST_BIN, "TMPDIR": self.top})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"(?s)client read 'blue'.*never two at once.*\n2 [^\n]*lied"
                                      r".*\nverified: .*All checks passed")
        self.assertEqual(os.listdir(self.top), [])


if __name__ == "__main__":
    cell.main()
