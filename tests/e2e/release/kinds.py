"""What make.py and test_release_kinds.py share about the kinds of cell that releases 0.3 to 0.5 added."""

import contextlib
import json
import os
import shutil

from kazoo.client import KazooClient
from kazoo.security import make_digest_acl

from support import cell, jute, machines, memory_cell, past, realm, relays, release

ANNS = [(jute.ALL, "sasl", "ann")]


def several():
    return machines.Machines(("red", "blue"), 3, ("--wal-mib", "1", "--reserve-mib", "0", *cell.STEADY),
                             port=release.STORED_PORTS["several"].start)


def seats():
    return memory_cell.DiskCell(3, port=release.STORED_PORTS["seats"].start)


class SetUp(memory_cell.MemoryCell):
    """Three servers with the folders of `coordctl setup`, which are in `prod` beside their directories."""

    def __init__(self):
        super().__init__(3, ("--wal-mib", "1", "--reserve-mib", "0"), port=release.STORED_PORTS["setup"].start)
        self.prod = f"{self.top}/prod"

    def write_folders(self, *options):
        return self.ok("setup", self.prod, *options, *(server.address for server in self.servers))

    def arguments(self, seat):
        folder = f"{self.prod}/member-{seat}"
        return ("--config", f"{folder}/coordd.conf", "--tls-dir", folder, "--backup-dir", f"{self.top}/backups-{seat}",
                "--metrics-listen", f"127.0.0.1:{cell.free_ports(1)}", *self.options)

    def environment(self):
        return {**super().environment(), "COORD_TLS": f"{self.prod}/admin"}


def claim(own, clients):
    """A transient lock, and a semaphore with a holder and a waiter. Returns the sequencers."""
    def begin(*words):
        return clients.enter_context(own.begin("lock", "--ttl", "60s", *words))
    held = [begin("--transient", "/orders/7").line(), begin("--limit", "1", "/pool").line()]
    begin("--limit", "1", "/pool")
    own.wait_in_line("/pool")
    return held


@contextlib.contextmanager
def sasl_client(own, user):
    users = realm.users_file(own.top, f"{user}:word")
    with relays.Relay(own, "--init", "--sasl-users", users) as relay, jute.Client(relay.port) as client:
        yield realm.log_in(client, user, "word")


def read_cell(own):
    """Its data, and a new fencing token."""
    sequencer = own.ok("lock", "/locks/often", "--", "printenv", "COORD_LOCK_SEQUENCER")
    return {"data": [own.ok("export", path) for path in ("/app", "/queue", "/many")],
            "token": int(sequencer.split(":")[3])}


def read_all(own: cell.Cell) -> dict[str, object]:
    return {**read_cell(own), "past": past.of_stored(own)}


def store(folder, told, **stopped):
    """Writes told.json, and copies the members of each stopped cell to a folder of its name."""
    os.mkdir(folder)
    with open(os.path.join(folder, "told.json"), "w", encoding="utf-8") as file:
        json.dump(told, file)
    for name, own in stopped.items():
        for server in own.servers:
            shutil.copytree(server.directory, os.path.join(folder, name, str(server.id)))


@contextlib.contextmanager
def kazoo(relay):
    client = KazooClient(relay.address, timeout=30, auth_data=[("digest", "alice:secret")])
    client.start(cell.deadline(10))
    try:
        yield client
    finally:
        client.stop()
        client.close()


def plant_tree(client):
    client.create("/app/config", b"one", makepath=True)
    client.set("/app/config", b"\0two")
    client.create("/app/private", None)
    client.set_acls("/app/private", [make_digest_acl("alice", "secret", all=True)])
    for _ in range(3):
        last = client.create("/app/jobs/n-", sequence=True, makepath=True)
    client.delete(last)


def read_tree(client, path="/app"):
    data, stat = client.get(path)
    return {"data": repr(data), "stat": list(stat),
            "acl": [[entry.perms, *entry.id] for entry in client.get_acls(path)[0]],
            "children": {name: read_tree(client, f"{path}/{name}") for name in client.get_children(path)}}
