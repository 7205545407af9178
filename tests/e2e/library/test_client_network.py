#!/usr/bin/env python3
"""Clients that are far away, reach only a follower, or have a dead DNS server.

The cell runs in a private network namespace. Each client runs in another one, and reaches chosen
members through UNIX sockets in the file system, so no packet leaves the namespaces."""

import concurrent.futures
import contextlib
import ctypes
import json
import os
import pathlib
import queue
import select
import socket
import sys
import threading
import time
import unittest
from unittest import mock

from support import cell, wire
from support.secure import REQUIRE, Certs, Secured

ISOLATED = ["unshare", "-rnm", "sh", "-c",
            'PATH=$PATH:/usr/sbin; ip link set lo up && exec "$@"', "-"]
CLONE_NEWNET = 0x40000000
CLIENTS_AT_ONCE = 6  # on a busy machine, the start of many more keeps the proxy from answering before their deadlines


def in_background(function, *arguments):
    def run():
        with contextlib.suppress(OSError):
            function(*arguments)
    threading.Thread(target=run, daemon=True).start()


def carry(source, sink, delay_s):
    """Copies one direction of a connection; each byte arrives delay_s later."""
    in_flight = queue.SimpleQueue()

    def deliver():
        with sink:
            for due, data in iter(in_flight.get, None):
                time.sleep(max(0, due - time.monotonic()))
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)
    in_background(deliver)
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            in_flight.put((time.monotonic() + delay_s, data))
    in_flight.put(None)


def forward(listener, port, delay_s):
    while True:
        outer, _ = listener.accept()
        inner = socket.create_connection(("127.0.0.1", port))
        in_background(carry, outer, inner, delay_s)
        in_background(carry, inner, outer, delay_s)


@contextlib.contextmanager
def only_local_port(port):
    """Each new connection in this network namespace comes from that port."""
    setting = pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range")
    before = setting.read_bytes()
    setting.write_bytes(f"{port} {port}".encode())
    try:
        yield
    finally:
        setting.write_bytes(before)


def in_new_network(function):
    """Calls it in a thread that has its own network namespace, which its processes inherit."""
    def run():
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "unshare")
        cell.run(["sh", "-c", "PATH=$PATH:/usr/sbin; ip link set lo up"], check=True)
        return function()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        return pool.submit(run).result()


def refused_connections():
    """Counts them in the network namespace of this thread."""
    lines = pathlib.Path("/proc/thread-self/net/snmp").read_text(encoding="ascii").splitlines()
    names, values = (line.split() for line in lines if line.startswith("Tcp:"))
    return int(values[names.index("AttemptFails")])


@unittest.skipUnless("--isolated" in sys.argv, "needs network and mount namespaces")
class ClientNetwork(unittest.TestCase):
    def proxy_of(self, server, delay_s=0.0):
        """Returns an endpoint that leads to this server from any network namespace."""
        path = server.directory + ".sock"
        listener = self.enterContext(socket.create_server(path, family=socket.AF_UNIX))
        in_background(forward, listener, server.port, delay_s)
        return "unix:" + path

    def client_of(self, server, delay_s=0.0):
        """Returns a function that runs a coordctl which reaches this server and no other."""
        endpoint = self.proxy_of(server, delay_s)
        return lambda *arguments: cell.run([*ISOLATED, cell.COORDCTL, "--endpoints", endpoint, *arguments])

    def cell_without_forwarding(self, *options):
        """Its clients have a certificate that is too large to be forwarded."""
        own = self.enterContext(contextlib.closing(Secured(3)))
        own.options = *cell.STEADY, *options, "--tls", "allow"
        own.init()
        own.start()
        own.tls = str(own.certs.custom("large", "DNS:large" + 90 * (",email:a@" + "x" * 200)))
        self.enterContext(mock.patch.dict(os.environ, COORD_TLS=own.tls))
        return own

    def test_a_client_with_a_round_trip_of_1400_ms_is_served(self):
        own = self.enterContext(cell.Cell(members=1, options=cell.STEADY))
        done = self.client_of(own.servers[0], 0.7)("--deadline", "30s", "get", "/ready")
        self.assertEqual((done.returncode, done.stdout), (0, "1\n"), done.stderr)

    def test_an_unreachable_leader_is_named_and_health_agrees(self):
        own = self.cell_without_forwarding()
        leader, follower = own.leader(), own.followers()[0]
        ctl = self.client_of(follower)
        wanted = (f"member {leader.id} leads, but its address {leader.address} "
                  "cannot be reached from here")
        # Some of these deadlines pass in the middle of an attempt, which must not replace the reason.
        commands = [["--deadline", f"{4000 + 37 * i}ms", *command] for i in range(15) for command in (["get", "/ready"], ["step-down"])]
        with concurrent.futures.ThreadPoolExecutor(CLIENTS_AT_ONCE) as pool:
            ended = list(pool.map(lambda command: ctl(*command), commands))
        for done in ended:
            self.assertEqual(done.returncode, 69)
            # The first line is coord_error_detail().
            self.assertRegex(done.stderr.splitlines()[0], f"{wanted}: (connection refused|member {follower.id} cannot forward)")
        done = ctl("status")
        self.assertEqual(done.returncode, 70)
        self.assertIn(wanted, done.stderr)
        self.assertIn(f"leader    {leader.id} (cannot be reached from here)", done.stdout)
        self.assertEqual(json.loads(ctl("status", "-ojson").stdout)["unreachable_leader"],
                         leader.id)
        self.assertEqual(self.client_of(leader)("get", "/ready").returncode, 0)
        for server, status in ((leader, 1), (follower, 2)):  # SERVING, NOT_SERVING
            reply = wire.call(server.address, "/grpc.health.v1.Health/Check",
                              wire.message((1, b"coord.v1.Leader")))
            self.assertEqual(reply.messages, [wire.message((1, status))])

    def test_the_brief_wait_behind_a_proxy_does_not_replace_the_reason(self):
        own = self.cell_without_forwarding()
        leader, follower = own.leader(), own.followers()[0]
        endpoint = self.proxy_of(follower)

        def refuse_and_fall_silent():
            # After 4 s the handshake times out, and that rightly becomes the reason.
            with own.begin("--endpoints", endpoint, "--deadline", "3900ms", "get", "/ready") as client:
                cell.until(lambda: refused_connections() >= 3, 5, "the client is refused")
                # Every later wait ends without an answer, as it does for a client that gets no CPU.
                with socket.create_server(("127.0.0.1", leader.port)) as silent:
                    self.assertEqual(client.wait(), 69)
                    self.assertTrue(select.select([silent], [], [], 0)[0], "the client tried again")
                return client.complained()
        self.assertRegex(in_new_network(refuse_and_fall_silent).splitlines()[0],
                         f"{leader.address} cannot be reached from here: (connection refused|member {follower.id} cannot forward)")

    def test_doctor_tells_a_firewall_from_a_hung_member_if_heartbeats_are_rare(self):
        own = self.cell_without_forwarding("--heartbeat-ms", "1500")
        ctl = self.client_of(own.leader())
        first, second = own.followers()

        def findings():
            said = json.loads(ctl("--deadline", "20s", "doctor", "--json").stdout)
            return {(f["check"], f["member"]) for f in said["findings"]
                    if f["check"] in ("reach", "member", "majority")}
        for _ in range(2):
            self.assertEqual(findings(), {("reach", first.id), ("reach", second.id)})
        second.pause()
        paused = time.monotonic()
        for _ in range(3):  # the time runs between the leader's heartbeats too
            least_ms = int(1000 * (time.monotonic() - paused))
            members = json.loads(ctl("member", "ls", "--json").stdout)["members"]
            self.assertGreaterEqual(members[second.id - 1]["silent_ms"], least_ms)
        if cell.FULL:  # it takes two leases
            self.assertEqual(findings(), {("reach", first.id), ("member", second.id), ("majority", 0)})

    def test_status_warns_of_the_last_failure_and_names_no_dead_leader(self):
        own = self.enterContext(cell.Cell(members=3))
        warning = "one more failure stops the cell"
        self.assertEqual(own.json("ready", "--deadline", "60s")["failures_tolerated"], 1)  # two members serve before the third has joined
        self.assertNotIn(warning, own.ctl("status").stdout)
        own.followers()[0].kill()
        cell.until(lambda: warning in own.ctl("status").stdout, 10, warning)
        self.assertEqual(own.json("status")["failures_tolerated"], 0)
        own.leader().kill()
        cell.until(lambda: "leader    none" in own.ctl("status").stdout, 10, "no leader")
        self.assertNotIn("leads, but", own.ctl("--deadline", "1500ms", "get", "/ready").stderr)

    def test_names_in_the_hosts_file_work_with_a_dead_dns_server(self):
        own = self.enterContext(cell.Cell(members=1, options=cell.STEADY))
        server = own.servers[0]
        self.enterContext(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", 53))

        def write(name, text):
            with open(os.path.join(own.top, name), "w", encoding="ascii") as file:
                file.write(text + "\n")
        for name, text in (("hosts", "127.0.0.1 db.test\n127.0.0.9 moved.test"),
                           ("resolv.conf", "nameserver 127.0.0.1\noptions timeout:30"),
                           ("nsswitch.conf", "hosts: files dns")):
            write(name, text)
            cell.run(["mount", "--bind", os.path.join(own.top, name), "/etc/" + name], check=True)
        moved = self.enterContext(own.begin("--endpoints", f"moved.test:{server.port}",
                                            "--deadline", "60s", "get", "/ready"))
        own.ok("--endpoints", f"db.test:{server.port}", "get", "/ready")
        own.ok("--endpoints", f"unknown.test:1,db.test:{server.port}", "get", "/ready")
        write("hosts", "::1 moved.test\n127.0.0.1 moved.test")
        self.assertEqual(moved.line(0), "1")

    def cell_behind_one_name(self):
        """Three members with one port, not yet started. all.test has their addresses in order."""
        own = self.enterContext(contextlib.closing(cell.Cell(members=3)))
        port, hosts = own.servers[0].port, os.path.join(own.top, "hosts")
        with open(hosts, "w", encoding="ascii") as file:
            for server in own.servers:
                server.address = f"127.0.1.{server.id}:{port}"
                file.write(f"127.0.1.{server.id} all.test\n")
        cell.run(["mount", "--bind", hosts, "/etc/hosts"], check=True)
        self.addCleanup(cell.run, ["umount", "/etc/hosts"])
        own.members = ",".join(f"{s.id}={s.address}" for s in own.servers)
        own.endpoints = f"all.test:{port}"
        own.init()
        return own

    def test_a_stopped_member_does_not_hide_the_other_addresses_of_a_name(self):
        own = self.cell_behind_one_name()
        own.start()
        own.servers[0].pause()
        own.ok("--deadline", "20s", "get", "/ready")

    def test_a_refused_member_does_not_hide_the_other_addresses_of_a_name(self):
        own = self.cell_behind_one_name()
        certs = Certs(own.top, "1,2,3")
        for server in own.servers:
            certs.install(server.id, server.directory)
            server.start(*REQUIRE, "--first-admin", "alice")
            server.wait_started()
        alice = certs.user("alice")
        own.ok(f"--tls-dir={alice}", "ready", "--deadline", "30s")

        def revoke(number):
            certs.ok("revoke", f"member-{number}")
            (alice / "crl.pem").write_bytes((certs.dir / "crl.pem").read_bytes())
            return own.ctl(f"--tls-dir={alice}", "--deadline=60m", "get", "--stale", "/")
        revoke(1)
        self.assertEqual(revoke(2).returncode, 0)
        self.assertIn("is revoked", revoke(3).stderr)
        own.servers[1].kill()  # the refusals end the search although one address gives none
        self.assertEqual(own.ctl(f"--tls-dir={alice}", "--deadline=60m", "stat", "/").returncode, 69)

    def test_a_client_that_gets_the_port_of_an_absent_server_does_not_keep_it_out(self):
        own = self.enterContext(contextlib.closing(cell.Cell(members=1)))
        own.init()
        other = self.enterContext(cell.Cell(members=1)).servers[0].port
        with only_local_port(own.servers[0].port):
            cell.until(lambda: "connection refused" in own.ctl("--deadline", "500ms", "stat", "/").stderr,
                       20, "a connection to itself counts as refused")
            # A mapped address avoids the UNIX socket.
            self.enterContext(own.begin(f"--endpoints=[::ffff:127.0.0.1]:{other}", "lock", "/a")).line()
        own.start()


if __name__ == "__main__":
    if sys.argv[1:2] == ["--isolated"]:
        del sys.argv[1]
    elif cell.run([*ISOLATED, "true"]).returncode == 0:
        os.execvp(ISOLATED[0], [*ISOLATED, sys.executable, __file__, "--isolated", *sys.argv[1:]])
    cell.main()
