"""The part `handover` of tests/bench/clients: a contested lock on disks as slow as a cloud volume."""

import argparse
import statistics
from functools import partial
from typing import NamedTuple

import client_servers
from client_rows import CONTESTED, LEAD_IN_S, Result, alternate, programs, turn
from languages import Language, Program, Shape
from machine import say

SYNC_MS = 8
SHAPES = [
    CONTESTED._replace(label=f"{CONTESTED.label}, syncs of {SYNC_MS} ms, work of {ms} ms", work_ms=ms) for ms in (0, 3)
]
COMMITS_MAX = 1.05  # for a hand-over
RATIO_MIN = 1.5  # of the rate to that of the best peer's client in any language
TURN_S = 1.5


class HandOvers(NamedTuple):
    result: Result
    commits: float  # of the cell, for each hand-over


def _measure(
    own: client_servers.Cell, ours: Program, other: Program, shape: Shape, rounds: int
) -> tuple[list[tuple[float, float]], float]:
    """Returns the rates of each round, and the commits for a hand-over."""
    commits = grants = 0

    def counted() -> float:
        nonlocal commits, grants
        ours(shape, LEAD_IN_S)
        before = own.commits()
        done = ours(shape, TURN_S)
        commits += own.commits() - before
        grants += done.operations
        return done.figure

    pairs = alternate(counted, partial(turn, other, shape, TURN_S), rounds)
    return pairs, commits / grants


def beside_peer(
    peer: str, commands: dict[Language, list[str]], options: argparse.Namespace, top: str
) -> list[HandOvers]:
    """Measures the languages whose usual peer this is. Everything warms up while the syncs take no time."""
    syncs, found = client_servers.Syncs(top), []
    with client_servers.peer(peer, options, top, syncs) as servers, client_servers.cell(options, top, syncs) as own:
        for language, command in commands.items():
            with programs(command, own, servers) as (ours, other):
                syncs.set(0)
                for program in ours, other:
                    program(CONTESTED, options.jit_seconds if language.has_jit else LEAD_IN_S)
                syncs.set(SYNC_MS)
                for shape in SHAPES:
                    say(f"{language.name}: {shape.label}")
                    pairs, commits = _measure(own, ours, other, shape, options.rounds)
                    found.append(HandOvers(Result(language.name, shape, language.peer_client, pairs), commits))
    return found


def judge(found: list[HandOvers]) -> bool:
    """Prints each client's figures beside their targets. Returns whether all are met."""
    met = []
    for result, commits in found:
        best, name = max(
            (statistics.geometric_mean(other for _, other in rival.pairs), rival.against)
            for rival, _ in found
            if rival.shape == result.shape
        )
        ratio = statistics.geometric_mean(ours for ours, _ in result.pairs) / best
        for text, is_met in (
            (f"{commits:.3f} commits for a hand-over, target {COMMITS_MAX}", commits <= COMMITS_MAX),
            (f"{ratio:.2f} times the rate of the best peer ({name}), target {RATIO_MIN}", ratio >= RATIO_MIN),
        ):
            print(f"{result.language}, {result.shape.label}: {text}: {'met' if is_met else 'MISSED'}")
            met.append(is_met)
    return all(met)
