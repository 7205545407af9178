"""An HTTP proxy on loopback that notes each request, and can delay, drop or replace its answer."""

import contextlib
import dataclasses
import re
import select
import socket
import threading
import time
from collections.abc import Callable

from support import cell


@dataclasses.dataclass
class Exchange:
    method: str
    target: str
    arrival: float  # Unix time
    request: bytes
    answer: bytes = b""  # the server's body, once it has come

    @property
    def is_renewal(self) -> bool:
        return self.method == "POST" and self.target.startswith("/v1/locks/")


@dataclasses.dataclass
class Fate:
    """What becomes of an exchange. Unless it has a `status`, the server gets the request."""

    status: int = 0  # the proxy answers with it
    headers: bytes = b""  # of that answer
    body: bytes = b"<html>"  # likewise
    gate: threading.Event | None = None  # the answer waits for it
    is_cut: bool = False  # the connection closes instead of the answer


def receive(link: socket.socket) -> bytes:
    """One message. Neither side uses chunks or pipelines."""
    data = b""
    while True:
        head, end, body = data.partition(b"\r\n\r\n")
        length = re.search(rb"(?i)\ncontent-length: *(\d+)", head)
        if end and len(body) >= int(length[1] if length else 0):
            return data
        if not (more := link.recv(1 << 16)):
            raise ConnectionError("closed")
        data += more


class Proxy(contextlib.ExitStack):
    def __init__(self, port: int) -> None:
        super().__init__()
        front = cell.free_ports(1)
        self.port, self.url = port, f"http://127.0.0.1:{front}"
        self.exchanges: list[Exchange] = []
        self.rule: Callable[[Exchange], Fate] = lambda _: Fate()
        self._listener = self.enter_context(socket.create_server(("127.0.0.1", front)))
        self.callback(self._listener.shutdown, socket.SHUT_RDWR)
        threading.Thread(target=self._accept, daemon=True).start()

    def gate(self) -> threading.Event:
        """One that opens at the end at the latest."""
        gate = threading.Event()
        self.callback(gate.set)
        return gate

    def seen(self, method: str) -> list[Exchange]:
        return [exchange for exchange in self.exchanges if exchange.method == method]

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self._listener.accept()[:1], daemon=True).start()

    def _serve(self, near: socket.socket) -> None:
        with contextlib.suppress(OSError), near:
            while self._exchange(near):
                pass

    def _exchange(self, near: socket.socket) -> bool:
        """Returns whether the connection stays open."""
        request = receive(near)
        method, target = request.decode(errors="replace").split(" ")[:2]
        exchange = Exchange(method, target, time.time(), request)
        fate = self.rule(exchange)
        self.exchanges.append(exchange)
        if fate.status:
            near.sendall(b"HTTP/1.1 %d Proxy\r\n%sContent-Length: %d\r\n\r\n%s" % (fate.status, fate.headers, len(fate.body), fate.body))
            return True
        with socket.create_connection(("127.0.0.1", self.port)) as far:
            far.sendall(request)
            if far not in select.select([near, far], [], [])[0]:
                return False  # the client has left, and so does the proxy
            answer = receive(far)
        exchange.answer = answer.partition(b"\r\n\r\n")[2]
        if fate.gate:
            fate.gate.wait()
        if not fate.is_cut:
            near.sendall(answer)
        return not fate.is_cut and b"Connection: close" not in answer
