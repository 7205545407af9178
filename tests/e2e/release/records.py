#!/usr/bin/python3
"""Stores what the gateway and the scheduled jobs of the release that is being cut write, so that later tests need not build its
programs. It runs once for each release.

    gateway/VERSION.tar.xz    from 0.7 on: the state file of a killed gateway, its claims, and the cell that has their locks
    jobs/VERSION.json         from 0.8 on: the record of each kind of call, with the option of coordctl for that call

    COORD_BIN=build/release/bin tests/e2e/release/records.py"""

import contextlib
import json
import os
import pathlib
import signal
import sys
import tarfile
from datetime import UTC, datetime

sys.dont_write_bytecode = True
from support import cell, gateways, release

HERE = pathlib.Path(cell.E2E, "release")
CLAIMS: tuple[dict[str, object], ...] = (
    {},
    {"shared": True},
    {"limit": 2},
    {"transient": True},
    {"value": "me"},
    {"delay_ms": 60000},
)
PYTHON = """import coord, datetime, sys
with coord.connect() as cell:
    cell.once(sys.argv[1], datetime.datetime.fromisoformat(sys.argv[2]), lambda grant: print(grant.tick))"""


def gateway_archive(old: release.Release) -> pathlib.Path:
    return HERE / f"gateway/{old.version}.tar.xz"


def jobs_file(old: release.Release) -> pathlib.Path:
    return HERE / f"jobs/{old.version}.json"


def daily_at(moment: datetime) -> str:
    return f"--once-at={moment.minute} {moment.hour} * * *"


def store_gateway(new: release.Release, own: cell.Cell) -> None:
    with gateways.Resuming(own) as gateway:
        claims = [gateway.hold(f"/claims/{number}", **kind) for number, kind in enumerate(CLAIMS)]
        own.kill_all()  # before it can see that the gateway has gone
        gateway.stop(signal.SIGKILL)
    told = pathlib.Path(own.top, "claims.json")
    told.write_text(json.dumps([json.loads(claim.body) for claim in claims]), "utf-8")
    with tarfile.open(gateway_archive(new), "x:xz") as archive:
        archive.add(own.servers[0].directory, "cell/1")
        for file in gateway.file, told:
            archive.add(file, file.name)


def store_jobs(new: release.Release, own: cell.Cell) -> None:
    tick = datetime.now(UTC).replace(second=0, microsecond=0)
    once_for = f"--once-for={tick.isoformat()}"
    options = ["--once-per=1d", once_for, daily_at(tick)]
    calls = [("coordctl", option, [cell.COORDCTL, "lock", option, "/job", "--", "true"]) for option in options]
    calls.append(("Python", once_for, [sys.executable, "-B", "-c", PYTHON, "/job", tick.isoformat()]))
    found = []
    for program, option, command in calls:
        cell.run(command, env={**own.environment(), "TZ": "UTC", "PYTHONPATH": cell.BIN + "/../python"}, check=True)
        found.append({"program": program, "option": option, "record": own.ok("get", "/job", "-o", "raw")})
        own.ok("rm", "/job")
    with open(jobs_file(new), "x", encoding="utf-8") as file:
        print(json.dumps(found, indent=2), file=file)


def compile_shim(folder: str) -> str:
    """Returns a library with which a server makes a directory that can be copied."""
    cell.run(["cc", "-shared", "-fPIC", str(HERE / "no_birth_times.c"), "-o", folder + "/shim.so"], check=True)
    return folder + "/shim.so"


def main() -> None:
    new = release.being_cut(cell.COORDD)
    port = release.STORED_PORTS["gateway"].start
    with contextlib.closing(cell.Cell(1, port=port)) as own:
        own.options += ("--wal-mib", "1", "--reserve-mib", "0")
        os.environ["LD_PRELOAD"] = compile_shim(own.top)
        own.init()
        own.start()
        store_jobs(new, own)
        store_gateway(new, own)


if __name__ == "__main__":
    main()
