#!/usr/bin/env python3
"""The scenarios for the client in JavaScript."""

import os

import scenarios
from support import cell, clients

# Opening a FIFO blocks a thread of the pool until a writer comes.
FILLS_THE_POOL = """
const fs = require("node:fs");
const [library, fifo] = process.argv.slice(1);
new (require(library).Cell)().withLock("/pool", { ttl: 6000 }, async (grant) => {
  for (let i = 0; i < 8; i++) fs.open(fifo, "r", () => {});
  await require("node:timers/promises").setTimeout(6000);
  fs.openSync(fifo, "r+");
  console.log(grant.signal.aborted ? "lost" : "held");
});
"""


class JavaScript(scenarios.Suite):
    LANGUAGE = clients.JavaScript

    def test_a_unix_socket(self):
        with self.cell.begin("gateway", "--listen", f"unix:{self.cell.top}/socket") as gateway:
            self.driver = self.start(gateway.line())
            call = self.hold(ttl_ms=60000)
            self.force()
            self.assertEqual(call.event("warned")["reason"], "revoked")

    def test_renewals_wait_for_no_lookup(self):
        os.mkfifo(fifo := self.language.top / "fifo")
        self.assertEqual(clients.succeed("node", "-e", FILLS_THE_POOL, self.language.library, fifo,
                                         COORD_GATEWAY=f"localhost:{self.g.port}"), "held\n")


if __name__ == "__main__":
    cell.main()
