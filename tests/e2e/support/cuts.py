"""TCP proxies on loopback that cut single processes off, or deliver their answers late."""

import contextlib
import functools
import glob
import os
import pathlib
import socket
import threading
import time
from collections.abc import Callable

from support import cell


def socket_of(port: int, peer_port: int) -> str:
    """A connection's name in /proc/PID/fd."""
    for line in pathlib.Path("/proc/net/tcp").read_text().splitlines():
        words = line.split()
        if words[1].endswith(f":{port:04X}") and words[2].endswith(f":{peer_port:04X}"):
            return f"socket:[{words[9]}]"
    return ""


def owns(pid: int, name: str) -> bool:
    for path in glob.glob(f"/proc/{pid}/fd/*"):
        with contextlib.suppress(OSError):
            if os.readlink(path) == name:
                return True
    return False


class Network(contextlib.ExitStack):
    """Nothing passes to or from the process `cut`. The answers of the process `late` take `delay_s`."""

    def __init__(self) -> None:
        super().__init__()
        self.cut, self.late, self.delay_s, self.is_delaying = 0, 0, 0.0, threading.Event()

    def proxy(self, port: int, server_pid: Callable[[], int]) -> int:
        """Returns a port that leads to `port`."""
        front: int = cell.free_ports(1)
        listener = self.enter_context(socket.create_server(("127.0.0.1", front)))
        self.callback(listener.shutdown, socket.SHUT_RDWR)

        def carry(source: socket.socket, sink: socket.socket, client: Callable[[], str], answers: bool) -> None:
            with contextlib.suppress(OSError):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while data := source.recv(1 << 16):
                    if answers and self.late == server_pid():
                        self.is_delaying.set()
                        time.sleep(self.delay_s)
                    while self.cut and (self.cut == server_pid() or owns(self.cut, client())):
                        time.sleep(0.05)
                    sink.sendall(data)
            with contextlib.suppress(OSError):
                sink.shutdown(socket.SHUT_RDWR)

        def serve(near: socket.socket, peer: tuple[str, int]) -> None:
            with contextlib.suppress(OSError), near, socket.create_connection(("127.0.0.1", port)) as far:
                # Only a cut needs it, and it is slow on a machine with many sockets.
                client = functools.cache(lambda: socket_of(peer[1], front))
                back = threading.Thread(target=carry, args=(far, near, client, True), daemon=True)
                back.start()
                carry(near, far, client, False)
                back.join()

        def accept() -> None:
            with contextlib.suppress(OSError):
                while True:
                    threading.Thread(target=serve, args=listener.accept(), daemon=True).start()
        threading.Thread(target=accept, daemon=True).start()
        return front


class ProxiedCell(cell.Cell):
    """Its members and clients know only the addresses of proxies."""

    def __init__(self, network: Network, members: int) -> None:
        super().__init__(members)

        def front(server: cell.Server) -> str:
            return f"127.0.0.1:{network.proxy(server.port, lambda: server.pid)}"
        fronts = {server.id: front(server) for server in self.servers}
        self.endpoints = ",".join(fronts.values())
        self.members = ",".join(f"{number}={address}" for number, address in fronts.items())

    def start(self) -> None:
        for server in self.servers:
            if not server.is_running():
                server.start("--listen", server.address)
        self.wait_ready()
