"""What tests/bench/faults makes of its observations. Nothing is measured here."""

import itertools
import math
from collections.abc import Sequence
from typing import NamedTuple

from fault_rows import CPU, DISK, NETWORK, ROWS, SERVERS, Row
from table import PAGE_DIGITS, TITLES, rounded
from workloads import OURS

BLAMING = CPU | DISK - {"quorum"} | NETWORK  # the checks that name a cause


class Outcome(NamedTuple):
    pause_s: float
    p50_s: float
    p99_s: float
    elections: int
    lost: int
    doctor: str
    doctor_is_right: bool


def worst(outcomes: Sequence[Outcome]) -> Outcome:
    """Returns the outcome with the most lost holders. A wrong doctor, elections and the pause break ties."""
    return max(outcomes, key=lambda o: (o.lost, not o.doctor_is_right, o.elections, o.pause_s))


class Writes:
    """The output of a writer. Its last line may be incomplete."""

    def __init__(self, text: str) -> None:
        lines = [line.split() for line in text.split("\n")[:-1]]
        self.sent, self.done = ({number: float(at) for what, number, at in lines if what == kind} for kind in ("sent", "done"))

    def _during(self, began: float, ended: float) -> list[str]:
        return [number for number, at in self.sent.items() if began <= at < ended]

    def pending(self, began: float, ended: float) -> int:
        return sum(number not in self.done for number in self._during(began, ended))

    def pause_s(self, began: float, ended: float) -> float:
        times = [began, *sorted(at for at in self.done.values() if began < at < ended), ended]
        return max(later - earlier for earlier, later in itertools.pairwise(times))

    def percentiles_s(self, began: float, ended: float, now: float) -> tuple[float, float]:
        """p50 and p99. A write without an answer counts with the time that it has waited."""
        took = sorted(self.done.get(number, now) - self.sent[number] for number in self._during(began, ended)) or [now - began]
        return took[math.ceil(0.5 * len(took)) - 1], took[math.ceil(0.99 * len(took)) - 1]


def judge(row: Row, culprits: Sequence[int], findings: list[dict], had_election: bool) -> tuple[str, bool]:
    """The cell of the table for doctor's findings, and whether they are right."""
    named = {f["check"] for f in findings if f["member"] in culprits and f["check"] in row.checks}
    wrong = {f["check"] for f in findings if f["check"] in BLAMING
             and (f["check"] not in row.checks or f["member"] not in culprits)}
    parts = [f"{word}: " + ", ".join(f"`{check}`" for check in sorted(checks))
             for word, checks in (("yes", named), ("wrong", wrong)) if checks]
    # A distant member that no longer leads slows nothing.
    is_missed = row.is_named and not named and not (had_election and row.checks == NETWORK)
    nothing = "no" if findings or 0 < len(set(culprits)) < len(SERVERS) else "silent"
    return "; ".join(parts) or nothing, not wrong and not is_missed


def _time(seconds: float) -> str:
    return f"{rounded(seconds, PAGE_DIGITS)} s" if seconds >= 0.995 else f"{rounded(1000 * seconds, PAGE_DIGITS)} ms"


def lines(found: dict[tuple[str, str], Outcome], names: list[str]) -> list[str]:
    """`found` has an outcome for each label and service. A cell has the services' figures side by side."""
    titles = " / ".join(TITLES[name] for name in names)
    table = [f"| fault ({titles}) | where | pause | p50 | p99 | elections | lost holders | `doctor` names it |",
             "|---|---|--:|--:|--:|--:|--:|---|"]
    for row in ROWS:
        if (row.label, OURS) in found:
            each = [found[row.label, name] for name in names if (row.label, name) in found]
            figures = [(_time(o.pause_s), _time(o.p50_s), _time(o.p99_s), str(o.elections), str(o.lost)) for o in each]
            cells = [row.fault, row.where, *map(" / ".join, zip(*figures)), found[row.label, OURS].doctor]
            table.append(f"| {' | '.join(cells)} |")
    return table
