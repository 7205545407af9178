"""Relays for ZooKeeper's clients, in front of a cell."""

import contextlib
import os
import re
import socket
import ssl
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from typing import Any

from support import cell

PROGRAM = os.path.join(cell.BIN, "coord-zookeeper")
ROOT = "/zk"


def run(own: cell.Cell, *arguments: str) -> Any:
    """coord-zookeeper, to its end."""
    return cell.run([PROGRAM, *arguments], env=own.environment())


def init(own: cell.Cell, root: str = ROOT) -> None:
    done = run(own, "init", root)
    if done.returncode != 0:
        raise AssertionError(f"coord-zookeeper init: {done.returncode}: {done.stderr}")


def connect(port: int, tls: ssl.SSLContext | None = None) -> socket.socket:
    plain = socket.create_connection(("127.0.0.1", port), cell.deadline(10))
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return tls.wrap_socket(plain) if tls else plain


def word(port: int, text: str, tls: ssl.SSLContext | None = None) -> str:
    """The answer to a four-letter word; "" if nobody listens."""
    with contextlib.suppress(ConnectionError), connect(port, tls) as connection:
        connection.sendall(text.encode())
        with connection.makefile("rb") as answer:
            return answer.read().decode()
    return ""


class Relay(cell.Server):
    """One `coord-zookeeper serve`. As a context it is started, serves, and is killed at the end."""

    def __init__(self, own: cell.Cell, *options: str, root: str = ROOT,
                 tls: ssl.SSLContext | None = None) -> None:
        port = cell.free_ports(1)
        super().__init__(port, port, os.path.join(own.top, f"relay-{port}"))
        self.cell = own
        self.options = ("--root", root, *options)
        self.tls = tls  # with which the tests ask it

    def launch(self, **environment: str) -> None:
        """Returns when it listens."""
        with open(self.log, "ab") as log:
            self._log_start = log.tell()
            self.process = cell.spawn([PROGRAM, "serve", "--listen", self.address, *self.options],
                                      env={**self.cell.environment(), **environment},
                                      stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.wait_started()

    def has_started(self) -> bool:
        with open(self.log, "rb") as log:
            log.seek(self._log_start)
            return re.search(rb' info started |"event": ?"started"', log.read()) is not None

    def word(self, text: str) -> str:
        return word(self.port, text, self.tls)

    def serves(self) -> bool:
        return "Mode: " in self.word("srvr")

    def wait_serving(self) -> None:
        try:
            cell.until(self.serves, cell.READY_S, f"the relay at {self.address} serves")
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.said()[-2000:]}") from None

    def __enter__(self) -> "Relay":
        try:
            self.launch()
            self.wait_serving()
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        crashed = self.process.poll() not in (None, 0, -9)
        self.kill()
        if crashed:
            raise AssertionError(f"the relay ended with {self.process.returncode}: {self.said()[-2000:]}")


@contextlib.contextmanager
def serving(own: cell.Cell, count: int = 1, *options: str) -> Iterator[list[Relay]]:
    """Makes the tree in a running cell, and starts relays for it."""
    init(own)
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(Relay(own, *options)) for _ in range(count)]


def hosts(relays: Sequence[Relay]) -> str:
    """A client's connect string."""
    return ",".join(relay.address for relay in relays)


def zookeeper_serves(port: int) -> bool:
    """While it starts, ZooKeeper can accept a connection and never close it."""
    with contextlib.suppress(TimeoutError):
        return "Mode: " in word(port, "srvr")
    return False


@contextlib.contextmanager
def real_zookeeper(*settings: str, java: Sequence[str] = ()) -> Iterator[int]:
    """The port of one empty server of Debian's ZooKeeper, with these further lines of zoo.cfg."""
    port = cell.free_ports(1)
    with tempfile.TemporaryDirectory(prefix="coord-zookeeper-") as folder:
        with open(f"{folder}/zoo.cfg", "w", encoding="utf-8") as file:
            print(f"dataDir={folder}", "clientPortAddress=127.0.0.1", f"clientPort={port}", "maxClientCnxns=0",
                  "maxSessionTimeout=60000", "admin.enableServer=false", *settings, sep="\n", file=file)
        with cell.Running(["java", "-XX:TieredStopAtLevel=1", "-Dzookeeper.extendedTypesEnabled=true", *java,
                           "-cp", "/usr/share/java/zookeeper.jar",
                           "org.apache.zookeeper.server.ZooKeeperServerMain", file.name]):
            cell.until(lambda: zookeeper_serves(port), 60, "ZooKeeper serves")
            yield port
