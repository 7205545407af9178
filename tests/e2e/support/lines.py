"""A cell whose servers each have a line of limited bandwidth, and a fleet that follows a large value.

The caller needs a network namespace of its own. It is the router, and the clients run in it. Each server and each fleet has
its own Unix session, because the scheduler shares the processors among sessions."""

import contextlib
import dataclasses
import os
import re
import subprocess
import time
import urllib.request
from collections.abc import Callable, Sequence

from support import cell, secure

HOLDERS = os.path.join(cell.HELPERS, "watching-holders")
VALUE_BYTES = 250000
METRICS_PORT = 7480
LAPSE_S = 5  # a lock can still lapse so long after the last holder has the value, unless that was quick


def sh(line: str, prefix: Sequence[str] = ()) -> None:
    subprocess.run([*prefix, "sh", "-ec", f"PATH=$PATH:/usr/sbin; {line}"], check=True)


def shape(device: str, mbit: float, prefix: Sequence[str] = ()) -> None:
    """Limits what leaves through the device. Its queue holds 50 ms."""
    sh(f"tc qdisc replace dev {device} root tbf rate {mbit}mbit burst 16kb latency 50ms", prefix)


def place(number: int, stack: contextlib.ExitStack) -> dict:
    """Returns the `host` of a new namespace, and the words before a command that runs there as `server`."""
    keeper = stack.enter_context(cell.Running(["unshare", "--net", "sh", "-c", "echo; exec sleep infinity"]))
    keeper.line()
    enter, net = ["nsenter", f"--net=/proc/{keeper.process.pid}/ns/net"], f"10.27.{number}"
    sh(
        f"""echo 1 >/proc/sys/net/ipv4/ip_forward; ip link add v{number} up type veth peer eth0 netns {keeper.process.pid}
           ip address add {net}.1/24 dev v{number}"""
    )
    stack.callback(sh, f"ip link delete v{number}")
    sh(
        f"""ip address add {net}.2/24 dev eth0; ip link set eth0 up gso_max_segs 2; ip link set lo up
           ip route add default via {net}.1 congctl cubic || ip route add default via {net}.1""",
        enter,
    )
    return {"host": f"{net}.2", "server": enter}


def sent_bytes(places: Sequence[dict]) -> int:
    """Returns what has left these namespaces."""
    tables = (
        cell.run([*where["server"], "cat", "/proc/net/dev"]).stdout for where in {w["host"]: w for w in places}.values()
    )
    rows = (line.split(":") for table in tables for line in table.splitlines()[2:])
    return sum(int(numbers.split()[8]) for name, numbers in rows if name.strip() != "lo")


class PlacedCell(cell.Cell):
    """One server at each of `places`. Several may share one."""

    def __init__(self, places: Sequence[dict], tls: bool = False) -> None:
        super().__init__(len(places), options=secure.REQUIRE if tls else secure.OFF)
        self.places = places
        self.certs = secure.Certs(self.top, ",".join(str(s.id) for s in self.servers)) if tls else None
        for server, where in zip(self.servers, places):
            server.address = f"{where['host']}:{server.port}"
        self.endpoints = ",".join(s.address for s in self.servers)
        self.members = ",".join(f"{s.id}={s.address}" for s in self.servers)

    def init(self) -> None:
        super().init()
        if self.certs is not None:
            for server in self.servers:
                self.certs.install(server.id, server.directory)

    def metrics_at(self, server: cell.Server) -> str:
        return f"{self.places[server.id - 1]['host']}:{METRICS_PORT + server.id}"

    def start(self) -> None:
        for server, where in zip(self.servers, self.places):
            if not server.is_running():
                server._launch(
                    [
                        "setsid",
                        *where["server"],
                        self.program,
                        "serve",
                        "--dir",
                        server.directory,
                        *self.options,
                        "--metrics-listen",
                        self.metrics_at(server),
                    ]
                )
        self.wait_ready()

    def environment(self) -> dict[str, str]:
        return {**super().environment(), **({"COORD_TLS": str(self.certs.dir / "member-1")} if self.certs else {})}

    def metric(self, server: cell.Server, name: str) -> int:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            f"http://{self.metrics_at(server)}/metrics", timeout=cell.deadline(10)
        ) as page:
            return int(re.findall(rf"^{name}(?:{{.*}})? (\d+)", page.read().decode(), re.MULTILINE)[0])

    def terms(self) -> int:
        return sum(server.said().count("role=leader") for server in self.servers)


class Holders(cell.Running):
    """The clients of tests/bench/watching_holders.c."""

    def __init__(
        self,
        own: cell.Cell,
        count: int,
        way: str = "value",
        name: str = "job",
        *,
        prefix: Sequence[str] = (),
        **environment: str,
    ) -> None:
        super().__init__(
            ["setsid", *prefix, HOLDERS, name, str(count), str(VALUE_BYTES), way],
            env={**own.environment(), **environment},
        )
        self.count = count

    def counts(self) -> tuple[int, int]:
        """Returns how many have the large value, and how many locks have lapsed."""
        self.line(0, 60)
        values, lapses = self.lines()[-1].split()
        return int(values), int(lapses)


@dataclasses.dataclass
class Outcome:
    values: int
    seconds: float
    times_the_bytes: float
    lapses: int
    elections: int
    leader_bytes: int


def change(own: PlacedCell, holders: Holders, seconds: float, meanwhile: Callable[[], None] = lambda: None) -> Outcome:
    """Writes the large value, and waits at most `seconds` until all have it."""
    holders.counts()
    leader = [own.places[own.leader().id - 1]]
    terms, leader_before, before, began = own.terms(), sent_bytes(leader), sent_bytes(own.places), time.monotonic()
    own.ctl("put", "/config", input="x" * VALUE_BYTES)
    meanwhile()
    while holders.counts()[0] < holders.count and time.monotonic() - began < seconds:
        time.sleep(0.02)
    took, values, carried = time.monotonic() - began, holders.counts()[0], sent_bytes(own.places) - before
    leader_bytes = sent_bytes(leader) - leader_before
    time.sleep(LAPSE_S if took > 3 else 0)
    return Outcome(
        values, took, carried / holders.count / VALUE_BYTES, holders.counts()[1], own.terms() - terms, leader_bytes
    )
