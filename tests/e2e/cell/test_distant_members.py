#!/usr/bin/env python3
"""A member with a long round trip to the others links with them and accepts log entries."""

import asyncio
import contextlib
import unittest

import cell

ROUND_TRIP_S = 0.56


async def forward(reader, writer, delay_s=lambda: ROUND_TRIP_S / 2):
    later = asyncio.get_running_loop().call_later
    with contextlib.suppress(OSError):
        while data := await reader.read(65536):
            later(delay_s(), writer.write, data)
    later(delay_s(), writer.close)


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
                    await asyncio.gather(forward(reader, far_writer), forward(far_reader, writer))

        self.addCleanup((await asyncio.start_server(accept, "127.0.0.1", far.port)).close)
        own.init()
        far.start("--listen", f"127.0.0.1:{port}")
        own.endpoints = ",".join(near.address for near in own.servers[1:])
        await asyncio.to_thread(own.start)  # commits only once every member has the founding entry
        self.assertIn("state=up", far.said())


if __name__ == "__main__":
    cell.main()
