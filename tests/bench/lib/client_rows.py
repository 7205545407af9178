"""The rows of tests/bench/clients in which each language's client meets the usual client of a peer."""

import argparse
import concurrent.futures
import contextlib
import http.client
import statistics
import threading
from collections.abc import Callable, Iterator
from functools import partial
from typing import NamedTuple

import client_servers
import languages
import table
from client_servers import Cell, Peer
from intervals import Interval, interval
from languages import Language, Program, Shape
from machine import say
from results import DRIFT
from rows import RATE

ORDERS = Shape("a lock for each order, 32 workers", "lock", 32, 0)
READS = Shape("reads, 32 workers", "read", 32, 0)
PACED = Shape("a lock every 100 ms, p50", "lock", 1, 100)
CONTESTED = Shape("one lock, 8 workers", "contend", 8, 0)
SHAPES = ORDERS, READS, PACED, CONTESTED
SLOW_SYNC_MS, WRITERS = 300, 8
BESIDE_WRITERS = Shape(f"a read beside {WRITERS} writers, with syncs of {SLOW_SYNC_MS} ms, p50", "read", 1, 10)
TARGETS = {("Go", ORDERS): 2.0, ("Go", PACED): 0.9, ("Go", BESIDE_WRITERS): 2.0}
TURN_S = 1.0
STEADY = 0.97  # a warm-up ends when two turns in a row cost more than this share of the cheapest earlier one
WARM_UP_TURNS_MAX = 15
LEAD_IN_S = 0.2  # of untimed load, in which a client opens the connections and sessions that have lapsed


class Result(NamedTuple):
    language: str
    shape: Shape
    against: str
    pairs: list[tuple[float, float]]  # Coord's figure and the other one, for each round

    @property
    def ratio(self) -> Interval:
        found = interval([ours / other for ours, other in self.pairs])
        return Interval(found.mean, max(found.width, DRIFT))

    @property
    def target(self) -> float | None:
        return TARGETS.get((self.language, self.shape))

    @property
    def misses(self) -> bool:
        if self.target is None:
            return False
        return self.ratio.mean < self.target if self.shape.field == RATE else self.ratio.mean > self.target


def markdown(results: list[Result]) -> str:
    lines = ["| | client | Coord | compared with | its result | ratio |", "|---|---|--:|---|--:|--:|"]
    shapes = [one.shape for one in results]
    for one in sorted(results, key=lambda one: shapes.index(one.shape)):
        means = map(statistics.geometric_mean, zip(*one.pairs))
        ours, other = (table.shown(one.shape.field, mean, table.PAGE_DIGITS) for mean in means)
        ratio = table.ratio_text(one.ratio, table.PAGE_DIGITS)
        lines.append(f"| {one.shape.label} | {one.language} | {ours} | {one.against} | {other} | {ratio} |")
    return "\n".join(lines)


def alternate(ours: Callable[[], float], other: Callable[[], float], rounds: int) -> list[tuple[float, float]]:
    return [(ours(), other()) if number % 2 else (other(), ours())[::-1] for number in range(rounds)]


def turn(program: Program, shape: Shape, seconds: float = TURN_S) -> float:
    program(shape, LEAD_IN_S)
    return program(shape, seconds).figure


def warm_up(program: Program, shape: Shape, seconds: float) -> None:
    """Loads a program that has a JIT compiler until its CPU time for an operation has stopped falling."""
    costs: list[float] = []
    for _ in range(WARM_UP_TURNS_MAX):
        done = program(shape, seconds / 3)
        costs.append(done.cpu_s / done.operations)
        if len(costs) > 2 and min(costs[-2:]) > STEADY * min(costs[:-2]):
            return
    say(f"the client is not steady after {WARM_UP_TURNS_MAX} turns; raise --jit-seconds")


@contextlib.contextmanager
def programs(command: list[str], own: Cell, peer: Peer) -> Iterator[tuple[Program, Program]]:
    """Starts the program for Coord and for the peer, whose client is connected to its leader."""
    environment = own.environment | {"ETCD_LOAD_TLS": peer.certificates}
    with (
        languages.program(command, **environment) as ours,
        languages.program([*command, peer.leader_endpoint()], **environment) as other,
    ):
        yield ours, other


def beside_peer(peer: str, commands: dict[Language, list[str]], options: argparse.Namespace, top: str) -> list[Result]:
    """Measures the languages whose usual peer this is."""
    results = []
    with client_servers.peer(peer, options, top) as servers, client_servers.cell(options, top) as own:
        for language, command in commands.items():
            with programs(command, own, servers) as (ours, other):
                for shape in SHAPES:
                    say(f"{language.name}: {shape.label}")
                    for program in (ours, other) if shape.field == RATE and language.has_jit else ():
                        warm_up(program, shape, options.jit_seconds)
                    rounds = options.rounds * (2 if (language.name, shape) in TARGETS else 1)
                    pairs = alternate(partial(turn, ours, shape), partial(turn, other, shape), rounds)
                    results.append(Result(language.name, shape, language.peer_client, pairs))
    return results


def _write(address: str, ended: threading.Event) -> None:
    with contextlib.closing(http.client.HTTPConnection(address, timeout=languages.ANSWER_S)) as link:
        while not ended.is_set():
            link.request("PUT", "/v1/nodes/bench/written", b"x")
            answer = link.getresponse()
            body = answer.read()
            if answer.status != 200:
                raise RuntimeError(f"a write has failed: {body!r}")


def beside_writers(command: list[str], options: argparse.Namespace, top: str) -> Result:
    """Compares the reads of Go's program with and without other callers' writes to the same gateway."""

    def disturbed() -> float:
        ended, address = threading.Event(), own.environment["COORD_GATEWAY"].removeprefix("http://")
        with concurrent.futures.ThreadPoolExecutor(WRITERS) as threads:
            writers = [threads.submit(_write, address, ended) for _ in range(WRITERS)]
            try:
                return turn(reader, BESIDE_WRITERS)
            finally:
                ended.set()
                for writer in writers:
                    writer.result()

    say(BESIDE_WRITERS.label)
    syncs = client_servers.Syncs(top)
    with client_servers.cell(options, top, syncs) as own, languages.program(command, **own.environment) as reader:
        syncs.set(SLOW_SYNC_MS)
        pairs = alternate(disturbed, partial(turn, reader, BESIDE_WRITERS), options.rounds)
    return Result("Go", BESIDE_WRITERS, "Coord without the writers", pairs)
