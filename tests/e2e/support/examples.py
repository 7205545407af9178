"""Compiles the C programs of the manual."""

import os
import pathlib

from support import cell


def read(path):
    return pathlib.Path(cell.ROOT, path).read_text(encoding="utf-8")


def build_example(name, directory, *flags):
    return build_program(os.path.join(cell.ROOT, f"docs/examples/{name}.c"), os.path.join(directory, name), *flags)


def build_program(source, path, *flags):
    """Compiles as a user would."""
    libraries = os.path.join(os.path.dirname(cell.BIN), "lib")
    done = cell.run(["cc", "-Wall", "-Wextra", "-Werror", source, "-o", path,
                     "-I" + os.path.join(cell.ROOT, "libcoord/include"), "-L" + libraries,
                     "-Wl,-rpath," + libraries, "-lcoord", *flags], 60)
    assert done.returncode == 0, done.stderr
    return path


def build_sanitized(target: str, preset: str) -> str:
    """Builds a program of tests/unit/libcoord/CMakeLists.txt and the library with a sanitizer."""
    folder = f"{cell.ROOT}/build/keeper-{preset}"
    cell.run(["cmake", "--preset", preset, "-B", folder], 600, cwd=cell.ROOT, check=True)
    cell.run(["cmake", "--build", folder, "--target", target], 1800, check=True)
    return next(str(path) for path in pathlib.Path(folder).rglob(target))
