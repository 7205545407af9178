#!/usr/bin/env python3
"""A tree takes long paths, large data and large listings, and Coord's own tools cope with them."""

import json
import random
import unittest

from support import cell, jute, relays
from support.jute import Client, sized
import random_requests as ops
import transcript

MIB = 1024 * 1024
BAD_ARGUMENTS = -8
LARGE = ("--max-buffer", str(3 * MIB))


class Case(unittest.TestCase):
    def serve(self, own):
        self.cell = self.enterContext(own)
        self.relay = self.enterContext(relays.serving(own, 1, *LARGE))[0]
        return self.client()

    def client(self, *arguments):
        return self.enterContext(Client(self.relay.port, *arguments))

    def error(self, call, *arguments):
        with self.assertRaises(jute.Refused) as caught:
            call(*arguments)
        return caught.exception.args[0]


class Paths(Case):
    def plant(self, client):
        paths = ["/" + "n" * 8192, "/" + "n" * 8192 + "/" + "é" * 3901 + "x", *("/d" * n for n in range(1, 256))]
        for path in paths:
            client.create(path, b"v")
        client.create("/large", bytes(3 * MIB - 100))
        return paths

    def test_they_survive_snapshots_restarts_backups_and_imports(self):
        client = self.serve(cell.Cell(3, options=("--lease-ms", "2000", "--checkpoint-slots", "50", "--log-keep-slots", "30")))
        self.cell.followers()[0].kill()
        paths = self.plant(client)
        self.assertEqual([self.error(client.create, path) for path in (paths[1] + "y", paths[-1] + "/d")], [BAD_ARGUMENTS] * 2)
        self.cell.write("/filler", 150)
        self.cell.start()
        self.cell.wait_agree()
        self.cell.kill_all()
        self.cell.start()
        self.cell.ok("backup", backup := self.cell.top + "/backup")
        self.assertEqual(cell.run([cell.COORDD, "verify", backup]).returncode, 0)
        self.relay.wait_serving()
        self.assertRegex(relays.run(self.cell, "import", self.relay.address, "/too").stderr, "éx: .* 16,000 bytes")
        self.assertEqual(relays.run(self.cell, "import", self.relay.address, "/to").returncode, 0)
        copy = self.enterContext(Client(self.enterContext(relays.Relay(self.cell, root="/to")).port))
        self.assertEqual([len(copy.get(path)[0]) for path in (paths[1], paths[-1], "/large")], [1, 1, 3 * MIB - 100])

    def test_coordctl_walks_them_and_creates_none(self):
        client = self.serve(cell.Cell(1, options=("--audit", "all")))
        self.cell.ok("acl", "set", "/zk", "anyone=write")
        watch = self.enterContext(self.cell.begin("watch", "-r", "/zk", "-o", "json"))
        cell.until(lambda: client.set("/", b"") and watch.lines(), 10, "it watches")
        paths = self.plant(client)
        client.fill([f"{paths[0]}/{n:04000}" for n in range(200)])
        cell.until(lambda: any(json.loads(line).get("path") == "/zk" + paths[1] for line in watch.lines()), 10, "it reports")
        self.assertIn(paths[0][1:], self.cell.ok("ls", "/zk").replace("/", "").split())
        for command in "tree", "find", "export":
            self.assertEqual(self.cell.ok(command, "/zk").count("0" * 3990), 200, command)
        self.assertEqual(len(self.cell.ok("get", "/zk/large", "-o", "raw")), 3 * MIB - 100)
        self.assertEqual([self.cell.ctl("put", top + paths[0], "").returncode for top in ("", "/zk")], [2, 2])
        self.assertNotEqual(self.cell.ctl("cp", "-r", "/zk/d", "/copy").returncode, 0)
        for depth in range(1, 20):
            client.create(("/" + "w" * 250) * depth, b"v")
        for _ in range(2):
            done = self.cell.ctl("watch", "-r", "--once", "--render", self.cell.top + "/out", "/zk")
            self.assertEqual((done.returncode, "too long for a file" in done.stderr), (0, True), done.stderr)
        self.cell.ok("rm", "-r", "/zk")
        self.assertNotIn("zk", self.cell.ok("ls", "/"))


class Replies(Case):
    def test_a_listing_shows_one_moment_while_its_children_change(self):
        writer, draws = self.serve(cell.Cell(1)), random.Random(cell.SEED)
        names = [f"{n:04}" + "x" * 8000 for n in range(3000)]
        present = set(draws.sample(names, 2000))
        writer.create("/d")
        writer.fill([f"/d/{name}" for name in sorted(present)])
        readers = []
        for _ in range(4):
            reader = self.client()
            reader.socket.sendall(reader.request(ops.CHILDREN_STAT, sized("/d") + b"\1") + reader.request(jute.PING))
            reader.input.peek(1)  # the reply has begun, and is larger than all buffers
            readers.append((reader, sorted(present)))
            for name in draws.choices(names[::8], k=300):
                (writer.delete if name in present else writer.create)(f"/d/{name}")
                present ^= {name}
        for reader, wanted in readers:
            if reader is readers[-1][0]:
                for path in *(f"/d/{name}" for name in present), "/d":
                    writer.delete(path)
            reply = reader.reply()
            self.assertTrue(transcript.names(reply) == wanted)
            self.assertEqual((reply.stat().children, reply.at, reader.events), (len(wanted), len(reply.data), []))
            self.assertEqual((reader.reply().error, reader.events), (0, [(4, "/d")]))

    def test_a_multi_read_has_large_data_and_listings(self):
        client = self.serve(cell.Cell(1))
        client.create("/d", data := random.Random(cell.SEED).randbytes(MIB))
        client.fill([f"/d/{n:0100}" for n in range(4000)])
        get, listing = ((op, sized("/d") + b"\0") for op in (jute.GET, jute.CHILDREN))
        results = [result[0] for _, result in transcript.results(client.multi([get, listing] * 12, ops.MULTI_READ))]
        self.assertTrue(results == [data, [f"{n:0100}" for n in range(4000)]] * 12)
        self.assertEqual(self.error(client.multi, [listing, get] * 33, ops.MULTI_READ), -5)
        self.assertEqual(len(client.children("/d")), 4000)


class Timeouts(Case):
    def test_the_relay_has_a_range(self):
        self.serve(cell.Cell(1))
        asked = -1, 2000, 9000, 900_000
        self.assertEqual([self.client(ms).timeout_ms for ms in asked], [4000, 4000, 9000, 60000])
        self.relay = self.enterContext(relays.Relay(self.cell, "--min-session-timeout", "2s", "--max-session-timeout", "8s"))
        self.assertEqual([self.client(ms).timeout_ms for ms in asked], [2000, 2000, 8000, 8000])
        self.assertIn("minSessionTimeout=2000\nmaxSessionTimeout=8000", self.relay.word("conf"))

    @cell.full_only
    def test_java_clients_with_a_timeout_of_2_s_survive_step_downs(self):
        own = self.enterContext(cell.Cell(3, options=("--lease-ms", "1500")))
        relay = self.enterContext(relays.serving(own, 1, "--min-session-timeout", "2s"))[0]
        java = self.enterContext(cell.Running(["java", "-XX:TieredStopAtLevel=1", "-cp", "/usr/share/java/zookeeper.jar",
                                               f"{cell.E2E}/zookeeper/programs/States.java", relay.address, "20"]))
        for turn in range(11):
            if turn:
                own.ok("step-down")
            cell.until(lambda: "Expired" in java.lines() or java.lines().count("SyncConnected") >= 20 * (turn + 1), 60, "all are back")
            self.assertNotIn("Expired", java.lines())
            cell.stays(lambda: "Expired" not in java.lines(), 0.6, "their leases age")


if __name__ == "__main__":
    cell.main()
