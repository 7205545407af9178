"""A cell in a guest, and the record of the writes that it has acknowledged to clients outside."""

import contextlib
import itertools
import json
import os
from collections.abc import Callable, Iterator

from guest import ADDRESS, Guest
from support import cell
from support.containers import must

# The small sizes make checkpoints, new WAL generations and trimming frequent.
OPTIONS = """--tls off --lease-ms 2000 --wal-mib 1 --reserve-mib 0 --disk-timeout-ms 0 \
             --checkpoint-frames 60 --checkpoint-slots 30 --log-keep-slots 20"""
HELPERS = f"{cell.ROOT}/build/test/tests"  # also if COORD_BIN has an earlier release
DISK_FAILED = 16
WAIT_S = 60
FILLER = b"x" * 400  # each large value contains this
VALUES_BYTES = 30, 1500, 9000  # one writer for each


class Refused(AssertionError):
    """A server does not start."""


class Servers:
    """Member N has its directory in /mnt/N, and its log, pid and exit status in /tmp."""

    def __init__(self, guest: Guest, count: int = 1) -> None:
        self.guest, self.ids = guest, range(1, count + 1)
        self.endpoints = ",".join(f"{ADDRESS}:{7400 + i}" for i in self.ids)
        self.acknowledged: set[str] = set()
        self.folders = itertools.count()
        members = ",".join(f"{i}={ADDRESS}:{7400 + i}" for i in self.ids)
        for i in self.ids:
            guest.run(f"coordd init --no-wait --dir /mnt/{i} --id {i} --cell {cell.CELL_ID} --members {members}")

    def ended(self) -> dict[int, int]:
        """Returns the exit status of each member that has ended."""
        lines = self.guest.attempt("cat /tmp/?.exit 2>/dev/null")[1].splitlines()
        return {int(i): int(status) for i, status in map(str.split, lines)}

    def launch(self, i: int, environment: str = "") -> None:
        self.guest.run(
            f"""set +e; cd /tmp; rm -f {i}.*
            ({environment} coordd serve --dir /mnt/{i} {OPTIONS} &
             echo $! >{i}.pid; wait $!; echo {i} $? >{i}.exit) >{i}.log 2>&1 &
            true"""
        )

    def start(self, environment: str = "") -> None:
        for i in self.ids:
            self.launch(i, environment)
            has_decided = f"grep -qs -e 'info started' -e 'is a copy' /tmp/{i}.log || [ -s /tmp/{i}.exit ]"
            self.guest.run(f"until {has_decided}; do sleep 0.3; done")
            if status := self.ended().get(i):
                raise Refused(f"member {i} exits with {status}:\n" + self.guest.run(f"cat /tmp/{i}.log"))
            said = self.guest.run(f"cat /tmp/{i}.log")
            assert "is a copy" not in said, f"member {i} takes its own directory for a copy:\n{said}"

    def wait_for_a_failed_disk(self, count: int = 1) -> None:
        self.guest.run(f"until [ $(cat /tmp/?.exit | wc -l) -ge {count} ]; do sleep 0.5; done 2>/dev/null")
        assert set(self.ended().values()) == {DISK_FAILED}, self.guest.run("tail /tmp/?.*")

    def stop(self) -> None:
        for i in self.ids:
            self.guest.attempt(f"kill $(cat /tmp/{i}.pid); until [ -s /tmp/{i}.exit ]; do sleep 0.2; done")

    @contextlib.contextmanager
    def writing(self) -> Iterator[Callable[[int], None]]:
        """Clients create nodes during the block. It gets a function that waits for so many acknowledgements."""
        writers: dict[str, cell.Running] = {}

        def paths() -> set[str]:
            said = ((folder, line.split()) for folder, writer in writers.items() for line in writer.lines())
            return {f"{folder}/{words[1]}" for folder, words in said if words[0] == "ack"}

        def add_writers() -> None:
            """A writer gives up after an error, such as a timeout on a slow guest."""
            while sum(writer.process.poll() is None for writer in writers.values()) < len(VALUES_BYTES):
                number = next(self.folders)
                command = [f"{HELPERS}/writer", f"/w{number}", "600", str(VALUES_BYTES[number % len(VALUES_BYTES)])]
                environment = {**os.environ, "COORD_ENDPOINTS": self.endpoints}
                writers[f"w{number}"] = stack.enter_context(cell.Running(command, env=environment))

        def has(count: int) -> bool:
            add_writers()
            return len(paths()) >= count

        with contextlib.ExitStack() as stack:
            add_writers()
            yield lambda count: cell.until(lambda: has(count), WAIT_S, f"{count} writes are acknowledged")
            self.acknowledged |= paths()

    def write(self, count: int) -> None:
        with self.writing() as wait:
            wait(count)

    def lost(self) -> list[str]:
        """Returns the acknowledged nodes that are missing or have other content."""
        export = must([cell.COORDCTL, "--endpoints", self.endpoints, "--deadline", "3m", "export", "/"])
        found = {
            node.get("path", "").lstrip("/"): node.get("content", "") for node in map(json.loads, export.splitlines())
        }
        return sorted(path for path in self.acknowledged if found.get(path, "").rstrip("x") != path.split("/")[1])
