#!/usr/bin/python3
"""Writes tests/unit/state/hashes/recorded.txt. This tree only makes the logs; the state machine of the last release applies them.
The levels that a release adds are recorded while it is being cut, by this tree's state machine.

    cmake --build --preset test && tests/e2e/release/hashes.py"""

import pathlib
import shutil
import sys
import tempfile
from collections.abc import Iterable

sys.dont_write_bytecode = True
from support import cell, release

FOLDER = "tests/unit/state/hashes"
RECORDED = pathlib.Path(cell.ROOT, FOLDER, "recorded.txt")
SEEDS = range(1, 9)
HEAD = """# The digests of the state hashes along random logs, as the released code computes them. test_state_hashes.c
# compares this tree with them. Only tests/e2e/release/hashes.py writes this file.
# feature level, seed, digest
"""


def output(*command: object, given: bytes = b"") -> bytes:
    done = cell.run(list(map(str, command)), text=False, input=given)
    if done.returncode != 0:
        raise RuntimeError(f"{command}: {done.returncode}: {done.stderr.decode()}")
    return bytes(done.stdout)


def build_replay(old: release.Release, top: pathlib.Path) -> pathlib.Path:
    old.build()
    program = top / old.version
    output(
        "cc",
        "-std=gnu11",
        f"-I{top}",
        f"-I{old.tree}",
        "-I" + old.source("build/release/**/coord/v1/coord.pb-c.h").removesuffix("/coord/v1/coord.pb-c.h"),
        top / FOLDER / "replay.c",
        top / FOLDER / "entry.c",
        "-o",
        program,
        f"-L{old.lib}",
        "-lcoord_state",
        "-lcoord_proto",
        "-lcoord_base",
        "-lprotobuf-c",
        "-lxxhash",
    )
    return program


def lines(replay: object, levels: Iterable[int]) -> str:
    return "".join(
        f"{level} {seed} {output(replay, given=output(f'{cell.HELPERS}/state-log', level, seed)).decode()}"
        for level in levels
        for seed in SEEDS
    )


def of_the_releases() -> str:
    """The text of the file."""
    with tempfile.TemporaryDirectory() as name:
        top = pathlib.Path(name)
        shutil.copytree(RECORDED.parent, top / FOLDER)
        text = HEAD + lines(build_replay(release.LAST, top), range(1, release.LAST.level + 1))
    if release.LAST.level < release.ALL[-1].level:
        text += lines(f"{cell.HELPERS}/state-replay", release.ALL[-1].formats)
    return text


if __name__ == "__main__":
    RECORDED.write_text(of_the_releases(), encoding="ascii")
