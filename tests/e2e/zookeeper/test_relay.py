#!/usr/bin/env python3
"""coord-zookeeper's commands, and one relay with good and bad clients."""

import base64
import hashlib
import json
import os
import pathlib
import random
import re
import socket
import threading
import time
import unittest
import urllib.error
import urllib.request

from support import cell, jute, relays
from support.jute import Client, Wire, number, sized


def digest(secret):
    return secret.partition(":")[0] + ":" + base64.b64encode(hashlib.sha1(secret.encode()).digest()).decode()


http = cell.free_ports(1)
own = cell.Cell(1, options=cell.STEADY)
relay = relays.Relay(own, "--init", "--super-digest", digest("root:secret"), "--metrics-listen", f"127.0.0.1:{http}")


def setUpModule():
    unittest.enterModuleContext(own)
    unittest.enterModuleContext(relay)


def fetch(path, port=None):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://127.0.0.1:{port or http}{path}", timeout=cell.deadline(5)) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def metric(name):
    return float(re.search(rf"(?m)^coord_zookeeper_{re.escape(name)} (.*)", fetch("/metrics")[1])[1])


class Case(unittest.TestCase):
    def client(self, to=None, **options):
        return self.enterContext(Client((to or relay).port, **options))

    def wire(self, to=None):
        wire = Wire((to or relay).port)
        self.addCleanup(wire.close)
        return wire

    def logs(self, pattern, of=None):
        cell.until(lambda: re.search(pattern, (of or relay).said()), 5, f"the log has {pattern}")

    def assertRefused(self, error, function, *arguments):
        with self.assertRaises(jute.Refused) as caught:
            function(*arguments)
        self.assertEqual(caught.exception.args[0], error)


class Commands(Case):
    def test_init_makes_a_tree_once_and_takes_no_other_node(self):
        self.assertEqual(relays.run(own, "init", "/a/tree").stdout, "made the ZooKeeper tree /a/tree\n")
        again = relays.run(own, "init", "/a/tree")
        self.assertEqual((again.returncode, again.stdout), (0, "/a/tree is a ZooKeeper tree already\n"))
        for path, status, cause in (("/a", 1, "ordinary node"), ("/a/tree/zookeeper", 2, "the chroot /zookeeper)"),
                                    ("/a/tree/new/app", 2, "use the tree /a/tree, and give its clients the chroot /new/app)")):
            done = relays.run(own, "init", path)
            self.assertEqual(done.returncode, status, path)
            self.assertIn(cause, done.stderr)

    def test_wrong_usage_names_its_cause(self):
        listen = "serve", "--listen", relay.address
        for words, status, cause in (
                (["sevre"], 2, "unknown command"), (["init"], 2, "such as /zk"), (["init", "/"], 2, "below its root"),
                (["init", "/x", "/y"], 2, "unexpected argument"), (["import", "/zk"], 2, "HOST:PORT"),
                (["import", "a:2181,b:2181/app", "/new"], 2, "one ZooKeeper server"),
                (["serve", "--listen", "2181"], 2, "HOST:PORT"), ([*listen, "--super-digest", "root:secret"], 2, "SHA-1"),
                ([*listen, "--client-auth", "want"], 2, "needs --client-tls"),
                ([*listen, "--config", f"{own.top}/missing"], 2, "No such file"),
                ([*listen, "--client-tls", own.top], 21, "ca.pem"), (listen, 10, "taken"),
                (["init", "/x", "--deadline", "200ms", "--endpoints", f"127.0.0.1:{cell.free_ports(1)}"], 69, "127.0.0.1")):
            done = relays.run(own, *words)
            self.assertEqual(done.returncode, status, (words, done.stderr))
            self.assertIn(cause, done.stderr)

    def test_help_follows_other_options(self):
        for words in [relays.PROGRAM, "import", "old:2181"], [cell.COORDD, "dev", "--zookeeper", "2181"]:
            done = cell.run([*words, "--help"])
            self.assertEqual((done.returncode, done.stdout), (0, cell.run([words[0], "help", words[1]]).stdout))

    def test_a_relay_waits_for_its_tree_and_tells_systemd_and_its_probes(self):
        port, settings = cell.free_ports(1), pathlib.Path(own.top, "zookeeper.conf")
        shipped = pathlib.Path(cell.ROOT, "tools/zookeeper/zookeeper.conf").read_text()
        settings.write_text(shipped.replace("127.0.0.1:7400", own.endpoints)
                            + f"log_format = json\nroot = /overridden\nmetrics_listen = 127.0.0.1:{port}\n")
        late = relays.Relay(own, "--config", str(settings), root="/late")
        self.addCleanup(late.kill)
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(f"\0coord-test-notify-{port}")
        manager.settimeout(cell.deadline(5))
        late.launch(NOTIFY_SOCKET=f"@coord-test-notify-{port}")
        self.assertEqual(manager.recv(100), b"READY=1")
        self.logs("coord-zookeeper init", late)
        self.assertEqual([late.word(text) for text in ("ruok", "isro")], ["imok", "null"])
        self.assertIn("not currently serving", late.word("mntr"))
        self.assertEqual([fetch(path, port)[0] for path in ("/healthz", "/readyz", "/other")], [200, 503, 404])
        held = self.wire(late)
        held.socket.sendall(jute.handshake())
        self.assertEqual(held.rest(), [])

        relays.init(own, "/late")
        cell.until(lambda: fetch("/readyz", port)[0] == 200, 5, "the relay is ready")
        client = self.client(late)
        self.assertEqual(client.children("/"), ["zookeeper"])
        self.assertEqual(late.stop(), 0)
        self.assertEqual((manager.recv(100), client.rest()), (b"STOPPING=1", []))
        events = [json.loads(line)["event"] for line in late.said().splitlines()]
        self.assertEqual([e for e in events if e in ("started", "leader", "stopped")], ["started", "leader", "stopped"])


class Refusals(Case):
    def test_the_leaders_log_names_a_limit_that_zookeeper_does_not_have(self):
        client, leader = self.client(), own.servers[0]
        for path, acl, flags, error, limit in (("/" + "n" * 15990, jute.OPEN, jute.SEQUENTIAL, -8, "16000 bytes"),
                                               ("/plugin", [(jute.ALL, "key", "hbase")], 0, -114, "schemes world"),
                                               ("/level" * 256, jute.OPEN, 0, -8, "256 levels")):
            before = leader.said().count(limit)

            def is_logged():  # it logs one a second
                self.assertRefused(error, client.create, path, b"", acl, flags)
                return leader.said().count(limit) > before
            cell.until(is_logged, 10, f"the log has {limit}")


class Words(Case):
    def test_they_show_the_present(self):
        client = self.client()
        client.create("/counted")
        zxid = client.get("/counted")[1].czxid
        shown = re.fullmatch(r"Zookeeper version: 3\.8\.0-coord, built on \d\d/\d\d/\d{4} \d\d:\d\d UTC\n"
                             r"Latency min/avg/max: \d+/[\d.]+/\d+\nReceived: (\d+)\nSent: \d+\nConnections: \d+\n"
                             r"Outstanding: 0\nZxid: (0x\w+)\nMode: standalone\nNode count: (\d+)\n", relay.word("srvr\n"))
        self.assertGreaterEqual(int(shown[2], 16), zxid)
        self.assertEqual(int(shown[1]), metric("requests_total"))
        self.assertIn(f" /127.0.0.1:{client.socket.getsockname()[1]}[1](queued=0,recved=3,sent=3)\n", relay.word("stat"))
        client.create("/counted/too")
        figures = dict(line.split("\t") for line in relay.word("mntr").splitlines())
        self.assertEqual((figures["zk_server_state"], int(figures["zk_znode_count"])), ("standalone", int(shown[3]) + 1))
        self.assertLess(0, int(figures["zk_open_file_descriptor_count"]) / int(figures["zk_max_file_descriptor_count"]))
        self.assertIn("\nzookeeper.version=3.8.0-coord", relay.word("envi"))
        self.assertEqual([relay.word(text) for text in ("ruok", "isro")], ["imok", "rw"])
        self.assertRegex(relay.word("dump"), r"\Adump is not served.*\n\Z")

    def test_conf_has_the_port_and_the_timeouts_that_sessions_get(self):
        shown = {key: int(value) for key, value in (line.split("=") for line in relay.word("conf").splitlines())}
        self.assertEqual([shown[key] for key in ("clientPort", "minSessionTimeout", "maxSessionTimeout")],
                         [relay.port, *(self.client(timeout_ms=asked).timeout_ms for asked in (1, 10**9))])

    def test_every_metric_is_in_the_manual(self):
        page = pathlib.Path(cell.ROOT, "docs/add-ons/zookeeper.md").read_text()
        names = re.findall(r"# TYPE coord_zookeeper_(\w+)", fetch("/metrics")[1])
        self.assertGreater(len(names), 10)
        self.assertEqual([name for name in names if f"`{name}`" not in page], [])


class SlowLeader(Case):
    def test_a_short_silence_ends_no_connection(self):
        client, asker, before = self.client(), self.wire(), metric("streams_lost_total")
        own.servers[0].pause()
        try:
            client.socket.sendall(client.request(jute.EXISTS, sized("/") + b"\0"))
            asker.socket.sendall(b"srvr")
            time.sleep(0.8)  # the leader becomes suspect
        finally:
            own.servers[0].resume()
        self.assertEqual(client.reply().error, 0)
        self.assertIn(b"Mode: standalone", asker.input.read())
        self.assertEqual(metric("streams_lost_total"), before)

    @cell.full_only
    def test_a_long_silence_ends_the_connections_and_not_the_sessions(self):
        client = self.client()
        own.servers[0].pause()
        try:
            self.assertEqual(client.rest(), [])
            self.assertEqual(relay.word("isro"), "null")
        finally:
            own.servers[0].resume()
        self.assertEqual(self.client(resumes=client).session, client.session)


class Auth(Case):
    def test_a_digest_opens_its_nodes_and_no_password_reaches_the_cell(self):
        owner, other, root = self.client(), self.client(), self.client()
        self.assertEqual(owner.auth("digest", "zoë:pass:word-4711"), 0)
        owner.create("/private", b"x", [(jute.ALL, "auth", "")])
        self.assertEqual(owner.acl("/private"), [(jute.ALL, "digest", digest("zoë:pass:word-4711"))])
        self.assertEqual([other.auth("digest", "root:wrong"), other.auth("ip", "10.0.0.1")], [0, 0])
        self.assertRefused(jute.NO_AUTH, other.get, "/private")
        self.assertEqual(root.auth("digest", "root:secret"), 0)
        self.assertEqual(root.get("/private")[0], b"x")
        stored = b"".join(path.read_bytes() for path in pathlib.Path(own.servers[0].directory).glob("log.db*"))
        self.assertIn(digest("zoë:pass:word-4711").encode(), stored)
        self.assertNotIn(b"word-4711", stored)

    def test_the_address_of_the_client_is_its_identity(self):
        client = self.client()
        client.create("/near", b"", [(jute.ALL, "ip", "127.0.0.0/8")])
        client.create("/far", b"", [(jute.ALL, "ip", "10.0.0.0/8")])
        self.assertEqual(client.get("/near")[0], b"")
        self.assertRefused(jute.NO_AUTH, client.get, "/far")

    def test_a_failure_is_answered_in_order_and_ends_the_connection(self):
        for body in (sized("kerberos") + sized("x"), sized("x509") + sized(""), sized("digest") + sized(None),
                     sized("digest") + sized(b"\xff:x"), sized("digest") + sized("u" * 256 + ":x"), sized("digest")):
            client = self.client()
            client.socket.sendall(client.request(jute.SET, sized("/") + sized(b"") + number(-1))
                                  + sized(number(jute.AUTH_XID, jute.AUTH, 0) + body)
                                  + client.request(jute.EXISTS, sized("/") + b"\0"))
            self.assertEqual([(reply.xid, reply.error) for reply in map(jute.Reply, client.rest())],
                             [(1, 0), (jute.AUTH_XID, jute.AUTH_FAILED)], body)


class BadClients(Case):
    def test_input_that_is_no_handshake_ends_that_connection_alone(self):
        bystander = self.client()
        for sent, cause in ((b"GET / HTTP/1.0\r\n\r\n", "not ZooKeeper's protocol"), (b"\x16\x03\x01\x02\x00", "uses TLS"),
                            (number(-1), "not ZooKeeper's"), (jute.handshake()[:20], "ends within a frame"),
                            (sized(b""), "closed"), (sized(b"short"), "closed")):
            wire = self.wire()
            wire.socket.sendall(sent)
            wire.end_output()
            self.assertEqual(wire.rest(), [], sent)
            self.logs(cause)
        self.assertIn("zookeeper", bystander.children("/"))

    def test_a_bad_frame_ends_its_connection_after_the_earlier_answers_and_not_its_session(self):
        bystander, before = self.client(), metric('closed_total{cause="bad_input"}')
        for bad, errors in ((number(1 << 20), []), (number(-2), []), (number(50) + b"cut off", []), (sized(b"abc"), []),
                            (sized(number(9, 999)), [jute.UNIMPLEMENTED])):
            client = self.client()
            client.socket.sendall(client.request(
                jute.CREATE, sized("/bad-") + sized(b"") + jute.acl_of(jute.OPEN) + number(3)) + bad)
            if bad.endswith(b"cut off"):
                client.end_output()
            replies = list(map(jute.Reply, client.rest()))
            self.assertEqual([reply.error for reply in replies], [0, *errors], bad)
            self.assertEqual(bystander.get(replies[0].text())[1].owner, client.session)
            self.client(resumes=client).call(jute.CLOSE)
        self.logs("a frame of 1048576 bytes; the limit is 1048575")
        cell.until(lambda: metric('closed_total{cause="bad_input"}') == before + 3, 5, "they are counted")

    def test_damaged_conversations_end_and_leave_nothing_behind(self):
        small, rng = self.enterContext(relays.Relay(own, "--init", root="/damaged")), random.Random(1)
        whole = jute.handshake(2000) + 2 * (sized(number(jute.AUTH_XID, jute.AUTH, 0) + sized("digest") + sized("a:b"))
                                            + sized(number(1, jute.GET) + sized("/") + b"\1"))
        for _ in range(cell.sized(100, 5000)):
            sent, wire = bytearray(whole[:rng.randrange(2 * len(whole)) + 1]), Wire(small.port)
            for _ in range(rng.randrange(3)):
                sent[rng.randrange(len(sent))] = rng.choice([0, 1, 0x7f, 0xff, rng.randrange(256)])
            wire.socket.sendall(sent)
            wire.end_output()
            wire.rest()
            wire.close()
        cell.until(lambda: "Connections: 1\nOutstanding: 0\n" in small.word("srvr"), 10, "only the asker is left")
        self.assertEqual(small.stop(), 0)

    def test_the_largest_frame_and_frames_in_single_bytes_are_served(self):
        client = self.client()
        client.create("/large")
        data = os.urandom((1 << 20) - 1 - len(number(0, 0) + sized("/large") + sized(b"") + number(0)))
        client.set("/large", data)
        for byte in client.request(jute.GET, sized("/large") + b"\0"):
            client.socket.send(bytes([byte]))
        self.assertEqual(client.reply().buffer(), data)

    def test_requests_behind_the_handshake_and_before_a_hang_up_run(self):
        def converse():  # a relay hangs up while its leader is silent
            wire = self.wire()
            wire.socket.sendall(jute.handshake() + b"".join(
                sized(number(xid, jute.CREATE) + sized(path) + sized(b"") + jute.acl_of(jute.OPEN) + number(flags))
                for xid, path, flags in ((1, "/brief", jute.EPHEMERAL), (2, "/lasting", 0))) + sized(number(3, jute.CLOSE)))
            wire.end_output()
            return wire.rest()
        self.assertEqual([jute.Reply(frame).xid for frame in cell.until(converse, 10, "an answer")[1:]], [1, 2, 3])
        self.assertEqual({"brief", "lasting"} & set(self.client().children("/")), {"lasting"})

    def test_one_that_never_reads_is_bounded_and_delays_nobody(self):
        deaf, other, count = self.client(), self.client(), 3000
        other.create("/page", bytes(16 * 1024))
        before = metric("requests_total")
        sender = threading.Thread(target=deaf.socket.sendall, args=[b"".join(
            deaf.request(jute.GET, sized("/page") + b"\0") for _ in range(count))])
        sender.start()
        cell.until(lambda: metric("requests_unanswered") == 1024, 10, "its window is full")
        for version in range(1, 101):
            self.assertEqual(other.set("/page", bytes(16 * 1024)).version, version)
        self.assertLess(metric("requests_total") - before, count)
        cell.until(lambda: metric("requests_unanswered") == 1024, 10, "its window is still full")
        self.assertEqual([(reply.xid, reply.error) for reply in (deaf.reply() for _ in range(count))],
                         [(xid, 0) for xid in range(1, count + 1)])
        sender.join()

    def test_large_writes_wait_for_the_window(self):
        client = self.client()
        client.create("/bulk")
        client.socket.sendall(b"".join(
            client.request(jute.SET, sized("/bulk") + sized(bytes(700000)) + number(-1)) for _ in range(10)))
        self.assertEqual([client.reply().stat().version for _ in range(10)], list(range(1, 11)))

    def test_at_the_limit_silent_connections_make_room_and_sessions_stay(self):
        small = self.enterContext(relays.Relay(own, "--connections", "2"))
        first, silent = self.client(small), self.wire(small)
        second = self.client(small)
        self.assertEqual(silent.rest(), [])
        self.assertEqual(self.wire(small).rest(), [])
        self.assertEqual(first.children("/zookeeper"), second.children("/zookeeper"))
        self.logs("cause=limit", small)

    def test_more_connections_than_a_stream_carries_get_another(self):
        clients = [self.client() for _ in range(260)]
        clients[0].create("/crowd")
        for client in clients:
            client.get("/crowd", watch=True)
        self.assertEqual(metric("streams"), 2)
        clients[0].delete("/crowd")
        for client in clients:
            client.call(jute.CLOSE)
            self.assertEqual(client.events, [(2, "/crowd")])
        cell.until(lambda: metric("streams") == 1, 5, "the spare stream ends")

    @cell.full_only
    def test_a_connection_without_a_handshake_ends(self):
        self.assertEqual(self.wire().rest(), [])
        self.logs("no handshake within 10 s")


if __name__ == "__main__":
    cell.main()
