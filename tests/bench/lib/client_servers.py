"""Starts the servers of tests/bench/clients, and keeps them off the client's CPU."""

import argparse
import contextlib
import json
import os
import pathlib
import subprocess
from collections.abc import Iterator
from typing import Any

import machine
import services
import sites
from languages import SERVER_CPUS
from workloads import ETCD, ETCD_TLS, OURS, OURS_TLS


class Syncs:
    """Gives each sync of some servers a fixed time, which is 0 at first."""

    def __init__(self, top: str) -> None:
        sites.build(top)
        self._dials = pathlib.Path(top, "syncs")
        self._dials.write_bytes(sites.SYNC.pack(0, 0, 0))
        self.wrapper = [f"{top}/fixed_sync", str(self._dials)]

    def set(self, ms: int) -> None:
        with self._dials.open("r+b") as file:  # the servers have mapped it, so it must not shrink
            file.write(sites.SYNC.pack(1000 * ms, 0, 0))


class Cell(services.Coord):
    wrapper: list[str]  # the words before each server's command
    environment: dict[str, str]  # of its clients

    def _serve(self, number: int) -> list[str]:
        return [*self.wrapper, *super()._serve(number)]

    def commits(self) -> int:
        return max(member["applied"] for member in json.loads(self._ctl("status", "-o", "json"))["members"])


class Peer(services.Peer):
    wrapper: list[str]

    def _cluster(self, verb: str) -> str:
        places = json.dumps([{"host": services.HOST, "server": self.wrapper}] * services.MEMBERS)
        command = [services.CLUSTER, self.name, verb, self.folder]
        return machine.run(command, services.LOAD_S, env=os.environ | {"CLUSTER_PLACES": places})


@contextlib.contextmanager
def _running(service: Any, syncs: Syncs | None, warm_up_s: float = 0.5) -> Iterator[Any]:
    """The servers start and warm up on all CPUs."""
    service.wrapper = syncs.wrapper if syncs else []
    try:
        service.start()
        service.warm_up(warm_up_s)
        machine.pin(list(machine.pids_in(service.folder)), SERVER_CPUS)
        yield service
    finally:
        service.stop()


def peer(
    kind: str, options: argparse.Namespace, top: str, syncs: Syncs | None = None
) -> contextlib.AbstractContextManager[Peer]:
    """Starts five servers of etcd or ZooKeeper."""
    name = ETCD_TLS if kind == ETCD and not options.plain else kind
    servers = Peer(name, options, f"{top}/{name}-servers")
    return _running(servers, syncs) if kind == ETCD else _running(servers, syncs, 3 * options.jit_seconds)


@contextlib.contextmanager
def cell(options: argparse.Namespace, top: str, syncs: Syncs | None = None) -> Iterator[Cell]:
    """Starts five servers and a gateway."""
    with _running(Cell(OURS if options.plain else OURS_TLS, options, f"{top}/cell", options.generator), syncs) as own:
        found = {"COORD_ENDPOINTS": own.endpoints, "COORD_TLS": own.user, "PYTHONPATH": f"{options.bin}/../python"}
        command = f"{options.bin}/coordctl", "gateway", "--listen", f"{services.HOST}:0", "--no-token"
        # The kernel shares the CPUs among Unix sessions, so the gateway gets its own, as each server does.
        with subprocess.Popen(
            command, stdout=subprocess.PIPE, text=True, env=os.environ | found, start_new_session=True
        ) as gateway:
            try:
                own.environment = found | {"COORD_GATEWAY": gateway.stdout.readline().strip()}
                machine.pin([gateway.pid], SERVER_CPUS)
                yield own
            finally:
                gateway.kill()
