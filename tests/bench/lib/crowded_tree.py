"""A cell that is filled through the relay for ZooKeeper's clients. Each session is one child."""

import concurrent.futures

from support import jute, relays
from crowded import PATIENCE_S, USUAL_EVENTS, Crowded, Dimension

MIB = 1024 * 1024
MULTI_READ = 22
READERS = 4
NAME_BYTES = {"znodes": 14, "long-znodes": 15990}
DIMENSIONS = (Dimension("znodes", "tree", 1, 1_000_000, 1, events=(*USUAL_EVENTS, "first-quota")),
              Dimension("long-znodes", "tree", 1, 2000, 1))


class CrowdedTree(Crowded):
    def client(self) -> jute.Client:
        client = jute.Client(self.relay.port)
        client.socket.settimeout(PATIENCE_S)
        return client

    def paths(self, top: str, count: int) -> list[str]:
        return [f"{top}/{n:0{NAME_BYTES[self.dimension.name]}}" for n in range(count)]

    def fill(self) -> None:
        self.relay = self.enter_context(relays.serving(self.cell, 1, "--max-buffer", str(3 * MIB)))[0]
        with self.client() as client:
            client.create("/all", bytes(3 * MIB - 100))
            client.fill(self.paths("/all", self.dimension.count))

    def count(self, _: object = None) -> int:
        with self.client() as client:
            return client.call(jute.CHILDREN, jute.sized("/all") + b"\0").take("i")[0]

    def ask(self) -> tuple[int, int]:
        return abs(self.dimension.count - self.count()), 0

    def write_and_list(self) -> None:
        with concurrent.futures.ThreadPoolExecutor(READERS) as pool, self.client() as client:
            counts = pool.map(self.count, range(2 * READERS))
            for _ in range(5):
                client.set("/all", bytes(3 * MIB - 100))
                client.multi([(jute.GET, jute.sized("/all") + b"\0")] * 10, MULTI_READ)
            assert set(counts) == {self.dimension.count}

    def expire(self) -> None:
        """A session ends with as many nodes as it may have."""
        with self.client() as client:
            weight = 64 + 3 * 16 + len("/zk/all/") + NAME_BYTES[self.dimension.name]
            client.fill(self.paths(client.create("/own"), 4 * MIB // weight), jute.EPHEMERAL)
            client.call(jute.CLOSE)
        self.kill_leader()
