"""The build backend (PEP 517) of the Python package. CMake does the work, so pip needs no
download if Debian's python3-cffi is installed.

The config setting `build=DIR` uses an existing build folder."""

import contextlib
import io
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator

import wheels
from wheels import CLIENT, ROOT

NAME = wheels.stem(CLIENT)
SDIST = ("pyproject.toml", "CMakeLists.txt", "LICENSE", "README.md", "cmake", "proto", "libcoord",
         "tools/wheel")
SYSTEM_PYTHON = "/usr/bin/python3"

Settings = dict[str, str] | None


def _system_environment() -> dict[str, str] | None:
    """The environment in which the system's Python can build the extension, if it can. pip hides
    the system's packages with PYTHON variables."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
    probe = "import cffi, sysconfig, tomllib; open(sysconfig.get_path('include') + '/Python.h')"
    works = os.path.exists(SYSTEM_PYTHON) and subprocess.run(
        [SYSTEM_PYTHON, "-c", probe], env=environment, capture_output=True).returncode == 0
    return environment if works else None


def _build(folder: pathlib.Path, programs: bool) -> None:
    environment = _system_environment()
    if not (folder / "CMakeCache.txt").exists():
        subprocess.run(["cmake", "-S", str(ROOT), "-B", str(folder), f"-DCOORD_PROGRAMS={programs}",
                        "-DCMAKE_BUILD_TYPE=RelWithDebInfo", f"-DCOORD_LTO={programs}", "-DCOORD_TESTS=OFF",
                        f"-DCOORD_PYTHON={SYSTEM_PYTHON if environment else sys.executable}"],
                       env=environment, check=True)
    subprocess.run(["cmake", "--build", str(folder), "--target", "coord_python",
                    *(wheels.SERVER_PROGRAMS if programs else ()),
                    "--parallel", str(os.cpu_count() or 1)], env=environment, check=True)


@contextlib.contextmanager
def built(given: str | None, programs: bool, updates: bool) -> Iterator[pathlib.Path]:
    """The given build folder, or a temporary one."""
    if sys.platform != "linux":
        sys.exit(f"coord: this package needs Linux, and cannot be built on {sys.platform}. "
                 "Require it with the marker sys_platform == 'linux'.")
    with tempfile.TemporaryDirectory(prefix="coord-build-") as fresh:
        folder = pathlib.Path(given or fresh)
        try:
            if updates or not given:
                _build(folder, programs)
            yield folder
        except (OSError, subprocess.CalledProcessError) as error:
            cause = str(getattr(error, "stderr", None) or error).strip()
            sys.exit(f"coord: the build failed: {cause}. It needs a C compiler, CMake and some "
                     "libraries; `tools/dev/install-deps build` in a clone installs them.")


def get_requires_for_build_wheel(config_settings: Settings = None) -> list[str]:
    return [] if sys.platform != "linux" or _system_environment() else [*CLIENT["dependencies"], "setuptools"]


def prepare_metadata_for_build_wheel(metadata_directory: str, config_settings: Settings = None) -> str:
    """Lets a resolver read the requirements on any system, without a build."""
    return wheels.write_metadata(CLIENT, pathlib.Path(metadata_directory)).name


def build_wheel(wheel_directory: str, config_settings: Settings = None,
                metadata_directory: str | None = None) -> str:
    with built((config_settings or {}).get("build"), programs=False, updates=True) as folder:
        return wheels.pack_client(folder, pathlib.Path(wheel_directory)).name


def build_sdist(sdist_directory: str, config_settings: Settings = None) -> str:
    name = f"{NAME}.tar.gz"
    with tarfile.open(os.path.join(sdist_directory, name), "w:gz") as archive:
        for path in SDIST:
            archive.add(ROOT / path, f"{NAME}/{path}",
                        filter=lambda entry: None if "__pycache__" in entry.name else entry)
        metadata = wheels.metadata(CLIENT).encode()
        entry = tarfile.TarInfo(f"{NAME}/PKG-INFO")
        entry.size = len(metadata)
        archive.addfile(entry, io.BytesIO(metadata))
    return name
