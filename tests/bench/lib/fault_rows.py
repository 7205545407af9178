"""The rows of tests/bench/faults: what each does to five servers, and what `doctor` should say of it.

A row is written for the roles in `Cast`, because the leader is known only when the servers run."""

import signal
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import sites

SERVERS = (1, 2, 3, 4, 5)
CLIENTS, OPERATOR = 6, 7  # machines
SYNC_MS = 1
PERIOD_S = 0.1  # of a CPU quota
CPU, DISK, NETWORK = {"cpu"}, {"disk-latency", "quorum"}, {"leader-distance", "link-latency", "network"}


class Cast(NamedTuple):
    network: sites.Network
    leader: int
    followers: list[int]  # in the order of the endpoints, from the one behind the leader
    starve: Callable[[int, list[tuple[signal.Signals, float]]], None]  # repeats these signals and pauses


@dataclass(frozen=True)
class Row:
    fault: str
    where: str
    begin: Callable[[Cast], Sequence[int]]  # returns the members at fault
    checks: set[str]  # of `doctor` that would name the cause
    is_named: bool = False  # `doctor` must name it
    trip_ms: int = 0  # if set: all servers are so far apart from the start, and Coord alone has holders with short leases

    @property
    def label(self) -> str:
        return f"{self.fault}, {self.where}"


PLACES: dict[str, Callable[[Cast], Sequence[int]]] = {
    "leader": lambda cast: [cast.leader], "follower": lambda cast: cast.followers[:1], "all": lambda _: SERVERS}


def _everywhere(fault: str, do: Callable[[Cast, Sequence[int]], None], checks: set[str], named: str) -> list[Row]:
    def row(where: str) -> Row:
        def begin(cast: Cast) -> Sequence[int]:
            do(cast, PLACES[where](cast))
            return PLACES[where](cast)
        return Row(fault, where, begin, checks, where in named.split())
    return [row(where) for where in PLACES]


def _syncs(text: str, ms: int) -> list[Row]:
    return _everywhere(f"syncs of {text}", lambda cast, some: cast.network.set_syncs(some, ms), DISK, "leader follower all")


def _uneven_syncs(cast: Cast) -> Sequence[int]:
    cast.network.set_syncs(SERVERS, SYNC_MS, other_ms=8000, share=0.5)
    return SERVERS


def _starve(cast: Cast, some: Sequence[int]) -> None:
    for server in some:
        cast.starve(server, [(signal.SIGSTOP, 0.95 * PERIOD_S), (signal.SIGCONT, 0.05 * PERIOD_S)])


def _cut(where: str, ends: Callable[[Cast], list[tuple[list[int], list[int]]]], one_way: bool = False) -> Row:
    def begin(cast: Cast) -> Sequence[int]:
        for senders, receivers in ends(cast):
            (cast.network.set_routes if one_way else cast.network.set_links)(senders, receivers, lost=1)
        return [server for pair in ends(cast) for end in pair for server in end if server in SERVERS]
    return Row("one-way cut" if one_way else "cut", where, begin, NETWORK | {"member", "quorum"})


def _regions(cast: Cast) -> Sequence[int]:
    first, second = [cast.leader, cast.followers[0], CLIENTS], cast.followers[1:3]
    cast.network.set_links(first, cast.followers[1:], delay_ms=35)
    cast.network.set_links(second, cast.followers[3:], delay_ms=35)
    return []


def _silence_leader(cast: Cast) -> Sequence[int]:
    cast.network.set_links([cast.leader], [*SERVERS, CLIENTS, OPERATOR], lost=1)
    return [cast.leader]


def _short_leases(trip_ms: int) -> list[Row]:
    where = f"servers {trip_ms} ms apart"
    return [Row("none, with short leases", where, lambda _: [], set(), trip_ms=trip_ms),
            Row("a dead leader, with short leases", where, _silence_leader, set(), trip_ms=trip_ms)]


HEALTHY = [Row("none", "one site", lambda _: [], set()), Row("none", "three regions 70 ms apart", _regions, set())]
ROWS = [
    *HEALTHY,
    *_syncs("200 ms", 200), *_syncs("2 s", 2000), *_syncs("10 s", 10000),
    Row("half of the syncs 8 s", "all", _uneven_syncs, DISK),
    *_everywhere("5 % packet loss", lambda cast, some: cast.network.set_links(some, [*SERVERS, CLIENTS], lost=0.05),
                 NETWORK, ""),
    *_everywhere("5 % of a CPU", _starve, CPU, "leader follower"),
    *_everywhere("50 ms longer route", lambda cast, some: cast.network.set_links(some, SERVERS, delay_ms=25),
                 NETWORK, "leader"),
    _cut("leader from one follower", lambda c: [([c.leader], c.followers[:1])]),
    _cut("leader from three followers", lambda c: [([c.leader], c.followers[:3])]),
    _cut("the leader hears no server", lambda c: [(c.followers, [c.leader])], one_way=True),
    _cut("a follower hears no server", lambda c: [(list(SERVERS), c.followers[:1])], one_way=True),
    _cut("each server from two others", lambda _: [([n], [n % len(SERVERS) + 1]) for n in SERVERS]),
    # A client that tries the servers in turn meets the only useful one first, and then three useless ones.
    _cut("between two sites of 2, 2 and 1", lambda c: [([c.leader, c.followers[1]], [*c.followers[2:], CLIENTS])]),
    *_short_leases(70), *_short_leases(400), *_short_leases(900),
]
