#!/usr/bin/python3
"""Makes blocks/VERSION.tar.xz: a killed Byzantine cell of the release that is being cut, with many blocks after its checkpoint.
Such a cell applies a block by the rules of its feature level, so each level needs a log that later releases replay.

    COORD_BIN=build/release/bin tests/e2e/release/blocks.py"""

import contextlib
import json
import pathlib
import shutil
import sys
import tarfile
import tempfile

sys.dont_write_bytecode = True
from support import byzantine, cell, release
import kinds
import make

# Their meaning depends on the level.
COMMANDS = """
lock /made/by/lock -- true
lock --transient /passing/1 -- true
lock --transient /pinned/1 -- {coordctl} put /pinned/1 content
lock --transient /parent/1 -- {coordctl} mkdir -p /parent
lock --transient --limit 2 /passing/pool -- true
lock --limit 2 /permits -- {coordctl} lock --keep 1h /permits
lock --wait 20s --keep 1h /pool
quota set /app nodes=100 lists=2
acl set / known=admin
rm -r /made
put /undone first
put /undone second
forget /undone
"""


def archive(old: release.Release) -> pathlib.Path:
    return pathlib.Path(cell.E2E, f"release/blocks/{old.version}.tar.xz")


def positions(own: cell.Cell) -> list[list[object]]:
    """Returns each member's last slot and state hash. An idle cell decides no block."""
    status = json.loads(own.ctl("status", "-o", "json").stdout)  # it fails without a quorum
    return [[member["applied"], member["state_hash"]] for member in status["members"]]


def store(new: release.Release, folder: str) -> None:
    with (
        byzantine.Byzantine({}, ("--checkpoint-slots", "30"), port=release.STORED_PORTS["byzantine"].start) as own,
        contextlib.ExitStack() as clients,
    ):
        cell.until(lambda: own.json("status")["level"] == new.level, 20, "the five have met")
        make.fill(own)
        own.wait_agree()
        own.kill_all()
        own.options = byzantine.SMALL  # no further checkpoint is due
        own.start()
        held = [
            clients.enter_context(own.begin("lock", "--ttl", "60s", *words)).line()
            for words in (["/held"], ["--limit", "1", "/pool"])
        ]
        for line in COMMANDS.format(coordctl=cell.COORDCTL).strip().splitlines():
            own.ok(*line.split())
        if own.ctl("create", "/undone", "again").returncode != 1:  # the log has its refusal too
            sys.exit("a node was created twice")
        told: dict[str, object] = {"held": held, **kinds.read_all(own)}
        own.wait_agree()
        told["positions"] = positions(own)
        own.kill_all()
        kinds.store(folder, told, members=own)
        shutil.copytree(own.tls, folder + "/operator")


def main() -> None:
    new = release.being_cut(cell.COORDD)
    with make.lasting(), tempfile.TemporaryDirectory() as top:
        store(new, top + "/byzantine")
        with tarfile.open(archive(new), "x:xz") as file:
            file.add(top + "/byzantine", "byzantine")


if __name__ == "__main__":
    main()
