"""The clients of the drill: on each route to the cell, holders of locks, short commands and a watcher."""

import contextlib
import json
import pathlib
import select
import signal
import socket
import threading
import time
from collections.abc import Callable, Sequence

from support import balancers, cell, gateways, outside, release

LEASE_S = 12  # the default
PAUSE_S = 0.4  # between two commands
KNOCK_S, TURNED_AWAY_MAX = 0.05, 8
OLD_HOLDERS_MAX = 5  # holders of the last release on a route
# Linux shares the processors among Unix sessions first. In its own session, a balancer or gateway does not wait behind the clients.
OWN_MACHINE = ["setsid"]


class Route(contextlib.ExitStack):
    """Its threads run until it is closed. They put whatever goes wrong into `failures`."""

    def __init__(self, name: str) -> None:
        super().__init__()
        self.name, self.rounds, self.over = name, 0, threading.Event()
        self.failures: list[str] = []
        self.threads: list[threading.Thread] = []
        self.running: list[cell.Running] = []

    def repeat(self, step: Callable[[], None], pause_s: float = 0) -> None:
        def run() -> None:
            try:
                while not self.over.wait(pause_s):
                    step()
            except Exception as failure:
                self.failures.append(repr(failure))
        self.threads.append(threading.Thread(target=run, daemon=True))
        self.threads[-1].start()

    def begin(self) -> None:
        self.write("0")
        self.watch()
        self.repeat(self.one_round)

    def one_round(self) -> None:
        value = str(self.rounds + 1)
        self.write(value)
        self.read(value)
        self.rounds += 1

    def problems(self) -> list[str]:
        return self.failures + [f"{' '.join(r.process.args[4:])} ended with {r.process.returncode}: {r.complained()}"
                                for r in self.running if r.process.poll() is not None]

    def stop(self) -> None:
        self.over.set()
        for thread in self.threads:
            thread.join()

    def hold(self, number: int) -> None:
        raise NotImplementedError

    def write(self, value: str) -> None:
        raise NotImplementedError

    def read(self, value: str) -> None:
        raise NotImplementedError

    def watch(self) -> None:
        raise NotImplementedError

    def has_watched(self, rounds: int) -> bool:
        raise NotImplementedError


class Commands(Route):
    """coordctl. Some holders are of the last release, as during a real upgrade."""

    def __init__(self, name: str, environment: Callable[[], dict[str, str]]) -> None:
        super().__init__(name)
        self.environment = environment
        self.callback(self.stop)

    def start(self, *command: str) -> cell.Running:
        self.running.append(self.enter_context(cell.Running(command, env=self.environment())))
        return self.running[-1]

    def hold(self, number: int) -> None:
        program = release.LAST.coordctl if number < OLD_HOLDERS_MAX else cell.COORDCTL
        self.start(program, "lock", f"/held/{self.name}/{number}", "--", "sleep", "infinity")

    def ok(self, *words: str) -> str:
        done = cell.run([cell.COORDCTL, *words], env=self.environment())
        assert done.returncode == 0, f"{' '.join(words)} exits with {done.returncode}: {done.stderr}"
        self.over.wait(PAUSE_S)
        return str(done.stdout)

    def write(self, value: str) -> None:
        self.ok("put", "--parents", f"/count/{self.name}", value)
        self.ok("lock", "--try", f"/passing/{self.name}", "--", "true")

    def read(self, value: str) -> None:
        assert self.ok("get", f"/count/{self.name}").strip() == value
        assert self.name in self.ok("ls", "-R", "/count")

    def watch(self) -> None:
        self.watcher = self.start(cell.COORDCTL, "watch", "--value", "--json", f"/count/{self.name}")
        self.watcher.line()

    def has_watched(self, rounds: int) -> bool:
        events = [json.loads(line) for line in self.watcher.lines()]
        values = [int(event["content"]) for event in events if "content" in event]
        assert values == list(range(len(values))), f"{self.name}: the watcher has missed a write: {events}"
        return len(values) > rounds


class Balanced(Commands):
    """Behind a balancer of docs/operate/balancers.md. Packets to the members are dropped."""

    def __init__(self, program: str, folder: pathlib.Path, environment: Callable[[], dict[str, str]]) -> None:
        super().__init__(program, lambda: {**environment(), **outside.only(self.port, self.hole)})
        self.folder, self.port, self.hole = folder, cell.free_ports(1), self.enter_context(outside.black_hole())
        self.balancer: cell.Running | None = None
        self.turned_away = 0  # connections in a row

    def begin(self) -> None:
        super().begin()
        self.repeat(self.knock, KNOCK_S)

    def knock(self) -> None:
        """A balancer that has given up all servers closes a connection at once. Clients notice that only if it lasts."""
        with socket.create_connection(("127.0.0.1", self.port)) as link:
            self.turned_away = self.turned_away + 1 if select.select([link], [], [], KNOCK_S)[0] else 0
        if self.turned_away == TURNED_AWAY_MAX:
            self.failures.append(f"{self.name} turns every new connection away")

    def balance(self, ports: Sequence[int]) -> None:
        """Starts or reloads it. A server's metrics are at its next port."""
        servers = [f"127.0.0.1:{port}" + f" port {port + 1}" * (self.name == "haproxy") for port in ports]
        command = OWN_MACHINE + balancers.command(self.name, str(self.folder), f"127.0.0.1:{self.port}", servers, reloads=True)
        if self.balancer and self.name == "nginx":
            self.balancer.signal(signal.SIGHUP)
            return
        self.balancer = self.enter_context(cell.Running(command + (["-sf", str(self.balancer.process.pid)] if self.balancer else [])))
        self.callback(self.balancer.wait)
        self.callback(self.balancer.process.terminate)
        cell.until(lambda: balancers.listens("127.0.0.1", self.port), 10, f"{self.name} listens")


class Gateway(Route):
    """HTTP clients of one `coordctl gateway`."""

    def __init__(self, environment: dict[str, str]) -> None:
        super().__init__("gateway")
        self.http, self.watched = gateways.Client(cell.free_ports(1)), -1
        self.running.append(self.enter_context(cell.Running(
            [*OWN_MACHINE, cell.COORDCTL, "gateway", "--no-token", "--listen", f"127.0.0.1:{self.http.port}"], env=environment)))
        self.callback(self.stop)
        self.running[0].line()

    def hold(self, number: int) -> None:
        claim = self.http.reach(self.http.ask("POST", "/v1/locks", {"path": f"/held/gateway/{number}"}), "held")

        def renew() -> None:
            nonlocal claim
            until, claim = claim.until, self.http.renew(claim, "?seen=held")
            assert claim["state"] == "held" and time.monotonic() < until, f"holder {number} had to stop: {claim}"
        self.repeat(renew)

    def write(self, value: str) -> None:
        assert self.http.ask("PUT", "/v1/nodes/count/gateway", value.encode()).status in (200, 201, 204)

    def read(self, value: str) -> None:
        assert self.http.ask("GET", "/v1/nodes/count/gateway").expect(200).body.decode() == value
        self.over.wait(PAUSE_S)

    def watch(self) -> None:
        tag = '"0"'

        def wait() -> None:
            nonlocal tag
            answer = self.http.ask("GET", "/v1/nodes/count/gateway?wait_ms=1000", If_None_Match=tag)
            if answer.status != 304:
                assert int(answer.expect(200).body) > self.watched
                tag, self.watched = answer.tag, int(answer.body)
        self.repeat(wait)

    def has_watched(self, rounds: int) -> bool:
        return self.watched >= rounds
