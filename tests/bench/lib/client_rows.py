"""The rows of tests/bench/clients in which each language's client meets the usual client of a peer."""

import argparse
import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import statistics
import subprocess
import threading
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, NamedTuple

import languages
import services
import sites
import table
from intervals import Interval, interval
from languages import Language, Shape
from machine import say
from results import DRIFT
from rows import RATE
from workloads import ETCD, ETCD_TLS, OURS, OURS_TLS

ORDERS = Shape("a lock for each order, 32 workers", "lock", 32, 0)
READS = Shape("reads, 32 workers", "read", 32, 0)
PACED = Shape("a lock every 100 ms, p50", "lock", 1, 100)
SHAPES = ORDERS, READS, PACED
SLOW_SYNC_MS, WRITERS = 300, 8
BESIDE_WRITERS = Shape(f"a read beside {WRITERS} writers, with syncs of {SLOW_SYNC_MS} ms, p50", "read", 1, 10)
TARGETS = {("Go", ORDERS): 2.0, ("Go", PACED): 0.9, ("Go", BESIDE_WRITERS): 2.0}
TURN_S = 1.0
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
    for one in sorted(results, key=lambda one: (*SHAPES, BESIDE_WRITERS).index(one.shape)):
        means = map(statistics.geometric_mean, zip(*one.pairs))
        ours, other = (table.shown(one.shape.field, mean, table.PAGE_DIGITS) for mean in means)
        ratio = table.ratio_text(one.ratio, table.PAGE_DIGITS)
        lines.append(f"| {one.shape.label} | {one.language} | {ours} | {one.against} | {other} | {ratio} |")
    return "\n".join(lines)


def _alternate(ours: Callable[[], float], other: Callable[[], float], rounds: int) -> list[tuple[float, float]]:
    return [(ours(), other()) if number % 2 else (other(), ours())[::-1] for number in range(rounds)]


def _turn(program: languages.Program, shape: Shape) -> float:
    program(shape, LEAD_IN_S)
    return program(shape, TURN_S)


@contextlib.contextmanager
def _running(service: Any) -> Iterator[Any]:
    try:
        service.start()
        service.warm_up(0.5)
        yield service
    finally:
        service.stop()


@contextlib.contextmanager
def _cell(kind: type[services.Coord], options: argparse.Namespace, top: str) -> Iterator[dict[str, str]]:
    """Starts five servers and a gateway. Yields the environment of their clients."""
    with _running(kind(OURS if options.plain else OURS_TLS, options, f"{top}/cell", options.generator)) as own:
        found = {"COORD_ENDPOINTS": own.endpoints, "COORD_TLS": own.user, "PYTHONPATH": f"{options.bin}/../python"}
        command = f"{options.bin}/coordctl", "gateway", "--listen", f"{services.HOST}:0", "--no-token"
        # The kernel shares the CPUs among Unix sessions, so the gateway gets its own, as each server does.
        with subprocess.Popen(
            command, stdout=subprocess.PIPE, text=True, env=os.environ | found, start_new_session=True
        ) as gateway:
            try:
                yield found | {"COORD_GATEWAY": gateway.stdout.readline().strip()}
            finally:
                gateway.kill()


def beside_peer(peer: str, commands: dict[Language, list[str]], options: argparse.Namespace, top: str) -> list[Result]:
    """Measures the languages whose usual peer this is. The peer's client is connected to its leader."""
    name, results = ETCD_TLS if peer == ETCD and not options.plain else peer, []
    with _running(services.service(name, options, top)) as servers, _cell(services.Coord, options, top) as environment:
        if peer != ETCD:
            servers.warm_up(3 * options.jit_seconds)
        for language, command in commands.items():
            with (
                languages.program(command, **environment) as ours,
                languages.program(
                    [*command, servers.leader_endpoint()], ETCD_LOAD_TLS=servers.certificates, **environment
                ) as other,
            ):
                for shape in SHAPES:
                    say(f"{language.name}: {shape.label}")
                    for program in (ours, other) if shape.field == RATE else ():
                        program(shape, options.jit_seconds if language.has_jit else LEAD_IN_S)
                    rounds = options.rounds * (2 if (language.name, shape) in TARGETS else 1)
                    pairs = _alternate(partial(_turn, ours, shape), partial(_turn, other, shape), rounds)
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
    dials = pathlib.Path(top, "syncs")

    class SlowDisks(services.Coord):
        def _serve(self, number: int) -> list[str]:
            return [f"{top}/fixed_sync", str(dials), *super()._serve(number)]

    def disturbed() -> float:
        ended, address = threading.Event(), environment["COORD_GATEWAY"].removeprefix("http://")
        with concurrent.futures.ThreadPoolExecutor(WRITERS) as threads:
            writers = [threads.submit(_write, address, ended) for _ in range(WRITERS)]
            try:
                return _turn(reader, BESIDE_WRITERS)
            finally:
                ended.set()
                for writer in writers:
                    writer.result()

    say(BESIDE_WRITERS.label)
    sites.build(top)
    dials.write_bytes(sites.SYNC.pack(0, 0, 0))
    with _cell(SlowDisks, options, top) as environment, languages.program(command, **environment) as reader:
        with dials.open("r+b") as file:  # the servers have mapped it, so it must not shrink
            file.write(sites.SYNC.pack(1000 * SLOW_SYNC_MS, 0, 0))
        pairs = _alternate(disturbed, partial(_turn, reader, BESIDE_WRITERS), options.rounds)
    return Result("Go", BESIDE_WRITERS, "Coord without the writers", pairs)
