"""The build backend (PEP 517) of the Python package. CMake does the work, so pip needs no
download if Debian's python3-cffi is installed.

    backend.py DIR    copies the package's source and metadata to DIR; CMake adds the extension

The config setting `build=DIR` uses an existing build folder."""

import base64
import hashlib
import io
import os
import pathlib
import re
import shutil
import subprocess
import sys
import sysconfig
import tarfile
import tempfile
import tomllib
import zipfile

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
VERSION = re.findall(r"project\(coord VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text("utf-8"))[0]
NAME = f"{PROJECT['name']}-{VERSION}"
TAG = "cp311-abi3-" + re.sub(r"[-.]", "_", sysconfig.get_platform())
SDIST = ("pyproject.toml", "CMakeLists.txt", "README.md", "cmake", "proto", "libcoord")
SYSTEM_PYTHON = "/usr/bin/python3"

Settings = dict[str, str] | None


def _metadata() -> str:
    return (f"Metadata-Version: 2.1\nName: {PROJECT['name']}\nVersion: {VERSION}\n"
            f"Summary: {PROJECT['description']}\nRequires-Python: {PROJECT['requires-python']}\n"
            + "".join(f"Requires-Dist: {name}\n" for name in PROJECT["dependencies"]))


def _assemble(site: pathlib.Path) -> None:
    for old in site.glob("*.dist-info"):
        shutil.rmtree(old)
    for old in site.glob("coord/*.py"):
        old.unlink()
    shutil.copytree(HERE / "coord", site / "coord", dirs_exist_ok=True,
                    ignore=shutil.ignore_patterns("__pycache__"))
    info = site / f"{NAME}.dist-info"
    info.mkdir()
    (info / "METADATA").write_text(_metadata(), "utf-8")
    (info / "entry_points.txt").write_text("".join(
        f"[{group}]\n" + "".join(f"{name} = {value}\n" for name, value in entries.items())
        for group, entries in PROJECT["entry-points"].items()), "utf-8")


def _system_environment() -> dict[str, str] | None:
    """The environment in which the system's Python can build the extension, if it can. pip hides
    the system's packages with PYTHON variables."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
    probe = "import cffi, sysconfig, tomllib; open(sysconfig.get_path('include') + '/Python.h')"
    works = os.path.exists(SYSTEM_PYTHON) and subprocess.run(
        [SYSTEM_PYTHON, "-c", probe], env=environment, capture_output=True).returncode == 0
    return environment if works else None


def _build(folder: pathlib.Path) -> None:
    environment = _system_environment()
    if not (folder / "CMakeCache.txt").exists():
        subprocess.run(["cmake", "-S", str(ROOT), "-B", str(folder), "-DCOORD_PROGRAMS=OFF",
                        "-DCMAKE_BUILD_TYPE=RelWithDebInfo", "-DCOORD_LTO=OFF",
                        "-DCMAKE_MODULE_LINKER_FLAGS=-s", "-DCMAKE_EXE_LINKER_FLAGS=-s",
                        f"-DCOORD_PYTHON={SYSTEM_PYTHON if environment else sys.executable}"],
                       env=environment, check=True)
    subprocess.run(["cmake", "--build", str(folder), "--target", "coord_python",
                    "--parallel", str(os.cpu_count() or 1)], env=environment, check=True)


def _write_wheel(site: pathlib.Path, path: pathlib.Path) -> None:
    files = {str(file.relative_to(site)): (file.read_bytes(), file.stat().st_mode)
             for file in sorted(site.rglob("*"), key=lambda file: (".dist-info" in str(file), file))
             if file.is_file() and "__pycache__" not in file.parts}
    plain = 0o100644
    files[f"{NAME}.dist-info/WHEEL"] = (
        f"Wheel-Version: 1.0\nGenerator: coord\nRoot-Is-Purelib: false\nTag: {TAG}\n".encode(), plain)
    record = ""
    for name, (data, _) in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
        record += f"{name},sha256={digest},{len(data)}\n"
    files[f"{NAME}.dist-info/RECORD"] = (f"{record}{NAME}.dist-info/RECORD,,\n".encode(), plain)
    with zipfile.ZipFile(path, "w") as wheel:
        for name, (data, mode) in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = mode << 16
            wheel.writestr(entry, data, zipfile.ZIP_DEFLATED)


def get_requires_for_build_wheel(config_settings: Settings = None) -> list[str]:
    return [] if _system_environment() else [*PROJECT["dependencies"], "setuptools"]


def build_wheel(wheel_directory: str, config_settings: Settings = None,
                metadata_directory: str | None = None) -> str:
    name = f"{NAME}-{TAG}.whl"
    with tempfile.TemporaryDirectory(prefix="coord-wheel-") as fresh:
        folder = pathlib.Path((config_settings or {}).get("build", fresh))
        try:
            _build(folder)
        except (OSError, subprocess.CalledProcessError) as error:
            sys.exit(f"coord: the build failed: {error}. It needs a C compiler, CMake and some "
                     "libraries; `tools/dev/install-deps build` in a clone installs them.")
        _write_wheel(folder / "python", pathlib.Path(wheel_directory, name))
    return name


def build_sdist(sdist_directory: str, config_settings: Settings = None) -> str:
    name = f"{NAME}.tar.gz"
    with tarfile.open(os.path.join(sdist_directory, name), "w:gz") as archive:
        for path in SDIST:
            archive.add(ROOT / path, f"{NAME}/{path}",
                        filter=lambda entry: None if "__pycache__" in entry.name else entry)
        metadata = _metadata().encode()
        entry = tarfile.TarInfo(f"{NAME}/PKG-INFO")
        entry.size = len(metadata)
        archive.addfile(entry, io.BytesIO(metadata))
    return name


if __name__ == "__main__":
    _assemble(pathlib.Path(sys.argv[1]))
