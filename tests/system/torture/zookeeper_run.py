"""A run with ZooKeeper's clients beside the others (--zookeeper).

Each client host also has two relays and one zookeeper_client.py. They suffer all faults of the
cell and the network, and are killed and paused themselves."""

import bisect
import collections
import itertools
import math
import os
import signal
import subprocess
import sys
from typing import Any

from support import cell, relays
import run as runs
from run import ANOMALY, ENDED, NO_PROGRESS, TOO_LITTLE, Failed

CLIENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "zookeeper_client.py")
RELAYS_EACH = 2
EXPIRE_S = 4  # twice the sessions' timeout
NEEDED = ("bursts", "events", "resumptions", "expiries", "conditional writes", "hand-offs")


class Trace:
    """What zookeeper_client.py has noted."""

    def __init__(self, path: str) -> None:
        self.counts: collections.Counter[str] = collections.Counter()
        self.complaints: list[str] = []
        self.seen: list[tuple[float, float, int]] = []  # ended, began, version
        self.made: collections.Counter[int] = collections.Counter()
        self.beliefs: dict[int, tuple[float, float]] = {}
        with open(path, encoding="utf-8") as file:
            for line in file:
                if line.endswith("\n"):
                    self._add(*line.split())
        self.counts.update({"conditional writes": len(self.made), "hand-offs": max(len(self.beliefs) - 1, 0)})

    def _add(self, kind: str, *words: str) -> None:
        if kind == "count":
            self.counts[words[0]] += 1
        elif kind == "anomaly":
            self.complaints.append(" ".join(words))
        elif kind in ("saw", "made"):
            self.seen.append((float(words[1]), float(words[0]), int(words[2])))
            if kind == "made":
                self.made[int(words[2])] += 1
        else:
            began, until = self.beliefs.get(int(words[0]), (float(words[1]), math.inf))
            self.beliefs[int(words[0])] = began, float(words[2]) if kind == "believes" else min(until, float(words[1]))

    def anomalies(self) -> list[str]:
        found = self.complaints + [f"{count} writes made version {version}"
                                   for version, count in self.made.items() if count > 1]
        self.seen.sort()
        highest: list[Any] = [0, *itertools.accumulate((version for _, _, version in self.seen), max)]
        for _, began, version in self.seen:
            known = highest[bisect.bisect_left(self.seen, (began,))]
            if version < known:
                found.append(f"a request of {began} saw version {version} when {known} was known")
        held = sorted((place, *span) for place, span in self.beliefs.items() if span[0] < span[1])
        return found + [f"{later} held the lock from {began}, and {earlier} until {until}"
                        for (earlier, _, until), (later, began, _) in itertools.pairwise(held) if began < until]


class Run(runs.Run):
    def __init__(self, options: Any, top: str) -> None:
        super().__init__(options, top)
        self.trace = os.path.join(top, "zookeeper.trace")
        self.ports: dict[int, range] = {}  # of the relays, by host
        self.programs: dict[tuple[int, int], subprocess.Popen] = {}  # by host and port; a client has 0
        self.launches = 0

    def begin(self) -> None:
        if not os.access(relays.PROGRAM, os.X_OK):
            raise Failed(runs.USAGE, f"not built: {relays.PROGRAM}")
        super().begin()
        open(self.trace, "x", encoding="ascii").close()
        init = self.network.inside(self.cell.control, [relays.PROGRAM, "init", relays.ROOT])
        self.demand(lambda: cell.run(init, env=self.cell.environment()).returncode == 0, runs.BOUND_S,
                    "the ZooKeeper tree could not be made")
        for host in self.client_hosts:
            first = cell.free_ports(RELAYS_EACH)
            self.ports[host] = range(first, first + RELAYS_EACH)
            for port in (*self.ports[host], 0):
                self._launch(host, port)

    def _log(self, host: int, port: int) -> str:
        return os.path.join(self.top, f"zookeeper-{host}-{port or 'client'}.log")

    def _launch(self, host: int, port: int) -> None:
        self.launches += 1
        command = [relays.PROGRAM, "serve", "--listen", f"127.0.0.1:{port}"] if port else [
            sys.executable, "-B", CLIENT, self.trace, f"client{self.launches}", str(self.options.seed),
            *map(str, self.ports[host])]
        with open(self._log(host, port), "ab") as log:
            self.programs[host, port] = cell.spawn(
                self.network.inside(host, command), env={**self.cell.environment(), "PYTHONPATH": cell.E2E},
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _end(self, *places: tuple[int, int]) -> None:
        for place in places:
            process = self.programs.pop(place)
            process.kill()
            process.wait()

    def _pause(self, place: tuple[int, int], seconds: float) -> None:
        process = self.programs[place]
        process.send_signal(signal.SIGSTOP)
        self.later(seconds, lambda: process.send_signal(signal.SIGCONT))

    def pump(self) -> None:
        for place, process in self.programs.items():
            if process.poll() is not None:
                raise Failed(ENDED, f"a process ended by itself, with {process.returncode}: see {self._log(*place)}")
        super().pump()

    def _to_a_client(self) -> None:
        super()._to_a_client()
        place = self.random.choice(sorted(self.programs))
        what = "relay" if place[1] else "ZooKeeper client"
        if self.random.random() < 0.5:
            self._end(place)
            self._launch(*place)
            self.count(f"kills of {what}s")
            self.say("kill", f"a {what} at {place[0]}; another takes its place")
        else:
            seconds = self.random.choice((0.5, 2.5, EXPIRE_S))
            self._pause(place, seconds)
            self.count(f"stops of {what}s")
            self.say("stop", f"a {what} at {place[0]} for {seconds} s")

    def _await_hand_offs(self, when: str) -> None:
        with open(self.trace, encoding="utf-8") as file:
            file.seek(0, os.SEEK_END)
            said: list[str] = []

            def has_passed() -> bool:
                said.extend(line for line in file if line.startswith("releases"))
                return len(said) > 1
            self.hold_until(has_passed, runs.BOUND_S)
            if not has_passed():
                raise Failed(NO_PROGRESS, f"ZooKeeper's clients did not pass their lock on {when}")

    def torture(self) -> None:
        self._await_hand_offs("at first")
        self._pause((self.client_hosts[0], 0), EXPIRE_S)  # while no new leader renews its sessions
        self.hold(EXPIRE_S)
        super().torture()
        self._await_hand_offs("in the end")
        self._end(*self.programs)

    def judge(self, files: list[str]) -> None:
        trace = Trace(self.trace)
        for what in NEEDED:
            self.counts[f"ZooKeeper {what}"] = trace.counts[what]
        found = trace.anomalies()
        if found:
            raise Failed(ANOMALY, "\n".join(f"ANOMALY ZooKeeper: {each}" for each in found[:10]))
        super().judge(files)

    def everything(self) -> None:
        super().everything()
        lacking = [what for what in NEEDED if not self.counts[f"ZooKeeper {what}"]]
        if lacking:
            raise Failed(TOO_LITTLE, f"too little was done: ZooKeeper's clients had no {', '.join(lacking)}")

    def close(self) -> None:
        self._end(*self.programs)
        super().close()
