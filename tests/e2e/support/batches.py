"""A proxy that counts a client's requests, and shows which of them wait for an answer.

The client must send its requests in the given batches. The proxy withholds the server's bytes from the first request of a
batch until its last. A client that needs an answer in between gets stuck, so each batch takes at most one round trip."""

import asyncio
import contextlib
import itertools
import socket
import ssl
import subprocess
import time
from asyncio import StreamReader, StreamWriter
from collections.abc import Callable, Iterator, Sequence

import hpack

from support import cell, outside, wire

PREFACE_BYTES, FRAME_HEAD_BYTES, MESSAGE_HEAD_BYTES = 24, 9, 5
DATA, HEADERS = 0, 1
OPEN, REQUESTS = 1, 4  # fields of SessionRequest
FIRST_TIMER_S = 0.15  # before that, no timer of the client makes it repeat a request


class Requests:
    """Decodes what a client sends on one connection. It skips KeepAlives, because their number depends on time."""

    def __init__(self) -> None:
        self.decoder = hpack.Decoder()
        self.methods: dict[int, str] = {}
        self.unread: dict[int, bytes] = {}

    def of_frame(self, head: bytes, body: bytes) -> Iterator[tuple[str, bytes]]:
        stream = int.from_bytes(head[5:], "big")
        if head[3] == HEADERS:
            self.methods[stream] = dict(self.decoder.decode(body))[":path"].rpartition("/")[2]
        if head[3] != DATA:
            return
        data, method = self.unread.get(stream, b"") + body, self.methods[stream]
        while len(data) >= (end := MESSAGE_HEAD_BYTES + int.from_bytes(data[1:MESSAGE_HEAD_BYTES], "big")):
            message, data = data[MESSAGE_HEAD_BYTES:end], data[end:]
            if method.startswith("Execute"):
                yield "Execute", message
            elif method == "Session":
                yield from ((method, part) for field in (OPEN, REQUESTS) for part in wire.fields(message).get(field, ()))
        self.unread[stream] = data


async def copy(reader: StreamReader, writer: StreamWriter, gate: asyncio.Event | None = None) -> None:
    with contextlib.closing(writer), contextlib.suppress(OSError):
        while data := await reader.read(65536):
            if gate:
                await gate.wait()
            writer.write(data)


def tls_context(protocol: ssl._SSLMethod, folder: str) -> ssl.SSLContext:
    context = ssl.SSLContext(protocol)
    context.check_hostname = False
    context.load_verify_locations(f"{folder}/ca.pem")
    context.load_cert_chain(f"{folder}/cert.pem", f"{folder}/key.pem")
    context.set_alpn_protocols(["h2"])
    return context


class Proxy:
    """The client's only endpoint leads to a follower. With TLS, the proxy has that server's certificate.

    Every other address leads to the leader until the client has sent two requests, and is silent afterwards. So a client that prefers
    the leader sends too few requests here, and a slow one does not move away. From `mute_from` on, the follower gets nothing."""

    def __init__(self, own: cell.Cell, batches: Sequence[int], mute_from: bytes | None = None) -> None:
        self.own, self.follower, self.leader = own, own.followers()[0], own.leader()
        self.ends, self.mute_from = list(itertools.accumulate(batches)), mute_from
        self.tls = own.environment().get("COORD_TLS")
        self.requests: list[tuple[str, bytes]] = []
        self.gate = asyncio.Event()
        self.timers_from = 0.0

    def note(self, request: tuple[str, bytes]) -> None:
        """A slow client repeats requests, so a busy machine could otherwise raise the count."""
        if request not in self.requests or time.monotonic() < self.timers_from:
            self.requests.append(request)
        if len(self.requests) in self.ends or len(self.requests) > self.ends[-1]:
            self.gate.set()
        else:
            self.gate.clear()

    async def count(self, reader: StreamReader, writer: StreamWriter) -> None:
        requests, is_mute = Requests(), False
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.IncompleteReadError):
            writer.write(await reader.readexactly(PREFACE_BYTES))
            while True:
                head = await reader.readexactly(FRAME_HEAD_BYTES)
                body = await reader.readexactly(int.from_bytes(head[:3], "big"))
                for request in requests.of_frame(head, body):
                    self.note(request)
                is_mute |= self.mute_from is not None and self.mute_from in body
                writer.write(b"" if is_mute else head + body)

    async def to_follower(self, reader: StreamReader, writer: StreamWriter) -> None:
        context = tls_context(ssl.PROTOCOL_TLS_CLIENT, self.tls) if self.tls else None
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self.follower.port, ssl=context)
        await asyncio.gather(self.count(reader, far_writer), copy(far_reader, writer, self.gate))

    async def to_others(self, reader: StreamReader, writer: StreamWriter) -> None:
        if len(self.requests) >= 2:
            with contextlib.suppress(OSError):
                await reader.read()
            return
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self.leader.port)
        await asyncio.gather(copy(reader, far_writer), copy(far_reader, writer))

    async def serve(self, run: Callable[[int, int], subprocess.CompletedProcess[str]]) -> subprocess.CompletedProcess[str]:
        context = tls_context(ssl.PROTOCOL_TLS_SERVER, f"{self.follower.directory}/tls") if self.tls else None
        near, far = (socket.create_server(("127.0.0.1", 0)) for _ in range(2))
        async with await asyncio.start_server(self.to_follower, sock=near, ssl=context), await asyncio.start_server(self.to_others, sock=far):
            return await asyncio.to_thread(run, near.getsockname()[1], far.getsockname()[1])

    def ctl(self, *words: str) -> subprocess.CompletedProcess[str]:
        self.timers_from = time.monotonic() + FIRST_TIMER_S
        return asyncio.run(self.serve(lambda port, others: cell.run(
            [cell.COORDCTL, *words], env={**self.own.environment(), **outside.only(port, others)})))
