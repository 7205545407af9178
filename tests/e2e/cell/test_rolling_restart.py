#!/usr/bin/env python3
"""A rolling restart that waits only for /readyz does not pause the writes."""

import contextlib
import os
import pathlib
import subprocess
import sys
import unittest
from unittest import mock

from support import byzantine, cell, narrow
from support.metrics import ask, scrape

VALUE_BYTES = 250_000
STATE_BYTES = cell.sized(4_000_000, 100_000_000)
LINK_BYTES_PER_S = cell.sized(1_500_000, 6_000_000)


def readiness(server):
    try:
        return ask(server.metrics, "/readyz").text
    except OSError as error:
        return str(error)


def launch(server, *options):
    server.fault = pathlib.Path(f"{server.directory}.fault")
    with mock.patch.dict(os.environ, COORD_FAILING_DISK=str(server.fault),
                         LD_PRELOAD=os.path.join(cell.HELPERS, "failing-disk.so")):
        server.start(*options, "--metrics-listen", f"127.0.0.1:{server.metrics}")


class RollingRestart(unittest.TestCase):
    def setUp(self):
        self.own = self.enterContext(contextlib.closing(cell.Cell(3)))
        self.own.init()
        for server in self.own.servers:
            server.metrics, server.listen = cell.free_ports(1), server.port
        slow = self.own.servers[0]  # the others dial the lowest id
        slow.listen = cell.free_ports(1)
        link = self.enterContext(cell.Running([sys.executable, narrow.__file__, f"{slow.port}:{slow.listen}"],
                                              stdin=subprocess.PIPE))
        link.line()
        link.process.stdin.write(b"%d 0\n" % LINK_BYTES_PER_S)
        link.process.stdin.flush()
        for server in self.own.servers:
            self.start(server)
        self.gate()

    def start(self, server):
        launch(server, "--listen", f"127.0.0.1:{server.listen}")

    def gate(self):
        cell.until(lambda: all(readiness(s) == "ok\n" for s in self.own.servers), 90, "all are ready")

    def restart(self, server):
        self.gate()
        chosen = max(scrape(s)["coord_log_chosen_slot"] for s in self.own.servers)
        self.assertEqual(server.stop(), 0)
        self.own.ok("put", "/without", str(server.id))
        self.start(server)
        self.gate()
        self.assertGreater(scrape(server)["coord_log_last_slot"], chosen)

    def hang_for_a_while(self, server):
        server.fault.write_text("hang")
        cell.until(lambda: "its disk does not respond" in readiness(server), 20, "the gate closes")
        cell.until(lambda: f"member {server.id} does not count towards the quorum: its disk"
                   in self.own.ctl("doctor").stdout, 20, "doctor names the disk")
        self.assertEqual(self.own.json("status")["failures_tolerated"], 0)
        cell.until(lambda: any(readiness(s) == "ok\n" and scrape(s).get("coord_failures_tolerated") == 0
                               for s in self.own.servers), 20, "a leader is ready, and agrees")
        server.fault.write_text("")

    def test_with_a_large_state_a_slow_link_and_a_hung_disk(self):
        slow, *others = self.own.servers
        slow.stop()
        for number in range(STATE_BYTES // VALUE_BYTES):
            self.own.ok("put", f"/large-{number}", input="x" * VALUE_BYTES)
        self.own.ok("put", "/w", "")
        missed = max(scrape(s)["coord_log_chosen_slot"] for s in others)
        writer = self.enterContext(cell.Writer(self.own, "/w"))
        cell.until(writer.acknowledged, 20, "the first write")
        self.start(slow)
        self.gate()
        self.assertGreaterEqual(scrape(slow)["coord_log_last_slot"], missed)
        self.restart(others[0])
        self.hang_for_a_while(others[0])
        self.restart(others[1])
        self.restart(slow)
        self.hang_for_a_while(self.own.leader())
        self.gate()
        count = len(writer.acknowledged())
        cell.until(lambda: len(writer.acknowledged()) > count, 20, "a last write")
        writer.end()
        answers = [line.split() for line in writer.lines()]
        self.assertEqual({words[0] for words in answers}, {"ack"})
        pauses_ms = sorted(int(words[2]) for words in answers)
        print(f"{len(answers)} writes; the longest pauses in ms: {pauses_ms[-3:]}", file=sys.stderr)
        cell.measured("the slowest write during a rolling restart with a large state, ms", pauses_ms[-1])


class Byzantine(unittest.TestCase):
    def test_a_hung_disk_makes_only_its_member_unready(self):
        own = self.enterContext(contextlib.closing(byzantine.Byzantine()))
        own.init()
        for server in own.servers:
            server.metrics = cell.free_ports(1)
            launch(server, *own.options)
        own.wait_ready()

        def verdicts():
            ready = [s for s in own.servers if readiness(s) == "ok\n"]
            return ([s.id for s in ready], own.json("status")["failures_tolerated"],
                    {scrape(s).get("coord_failures_tolerated") for s in ready} - {None})
        for fault, ready, tolerated in ("hang", [1, 2, 3, 4], 0), ("", [1, 2, 3, 4, 5], 1):
            own.server(5).fault.write_text(fault)
            own.ok("put", "/k", fault)
            cell.until(lambda: verdicts() == (ready, tolerated, {tolerated}), 20, f"{ready} count")


if __name__ == "__main__":
    cell.main()
