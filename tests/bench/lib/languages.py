"""Builds and drives the programs of ../languages, whose README has their protocol."""

import contextlib
import itertools
import json
import os
import pathlib
import select
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

import installed
from machine import cpu_s_of, run
from prepare import BUILD_S, ROOT
from rows import P50, RATE
from workloads import ETCD, ZOOKEEPER

SOURCES = pathlib.Path(ROOT, "tests/bench/languages")
NODE = "/bench/k000000"  # each service's warm-up creates it
ANSWER_S = 90  # beyond the length of a turn
CPUS = sorted(os.sched_getaffinity(0))
CLIENT_CPU, SERVER_CPUS = CPUS[-1], CPUS[:-1] or CPUS
_turn_numbers = itertools.count()


def _go(folder: str) -> list[str]:
    for file in SOURCES / "load.go", *installed.ETCD_MODULE.glob("go.*"):
        shutil.copy(file, folder)
    go, module = installed.registries.current_go(), pathlib.Path(ROOT, "libcoord/go/go.mod").read_text().split()[1]
    environment = {**os.environ, **installed.registries.ENVIRONMENT, "CGO_ENABLED": "0"}
    edit = "mod", "edit", f"-require={module}@v0.0.0", f"-replace={module}={ROOT}/libcoord/go"
    for words in edit, ("vet",), ("build", "-o", "load"):
        run([go, *words], BUILD_S, cwd=folder, env=environment)
    return [f"{folder}/load"]


def javascript(folder: str, tree: str = ROOT) -> list[str]:
    npm = "npm", "ci", "--ignore-scripts", "--no-audit"
    packages = installed.registries.fetched("etcd3", SOURCES.glob("package*.json"), *npm)
    os.mkdir(f"{folder}/node_modules")
    os.symlink(packages / "node_modules/etcd3", f"{folder}/node_modules/etcd3")
    os.symlink(f"{tree}/libcoord/js", f"{folder}/node_modules/coord-client")
    return ["node", "--no-deprecation", shutil.copy(SOURCES / "load.mjs", folder)]


def _java(folder: str) -> list[str]:
    path = f"{folder}:/usr/share/java/gson.jar:{installed.zookeeper_class_path()}"
    sources = SOURCES / "Load.java", *pathlib.Path(ROOT, "libcoord/java/src/main").rglob("*.java")
    run(["javac", "-cp", path, "-d", folder, *map(str, sources)], BUILD_S)
    return ["java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", path, "Load"]


def _python(_folder: str) -> list[str]:
    return ["/usr/bin/python3", str(SOURCES / "load.py")]


class Language(NamedTuple):
    name: str
    peer: str
    peer_client: str
    build: Callable[[str], list[str]]  # takes an empty folder, and returns the program's command
    has_jit: bool


GO = Language("Go", ETCD, "etcd's clientv3", _go, False)
ALL = [
    GO,
    Language("JavaScript", ETCD, "etcd3", javascript, True),
    Language("Java", ZOOKEEPER, "Curator", _java, True),
    Language("Python", ZOOKEEPER, "kazoo", _python, False),
]


class Shape(NamedTuple):
    label: str
    kind: str
    workers: int
    pause_ms: int
    work_ms: int = 0  # under a contested lock

    @property
    def field(self) -> str:
        """A load with pauses is judged by its latency, and any other by its rate."""
        return P50 if self.pause_ms else RATE


class Turn(NamedTuple):
    figure: float  # the rate or the latency, as the shape's field says
    operations: int
    cpu_s: float  # of all threads of the program


Program = Callable[[Shape, float], Turn]  # runs the shape for so many seconds


@contextlib.contextmanager
def program(command: list[str], **environment: str) -> Iterator[Program]:
    def turn(shape: Shape, seconds: float) -> Turn:
        path = f"/bench/order-{next(_turn_numbers)}" if shape.kind != "read" else NODE
        numbers = shape.workers, round(1000 * seconds), shape.pause_ms, shape.work_ms
        began, spent_s = time.monotonic(), cpu_s_of([child.pid])
        print(shape.kind, path, *numbers, file=child.stdin, flush=True)
        has_answered = select.select([child.stdout], [], [], seconds + ANSWER_S)[0]
        took = time.monotonic() - began
        if not has_answered or not (line := child.stdout.readline()):
            raise RuntimeError(f"{command[0]} has failed at: {shape.label}")
        times = json.loads(line)
        figure = len(times) / took if shape.field == RATE else float(statistics.median(times))
        return Turn(figure, len(times), cpu_s_of([child.pid]) - spent_s)

    pipe, pinned = subprocess.PIPE, ["taskset", "--cpu-list", str(CLIENT_CPU), *command]
    with subprocess.Popen(pinned, stdin=pipe, stdout=pipe, text=True, env=os.environ | environment) as child:
        try:
            yield turn
        finally:
            child.kill()
