#!/usr/bin/env python3
"""The followers of a dead leader do not wait for its lease, and slow rounds starve nobody."""

import asyncio
import contextlib
import os
import resource
import time
import unittest

from support import cell, wire
from support.forwarding import forward

LEASE_S = 20
ROUND_TRIP_S = 0.05
REQUESTS = 15
BUSY_MS = 500  # the grants that an idle or new leader got bind its followers for longer


def high_sockets(server):
    """Those above every descriptor that a client can get."""
    end = min(resource.prlimit(server.pid, resource.RLIMIT_NOFILE)[0], 1 << 18)
    return [fd for fd in os.listdir(f"/proc/{server.pid}/fd") if int(fd) >= end - 128]


def waits_ms(writer, first):
    return [int(line.split()[2]) for line in writer.lines()[first:]]


class DeadLeader(unittest.TestCase):
    def test_it_is_replaced_long_before_its_lease_ends(self):
        own = self.enterContext(cell.Cell(options=("--lease-ms", str(1000 * LEASE_S))))
        with own.begin("lock", "/held") as holder, cell.Writer(own, "/w") as writer:
            sequencer = holder.line()
            for _ in range(2):
                first = len(writer.lines())
                cell.until(lambda: sum(waits_ms(writer, first)) >= BUSY_MS, LEASE_S, "the writer has kept the leader busy")
                leader = own.leader()
                first = len(writer.lines())
                leader.kill()
                writer.line(len(writer.lines()) + 2, seconds=LEASE_S)
                slowest_ms = max(waits_ms(writer, first))
                self.assertLess(slowest_ms, 1000 * LEASE_S / 2)
            writer.end()
            self.assertEqual(own.missing("/w", writer.acknowledged()), set())
            own.ok("check", sequencer)

    def test_links_have_the_highest_descriptors_while_they_stand(self):
        if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 1024:
            self.skipTest("a server with so few descriptors has none to spare")
        own = self.enterContext(cell.Cell(members=3))
        for server in own.servers:  # the first accepts its links, and the last dials them
            cell.until(lambda: len(high_sockets(server)) == 2, 10, "both links have one")
        own.servers[1].kill()
        for server in own.servers[::2]:
            cell.until(lambda: len(high_sockets(server)) == 1, 10, "the broken link has none")


class SlowRounds(unittest.IsolatedAsyncioTestCase):
    """Each member is behind a relay, whose delay the test changes."""

    def setUp(self):
        self.delay_s = 0.0
        self.ports = {}

    async def relay(self, server, port):
        async def accept(reader, writer):
            with contextlib.suppress(OSError, asyncio.CancelledError), contextlib.closing(writer):
                far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
                with contextlib.closing(far_writer):
                    await asyncio.gather(forward(reader, far_writer, lambda: self.delay_s),
                                         forward(far_reader, writer, lambda: self.delay_s))
        self.addCleanup((await asyncio.start_server(accept, "127.0.0.1", server.port)).close)

    def use(self, own):
        """The client is beside the leader. Each request follows a pause or a slow round."""
        address = f"127.0.0.1:{self.ports[own.leader().id]}"
        with wire.Stream(address, wire.SESSION) as session, \
                wire.Stream(address, wire.KEEPALIVE) as keepalive:
            number, secret = wire.open_session(session, ttl_ms=60000)
            self.delay_s = ROUND_TRIP_S / 2
            slowest = 0
            for count in range(1, 1 + REQUESTS):
                began = time.monotonic()
                keepalive.send(wire.beat(number, secret, count))
                answer, = wire.fields(keepalive.wait_messages(count)[-1])[1]
                self.assertEqual(wire.fields(answer), {1: [number], 2: [count]})
                session.send(wire.session_get(count, "/ready"))
                (kind, body), = wire.items(session.wait_messages(1 + count)[-1:])
                self.assertEqual((kind, wire.answer_status(wire.fields(body)[3][0])), (1, 0))
                slowest = max(slowest, time.monotonic() - began)
        cell.measured("a KeepAlive and a read after the route has grown, round trips", slowest / ROUND_TRIP_S)

    async def test_reads_and_keepalives_are_served_when_rounds_become_slow(self):
        own = cell.Cell(members=3)
        self.addCleanup(own.close)
        own.init()
        for server in own.servers:
            port = self.ports[server.id] = cell.free_ports(1)
            await self.relay(server, port)
            server.start("--listen", f"127.0.0.1:{port}", *cell.STEADY)
        await asyncio.to_thread(own.start)
        await asyncio.to_thread(self.use, own)


if __name__ == "__main__":
    cell.main()
