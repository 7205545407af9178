"""The services, and what they do in one turn. ../peers/README.md defines the workloads."""

import dataclasses

OURS, RELEASE = "coord", "release"
OURS_TLS, BYZANTINE, RELAYED = "coord-tls", "coord-byzantine", "coord-relays"
CELLS = (OURS, OURS_TLS, RELEASE, BYZANTINE, RELAYED)  # in the order of their ports
ETCD, TUNED, ETCD_TLS = "etcd", "etcd-tuned", "etcd-tls"
ZOOKEEPER, STOCK = "zookeeper", "zookeeper-stock"  # only the second misses a stopped leader
ZOOKEEPER_TUNED = "zookeeper-tuned"  # like TUNED, it misses its leader after 350 ms
REDIS = "redis"
PEERS = (ETCD, ZOOKEEPER)

COLD_START, IDLE, FAILOVER, SILENT = "cold-start", "idle", "failover", "leader-silent"
LEADER, SPREAD = ("leader",), ("spread",)

# Which servers a workload gets.
LOADED = "loaded"  # the warm ones; the turns of all such workloads are interleaved
RESTED = "rested"  # the same, afterwards
OWN = "own"        # new ones for the workload
FRESH = "fresh"    # new ones for each turn, without a warm-up


@dataclasses.dataclass(frozen=True)
class Workload:
    name: str
    arguments: str = ""
    placements: tuple[str, ...] = (*SPREAD, *LEADER)  # of a peer's clients
    program: str = ""       # what the load programs call it, if not by its name
    servers: str = LOADED
    together: bool = False  # it mostly waits, so all services take their turn at once
    limit_s: float = 30     # a longer turn has failed
    distant: bool = False   # the arguments are those of coordctl and etcdctl, which run far from the servers
    steady: bool = False    # it needs KEYS, and the bytes that reach the disk are counted
    by_thread: bool = False  # the CPU time of the servers' busiest thread is measured too

    @property
    def command(self) -> list[str]:
        return [*self.arguments.split(), self.program or self.name]

    @property
    def reads_or_writes(self) -> bool:
        return self.name.startswith(("write-", "read-", "stale-read-"))


_TIMED = "--seconds 0.5"
KEYS = Workload("write-keys", limit_s=120)


def _flows(kind: str, count: int) -> list[Workload]:
    return [Workload(f"{kind}-latency", f"--details --count {count}", LEADER),
            Workload(f"{kind}-throughput-1000", f"--details {_TIMED}"),
            Workload(f"{kind}-throughput-100x1", _TIMED, by_thread=True),
            Workload(f"{kind}-throughput-1000x1", "--seconds 0.8 --clients 1000 --inflight 1000",
                     program=f"{kind}-throughput")]


WORKLOADS = {w.name: w for w in [
    *_flows("write", 150), *_flows("read", 1000), *_flows("stale-read", 1000),
    Workload("write-beside-readers", _TIMED),
    Workload("mixed-throughput", _TIMED, LEADER),
    Workload("read-after-pause", "--count 11", LEADER),
    Workload("stale-read-after-pause", "--count 11", LEADER),
    Workload("cached-read", "--count 300"),
    Workload("lock-cycle", "--details --count 80", LEADER),
    Workload("lock-cycle-unwaited", "--count 80", LEADER),
    Workload("lock-contended", _TIMED),
    Workload("watch-fanout", "--count 15"),
    Workload("lock-orders", "--seconds 0.8"),
    Workload("watch-value", "--count 11"),
    Workload("command-get", "get /bench/k000000", LEADER, distant=True),
    Workload("command-lock", "lock /bench/command -- true", LEADER, distant=True),
    Workload("election", "--count 11"),
    Workload("election-close", "--count 11"),
    Workload(IDLE, "", LEADER, servers=RESTED, together=True),
    Workload("holder-killed", "--count 1", LEADER, servers=RESTED, together=True),
    Workload("holder-witnessed", "--count 1 --witness", program="holder-killed"),
    Workload("sessions-cpu", "--seconds 4", LEADER, "sessions-2000conns", RESTED, limit_s=60),
    *(Workload(f"write-steady-{rate}", "--seconds 60", LEADER, servers=RESTED, limit_s=80, steady=True)
      for rate in (10, 3000, 10000)),
    Workload(COLD_START, "", SPREAD, servers=FRESH),
    Workload("sessions-2000conns", "--seconds 0.1", SPREAD, servers=FRESH, limit_s=60),
    Workload("sessions-300conns", "--seconds 0.1 --count 300", SPREAD, "sessions-2000conns", FRESH, limit_s=60),
    Workload("rss-100k", "", SPREAD, servers=FRESH, limit_s=60),
    Workload(SILENT, "--count 1", ("follower",), servers=OWN, together=True),
    Workload("failover-idle", "--count 1 --seconds 0.3", SPREAD, servers=OWN),
    Workload(FAILOVER, "--count 1 --seconds 0.3", SPREAD, servers=OWN),
]}
