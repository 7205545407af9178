"""TCP proxies that a test can cut or delay."""

import asyncio
import contextlib
import socket
import threading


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


async def forward(reader, writer, delay_s):
    later = asyncio.get_running_loop().call_later
    with contextlib.suppress(OSError):
        while data := await reader.read(65536):
            later(delay_s(), writer.write, data)
    later(delay_s(), writer.close)
