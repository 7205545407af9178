#!/usr/bin/python3
"""A cell answers random requests exactly as Debian's ZooKeeper does (transcript.py).

`tests/run all` compares 100,000 requests with a running ZooKeeper; COORD_TEST_SEED moves the seeds.
The long tier needs no Java: it compares the first seeds with digests of ZooKeeper's answers.
After a change to the generator, the full test prints the new digests."""

import hashlib
import pathlib
import unittest

from support import cell, jute, realm, relays
import random_requests as ops
import transcript
from random_requests import request

REQUESTS = 1000  # of each seed
SEEDS = 100
SASL_USERS = ("ann", "bob", "boss")
RECORDED = ["20120fce94c6aa2b", "e6afaada9dd28663", "6abd3da4fa9ed981", "fcb3880b12f0990e", "9cf0f4c7ede63efa"]


def digest(lines):
    return hashlib.sha256("\n".join(lines).encode()).hexdigest()[:16]


def outside_the_folders(port):
    """The root, /zookeeper, and large contents."""
    script = transcript.Transcript(port)
    session = script.open()
    everybody = list(jute.OPEN)
    script.exchange(session, [
        request(jute.CREATE, "/first", bytes(1_000_000), everybody, 0), request(jute.EXISTS, "/first", False),
        request(ops.ADD_WATCH, "/", ops.RECURSIVE), request(jute.CREATE, "/", b"", everybody, 0),
        request(jute.CREATE, "/zookeeper", b"", everybody, 0), request(jute.DELETE, "/first", 0),
        *(request(jute.DELETE, path, -1) for path in ("/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config")),
        *(request(jute.CHILDREN, path, False) for path in ("/", "/zookeeper", "/zookeeper/quota")),
        request(ops.DESCENDANTS, "/"), request(ops.DESCENDANTS, "/zookeeper"),
        request(jute.CREATE, "/", b"", everybody, jute.SEQUENTIAL | jute.EPHEMERAL)])
    script.end(session, [])
    return script.lines()


def large(port):
    """Long and deep paths with watches, and replies of 5 and 12 MB."""
    script, everybody = transcript.Transcript(port), list(jute.OPEN)
    session, top = script.open(), "/" + "long" * 2048
    script.exchange(session, [request(jute.CREATE, top, bytes(1_000_000), everybody, 0), request(ops.ADD_WATCH, top, ops.RECURSIVE)])
    for path, flags in [(top + "/d" * n, 0) for n in range(1, 100)] + [(top + "/" + "ü" * 3500, jute.SEQUENTIAL | (n < 9)) for n in range(700)]:
        script.exchange(session, [request(jute.CREATE, path, b"", everybody, flags)])
    get, listing, deep = request(jute.GET, top, False), request(jute.CHILDREN, top, False), top + "/d" * 99
    for asked in (request(ops.CHILDREN_STAT, top, False), ops.multi(ops.MULTI_READ, [*[get] * 6, listing, get]),
                  request(ops.EPHEMERALS, top), request(jute.SET, deep, b"x", 0), request(jute.DELETE, deep, 1)):
        script.exchange(session, [asked])
    script.end(session, [])
    return [f"{line[:80]} {digest([line])}" for line in script.lines()]


def with_sasl(port):
    """Two users, a superuser and a stranger, at nodes with valid and invalid `sasl` ids."""
    script = transcript.Transcript(port)
    sessions = [script.open() for _ in range(4)]
    for session, user in zip(sessions, SASL_USERS):
        realm.log_in(session.client, user, "word")
    ids = ("ann", "bob", "Ann", "", "a/b/c", "ann@R", "a/b@R", "@", "a@b@c", "a/b/c@R", "a@R/b", "größe")
    acls = [[(perms, *who)] for perms in (jute.ALL, 1) for who in (("auth", ""), *(("sasl", each) for each in ids))]
    for index, acl in enumerate(acls):
        path = f"/sasl{index}"
        script.exchange(sessions[0], [request(jute.CREATE, path, b"", acl, 0)])
        for session in reversed(sessions):
            script.exchange(session, [
                request(ops.WHO_AM_I), request(jute.GET, path, False), request(jute.GET_ACL, path),
                request(jute.SET, path, b"new", -1), request(jute.CREATE, path + "/", b"", acls[0], jute.SEQUENTIAL)])
    for session in sessions:
        session.client.close()
    return script.lines()


class Reaping:
    """Containers and TTL nodes, of which some must go and some must stay."""

    def __init__(self, port):
        self.script = transcript.Transcript(port)
        self.session = self.script.open()

        def create(op, name, flags):
            return request(op, "/reaped" + name, b"", list(jute.OPEN), flags)
        self.script.exchange(self.session, [create(jute.CREATE, "", 0), ops.multi(jute.MULTI, [
            *(create(ops.CREATE_CONTAINER, name, ops.CONTAINER) for name in ("/unused", "/emptied", "/full")),
            *(ops.with_ttl(create(ops.CREATE_TTL, name, ops.TTL), ttl_ms)
              for name, ttl_ms in (("/brief", 1), ("/parent", 1), ("/lasting", ops.DAY_MS))),
            *(create(jute.CREATE, name + "/child", 0) for name in ("/emptied", "/full", "/parent")),
            request(jute.DELETE, "/reaped/emptied/child", -1)]), request(ops.ADD_WATCH, "/reaped", ops.RECURSIVE)])

    def left(self):
        return self.session.client.children("/reaped")


class Differential(unittest.TestCase):
    def setUp(self):
        own = self.enterContext(cell.Cell(cell.sized(1, 3), options=cell.STEADY))
        self.top = own.top
        users = realm.users_file(own.top, "".join(f"{user}:word\n" for user in SASL_USERS))
        self.port = self.enterContext(relays.serving(own, 1, "--sasl-users", users, "--sasl-super", "boss"))[0].port

    def test_the_first_seeds_get_the_answers_that_zookeeper_gave(self):
        for seed, recorded in enumerate(RECORDED):
            self.assertEqual(digest(transcript.of_seed(self.port, seed, REQUESTS)), recorded,
                             f"seed {seed}; COORD_TEST_FULL=1 shows the difference")

    @cell.full_only
    def test_a_running_zookeeper_gives_the_same_answers(self):
        reference = self.enterContext(relays.real_zookeeper("forceSync=no"))
        first = cell.SEED
        found = {"root": transcript.difference(outside_the_folders(reference), outside_the_folders(self.port))}
        found["large"] = transcript.difference(large(reference), large(self.port))
        digests = []
        for seed in range(first, first + SEEDS):
            theirs = transcript.of_seed(reference, seed, REQUESTS)
            digests.append(digest(theirs))
            found[f"seed {seed}"] = transcript.difference(theirs, transcript.of_seed(self.port, seed, REQUESTS))
        if any(found.values()):
            self.fail("\n\n".join([f"{name}, {text}" for name, text in found.items() if text][:5]))
        if first == 0:
            self.assertEqual(digests[:len(RECORDED)], RECORDED)

    @cell.full_only
    def test_sasl_identities_have_the_same_rights(self):
        jaas = pathlib.Path(self.top, "jaas.conf")
        jaas.write_text("Server { org.apache.zookeeper.server.auth.DigestLoginModule required "
                        + " ".join(f'user_{user}="word"' for user in SASL_USERS) + "; };")
        reference = self.enterContext(relays.real_zookeeper(
            "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider", "superUser=boss",
            java=[f"-Djava.security.auth.login.config={jaas}"]))
        self.assertIsNone(transcript.difference(with_sasl(reference), with_sasl(self.port)))

    @cell.full_only
    def test_both_delete_the_same_containers_and_ttl_nodes(self):
        both = [Reaping(port) for port in (self.enterContext(relays.real_zookeeper()), self.port)]
        cell.until(lambda: [each.left() for each in both] == 2 * [["full", "lasting", "parent", "unused"]], 70,
                   "both have looked for nodes to delete")
        for each in both:
            self.assertEqual(sorted(each.session.client.events), [(2, "/reaped/brief"), (2, "/reaped/emptied")])
            each.session.client.close()


if __name__ == "__main__":
    cell.main()
