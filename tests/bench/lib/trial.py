"""One service under one row of tests/bench/faults: five servers, a writer and holders, each machine in a namespace."""

import argparse
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Sequence

import installed
import sites
from fault_rows import CLIENTS, HEALTHY, OPERATOR, PERIOD_S, SERVERS, SYNC_MS, Cast, Row
from machine import STOP_S, pids_in, run
from outcome import Outcome, Writes, judge
from services import READY_S
from workloads import OURS

HOLDERS = 6
SHORT_HOLDERS, SHORT_TTL = 20, "2s"
DEFAULT_LEASE_MS = 350
MEASURING_S = 5  # for the servers to notice their distance
RENEWAL_S = 4  # of a lease of 12 s; the holders begin at different times within it
DRAIN_S = 15  # for the writes that are under way when the fault ends
HEALTHY_LOOKS = 20
POLL_S = 0.2
QUICK_SETTINGS = ("--lease-ms", "700")  # a busy machine shall cause no election


class Coord(sites.PlacedCoord):
    def start(self) -> None:
        """A client's search depends on the leader's place among the endpoints, so that is always the first."""
        self.settings = QUICK_SETTINGS if self.options.quick else ()
        if 3 * self.options.trip_ms > DEFAULT_LEASE_MS:  # as the manual says
            self.settings = "--lease-ms", str(3 * self.options.trip_ms)
        self.settings += ("--dev",)  # so that doctor expects no backups
        super().start()
        if self.leader() != 1:
            self.at(1, self.ctl("step-down", "--to", "1"))

    def writer(self) -> list[str]:
        return [f"{self.top}/writer", self.endpoints]

    def ctl(self, *words: str) -> list[str]:
        return [f"{self.options.bin}/coordctl", "--endpoints", self.endpoints, *words]

    def holder(self, number: int) -> list[str]:
        ttl = ["--ttl", SHORT_TTL] if self.options.trip_ms else []
        return self.ctl("lock", *ttl, f"/held-{number}", "--", "sh", "-c", "echo held; exec cat")

    def elections(self) -> int:
        return sum(log.read_text("utf-8").count("role=candidate") for log in pathlib.Path(self.folder).glob("*.log"))


class Etcd(sites.PlacedPeer):
    def writer(self) -> list[str]:
        return [*self.generator("", False), "write-steadily"]

    def holder(self, _number: int) -> list[str]:
        return [*self.generator("", False), "hold-until-lost"]

    def elections(self) -> int:
        """Each election begins a term."""
        self.leader()
        servers = json.loads(self.at(1, [installed.etcd("etcdctl"), "--endpoints", self.endpoints,
                                         "endpoint", "status", "-w", "json"]))
        return max(server["Status"]["raftTerm"] for server in servers)


class Trial:
    def __init__(self, name: str, options: argparse.Namespace, top: str, stack: contextlib.ExitStack, trip_ms: int = 0) -> None:
        self.options, self.stack, self.over = options, stack, threading.Event()
        self.data = stack.enter_context(tempfile.TemporaryDirectory(prefix="coord-faults-", dir="/dev/shm"))
        self.network = sites.Network(top, OPERATOR, stack)
        self.network.set_syncs(SERVERS, SYNC_MS)
        own = argparse.Namespace(**vars(options), data=self.data, trip_ms=trip_ms)
        where = [self.network.place(server) for server in SERVERS]
        self.servers: Coord | Etcd = Coord(own, top, where) if name == OURS else Etcd(name, own, where, 0)
        stack.callback(self.servers.stop)
        stack.callback(self.over.set)
        self.servers.start()

    def _client(self, command: list[str], output: pathlib.Path) -> subprocess.Popen:
        with open(output, "wb") as file:
            child = subprocess.Popen([*self.network.enter[CLIENTS], *command], stdin=subprocess.PIPE, stdout=file,
                                     stderr=subprocess.DEVNULL, start_new_session=True)
        self.stack.enter_context(child)
        self.stack.callback(child.kill)
        return child

    def _await(self, condition: Callable[[], object], seconds: float) -> bool:
        until = time.monotonic() + seconds
        while not condition():
            if time.monotonic() > until:
                return False
            self._sleep(POLL_S)
        return True

    def _sleep(self, seconds: float) -> None:
        if self.options.stopped.wait(seconds):
            raise RuntimeError("the run was stopped")

    def _start_holders(self) -> list[subprocess.Popen]:
        count = SHORT_HOLDERS if self.servers.options.trip_ms else HOLDERS
        holders, outputs = [], [pathlib.Path(self.data, f"holder-{number}") for number in range(count)]
        for number, output in enumerate(outputs):
            holders.append(self._client(self.servers.holder(number), output))
            self._sleep(RENEWAL_S / count)
        if not self._await(lambda: all("held" in output.read_text() for output in outputs), READY_S):
            raise RuntimeError("the holders did not get their locks")
        return holders

    def _starve(self, server: int, steps: list[tuple[signal.Signals, float]]) -> None:
        pid = int(pathlib.Path(self.servers.folder, f"{server}.pid").read_text("ascii"))

        def repeat() -> None:
            time.sleep(PERIOD_S * server / len(SERVERS))  # machines are not in step
            while not self.over.is_set():
                for number, seconds in steps:
                    os.kill(pid, number)
                    time.sleep(seconds)
        thread = threading.Thread(target=repeat)
        thread.start()
        self.stack.callback(thread.join, STOP_S)
        self.stack.callback(self.over.set)

    def _findings(self) -> list[dict]:
        assert isinstance(self.servers, Coord)
        # Its exit status only repeats what the findings say.
        found = json.loads(run([*self.network.enter[OPERATOR], "sh", "-c", '"$@" || true', "sh",
                                *self.servers.ctl("doctor", "--strict", "--json")], READY_S))["findings"]
        return [finding for finding in found if finding["check"] != "tls"]  # these cells have tls = off

    def _consult(self, row: Row, culprits: Sequence[int], replaced: Callable[[], bool]) -> tuple[str, bool]:
        """What doctor says, and whether that is right."""
        if row.trip_ms:
            return "not asked", True
        if row in HEALTHY and not self.options.quick:
            silent = sum(not self._findings() for _ in range(HEALTHY_LOOKS))
            return f"silent in {silent} of {HEALTHY_LOOKS} runs", silent == HEALTHY_LOOKS
        until = time.monotonic() + (READY_S if self.options.quick else 0)
        while True:
            text, is_right = judge(row, culprits, self._findings(), replaced())
            if is_right or time.monotonic() > until:
                return text, is_right
            self._sleep(POLL_S)

    def play(self, row: Row) -> Outcome:
        log = pathlib.Path(self.data, "writes")
        leader = self.servers.leader()  # distant servers do not agree for long enough under writes
        if row.trip_ms:
            self.network.set_routes(SERVERS, SERVERS, delay_ms=row.trip_ms / 2)
            self._sleep(MEASURING_S)
        self._client(self.servers.writer(), log)
        holders = self._start_holders()
        if not self._await(lambda: Writes(log.read_text()).done, READY_S):
            raise RuntimeError("no write succeeded before the fault")
        elections, leader = self.servers.elections(), leader if row.trip_ms else self.servers.leader()
        culprits = row.begin(Cast(self.network, leader, [*SERVERS[leader:], *SERVERS[:leader - 1]], self._starve))
        began = time.time()
        self._sleep(self.options.seconds)
        ended, doctor = time.time(), ("", True)
        if isinstance(self.servers, Coord):
            doctor = self._consult(row, culprits, lambda: self.servers.elections() > elections)
        self.over.set()
        self.network.heal(SYNC_MS)
        self._sleep(RENEWAL_S + 1)  # a holder learns of its loss with its next renewal
        self._await(lambda: not Writes(log.read_text()).pending(began, ended), 0 if self.options.quick else DRAIN_S)
        if len(list(pids_in(self.servers.folder))) < len(SERVERS):
            raise RuntimeError("a server has ended")
        writes = Writes(log.read_text())
        return Outcome(writes.pause_s(began, ended), *writes.percentiles_s(began, ended, time.time()),
                       self.servers.elections() - elections, sum(holder.poll() is not None for holder in holders), *doctor)


def measure(name: str, row: Row, options: argparse.Namespace, top: str) -> Outcome:
    with contextlib.ExitStack() as stack:
        return Trial(name, options, top, stack, row.trip_ms).play(row)
