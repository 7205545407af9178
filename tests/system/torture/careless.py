"""A careless operator on five seats that reach each other (--careless).

Restores lose writes, so no history is judged. Instead, a client at each address writes and takes a lock.
If two epochs served at once, two would hold the lock, or a revision would repeat or fall."""

import concurrent.futures
import contextlib
import itertools
import json
import random
import shutil
import threading
import time
from typing import Any

from support import cell
from support.memory_cell import DiskCell
from run import ANOMALY, ENDED, NO_PROGRESS, OK, TOO_LITTLE, Failed

WAIT = ("--wait", "3s")
TWO_HOLDERS = 99
REFUSALS = (14, 18, 25)  # in use; not empty; the cell runs


class Clients:
    def __init__(self, c: DiskCell) -> None:
        self.cell = c
        self.writes: list[tuple[int, float, float]] = []  # revision, began, ended
        self.overlaps = 0
        self.ending = threading.Event()

    def work(self, address: str) -> None:
        at = ("--endpoints", address, "--deadline", "1s")
        while not self.ending.wait(0.1):
            began = time.monotonic()
            done = self.cell.ctl(*at, "put", "-o", "json", "/written", "x")
            if done.returncode != 0:
                continue
            self.writes.append((json.loads(done.stdout)["content_generation"], began, time.monotonic()))
            done = self.cell.ctl(*at, "lock", "--try", "--ttl", "2s", "/job", "--",
                                 "flock", "-n", "-E", str(TWO_HOLDERS), f"{self.cell.top}/job", "sleep", "0.3")
            self.overlaps += done.returncode == TWO_HOLDERS

    def judge(self) -> None:
        if self.overlaps:
            raise Failed(ANOMALY, "two clients held the lock")
        latest = 0.0
        for (lower, began, _), (higher, _, ended) in itertools.pairwise(sorted(self.writes)):
            latest = max(latest, began)
            if lower == higher or ended < latest:
                raise Failed(ANOMALY, f"revision {higher} was given twice, or before a lower one")


class Operator:
    def __init__(self, c: DiskCell, seed: int) -> None:
        self.cell, self.clients, self.random = c, Clients(c), random.Random(seed)
        self.backup = f"{c.top}/backup"

    def some(self, *counts: int) -> list[cell.Server]:
        return self.random.sample(self.cell.servers, self.random.choice(counts))

    def dawdle(self) -> None:
        time.sleep(self.random.uniform(0, 6))

    def on_each(self, servers: list[cell.Server], *words: str) -> None:
        with concurrent.futures.ThreadPoolExecutor(len(servers)) as pool:
            for done in pool.map(lambda server: self.cell.begin_epoch(server, *words, *WAIT), servers):
                if done.returncode not in (0, *REFUSALS):
                    raise Failed(ENDED, done.stderr)

    def recovers_beside_the_cell(self) -> None:
        servers = self.some(1, 2)
        for server in servers:
            server.kill()
        self.on_each(servers, "recover", "--force", "--old-stopped")
        self.cell.boot(*servers)

    def restores_beside_the_cell(self) -> None:
        servers = self.some(1, 2)
        self.cell.power_off(*servers)
        self.on_each(servers, "restore", "--first", "--old-stopped", self.backup)
        self.cell.boot(*servers)

    def restores_on_many_seats(self) -> None:
        self.cell.empty_all()
        self.on_each(self.some(2, 5), "restore", "--first", self.backup)

    def recovers_and_starts_the_old_majority(self) -> None:
        servers = self.some(5)
        for server in servers[:3]:
            server.kill()
        self.on_each(servers[self.random.choice((3, 4)):], "recover", "--force")
        self.dawdle()
        self.cell.boot(*servers[:3])

    def uses_stale_settings(self) -> None:
        server, = self.some(1)
        self.cell.power_off(server)
        server.start(*self.cell.arguments(server.id), "--members", f"{server.id}={server.address}",
                     "--founding", "empty", "--no-wait")
        self.dawdle()
        server.kill()
        self.cell.boot(server)

    def starts_copies_of_all(self) -> None:
        self.cell.copy_all()
        self.settle()
        self.cell.return_to_copies()
        self.dawdle()
        self.on_each(self.some(1, 2), "recover", "--force")

    def starts_clones(self) -> None:
        with contextlib.closing(self.cell.start_clones()):
            self.dawdle()

    def settle(self) -> None:
        """Once the cell serves, servers that have given way get new disks."""
        since = time.monotonic()

        def is_whole() -> bool:
            self.clients.judge()
            if not self.clients.writes or self.clients.writes[-1][1] < since:
                return False
            for server in [s for s in self.cell.servers if not s.is_running()]:
                if server.wait() != cell.REMOVED:
                    raise Failed(ENDED, f"seat {server.id} exited with {server.wait()}")
                self.cell.power_off(server)
                self.cell.boot(server)
            members = self.cell.listing()["members"]
            return [m["role"] == "voter" and m["ready"] and m["stored_level"] > 0 for m in members] == [True] * 5
        try:
            cell.until(is_whole, cell.READY_S, "all seats serve one epoch")
        except AssertionError as why:
            raise Failed(NO_PROGRESS, str(why)) from why

    def work(self, seconds: float) -> None:
        acts = [self.recovers_beside_the_cell, self.restores_beside_the_cell, self.restores_on_many_seats,
                self.recovers_and_starts_the_old_majority, self.uses_stale_settings, self.starts_copies_of_all,
                self.starts_clones]
        count = 0
        began = time.monotonic()
        while time.monotonic() < began + seconds:
            for act in self.random.sample(acts, len(acts)):
                print(f"{time.monotonic() - began:6.1f} the operator {act.__name__.replace('_', ' ')}", flush=True)
                self.cell.ok("backup", self.backup)
                act()
                self.settle()
                count += 1
        epochs = {revision >> 20 for revision, _, _ in self.clients.writes}
        print(f"  {count} acts, {len(self.clients.writes)} writes, {len(epochs)} epochs")
        if len(epochs) < 3:
            raise Failed(TOO_LITTLE, "too few epochs have served")


def torture(options: Any, top: str) -> int:
    status, verdict = OK, "nothing is wrong"
    with DiskCell(5) as c, concurrent.futures.ThreadPoolExecutor(5) as pool:
        c.configure(founding="never")
        c.options = ()
        operator = Operator(c, options.seed)
        clients = pool.map(operator.clients.work, [s.address for s in c.servers])
        try:
            operator.work(60 * options.minutes)
        except Failed as why:
            status, verdict = why.status, str(why)
        finally:
            operator.clients.ending.set()
        list(clients)
        for server in c.servers:
            shutil.copy(server.log, top)
    if status == OK and not options.keep:
        shutil.rmtree(top)
    else:
        open(f"{top}/kept", "w", encoding="ascii").close()
        print(f"torture: kept: {top}")
    print(f"torture: {verdict}")
    return status
