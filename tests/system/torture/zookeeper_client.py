"""ZooKeeper clients of one host, for zookeeper_run.py: TRACE NAME SEED PORT...

Each thread has one session at a time, which it moves between the relays at those ports. It checks
what it can alone, and appends to TRACE what must be compared with other clients:

    anomaly TEXT
    saw BEGAN ENDED VERSION     of the shared node; `made` if this client wrote that version
    believes NUMBER FROM UNTIL  that its node of the lock's queue is the first
    releases NUMBER AT
    count WHAT"""

import os
import random
import signal
import struct
import sys
import threading
import time
import traceback

from support import jute
from support.jute import Client, Refused, number, sized

WORKERS = 3
TIMEOUT_MS = 2000
BURST_MAX = 20
PAUSE_S = 0.05
SHARED, QUEUE = "/shared", "/queue"
SET_WATCHES, SET_WATCHES_XID, DATA_CHANGED = 101, -8, 3
SYSTEM_ERROR, BAD_VERSION, NODE_EXISTS, SESSION_EXPIRED = -1, -103, -110, -112


class Anomaly(Exception):
    pass


def demand(condition: object, complaint: str) -> None:
    if not condition:
        raise Anomaly(complaint)


class Connection(Client):
    zxid = 0  # the highest that its worker has seen

    def reply(self) -> jute.Reply:
        reply = super().reply()
        if reply.xid != SET_WATCHES_XID:
            demand(reply.zxid >= self.zxid, f"the zxid {reply.zxid} came after {self.zxid}")
            self.zxid = reply.zxid
        return reply

    def ensure(self, path: str, data: bytes = b"", flags: int = 0) -> None:
        try:
            self.create(path, data, flags=flags)
        except Refused as refusal:
            if refusal.args[0] != NODE_EXISTS:
                raise


class Worker:
    def __init__(self, trace: int, name: str, seed: str, ports: list[int]) -> None:
        self.trace, self.name, self.ports = trace, name, ports
        self.random = random.Random(seed + name)
        self.client: Connection | None = None
        self.is_settled = False  # its session's ephemeral node is known to be there
        self.expired: list[int] = []  # sessions whose nodes are still to be looked for
        self.acknowledged = self.sent = 0  # numbers in its own node
        self.skipped: int | None = 0  # of those, by a full disk; None if that is not known
        self.watched: int | None = None  # the version at which its watch was set
        self.has_event = False
        self.hold_until: dict[int, float] = {}  # by number in the queue; 0 once it is released

    def note(self, *words: object) -> None:
        os.write(self.trace, " ".join(map(str, words)).encode() + b"\n")

    def connect(self) -> None:
        old = self.client if self.client and self.client.timeout_ms else None
        try:
            new = Connection(self.random.choice(self.ports), TIMEOUT_MS, old)
        except AssertionError as error:  # no leader for a long time
            raise ConnectionError from error
        new.socket.settimeout(TIMEOUT_MS / 1500)
        if self.client:
            new.zxid, new.events = self.client.zxid, self.client.events
        self.client = new
        if old and not new.timeout_ms:
            self.note("count", "expiries")
            self.expired.append(old.session)
            self.is_settled, self.watched, self.has_event = False, None, False
            new.events.clear()
            raise ConnectionError
        demand(not old or new.session == old.session, "a resumed session has another id")
        self.note("count", "resumptions" if old else "sessions")
        self.take_events()
        if self.watched is not None and not self.has_event:
            new.socket.sendall(sized(number(SET_WATCHES_XID, SET_WATCHES) + struct.pack(">q", new.zxid)
                                     + number(1) + sized(SHARED) + number(0, 0)))
            demand(new.reply().error == 0, "setWatches failed")

    def check_session(self) -> None:
        client = self.client
        for path in (SHARED, QUEUE, "/alive", f"/{self.name}") if not self.sent else ():
            client.ensure(path, b"0")
        if not self.is_settled:
            client.ensure(f"/alive/{client.session}", flags=jute.EPHEMERAL)
            self.is_settled = True
        alive = set(map(int, client.children("/alive")))
        demand(client.session in alive, f"the live session {client.session} lost its node")
        demand(alive.isdisjoint(self.expired), f"a node outlived one of the sessions {self.expired}")
        self.expired.clear()

    def write_in_order(self) -> None:
        """Each write stores the next number. So a lost, repeated or late one shows in the version."""
        client, path = self.client, f"/{self.name}"
        data, stat = client.get(path)
        last = int(data)
        demand(self.acknowledged <= last <= self.sent,
               f"{path} has {last}; {self.acknowledged} was acknowledged and {self.sent} sent")
        demand(self.skipped in (None, last - stat.version), f"{path} has {last} at version {stat.version}")
        self.skipped, self.acknowledged = last - stat.version, last
        self.sent = last + self.random.randint(1, BURST_MAX)
        burst = [(op, n) for n in range(last + 1, self.sent + 1)
                 for op in (jute.SET, jute.GET)[:self.random.choice((1, 1, 2))]]
        first_xid = client.xid + 1
        client.socket.sendall(b"".join(
            client.request(op, sized(path) + (sized(str(n)) + number(-1) if op == jute.SET else b"\0"))
            for op, n in burst))
        for xid, (op, n) in enumerate(burst, first_xid):
            reply = client.reply()
            demand(reply.xid == xid, f"the reply {reply.xid} came in the place of {xid}")
            if reply.error:
                self.skipped = None if reply.error == SYSTEM_ERROR else self.skipped
                raise Refused(reply.error)
            demand(op == jute.SET or int(reply.buffer()) == n, f"a read behind write {n} of {path} saw another")
            demand(reply.stat().version == n - self.skipped, f"write {n} of {path} has a wrong version")
            self.acknowledged = n
        self.note("count", "bursts")

    def take_events(self) -> None:
        while self.client.events:
            event = self.client.events.pop()
            demand(event == (DATA_CHANGED, SHARED) and self.watched is not None and not self.has_event,
                   f"the event {event} has no watch")
            self.has_event = True
            self.note("count", "events")

    def share(self) -> None:
        """Reads the shared node, compares that with its watch, and may write the next version."""
        self.take_events()
        rewatches = self.watched is None or self.has_event
        began = time.monotonic()
        version = self.client.get(SHARED, watch=rewatches)[1].version
        self.note("saw", began, time.monotonic(), version)
        self.take_events()
        demand(self.watched is None or self.has_event == (version > self.watched),
               f"the watch of version {self.watched} has {'an' if self.has_event else 'no'} event at {version}")
        if rewatches:
            self.watched, self.has_event = version, False
        if self.random.random() < 0.1:
            began = time.monotonic()
            made = self.client.call(jute.SET, sized(SHARED) + sized(b"") + number(version)).stat().version
            demand(made == version + 1, f"a write of version {version} made {made}")
            self.note("made", began, time.monotonic(), made)

    def lock(self) -> None:
        """Any reply promises that the session lasts for its timeout from when the request was sent."""
        client, began = self.client, time.monotonic()
        queue = sorted(client.children(QUEUE), key=lambda name: name[-10:])
        mine = [name for name in queue if name.startswith(f"{client.session}-")]
        demand(len(mine) < 2, f"one create made {mine}")
        if not mine:
            client.create(f"{QUEUE}/{client.session}-", flags=jute.EPHEMERAL | jute.SEQUENTIAL)
        elif mine[0] == queue[0]:
            place, now = int(mine[0][-10:]), time.monotonic()
            if now < self.hold_until.setdefault(place, now + self.random.choice((0.01, 0.01, 1, 3))):
                self.note("believes", place, now, began + client.timeout_ms / 1000)
            else:
                self.hold_until[place] = 0
                self.note("releases", place, now)
                client.delete(f"{QUEUE}/{mine[0]}")

    def serve(self) -> None:
        """Until the connection fails."""
        self.connect()
        while True:
            try:
                for step in (self.check_session, self.write_in_order, self.lock, self.share):
                    step()
            except Refused as refusal:
                if refusal.args[0] != BAD_VERSION:
                    demand(refusal.args[0] in (SYSTEM_ERROR, SESSION_EXPIRED), f"error {refusal} in {step.__name__}")
                    return
            time.sleep(PAUSE_S)

    def run(self) -> None:
        try:
            while True:
                try:
                    self.serve()
                except OSError:
                    time.sleep(PAUSE_S)
                if self.client:
                    self.client.close()
        except Anomaly as anomaly:
            self.note("anomaly", f"{self.name}: {anomaly}")
        except Exception:  # the run reports a client that ends
            traceback.print_exc()
            os._exit(1)


def main() -> None:
    path, name, seed, *ports = sys.argv[1:]
    trace = os.open(path, os.O_WRONLY | os.O_APPEND)
    for index in range(WORKERS):
        threading.Thread(target=Worker(trace, f"{name}-{index}", seed, list(map(int, ports))).run).start()
    signal.pause()


main()
