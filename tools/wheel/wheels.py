"""Packs the wheels `coord` and `coord-programs` from a build folder.

    wheels.py DIR    copies the source and metadata of `coord` to DIR; CMake adds the extension"""

import base64
import hashlib
import pathlib
import platform
import re
import shutil
import sys
import tempfile
import tomllib
import zipfile
from typing import Any

import bundle

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
VERSION = re.findall(r"project\(coord VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text("utf-8"))[0]

Project = dict[str, Any]  # as in pyproject.toml

CLIENT: Project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
SERVER: Project = CLIENT | {
    "name": "coord-programs",
    "description": "The server coordd and the command coordctl of the lock service Coord",
    "requires-python": ">=3.9",  # RHEL 9 and Amazon Linux 2023 have this one
    "dependencies": [],
    "entry-points": {"console_scripts": {name: f"coord_server:{name}" for name in ("coordd", "coordctl")}}}
SOURCES = {"coord": ROOT / "libcoord/python/coord", "coord-programs": HERE / "coord_server"}
SERVER_PROGRAMS = ("coordd", "coordctl", "coord-console", "coord-gateway")


def stem(project: Project) -> str:
    return f"{project['name'].replace('-', '_')}-{VERSION}"


def metadata(project: Project) -> str:
    return (f"Metadata-Version: 2.1\nName: {project['name']}\nVersion: {VERSION}\n"
            f"Summary: {project['description']}\nLicense: {project['license']}\n"
            f"Requires-Python: {project['requires-python']}\n"
            + "".join(f"Requires-Dist: {name}\n" for name in project["dependencies"])
            + f"Description-Content-Type: text/plain\n\n{project['description']}.\n")


def write_metadata(project: Project, site: pathlib.Path) -> pathlib.Path:
    """Writes the metadata that needs no build, and returns its folder."""
    info = site / f"{stem(project)}.dist-info"
    info.mkdir(parents=True, exist_ok=True)
    (info / "METADATA").write_text(metadata(project), "utf-8")
    (info / "entry_points.txt").write_text("".join(
        f"[{group}]\n" + "".join(f"{name} = {value}\n" for name, value in entries.items())
        for group, entries in project["entry-points"].items()), "utf-8")
    return info


def _assemble(project: Project, site: pathlib.Path) -> tuple[pathlib.Path, pathlib.Path]:
    """Returns the folders of the package and of its metadata."""
    source = SOURCES[project["name"]]
    package = site / source.name
    for old in site.glob("*.dist-info"):
        shutil.rmtree(old)
    for old in package.glob("*.py"):
        old.unlink()
    shutil.copytree(source, package, dirs_exist_ok=True, ignore=shutil.ignore_patterns("__pycache__"))
    return package, write_metadata(project, site)


def _zip(site: pathlib.Path, info: pathlib.Path, path: pathlib.Path) -> None:
    files = sorted((file for file in site.rglob("*") if file.is_file()),
                   key=lambda file: (info in file.parents, file))
    with (info / "RECORD").open("w", encoding="utf-8") as record:
        for file in files:
            digest = base64.urlsafe_b64encode(hashlib.sha256(file.read_bytes()).digest()).rstrip(b"=")
            record.write(f"{file.relative_to(site)},sha256={digest.decode()},{file.stat().st_size}\n")
        record.write(f"{info.name}/RECORD,,\n")
    with zipfile.ZipFile(path, "w") as wheel:
        for file in *files, info / "RECORD":
            entry = zipfile.ZipInfo(str(file.relative_to(site)))
            entry.external_attr = (0o100755 if file.stat().st_mode & 0o100 else 0o100644) << 16
            wheel.writestr(entry, file.read_bytes(), zipfile.ZIP_DEFLATED)


def _pack(project: Project, python_tag: str, binaries: list[pathlib.Path], out: pathlib.Path, **options: Any) -> pathlib.Path:
    with tempfile.TemporaryDirectory(prefix="coord-wheel-") as site:
        package, info = _assemble(project, pathlib.Path(site))
        minor = bundle.fill(package, info / "licenses", binaries, **options)
        tag = f"{python_tag}-{f'manylinux_2_{minor}' if minor else 'linux'}_{platform.machine()}"
        (info / "WHEEL").write_text(
            f"Wheel-Version: 1.0\nGenerator: coord\nRoot-Is-Purelib: false\nTag: {tag}\n", "utf-8")
        _zip(pathlib.Path(site), info, wheel := out / f"{stem(project)}-{tag}.whl")
    return wheel


def pack_client(build: pathlib.Path, out: pathlib.Path) -> pathlib.Path:
    """It carries no OpenSSL: a second one in the process could bind to the symbols of Python's."""
    binaries = [build / "python/coord" / name for name in ("_native.abi3.so", "coord-witness")]
    return _pack(CLIENT, "cp311-abi3", binaries, out, private=True)


def pack_server(build: pathlib.Path, out: pathlib.Path) -> pathlib.Path:
    binaries = [build / "bin" / name for name in SERVER_PROGRAMS]
    return _pack(SERVER, "py3-none", binaries, out, loads=bundle.LOADS, contains=bundle.CONTAINS)


if __name__ == "__main__":
    _assemble(CLIENT, pathlib.Path(sys.argv[1]))
