#!/usr/bin/env python3
"""The scenarios for the client in JavaScript."""

import scenarios
from support import cell, clients


class JavaScript(scenarios.Suite):
    LANGUAGE = clients.JavaScript

    def test_a_unix_socket(self):
        with self.cell.begin("gateway", "--listen", f"unix:{self.cell.top}/socket") as gateway:
            self.driver = self.start(gateway.line())
            call = self.hold(ttl_ms=60000)
            self.force()
            self.assertEqual(call.event("warned")["reason"], "revoked")

    def test_the_librarys_own_tests(self):
        clients.succeed("node", "--test", cwd=self.language.library)


if __name__ == "__main__":
    cell.main()
