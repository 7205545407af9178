"""Seeded requests of every served kind, for transcript.py.

They aim at a few nodes below one folder, so that most meet a node that another request made or
watches. The generator learns from the replies which nodes exist."""

import base64
import hashlib
import random
import struct
from typing import NamedTuple

from support import jute
from support.jute import acl_of, number, sized

SYNC, CHILDREN_STAT, CHECK, CREATE_STAT, CHECK_WATCHES, REMOVE_WATCHES = 9, 12, 13, 15, 17, 18
CREATE_CONTAINER, CREATE_TTL, MULTI_READ, SET_WATCHES = 19, 21, 22, 101
EPHEMERALS, DESCENDANTS, SET_WATCHES_ALL, ADD_WATCH, WHO_AM_I = 103, 104, 105, 106, 107
CONTAINER, TTL, SEQUENTIAL_TTL = 4, 5, 6  # flags of a create
PERSISTENT, RECURSIVE, ONCE = 0, 1, 2  # modes of a watch; the first two are addWatch's
PING_XID, SET_WATCHES_XID = -2, -8
END_OF_MULTI = struct.pack(">i?i", -1, True, -1)

NAMES = ("a", "b", "c", "a-", "größe", "..x")
CHILDLESS = "box"  # containers get no children, so that neither server deletes one by itself
DEPTH_MAX = 4
DAY_MS = 86_400_000
USERS = ("alice:secret", "bob:")
BAD_ENDINGS = ("/", "//a", "/.", "/../a", "/a\0", "/\x01", "/\x7f", "/\uf8ff", "/\U0001f600")


def digest(user: str) -> str:
    return user.partition(":")[0] + ":" + base64.b64encode(hashlib.sha1(user.encode()).digest()).decode()


IDS = [("world", "anyone"), ("auth", ""), *(("digest", digest(user)) for user in USERS),
       ("ip", "127.0.0.1"), ("ip", "127.0.0.0/8"), ("ip", "192.0.2.0/24"), ("ip", "0.0.0.0/0")]
BAD_IDS = [("world", "nobody"), ("digest", "alice"), ("digest", "a:b:c"), ("ip", "127.0.0"),
           ("ip", "127.0.0.1/33"), ("ip", "127.0.0.256"), ("unknown", "x"), ("super", "")]


class Request(NamedTuple):
    op: int
    body: bytes
    shown: tuple  # what the body holds; its path first
    xid: int | None = None  # of the kinds that have a fixed one
    parts: tuple["Request", ...] = ()


def request(op: int, *fields: object) -> Request:
    def encoded(field: object) -> bytes:
        if isinstance(field, bool):
            return bytes([field])
        if isinstance(field, int):
            return number(field)
        if isinstance(field, list):
            return acl_of(field)
        assert field is None or isinstance(field, (str, bytes))
        return sized(field)
    return Request(op, b"".join(map(encoded, fields)), fields)


def with_ttl(create: Request, ttl_ms: int) -> Request:
    return Request(CREATE_TTL, create.body + struct.pack(">q", ttl_ms), (*create.shown, ttl_ms))


def multi(op: int, parts: list[Request]) -> Request:
    body = b"".join(struct.pack(">i?i", part.op, False, -1) + part.body for part in parts)
    return Request(op, body + END_OF_MULTI, tuple((p.op, *p.shown) for p in parts), parts=tuple(parts))


def auth(user: str) -> Request:
    return request(jute.AUTH, 0, "digest", user)._replace(xid=jute.AUTH_XID)


PING = Request(jute.PING, b"", (), PING_XID)


class Generator:
    def __init__(self, seed: int, top: str) -> None:
        self.random = random.Random(seed)
        self.top = top
        self.versions: dict[str, int] = {}  # of the nodes that probably exist

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def node(self) -> str:
        """One that exists, most of the time."""
        if self.versions and self.chance(0.75):
            return self.random.choice(list(self.versions))
        return self.new_node()

    def new_node(self) -> str:
        parents = [p for p in self.versions if p.count("/") < DEPTH_MAX and CHILDLESS not in p]
        parent = self.random.choice(parents) if parents and self.chance(0.6) else self.top
        return parent + ("/a" if self.chance(0.05) else "") + "/" + self.random.choice(NAMES)

    def spoiled(self, path: str) -> str:
        if self.chance(0.985):
            return path
        return self.random.choice([path[1:], *(path + ending for ending in BAD_ENDINGS)])

    def any_path(self) -> str:
        return self.top if self.chance(0.12) else self.spoiled(self.node())

    def data(self) -> bytes | None:
        return self.random.choice((None, b"", self.random.randbytes(3), self.random.randbytes(40)))

    def version(self, path: str) -> int:
        return self.random.choice((-1, -1, -1, self.versions.get(path, 0), self.versions.get(path, 0), 1, -2))

    def acl(self) -> list:
        if self.chance(0.7):
            return list(jute.OPEN)
        entries = [(self.random.choice((jute.ALL, self.random.randrange(32))),
                    *self.random.choice(BAD_IDS if self.chance(0.04) else IDS))
                   for _ in range(self.random.choice((0, 1, 1, 1, 1, 2, 2, 2, 3, 3, 4)))]
        return entries + entries[:self.chance(0.1)]

    def create(self, in_multi: bool) -> Request:
        path = self.new_node()
        flags = self.random.choice((0, 0, 0, 0, 0, 0, 1, 1, 2, 3, CONTAINER, TTL, SEQUENTIAL_TTL))
        if flags == CONTAINER:
            path = path.rpartition("/")[0] + "/" + CHILDLESS
            return request(CREATE_CONTAINER, path, self.data(), self.acl(), flags)
        if flags in (2, 3, SEQUENTIAL_TTL) and self.chance(0.3):
            path = path.rpartition("/")[0] + "/"
        if self.chance(0.01):
            flags = self.random.choice((-1, 7))
        made = request(self.random.choice((jute.CREATE, CREATE_STAT)), self.spoiled(path), self.data(),
                       self.acl(), flags)
        if (flags in (TTL, SEQUENTIAL_TTL)) == (in_multi or self.chance(0.97)):
            return with_ttl(made, self.random.choice((DAY_MS,) * 9 + (0, 1 << 40)))  # -1 can stop ZooKeeper
        return made

    def change(self, in_multi: bool = False) -> Request:
        path = self.node()
        op = self.random.choice((jute.CREATE,) * 4 + (jute.DELETE,) * 3 + (jute.SET,) * 3 + (CHECK,) * in_multi)
        version = -1 if in_multi and self.chance(0.6) else self.version(path)
        if op == jute.CREATE:
            return self.create(in_multi)
        return request(op, self.spoiled(path), *[self.data()][:op == jute.SET], version)

    def set_acl(self) -> Request:
        return request(jute.SET_ACL, self.spoiled(self.node()), self.acl(), self.random.choice((-1, -1, 0, 1)))

    def transaction(self) -> Request:
        parts = [self.change(True) for _ in range(self.random.choice((0, 1, 2, 2, 2, 3, 3, 6)))]
        if self.chance(0.3):  # parts that depend on each other
            path = self.new_node()
            chain = [request(jute.CREATE, path, b"", self.acl(), 0), request(jute.SET, path, b"1", 0),
                     request(jute.CREATE, path + "/n", b"", list(jute.OPEN), self.random.randrange(4)),
                     request(CHECK, path, 1), request(jute.DELETE, path + "/n", 0),
                     request(jute.DELETE, path, -1), request(jute.CREATE, path, None, self.acl(), 1)]
            parts = chain[:self.random.randint(2, len(chain))] + parts[:self.chance(0.3)]
        return multi(jute.MULTI, parts)

    def new_modes(self) -> dict[str, int]:
        """Of a new connection's watches, by path. No other connection watches the first path."""
        modes: dict[str, int] = {}
        self.mode(modes, f"{self.top}/private{self.random.getrandbits(32)}")
        return modes

    def mode(self, modes: dict[str, int], path: str) -> int:
        """A connection keeps to one mode for a path. In ZooKeeper 3.8 a second mode replaces the first."""
        return modes.setdefault(path, self.random.choice((ONCE,) * 6 + (PERSISTENT, RECURSIVE)))

    def watch(self, modes: dict[str, int]) -> Request:
        path = self.any_path()
        if is_private := self.chance(0.25):  # ZooKeeper 3.8's checkWatches finds those of others too
            path = next(iter(modes))
        mode = self.mode(modes, path)
        if self.chance(0.7 if is_private else 0.1):
            op = CHECK_WATCHES if is_private and self.chance(0.7) else REMOVE_WATCHES
            return request(op, path, self.random.randint(1, 3) if mode == ONCE else 3)
        if mode != ONCE:
            return request(ADD_WATCH, path, mode)
        return request(self.random.choice((jute.EXISTS, jute.GET, jute.CHILDREN, CHILDREN_STAT)), path, True)

    def read(self) -> Request:
        op = self.random.choice((jute.EXISTS, jute.GET, jute.GET, jute.CHILDREN, CHILDREN_STAT, jute.GET_ACL,
                                 jute.GET_ACL, SYNC, DESCENDANTS, EPHEMERALS, MULTI_READ, WHO_AM_I, jute.PING))
        if op == MULTI_READ:
            return multi(op, [request(self.random.choice((jute.GET, jute.CHILDREN)), self.any_path(), False)
                              for _ in range(self.random.randrange(4))])
        if op in (WHO_AM_I, jute.PING):
            return PING if op == jute.PING else request(op)
        if op in (EPHEMERALS, SYNC):
            return request(op, self.random.choice(("/", self.top, self.node(), self.top + "/a")))
        return request(op, self.any_path(), *([] if op in (jute.GET_ACL, DESCENDANTS) else [False]))

    def burst(self, modes: dict[str, int]) -> list[Request]:
        kinds = [self.change] * 8 + [self.transaction] * 2 + [self.read] * 5 + [lambda: self.watch(modes)] * 6
        # ZooKeeper answers `auth` out of turn, so nothing may be ahead of it.
        first = [auth(self.random.choice(USERS))] if self.chance(0.05) else []
        middle = [self.random.choice(kinds)() for _ in range(self.random.choice((1, 2, 5, 10, 20, 40)))]
        # It may judge a write by the ACL from before a setACL in flight, so nothing may follow that.
        return first + middle + [self.set_acl()][:self.chance(0.5)]

    def restored_watches(self, modes: dict[str, int], zxid: int) -> Request:
        op = self.random.choice((SET_WATCHES, SET_WATCHES_ALL))
        lists: list[list[str]] = [[] for _ in range(3 if op == SET_WATCHES else 5)]
        for path in dict.fromkeys(self.node() for _ in range(self.random.randrange(12))):
            mode = self.mode(modes, path)
            # For one path: data, children, both, or existence. A client has no other combination.
            for index in self.random.choice(((0,), (2,), (0, 2), (1,))) if mode == ONCE else (3 + mode,):
                if index < len(lists):
                    lists[index].append(path)
        body = b"".join(number(len(paths)) + b"".join(map(sized, paths)) for paths in lists)
        return Request(op, struct.pack(">q", zxid) + body, tuple(lists), SET_WATCHES_XID)

    def learn(self, asked: Request, error: int, result: list) -> None:
        if asked.op == jute.MULTI:
            for part, (op, part_result) in zip(asked.parts, result):
                if op != -1:
                    self.learn(part, 0, part_result)
        elif asked.op in (jute.CREATE, CREATE_STAT, CREATE_CONTAINER, CREATE_TTL):
            if error == 0:
                self.versions[result[0]] = 0
        elif asked.op == jute.SET and error == 0:
            self.versions[asked.shown[0]] = result[0].version
        elif error == jute.NO_NODE or (asked.op == jute.DELETE and error == 0):
            self.versions.pop(asked.shown[0], None)
