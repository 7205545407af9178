"""Installs pinned tools from PyPI, Maven Central, npm and the Go module proxy into build/registries.

Only the long tier and the benchmarks may use this module: the first tier needs only apt."""

import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import unittest
from collections.abc import Iterable

CACHE = pathlib.Path(__file__).resolve().parents[3] / "build/registries"
INSTALL_S = 900
GO_MINOR = 26  # which etcd needs
GO_TOOLCHAIN = "golang.org/toolchain@v0.0.1-go1.26.8.linux-"
ENVIRONMENT = {"MAVEN_OPTS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC", "GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false"}


def _output(*command: object, cwd: pathlib.Path | None = None) -> str:
    done = subprocess.run(list(map(str, command)), cwd=cwd, env={**os.environ, **ENVIRONMENT}, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=INSTALL_S, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{command}: {done.stdout}{done.stderr}")
    return done.stdout


def fetched(name: str, files: Iterable[pathlib.Path], *command: object) -> pathlib.Path:
    """Returns a folder in which the command has run on copies of the files. It runs again when they change."""
    texts = {file.name: file.read_text(encoding="utf-8") for file in sorted(files)}
    folder, wanted = CACHE / name, repr((command, texts))
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f"{name}.stamp", "a+", encoding="utf-8") as stamp:
        fcntl.flock(stamp, fcntl.LOCK_EX)
        stamp.seek(0)
        if stamp.read() != wanted or not folder.exists():
            if os.environ.get("COORD_TEST_TIER") == "first":
                raise unittest.SkipTest(f"only `tests/run long` downloads {name}")
            stamp.truncate(0)
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
            for file, text in texts.items():
                (folder / file).write_text(text, encoding="utf-8")
            _output(*command, cwd=folder)
            stamp.write(wanted)
    return folder


def python_site(name: str, requirements: pathlib.Path) -> pathlib.Path:
    """Returns a folder for the PYTHONPATH of Debian's Python. The file must list all dependencies."""
    return fetched(name, [requirements], "/usr/bin/python3", "-m", "pip", "install", "--no-deps", "--only-binary=:all:", "--no-compile",
                   "--target=site", f"--requirement={requirements.name}") / "site"


def class_path(name: str, pom: pathlib.Path) -> str:
    """Returns the jars of the POM's dependencies."""
    folder = fetched(name, [pom], "mvn", "--batch-mode", "--quiet", f"--file={pom.name}", "-Dmdep.outputFile=class-path",
                     "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:build-classpath")
    return (folder / "class-path").read_text(encoding="utf-8")


def zookeeper_class_path() -> str:
    """Returns the jars of the current ZooKeeper and Curator, which the tests and the benchmarks share."""
    return class_path("zookeeper", pathlib.Path(__file__).resolve().parents[1] / "zookeeper/pom.xml")


def helm() -> pathlib.Path:
    """Returns Helm, which micromamba installs."""
    return fetched("helm", [], "micromamba", "create", "-y", "-q", "-p", "./conda", "-c", "conda-forge", "kubernetes-helm") / "conda/bin/helm"


def current_go() -> str:
    """Returns the first Go in PATH that is new enough for today's modules. If there is none, the module proxy serves one."""
    for go in filter(None, (shutil.which("go", path=folder) for folder in os.get_exec_path())):
        minor = re.search(r"go1\.(\d+)", _output(go, "version"))
        if minor and int(minor[1]) >= GO_MINOR:
            return go
    module = GO_TOOLCHAIN + _output("go", "env", "GOARCH").strip()
    folder = fetched("go-toolchain", [], "sh", "-ec", 'GOMODCACHE=$PWD GOFLAGS=-modcacherw go mod download "$0"; chmod -R +x golang.org', module)
    return str(folder / module / "bin/go")
