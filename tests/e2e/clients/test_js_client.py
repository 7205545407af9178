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
# The grants outnumber the slots of the board, and each ends only when a renewal reports its loss.
FILLS_THE_BOARD = """
const library = process.argv[1], cell = new (require(library).Cell)();
const count = require(library + "/lib/board.cjs").SLOTS + 2;
let held = 0;
const work = ({ signal }) => new Promise((resolve) => {
  signal.onabort = resolve;
  if (++held === count) console.log("held");
});
const hold = () => cell.withLock(process.argv[2], { shared: true, ttl: 60000 }, work).catch((error) => error.reason);
Promise.all(Array.from({ length: count }, hold)).then((reasons) => console.log(...new Set(reasons)));
"""
ASKS_LATE = """
new (require(process.argv[1]).Cell)().withLock("/late", (grant) => grant).then((grant) =>
  console.log(grant.signal.aborted, grant.signal.reason.code, grant.signal === grant.signal, ...Object.keys(grant)));
"""


class JavaScript(scenarios.Suite):
    LANGUAGE = clients.JavaScript

    def test_a_unix_socket(self):
        with self.cell.begin("gateway", "--listen", f"unix:{self.cell.top}/socket") as gateway:
            self.driver = self.start(gateway.line())
            call = self.hold(ttl_ms=60000)
            self.force()
            self.assertEqual(call.event("warned")["reason"], "revoked")

    def renews_many_grants(self, *options):
        with cell.Running(["node", *options, "-e", FILLS_THE_BOARD, str(self.language.library), self.path],
                          env=os.environ | {"COORD_GATEWAY": self.g.url}) as holders:
            self.assertEqual(holders.line(seconds=30), "held")
            self.force()
            self.assertEqual(holders.line(1, seconds=30), "revoked")

    def test_grants_beyond_the_board_are_renewed(self):
        self.renews_many_grants()

    def test_grants_are_renewed_without_shared_memory(self):
        self.renews_many_grants("--enable-sharedarraybuffer-per-context")

    def test_a_signal_that_is_first_read_after_the_release_is_aborted(self):
        self.assertEqual(clients.succeed("node", "-e", ASKS_LATE, self.language.library, COORD_GATEWAY=self.g.url),
                         "true RELEASED true token sequencer safeFor signal\n")

    def test_renewals_wait_for_no_lookup(self):
        os.mkfifo(fifo := self.language.top / "fifo")
        self.assertEqual(clients.succeed("node", "-e", FILLS_THE_POOL, self.language.library, fifo,
                                         COORD_GATEWAY=f"localhost:{self.g.port}"), "held\n")


if __name__ == "__main__":
    cell.main()
