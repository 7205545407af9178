"""The tables of a run, as Markdown."""

import math
import re
import statistics

from intervals import Interval
from results import Results
from rows import CACHED, CPU, DISK, PER_SESSION, RATE, RATE_TURNS_MIN, RSS, Row, Table
from workloads import (BYZANTINE, ETCD, ETCD_TLS, OURS, OURS_TLS, REDIS, RELAYED, RELEASE, STOCK, TUNED, ZOOKEEPER,
                       ZOOKEEPER_TUNED)

MEMBERS = 5
TITLES = {OURS: "Coord", RELEASE: "last release", OURS_TLS: "Coord with TLS", BYZANTINE: "Byzantine",
          RELAYED: "through relays", ETCD: "etcd", TUNED: "etcd", ETCD_TLS: "etcd with TLS",
          ZOOKEEPER: "ZooKeeper", STOCK: "ZooKeeper", ZOOKEEPER_TUNED: "ZooKeeper", REDIS: "Redis"}
UNITS = {RATE: (1, "/s"), CACHED: (1, " ns"), CPU: (1, " %"), RSS: (MEMBERS * 1024, " MiB"),
         PER_SESSION: (1024, " KiB"), DISK: (1000, " kB")}
DIGITS = 3
PAGE_DIGITS = 2  # runs differ by a tenth, so a third digit would tell a reader nothing


def rounded(number: float, digits: int) -> str:
    """With so many significant digits."""
    scientific = f"{number:.{digits - 1}e}"
    return f"{float(scientific):,.{max(digits - 1 - int(scientific.partition('e')[2]), 0)}f}"


def shown(field: str, number: float, digits: int = DIGITS) -> str:
    size, unit = UNITS.get(field, (1, " us") if float(f"{number:.{digits}g}") < 1000 else (1000, " ms"))
    return rounded(number / size, digits) + unit


def ratio_text(ratio: Interval | None, digits: int = DIGITS) -> str:
    if ratio is None:
        return "-"
    mean = rounded(ratio.mean, digits)
    return mean if math.isinf(ratio.width) else f"{mean} ({rounded(ratio.low, digits)} to {rounded(ratio.high, digits)})"


def _figure(results: Results, row: Row, service: str, digits: int) -> str:
    values = results.values(results.best(row, service), row.field)
    paired = [values[n] for n in results.rounds(row) if n in values]
    return shown(row.field, statistics.geometric_mean(paired), digits) if paired else "-"


def _side(row: Row, ratio: Interval, bound: float, words: tuple[str, str]) -> str:
    """The first word if the whole interval is on the good side of the bound, the second if on the bad."""
    if ratio.low <= bound <= ratio.high:
        return "undecided"
    return words[(ratio.mean > bound) != (row.field == RATE)]


def verdict(results: Results, row: Row) -> str:
    ours = sorted(results.values(results.best(row, row.ours), row.field).values())
    if row.ceiling and ours:
        p90 = ours[math.ceil(0.9 * len(ours)) - 1]
        return (f"p90 {shown(row.field, p90)} ≤ {shown(row.field, row.ceiling)}: "
                + ("met" if p90 <= row.ceiling else "MISSED"))
    ratio = results.ratio(row, *row.against)
    if not row.target or ratio is None:
        return "-"
    if row.turns == 1:
        ratio = Interval(ratio.mean, 0)
    return f"{'≥' if row.field == RATE else '≤'} {row.target:g}: " + _side(row, ratio, row.target, ("met", "MISSED"))


def _markdown(rows: list[dict[str, str]]) -> list[str]:
    """Each row has its cells by their columns' titles. Empty columns are left out."""
    titles = [title for title in dict.fromkeys(title for row in rows for title in row)
              if any(row.get(title, "-") != "-" for row in rows)]
    head, *body = ("| " + " | ".join(cells) + " |" for cells in
                   [titles, *([row.get(title, "-") for title in titles] for row in rows)])
    return [head, "|---|" + "--:|" * (len(titles) - 1), *body, ""] if rows else []


def _cells(results: Results, row: Row, judged: bool) -> dict[str, str]:
    digits = DIGITS if judged else PAGE_DIGITS
    ratio, beside = results.ratio(row, *row.against), results.ratio(row, row.beside)
    if not judged and row.field == RATE and len(results.rounds(row)) < RATE_TURNS_MIN:
        ratio = beside = None
    cells = {"": row.label, **{TITLES[name]: _figure(results, row, name, digits) for name in (row.ours, *row.against)},
             "ratio": ratio_text(ratio, digits)}
    if judged:
        cells["width"] = f"{100 * ratio.width:.0f} %" if ratio and math.isfinite(ratio.width) else "-"
        cells["target"] = verdict(results, row)
    if beside and row.beside == OURS:
        if judged:  # the page has these figures in its comparison
            cells["plain Coord"] = _figure(results, row, OURS, digits)
        cells["ratio to plain"] = ratio_text(beside, digits)
    elif beside and judged:
        cells |= {TITLES[RELEASE]: _figure(results, row, RELEASE, digits),
                  "ratio to it": f"{ratio_text(beside)}: {_side(row, beside, 1, ('better', 'WORSE'))}"}
    return {**cells, "turns": str(len(results.rounds(row)))}


def _measured(results: Results, rows: list[Row]) -> list[Row]:
    return [row for row in rows if results.rounds(row) and (row.beside or results.ratio(row, *row.against))]


def figures(results: Results, rows: list[Row], judged: bool) -> list[str]:
    """Only a judged table has the targets and the last release."""
    columns = {"": "-"} | {TITLES[name]: "-" for row in rows for name in (row.ours, *row.against)}
    return _markdown([columns | _cells(results, row, judged) for row in _measured(results, rows)])


def costs(results: Results, rows: list[Row], judged: bool) -> list[str]:
    """The CPU time of an operation, and how many writes share a slot."""
    found, digits = [], DIGITS if judged else PAGE_DIGITS
    for row in _measured(results, [row for row in rows if row.field == RATE and row.beside]):
        cells, slots = {"CPU time per operation: servers + generator": row.label}, {}
        for name in row.services if judged else (row.ours, *row.against):
            entry = results.best(row, name)
            count, servers, load = (sum(results.values(entry, field).values())
                                    for field in ("ops", "server_cpu_s", "client_cpu_s"))
            cells[TITLES[name]] = " + ".join(rounded(1e6 * s / count, digits) for s in (servers, load)) + " us" if count else "-"
            if shared := results.values(entry, "writes_per_slot"):
                slots[f"writes per slot, {TITLES[name]}"] = rounded(statistics.median(shared.values()), digits)
        found.append(cells | slots)
    return _markdown(found)


def origin(results: Results) -> str:
    first = results.lines[0]
    loaded = [line for line in results.lines if "foreign_cores" in line]
    peers = ", ".join(f"{TITLES[name]} {version}" for name, version in first.get("versions", {}).items())
    text = (f"Run of {first['run']} on {first['machine']}{peers and ', with ' + peers}: {len(results.lines)} turns, of which "
            f"{sum('error' in line for line in results.lines)} failed.")
    if loaded:
        text += (f"\nIn the median turn under load, other work used "
                 f"{statistics.median(line['foreign_cores'] for line in loaded):.2f} CPUs. Coord had an election in "
                 f"{sum(line.get('election', False) for line in loaded if line['peer'] != RELEASE)} of these turns.")
    return text


def agreement(one: Results, other: Results, rows: list[Row]) -> list[str]:
    found = []
    for row in rows:
        for against in (row.against, (row.beside,)):
            a, b = one.ratio(row, *against), other.ratio(row, *against)
            if a and b and math.isfinite(a.width + b.width):
                found.append({"": row.label, "ratio": f"{row.ours} to {', '.join(against)}",
                              "this run": ratio_text(a), "the other": ratio_text(b),
                              "wider": f"{100 * max(a.width, b.width):.0f} %",
                              "intervals": "overlap" if a.overlaps(b) else "DISAGREE"})
    return _markdown(found)


def filled(page: str, results: Results, table: Table) -> str:
    """The page with new text between `<!-- NAME -->` or `<!-- NAME costs -->` and `<!-- end -->`."""
    if f"<!-- {table.name} " not in page:
        raise RuntimeError(f"the page has no place for the table {table.name}")
    if not _measured(results, table.rows):
        return page
    for name, lines in ((table.name, [*figures(results, table.rows, False), origin(results), ""]),
                        (f"{table.name} costs", costs(results, table.rows, False))):
        if place := re.search(f"<!-- {name} -->\n(.*?)<!-- end -->", page, re.DOTALL):
            if sum(line.startswith("|") for line in lines) < place[1].count("\n|"):
                raise RuntimeError(f"the run has fewer rows than the table {name}; use --resume, or empty the table")
            page = page[:place.start(1)] + "\n".join(["", *lines, ""]) + page[place.end(1):]
    return page
