"""A server at a distance, and the round trips that a client takes to it one after the other."""

import contextlib
import queue
import socket
import threading
import time
from collections.abc import Callable

from support import cell


class Distance(contextlib.ExitStack):
    """Forwards `port` to `target` with a delay in each direction. A request that leaves after an answer has arrived
    is one round trip further than that answer's request, so requests that are in flight together count once."""

    def __init__(self, port: int, target: int, one_way_s: float = 0.01) -> None:
        super().__init__()
        self.target, self.one_way_s, self.reached = target, one_way_s, 0
        listener = self.enter_context(socket.create_server(("127.0.0.1", port)))
        self.callback(listener.shutdown, socket.SHUT_RDWR)
        threading.Thread(target=self.accept, args=[listener], daemon=True).start()

    def accept(self, listener: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.connect, args=[listener.accept()[0]], daemon=True).start()

    def connect(self, near: socket.socket) -> None:
        asked = 0  # the latest round trip of which the server has got a request

        def note_request(trip: int) -> None:
            nonlocal asked
            asked = max(asked, trip)

        def note_answer(trip: int) -> None:
            self.reached = max(self.reached, trip)

        with near, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.target)) as far:
            answers = threading.Thread(target=self.carry, args=[far, near, lambda: asked, note_answer], daemon=True)
            answers.start()
            self.carry(near, far, lambda: self.reached + 1, note_request)
            answers.join()

    def carry(
        self, source: socket.socket, sink: socket.socket, trip: Callable[[], int], note: Callable[[int], None]
    ) -> None:
        under_way: queue.SimpleQueue[tuple[float, int, bytes]] = queue.SimpleQueue()

        def deliver() -> None:
            with contextlib.suppress(OSError):
                while (piece := under_way.get())[2]:
                    time.sleep(max(piece[0] - time.monotonic(), 0))
                    note(piece[1])
                    sink.sendall(piece[2])
                sink.shutdown(socket.SHUT_WR)

        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        delivery = threading.Thread(target=deliver, daemon=True)
        delivery.start()
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                under_way.put((time.monotonic() + self.one_way_s, trip(), data))
        under_way.put((0, 0, b""))
        delivery.join()

    def count(self, work: Callable[[], object]) -> int:
        before = self.reached
        work()
        return self.reached - before


class DistantCell(cell.Cell):
    """One server, which its clients reach only through `distance`."""

    def __init__(self, one_way_s: float = 0.01) -> None:
        behind = cell.free_ports(1)
        super().__init__(1, options=(*cell.STEADY, "--listen", f"127.0.0.1:{behind}"))
        self.distance = Distance(self.servers[0].port, behind, one_way_s)

    def close(self) -> None:
        super().close()
        self.distance.close()
