#!/usr/bin/env python3
"""Rule 5 in each language: renewals and releases dial the address that the gateway's name had last, and all other
requests look the name up. The tests run in their own network and mount namespaces, with their own name server."""

import contextlib
import http.server
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import threading
import unittest

from support import cell, clients, unshared
from support.http_proxy import Fate, Proxy

NAME, OLD, NEW = "gateway.test", "127.0.0.1", "127.0.0.2"
TOKEN = "a-token-for-this-test"
FILES = {"nsswitch.conf": "hosts: dns\n", "resolv.conf": "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n"}


class NameServer(contextlib.ExitStack):
    """Gives the words of `address` for every name, and is silent while that is None."""

    def __init__(self):
        super().__init__()
        self.address, self.unanswered = OLD, 0
        self.socket = self.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        self.socket.bind(("127.0.0.1", 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            query, asker = self.socket.recvfrom(512)
            question, address = query[12 : query.index(0, 12) + 5], self.address
            if address is None:
                self.unanswered += 1
                continue
            wants_ipv4 = question[-3] == 1
            found = address.split() * wants_ipv4
            header = query[:2] + bytes([0x81, 0x80, 0, 1, 0, len(found), 0, 0, 0, 0])
            records = (bytes.fromhex("c00c 0001 0001 00000000 0004") + socket.inet_aton(each) for each in found)
            self.socket.sendto(header + question + b"".join(records), asker)


class Stranger(http.server.BaseHTTPRequestHandler):
    """An ordinary HTTP server, which keeps its connections open."""

    protocol_version = "HTTP/1.1"
    was_asked = threading.Event()

    def refuse(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.was_asked.set()
        self.send_response(404)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_GET = do_POST = do_DELETE = refuse

    def log_message(self, *_):
        pass


class Scenarios:
    names = None

    @classmethod
    def setUpClass(cls):
        assert unshared.MARK in os.environ
        cls.top = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.language = cls.LANGUAGE(cls.top)
        cls.cell = cls.enterClassContext(cell.Cell(1))
        for name, text in FILES.items():
            (cls.top / name).write_text(text)
            subprocess.run(["mount", "--bind", cls.top / name, f"/etc/{name}"], check=True)
            cls.addClassCleanup(subprocess.check_call, ["umount", "--lazy", f"/etc/{name}"])
        Scenarios.names = Scenarios.names or NameServer()
        cls.token = cls.top / "token"
        cls.token.touch(0o600)
        cls.token.write_text(TOKEN)

    def setUp(self):
        self.names.address, self.names.unanswered = OLD, 0
        self.path, self.port = f"/{self._testMethodName}", cell.free_ports(1)

    def start_gateway(self, host):
        options = "--token-file", str(self.token), "--state-dir", str(self.top / self._testMethodName)
        gateway = self.enterContext(self.cell.begin("gateway", "--listen", f"{host}:{self.port}", *options))
        gateway.line()
        return gateway

    def start_driver(self, port, name=NAME):
        settings = {"COORD_GATEWAY_TOKEN_FILE": str(self.token), "JAVA_TOOL_OPTIONS": "-Dsun.net.inetaddr.ttl=0"}
        self.driver = self.enterContext(clients.Driver(self.language.command, f"{name}:{port}", **settings))

    def hold(self, **terms):
        call = self.driver.call("lock", self.path, **terms)
        call.event("granted")
        return call

    def holds_without_a_name_server_beside(self, op, **fields):
        self.start_gateway(OLD)
        proxy = self.enterContext(Proxy(self.port))
        self.start_driver(proxy.url.rpartition(":")[2])
        call = self.hold(margin_ms=200)
        claim = cell.until(lambda: [each for each in proxy.exchanges if each.is_renewal], 20, "a renewal")[0]

        def is_own(exchange):
            return exchange.target.partition("?")[0] == claim.target.partition("?")[0]

        def renews(count):
            count += sum(map(is_own, proxy.exchanges))
            cell.until(lambda: sum(map(is_own, proxy.exchanges)) >= count or call.events("warned"), 30, "renewals")
            self.assertEqual(call.events("warned"), [])

        self.names.address = None
        for number in range(3):  # they take each connection that becomes idle
            self.driver.call(op, f"{self.path}/{number}", **fields)
        cell.until(lambda: self.names.unanswered, 20, "a lookup")
        renews(2)
        cuts = iter([True])  # the renewal after this one may need a new connection
        proxy.rule = lambda exchange: Fate(is_cut=is_own(exchange) and next(cuts, False))
        renews(2)
        call.order("return").result()
        self.assertTrue(any(map(is_own, proxy.seen("DELETE"))))

    def test_a_second_lock_costs_no_lock_while_the_name_server_is_silent(self):
        self.holds_without_a_name_server_beside("lock", ttl_ms=60000)

    def test_a_new_watch_costs_no_lock_while_the_name_server_is_silent(self):
        self.holds_without_a_name_server_beside("get", watch=True)

    def test_a_name_may_have_an_underscore(self):
        self.start_gateway(OLD)
        self.start_driver(self.port, "app_gateway_1.test")
        self.hold().order("return").result()

    def test_each_address_of_a_name_is_tried(self):
        self.names.address = f"{OLD} 127.0.0.3 {NEW}"
        self.start_gateway(NEW)
        self.start_driver(self.port)
        self.hold().order("return").result()

    def move(self, gateway):
        gateway.signal(signal.SIGTERM)
        gateway.wait()
        self.names.address = NEW
        return self.start_gateway(NEW)

    def test_a_holder_follows_its_gateway_to_another_address(self):
        gateway = self.start_gateway(OLD)
        self.start_driver(self.port)
        call = self.hold(ttl_ms=60000)
        self.move(gateway)
        self.enterContext(self.cell.begin("unlock", "--force", self.path))
        self.assertEqual(call.event("warned")["reason"], "revoked")

    def test_a_holder_leaves_the_server_that_has_taken_the_old_address(self):
        gateway = self.start_gateway(OLD)
        self.start_driver(self.port)
        call = self.hold(ttl_ms=60000)
        gateway.signal(signal.SIGTERM)
        gateway.wait()
        stranger = self.enterContext(http.server.ThreadingHTTPServer((OLD, self.port), Stranger))
        Stranger.was_asked.clear()
        threading.Thread(target=stranger.serve_forever, daemon=True).start()
        self.addCleanup(stranger.shutdown)
        cell.until(Stranger.was_asked.is_set, 20, "a renewal reaches the other server")
        self.names.address = NEW
        self.start_gateway(NEW)
        self.enterContext(self.cell.begin("unlock", "--force", self.path))
        self.assertEqual(call.event("warned")["reason"], "revoked")

    def test_a_new_call_does_not_dial_the_old_address(self):
        gateway = self.start_gateway(OLD)
        self.start_driver(self.port)
        self.hold().order("return").result()
        self.move(gateway)
        stranger = self.enterContext(socket.create_server((OLD, self.port)))
        stranger.setblocking(False)
        self.driver.call("put", self.path, content="").result()
        self.assertRaises(BlockingIOError, stranger.accept)


class Go(Scenarios, unittest.TestCase):
    LANGUAGE = clients.Go


class Java(Scenarios, unittest.TestCase):
    LANGUAGE = clients.Java


class JavaScript(Scenarios, unittest.TestCase):
    LANGUAGE = clients.JavaScript


if __name__ == "__main__":
    unshared.main("--mount")
