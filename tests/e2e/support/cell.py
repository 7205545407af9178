"""Real servers for the end-to-end tests.

A Cell is five `coordd serve` processes in a fresh temporary directory on free
loopback ports. It knows their pids, kills by pid, and always cleans up.

COORD_BIN names the folder with coordd and coordctl (default build/test/bin; for benchmarks,
build/release/bin). The tests' own programs come from the same build, or, beside build/release, from
build/test.
"""

import atexit
import contextlib
import functools
import json
import os
import random
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable

from support import processes, runner

# Tests reach all of processes.py through this module.
CALL_S, PATIENCE = processes.CALL_S, processes.PATIENCE
Running = processes.Running
deadline, run, spawn, until = processes.deadline, processes.run, processes.spawn, processes.until
is_alive = processes.is_alive
processes_with = processes.processes_with
state_of = processes.state_of
stays = processes.stays
main = runner.main


def _plain(folder: str) -> str:
    """The folder, or a link to it if a shell or LD_PRELOAD would split its name."""
    if shlex.quote(folder) == folder:
        return folder
    top, owner = tempfile.mkdtemp(prefix="coord-link-"), os.getpid()
    atexit.register(lambda: shutil.rmtree(top) if os.getpid() == owner else None)
    os.chmod(top, 0o755)
    os.symlink(folder, top + "/to")
    return top + "/to"


E2E = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
ROOT = _plain(os.path.dirname(os.path.dirname(E2E)))
HERE = os.path.join(ROOT, "tests", "e2e", "support")
_RELEASE, _TEST = (os.path.join(ROOT, "build", preset, "bin") for preset in ("release", "test"))
_IS_BENCHMARK = os.path.dirname(os.path.abspath(sys.argv[0])).endswith("tests/bench")
BIN = os.path.abspath(os.environ.get("COORD_BIN", _RELEASE if _IS_BENCHMARK else _TEST))
BIN = os.path.join(_plain(os.path.dirname(BIN)), os.path.basename(BIN))
TEST_BIN = _TEST if os.path.realpath(BIN) == os.path.realpath(_RELEASE) else BIN
HELPERS = os.path.join(os.path.dirname(TEST_BIN), "tests")
BENCH = os.path.join(TEST_BIN, "coord-bench")
COORDD = os.path.join(BIN, "coordd")
COORDCTL = os.path.join(BIN, "coordctl")
WRITER = os.path.join(HELPERS, "writer")
POWERCUT = os.path.join(HELPERS, "coordd-powercut")
POWERCUT_APPLY = os.path.join(HELPERS, "powercut-apply")

PORTS = range(10000, 32000)
CELL_ID = "00112233445566778899aabbccddeeff"
READY_S = 20
REMOVED = 20  # exit status of a removed member
NO_LEADER = 69, 70  # of `coordctl status`: no server answers; none leads
LEVEL = 8  # the latest feature level
# Where a test is not about who leads, a busy machine shall not change it.
STEADY = ("--lease-ms", "5000")
WRITER_S = 300  # it is ended long before

SEED = int(os.environ.get("COORD_TEST_SEED", "1"))  # of every test that draws
FULL = os.environ.get("COORD_TEST_FULL") == "1"  # set by `tests/run all`
full_only = unittest.skipUnless(FULL, "runs in `tests/run all`, or with COORD_TEST_FULL=1")
IS_REPLAYED = False  # tests/system/compat/prepare sets it in its copy, which tests a later release against this one's manual


def not_replayed(test: Callable[..., None]) -> Callable[..., None]:
    """Marks a test that fails as soon as the product has more than its manual names."""
    return unittest.skipIf(IS_REPLAYED, "an old manual lacks what is new")(test)


def sized(small, full):
    """A size, count or duration: `full` in `tests/run all`, otherwise `small`."""
    return full if FULL else small


def measured(what: str, figure: float) -> None:
    """Logs a figure that depends on the machine's speed. No test judges it; tests/bench/delays has its target."""
    print(f"measured: {what}: {figure:g}")


@functools.cache
def no_wait(coordd: str) -> tuple[str, ...]:
    """The options with which a cell from this program's `init` serves at once. Some scripts run earlier releases."""
    return ("--no-wait",) if "--no-wait" in run([coordd, "help", "init"]).stdout else ()


def _is_free(port):
    with socket.socket() as s:
        # As the servers bind: a port in TIME_WAIT is free.
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            s.bind(("127.0.0.1", port))
        except OSError:
            return False
        return True


_reserved = []  # until this process ends


def reserve(ports):
    """Keeps other tests from choosing them before a server listens there: false if one of
    them has. A name in no file system, which ends with the process."""
    names = []
    for port in ports:
        name = socket.socket(socket.AF_UNIX)
        try:
            name.bind(f"\0coord-test-port-{port}")
        except OSError:
            for taken in names + [name]:
                taken.close()
            return False
        names.append(name)
    _reserved.extend(names)
    return True


def free_ports(count):
    """The first of `count` free ports in a row, which no other test gets."""
    starts = list(range(PORTS.start, PORTS.stop - count + 1, count))
    random.shuffle(starts)
    for start in starts:
        ports = range(start, start + count)
        if all(_is_free(port) for port in ports) and reserve(ports):
            return start
    raise AssertionError("no free ports")


class Server:
    """One member: its directory, and its process when it has one."""

    metrics: int  # the port, if the test has given it one
    listen: str | int  # the real address or port, if the test has put a proxy before it

    def __init__(self, number, port, directory):
        self.id = number
        self.port = port
        self.address = f"127.0.0.1:{port}"
        self.directory = directory
        self.log = directory + ".log"
        self.process = None
        self.environment = None
        self._log_start = None  # where the last start() began in the log

    def init(self, cell_id, members, name="test", *options, program=COORDD):
        done = run([program, "init", "--dir", self.directory, "--id", str(self.id), "--cell",
                    cell_id, "--name", name, "--members", members, *no_wait(program), *options])
        if done.returncode != 0:
            raise AssertionError("coordd init: " + done.stderr + done.stdout)

    def start(self, *arguments, program=COORDD):
        self._launch([program, "serve", "--dir", self.directory, *arguments])

    def join(self, token, *arguments, program=COORDD):
        self.id = int(token.split(".")[1])
        self._launch([program, "join", "--dir", self.directory, "--address", self.address,
                      *arguments, token])

    def _launch(self, command):
        with open(self.log, "ab") as log:
            self._log_start = log.tell()
            self.process = spawn(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def has_started(self):
        """Whether the process of the last start() listens and handles signals."""
        if self._log_start is None:
            return True  # the test spawned it and keeps its log elsewhere
        with open(self.log, "rb") as log:
            log.seek(self._log_start)
            return b" started " in log.read()

    def wait_started(self):
        until(lambda: self.has_started() or not self.is_running(), READY_S,
              f"member {self.id} has started")
        if not self.is_running():
            raise AssertionError(f"member {self.id} ended with {self.process.returncode}: "
                                 + self.said()[-2000:])

    def wait(self, seconds=30):
        """Waits for the process to end and returns its exit status."""
        return self.process.wait(deadline(seconds))

    @property
    def pid(self):
        return self.process.pid

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        """kill -9, and gone when it returns."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def stop(self, seconds=10):
        """TERM; the exit status."""
        self.process.terminate()
        return self.wait(seconds)

    def pause(self):
        processes.pause(self.pid)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def said(self):
        """All that it ever wrote. A relay thread copies each line to the log, possibly after the
        server has answered. That thread is runnable until it has copied all lines."""
        if self.is_running():
            relays = processes.threads_named(self.pid, "relay")
            until(lambda: all(processes.state_of(relay) not in ("R", "D") for relay in relays), READY_S,
                  f"member {self.id} has written its log")
        with open(self.log, encoding="utf-8", errors="replace") as file:
            return file.read()


class Cell:
    def __init__(self, members=5, cell_id=CELL_ID, name="test", program=COORDD, options=(),
                 top=None, port=None):
        self.top = top or tempfile.mkdtemp(prefix="coord-e2e-")
        self.cell_id = cell_id
        self.name = name
        self.program = program
        self.options = options  # of each `coordd serve`
        port = port or free_ports(members)
        self.servers = [Server(i + 1, port + i, os.path.join(self.top, str(i + 1)))
                        for i in range(members)]
        self.retired = []  # servers that are no members any more
        self.endpoints = ",".join(s.address for s in self.servers)
        self.members = ",".join(f"{s.id}={s.address}" for s in self.servers)

    def __enter__(self):
        try:
            self.init()
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_):
        self.close()

    def init(self):
        for server in self.servers:
            server.init(self.cell_id, self.members, self.name)

    def start(self):
        """Those that are not running, and waits until the cell serves."""
        for server in self.servers:
            if not server.is_running():
                server.start(*self.options, program=self.program)
        self.wait_ready()

    def close(self):
        for server in self.servers:
            if server.process is not None and server.process.poll() not in (None, 0, -9, REMOVED):
                with contextlib.suppress(OSError):
                    print(f"member {server.id} had ended with {server.process.returncode}: "
                          + server.said()[-1000:], file=sys.stderr)
            server.kill()
        for server in self.retired:
            server.kill()
        shutil.rmtree(self.top, ignore_errors=True)

    def kill_all(self):
        """kill -9 of all of them at once."""
        for server in self.servers:
            server.process.kill()
        for server in self.servers:
            server.kill()

    def cut_power(self, seed):
        """All die, and then what was not synced is gone; of a cell of POWERCUT. With seed 0
        all of it is, with others some. What was done."""
        self.kill_all()
        done = run([POWERCUT_APPLY, "--seed", str(seed), *[s.directory for s in self.servers]])
        if done.returncode != 0:
            raise AssertionError("powercut-apply: " + done.stderr)
        return done.stdout

    def wait_ready(self, seconds=READY_S):
        """Waits until every started member listens and the cell commits a write."""
        def ready():
            for server in self.servers:
                if server.process is not None:
                    server.wait_started()
            return self.ctl("--deadline", "5s", "put", "--parents", "/ready", "1").returncode == 0
        try:
            until(ready, seconds, "the cell serves")
        except AssertionError:
            self.show_logs()
            raise

    def show_logs(self, lines=30):
        for server in self.servers:
            with contextlib.suppress(OSError):
                said = server.said().splitlines()[-lines:]
                print(f"--- member {server.id}", *said, sep="\n", file=sys.stderr)

    def environment(self):
        return {**os.environ, "COORD_ENDPOINTS": self.endpoints}

    def ctl(self, *arguments, seconds=CALL_S, **options):
        """coordctl, to its end."""
        return run([COORDCTL, *arguments], seconds, env=self.environment(), **options)

    def ok(self, *arguments, **options):
        """The same; it must succeed. Its output. `status` does not wait for a leader, so it is
        repeated while none answers."""
        done = None

        def attempt():
            nonlocal done
            done = self.ctl(*arguments, **options)
            return "status" not in arguments or done.returncode not in NO_LEADER
        with contextlib.suppress(AssertionError):  # the last attempt is reported
            until(attempt, READY_S, "a leader answers")
        if done.returncode != 0:
            self.show_logs()
            raise AssertionError(f"coordctl {' '.join(arguments)}: {done.returncode}: "
                                 f"{done.stderr}")
        return done.stdout

    def json(self, *arguments, **options):
        return json.loads(self.ok(*arguments, "-o", "json", **options))

    def begin(self, *arguments, **options):
        """coordctl, left running: a Running."""
        return Running([COORDCTL, *arguments], env=self.environment(), **options)

    def leader(self, seconds=10):
        """The server that leads and that everybody reached agrees on."""
        def look():
            done = self.ctl("--deadline", "2s", "status", "-o", "json")
            if done.returncode != 0:
                return None
            leading = [m["id"] for m in json.loads(done.stdout)["members"]
                       if m["role"] == "leader"]
            return leading[0] if len(leading) == 1 else None
        return self.server(until(look, seconds, "there is one leader"))

    def move_leader(self, to: int, env: dict[str, str] | None = None) -> str:
        """Runs `step-down --to` until that member leads, and returns the output. On a busy machine, another member can win the election."""
        def attempt() -> str:
            done = run([COORDCTL, "--deadline", "30s", "step-down", "--to", str(to)], env=env or self.environment())
            assert done.returncode == 0 or "did not move as requested" in done.stderr, done.stderr
            return str(done.stdout) if done.returncode == 0 else ""
        return str(until(attempt, 30, f"member {to} leads"))

    def server(self, number):
        return next(s for s in self.servers if s.id == number)

    def listed(self):
        """The entries of `member ls` by id, as a leader reports them."""
        def look():
            members = self.json("member", "ls")["members"]
            return members[0]["ready"] is not None and {m["id"]: m for m in members}
        return until(look, READY_S, "a leader reports the member list")

    def voters(self):
        return [number for number, m in self.listed().items() if m["role"] == "voter"]

    def invite(self, *arguments):
        """The token of `member add` or `member replace ID`."""
        return self.ok("member", *arguments, "--no-wait", "-o", "raw").strip()

    def machine(self):
        """A Server with a free port, and without an id or a directory."""
        port = free_ports(1)
        return Server(0, port, os.path.join(self.top, f"port-{port}"))

    def join(self, token, address=None):
        """Runs `coordd join` on a new machine. Returns its Server without waiting."""
        server = self.machine()
        server.address = address or server.address
        server.join(token, *self.options, program=self.program)
        self.servers.append(server)
        self.endpoints = ",".join(s.address for s in self.servers)
        return server

    def retire(self, server):
        """Stops treating a server as a member. Its process is left alone until close()."""
        self.servers.remove(server)
        self.retired.append(server)
        self.endpoints = ",".join(s.address for s in self.servers)

    def _admit(self, *arguments):
        with self.begin("member", *arguments, "--wait", f"{READY_S}s", "-o", "raw") as command:
            server = self.join(command.line())
            server.wait_started()
            if command.wait(READY_S) != 0:
                raise AssertionError(f"member {arguments}: {command.complained()}")
        return server

    def add(self, *arguments):
        """Adds a spare, and returns its Server when it has caught up."""
        return self._admit("add", *arguments)

    def replace(self, old):
        """Replaces a dead or running member, and returns the successor when it votes."""
        new = self._admit("replace", str(old.id), "--force")
        self.retire(old)
        return new

    def followers(self):
        leader = self.leader()
        return [s for s in self.servers if s is not leader and s.is_running()]

    def wait_agree(self, seconds=20):
        """Until all that run have applied the same, and then have the same state."""
        def look():
            done = self.ctl("--deadline", "2s", "status", "-o", "json")
            if done.returncode != 0:
                return False
            members = [m for m in json.loads(done.stdout)["members"] if m["pid"] is not None]
            return (len(members) == sum(server.is_running() for server in self.servers)
                    and len({(m["applied"], m["state_hash"]) for m in members}) == 1)
        until(look, seconds, "all members have the same state")

    def write(self, prefix, count):
        """So many writes at least, one after the other; the numbers that were acknowledged."""
        with Writer(self, prefix) as writer:
            writer.line(count - 1, seconds=60)
            writer.end()
            return writer.acknowledged()

    def missing(self, prefix, numbers):
        """Of what was written, what is not there."""
        return set(numbers) - {int(name) for name in self.ok("ls", prefix).split()}

    def lock(self, path):
        """Who holds and who waits for the lock of that very node; None if nobody does."""
        found = [lock for lock in self.json("locks", path)["locks"] if lock["path"] == path]
        return found[0] if found else None

    def wait_in_line(self, path, count=1):
        """Until so many wait for that lock."""
        def look():
            lock = self.lock(path)
            return lock is not None and len(lock["waiters"]) == count
        until(look, 10, f"{count} in line for {path}")


class Writer(Running):
    """tests/e2e/support/writer.c: puts number after number below the prefix, until it is ended."""

    def __init__(self, own, prefix):
        super().__init__([WRITER, prefix, str(WRITER_S)], env=own.environment())

    def end(self):
        """In the middle of what it does."""
        self.process.kill()
        self.process.wait()

    def acknowledged(self):
        """The numbers that were, in their order."""
        words = [line.split() for line in self.lines()]
        return [int(word[1]) for word in words if word[0] == "ack"]
