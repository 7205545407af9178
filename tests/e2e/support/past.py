"""Helps the tests of the history."""

import datetime
import json
import os
import pty
import subprocess
from collections.abc import Mapping, Sequence

from support import cell


def export_of(nodes: Mapping[str, str]) -> str:
    """An export with these nodes below its top."""
    items = {"": "", **nodes}.items()
    return "".join(json.dumps({"path": "/top" + path, "content": content}) + "\n" for path, content in items)


def utc(unix_ms: int) -> str:
    time = datetime.datetime.fromtimestamp(0, datetime.UTC) + datetime.timedelta(milliseconds=unix_ms)
    return time.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def clock_ahead(seconds: int) -> dict[str, str]:
    """The variables that move a program's wall clock."""
    return {
        "LD_PRELOAD": os.path.join(cell.HELPERS, "failing-clock.so"),
        "COORD_FAILING_CLOCK": str(seconds),
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0",
    }


def on_terminal(words: Sequence[str], environment: Mapping[str, str]) -> str:
    """Runs coordctl, which must succeed and print little, and returns what its terminal shows."""
    master, slave = pty.openpty()
    try:
        process = cell.spawn(
            [cell.COORDCTL, *words], stdin=subprocess.DEVNULL, stdout=slave, stderr=slave, env=environment
        )
        code = process.wait(cell.deadline(60))
        os.write(slave, b"\0")
        shown = b""
        while not shown.endswith(b"\0"):
            shown += os.read(master, 4096)
    finally:
        os.close(master)
        os.close(slave)
    text = shown[:-1].decode().replace("\r", "")
    assert code == 0, text
    return text


def undo_in(shown: str) -> str:
    """The line for a shell that a command has printed as its undo."""
    (line,) = [line for line in shown.splitlines() if line.startswith("to undo: ")]
    return line.removeprefix("to undo: ")


def run_line(line: str, environment: Mapping[str, str]) -> str:
    done = cell.run(["sh", "-c", line], 60, env={**environment, "PATH": f"{cell.BIN}:{os.environ['PATH']}"})
    assert done.returncode == 0, f"{line}: {done.stderr}"
    return str(done.stdout)


def of_stored(own: cell.Cell) -> dict[str, object]:
    """What the history says of the changes that tests/e2e/release/make.py has made."""
    changes = own.json("history", "-r", "/app")["events"]
    deletion = next(change["revision"] for change in changes if change["event"] == "deleted")
    return {
        "changes": changes,
        "holders": own.json("history", "/locks/once")["holders"],
        "deleted": own.ok("get", "/app/again", "--before", str(deletion)),
    }
