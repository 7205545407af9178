#!/usr/bin/env python3
"""Each program that listens is started with its fewest settings. A neighbour on the network, who has no credentials,
then gets nothing but health and metrics. The test knows no list of ports: it tries each one that is open."""

import contextlib
import os
import pathlib
import re
import sys
import tempfile
import unittest

from support import cell, lines, relays, unshared

HOST, SECRET = "10.27.1.1", "hunter2"
# It speaks each protocol to a port, and prints those that are answered with data.
KNOCK = r"""
import socket, struct, sys
def ask(port, request):
    try:
        with socket.create_connection((sys.argv[1], port), 5) as s:
            s.sendall(request)
            return s.recv(65536)
    except OSError:
        return b""
port = int(sys.argv[2])
for path in "/healthz", "/metrics", "/", "/v1/nodes/secret", "/v1/children/", "/api/status":
    if ask(port, f"GET {path} HTTP/1.0\r\nHost: localhost:{port}\r\n\r\n".encode())[8:13] == b" 200 ":
        print(path)
handshake = struct.pack(">iqiqi16s", 0, 0, 10000, 0, 16, bytes(16))
if ask(port, struct.pack(">i", len(handshake)) + handshake)[:4] in (struct.pack(">i", 36), struct.pack(">i", 37)):
    print("zookeeper")
"""


class Neighbour(unittest.TestCase):
    def setUp(self):
        self.neighbour = lines.place(1, self.enterContext(contextlib.ExitStack()))["server"]
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {k: v for k, v in os.environ.items() if not k.startswith(("COORD_", "XDG_"))}
        self.environment["HOME"] = str(self.top)

    def run_here(self, *words):
        return cell.run(list(map(str, words)), env=self.environment, cwd=self.top)

    def ok(self, *words):
        done = self.run_here(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def start(self, *words):
        """Returns when the program listens, or has refused to start."""
        program = self.enterContext(cell.Running(list(map(str, words)), env=self.environment, cwd=self.top))
        cell.until(
            lambda: program.process.poll() is not None or f"pid={program.process.pid}," in self.ok("ss", "-Hltnp"),
            cell.READY_S,
            f"{words} listens or ends",
        )
        self.assertIn(program.process.poll(), (None, 2), program.complained())
        return program

    def gains(self):
        """What the neighbour gets at each port that is open on any address."""
        found = {}
        for port in sorted(set(re.findall(r"(?m)^\S+ +\d+ +\d+ +\S+:(\d+) ", self.ok("ss", "-Hltn")))):
            got = self.ok(*self.neighbour, sys.executable, "-c", KNOCK, HOST, port).split()
            ctl = *self.neighbour, cell.COORDCTL, "--endpoints", f"{HOST}:{port}", "--deadline", "300ms"
            for words in ("get", "--stale", "/secret"), ("put", "/mine", "1"), ("backup", "--stale", "stolen"):
                got += words[:1] * (self.run_here(*ctl, *words).returncode == 0)
            if got:
                found[int(port)] = got
        return found

    def start_fronts(self):
        self.ok(cell.COORDCTL, "put", "/secret", SECRET)
        self.ok(relays.PROGRAM, "init", "/zk")
        self.start(cell.COORDCTL, "console")
        for listen in (), ("--listen", f"{HOST}:7471"):
            self.start(cell.COORDCTL, "gateway", *listen)
            self.start(cell.COORDCTL, "gateway", "--no-token", *listen)
        self.start(relays.PROGRAM, "serve")
        self.start(relays.PROGRAM, "serve", "--listen", f"{HOST}:2182")

    def test_servers_without_settings(self):
        ids = "--cell", cell.CELL_ID
        self.ok(cell.COORDD, "init", "--no-wait", "--dir", "init", "--id", "1", *ids, "--members", f"1={HOST}:7410")
        self.start(cell.COORDD, "serve", "--dir", "init")
        for name, kind, port in ("seat", (), 7411), ("memory", ("--memory",), 7412):
            seat = "--seat", "1", "--members", f"1={HOST}:{port}", "--no-wait"
            self.start(cell.COORDD, "serve", "--dir", name, *ids, *seat, *kind)
        self.assertEqual(self.gains(), {})

    def test_a_development_cell_and_its_fronts(self):
        words = cell.COORDD, "dev", "--members", "1", "--http", "7472", "--zookeeper", "2183"
        dev = self.enterContext(cell.Running(words, env=self.environment))
        cell.until(lambda: "ready" in dev.lines(), cell.READY_S, "the cell is ready")
        self.environment["COORD_ENDPOINTS"] = "127.0.0.1:7400"
        self.start_fronts()
        token = self.ok(cell.COORDCTL, "member", "add", "--no-wait", "-o", "raw").strip()
        self.start(cell.COORDD, "join", "--dir", "joined", "--address", f"{HOST}:7413", token)
        self.assertEqual(self.gains(), {})

    def test_a_cell_from_setup_and_its_fronts(self):
        self.ok(cell.COORDCTL, "setup", "prod", HOST)
        paths = "--tls-dir", "prod/member-1", "--dir", "data", "--backup-dir", "backups"
        self.start(cell.COORDD, "serve", "--config", "prod/member-1/coordd.conf", *paths)
        self.environment["COORD_ENDPOINTS"] = f"{HOST}:7400"
        self.ok(cell.COORDCTL, "--tls-dir", "prod/member-1", "found", "--no-wait", "--deadline", "30s")
        self.environment["COORD_TLS"] = "prod/admin"
        self.start_fronts()
        del self.environment["COORD_TLS"]
        self.assertEqual(self.gains(), {7480: ["/healthz", "/metrics"]})

    def test_the_neighbour_finds_what_was_opened(self):
        seat = "--cell", cell.CELL_ID, "--seat", "1", "--members", f"1={HOST}:7400", "--no-wait"
        self.start(cell.COORDD, "serve", "--dir", "open", *seat, "--tls", "off", "--founding", "empty")
        self.environment["COORD_ENDPOINTS"] = f"{HOST}:7400"
        self.ok(cell.COORDCTL, "put", "/secret", SECRET)
        self.ok(relays.PROGRAM, "init", "/zk")
        self.start(relays.PROGRAM, "serve", "--listen", f"{HOST}:2181", "--anonymous", "1")
        expected = {2181: ["zookeeper"], 7400: ["get", "put", "backup"]}
        cell.until(lambda: self.gains() == expected, cell.READY_S, "the neighbour gets in")


if __name__ == "__main__":
    unshared.main()
