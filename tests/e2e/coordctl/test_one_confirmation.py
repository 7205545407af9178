#!/usr/bin/python3
"""A command beside the leader waits for one confirmation by its distant members, however many requests it makes."""

import asyncio
import contextlib
import json
import pathlib
import statistics
import time
import unittest

from support import cell, metrics
from support.forwarding import forward

ROUND_TRIP_S = 0.07
REPEATS = 3
PATHS = ["/app" + "".join(f"/{bit}" for bit in f"{number:b}"[1:]) for number in range(1, 32)]  # five levels


class DistantMembers(unittest.TestCase):
    leader: cell.Server
    own: cell.Cell
    are_apart = False

    async def relay(self, server, port):
        """Delays only the connections that stand when the members move apart, which are their own."""

        async def accept(reader, writer):
            is_early = not self.are_apart

            def delay_s():
                return ROUND_TRIP_S / 2 if is_early and self.are_apart else 0

            with contextlib.suppress(OSError, asyncio.CancelledError), contextlib.closing(writer):
                far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
                with contextlib.closing(far_writer):
                    await asyncio.gather(forward(reader, far_writer, delay_s), forward(far_reader, writer, delay_s))

        return await asyncio.start_server(accept, "127.0.0.1", server.port)

    def count_waits(self):
        """Of the reads that the leader has not served at once."""
        now = metrics.scrape(self.leader)
        buckets = [count for series, count in now.items() if series.startswith("coord_read_wait_seconds_bucket")]
        return max(buckets) - min(buckets)

    def waits_of(self, *words):
        """Returns the command's output, how many of its reads have waited, and its time in ms."""
        before = self.count_waits()
        began = time.monotonic()
        said = self.own.ok(*words)
        took_ms = (time.monotonic() - began) * 1000
        return said, self.count_waits() - before, took_ms

    def play(self, *commands):
        """Returns the last output, and the median time."""
        runs = [self.waits_of(*words) for words in commands]
        self.assertLessEqual(min(waits for _, waits, _ in runs), 1, commands[0])
        return runs[-1][0], statistics.median(took_ms for _, _, took_ms in runs)

    def use(self):
        own = self.own
        own.ok("import", input="".join(json.dumps({"path": path, "content": "v"}) + "\n" for path in PATHS))
        out, template = pathlib.Path(own.top, "out"), pathlib.Path(own.top, "template")
        template.write_text("{{/app}} {{#/app/0}}{{value}}{{/}} {{#/app/1}}{{value}}{{/}}")
        self.leader = own.leader()
        own.endpoints = self.leader.address
        self.are_apart = True

        listed, took_ms = self.play(*[("ls", "-R", "/app")] * REPEATS)
        self.assertEqual(sorted(listed.split()), sorted(PATHS[1:]))
        cell.measured("ls -R with members 70 ms apart, ms", took_ms)
        _, took_ms = self.play(*[("watch", "--once", "--template", str(template), "--render", str(out))] * REPEATS)
        self.assertEqual(out.read_text(), "v vv vv")
        cell.measured("a template's start with members 70 ms apart, ms", took_ms)
        self.assertEqual(self.play(*[("export", "/app")] * REPEATS)[0].count("\n"), len(PATHS))
        moved, took_ms = self.play(("mv", "/app", "/a"), ("mv", "/a", "/b"), ("mv", "/b", "/app"))
        self.assertIn("31 nodes", moved)
        cell.measured("mv of 31 nodes with members 70 ms apart, ms", took_ms)

        self.assertGreaterEqual(self.waits_of("ls", "-R", "--quorum", "/app")[1], 16)  # one for each folder
        before = self.count_waits()
        own.ok("shell", input="ls -R /app\n" * REPEATS)
        self.assertGreaterEqual(self.count_waits() - before, REPEATS)  # no line uses an earlier one's

    async def serve(self):
        self.own = cell.Cell(members=3)
        self.addCleanup(self.own.close)
        self.own.init()
        relays = contextlib.ExitStack()
        for server in self.own.servers:
            port, server.metrics = cell.free_ports(1), cell.free_ports(1)
            relays.callback((await self.relay(server, port)).close)
            server.start(
                "--listen", f"127.0.0.1:{port}", "--metrics-listen", f"127.0.0.1:{server.metrics}", *cell.STEADY
            )
        with relays:
            await asyncio.to_thread(self.own.start)
            await asyncio.to_thread(self.use)

    def test_only_the_first_read_waits_for_a_majority(self):
        asyncio.run(self.serve())


if __name__ == "__main__":
    cell.main()
