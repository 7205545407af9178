#!/usr/bin/env python3
"""A cell whose members have memory for a state of different size."""

import json
import os
import unittest

from support import cell

FILLER = os.path.join(cell.HELPERS, "filler")
MIB = 1 << 20


class Memory(unittest.TestCase):
    def test_the_smallest_member_bounds_the_state_and_deleting_goes_on(self):
        own = cell.Cell(members=3, options=cell.STEADY)
        self.addCleanup(own.close)
        own.init()
        for server, mib in zip(own.servers, ("64", "4", "0")):
            server.start(*own.options, "--state-mib", mib)
        own.wait_ready()
        done = cell.run([FILLER, "make", "/f", "100000", "10000"], 60, env=own.environment())
        self.assertEqual(done.returncode, 3, done.stdout + done.stderr)
        # The filler's session has ended, which may have made room again.
        for n in range(MIB // 50000):
            if own.ctl("put", f"/f/rest{n}", "x" * 50000).returncode != 0:
                break
        refused = own.ctl("put", "/more", "1")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("the state has reached the limit of 4 MiB", refused.stderr)
        status = json.loads(own.ok("status", "-o", "json"))
        self.assertEqual(status["state_bytes_max"], 4 * MIB)
        # What was on its way comes on top.
        self.assertGreaterEqual(status["state_bytes"], 4 * MIB)
        self.assertLess(status["state_bytes"], 64 * MIB)
        self.assertIn("reached its size limit", own.ok("status"))
        own.ok("rm", "-r", "/f")
        self.assertNotIn("reached its size limit", own.ok("status"))
        own.ok("put", "/more", "1")


if __name__ == "__main__":
    cell.main()
