"""Finds the shared libraries that a wheel must carry, and their licences."""

import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable

GLIBC = re.compile(r"(lib(c|m|dl|rt|pthread|resolv|util)\.so|ld-|ld64)")
COMMON_LICENCES = pathlib.Path("/usr/share/common-licenses")


def _output(*command: str | pathlib.Path, check: bool = True) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=check).stdout.strip()


def find(name: str) -> pathlib.Path | None:
    """The library that the compiler would link."""
    path = pathlib.Path(_output("cc", f"-print-file-name={name}"))
    return path if path.is_absolute() else None


def needed_by(files: Iterable[pathlib.Path]) -> dict[str, pathlib.Path]:
    """By soname; all but glibc, also what is needed indirectly."""
    found = re.findall(r"^\s+([^\s/]+) => (not found|/.*(?= \(0x))", _output("ldd", *files), re.M)
    for name, path in found:
        if path == "not found":
            raise FileNotFoundError(f"the library {name} is missing")
    return {name: pathlib.Path(path) for name, path in found if not GLIBC.match(name)}


def private_name(soname: str) -> str:
    """A process loads a soname once, so another extension could get our copy, or we its. This name
    has the same length, so that it can replace the soname in place."""
    return "crd" + soname[3:]


def make_private(binary: bytes, sonames: Iterable[str]) -> bytes:
    for name in sonames:
        binary = binary.replace(f"\0{name}\0".encode(), f"\0{private_name(name)}\0".encode())
    return binary


def glibc_minor(files: Iterable[pathlib.Path]) -> int | None:
    """Of the oldest glibc 2 that runs the files; None with another C library."""
    needs = _output("objdump", "-p", *files).replace("GLIBC_ABI_DT_RELR", "GLIBC_2.36")
    return max(map(int, re.findall(r"\bGLIBC_2\.(\d+)", needs)), default=None)


@functools.cache
def _package_of(library: pathlib.Path) -> str:
    real = os.path.realpath(library)
    if not shutil.which("dpkg-query"):
        return ""
    return _output("dpkg-query", "-S", real, real.removeprefix("/usr"), check=False).partition(": ")[0]


def status(carried: Iterable[pathlib.Path]) -> str:
    """The entries of dpkg's status file for the packages that own the files; "" without dpkg."""
    packages = sorted(set(map(_package_of, carried)) - {""})
    return _output("dpkg-query", "--status", *packages) + "\n\n" if packages else ""


def licences(carried: Iterable[pathlib.Path]) -> dict[str, bytes]:
    """Debian's copyright files, the texts that they refer to, and a list of the source packages."""
    files, sources = {}, ""
    for library in sorted(carried, key=lambda path: path.name):
        package = _package_of(library)
        terms = pathlib.Path("/usr/share/doc", package.partition(":")[0], "copyright")
        if not package or not terms.exists():
            print(f"coord: no licence was found for {library}; add it before you pass the result on",
                  file=sys.stderr)
            continue
        files[f"{terms.parent.name}.copyright"] = text = terms.read_bytes()
        for name in re.findall(rb"common-licenses/([\w.-]*\w)", text):
            if (common := COMMON_LICENCES / name.decode()).exists():
                files[common.name] = common.read_bytes()
        source = _output("dpkg-query", "-Wf", "${source:Package}=${source:Version}", package)
        sources += f"{library.name}: {terms.parent.name}.copyright; apt-get source {source}\n"
    return files | {"SOURCES": sources.encode()}
