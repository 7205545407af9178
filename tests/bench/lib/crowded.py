"""A cell that is filled along one dimension, and the events that are played on it."""

import contextlib
import dataclasses
import os
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../e2e/support"))
from support import cell, secure

CROWD = os.path.join(cell.HELPERS, "crowd")
PATIENCE_S = 120
LOGGED_S = 1.2  # a server logs its longest round once a second
LOG_SLOTS = 200
OPTIONS = ("--slow-round-ms", "1", "--reserve-mib", "0")
SHORT_LOG = ("--checkpoint-slots", str(LOG_SLOTS), "--log-keep-slots", "30")
USUAL_EVENTS = ("write-list", "changed-list", "snapshot", "killed-leader", "force", "mass-expiry")
TREE_EVENTS = ("first-quota", "mass-delete")


@dataclasses.dataclass(frozen=True)
class Dimension:
    name: str
    kind: str  # of crowd.c
    connections: int
    sessions: int
    each: int
    lease_s: int = 12
    as_team: bool = False  # with TLS; else as an operator, whom no list and no quota limits
    value_bytes: int = 100  # of the node that is written beside it
    events: tuple[str, ...] = USUAL_EVENTS  # after the fill

    @property
    def count(self) -> int:
        return self.sessions * self.each


@dataclasses.dataclass
class Outcome:
    """Of one event. A round's CPU time is its own work; its elapsed time includes the waits for a
    processor."""
    elections: int = 0  # beyond those that the event causes
    leader_cpu_ms: int = 0
    leader_ms: int = 0
    follower_cpu_ms: int = 0
    seconds: float = 0
    probe_s: float = 0  # the slowest write of a new client; only in a Byzantine cell
    lost: int = 0  # sessions that expired or were not served
    jeopardy: int = 0  # times that a session's lease ran out at its client


def count_rounds(outcome: Outcome, before: str, during: str) -> None:
    """Adds one server's log. A round counts as the leader's if the server led since the line
    before it."""
    roles = re.findall(r" role role=(\w+)", before.rpartition(" info started ")[2])
    leads = led = roles[-1:] == ["leader"]
    for line in during.splitlines():
        if role := re.search(r" role role=(\w+)", line):
            leads = role[1] == "leader"
            led |= leads
        elif " info started " in line:
            leads = led = False  # a killed leader returns as a follower, and catches up
        elif slow := re.search(r" slow-round ms=(\d+) cpu_ms=(\d+)", line):
            if led:
                outcome.leader_ms = max(outcome.leader_ms, int(slow[1]))
                outcome.leader_cpu_ms = max(outcome.leader_cpu_ms, int(slow[2]))
            else:
                outcome.follower_cpu_ms = max(outcome.follower_cpu_ms, int(slow[2]))
            led = leads
        outcome.elections += " info serving " in line


class Crowded(contextlib.ExitStack):
    """Beside the crowd, one client caches a node and another holds a lock."""

    def __init__(self, dimension: Dimension, members: int = 5, options: tuple[str, ...] = ()):
        super().__init__()
        self.dimension = dimension
        self.cell = self.new_cell(members)
        # With a short log, no single checkpoint would see a mass delete.
        self.cell.options += OPTIONS + (() if "mass-delete" in dimension.events else SHORT_LOG) + options
        self.asked = 0
        self.crowd: cell.Running | None = None

    def new_cell(self, members: int) -> cell.Cell:
        return secure.Secured(members) if self.dimension.as_team else cell.Cell(members)

    def __enter__(self) -> "Crowded":
        with contextlib.ExitStack() as stack:
            stack.enter_context(self.cell)
            for path in ("/crowd/value", "/crowd/lock", "/crowd/all", "/crowd/secret"):
                self.ok("put", "--parents", path, "")
            self.ok("acl", "set", "/", "known=write")
            self.ok("acl", "set", "/crowd/secret", "known=none")
            stack.enter_context(self._start(Dimension("", "copies", 1, 1, 1))).line(seconds=30)
            # It reconnects among the crowd, so the rule for the crowd's lease holds for it too.
            lease = f"{max(12, self.dimension.lease_s)}s"
            self.bystander = stack.enter_context(self.cell.begin("lock", "--ttl", lease, "/bystander"))
            self.bystander.line()
            self.push(stack.pop_all())
        return self

    def _start(self, d: Dimension) -> cell.Running:
        environment = self.cell.environment()
        if d.as_team:
            environment["COORD_TLS"] = str(self.cell.certs.user("team"))  # type: ignore[attr-defined]  # a team has a cell with TLS
        numbers = (d.connections, d.sessions, d.each, 1000 * d.lease_s)
        return cell.Running([CROWD, d.kind, *map(str, numbers)], env=environment,
                            stdin=subprocess.PIPE)

    def ok(self, *arguments: str) -> str:
        return str(self.cell.ok("--deadline", f"{PATIENCE_S}s", *arguments, seconds=PATIENCE_S))

    def ask(self) -> tuple[int, int]:
        """Every session of the crowd reads once. Returns how many were not served, and how many
        were in jeopardy since the last call."""
        if self.crowd is None:
            return 0, 0
        self.asked += 1
        self.crowd.process.stdin.write(b"\n")
        self.crowd.process.stdin.flush()
        served, jeopardy = map(int, self.crowd.line(self.asked, PATIENCE_S).split())
        return self.dimension.sessions - served, jeopardy

    def play(self, event: "Event") -> Outcome:
        before = [server.said() for server in self.cell.servers]
        began = time.monotonic()
        outcome = Outcome(elections=-event.elections)
        getattr(self, event.play.__name__)()
        outcome.lost, outcome.jeopardy = self.ask()
        outcome.lost += self.bystander.process.poll() is not None
        outcome.seconds = time.monotonic() - began
        self.cell.start()
        self.cell.wait_agree(PATIENCE_S)
        time.sleep(LOGGED_S)
        for server, said in zip(self.cell.servers, before):
            count_rounds(outcome, said, server.said()[len(said):])
        return outcome

    # ---- the events ----

    def fill(self) -> None:
        self.crowd = self.enter_context(self._start(self.dimension))
        self.crowd.line(seconds=PATIENCE_S)

    def write_and_list(self) -> None:
        for turn in range(20):
            self.ok("put", "/crowd/secret", str(turn))
        for letter in "xyz":
            self.ok("put", "/crowd/value", letter * self.dimension.value_bytes)
        for listing in (("ls", "-l", "/crowd/all"), ("locks",), ("session", "ls"), ("acl", "ls")):
            self.ok(*listing)

    def change_list(self) -> None:
        self.ok("acl", "set", "/", "known=write", "other=read")
        self.ok("acl", "set", "/crowd/secret", "known=read")

    def checkpoint(self) -> None:
        """A backup begins with one."""
        self.ok("backup", os.path.join(self.cell.top, "backup.db"))

    def send_snapshot(self) -> None:
        cell.until(self.returns_by_snapshot, PATIENCE_S, "a follower needs a snapshot")

    def returns_by_snapshot(self) -> bool:
        """False if the follower caught up from the log: the leader cuts it only after a checkpoint."""
        away = self.cell.followers()[0]
        away.kill()
        said = len(away.said())
        self.cell.write("/filler", 3 * LOG_SLOTS)
        self.checkpoint()
        self.cell.start()
        self.cell.wait_agree(PATIENCE_S)
        return "took the state of another member" in away.said()[said:]

    def kill_leader(self) -> None:
        self.cell.leader(PATIENCE_S).kill()
        self.ok("put", "/crowd/value", "")

    def force(self) -> None:
        with contextlib.ExitStack() as stack:
            if self.dimension.kind not in ("waiters", "holders", "kept"):
                stack.enter_context(self.cell.begin("lock", "/crowd/lock")).line(seconds=PATIENCE_S)
            self.ok("unlock", "--force", "/crowd/lock")

    def expire(self) -> None:
        """The new leader starts all leases at once, so they all end at once."""
        before = self.sessions()
        self.crowd.process.kill()
        self.crowd = None
        time.sleep(LOGGED_S)  # the leader sees the connections end
        self.kill_leader()
        cell.until(lambda: self.sessions() <= before - self.dimension.sessions, PATIENCE_S,
                   "the crowd's sessions have expired")

    def set_quota(self) -> None:
        """A new quota needs the usage of the whole tree."""
        self.ok("quota", "set", "/", f"nodes={2 * self.dimension.count + 1000}")

    def delete_all(self) -> None:
        """One checkpoint has all nodes, and the next one all deletes. The large writes make the
        allocator merge what was freed."""
        self.checkpoint()
        self.ok("rm", "-r", "/crowd/all")
        self.checkpoint()
        for letter in "xyz":
            self.ok("put", "/crowd/value", letter * 5000)

    def sessions(self) -> int:
        members = self.cell.json("status")["members"]
        return max(m["sessions_count"] for m in members if m["role"] == "leader")


@dataclasses.dataclass(frozen=True)
class Event:
    name: str
    play: Callable[[Crowded], None]
    elections: int = 0


EVENTS = (Event("fill", Crowded.fill), Event("write-list", Crowded.write_and_list),
          Event("changed-list", Crowded.change_list), Event("snapshot", Crowded.send_snapshot),
          Event("killed-leader", Crowded.kill_leader, 1), Event("force", Crowded.force),
          Event("mass-expiry", Crowded.expire, 1), Event("first-quota", Crowded.set_quota),
          Event("mass-delete", Crowded.delete_all))


def play(dimension: Dimension, names: list[str], members: int = 5,
         options: tuple[str, ...] = (), kind: type[Crowded] = Crowded) -> Iterator[tuple[str, Outcome]]:
    """Fills a new cell, and plays those of the named events that suit it, in the order of EVENTS."""
    with kind(dimension, members, options) as crowded:
        for event in EVENTS:
            if event.name == "fill" or (event.name in names and event.name in dimension.events):
                yield event.name, crowded.play(event)
