"""pytest fixtures with a real cell. Installing the package registers them.

    def test_job(coord_cell):
        with coord_cell.lock("/job"):
            ...

They run `coordd` from the folder COORD_BIN, or else from the package coord-programs or from PATH."""

import contextlib
import importlib.util
import os
import pathlib
import random
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator

import pytest

from . import aio
from ._connection import connections
from ._sync import Cell, connect
from ._waiting import run, wait_in_thread

PORTS = range(10000, 32000)  # below those that the kernel gives to outgoing connections
STARTS_MAX = 10  # if the ports are taken
READY_S = 60.0
_EXIT_PORT_TAKEN = 10  # coordd's exit status

# A shell script that runs its arguments until its input has a line or ends. The kernel ends that
# input when this process dies in any way. The script exits with the command's status.
_SUPERVISOR = """exec 3<&0
trap '' HUP INT
"$@" 3<&- & dev=$!
{ read -r _ <&3; kill $dev; } >/dev/null 2>&1 & reader=$!
exec >/dev/null 2>&1
wait $dev; status=$?
kill $reader; wait
exit $status"""


def _program(name: str) -> str:
    wheel = importlib.util.find_spec("coord_server")
    folders = (os.environ.get("COORD_BIN", ""), os.path.dirname(wheel.origin or "") if wheel else "", None)
    for folder in folders:
        if found := shutil.which(name, path=folder):
            return found
    raise FileNotFoundError(f"{name} is neither in COORD_BIN nor in PATH; install the wheel coord-programs")


def _state_and_parent(folder: str) -> tuple[str, int]:
    try:
        state, parent = pathlib.Path(folder, "stat").read_bytes().rpartition(b")")[2].split()[:2]
    except (OSError, ValueError):  # it has ended
        return "X", 0
    return state.decode(), int(parent)


def _children(parents: list[int]) -> list[int]:
    return [int(name) for name in os.listdir("/proc")
            if name.isdigit() and _state_and_parent(f"/proc/{name}")[1] in parents]


class Server:
    """A cell of `coordd dev` on free loopback ports, with its data in `directory`.

    The cell stops when this process ends, even if that is killed. That needs /bin/sh."""

    def __init__(self, directory: str | os.PathLike[str], members: int = 1) -> None:
        self._shell = ["/bin/sh", "-c", _SUPERVISOR, "sh"] if os.path.exists("/bin/sh") else []
        for attempt in range(STARTS_MAX):
            port = random.SystemRandom().choice(PORTS)
            self.endpoints = ",".join(f"127.0.0.1:{port + i}" for i in range(members))
            log = pathlib.Path(directory, f"dev-{attempt}.log")
            with log.open("w") as output:
                self._process = subprocess.Popen(
                    [*self._shell, _program("coordd"), "dev", "--dir", str(log.with_suffix("")),
                     "--port", str(port), "--members", str(members)],
                    stdin=subprocess.PIPE, stdout=output, stderr=output)
            try:
                if self._becomes_ready(log):
                    return
            except BaseException:
                self.close()
                raise
            self.close()
            if self._process.returncode != _EXIT_PORT_TAKEN:
                break
        raise RuntimeError(f"coordd dev did not start: {log.read_text()}")

    def _becomes_ready(self, log: pathlib.Path) -> bool:
        end = time.monotonic() + READY_S
        while self._process.poll() is None and time.monotonic() < end:
            if "ready" in log.read_text().splitlines():
                return True
            time.sleep(0.01)
        return False

    def _run_coordctl(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([_program("coordctl"), "--endpoints", self.endpoints, *arguments],
                              env={**os.environ, "COORD_TLS": "", "COORD_CELL": ""},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    def ctl(self, *arguments: str) -> str:
        """Runs coordctl and returns its output. `ctl("session", "kill", id)` makes the code under
        test lose its session."""
        done = self._run_coordctl(*arguments)
        if done.returncode != 0:
            raise RuntimeError(f"coordctl exited with {done.returncode}: {done.stderr.strip()}")
        return done.stdout

    def revoke(self, path: str) -> None:
        """Takes the lock of `path` by force, so its holders lose it. It does not wait for them, and the
        code under the lock may call it. Raises RuntimeError if nobody holds the lock."""
        done = self._run_coordctl("-o", "json", "unlock", "--force", "--wait", "0s", "--", path)
        if not done.stdout:  # the exit status is also 1 while the revoked holder remains
            raise RuntimeError(f"cannot revoke {path!r}: {done.stderr.strip()}")

    @contextlib.contextmanager
    def outage(self) -> Iterator[None]:
        """The servers are stopped during the block: connections stay open, and get no answer."""
        started = [self._process.pid]
        servers = _children(_children(started) if self._shell else started)  # below `coordd dev`
        try:
            for pid in servers:
                os.kill(pid, signal.SIGSTOP)
                while any(_state_and_parent(f"/proc/{pid}/task/{thread}")[0] not in "TtZX"
                          for thread in os.listdir(f"/proc/{pid}/task")):
                    time.sleep(0.001)
            yield
        finally:
            for pid in servers:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGCONT)

    def _abandon_blocks(self) -> None:
        """Lets the sessions of this cell end although a test has left a block running. Otherwise
        their witnesses would outlive the test, and look for the cell for a whole lease."""
        for connection in tuple(connections):
            if connection.settings.endpoints == self.endpoints:
                for claim in tuple(connection.grants):
                    claim.ends_with_cell = True
                if connection.closed:
                    run(connection.close(wait_in_thread))

    def close(self) -> None:
        self._abandon_blocks()
        if not self._shell:
            self._process.terminate()
        if self._process.stdin is not None and not self._process.stdin.closed:
            self._process.communicate(b"\n")  # a forked child may keep the pipe open
        self._process.wait()

    def __enter__(self) -> "Server":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


@pytest.fixture
def coord_server(tmp_path_factory: pytest.TempPathFactory,
                 monkeypatch: pytest.MonkeyPatch) -> Iterator[Server]:
    """An empty cell for one test. coord.connect() without arguments connects to it."""
    directory = tmp_path_factory.mktemp("coord")
    with Server(directory) as server:
        monkeypatch.setenv("COORD_ENDPOINTS", server.endpoints)
        for name in ("COORD_TLS", "COORD_CELL"):
            monkeypatch.delenv(name, raising=False)
        yield server
    shutil.rmtree(directory)


@pytest.fixture
def coord_cell(coord_server: Server) -> Iterator[Cell]:
    """A connection to the cell of coord_server."""
    with connect(coord_server.endpoints) as cell:
        yield cell


@pytest.fixture
def coord_aio_cell(coord_server: Server) -> Iterator[aio.Cell]:
    """The same for asyncio. It is bound to no event loop, so it needs no plugin and suits any."""
    cell = aio.Cell(coord_server.endpoints)
    connection = cell._connected()
    try:
        run(connection.wait_for_session(wait_in_thread, READY_S))
        yield cell
    finally:
        run(connection.close(wait_in_thread))


@pytest.fixture
def coord_outage(coord_server: Server) -> Callable[[], contextlib.AbstractContextManager[None]]:
    """`with coord_outage():` silences the cell of coord_server."""
    return coord_server.outage
