#!/usr/bin/env python3
"""The scenarios for the client in Go."""

import os
import re

import scenarios
from support import cell, clients


class Go(scenarios.Suite):
    LANGUAGE = clients.Go

    def test_a_unix_socket(self):
        with self.cell.begin("gateway", "--listen", f"unix:{self.cell.top}/socket") as gateway:
            self.driver = self.start(gateway.line())
            call = self.hold(ttl_ms=60000)
            self.force()
            self.assertEqual(call.event("warned")["reason"], "revoked")

    def test_the_long_tier_uses_the_oldest_go_that_the_module_supports(self):
        oldest, = re.findall(r"(?m)^go (\S+)$", (self.language.library / "go.mod").read_text())
        if cell.FULL or not os.path.isdir(f"/usr/lib/go-{oldest}"):
            self.skipTest(f"it needs the long tier, and a Debian with Go {oldest}")
        self.assertIn(f" go{oldest}", clients.succeed("go", "version"))


if __name__ == "__main__":
    cell.main()
