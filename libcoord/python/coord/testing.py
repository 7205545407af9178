"""pytest fixtures with a real cell. Installing the package registers them.

    def test_job(coord_cell):
        with coord_cell.lock("/job"):
            ...

They run `coordd` from the folder COORD_BIN, or else from PATH."""

import os
import pathlib
import random
import shutil
import subprocess
import time
from collections.abc import Iterator

import pytest

from ._sync import Cell, connect

PORTS = range(10000, 32000)  # below those that the kernel gives to outgoing connections
STARTS_MAX = 10  # if the ports are taken
READY_S = 60.0


def _program(name: str) -> str:
    found = shutil.which(name, path=os.environ.get("COORD_BIN")) or shutil.which(name)
    if found is None:
        raise FileNotFoundError(f"{name} is neither in COORD_BIN nor in PATH")
    return found


class Server:
    """A cell of `coordd dev` on free loopback ports, with its data in `directory`."""

    def __init__(self, directory: str | os.PathLike[str], members: int = 1) -> None:
        for attempt in range(STARTS_MAX):
            port = random.SystemRandom().choice(PORTS)
            self.endpoints = ",".join(f"127.0.0.1:{port + i}" for i in range(members))
            log = pathlib.Path(directory, f"dev-{attempt}.log")
            with log.open("w") as output:
                self._process = subprocess.Popen(
                    [_program("coordd"), "dev", "--dir", str(log.with_suffix("")), "--port",
                     str(port), "--members", str(members)],
                    stdin=subprocess.DEVNULL, stdout=output, stderr=output)
            try:
                if self._becomes_ready(log):
                    return
            except BaseException:
                self.close()
                raise
            self.close()
            if "is taken" not in log.read_text():
                break
        raise RuntimeError(f"coordd dev did not start: {log.read_text()}")

    def _becomes_ready(self, log: pathlib.Path) -> bool:
        end = time.monotonic() + READY_S
        while self._process.poll() is None and time.monotonic() < end:
            if "ready" in log.read_text().splitlines():
                return True
            time.sleep(0.01)
        return False

    def ctl(self, *arguments: str) -> str:
        """Runs coordctl and returns its output. `ctl("unlock", "--force", path)` makes the code
        under test lose a lock, and `ctl("session", "kill", id)` its session."""
        done = subprocess.run([_program("coordctl"), "--endpoints", self.endpoints, *arguments],
                              env={**os.environ, "COORD_TLS": "", "COORD_CELL": ""},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"coordctl exited with {done.returncode}: {done.stderr.strip()}")
        return done.stdout

    def close(self) -> None:
        self._process.terminate()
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
