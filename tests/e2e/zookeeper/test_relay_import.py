#!/usr/bin/env python3
"""`coord-zookeeper import`: from a relay, and in the full tier from Debian's ZooKeeper."""

import contextlib
import pathlib
import re
import select
import socket
import threading
import time
import unittest

from support import cell, jute, relays
from support.jute import Client, number, sized

GET_ROOT = number(jute.GET) + sized("/")


def contents(client, path="/"):
    """What an import keeps, by path; and the czxid."""
    data, stat = client.get(path)
    found = {path: ((data and hash(data), client.acl(path), path != "/" and stat.ctime, stat.mtime, stat.version,
                     stat.aversion), stat.czxid)}
    for name in client.children(path):
        if path + name != "/zookeeper":
            found |= contents(client, f"{path.rstrip('/')}/{name}")
    return found


@contextlib.contextmanager
def meddler(port, action=lambda: None, replace=(b"", b"")):
    """A port that leads to this one. The action runs before the first getData. `replace` keeps the length."""
    def forward():
        with listener.accept()[0] as near, relays.connect(port) as far, contextlib.suppress(ConnectionError):
            while data := (ready := select.select([near, far], [], [])[0][0]).recv(65536):
                if ready is near and GET_ROOT in data:
                    action()
                (far if ready is near else near).sendall(data.replace(*replace))

    with socket.create_server(("127.0.0.1", cell.free_ports(1))) as listener:
        thread = threading.Thread(target=forward, daemon=True)
        thread.start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        thread.join()


class FromRelay(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1, options=cell.STEADY))

    def start_source(self):
        return self.enterContext(relays.Relay(self.cell, "--init", root=f"/from/{self._testMethodName}")).port

    def setUp(self):
        self.port = self.start_source()
        self.root = f"/to/{self._testMethodName}"
        self.source = self.enterContext(Client(self.port))
        self.source.auth("digest", "ann:secret")
        self.digests = pathlib.Path(self.cell.top, "digests")
        self.digests.write_text("ben:other\r\n\nann:secret\n")

    def run_import(self, *options, address=None):
        return relays.run(self.cell, "import", address or f"127.0.0.1:{self.port}", self.root, "--deadline", "60s", *options)

    def test_the_tree_continues_where_the_source_stood(self):
        source, count = self.source, cell.sized(600, 2000)
        source.set("/", b"top")
        for path, data in ("/queue", None), ("/empty", b""), ("/ü ber", bytes(range(256)) * 4000), ("/many", b""):
            source.create(path, data)
        source.create("/private", b"1", [(jute.ALL, "auth", ""), (1, "ip", "10.0.0.0/8")])
        source.set("/private", b"2")
        source.call(jute.SET_ACL, sized("/empty") + jute.acl_of([(17, "world", "anyone")]) + number(0))
        items = [source.create("/queue/item-", flags=jute.SEQUENTIAL) for _ in range(4)]
        source.delete(items[0])
        source.delete(items[3])
        for start in range(0, count, 200):
            source.socket.sendall(b"".join(source.request(jute.CREATE, sized(f"/many/{count - i}") + sized(str(i))
                                                          + jute.acl_of(jute.OPEN) + number(0)) for i in range(start, start + 200)))
            self.assertEqual({source.reply().error for _ in range(200)}, {0})
        before = contents(source)
        last = source.get(source.create("/queue/held-", flags=jute.EPHEMERAL | jute.SEQUENTIAL))[1].czxid

        done = self.run_import("--digest-file", str(self.digests))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, rf"^imported {len(before)} nodes .* left out 1 ephemeral")
        copy = self.enterContext(Client(self.enterContext(relays.Relay(self.cell, root=self.root)).port))
        copy.auth("digest", "ann:secret")
        after = contents(copy)
        self.assertEqual(after.keys(), before.keys())
        for path in before:
            self.assertEqual(after[path][0], before[path][0], path)
        self.assertEqual(*(sorted(tree, key=lambda path: tree[path][1]) for tree in (before, after)))
        self.assertGreater(after["/queue"][1], last)
        self.assertEqual(copy.create("/queue/item-", flags=jute.SEQUENTIAL), "/queue/item-0000000005")
        self.assertEqual(copy.children("/zookeeper"), ["config", "quota"])

        again = self.run_import("--digest-file", str(self.digests))
        self.assertEqual(again.returncode, 1)
        self.assertIn("exists, and clients may use it", again.stderr)
        self.assertNotIn("rm -r", again.stderr)

    def test_a_chroot_becomes_the_root(self):
        for path in "/app", "/app/a", "/app/a/b", "/app2", "/odd", "/odd/zookeeper":
            self.source.create(path, path.encode())
        self.source.create("/other", b"", [(jute.ALL, "auth", "")])
        for chroot, cause in ("/none", "it has no node /none"), ("/odd", "/odd/zookeeper: every tree has"), ("/", "/other: no right"):
            done = self.run_import(address=f"127.0.0.1:{self.port}{chroot}")
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertIn(cause, done.stderr)
        self.assertIn("imported 3 nodes", self.run_import(address=f"127.0.0.1:{self.port}/app").stdout)
        self.assertEqual([self.cell.ok("get", self.root + path).strip() for path in ("", "/a/b")], ["/app", "/app/a/b"])

    def test_every_node_with_an_unknown_scheme_is_named(self):
        for path in "/one", "/two":
            self.source.create(path, b"", [(jute.ALL, "world", "anyone"), (1, "ip", "10.0.0.1")])
        with meddler(self.port, replace=(sized("ip") + sized("10.0.0.1"), sized("ldap") + sized("hadoop"))) as address:
            done = self.run_import(address=address)
        self.assertEqual((done.returncode, re.findall(r"(/\w+): its ACL has a scheme", done.stderr)), (1, ["/one", "/two"]))

    def test_nodes_that_it_cannot_take_are_named(self):
        self.source.create("/masked", b"", [(jute.ALL, "auth", ""), (1, "world", "anyone")])
        for name in "hidden", "secret":
            self.source.create(f"/{name}", b"", [(jute.ALL, "auth", "")])
        done = self.run_import()
        self.assertEqual((done.returncode, sorted(re.findall(r"(/\w+): no right", done.stderr))), (1, ["/hidden", "/secret"]))
        self.assertEqual(self.cell.ctl("stat", self.root).returncode, 1)

        self.source.delete("/hidden")
        self.source.delete("/secret")
        done = self.run_import()
        self.assertEqual((done.returncode, re.findall(r"(/\w+): no right", done.stderr)), (1, ["/masked"]))

        self.source.create("/" + "n" * 15500)
        self.root = f"/{'r' * 200}" * 4
        self.assertRegex(self.run_import("--digest-file", str(self.digests)).stderr, "/n{15500}: .* longer than 16,000 bytes")

    def test_a_change_during_it_leaves_a_tree_that_serves_nobody(self):
        def change_slowly():
            self.source.set("/moving", b"on")
            time.sleep(1.1)  # progress shows after a second

        self.source.create("/moving")
        with meddler(self.port, change_slowly) as address:
            done = self.run_import(address=address)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"(?s)progress task=import done=2 total=2 .*/moving: it has changed.*serves nobody")
        relay = relays.Relay(self.cell, root=self.root)
        self.addCleanup(relay.kill)
        relay.launch()
        cell.until(lambda: re.search("not_serving .* text=.*import", relay.said()), 5, "the relay says why")
        self.assertFalse(relay.serves())
        for done in self.run_import(), relays.run(self.cell, "init", self.root):
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, f"unfinished import .* `coordctl rm -r {self.root}`")

        self.cell.ok("rm", "-r", self.root)
        self.assertEqual(self.run_import().returncode, 0)
        relay.wait_serving()
        self.assertEqual(self.enterContext(Client(relay.port)).get("/moving")[0], b"on")

    def test_a_wrong_source_or_file_changes_nothing(self):
        self.digests.write_text("password-alone\n")
        for done, status, cause in ((self.run_import(address=f"127.0.0.1:{cell.free_ports(1)}"), 69, "refused"),
                                    (self.run_import("--digest-file", str(self.digests)), 2, "digests:1: expected USER:PASSWORD")):
            self.assertEqual(done.returncode, status, done.stderr)
            self.assertIn(cause, done.stderr)
            self.assertNotIn("password-alone", done.stderr)
        self.assertEqual(self.cell.ctl("stat", self.root).returncode, 1)


@cell.full_only
class FromZooKeeper(FromRelay):
    def start_source(self):
        return self.enterContext(relays.real_zookeeper())


if __name__ == "__main__":
    cell.main()
