"""The table: medians, how we stand to the others, and whether that is enough."""

import json
import statistics

from workloads import P50, RATE, ROWS

MEMBERS = 5


def last_run(path):
    """The lines of the run that was the last to write there."""
    with open(path, encoding="utf-8") as file:
        lines = [json.loads(line) for line in file]
    last = lines[-1].get("run") if lines else None
    return [r for r in lines if r.get("run") == last]


def best_placement(lines: list[dict]) -> str | None:
    """Of one service and workload: that of the best line of the earliest repetition."""
    first = min(lines, key=lambda r: (r["rep"], -r.get(RATE, 0), r.get(P50, 0)))
    return first.get("placement")


def at_best(results: list[dict]) -> list[dict]:
    """Without the lines of placements that lost."""
    same: dict[tuple, list[dict]] = {}
    for r in results:
        same.setdefault((r["peer"], r["workload"]), []).append(r)
    return [r for r in results
            if r.get("placement") == best_placement(same[r["peer"], r["workload"]])]


def by_repetition(results, row, service):
    """What was measured: a repetition's number, and the value of the row."""
    return {r["rep"]: r[row.field] for r in results
            if r["workload"] == row.workload_of(service) and r["peer"] == service
            and row.field in r}


def better(row, numbers):
    return max(numbers) if row.more_is_better else min(numbers)


def ratios(results, row):
    """Ours to the better of the others, in each repetition that has both."""
    ours = by_repetition(results, row, row.ours)
    theirs = [by_repetition(results, row, name) for name in row.against]
    each = []
    for repetition, number in sorted(ours.items()):
        others = [t[repetition] for t in theirs if repetition in t]
        if others and better(row, others) > 0:
            each.append(number / better(row, others))
    return each


def compared(results, row):
    """The ratio, and yes, no or -: is the target met?"""
    each = ratios(results, row)
    ratio = statistics.median(each) if each else None
    if row.target is None:
        return ratio, "-"
    number = ratio
    if not row.target.ratio:
        ours = by_repetition(results, row, row.ours)
        number = statistics.median(ours.values()) if ours else None
    if number is None:
        return ratio, "-"
    return ratio, "yes" if row.target.is_met(number) else "**no**"


# ---- what it looks like ----

def shown(row, number):
    if row.unit == "/s":
        return f"{number:,.0f}/s"
    if row.unit == "ns":
        return f"{number:,.0f} ns"
    if row.unit == "%":
        return f"{number:.1f} %"
    if row.unit == "MiB":
        return f"{number / MEMBERS / 1024:.1f} MiB"
    if row.unit == "KiB":
        return f"{number / 1024:.1f} KiB"
    if number < 300:
        return f"{number:.0f} us"
    return f"{number / 1000:,.0f} ms" if number >= 100000 else f"{number / 1000:.2f} ms"


def cell(results, row, service):
    numbers = by_repetition(results, row, service).values()
    return shown(row, statistics.median(numbers)) if numbers else "-"


def row_line(results, row, services):
    """A row against one other service shows it in the column of its kind: etcd-tls as etcd."""
    ratio, met = compared(results, row)
    each = ratios(results, row)
    named = {name.partition("-")[0]: name for name in (row.ours, *row.against)}
    columns = [row.label, *(cell(results, row, named.get(name, "")) for name in services),
               "-" if ratio is None else f"{ratio:.2f} x",
               f"{min(each):.2f} to {max(each):.2f}" if len(each) > 1 else "-",
               "-" if row.target is None else row.target.text(), met]
    return "| " + " | ".join(columns) + " |"


def cost_lines(results, services):
    """What an operation costs the servers, and the load generator's share of all CPU time."""
    def cost(workload, service):
        some = [r for r in results if r["workload"] == workload and r["peer"] == service
                and r.get("server_cpu_s") and r.get("ops")]
        if not some:
            return "-"
        each_us = statistics.median(1e6 * r["server_cpu_s"] / r["ops"] for r in some)
        share = statistics.median(r.get("load_cpu_share", 0) for r in some)
        return f"{each_us:,.{0 if each_us >= 10 else 1}f} us ({100 * share:.0f} %)"
    lines = ["| servers' CPU time per operation (generator's share) | " + " | ".join(services)
             + " |", "|---|" + "--:|" * len(services)]
    timed = dict.fromkeys(row.workload_of(row.against[0]) for row in ROWS
                          if row.unit in ("ms", "/s"))
    for workload in timed:
        costs = [cost(workload, name) for name in services]
        if set(costs) != {"-"}:
            lines.append(f"| `{workload}` | " + " | ".join(costs) + " |")
    return lines


def lines(results, services):
    """As Markdown. A row without any number is left out."""
    quiet = [r["foreign_cores"] for r in results if "foreign_cores" in r]
    results = at_best(results)
    services = list(dict.fromkeys(name.partition("-")[0] for name in services))
    text = ["| | " + " | ".join(services) + " | ratio | its range | target | met |",
            "|---|" + "--:|" * (len(services) + 3) + "---|"]
    text += [row_line(results, row, services) for row in ROWS
             if any(by_repetition(results, row, name) for name in (row.ours, *row.against))]
    text += ["", *cost_lines(results, services)]
    if quiet:
        text += ["", f"Busy elsewhere on the machine, in cores: median "
                     f"{statistics.median(quiet):.2f}, at most {max(quiet):.2f}."]
    return text
