"""Fills the image's folder /opt/coord, from which coordctl runs in any other image.

The program names the folder's loader and libraries in its own ELF header. No variable of the environment is needed,
so the commands that it starts inherit nothing of the folder."""

import pathlib
import re
import shutil
import subprocess
from collections.abc import Iterable

import bundle

PLACE = pathlib.PurePath("/opt/coord")
ZONES = pathlib.Path("/usr/share/zoneinfo")  # for `coordctl lock --zone`
LOADS = ("libedit.so.2", "libssl.so.3", "libyaml-0.so.2")
# A module in the other image's nsswitch.conf may need these parts of glibc, which must match the loaded libc.
GLIBC_PARTS = ("libdl.so.2", "libm.so.6", "libpthread.so.0", "libresolv.so.2", "librt.so.1")


def with_libraries(programs: Iterable[pathlib.Path], loads: Iterable[str]) -> list[pathlib.Path]:
    """Returns all libraries that the programs link or load, including glibc and its loader."""
    loaded = bundle.installed(loads).values()
    listing = subprocess.check_output(["ldd", *programs, *loaded], text=True)
    linked = map(pathlib.Path, re.findall(r"(?m)^\s+(?:\S+ => )?(/.*) \(0x", listing))
    return list({path.name: path for path in (*loaded, *linked)}.values())


def copy_zones(target: pathlib.Path) -> None:
    # "localtime" is the building machine's zone, and the other two repeat the database.
    shutil.copytree(ZONES, target, symlinks=True, ignore=shutil.ignore_patterns("localtime", "posix", "right"))


def fill(build: pathlib.Path, root: pathlib.Path) -> None:
    """Makes the folder below `root`."""
    folder, original = root / PLACE.relative_to("/"), build / "bin/coordctl"
    program = folder / "bin" / original.name
    bundle.copy_stripped([original], program.parent)
    carried = with_libraries([original], (*LOADS, *GLIBC_PARTS))
    (folder / "lib").mkdir()
    for library in carried:
        shutil.copy(library, folder / "lib")
    loader = pathlib.PurePath(subprocess.check_output(["patchelf", "--print-interpreter", program], text=True).strip())
    subprocess.run(["patchelf", "--set-interpreter", PLACE / "lib" / loader.name, program], check=True)
    # Unlike RUNPATH, RPATH also applies to the libraries' own needs, and comes before the job's LD_LIBRARY_PATH.
    subprocess.run(["patchelf", "--force-rpath", "--set-rpath", PLACE / "lib", program], check=True)
    copy_zones(folder / "share/zoneinfo")
    bundle.list_packages([*carried, ZONES / "tzdata.zi"], (), folder)
    bundle.copy_licences([*carried, ZONES / "tzdata.zi"], (), folder / "licenses")
