"""A ZooKeeper client that sends exactly the frames that a test gives it. It never pings."""

import socket
import ssl
import struct
from collections.abc import Sequence
from typing import NamedTuple

from support import cell, relays

CREATE, DELETE, EXISTS, GET, SET, GET_ACL, SET_ACL, CHILDREN = range(1, 9)
PING, MULTI, AUTH, SASL, CLOSE = 11, 14, 100, 102, -11
EPHEMERAL, SEQUENTIAL = 1, 2
UNIMPLEMENTED, NO_NODE, NO_AUTH, AUTH_FAILED = -6, -101, -102, -115
EVENT_XID, AUTH_XID = -1, -4
ALL = 31

Acl = Sequence[tuple[int, str, str]]
OPEN: Acl = [(ALL, "world", "anyone")]


def number(*values: int) -> bytes:
    return struct.pack(f">{len(values)}i", *values)


def sized(value: str | bytes | None) -> bytes:
    """A string, a buffer or a frame."""
    if value is None:
        return number(-1)
    raw = value.encode() if isinstance(value, str) else value
    return number(len(raw)) + raw


def acl_of(entries: Acl) -> bytes:
    return number(len(entries)) + b"".join(number(p) + sized(s) + sized(i) for p, s, i in entries)


def handshake(timeout_ms: int = 60000, session: int = 0, password: bytes = bytes(16)) -> bytes:
    return sized(struct.pack(">iqiq", 0, 0, timeout_ms, session) + sized(password) + b"\0")


class Stat(NamedTuple):
    czxid: int
    mzxid: int
    ctime: int
    mtime: int
    version: int
    cversion: int
    aversion: int
    owner: int
    length: int
    children: int
    pzxid: int


class Reader:
    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 0

    def take(self, layout: str) -> tuple[int, ...]:
        values = struct.unpack_from(">" + layout, self.data, self.at)
        self.at += struct.calcsize(">" + layout)
        return values

    def buffer(self) -> bytes | None:
        (length,) = self.take("i")
        self.at += max(length, 0)
        return None if length < 0 else self.data[self.at - length:self.at]

    def text(self) -> str:
        return (self.buffer() or b"").decode()

    def stat(self) -> Stat:
        return Stat(*self.take("qqqqiiiqiiq"))


class Reply(Reader):
    def __init__(self, data: bytes) -> None:
        super().__init__(data)
        self.xid, self.zxid, self.error = self.take("iqi")


class Refused(Exception):
    """args[0] is ZooKeeper's error."""


class Wire:
    """A connection without a handshake."""

    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        self.socket = relays.connect(port, tls)
        self.input = self.socket.makefile("rb")

    def frame(self) -> bytes:
        """Raises ConnectionError at the end of the connection."""
        head = self.input.read(4)
        length = int.from_bytes(head, "big")
        body = self.input.read(length)
        if len(head) < 4 or len(body) < length:
            raise ConnectionResetError("the connection has ended")
        return body

    def rest(self) -> list[bytes]:
        """The frames up to the end of the connection."""
        frames = []
        try:
            while True:
                frames.append(self.frame())
        except (ConnectionError, ssl.SSLError):
            return frames

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def end_output(self) -> None:
        self.socket.shutdown(socket.SHUT_WR)


class Client(Wire):
    """With `resumes`, it takes over that client's session. `timeout_ms` is 0 if that has expired."""

    def __init__(self, port: int, timeout_ms: int = 60000, resumes: "Client | None" = None,
                 tls: ssl.SSLContext | None = None) -> None:
        def attempt() -> bytes | None:  # a relay hangs up while it has no leader
            Wire.__init__(self, port, tls)
            self.socket.sendall(handshake(timeout_ms, resumes.session, resumes.password)
                                if resumes else handshake(timeout_ms))
            try:
                return self.frame()
            except ConnectionError:
                self.close()
                return None
        answer = Reader(cell.until(attempt, 10, "the handshake is answered"))
        self.timeout_ms: int
        self.session: int
        _, self.timeout_ms, self.session = answer.take("iiq")
        self.password: bytes = answer.buffer() or b""
        self.xid = 0
        self.events: list[tuple[int, str]] = []

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def request(self, op: int, body: bytes = b"") -> bytes:
        """The frame of the next request."""
        self.xid += 1
        return sized(number(self.xid, op) + body)

    def reply(self) -> Reply:
        """The next one. Events before it go to `events` as (type, path)."""
        while (reply := Reply(self.frame())).xid == EVENT_XID:
            self.events.append((reply.take("ii")[0], reply.text()))
        return reply

    def call(self, op: int, body: bytes = b"") -> Reply:
        self.socket.sendall(self.request(op, body))
        reply = self.reply()
        assert reply.xid == self.xid, (reply.xid, self.xid)
        if reply.error != 0:
            raise Refused(reply.error)
        return reply

    def auth(self, scheme: str, secret: str | bytes | None) -> int:
        self.socket.sendall(sized(number(AUTH_XID, AUTH, 0) + sized(scheme) + sized(secret)))
        return self.reply().error

    def create(self, path: str, data: bytes | None = b"", acl: Acl = OPEN, flags: int = 0) -> str:
        return self.call(CREATE, sized(path) + sized(data) + acl_of(acl) + number(flags)).text()

    def delete(self, path: str) -> None:
        self.call(DELETE, sized(path) + number(-1))

    def multi(self, parts: Sequence[tuple[int, bytes]], op: int = MULTI) -> Reply:
        """The reply is at the first part's header. Raises Refused if that part has failed."""
        reply = self.call(op, b"".join(struct.pack(">i?i", kind, False, -1) + body for kind, body in parts)
                          + struct.pack(">i?i", -1, True, -1))
        if reply.data.startswith(number(-1), reply.at):
            raise Refused(reply.take("i?ii")[3])
        return reply

    def fill(self, paths: Sequence[str], flags: int = 0) -> None:
        """Creates many empty nodes whose paths have one length."""
        step, rest = min(1000, 900_000 // len(paths[0])), sized(b"") + acl_of(OPEN) + number(flags)
        for first in range(0, len(paths), step):
            self.multi([(CREATE, sized(path) + rest) for path in paths[first:first + step]])

    def get(self, path: str, watch: bool = False) -> tuple[bytes | None, Stat]:
        reply = self.call(GET, sized(path) + bytes([watch]))
        return reply.buffer(), reply.stat()

    def set(self, path: str, data: bytes | None) -> Stat:
        return self.call(SET, sized(path) + sized(data) + number(-1)).stat()

    def children(self, path: str) -> list[str]:
        reply = self.call(CHILDREN, sized(path) + b"\0")
        return sorted(reply.text() for _ in range(reply.take("i")[0]))

    def acl(self, path: str) -> Acl:
        reply = self.call(GET_ACL, sized(path))
        return [(reply.take("i")[0], reply.text(), reply.text()) for _ in range(reply.take("i")[0])]
