"""A cell at an address that is not loopback, and clients with one connection and one lock each.

It needs a network namespace of its own. On loopback, clients without TLS would use UNIX sockets."""

import contextlib
import os
import subprocess
from collections.abc import Sequence

from support import cell, metrics, secure

HOST = "192.0.2.1"
CROWD = os.path.join(cell.HELPERS, "crowd")


def add_host() -> None:
    subprocess.run(["ip", "address", "replace", f"{HOST}/32", "dev", "lo"], check=True)


def _move_to_host(own: cell.Cell) -> None:
    add_host()
    for server in own.servers:
        server.address = f"{HOST}:{server.port}"
    own.endpoints = ",".join(s.address for s in own.servers)
    own.members = ",".join(f"{s.id}={s.address}" for s in own.servers)


class Plain(metrics.Plain):
    def init(self) -> None:
        self.options += secure.OFF
        _move_to_host(self)
        super().init()


class Secured(metrics.Watched, secure.Secured):
    def init(self) -> None:
        _move_to_host(self)
        super().init()


def gauge(servers: Sequence[cell.Server], name: str) -> int:
    """Its sum over those that run."""
    return int(sum(metrics.scrape(s).get(name, 0) for s in servers if s.is_running()))


def standbys(servers: Sequence[cell.Server]) -> int:
    return gauge(servers, "coord_standby_connections")


class Holders(contextlib.ExitStack):
    """Each holds a share of one lock. `prefix` comes before the command of each process."""

    def __init__(self, own: cell.Cell, ttl_ms: int = 12000, prefix: Sequence[str] = (), **environment: str) -> None:
        super().__init__()
        self.own, self.ttl_ms, self.prefix, self.environment = own, ttl_ms, prefix, environment
        self.processes: list[cell.Running] = []
        own.ok("put", "--parents", "/crowd/lock", "")

    def add(self, count: int, seconds: float = 60) -> None:
        """One more process with so many clients."""
        command = [*self.prefix, CROWD, "holders", str(count), str(count), "1", str(self.ttl_ms)]
        self.processes.append(self.enter_context(
            cell.Running(command, stdin=subprocess.PIPE, env={**self.own.environment(), **self.environment})))
        self.processes[-1].line(0, seconds)

    def ask(self, seconds: float = 60) -> tuple[int, int]:
        """Each reads once. Returns how many were served, and how often a lease has run out since the last call."""
        served = lost = 0
        for running in self.processes:
            count = len(running.lines())
            running.process.stdin.write(b"\n")
            running.process.stdin.flush()
            words = running.line(count, seconds).split()
            served, lost = served + int(words[0]), lost + int(words[1])
        return served, lost
