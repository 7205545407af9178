"""Commands under one lock, whose holders have witnesses and are killed.

A `coordctl lock` runs at each client host. While its command runs, three of its processes append
their sequencer to one file. One of them runs under timeout(1), and so in another process group.
Another has a session of its own, as under su(1).
If a line of an older grant follows one of a newer grant, two were inside at once.
"""

import os
import subprocess
import time
from collections.abc import Callable, Iterator

from support import cell

TTL_S = 4
WITNESSED_S = 1.5  # no lease ends so soon after the kill
TAIL_BYTES = 512
WORK = """
trap '' TERM
exec 3>>"$1" 4<> <(:)
work() { while :; do echo "$2 $EPOCHREALTIME $COORD_LOCK_SEQUENCER" >&3; read -t 0.02 -u 4; done; }
export -f work
setsid --wait bash -c 'work "$@"' work "$@" &
timeout 1h bash -c 'trap "" TERM; work "$@"' work "$@" & work "$@"
"""


def parse(line: str) -> tuple[int, float, int]:
    """Host, time and generation."""
    host, at, sequencer = line.split()
    return int(host), float(at.replace(",", ".")), int(sequencer.split(":")[3])


class Holders:
    def __init__(self, inside: Callable[[int, list[str]], list[str]], endpoints: str,
                 hosts: list[int], top: str) -> None:
        self.inside = inside  # of network.py
        self.endpoints = endpoints
        self.trace = os.path.join(top, "holders.trace")
        self.running: dict[int, subprocess.Popen[bytes] | None] = dict.fromkeys(hosts)
        self.kills: dict[int, float] = {}  # by generation
        open(self.trace, "x", encoding="ascii").close()

    def pump(self) -> None:
        """Replaces those that were killed, lost the lock or did not reach the cell."""
        for host, process in self.running.items():
            if process is None or process.poll() is not None:
                arguments = [cell.COORDCTL, "--endpoints", self.endpoints, "lock", "--ttl",
                             f"{TTL_S}s", "/inside", "--", "bash", "-c", WORK, "work", self.trace,
                             str(host)]
                with open(self.trace + ".log", "ab") as log:
                    self.running[host] = cell.spawn(self.inside(host, arguments),
                                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill_the_holder(self) -> int | None:
        """Its host; None if nobody has entered since the last kill."""
        with open(self.trace, "rb") as file:
            file.seek(max(os.path.getsize(self.trace) - TAIL_BYTES, 0))
            lines = file.read().decode().split("\n")[1:-1]
        if not lines:
            return None
        host, _, generation = parse(lines[-1])
        process = self.running.get(host)
        if generation in self.kills or process is None:
            return None
        self.kills[generation] = time.time()
        process.kill()
        process.wait()
        return host

    def _changes(self) -> Iterator[tuple[int, int, float]]:
        """Each change of the generation: from, to and when."""
        last = 0
        with open(self.trace, encoding="ascii") as file:
            for _, at, generation in (parse(line) for line in file if line.endswith("\n")):
                if generation != last:
                    yield last, generation, at
                last = generation

    def overlap(self) -> str | None:
        return next((f"the command of generation {new} ran after that of {old} had begun"
                     for old, new, _ in self._changes() if new < old), None)

    def witnessed_count(self) -> int:
        return sum(0 <= at - self.kills[old] < WITNESSED_S
                   for old, _, at in self._changes() if old in self.kills)

    def close(self) -> None:
        for process in self.running.values():
            if process is not None:
                cell.processes.kill_with_witnesses(process)
        self.running = {}
