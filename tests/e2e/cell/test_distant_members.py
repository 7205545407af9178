#!/usr/bin/env python3
"""A member with a long round trip to the others links with them and accepts log entries."""

import asyncio
import contextlib
import unittest

from support import cell
from support.forwarding import forward

ROUND_TRIP_S = 0.56


class DistantMembers(unittest.IsolatedAsyncioTestCase):
    async def test_a_distant_member_takes_part_in_founding(self):
        own = cell.Cell(members=3)
        self.addCleanup(own.close)
        far, port = own.servers[0], cell.free_ports(1)

        async def accept(reader, writer):
            with contextlib.suppress(OSError, asyncio.CancelledError), contextlib.closing(writer):
                await asyncio.sleep(ROUND_TRIP_S)  # the TCP handshake
                far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
                with contextlib.closing(far_writer):
                    await asyncio.gather(forward(reader, far_writer, lambda: ROUND_TRIP_S / 2),
                                         forward(far_reader, writer, lambda: ROUND_TRIP_S / 2))

        self.addCleanup((await asyncio.start_server(accept, "127.0.0.1", far.port)).close)
        own.init()
        far.start("--listen", f"127.0.0.1:{port}")
        own.endpoints = ",".join(near.address for near in own.servers[1:])
        await asyncio.to_thread(own.start)  # commits only once every member has the founding entry
        self.assertIn("state=up", far.said())


if __name__ == "__main__":
    cell.main()
