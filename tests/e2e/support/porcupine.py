"""Builds the program of tests/checkers/porcupine."""

import pathlib

from support import cell, registries

SOURCES = pathlib.Path(cell.ROOT, "tests/checkers/porcupine")


def judge() -> str:
    files = [*SOURCES.glob("*.go"), *SOURCES.glob("go.*")]
    return str(registries.fetched("porcupine", files, "go", "build", "-o", "judge") / "judge")
