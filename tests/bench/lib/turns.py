"""Runs the turns: starts the servers, pauses those that wait, and stores each result at once."""

import argparse
import concurrent.futures
import contextlib
import subprocess
import time
from collections.abc import Callable, Iterable

import schedule
from machine import Foreign, pids_in, say, set_niceness
from results import Results
from rows import Entry, Row
from services import MEMBERS, service
from workloads import CELLS, FRESH, IDLE, LOADED, OWN, RESTED, WORKLOADS, ZOOKEEPER, ZOOKEEPER_TUNED, Workload

FAILURES = (RuntimeError, OSError, ValueError, subprocess.SubprocessError)
WARMUP_S = 0.5


def stages(rows: list[Row]) -> list[list[Row]]:
    """The loaded workloads are one stage, and each other workload is one. Those on fresh servers
    come first: they cannot be cut short, so the long loaded stage makes up for their delay."""
    found: dict[str, list[Row]] = {}
    for workload in sorted(WORKLOADS.values(), key=lambda w: w.servers != FRESH):
        found.setdefault(LOADED if workload.servers == LOADED else workload.name, []).extend(
            row for row in rows if row.workload == workload.name)
    return [stage for stage in found.values() if stage]


class Turns:
    def __init__(self, options: argparse.Namespace, top: str, results: Results,
                 keep: Callable[[dict], None]) -> None:
        self.options, self.top, self.results, self.keep = options, top, results, keep
        self.standing: dict = {}  # the services that have servers, by name
        self.rows: list[Row] = []  # of this stage
        self.round_s = 0.0  # how long the last round took
        self.until = 0.0
        self.interrupted = False

    @property
    def _kind(self) -> Workload:
        return WORKLOADS[self.rows[0].workload]

    def _at_once(self, function: Callable[[str], object], names: Iterable[str]) -> None:
        with concurrent.futures.ThreadPoolExecutor(max_workers=16) as threads:
            try:
                list(threads.map(function, names))
            except SystemExit:
                self.interrupted = True
                raise

    def _stop(self, *names: str) -> None:
        for name in names:
            if name in self.standing:
                self.standing[name].stop()
                del self.standing[name]

    def _warm_jvms(self, name: str) -> None:
        """A JVM compiles again when it meets a new kind of request, so it meets all of them."""
        jvms = self.standing[name]
        entries = [entry for row in self.rows if WORKLOADS[row.workload].servers == LOADED
                   and ZOOKEEPER in row.against for entry in row.entries(ZOOKEEPER)]
        until = time.monotonic() + self.options.jvm_warmup
        number = 0
        while time.monotonic() < until and not self.interrupted:
            with contextlib.suppress(*FAILURES):  # cold servers may drop a connection
                if number % 4 == 0 or not entries:
                    jvms.warm_up(2)
                if entries:
                    entry = entries[number % len(entries)]
                    jvms.load(WORKLOADS[entry.workload], entry.placement, 0)
            number += 1

    def _ready(self, name: str) -> None:
        if name not in self.standing:
            self.standing[name] = service(name, self.options, self.top)
            self.standing[name].start()
            if self._kind.servers != FRESH:
                self._renice(name)
                if name in (ZOOKEEPER, ZOOKEEPER_TUNED) and self._kind.servers != OWN:
                    self._warm_jvms(name)
                self.standing[name].warm_up(WARMUP_S)
        elif self.standing[name].paused:
            self.standing[name].resume()
        self._renice(name)

    def _renice(self, name: str) -> None:
        for pid in pids_in(self.standing[name].folder) if self.options.nice else ():
            set_niceness(pid, self.options.nice)

    def _only(self, *names: str) -> None:
        for name, other in list(self.standing.items()):
            if self._kind.servers == FRESH:
                self._stop(name)
            elif name not in names and not other.paused:
                other.pause()

    def _recover(self, name: str) -> None:
        """Servers that do not serve any more are replaced at their next turn."""
        with contextlib.suppress(*FAILURES):
            if len(list(pids_in(self.standing[name].folder))) >= MEMBERS:
                self.standing[name].resume()
                self.standing[name].warm_up(WARMUP_S)
                return
        self._stop(name)

    def _prepare(self, name: str) -> None:
        try:
            self._ready(name)
        except FAILURES as e:
            say(f"{name}: {e}")
            self._recover(name)

    def _turn(self, entry: Entry, number: int) -> None:
        began = time.monotonic()
        try:
            self._ready(entry.service)
            own = self.standing[entry.service]
            foreign = Foreign(own.folder)
            line = own.load(WORKLOADS[entry.workload], entry.placement, number)
            if self._kind.servers == LOADED:
                line["foreign_cores"] = foreign.cores()
        except FAILURES as e:
            line = {"error": str(e)}
            self._recover(entry.service)
        self.keep({**line, "peer": entry.service, "workload": entry.workload, "placement": entry.placement,
                   "rep": number, "turn_s": round(time.monotonic() - began, 2)})

    def _round(self, number: int, entries: list[Entry]) -> None:
        def turns_of(name: str) -> None:
            for entry in entries:
                if entry.service == name:
                    self._turn(entry, number)

        names = list(dict.fromkeys(entry.service for entry in entries))
        if self._kind.name == IDLE:
            # Two cells of one program differ by 4 % for as long as they run, which more turns cannot show.
            self._stop(*CELLS)
        new = [name for name in names if name not in self.standing and self._kind.servers != FRESH]
        ahead = names if self._kind.together else new
        if ahead:
            self._only(*ahead)
            self._at_once(self._prepare, ahead)
        began = time.monotonic()
        if self._kind.together:
            self._at_once(turns_of, names)
        else:
            for name in names:
                self._only(name)
                turns_of(name)
        self.round_s = time.monotonic() - began

    def _has_time(self) -> bool:
        return time.monotonic() + self.round_s < self.until

    def measure(self, rows: list[Row]) -> None:
        """A stage ends in time for the next ones. The last one gets the time that is left."""
        warms = any(ZOOKEEPER in row.against and WORKLOADS[row.workload].servers in (LOADED, RESTED)
                    for row in rows)
        warmup_s = self.options.jvm_warmup if warms else 0
        planned_s = sum(row.budget_s for row in rows)
        scale = (60 * self.options.minutes - warmup_s) / planned_s if self.options.minutes else 1
        due = time.monotonic()
        waiting = stages(rows)
        try:
            while waiting:
                self.rows, self.round_s = waiting.pop(0), 0
                budget_s = scale * sum(row.budget_s for row in self.rows)
                if self._kind.servers != FRESH:
                    budget_s, warmup_s = budget_s + warmup_s, 0
                due += budget_s
                self.until = min(due, time.monotonic() + budget_s) if waiting else due
                if self._kind.servers == OWN:
                    self._stop(*self.standing)
                for number, entries in schedule.rounds(self.results, self.rows, self._has_time,
                                                       self.options.reps):
                    self._round(number, entries)
                self._only()
        finally:
            self._stop(*self.standing)
