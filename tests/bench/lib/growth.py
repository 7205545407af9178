"""What is measured of a growing cell, and the table of it.

A series is one workload with more and more of something. Each number of its table is held
against that of the first."""

import dataclasses
import statistics

NODES = "nodes"
MEMBERS = 5


@dataclasses.dataclass(frozen=True)
class Number:
    label: str
    field: str
    unit: str          # "B", "us", "/s", "us an operation"
    share: float = 1   # of what the line says of all servers


@dataclasses.dataclass(frozen=True)
class Series:
    name: str
    of: str            # what there is more and more of
    at: tuple
    command: tuple     # {n}: so many
    numbers: tuple
    fresh: bool = False     # each on a cell of its own, before any load
    quick_at: tuple = ()    # with --quick, if that is less
    saved: bool = False     # on one server, with the CPU time of the checkpoints that save it all

    def arguments(self, count):
        return [word.format(n=count) for word in self.command]


def _latency(what):
    return Number(f"{what}, p50", "p50_us", "us")


def _flow(kind):
    return Series(f"{kind}s-of-clients", "clients with one each", (1, 10, 100, 1000),
                  ("--clients", "{n}", "--inflight", "{n}", f"{kind}-throughput"),
                  (_latency(kind), Number(f"{kind}s", "ops_per_s", "/s"),
                   Number(f"processor time of all servers for a {kind}", "server_us_per_op",
                          "us")))


def _sized(kind):
    return Series(f"{kind}-of-bytes", "bytes of content", (0, 100, 1024, 16384, 262144),
                  ("--count", "300", "--bytes", "{n}", f"{kind}-latency"), (_latency(kind),))


def _memory(label, field):
    return (Number(f"memory of the leader, {label}", f"leader_bytes_per_{field}", "B"),)


SERIES = (
    Series("memory-of-nodes", "nodes of 100 bytes", (10_000, 100_000, 1_000_000),
           ("--count", "{n}", "rss-1m"),
           (Number("memory of a server, a node", "servers_bytes_per_node", "B", 1 / MEMBERS),),
           fresh=True, quick_at=(10_000, 100_000)),
    Series("memory-of-sessions", "idle sessions", (2_000, 20_000), ("--count", "{n}", "sessions"),
           _memory("an idle session", "session"), fresh=True),
    Series("memory-of-watches", "watches", (1_000, 10_000), ("--count", "{n}", "watches"),
           _memory("a watch", "watch"), fresh=True),
    Series("memory-of-waiting", "requests in line for a lock", (1_000, 10_000),
           ("--count", "{n}", "lock-line"), _memory("a request in line", "waiter"), fresh=True,
           quick_at=(1_000,)),
    _flow("write"), _flow("read"), _sized("write"), _sized("read"),
    # The target: ten times the nodes cost at most 15 times the CPU time.
    Series("checkpoints-of-nodes", "nodes with random names", (10_000, 100_000, 1_000_000),
           ("--count", "{n}", "rss-scattered"), (Number("CPU time of a server's checkpoints", "saving_us", "us"),),
           fresh=True, quick_at=(10_000, 100_000), saved=True),
)
# On two cells, in turn: the one holds as many nodes as the other, and a thousand times that.
TREES = tuple(
    Series(f"{kind}-of-nodes", NODES, (1_000, 1_000_000), ("--count", "500", f"{kind}-latency"),
           (_latency(kind),), quick_at=(1_000, 100_000)) for kind in ("write", "read"))


def completed(line):
    """With what follows from it."""
    if line.get("ops") and "server_cpu_s" in line:
        return {**line, "server_us_per_op": 1e6 * line["server_cpu_s"] / line["ops"]}
    return line


def shown(number, value):
    if number.unit == "us":
        return f"{value / 1000:.2f} ms" if value >= 1000 else f"{value:.0f} us"
    return f"{value:,.0f} B" if number.unit == "B" else f"{value:,.0f}/s"


def medians(lines, series, number):
    """By how many there were."""
    found = {}
    for line in lines:
        if line["series"] == series.name and number.field in line:
            found.setdefault(line["at"], []).append(line[number.field] * number.share)
    return {at: statistics.median(found[at]) for at in sorted(found)}


def table(lines):
    """As Markdown."""
    text = ["| | with | | to the first |", "|---|--:|--:|--:|"]
    for series in (*SERIES[:4], *TREES, *SERIES[4:]):
        for number in series.numbers:
            first = None
            for at, value in medians(lines, series, number).items():
                growth = "" if first is None else f"{value / first:.2f} x" if first > 0 else "-"
                label = number.label if first is None else ""
                text.append(f"| {label} | {at:,} {series.of} | {shown(number, value)} | {growth} |")
                first = value if first is None else first
    return text
