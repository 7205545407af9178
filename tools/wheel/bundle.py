"""Copies programs with their libraries and licences. The wheels, the archive of programs and the image are filled with it."""

import pathlib
import shutil
import subprocess
import sys
from collections.abc import Iterable

import libraries

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ("coordd", "coordctl", "coord-console", "coord-gateway", "coord-witness", "coord-zookeeper")
# The programs load these on first use.
LOADS = ("libedit.so.2", "libmicrohttpd.so.12", "libssl.so.3", "libyaml-0.so.2")
SASL_PLUGINS = ("sasl2/libdigestmd5.so", "sasl2/libgssapiv2.so")
# One archive of each package whose code is linked into the server (cmake/CoordGrpc.cmake).
CONTAINS = ("libgrpc.a", "libabsl_base.a", "libre2.a", "libstdc++.a")


def compiled() -> pathlib.Path:
    """Builds the preset `release`, and returns its folder."""
    for step in [], ["--build"]:
        subprocess.run(["cmake", *step, "--preset", "release"], cwd=ROOT, check=True)
    return ROOT / "build/release"


def installed(names: Iterable[str]) -> dict[str, pathlib.Path]:
    """The libraries of these names that this machine has."""
    found = {name: libraries.find(name) for name in names}
    for name in (name for name, path in found.items() if not path):
        print(f"coord: this machine lacks {name}, and so will the result", file=sys.stderr)
    return {name: path.parent.resolve() / path.name for name, path in found.items() if path}


def copy_stripped(binaries: Iterable[pathlib.Path], folder: pathlib.Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for binary in binaries:
        subprocess.run(["strip", "-o", folder / binary.name, binary], check=True)
        (folder / binary.name).chmod(0o755)


def copy_licences(carried: Iterable[pathlib.Path], contains: Iterable[str], folder: pathlib.Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(ROOT / "LICENSE", folder / "LICENSE")
    for name, text in libraries.licences([*carried, *filter(None, map(libraries.find, contains))]).items():
        (folder / name).write_bytes(text)


def with_dependencies(binaries: Iterable[pathlib.Path], loads: Iterable[str]) -> dict[str, pathlib.Path]:
    """All libraries but glibc that the binaries link or load."""
    loaded = installed(loads)
    return loaded | libraries.needed_by([*binaries, *loaded.values()])


def list_packages(carried: Iterable[pathlib.Path], contains: Iterable[str], root: pathlib.Path) -> None:
    """Names the packages and their distribution in the files that vulnerability scanners read."""
    status = libraries.status([*carried, *filter(None, map(libraries.find, contains))])
    if not status:
        print("coord: dpkg knows none of the libraries, so scanners will not find them", file=sys.stderr)
        return
    for folder in "var/lib/dpkg", "etc":
        (root / folder).mkdir(parents=True, exist_ok=True)
    (root / "var/lib/dpkg/status").write_text(status, "utf-8")
    for name in "etc/os-release", "etc/debian_version":
        shutil.copyfile(f"/{name}", root / name)


def fill(folder: pathlib.Path, licences: pathlib.Path, binaries: list[pathlib.Path], loads: Iterable[str] = (),
         contains: Iterable[str] = (), private: bool = False) -> int | None:
    """Puts the binaries into the folder, and all libraries but glibc into its libs/, where the binaries look first.

    `private` renames the libraries, for an extension that shares its process. Returns the oldest glibc 2 that runs the result."""
    carried = with_dependencies(binaries, loads)
    renamed = list(carried) if private else []
    copy_stripped(binaries, folder)
    for copy in (folder / binary.name for binary in binaries):
        copy.write_bytes(libraries.make_private(copy.read_bytes(), renamed))
    for name, library in carried.items():
        copy = folder / "libs" / (libraries.private_name(name) if private else name)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(libraries.make_private(library.read_bytes(), renamed))
    copy_licences(carried.values(), contains, licences)
    return libraries.glibc_minor([*binaries, *carried.values()])
