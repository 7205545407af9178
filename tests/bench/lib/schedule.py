"""Decides who takes the next turn. It neither measures nor reads a clock."""

import collections
from collections.abc import Callable, Iterator

from results import Results
from rows import Entry, Row

NARROW = 0.1      # such an interval needs no further turns
SIDE_WEIGHT = 0.3  # of an interval other than a main row's first
SIDE_MAX = 0.18   # a main row that is wider than this goes before all of those
ROUNDS_MAX = 60   # that one row asks for

Round = tuple[int, list[Entry]]


def _need(results: Results, row: Row) -> tuple[float, float]:
    """The larger it is, the sooner the row gets another round."""
    widths = [ratio.width for ratio in (results.ratio(row, *row.against), results.ratio(row, row.beside))
              if ratio]
    first = widths[0] if widths and row.main else 0
    side = SIDE_WEIGHT * max(widths, default=0)
    return max(first, min(side, SIDE_MAX)), side


def _round(results: Results, rows: list[Row]) -> Round:
    """The rows have one workload. Every second round has the reverse order."""
    entries = list(dict.fromkeys(entry for row in rows for entry in results.racing(row)))
    number = 1 + max((line["rep"] for row in rows for entry in row.entries(*row.services)
                      for line in results.lines_of(entry)), default=0)
    return number, entries if number % 2 else entries[::-1]


def rounds(results: Results, rows: list[Row], has_time: Callable[[], bool], fixed: int = 0) -> Iterator[Round]:
    """The caller adds a round's lines to `results` before it takes the next one.

    First all rows get their turns, workload after workload, so that each sees the whole run. Then
    the widest interval gets one more, while there is time. With `fixed`, each row gets that many."""
    for number in range(1, (fixed or max(row.turns for row in rows)) + 1):
        for workload in dict.fromkeys(row.workload for row in rows):
            due = [row for row in rows if row.workload == workload
                   and len(results.rounds(row)) < min(number, fixed or row.turns)]
            if due and (fixed or number == 1 or has_time()):
                yield _round(results, due)
    # A single turn that failed is tried once more, however many rows it serves.
    for row in {(row.workload, *row.services): row for row in reversed(rows)}.values():
        if row.turns == 1 and not all(results.best(row, name) for name in row.services):
            number, entries = _round(results, [row])
            yield number - 1, [entry for entry in entries if not results.values(entry, row.field)]
    asked = collections.Counter({row: row.turns for row in rows})
    while not fixed and has_time():
        needs = {row: _need(results, row) for row in rows if 1 < asked[row] < ROUNDS_MAX
                 and not any(map(results.given_up, row.entries(row.ours)))}
        widest = max(needs, key=needs.__getitem__, default=None)
        if widest is None or needs[widest][0] <= NARROW:
            return
        asked[widest] += 1
        yield _round(results, [widest])
