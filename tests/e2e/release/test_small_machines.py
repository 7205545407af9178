#!/usr/bin/env python3
"""On a machine with 128 MiB, the state has a small limit. Larger data from before still opens."""

import json
import pathlib
import tempfile
import unittest

from support import cell

MIB = 1 << 20
LIMIT = (128 - 100) * MIB // 3
UNSHARE = ["unshare", "--map-root-user", "--mount"]


@unittest.skipUnless(cell.run([*UNSHARE, "true"]).returncode == 0, "needs a mount namespace")
class SmallMachines(unittest.TestCase):
    def small(self, program):
        """The program, which sees the limit of a control group. Nothing enforces it."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "memory.max").write_text(str(128 * MIB))
        (script := folder / "coordd").write_text(
            f"#!/bin/sh\nexec {' '.join(UNSHARE)} sh -c 'mount --bind {folder} /sys/fs/cgroup && exec \"$0\" \"$@\"' "
            f"'{program}' \"$@\"\n")
        script.chmod(0o755)
        return str(script)

    def fill(self, own, mib, *options, prefix="/"):
        return own.ctl(*options, "import", "-", seconds=60, input="".join(
            json.dumps({"path": f"{prefix}{n}", "content": "x" * (MIB // 8)}) + "\n" for n in range(int(8 * mib))))

    def test_data_above_the_limit_opens_whole_and_grows_again_with_state_mib(self):
        own = self.enterContext(cell.Cell(1))
        self.assertEqual(self.fill(own, 12).returncode, 0)
        own.kill_all()
        server, = own.servers
        server.start(program=self.small(cell.COORDD))
        self.assertEqual(len(own.ok("get", "/95", "-o", "raw")), MIB // 8)
        self.assertIn("reached the limit", own.ctl("put", "/more", "x").stderr)
        self.assertIn("state_mib is raised", server.said())
        server.kill()
        server.start("--state-mib", "40", program=self.small(cell.COORDD))
        own.ok("put", "/more", "x")

    def test_a_restart_does_not_raise_the_limit_of_new_data(self):
        own = self.enterContext(cell.Cell(1, program=self.small(cell.COORDD)))
        self.assertIn("reached the limit", self.fill(own, 16).stderr)
        own.kill_all()
        own.servers[0].start(program=own.program)
        self.assertEqual(own.json("status")["state_bytes_max"], LIMIT)


if __name__ == "__main__":
    cell.main()
