"""Links that carry so many bytes a second, on this machine alone.

Each member of a NarrowCell listens on a port of its own, and the others know the port of a proxy
before it. What members say to each other and what clients say goes through these; each connection
carries as much as was last told by narrow(), in each direction.

    narrow.py PORT:PORT...    is the proxies: a line of its input is bytes a second (0 for no bound),
                              a delay in milliseconds, and optionally another rate towards the callers.
                              It answers an empty line with the bytes that it has carried that way
"""

import asyncio
import subprocess
import sys
import time

CHUNK_BYTES = 16384
SOCKET_BYTES = 32768  # little waits in the kernel, as on a link that is narrow itself


class Link:
    """One direction of a connection."""

    rate = delay_ms = back_rate = back_bytes = 0  # of all

    def __init__(self, is_back):
        self.free_at, self.is_back = 0.0, is_back

    async def carry(self, count):
        """Returns when so many bytes have gone."""
        now, rate = time.monotonic(), Link.back_rate if self.is_back else Link.rate
        Link.back_bytes += count * self.is_back
        if rate == 0:
            self.free_at = now
            return
        self.free_at = max(self.free_at, now) + count / rate
        await asyncio.sleep(self.free_at - now)


def arrive(action, *arguments):
    """The delay must not fall, or later bytes would overtake."""
    if Link.delay_ms:
        asyncio.get_running_loop().call_later(Link.delay_ms / 1000, action, *arguments)
    else:
        action(*arguments)


async def pump(reader, writer, is_back=False):
    link = Link(is_back)
    try:
        while data := await reader.read(CHUNK_BYTES):
            await link.carry(len(data))
            arrive(writer.write, data)
            await writer.drain()
    except OSError:
        pass
    arrive(writer.close)


def keep_little(writer):
    import socket
    own = writer.get_extra_info("socket")
    own.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, SOCKET_BYTES)
    own.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, SOCKET_BYTES)
    writer.transport.set_write_buffer_limits(high=CHUNK_BYTES)


async def serve(known, real):
    async def accept(reader, writer):
        try:
            inner_reader, inner_writer = await asyncio.open_connection("127.0.0.1", real,
                                                                       limit=CHUNK_BYTES)
        except OSError:
            writer.close()
            return
        keep_little(writer)
        keep_little(inner_writer)
        await asyncio.gather(pump(reader, inner_writer), pump(inner_reader, writer, is_back=True))
    await asyncio.start_server(accept, "127.0.0.1", known, limit=CHUNK_BYTES)


async def main(pairs):
    for pair in pairs:
        await serve(*map(int, pair.split(":")))
    print("ready", flush=True)
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(
        lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    while line := await lines.readline():
        if line.strip():
            Link.rate, Link.delay_ms, *back_rate = map(int, line.split())
            Link.back_rate = back_rate[0] if back_rate else Link.rate
        else:
            print(Link.back_bytes, flush=True)


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1:]))
else:
    from support import cell

    class NarrowCell(cell.Cell):
        """A cell whose links are as wide as any until narrow() is called."""

        def __init__(self, *arguments, **options):
            super().__init__(*arguments, **options)
            first = cell.free_ports(len(self.servers))
            for i, server in enumerate(self.servers):
                server.listen = f"127.0.0.1:{first + i}"
            pairs = [f"{s.port}:{first + i}" for i, s in enumerate(self.servers)]
            self.proxies = cell.Running([sys.executable, __file__, *pairs], stdin=subprocess.PIPE)
            self.proxies.line()

        def _tell(self, line):
            self.proxies.process.stdin.write(f"{line}\n".encode())
            self.proxies.process.stdin.flush()

        def narrow(self, bytes_a_second, delay_ms=0):
            self._tell(f"{bytes_a_second} {delay_ms}")

        def narrow_to_clients(self, bytes_a_second):
            self._tell(f"0 0 {bytes_a_second}")

        def carried_to_clients(self):
            count = len(self.proxies.lines())
            self._tell("")
            return int(self.proxies.line(count))

        def start(self):
            for server in self.servers:
                if not server.is_running():
                    server.start("--listen", server.listen, *self.options, program=self.program)
            self.wait_ready()

        def close(self):
            super().close()
            self.proxies.__exit__()
