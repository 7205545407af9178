"""Adds the C library to the archive, with its headers and its files for pkg-config and CMake.

The shared library contains its dependencies and hides their symbols. If it loaded them from libs/, the rest of
the user's program would get those copies too. For the same reason it uses the system's OpenSSL."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
CONTAINS = ("libnghttp2.a", "libprotobuf-c.a", "libxxhash.a")
# Debian compiles static libraries for executables, so in a shared library they cannot refer to glibc's variables.
# Only stderr is affected, and they get this copy of it.
OWN_STDERR = """#include <stdio.h>
FILE *contained_stderr;
__attribute__((constructor)) static void copy_stderr(void) { contained_stderr = stderr; }
"""


def _link(static: pathlib.Path, shared: pathlib.Path, soname: str) -> None:
    with tempfile.TemporaryDirectory(prefix="coord-library-") as top:
        copies = [f"{top}/{name}" for name in CONTAINS]
        for name, copy in zip(CONTAINS, copies):
            original = subprocess.check_output(["cc", f"-print-file-name={name}"], text=True).strip()
            subprocess.run(["objcopy", "--redefine-sym=stderr=contained_stderr", original, copy], check=True)
        options = ["-shared", "-fPIC", "-pthread", "-s", f"-Wl,-soname,{soname}"]
        options += ["-Wl,--no-undefined,-z,text,-z,relro,-z,now,-z,nodelete"]
        options += ["-Xlinker", f"--version-script={ROOT}/libcoord/libcoord.map"]
        inputs = ["-Wl,--whole-archive", str(static), "-Wl,--no-whole-archive", *copies, "-xc", "-"]
        subprocess.run(["cc", *options, "-o", shared, *inputs], input=OWN_STDERR, text=True, check=True)


def add(build: pathlib.Path, folder: pathlib.Path) -> pathlib.Path:
    """Returns the shared library. The folder must have the program coord-witness."""
    description = (build / "libcoord/coord.pc").read_text("utf-8")
    places = dict(re.findall(r"(?m)^(\w+)=\$\{prefix\}/+(.*)", description))
    lib, include = folder / places["libdir"], folder / places["includedir"]
    for target, files in {
        include / "coord": ROOT.glob("libcoord/include/coord/*.h"),
        include / "coord/v1": [ROOT / "proto/coord/v1/command.proto", ROOT / "proto/coord/v1/coord.proto"],
        lib / "pkgconfig": [build / "libcoord/coord.pc"],
        lib / "cmake/coord": build.glob("libcoord/coordConfig*.cmake"),
    }.items():
        target.mkdir(parents=True, exist_ok=True)
        for file in files:
            shutil.copyfile(file, target / file.name)
    subprocess.run(["strip", "--strip-debug", "-o", lib / "libcoord.a", build / "lib/libcoord.a"], check=True)
    version, major = re.findall(r"(?m)^Version: ((\d+).*)", description)[0]
    shared, soname = lib / f"libcoord.so.{version}", f"libcoord.so.{major}"
    _link(lib / "libcoord.a", shared, soname)
    (lib / soname).symlink_to(shared.name)
    (lib / "libcoord.so").symlink_to(soname)
    # The library looks for the witness in its own folder.
    (lib / "coord-witness").symlink_to(os.path.relpath(folder / "coord-witness", lib))
    return shared
