"""The rows of the tables: who is compared with whom, for how long, and with what goal."""

import dataclasses
from typing import Any, NamedTuple

from workloads import (BYZANTINE, CELLS, COLD_START, ETCD, ETCD_TLS, FAILOVER, IDLE, LEADER, OURS,
                       OURS_TLS, PEERS, REDIS, RELAYED, RELEASE, SILENT, STOCK, TUNED, WORKLOADS, ZOOKEEPER,
                       ZOOKEEPER_TUNED)

P50, RATE, CPU = "p50_us", "ops_per_s", "server_cpu_pct"
RSS, PER_SESSION, CACHED = "server_rss_kib", "servers_bytes_per_session", "thousand_p50_us"
P99, DISK, BUSIEST = "p99_us", "disk_bytes_per_op", "busiest_thread_us"
RATE_TURNS_MIN = 8  # the manual has no ratio of rates from fewer turns


class Entry(NamedTuple):
    """What takes a turn."""
    service: str
    workload: str
    placement: str


@dataclasses.dataclass(frozen=True)
class Row:
    label: str
    workload: str
    field: str
    target: float = 0    # for the ratio. It is a goal, and never follows a result down
    budget_s: float = 8  # what the row adds to the time of a run
    turns: int = 4       # at least, if there is time. After these only the best peer goes on
    main: bool = False   # it gets further turns first
    ceiling: float = 0   # a goal for our own figure, in nine turns of ten
    ours: str = OURS
    against: tuple[str, ...] = PEERS  # the better of them counts
    beside: str = RELEASE             # another cell, with a ratio of its own
    variant: str = ""    # the workload of libcoord's clients, if it is another
    stale: bool = False  # all clients make stale reads

    def entries(self, *services: str) -> list[Entry]:
        found = []
        for name in filter(None, services):
            workload = f"stale-{self.workload}" if self.stale else self.workload
            if name in CELLS and name != RELAYED:
                workload = self.variant or workload
            found += [Entry(name, workload, placement) for placement in
                      (LEADER if name in (*CELLS, REDIS) else WORKLOADS[workload].placements)]
        return found

    @property
    def services(self) -> list[str]:
        return [name for name in (self.ours, self.beside, *self.against) if name]


class Table(NamedTuple):
    name: str  # of its place on the page
    rows: list[Row]


def _main(label: str, workload: str, field: str, target: float, budget_s: float, turns: int = 8) -> Row:
    return Row(label, workload, field, target, budget_s, turns, main=True)


def _reads(row: Row, stale_target: float = 0) -> list[Row]:
    """Current reads are compared with current ones, and stale reads with stale ones."""
    return [row, Row("... stale reads", row.workload, row.field, stale_target, turns=8, beside="", stale=True)]


def _all(rows: list[Row], **changes: Any) -> list[Row]:
    return [dataclasses.replace(row, **changes) for row in rows]


def _silent(until: str, field: str, ceiling_us: int) -> list[Row]:
    return [Row(f"leader silent, as on a dead machine, until {until}", SILENT, field, 0, 40, 10,
                ceiling=ceiling_us, against=(ETCD, STOCK)),
            Row(_ALL_TUNED, SILENT, field, 0, 0, 10, against=(TUNED, ZOOKEEPER_TUNED), beside="")]


def _steady(rate: int, target: float, budget_s: float, turns: int = 1) -> list[Row]:
    return _all([Row(f"{rate:,} writes a second over 200,000 nodes, for a minute, p99", "", P99, target, budget_s),
                 Row("... bytes that reach the disk per write, on all servers", "", DISK, 0, 0)],
                workload=f"write-steady-{rate}", turns=turns, beside="")


_TUNED = "... against etcd with a 350 ms timeout"
_ALL_TUNED = "... if the peers have a 350 ms timeout"
_WRITE = "write, 1 in flight, p50", "write-latency", P50
_WRITES = "writes, 1,000 in flight on 10 connections", "write-throughput-1000", RATE
_WRITERS = "writes, 100 clients with 1 each", "write-throughput-100x1", RATE
_READ = "read, 1 in flight, p50", "read-latency", P50
_READS = "reads, 1,000 in flight on 10 connections", "read-throughput-1000", RATE
_READERS = "reads, 100 clients with 1 each", "read-throughput-100x1", RATE
_LOCK = "lock and unlock, free, p50", "lock-cycle", P50
_WATCHES = "1,000 watches on 100 connections, last one notified, p50", "watch-fanout", P50
_KILL = "leader's process killed under writes, until the next write", FAILOVER, P50
_SESSION = "memory of all servers per idle connection with a session"

COMPARISON = Table("comparison", [
    Row(*_WRITE, 0.9, turns=8),
    _main(*_WRITES, 7, 35),
    _main(*_WRITERS, 2.2, 35),
    _main("writes, 1,000 clients with 1 each", "write-throughput-1000x1", RATE, 1.7, 60),
    _main(*_LOCK, 0.5, 20),
    Row("... if Coord's release does not wait", "lock-cycle", P50, 0, 4, 8, beside="", variant="lock-cycle-unwaited"),
    Row("one lock, 50 contenders, hand-overs", "lock-contended", RATE, 1.8, 15, 8),
    _main(*_WATCHES, 0.95, 35),
    Row("election, 10 candidates, leader resigns, p50", "election", P50, 0.85),
    Row("a transient lock for each order, 100 clients, against Redlock", "lock-orders", RATE, 1.5, 20, 8,
        against=(REDIS,)),
    Row("... against ZooKeeper's recipe", "lock-orders", RATE, 6, 10, 8, against=(ZOOKEEPER,), beside=""),
    Row("a new value reaches 1,000 watchers on 1,000 connections, p50", "watch-value", P50, 0.45, 28),
    Row("`coordctl get`, 10 ms each way, against etcdctl", "command-get", P50, 1, 6, 3, against=(ETCD,)),
    Row("`coordctl lock P -- true`, the same", "command-lock", P50, 1, 7, 3, against=(ETCD,)),
    *_reads(Row(*_READ, 0.7, turns=8), 0.5),
    *_reads(_main("read after a pause, p50", "read-after-pause", P50, 0, 25)),
    *_reads(Row(*_READS, 12, 14, 8), 8),
    *_reads(_main(*_READERS, 2, 35), 1.5),
    *_reads(_main("reads, 1,000 clients with 1 each", "read-throughput-1000x1", RATE, 2, 60), 1),
    Row("cached read, p50", "cached-read", CACHED, 0, 2, ceiling=200, against=()),
    Row("one writer beside 100 readers, p50", "write-beside-readers", P50, 0.9, 18, 8),
    Row("lock holder killed, until the next holds it, shortest lease", "holder-killed", P50, 1, 22),
    Row("... with a witness", "holder-killed", P50, 0.03, 0, variant="holder-witnessed"),
    _main(*_KILL, 0.07, 170, 12),
    Row(_TUNED, FAILOVER, P50, 0.15, 15, 6, against=(TUNED,), beside=""),
    Row("idle leader's process killed, until a write returns", "failover-idle", P50, 0, 55, 5, beside=""),
    *_silent("a write returns", P50, 550000),
    _main("CPU time of five idle servers, of one core", IDLE, CPU, 1.5, 45, 6),
    Row(_ALL_TUNED, IDLE, CPU, 1, 80, 6, against=(TUNED, ZOOKEEPER_TUNED), beside=""),
    Row("CPU time with 2,000 idle sessions on 2,000 connections", "sessions-cpu", CPU, 4.5, 60, 1),
    Row(_SESSION, "sessions-2000conns", PER_SESSION, 0.6, 45, 1),
    Row("memory of an empty server", COLD_START, RSS, 0.6, 0, 3),
    Row("... with 100,000 nodes of 100 bytes", "rss-100k", RSS, 0.4, 50, 1),
    Row("five empty servers started, until all serve", COLD_START, P50, 0, 40, 3, ceiling=600000),
    # etcd has no such row, because Go moves its work between threads.
    *_all([Row("CPU time of the busiest thread for a write, 100 clients with 1 each", "write-throughput-100x1", BUSIEST),
           Row("... for a read", "read-throughput-100x1", BUSIEST)], against=(ZOOKEEPER,), beside="", budget_s=0),
])

# These vary a row of the table above. The manual leaves them to the benchmarks' README.
VARIANTS = Table("variants", [
    Row("election, leader closes its session, p50", "election-close", P50, 0.9),
    *_silent("a waiter has its lock", "waiter_p50_us", 700000),
    *_silent("a watcher has its event", "watcher_p50_us", 700000),
    Row("10 writes a second over 200,000 nodes, for a minute: bytes that reach the disk per write, on all servers",
        "write-steady-10", DISK, 0, 250, 1, beside=""),
    *_steady(3000, 1, 600, 3),
    *_steady(10000, 0, 188),
])

TLS = Table("tls", _all([Row(*_WRITE, 0.6, turns=8), Row(*_READ, turns=8), Row(*_WRITES, 0, 14, 8),
                         Row(f"{_SESSION}, of 300", "sessions-300conns", PER_SESSION, 0.3, 30, 1)],
                        ours=OURS_TLS, against=(ETCD_TLS,), beside=OURS))

RELAYS = Table("zookeeper", _all([
    *_all([Row(*_READ, 0.8), Row(*_WRITE, 0.9), Row(*_READS, 3, turns=8), Row(*_WRITES, 3, turns=8),
           Row(*_READERS, 1, turns=8), Row(*_WRITERS, 1, turns=8), Row(*_LOCK, 1),
           Row(*_WATCHES, 1), Row(*_KILL, 1, 24)], beside=OURS),
    Row("read and write in turn, 100 in flight on one connection", "mixed-throughput", RATE, 1, turns=8, beside=""),
], ours=RELAYED, against=(ZOOKEEPER,)))

BYZANTINE_CELLS = Table("byzantine", _all(
    [_main(*_WRITE, 5, 33), _main(*_READ, 8, 33), _main(*_WRITES, 0.15, 33)],
    ours=BYZANTINE, against=(OURS_TLS,), beside=OURS))
