"""The services: five servers each, started fresh, loaded, and ended."""

import contextlib
import json
import os
import pathlib
import shlex
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable

import distance
import health
import installed
import tls
from machine import STOP_S, await_ends, cpu_s, disk_bytes, no_wait, pids_in, rss_kib, run, threads_cpu_ns
from workloads import (BYZANTINE, CELLS, COLD_START, ETCD_TLS, IDLE, KEYS, OURS_TLS, RELAYED, RELEASE,
                       Workload)

HERE = os.path.dirname(os.path.abspath(__file__))
CLUSTER = os.path.join(os.path.dirname(HERE), "peers", "cluster")
HOST = "127.0.0.1"
# The same address in a form for which Coord uses no UNIX socket: the others have only TCP.
TCP_HOST = f"[::ffff:{HOST}]"
MEMBERS = 5
READY_S = 60
LOAD_S = 300     # for one workload
RESUME_S = 15    # until paused servers serve again
SETTLE_S = 10    # until the checkpoints of new keys are on disk, which would count as the next writes' bytes
REST_S = 2.5     # until servers count as idle
IDLE_S = 2       # how long they are then watched: one tick of ZooKeeper
STARTED_S = 0.5  # until the memory of new servers is read
POLL_S = 0.005
WARMUP_S = 5
RELAY = "coord-zookeeper"
CELL = "0123456789abcdef0123456789abcdef"


def wait_for(condition: Callable[[], object], what: str) -> None:
    until = time.monotonic() + RESUME_S
    while not condition():
        if time.monotonic() > until:
            raise RuntimeError(f"not within {RESUME_S} s: {what}")
        time.sleep(POLL_S)


class Service:
    """A folder of five servers, each with N.pid; and the program that loads them."""

    def __init__(self, name, options, folder):
        self.name, self.options, self.folder = name, options, folder
        self.common = ["--medium", options.medium]
        self.start_us = 0  # how long it took until all served
        self.paused = False
        self.has_keys = False  # those of the steady workloads

    def load(self, workload: Workload, placement: str, turn: int) -> dict:
        if workload.name == COLD_START:
            time.sleep(STARTED_S)
            return {"p50_us": self.start_us,
                    "server_rss_kib": sum(map(rss_kib, pids_in(self.folder)))}
        if workload.name == IDLE:
            time.sleep(REST_S)
            began, before = time.monotonic(), cpu_s(self.folder)
            time.sleep(IDLE_S)
            return {"server_cpu_pct": 100 * (cpu_s(self.folder) - before) / (time.monotonic() - began)}
        if workload.distant:
            return distance.measure([*self.tool(), *workload.arguments.split()])
        if workload.by_thread:
            before = threads_cpu_ns(self.folder)
            line = self._generate(workload, placement, turn)
            spent = {thread: ns - before.get(thread, 0) for thread, ns in threads_cpu_ns(self.folder).items()}
            busiest = max(ns for thread, ns in spent.items() if "Compiler" not in thread)  # a JVM's compilers serve no request
            # The turn also has untimed load, so only the thread's share is taken from it.
            return line | {"busiest_thread_us": busiest / sum(spent.values()) * 1e6 * line["server_cpu_s"] / max(line["ops"], 1)}
        if not workload.steady:
            return self._generate(workload, placement, turn)
        if not self.has_keys:
            self._generate(KEYS, placement, turn)
            self.has_keys = True
            time.sleep(SETTLE_S)
        written = disk_bytes(self.folder)
        line = self._generate(workload, placement, turn)
        return line | {"disk_bytes_per_op": (disk_bytes(self.folder) - written) // max(line["ops"], 1)}

    def _generate(self, workload: Workload, placement: str, turn: int) -> dict:
        return json.loads(run([*self.program(workload), *self.common, "--rep", str(turn),
                               "--warmup", "0", "--restart", self.restart(),
                               *self.placement(placement), *workload.command], workload.limit_s))

    def warm_up(self, seconds=WARMUP_S):
        """It also makes the keys."""
        run([*self.program(), *self.common, "--warmup", str(seconds), "warmup"],
            seconds + 2 * RESUME_S)

    def signal(self, number):
        for pid in pids_in(self.folder):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def pause(self):
        """They keep what they have, and leave the machine to others."""
        self.signal(signal.SIGSTOP)
        self.paused = True

    def resume(self):
        self.signal(signal.SIGCONT)
        self.paused = False

    def stop(self):
        """Their data is thrown away, and etcd's orderly end takes seconds."""
        if os.path.isdir(self.folder):
            pids = list(pids_in(self.folder))
            self.signal(signal.SIGKILL)
            await_ends(pids)
            shutil.rmtree(self.folder, ignore_errors=True)


class Coord(Service):
    def __init__(self, name, options, folder, generator="", members=MEMBERS):
        super().__init__(name, options, folder)
        self.generator = generator or self._binary("coord-bench")
        first = options.port + MEMBERS * CELLS.index(name)
        self.ports = range(first, first + members)
        self.endpoints = ",".join(f"{TCP_HOST}:{port}" for port in self.ports)
        self.user = ""  # the folder of the client's certificate
        self.again = os.path.join(folder, "start-member")
        self.children = []

    def _binary(self, name):
        return os.path.join(self.options.release_bin if self.name == RELEASE else self.options.bin, name)

    def _serve(self, number):
        return [self._binary("coordd"), "serve", "--dir", f"{self.folder}/{number}",
                *(["--tls", "require"] if self.user else []), *(["--first-admin", "bench"] if self.name == OURS_TLS else [])]

    def _prepare(self):
        members = ",".join(f"{i + 1}={TCP_HOST}:{port}" for i, port in enumerate(self.ports))
        kind = ["--byzantine"] if self.name == BYZANTINE else []
        os.makedirs(self.folder)
        for i in range(1, len(self.ports) + 1):
            run([self._binary("coordd"), "init", "--dir", f"{self.folder}/{i}", "--id", str(i),
                 "--cell", CELL, "--members", members, *kind, *no_wait(self._binary("coordd"))], READY_S)
        if self.name in (OURS_TLS, BYZANTINE):
            self.user = tls.for_coord(self._binary("coordctl"), f"{self.folder}/certs",
                                      [f"{self.folder}/{i + 1}" for i in range(len(self.ports))], *kind)
        program, folder = shlex.quote(self._binary("coordd")), shlex.quote(self.folder)
        with open(self.again, "w", encoding="utf-8") as file:
            file.write(f"cd {folder} || exit 1\n"
                       f"setsid {program} serve --dir {folder}/$1 </dev/null >>$1.log 2>&1 &\n"
                       "echo $! >$1.pid\n")

    def _spawn(self, number):
        with open(f"{self.folder}/{number}.log", "ab") as log:
            child = subprocess.Popen(self._serve(number), cwd=self.folder, stdout=log, stderr=log,
                                     stdin=subprocess.DEVNULL, start_new_session=True)
        self.children.append(child)
        with open(f"{self.folder}/{number}.pid", "w", encoding="ascii") as file:
            file.write(f"{child.pid}\n")

    def start(self):
        self._prepare()
        context = tls.client(self.user) if self.user else None
        began = time.monotonic()
        for number in range(1, len(self.ports) + 1):
            self._spawn(number)
        waiting = [] if self.name == BYZANTINE else list(self.ports)  # its warm-up waits for it
        while waiting:
            waiting = [port for port in waiting if not health.serves(HOST, port, context)]
            if waiting and time.monotonic() - began > READY_S:
                raise RuntimeError(f"servers at {waiting} do not serve after {READY_S} s")
            if waiting:
                time.sleep(POLL_S)
        self.start_us = int((time.monotonic() - began) * 1e6)

    def _client(self, program: str) -> list[str]:
        return ["env", f"COORD_TLS={self.user}", program, "--endpoints", self.endpoints]

    def _ctl(self, *arguments: str) -> str:
        return run([*self._client(self._binary("coordctl")), *arguments], RESUME_S)

    def _leader(self) -> int:
        for member in json.loads(self._ctl("status", "-o", "json"))["members"]:
            if member["role"] == "leader":
                return member["id"]
        raise RuntimeError("the cell has no leader")

    def save(self) -> int:
        """Has a single server write a checkpoint. Returns the CPU time of all its checkpoints, in microseconds."""
        run([*self._client(self._binary("coordctl")), "backup", f"{self.folder}/backup"], LOAD_S)
        os.unlink(f"{self.folder}/backup")
        time.sleep(REST_S)  # it moves the WAL afterwards
        threads = pathlib.Path(f"/proc/{self.children[0].pid}/task").iterdir()
        saver, = (thread for thread in threads if (thread / "comm").read_text() == "coordd-save\n")
        return int((saver / "schedstat").read_text().split()[0]) // 1000

    def tool(self) -> list[str]:
        """coordctl is told only of the followers."""
        followers = self.endpoints.split(",")
        del followers[self._leader() - 1]
        return [self._binary("coordctl"), "--endpoints", ",".join(followers)]

    def resume(self):
        """A pause outlasts the leader's lease. The election is over when a write succeeds."""
        super().resume()
        self._ctl("put", "/resumed", "x")

    def program(self, _workload=None):
        return self._client(self.generator)

    def restart(self):
        return f"sh {shlex.quote(self.again)} {{id}}"

    def placement(self, _placement):
        """The library finds the leader: there is no choice."""
        return []

    def stop(self):
        super().stop()
        for child in self.children:
            child.wait(STOP_S)


class Relayed(Coord):
    """A cell and five relays of ZooKeeper's protocol, which are its processes 6 to 10."""

    @property
    def relay_ports(self) -> list[int]:
        return [port + MEMBERS for port in self.ports]

    def _serve(self, number: int) -> list[str]:
        if number <= MEMBERS:
            return super()._serve(number)
        return [self._binary(RELAY), "serve", "--endpoints", self.endpoints,
                "--listen", f"{HOST}:{self.relay_ports[number - MEMBERS - 1]}"]

    def start(self) -> None:
        super().start()
        run([self._binary(RELAY), "init", "/zk", "--endpoints", self.endpoints], READY_S)
        for number in range(MEMBERS + 1, 2 * MEMBERS + 1):
            self._spawn(number)
        self.resume()

    @staticmethod
    def _relays(port: int) -> bool:
        with contextlib.suppress(OSError), socket.create_connection((HOST, port), RESUME_S) as s:
            s.sendall(b"srvr")
            return b"Mode: " in s.makefile("rb").read()
        return False

    def resume(self) -> None:
        super().resume()
        wait_for(lambda: all(map(self._relays, self.relay_ports)), "all relays serve")

    def program(self, workload: Workload | None = None) -> list[str]:
        return [os.path.join(self.options.peers_bin, "zookeeper-load"), "--pids", self.folder,
                "--endpoints", ",".join(f"{HOST}:{port}" for port in self.relay_ports),
                "--cell-leader", str(self._leader()), *(["--has-keys"] if workload else [])]


class Peer(Service):
    def _loader(self, workload):
        """etcd's Go client takes CPU time from the servers; etcd-frames has no TLS or recipes."""
        frames = self.name == "etcd" and workload is not None and workload.reads_or_writes
        name = "etcd-frames" if frames else self.name.partition("-")[0] + "-load"
        return [os.path.join(self.options.peers_bin, name),
                *(["--has-keys"] if workload and name != "etcd-load" else [])]

    def _cluster(self, verb):
        return run([CLUSTER, self.name, verb, self.folder], READY_S + STOP_S)

    def start(self):
        self.start_us = int(self._cluster("start"))

    @property
    def endpoints(self) -> str:
        with open(os.path.join(self.folder, "endpoints"), encoding="ascii") as file:
            return file.read().strip()

    @property
    def certificates(self) -> str:
        """The folder of the client's certificate, or "" without TLS."""
        return f"{self.folder}/tls" if self.name == ETCD_TLS else ""

    def leader_endpoint(self) -> str:
        """Returns the endpoint of the server that leads etcd or ZooKeeper."""
        return self._cluster("leader").strip()

    def tool(self) -> list[str]:
        """etcdctl is told only of the leader."""
        return [installed.etcd("etcdctl"), "--endpoints", self.leader_endpoint()]

    def program(self, workload=None):
        secure = ["env", f"ETCD_LOAD_TLS={self.certificates}"] if self.certificates else []
        return [*secure, *self._loader(workload), "--endpoints", self.endpoints, "--pids", self.folder]

    def placement(self, placement):
        return ["--placement", placement]

    def restart(self):
        return shlex.join([CLUSTER, self.name, "again", self.folder]) + " {id}"


def generator_of(name: str, top: str) -> str:
    return os.path.join(top, "release-bench" if name == RELEASE else "coord-bench")


def service(name, options, top):
    folder = os.path.join(top, f"{name}-servers")
    if name not in CELLS:
        return Peer(name, options, folder)
    return (Relayed if name == RELAYED else Coord)(name, options, folder, generator_of(name, top))
