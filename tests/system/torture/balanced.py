"""Puts every second client behind a load balancer. It runs on the client's host, so the faults of
that host's wires lie between it and the members."""

import collections
import contextlib
from typing import Any

from support import balancers, cell, outside
from network import NotPermitted


class Balanced(contextlib.ExitStack):
    def __init__(self, network: Any, own: cell.Cell, hosts: list[int]) -> None:
        super().__init__()
        self.network, self.cell = network, own
        self.ports = {host: cell.free_ports(1) for host in hosts}
        self.started: collections.Counter[str] = collections.Counter()  # by program
        self.known: list[str] = []  # the endpoints that the cell has had
        self.running: list[cell.Running] = []
        self.pump()

    def pump(self) -> None:
        """Restarts the balancers after a member was replaced."""
        for balancer in self.running:
            if balancer.process.poll() is not None:
                raise NotPermitted(f"nginx has ended: {balancer.complained()}")
        if self.known[-1:] == [self.cell.endpoints]:
            return
        self.close()
        self.known.append(self.cell.endpoints)
        self.running = [
            self.enter_context(cell.Running(self.network.inside(host, balancers.command(
                "nginx", self.cell.top, f"127.0.0.1:{port}", self.cell.endpoints.split(","))), self.cell.top))
            for host, port in self.ports.items()]

    def inside(self, host: int, arguments: list[str]) -> list[str]:
        """As in network.py, for a client that has the cell's endpoints among its arguments."""
        self.pump()
        self.started[arguments[0]] += 1
        if self.started[arguments[0]] % 2 == 1:
            environment = outside.only(self.ports[host])
            arguments = ["env", *map("=".join, environment.items()),
                         *(environment["COORD_ENDPOINTS"] if word in self.known else word for word in arguments)]
        return list(self.network.inside(host, arguments))
