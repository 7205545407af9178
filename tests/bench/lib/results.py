"""The lines of a run: which peer is the better, the ratios, and who still needs turns.

A round is one turn of each entry of a workload. Its lines have the same `rep`, and only they are
divided by each other."""

import collections
import json
import statistics
from collections.abc import Iterable

from intervals import Interval, interval
from rows import CPU, PER_SESSION, RATE, RSS, Entry, Row
from workloads import CELLS

DRIFT = 0.1       # the least width of a ratio to a peer's speed
BURST = 3         # times a peer's median CPU time at rest
FAR_BEHIND = 1.4  # in each of at least two rounds
FAILURES_MAX = 3  # in a row; then an entry gets no more turns


def last_run(path: str, but: str = "") -> list[dict]:
    """The lines of the run that was the last to write there, apart from the run `but`."""
    with open(path, encoding="utf-8") as file:
        try:
            lines = [r for r in map(json.loads, file) if r["run"] != but]
        except (ValueError, KeyError, TypeError) as e:
            raise ValueError(f"{path} has a line that is no result of a benchmark") from e
    last = lines[-1].get("run") if lines else None
    return [r for r in lines if r.get("run") == last]


class Results:
    def __init__(self, lines: Iterable[dict] = ()) -> None:
        self.lines: list[dict] = []
        self._by_entry: dict[Entry, list[dict]] = collections.defaultdict(list)
        for line in lines:
            self.add(line)

    def add(self, line: dict) -> None:
        self.lines.append(line)
        self._by_entry[Entry(line["peer"], line["workload"], line["placement"])].append(line)

    def lines_of(self, entry: Entry) -> list[dict]:
        return self._by_entry[entry]

    def values(self, entry: Entry | None, field: str) -> dict[int, float]:
        """By round. A peer counts at its best: without the turns in which it was busy at rest."""
        if not entry:
            return {}
        found = {r["rep"]: r[field] for r in self.lines_of(entry) if r.get(field, 0) > 0}
        if field != CPU or entry.service in CELLS:
            return found
        return {n: value for n, value in found.items() if value <= BURST * statistics.median(found.values())}

    def given_up(self, entry: Entry) -> bool:
        return sum("error" in r for r in self.lines_of(entry)[-FAILURES_MAX:]) == FAILURES_MAX

    def _ratios(self, row: Row, one: Entry | None, other: Entry | None) -> list[float]:
        above, below = self.values(one, row.field), self.values(other, row.field)
        return [above[n] / below[n] for n in above if n in below]

    def _beats(self, row: Row, one: Entry, other: Entry) -> bool:
        leads = self._ratios(row, one, other) if row.field == RATE else self._ratios(row, other, one)
        if len(leads) >= row.turns:
            return interval(leads[:row.turns]).mean > 1
        return len(leads) >= 2 and min(leads) > FAR_BEHIND or len(leads) >= 3 and interval(leads).low > 1

    def _unbeaten(self, row: Row, *services: str) -> list[Entry]:
        entries = row.entries(*services)
        return [entry for entry in entries
                if not any(self._beats(row, other, entry) for other in entries)] or entries

    def best(self, row: Row, *services: str) -> Entry | None:
        """One service and placement for the whole run: the best of each round would be the luckiest."""
        means = {entry: statistics.geometric_mean(values.values()) for entry in self._unbeaten(row, *services)
                 if (values := self.values(entry, row.field))}
        return (max if row.field == RATE else min)(means, key=means.__getitem__, default=None)

    def ratio(self, row: Row, *services: str) -> Interval | None:
        """Ours to the best of those. The turns of one run share the state of the host and of the
        JVMs, so they cannot show how a peer's speed drifts between runs."""
        ratios = self._ratios(row, self.best(row, row.ours), self.best(row, *services))
        if not ratios:
            return None
        found = interval(ratios)
        drifts = row.field not in (RSS, PER_SESSION) and not set(services) <= set(CELLS)
        return Interval(found.mean, max(found.width, DRIFT)) if drifts else found

    def rounds(self, row: Row) -> set[int]:
        """Those that the row's ratio comes from."""
        ours = set(self.values(self.best(row, row.ours), row.field))
        rival = self.best(row, *row.against)
        return ours & set(self.values(rival, row.field)) if rival else ours

    def racing(self, row: Row) -> list[Entry]:
        """Who takes part in the row's next round."""
        entries = row.entries(row.beside, row.ours) + self._unbeaten(row, *row.against)
        return [entry for entry in entries if not self.given_up(entry)]
