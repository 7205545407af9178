"""Five servers in several sites. Each site is a network namespace, and the packets between two sites can wait or get lost."""

import argparse
import concurrent.futures
import contextlib
import json
import mmap
import os
import shlex
import signal
import struct
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence

import distance
import prepare
from machine import no_wait, run
from services import CELL, CLUSTER, LOAD_S, MEMBERS, READY_S, Peer, Service, generator_of
from workloads import ETCD, OURS

SITE_OF = (1, 1, 2, 2, 3)  # by server, from 1
NETWORK = "192.0.2"
SITES_MAX, ROUTE, SYNC = 8, struct.Struct("II"), struct.Struct("III")  # as in ../sites
POLL_S = 0.05
CATCH_UP_S = 120


def build(top: str) -> None:
    for name in ("delay", "fixed_sync"):
        run(["cc", "-std=c11", "-O2", f"-I{prepare.ROOT}", "-o", f"{top}/{name}", "-pthread",
             f"{prepare.ROOT}/tests/bench/sites/{name}.c", f"{prepare.ROOT}/tools/bench/util.c"], prepare.BUILD_S)


def _site(number: int, stack: contextlib.ExitStack) -> tuple[int, str]:
    """Run it in a new thread. Returns the site's device, and the path of its namespace."""
    if not distance.isolate():
        raise RuntimeError("this benchmark needs the right to create network namespaces; run it as root")
    device = stack.enter_context(distance.device(f"{NETWORK}.{number}", f"{NETWORK}.0/24"))
    run(["ip", "link", "set", distance.DEVICE, "txqueuelen", "20000"], READY_S)
    os.set_blocking(device.fileno(), False)
    space = stack.enter_context(open(distance.NAMESPACE, "rb"))
    return device.fileno(), f"/proc/{os.getpid()}/fd/{space.fileno()}"


class Network:
    """Sites 1 to `count`, until the stack is closed. At first nothing is slow."""

    def __init__(self, top: str, count: int, stack: contextlib.ExitStack) -> None:
        self.top, self.sites = top, range(1, count + 1)
        self.folder = stack.enter_context(tempfile.TemporaryDirectory(dir=top))
        self.routes = self._dials("routes", SITES_MAX * SITES_MAX * ROUTE.size, stack)
        self.syncs = {site: self._dials(f"sync-{site}", SYNC.size, stack) for site in self.sites}
        self.enter: dict[int, list[str]] = {}  # the words before a command that runs in a site
        devices = []
        for site in self.sites:
            with concurrent.futures.ThreadPoolExecutor(max_workers=1) as thread:
                device, space = thread.submit(_site, site, stack).result()
            devices.append(device)
            self.enter[site] = ["nsenter", f"--net={space}"]
        delay = stack.enter_context(subprocess.Popen([f"{top}/delay", f"{self.folder}/routes", *map(str, devices)],
                                                     pass_fds=devices))
        stack.callback(delay.kill)

    def _dials(self, name: str, size: int, stack: contextlib.ExitStack) -> mmap.mmap:
        with open(f"{self.folder}/{name}", "w+b") as file:
            file.truncate(size)
            return stack.enter_context(mmap.mmap(file.fileno(), size))

    def set_routes(self, senders: Sequence[int], receivers: Sequence[int], delay_ms: float = 0, lost: float = 0) -> None:
        """`lost` is a share of the packets."""
        for sender in senders:
            for receiver in receivers:
                ROUTE.pack_into(self.routes, ROUTE.size * (SITES_MAX * (sender - 1) + receiver - 1),
                                round(1000 * delay_ms), round(1e6 * lost))

    def set_links(self, some: Sequence[int], others: Sequence[int], delay_ms: float = 0, lost: float = 0) -> None:
        """In each direction."""
        self.set_routes(some, others, delay_ms, lost)
        self.set_routes(others, some, delay_ms, lost)

    def set_syncs(self, some: Sequence[int], ms: float, other_ms: float = 0, share: float = 0) -> None:
        """A `share` of the syncs, drawn at random, takes `other_ms` instead."""
        for site in some:
            SYNC.pack_into(self.syncs[site], 0, round(1000 * ms), round(1000 * other_ms), round(1e6 * share))

    def heal(self, sync_ms: float) -> None:
        self.set_routes(self.sites, self.sites)
        self.set_syncs(self.sites, sync_ms)

    def place(self, site: int) -> dict:
        """Its `host`, and the words before a command that runs there as `client` or as `server`."""
        return {"host": f"{NETWORK}.{site}", "client": self.enter[site],
                "server": [*self.enter[site], f"{self.top}/fixed_sync", f"{self.folder}/sync-{site}"]}


@contextlib.contextmanager
def places(top: str, trip_ms: float, sync_ms: float) -> Iterator[list[dict]]:
    """The place of each server in three sites of 2, 2 and 1."""
    with contextlib.ExitStack() as stack:
        network = Network(top, max(SITE_OF), stack)
        network.set_routes(network.sites, network.sites, trip_ms / 2)
        network.set_syncs(network.sites, sync_ms)
        yield [network.place(site) for site in SITE_OF]


class Placed(Service):
    """A subclass has start(), leader(), again(), generator() and endpoints."""

    places: list[dict]

    def at(self, server: int, command: list[str], seconds: float = READY_S) -> str:
        return run(["env", f"CLUSTER_PLACES={json.dumps(self.places)}", *self.places[server - 1]["client"], *command],
                   seconds)

    def kill(self, server: int) -> None:
        with open(f"{self.folder}/{server}.pid", encoding="ascii") as file:
            os.kill(int(file.read()), signal.SIGKILL)


class PlacedCoord(Placed):
    settings: tuple[str, ...] = ()

    def __init__(self, options: argparse.Namespace, top: str, where: list[dict]) -> None:
        super().__init__(OURS, options, f"{options.data}/{OURS}")
        self.places, self.top = where, top
        self.endpoints = ",".join(f"{place['host']}:{7400 + i}" for i, place in enumerate(where))

    def start(self) -> None:
        coordd = f"{self.options.bin}/coordd"
        members = ",".join(f"{i + 1}={address}" for i, address in enumerate(self.endpoints.split(",")))
        os.makedirs(self.folder)
        for number, place in enumerate(self.places, 1):
            folder = f"{self.folder}/{number}"
            run([coordd, "init", "--dir", folder, "--id", str(number), "--cell", CELL, "--members", members, *no_wait(coordd)], READY_S)
            with open(f"{folder}.sh", "w", encoding="utf-8") as file:
                file.write(f"cd {shlex.quote(self.folder)} || exit 1\n"
                           f"setsid {shlex.join([*place['server'], coordd, 'serve', '--dir', folder, '--tls', 'off', *self.settings])} "
                           f"</dev/null >>{number}.log 2>&1 &\necho $! >{number}.pid\n")
            run(["sh", f"{folder}.sh"], READY_S)
        self._await_all()

    def _members(self) -> list[dict]:
        with contextlib.suppress(RuntimeError):
            return json.loads(self.at(1, [f"{self.options.bin}/coordctl", "--endpoints", self.endpoints, "status",
                                          "-o", "json"]))["members"]
        return []

    def _await_all(self) -> None:
        until = time.monotonic() + CATCH_UP_S
        while time.monotonic() < until:
            members = self._members()
            if (sorted(m["role"] for m in members) == ["follower"] * (MEMBERS - 1) + ["leader"]
                    and len({m["applied"] for m in members}) == 1):
                return
            time.sleep(POLL_S)
        raise RuntimeError(f"the members do not agree after {CATCH_UP_S} s")

    def leader(self) -> int:
        self._await_all()
        return next(m["id"] for m in self._members() if m["role"] == "leader")

    def again(self, server: int) -> None:
        """Starts it, and returns when it has caught up."""
        run(["sh", f"{self.folder}/{server}.sh"], READY_S)
        self._await_all()

    def generator(self, _workload: str, _large: bool) -> list[str]:
        return [generator_of(OURS, self.top), "--endpoints", self.endpoints,
                "--restart", f"sh {shlex.quote(self.folder)}/{{id}}.sh"]


class PlacedPeer(Placed, Peer):
    def __init__(self, name: str, options: argparse.Namespace, where: list[dict], trip_ms: float) -> None:
        super().__init__(name, options, f"{options.data}/{name}")
        self.places, self.trip_ms = where, trip_ms

    def start(self) -> None:
        self.at(1, [CLUSTER, self.name, "start", self.folder], LOAD_S)

    def leader(self) -> int:
        self.at(1, [CLUSTER, self.name, "wait", self.folder], LOAD_S)
        return json.loads(self.at(1, [*self.generator("write-", False), "leader"]))["leader"]

    def again(self, server: int) -> None:
        self.at(1, [CLUSTER, self.name, "again", self.folder, str(server)], LOAD_S)

    def generator(self, workload: str, large: bool) -> list[str]:
        """etcd-frames has only small reads and writes."""
        frames = self.name == ETCD and workload.startswith(("write-", "read-")) and not large
        in_go = self.name == ETCD and not frames
        return [f"{self.options.peers_bin}/{'etcd-frames' if frames else self.name + '-load'}",
                "--endpoints", self.endpoints, "--pids", self.folder, "--restart", self.restart(),
                "--placement", "follower" if workload == "failover" else "leader",
                *(["--attempt", f"{50 + 2 * self.trip_ms}ms"] if in_go else [])]
