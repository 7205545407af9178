#!/usr/bin/python3
"""Writes tests/unit/state/hashes/recorded.txt. This tree only makes the logs; the state machines of the releases apply them.
Of the releases whose programs the tests run, all that know a level must agree on it.

    cmake --build --preset test --target state-log && tests/e2e/release/hashes.py"""

import pathlib
import shutil
import sys
import tempfile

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
    output("cc", "-std=gnu11", *(["-DBEFORE_LEVEL_5"] if old.level < 5 else []), f"-I{top}", f"-I{old.tree}",
           "-I" + old.source("build/release/**/coord/v1/coord.pb-c.h").removesuffix("/coord/v1/coord.pb-c.h"),
           top / FOLDER / "replay.c", top / FOLDER / "entry.c", "-o", program, f"-L{old.lib}",
           "-lcoord_state", "-lcoord_proto", "-lcoord_base", "-lprotobuf-c", "-lxxhash")
    return program


def of_the_releases() -> str:
    """The text of the file."""
    with tempfile.TemporaryDirectory() as name:
        top = pathlib.Path(name)
        shutil.copytree(RECORDED.parent, top / FOLDER)
        programs = {old: build_replay(old, top) for old in release.SERVED}
        text = HEAD
        for level in range(1, release.LAST.level + 1):
            for seed in SEEDS:
                log = output(f"{cell.HELPERS}/state-log", level, seed)
                digests = {old.version: output(program, given=log).decode() for old, program in programs.items() if old.level >= level}
                if len(set(digests.values())) > 1:
                    raise AssertionError(f"the releases differ at level {level} with seed {seed}: {digests}")
                text += f"{level} {seed} {digests[release.LAST.version]}"
        return text


if __name__ == "__main__":
    RECORDED.write_text(of_the_releases(), encoding="ascii")
