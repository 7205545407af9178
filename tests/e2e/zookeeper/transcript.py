"""What a server answers to the requests of one seed, as lines that hold for every right server.

Three sessions take turns. Each sends a burst of pipelined requests and reads the replies, so the
order of all requests is fixed. Sessions lose connections, stay away, restore watches and end.
The lines have every reply and event in the order of its connection, without these accidents:

- Times are left out, and a session id becomes the session's number.
- A zxid becomes the number of changes up to it.
- Names and identities are sorted, and so are the events of a session's end."""

import bisect
import dataclasses
import itertools
from collections.abc import Iterator
from typing import Any

from support import jute
from support.jute import Client, Reader, Reply, number, sized
import random_requests as ops
from random_requests import Generator, Request

SESSIONS = 3
CREATES = (jute.CREATE, ops.CREATE_STAT, ops.CREATE_CONTAINER, ops.CREATE_TTL)
CHANGES = (*CREATES, jute.DELETE, jute.SET)  # on a cell, setACL takes no zxid


def names(reader: Reader) -> list[str]:
    return sorted(reader.text() for _ in range(reader.take("i")[0]))


def acl(reader: Reader) -> list:
    """An entry of the scheme `auth` becomes digests in any order, and in ZooKeeper may repeat one."""
    entries = [(reader.take("i")[0], reader.text(), reader.text()) for _ in range(reader.take("i")[0])]
    entries = [entry for i, entry in enumerate(entries) if entry[1] != "digest" or entry not in entries[:i]]
    return sorted(entries) if sum(scheme == "digest" for _, scheme, _ in entries) > 1 else entries


def identities(reader: Reader) -> list:
    return sorted((reader.text(), reader.text()) for _ in range(reader.take("i")[0]))


def results(reader: Reader) -> Iterator[tuple]:
    while not (head := reader.take("i?i"))[1]:
        yield head[0], [head[2], *reader.take("i")] if head[0] == -1 else body(head[0], reader)


LAYOUTS: dict[int, tuple] = {
    **dict.fromkeys(CREATES, (Reader.text, Reader.stat)),
    **dict.fromkeys((jute.CREATE, ops.SYNC), (Reader.text,)),
    **dict.fromkeys((jute.EXISTS, jute.SET, jute.SET_ACL), (Reader.stat,)),
    **dict.fromkeys((jute.CHILDREN, ops.EPHEMERALS), (names,)),
    jute.GET: (Reader.buffer, Reader.stat), jute.GET_ACL: (acl, Reader.stat),
    ops.CHILDREN_STAT: (names, Reader.stat), ops.WHO_AM_I: (identities,),
}


def body(op: int, reader: Reader) -> list:
    if op in (jute.MULTI, ops.MULTI_READ):
        return list(results(reader))
    return [field(reader) for field in LAYOUTS.get(op, ())]


@dataclasses.dataclass
class Zxid:
    value: int


@dataclasses.dataclass
class Session:
    number: int
    client: Client
    is_away: bool = False
    modes: dict[str, int] = dataclasses.field(default_factory=dict)  # of its connection's watches
    zxids: list[int] = dataclasses.field(default_factory=list)  # that it has seen


class Transcript:
    def __init__(self, port: int) -> None:
        self.port = port
        self.entries: list[tuple] = []
        self.changes: set[int] = set()  # their zxids
        self.numbers = {0: 0}  # of sessions, by id
        self.count = 0  # of requests

    def open(self) -> Session:
        client = Client(self.port)
        self.numbers[client.session] = len(self.numbers)
        return Session(self.numbers[client.session], client)

    def resume(self, session: Session) -> None:
        client = Client(self.port, resumes=session.client)
        session.client.close()
        self.entries.append((session.number, "resumed", client.timeout_ms, self.numbers.get(client.session),
                             client.password == session.client.password))
        session.client, session.is_away = client, False

    def exchange(self, session: Session, burst: list[Request], sort: bool = False) -> list:
        """Returns each request with its error and its result."""
        client, xids, answers = session.client, [], []
        for asked in burst:
            client.xid += 1
            xids.append(asked.xid or client.xid)
        client.socket.sendall(b"".join(sized(number(xid, r.op) + r.body) for xid, r in zip(xids, burst)))
        for xid, asked in zip(xids, burst):
            events = []
            while (reply := Reply(client.frame())).xid == jute.EVENT_XID:
                events.append((session.number, "event", reply.zxid, reply.error, *reply.take("ii"), reply.text()))
            assert reply.xid == xid, f"the reply {reply.xid} came in the place of {xid}"
            result = [] if reply.error else body(asked.op, reply)
            self.entries += sorted(events) if sort else events
            self.entries.append((session.number, asked.op, asked.shown, "->", reply.error,
                                 self._zxid(session, asked, reply, result), self._plain(result),
                                 reply.data[reply.at:]))
            answers.append((asked, reply.error, result))
        self.count += len(burst)
        return answers

    def _zxid(self, session: Session, asked: Request, reply: Reply, result: list) -> Zxid | int | None:
        if asked.op == jute.AUTH:
            return reply.zxid
        if asked.xid == ops.SET_WATCHES_XID or asked.op == jute.CLOSE:
            return None  # setWatches has 0 on a cell; the end of a session may be no change
        parts = [op for op, _ in result] if asked.op == jute.MULTI else [asked.op]
        if reply.error == 0 and any(op in CHANGES for op in parts):
            self.changes.add(reply.zxid)
        session.zxids.append(reply.zxid)
        return Zxid(reply.zxid)

    def _plain(self, value: Any) -> Any:
        if isinstance(value, jute.Stat):
            assert value.ctime <= value.mtime, value
            self.changes |= {value.czxid, value.mzxid, value.pzxid}
            return (Zxid(value.czxid), Zxid(value.mzxid), Zxid(value.pzxid), value.version, value.cversion,
                    value.aversion, self.numbers[value.owner], value.length, value.children)
        return [self._plain(each) for each in value] if isinstance(value, (list, tuple)) else value

    def end(self, session: Session, others: list[Session]) -> None:
        present = [other for other in others if other is not session and not other.is_away]
        for each in (session, *present):
            self.exchange(each, [ops.PING])
        self.exchange(session, [ops.request(jute.CLOSE)], sort=True)
        self.entries.append((session.number, "after its end", session.client.rest()))
        for each in present:
            self.exchange(each, [ops.PING], sort=True)
        with Client(self.port, resumes=session.client) as late:
            self.entries.append((session.number, "resumed late", late.timeout_ms, late.session, late.password))
        session.client.close()

    def lines(self) -> list[str]:
        changes = sorted(self.changes)

        def shown(value: Any) -> str:
            if isinstance(value, Zxid):
                return f"z{bisect.bisect_right(changes, value.value)}"
            return f"({' '.join(map(shown, value))})" if isinstance(value, (list, tuple)) else ascii(value)
        return [shown(entry)[1:-1] for entry in self.entries]


def of_seed(port: int, seed: int, count: int) -> list[str]:
    """Of at least `count` requests, in a folder that the seed names."""
    script, generator = Transcript(port), Generator(seed, f"/seed{seed}")
    sessions = [script.open() for _ in range(SESSIONS)]
    script.exchange(sessions[0], [ops.request(jute.CREATE, generator.top, b"", list(jute.OPEN), 0)])
    for session in sessions:
        script.exchange(session, [ops.PING])
    while script.count < count:
        index = generator.random.randrange(SESSIONS)
        session = sessions[index]
        session.modes = session.modes or generator.new_modes()
        if session.is_away:
            script.resume(session)
            seen = session.zxids[-min(generator.random.choice((1, 1, 30)), len(session.zxids))]
            script.exchange(session, [generator.restored_watches(session.modes, seen)])
        elif generator.chance(0.08):
            script.exchange(session, [ops.PING])
            session.is_away, session.modes = True, {}
            session.client.close()
        elif generator.chance(0.03):
            script.end(session, sessions)
            sessions[index] = script.open()
            script.exchange(sessions[index], [ops.PING])
        else:
            for answer in script.exchange(session, generator.burst(session.modes)):
                generator.learn(*answer)
    while sessions:
        session = sessions.pop()
        if session.is_away:
            script.resume(session)
        script.end(session, sessions)
    return script.lines()


def difference(reference: list[str], ours: list[str], context: int = 6) -> str | None:
    """The first one, with the lines around it."""
    for index, (theirs, mine) in enumerate(itertools.zip_longest(reference, ours)):
        if theirs != mine:
            return "\n".join([f"line {index}:", *(f"both       {line}" for line in ours[:index][-context:]),
                              *(f"ZooKeeper  {line}" for line in reference[index:index + 2]),
                              *(f"Coord      {line}" for line in ours[index:index + 2])])
    return None
