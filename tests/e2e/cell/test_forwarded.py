#!/usr/bin/env python3
"""Clients that reach the servers through forwarders, as behind a port forwarding or a load
balancer. These lose the other side of all connections at once, and say nothing: they still
take what is sent, so that the kernel sees no fault, and they serve new connections."""

import contextlib
import socket
import threading
import time

import cell

TTL_S = 12


class Forwarder:
    def __init__(self, port, to):
        self.to = to
        self.pairs = []
        self.listener = socket.create_server(("127.0.0.1", port))
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            try:
                near, _ = self.listener.accept()
            except OSError:
                return
            try:
                far = socket.create_connection(("127.0.0.1", self.to))
            except OSError:
                near.close()
                continue
            lost = threading.Event()
            self.pairs.append(lost)
            for source, sink in ((near, far), (far, near)):
                source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self._pump, args=(source, sink, lost), daemon=True).start()

    @staticmethod
    def _pump(source, sink, lost):
        with source, contextlib.suppress(OSError):
            while data := source.recv(65536):
                if not lost.is_set():
                    sink.sendall(data)
            if not lost.is_set():
                sink.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.listener.close()


class ForwardedCell(cell.Cell):
    """Servers reach each other through the same forwarders."""

    def start(self):
        self.forwarders = []
        for server in self.servers:
            behind = cell.free_ports(1)
            self.forwarders.append(Forwarder(server.port, behind))
            server.start("--listen", f"127.0.0.1:{behind}", *cell.STEADY)
        self.wait_ready()

    def connections(self):
        return [pair for f in self.forwarders for pair in f.pairs]

    def close(self):
        super().close()
        for forwarder in self.forwarders:
            forwarder.close()


class Forwarded(cell.unittest.TestCase):
    def test_a_lock_outlives_connections_that_fall_silent(self):
        with ForwardedCell() as c:
            c.leader()
            others = c.connections()
            with c.begin("lock", "--ttl", f"{TTL_S}s", "/silent", "--", "sh", "-c",
                         "echo has it; exec sleep 100") as running:
                running.line()
                for pair in c.connections():
                    if pair not in others:
                        pair.set()
                # A whole lease later, and one beat, it is still held, so it was renewed.
                end = time.monotonic() + TTL_S + TTL_S / 3
                while time.monotonic() < end:
                    self.assertIsNone(running.process.poll(), running.complained())
                    time.sleep(0.1)


if __name__ == "__main__":
    cell.main()
