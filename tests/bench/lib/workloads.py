"""What is measured, what of it is compared, and how good it has to be.

A workload is run by a load program; a row of the table is one field of its line. Some
workloads give several rows, some none. The shapes are in ../peers/README.md."""

import dataclasses

OURS = "coord"
PEERS = ("etcd", "zookeeper")  # among which the better one is looked for
TUNED = "etcd-tuned"           # measured only where it says so
STOCK = "zookeeper-stock"      # likewise; the other one never misses a stopped leader
ALL = (OURS, *PEERS)
OURS_TLS, ETCD_TLS = "coord-tls", "etcd-tls"  # likewise; clients and members have certificates
WITH_TLS = (*ALL, OURS_TLS, ETCD_TLS)
OTHERS = (*PEERS, TUNED, STOCK, OURS_TLS, ETCD_TLS)

P50, RATE = "p50_us", "ops_per_s"
TIMED_S = 3  # of a throughput
STILL_S = 8  # how long idle servers are watched: two periods of KeepAlives
CURVE_S = 1
CURVE = (1, 16, 256, 4096)  # operations in flight
CURVE_CLIENTS = 10
COLD_START, FAILOVER, SILENT = "cold-start", "failover", "leader-silent"
LEADER, SPREAD = ("leader",), ("spread",)


@dataclasses.dataclass(frozen=True)
class Workload:
    name: str
    placements: tuple = (*SPREAD, *LEADER)  # of the others' clients; the better one counts
    fresh: bool = False        # on a cluster of its own, before any load
    program: str = ""          # what the load programs call it, if not by its name
    arguments: tuple = ()
    among: tuple = ALL         # who can do it
    details: bool = False      # for the plots
    once: bool = False         # slow or steady: it has one repetition

    @property
    def command(self):
        return ["--seconds", str(TIMED_S), *(("--details",) if self.details else ()),
                *self.arguments, self.program or self.name]

    @property
    def reads_or_writes(self) -> bool:
        return self.name.startswith(("write-", "read-", "stale-read-"))


def _curve(kind: str, among: tuple = ALL) -> list[Workload]:
    return [Workload(f"{kind}-curve-{n}", program=f"{kind}-throughput", arguments=(
        "--clients", str(min(n, CURVE_CLIENTS)), "--inflight", str(n), "--seconds", str(CURVE_S)),
        among=among, once=True) for n in CURVE]


def _thousand_clients(kind: str, among: tuple = ALL) -> Workload:
    return Workload(f"{kind}-throughput-1000x1", program=f"{kind}-throughput", among=among,
                    arguments=("--clients", "1000", "--inflight", "1000"))


_STILL = ("--seconds", str(STILL_S))
_BRIEF = ("--seconds", "0.1")  # only memory is wanted

# One service does a whole group before it is the next one's turn.
GROUPS = [
    [Workload("write-throughput-1000", among=WITH_TLS, details=True),
     Workload("write-throughput-100x1"),
     _thousand_clients("write"),
     Workload("write-latency", LEADER, among=WITH_TLS, details=True)],
    [Workload("read-throughput-1000"),
     Workload("stale-read-throughput-1000", among=PEERS),
     Workload("read-throughput-100x1"),
     Workload("stale-read-throughput-100x1", among=PEERS),
     _thousand_clients("read"),
     _thousand_clients("stale-read", PEERS),
     Workload("read-latency", LEADER, among=WITH_TLS, details=True),
     Workload("stale-read-latency", LEADER, among=PEERS, details=True),
     Workload("read-after-pause", LEADER),
     Workload("stale-read-after-pause", LEADER, among=PEERS),
     Workload("cached-read", LEADER, among=(OURS,))],
    [Workload("lock-cycle", LEADER, arguments=("--count", "500"), details=True),
     Workload("lock-contended"),
     Workload("watch-fanout"),
     Workload("election"),
     Workload("election-close")],
]
LAST_GROUPS = [  # after all repetitions of those
    [*_curve("write"), *_curve("read", (OURS,)), *_curve("stale-read", PEERS)],
    [Workload("watch-fanout-1000conns", arguments=("--count", "25"), once=True),
     Workload("holder-killed", LEADER, once=True),
     Workload("holder-witnessed", program="holder-killed", arguments=("--witness",),
              among=(OURS,), once=True),
     Workload("idle", LEADER, arguments=("--seconds", "4"), once=True),
     Workload("sessions-cpu", LEADER, program="sessions-2000conns", arguments=_STILL, once=True)],
    [Workload(FAILOVER, SPREAD, among=(*ALL, TUNED), details=True, once=True)],
]

WORKLOADS = {w.name: w for w in [
    *(w for group in GROUPS + LAST_GROUPS for w in group),
    Workload(COLD_START, SPREAD, fresh=True),
    Workload("sessions-2000conns", SPREAD, fresh=True, among=WITH_TLS, arguments=_BRIEF, once=True),
    Workload(SILENT, ("follower",), fresh=True, among=(OURS, "etcd", TUNED, STOCK), once=True),
    Workload("rss-100k", SPREAD, fresh=True, once=True),
    Workload("rss-1m", fresh=True, among=(OURS,), once=True),
    Workload("sessions-20000", fresh=True, arguments=_STILL, among=(OURS,), once=True),
]}

QUICK = [COLD_START, "read-throughput-1000", "stale-read-throughput-1000", "write-throughput-1000",
         "write-latency", "read-latency", "stale-read-latency", "cached-read", "lock-cycle",
         "lock-contended", "watch-fanout", "election", FAILOVER]


@dataclasses.dataclass(frozen=True)
class Target:
    """A bound for our number: as such, or divided by the others'."""
    bound: float
    at_least: bool = False
    ratio: bool = True
    unit: str = "s"

    def text(self):
        sign = "≥" if self.at_least else "≤"
        if self.unit == "ns":
            return f"{sign} {self.bound:g} ns"
        return f"{sign} {self.bound:g} x" if self.ratio else f"{sign} {self.bound / 1e6:g} s"

    def is_met(self, number):
        return number >= self.bound if self.at_least else number <= self.bound


def most(bound):
    return Target(bound)


def least(bound):
    return Target(bound, at_least=True)


@dataclasses.dataclass(frozen=True)
class Row:
    label: str
    workload: str
    field: str
    unit: str                # "ms", "ns", "/s", "MiB" (of a server), "KiB", "%"
    target: Target = None    # none: told, but not judged
    against: tuple = PEERS   # the better of them
    ours: str = OURS
    theirs: str = ""         # the others' workload, if it is another

    def workload_of(self, service: str) -> str:
        return self.theirs if self.theirs and service != self.ours else self.workload

    @property
    def more_is_better(self):
        return self.unit == "/s"


RSS = "server_rss_kib"
TO_READY = Target(600000, ratio=False)  # microseconds
KEPT = Target(200, ratio=False, unit="ns")  # of a thousand: microseconds
_TLS = (ETCD_TLS,), OURS_TLS


def _reads(label: str, workload: str, field: str, target: Target) -> list[Row]:
    """Ours are always current. The target is against the others' fastest reads."""
    unit = "/s" if field == RATE else "ms"
    return [Row(label, workload, field, unit, target, theirs=f"stale-{workload}"),
            Row("... if the peers' reads must be current", workload, field, unit)]


def _silent(label: str, field: str, bound_us: int) -> list[Row]:
    return [Row(label, SILENT, field, "ms", Target(bound_us, ratio=False), ("etcd", STOCK)),
            Row("... against etcd with a 350 ms timeout", SILENT, field, "ms", None, (TUNED,))]


# A target is the measured ratio with room for its spread: it shows a regression.
ROWS = [
    Row("write, 1 in flight, p50", "write-latency", P50, "ms", most(0.9)),
    Row("writes, 1,000 in flight on 10 connections", "write-throughput-1000", RATE, "/s",
        least(4)),
    Row("writes, 100 clients with 1 each", "write-throughput-100x1", RATE, "/s", least(1.5)),
    Row("writes, 1,000 clients with 1 each", "write-throughput-1000x1", RATE, "/s", least(1.1)),
    *_reads("read, 1 in flight, p50", "read-latency", P50, most(0.6)),
    *_reads("read after a pause, p50", "read-after-pause", P50, most(2)),
    *_reads("reads, 1,000 in flight on 10 connections", "read-throughput-1000", RATE, least(6)),
    *_reads("reads, 100 clients with 1 each", "read-throughput-100x1", RATE, least(0.9)),
    *_reads("reads, 1,000 clients with 1 each", "read-throughput-1000x1", RATE, least(0.9)),
    Row("cached read, p50", "cached-read", "thousand_p50_us", "ns", KEPT),
    Row("lock and unlock, free, p50", "lock-cycle", P50, "ms", most(0.9)),
    Row("one lock, 50 contenders, hand-overs", "lock-contended", RATE, "/s", least(1.8)),
    Row("1,000 watches on 100 connections, last one notified, p50", "watch-fanout", P50, "ms",
        most(1.5)),
    Row("1,000 watches on 1,000 connections, last one notified, p50", "watch-fanout-1000conns",
        P50, "ms"),
    Row("election, 10 candidates, leader resigns, p50", "election", P50, "ms", most(0.85)),
    Row("election, leader closes its session, p50", "election-close", P50, "ms", most(0.9)),
    Row("lock holder killed until the next holds it, shortest lease, p50", "holder-killed", P50,
        "ms", most(1)),
    Row("... with a witness", "holder-witnessed", P50, "ms", most(0.03), theirs="holder-killed"),
    Row("cell's leader killed until the next write, p50", FAILOVER, P50, "ms", most(0.07)),
    Row("... against etcd with a 350 ms timeout", FAILOVER, P50, "ms", most(0.15), (TUNED,)),
    *_silent("cell's leader silent until a write returns, p90", "p90_us", 550000),
    *_silent("cell's leader silent until a waiter has its lock, p90", "waiter_p90_us", 700000),
    *_silent("cell's leader silent until a watcher has its event, p90", "watcher_p90_us", 700000),
    Row("CPU time of all servers without clients, of one core", "idle", "server_cpu_pct", "%"),
    Row("... with 2,000 idle sessions on 2,000 connections", "sessions-cpu", "server_cpu_pct", "%",
        most(4.5)),
    Row("... with 20,000 idle sessions on 1,000 connections", "sessions-20000",
        "server_cpu_pct", "%"),
    Row("memory of all servers per idle connection with a session", "sessions-2000conns",
        "servers_bytes_per_session", "KiB", most(0.6)),
    Row("... per idle session, 20 on a connection", "sessions-20000",
        "servers_bytes_per_session", "KiB"),
    Row("memory of an empty server", COLD_START, RSS, "MiB", most(0.6)),
    Row("... with 100,000 nodes of 100 bytes", "rss-100k", RSS, "MiB", most(0.4)),
    Row("... with 1,000,000 nodes", "rss-1m", RSS, "MiB"),
    Row("five empty servers started until all serve", COLD_START, P50, "ms", TO_READY),
    Row("TLS: write, 1 in flight, p50", "write-latency", P50, "ms", most(0.6), *_TLS),
    Row("TLS: read, 1 in flight, p50", "read-latency", P50, "ms", None, *_TLS),
    Row("TLS: writes, 1,000 in flight", "write-throughput-1000", RATE, "/s", None, *_TLS),
    Row("TLS: memory of all servers per idle connection with a session", "sessions-2000conns",
        "servers_bytes_per_session", "KiB", most(0.3), *_TLS),
]
