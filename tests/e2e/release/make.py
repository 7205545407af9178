#!/usr/bin/python3
"""Makes VERSION.tar.xz with the programs of the release that is being cut. It runs once for each release: what a
release left behind stays what it is.

    format-N/    members that died while clients had locks, sessions and ephemeral nodes, and in
                 told.json what the cell said of all that
                 0.12 also has format-1/, a cell that `level_after = never` has held at its first level
    certs/, cell.backup, app.jsonl    from release 0.2 on: the other files of the last cell
    several/, memory/, byzantine/     from 0.3 on: two cells of one process, the second with a ZooKeeper
                 tree; the backup folder of a memory cell; a Byzantine cell with its backup
    seats/       from 0.4 on: seats on disk with a transient lock, a semaphore and SASL ACLs
    setup/       from 0.5 on: the folders of `coordctl setup`, and the members that ran with them

records.py stores what the release's gateway and scheduled jobs wrote, and blocks.py the logs of its Byzantine cells.

    COORD_BIN=build/release/bin tests/e2e/release/make.py"""

import contextlib
import json
import os
import shutil
import sys
import tarfile
import tempfile
from collections.abc import Iterator

sys.dont_write_bytecode = True
HERE = os.path.dirname(os.path.abspath(__file__))
from support import byzantine, cell, memory_cell, past, relays, release, secure
import kinds

OPTIONS = ("--lease-ms", "5000", "--wal-mib", "1", "--reserve-mib", "0", "--checkpoint-slots", "30",
           "--log-keep-slots", "10")

TOLD = {"status": ["status"], "nodes": ["ls", "-R", "/"], "locks": ["locks"],
        "sessions": ["session", "ls"]}
CONTENTS = ("/app/config", "/app/bytes", "/app/größe", "/app/again", "/app/worker", "/locks/leader",
            "/many/1", "/late/1")


def fill(own):
    """What a user may have there, some of it in the saved state and some in the log alone."""
    own.ok("history-limit", "3650d")  # the longest, so that later tests still find this history
    own.ok("put", "--parents", "/app/config", "colour=blue")
    for colour in ("red", "green"):
        own.ok("put", "/app/config", "colour=" + colour)
    own.ok("mkdir", "/app/empty")
    own.ok("put", "/app/bytes", "-", input="\x01\n\x7f" * 3000)
    own.ok("put", "/app/größe", "zwölf")
    own.ok("put", "/app/again", "first")
    own.ok("rm", "/app/again")
    own.ok("put", "/app/again", "second")
    own.ok("put", "/app/secret", "leaked")
    own.ok("put", "/app/secret", "replaced")
    own.ok("forget", "/app/secret")
    own.ok("lock", "/locks/once", "--", "true")
    for number in range(5):
        own.ok("create", "--sequential", "--parents", "/queue/job-", str(number))
        own.ok("lock", "/locks/often", "--", "true")
    own.write("/many", 40)


def hold(own):
    """Each with a lease of a minute, which the next leader grants anew."""
    ttl = ("--ttl", "60s")
    for arguments in (("lock", *ttl, "/locks/often"),
                      ("lock", *ttl, "--shared", "--delay", "3s", "/locks/shared"),
                      ("lock", *ttl, "--shared", "/locks/shared"),
                      ("elect", *ttl, "/locks/leader", "--value", "10.0.0.1:80")):
        yield own.begin(*arguments).__enter__()
    yield own.begin("create", "--ephemeral", *ttl, "/app/worker", "here").__enter__()
    yield own.begin("lock", *ttl, "/locks/often").__enter__()


def restrict(own: secure.Secured) -> None:
    """All that level 3 added to the state, and a revoked certificate."""
    for name in "alice", "mallory":
        own.certs.user(name)
    own.certs.ok("revoke", "mallory")
    for server in own.servers:
        shutil.copy(own.certs.dir / "crl.pem", server.directory + "/tls")
    own.ok("acl", "set", "/", "known=read", "carol=admin")
    own.ok("acl", "set", "/app", "alice=write", "shop/*=lock")
    own.ok("quota", "set", "/app", "nodes=100", "bytes=20KiB")
    own.ok("quota", "set", "--who", "alice", "sessions=20", "watches=30", "rate=1000")
    own.ok("member", "set", "2", "--zone", "north")
    own.ok("lock", "--keep", "720h", "--note", "disk swap", "/kept/alone")
    own.ok("lock", "--keep", "720h", "--shared", "/kept/shared")


def crash(own: secure.Secured, folder: str) -> None:
    clients = list(hold(own))
    own.wait_in_line("/locks/often")
    cell.until(lambda: own.ctl("stat", "/app/worker").returncode == 0 and len(
        own.lock("/locks/shared")["holders"]) == 2 and own.lock("/locks/leader"), 10, "all hold")
    own.write("/late", 10)
    own.wait_agree()
    told = {name: own.json(*words) for name, words in TOLD.items()}
    told["nodes"] = told["nodes"]["entries"]
    told["contents"] = {path: own.ok("get", path, "-o", "raw") for path in CONTENTS}
    told |= {name: own.json(name, "ls") for name in ("acl", "quota", "member")}
    told["past"] = past.of_stored(own)
    own.ok("backup", os.path.join(folder, "../cell.backup"))
    own.ok("export", "/app", os.path.join(folder, "../app.jsonl"))
    shutil.copytree(own.certs.dir, os.path.join(folder, "../certs"))
    own.kill_all()
    for client in clients:
        client.__exit__()
    for server in own.servers:
        shutil.copytree(server.directory, os.path.join(folder, str(server.id)))
    with open(os.path.join(folder, "told.json"), "w", encoding="utf-8") as file:
        json.dump(told, file, separators=(",", ":"), ensure_ascii=False)


def make(level: int, folder: str) -> None:
    ports = release.STORED_PORTS[level]
    with secure.Secured(len(ports), port=ports.start, options=OPTIONS) as own:
        fill(own)
        restrict(own)
        os.mkdir(folder)
        crash(own, folder)


def make_several(folder: str) -> None:
    with kinds.several() as own:
        for part in own:
            fill(part)
        with relays.serving(own["blue"]) as (relay,), kinds.kazoo(relay) as client:
            kinds.plant_tree(client)
            told = {"tree": kinds.read_tree(client)}
        told |= {part.name: kinds.read_all(part) for part in own}
        own.first.kill_all()
        kinds.store(folder, told, **{part.name: part for part in own})


def make_memory(folder: str) -> None:
    with memory_cell.MemoryCell(1) as own:
        fill(own)
        kinds.store(folder, kinds.read_all(own))
        own.kill_all()
        own.options += ("--backup-dir", folder, "--backup-every", "1s")
        own.start()
        cell.until(lambda: " info backup " in own.servers[0].said(), 10, "it has made a backup")


def make_byzantine(folder: str) -> None:
    with byzantine.Byzantine(port=release.STORED_PORTS["byzantine"].start) as own:
        fill(own)
        with own.begin("lock", "--ttl", "60s", "/held") as holder, contextlib.ExitStack() as clients:
            told: dict[str, object] = {"held": holder.line(), **kinds.read_all(own)}
            told["claims"] = kinds.claim(own, clients)
            own.ok("backup", own.top + "/cell.backup")
            own.kill_all()
        kinds.store(folder, told, members=own)
        shutil.copy(own.top + "/cell.backup", folder)
        shutil.copytree(own.tls, folder + "/operator")


def make_seats(folder: str) -> None:
    with kinds.seats() as own, contextlib.ExitStack() as clients:
        fill(own)
        own.reboot(own.server(2))
        with kinds.sasl_client(own, "ann") as ann:
            ann.create("/anns", b"hers", kinds.ANNS)
        told: dict[str, object] = {"claims": kinds.claim(own, clients), "seats": list(own.wait_seated().items()), **kinds.read_all(own)}
        own.wait_agree()
        own.kill_all()
        kinds.store(folder, told, members=own)


def make_setup(folder: str) -> None:
    with contextlib.closing(kinds.SetUp()) as own:
        own.write_folders("--name", "prod")
        own.boot(*own.servers)
        member = f"--tls-dir={own.prod}/member-1"
        own.ok(member, "found", "--no-wait", "--deadline", "20s")
        own.ok(member, "acl", "set", "/", "admin=admin")
        fill(own)
        told: dict[str, object] = {"seats": list(own.wait_seated().items()), **kinds.read_all(own)}
        own.wait_agree()
        own.kill_all()
        kinds.store(folder, told, members=own)
        shutil.copytree(own.prod, folder + "/members/prod")


@contextlib.contextmanager
def lasting() -> Iterator[None]:
    """Within it, certificates do not expire, and directories can be copied."""
    with tempfile.TemporaryDirectory() as tools:
        cell.run(["cc", "-shared", "-fPIC", HERE + "/wide_dates.c", HERE + "/no_birth_times.c",
                  "-o", tools + "/dates.so"], check=True)
        os.environ["LD_PRELOAD"] = tools + "/dates.so"
        yield


def main() -> None:
    new = release.being_cut(cell.COORDD)
    with lasting(), tempfile.TemporaryDirectory() as top:
        make(new.level, f"{top}/format-{new.level}")
        make_several(top + "/several")
        make_memory(top + "/memory")
        make_byzantine(top + "/byzantine")
        make_seats(top + "/seats")
        make_setup(top + "/setup")
        with tarfile.open(new.stored, "x:xz") as archive:
            for name in sorted(os.listdir(top)):
                archive.add(os.path.join(top, name), name)


if __name__ == "__main__":
    main()
