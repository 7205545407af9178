"""Builds and drives the programs of tests/e2e/clients, whose README has their protocol."""

import collections
import itertools
import json
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterable
from typing import Any

from support import cell

ROOT = pathlib.Path(cell.ROOT)
SUITE = "tests/e2e/clients"
GSON = "/usr/share/java/gson.jar"
# Debian 12 has the oldest Go that the module supports. Tier all takes the first Go in PATH, which may be newer.
DEBIAN_GO = "/usr/lib/go/bin"
if not cell.FULL:
    os.environ["PATH"] = f"{DEBIAN_GO}:{os.environ['PATH']}"
# Nothing is downloaded. The builds use Go's usual cache, which outlasts a clone.
GO_SETTINGS = {"GOPROXY": "off", "GOFLAGS": "-buildvcs=false", "GOTOOLCHAIN": "local"}
SHORT_LIVED_JVM = "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"


def succeed(*command: object, cwd: object = None, seconds: int = 150, **environment: str) -> str:
    done = cell.run(list(map(str, command)), seconds, cwd=cwd, env={**os.environ, **GO_SETTINGS, **environment})
    if done.returncode != 0:
        raise RuntimeError(f"{command}: {done.stdout}{done.stderr}")
    return str(done.stdout + done.stderr)


class Language:
    """A copy of a library and its driver in the folder `top`. `command` starts the driver."""

    name: str
    command: list[str]

    def __init__(self, top: str) -> None:
        self.top = pathlib.Path(top)
        self.library, self.driver = self.top / "libcoord" / self.name, self.top / SUITE / self.name
        for folder in self.library, self.driver:
            shutil.copytree(ROOT / folder.relative_to(self.top), folder, ignore=shutil.ignore_patterns("target"))
        self.build(())

    def build(self, changed: Iterable[pathlib.Path]) -> None:
        """Builds everything, or what depends on the changed files."""


class Go(Language):
    name = "go"

    def build(self, changed: Iterable[pathlib.Path]) -> None:
        self.command = [str(self.top / "go-driver")]
        succeed("go", "build", "-ldflags=-s -w", "-o", *self.command, cwd=self.driver)


class JavaScript(Language):
    name = "js"

    def build(self, changed: Iterable[pathlib.Path]) -> None:
        self.command = ["node", str(self.driver / "driver.mjs")]


class Java(Language):
    name = "java"

    def build(self, changed: Iterable[pathlib.Path]) -> None:
        path = f"{self.top}/classes:{GSON}"
        self.command = ["java", *SHORT_LIVED_JVM, "-cp", path, "Driver"]
        sources = list(changed) or [*self.library.glob("src/main/**/*.java"), *self.driver.glob("*.java")]
        succeed("javac", *("-J" + option for option in SHORT_LIVED_JVM), "-cp", path, "-d", self.top / "classes", *sources)


LANGUAGES = Go, JavaScript, Java


class Call:
    def __init__(self, driver: Any, number: str) -> None:
        self.driver, self.id = driver, number

    def order(self, op: str) -> "Call":
        self.driver.send(id=self.id, op=op)
        return self

    def events(self, *names: str) -> list[Any]:
        """Those so far. A field that an event lacks is None."""
        return [event for event in self.driver.events() if event["id"] == self.id and event["event"] in names]

    def event(self, name: str, index: int = 0, seconds: float = 20) -> Any:
        """Waits for it, but not beyond the end of the call."""
        cell.until(lambda: self.events("done") or len(self.events(name)) > index, seconds, f"event {name}")
        assert len(self.events(name)) > index, f"no {name}, but {self.events('done')}"
        return self.events(name)[index]

    def look(self) -> Any:
        known = len(self.events("state"))
        return self.order("look").event("state", known)

    def error(self) -> Any:
        return self.event("done")["error"]

    def result(self, seconds: float = 20) -> Any:
        done = self.event("done", seconds=seconds)
        assert done["error"] is None and done["text"] is None, done
        return done["result"]


class Driver(cell.Running):
    def __init__(self, command: list[str], address: str, **environment: str) -> None:
        super().__init__(command, stdin=subprocess.PIPE, env={**os.environ, "COORD_GATEWAY": address, **environment})
        self._numbers, self._events = itertools.count(), []

    def send(self, **order: object) -> None:
        self.process.stdin.write(json.dumps(order).encode() + b"\n")
        self.process.stdin.flush()

    def call(self, op: str, path: str = "", **fields: object) -> Call:
        call = Call(self, str(next(self._numbers)))
        self.send(id=call.id, op=op, path=path, **fields)
        return call

    def events(self) -> list[Any]:
        if self.process.poll() is not None:
            raise RuntimeError(f"the driver ended with {self.process.returncode}: {self.complained()}")
        self._events += [collections.defaultdict(lambda: None, json.loads(line)) for line in self.lines()[len(self._events):]]
        return self._events
