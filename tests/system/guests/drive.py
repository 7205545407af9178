"""A disk with a volatile write cache, whose writes can fail. qemu reaches it with the NBD protocol."""

import contextlib
import mmap
import pathlib
import random
import socket
import struct
import threading
from collections.abc import Callable

SIZE_BYTES = 400 << 20
SECTOR_BYTES, BLOCK_BYTES = 512, 4096
# The old style of greeting needs no negotiation. Its flags say that the server takes flushes.
GREETING = b"NBDMAGIC" + struct.pack(">QQI124x", 0x420281861253, SIZE_BYTES, 0b101)
REQUEST, REPLY, REPLY_MAGIC = struct.Struct(">6xHQQI"), struct.Struct(">IIQ"), 0x67446698
READ, WRITE, FLUSH = 0, 1, 3
EIO = 5


class Drive(contextlib.ExitStack):
    def __init__(self, path: pathlib.Path) -> None:
        super().__init__()
        self.path, self.option = path, f"file=nbd:unix:{path}.socket"
        with open(path, "w+b") as file:
            file.truncate(SIZE_BYTES)
            self.content = self.enter_context(mmap.mmap(file.fileno(), 0))
        self.listener = self.enter_context(socket.create_server(f"{path}.socket", family=socket.AF_UNIX))
        self.unflushed: list[tuple[int, bytes]] = []  # the offset of each write, and what it replaced
        self.written: set[int] = set()  # the numbers of blocks
        # A test sets these. The first gets a write's data, and whether it reaches a block that was never written.
        self.fails: Callable[[bytes, bool], bool] = lambda data, is_new: False
        self.stalls: Callable[[], bool] = lambda: False  # at a flush; the drive then does nothing more

    def power_on(self) -> None:
        self.has_stalled = False
        self.thread = threading.Thread(target=self._serve, daemon=True)
        self.thread.start()

    def power_off(self, dice: random.Random) -> None:
        """Loses a random share of the sectors that were not flushed. The guest must have ended."""
        self.thread.join(60)
        share, step = dice.choice((0, 0.1, 0.5, 1)), dice.choice((SECTOR_BYTES, BLOCK_BYTES))
        sectors = random.Random(dice.random())  # their number varies, and must not change what the test draws next
        while self.unflushed:
            at, old = self.unflushed.pop()
            for start in range(0, len(old), step):
                if sectors.random() < share:
                    self._store(at + start, old[start : start + step])

    def _store(self, at: int, data: bytes) -> None:
        self.content[at : at + len(data)] = data

    def _write(self, at: int, data: bytes) -> int:
        blocks = range(at // BLOCK_BYTES, (at + len(data)) // BLOCK_BYTES)
        if self.fails(data, not self.written.issuperset(blocks)):
            return EIO
        self.written.update(blocks)
        self.unflushed.append((at, self.content[at : at + len(data)]))
        self._store(at, data)
        return 0

    def _serve(self) -> None:
        with self.listener.accept()[0] as peer, peer.makefile("rb") as stream, contextlib.suppress(ConnectionError):
            peer.sendall(GREETING)
            while len(request := stream.read(REQUEST.size)) == REQUEST.size:
                kind, handle, at, length = REQUEST.unpack(request)
                data = stream.read(length) if kind == WRITE else b""
                self.has_stalled |= kind == FLUSH and self.stalls()
                if self.has_stalled or (kind == WRITE and len(data) < length):
                    continue
                error = self._write(at, data) if kind == WRITE else 0
                if kind == FLUSH:
                    self.unflushed.clear()
                answer = self.content[at : at + length] if kind == READ else b""
                peer.sendall(REPLY.pack(REPLY_MAGIC, error, handle) + answer)
