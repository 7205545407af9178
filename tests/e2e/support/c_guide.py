"""The first program of the C guide, as a user's CMake project."""

import pathlib

from support import manual


def write_project(folder: pathlib.Path, address: str, find_coord: str = "find_package(coord REQUIRED)") -> None:
    """The project builds the program `first`, which takes a lock in the cell at the address."""
    folder.mkdir()
    program = manual.blocks("use/library.md", "Acquiring a lock")[0].text
    assert "127.0.0.1:7400" in program
    (folder / "first.c").write_text(program.replace("127.0.0.1:7400", address))
    (folder / "CMakeLists.txt").write_text(
        f"cmake_minimum_required(VERSION 3.22)\nproject(first C)\n{find_coord}\n"
        "add_executable(first first.c)\ntarget_link_libraries(first PRIVATE coord::coord)\n"
    )
