#!/usr/bin/python3
"""Clients that reach one follower and nothing else."""

import collections
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import unittest
import urllib.request

import grpc

from support import cell, jute, outside, package, relays, wire
from support.forwarding import Forwarder
from support.metrics import Plain, scrape

TO_LEADER = ("coord-forward=leader",)
INVALID_ARGUMENT, FAILED_PRECONDITION, UNAVAILABLE = 3, 9, 14
REDIRECT = 3
Crowd = collections.namedtuple("Crowd", "served in_jeopardy elections session_kib unread_events_mib")


def resident_mib(server):
    return int(re.search(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{server.pid}/status").read_text())[1]) / 1024


class AnyServer(unittest.TestCase):
    OPTIONS: tuple[str, ...] = cell.STEADY

    def setUp(self):
        self.cell = self.enterContext(Plain(3, options=() if "silent" in self.id() else self.OPTIONS))
        self.cell.wait_agree()
        self.leader, (self.follower, self.other) = self.cell.leader(), self.cell.followers()
        self.reach(self.follower.port)

    def reach(self, *ports):
        self.env = {**package.environment(self.cell), **outside.only(*ports)}

    def tunnel(self, server, port=None):
        port = port or cell.free_ports(1)
        self.addCleanup(Forwarder(port, server.port).close)
        return port

    def ok(self, *words):
        done = cell.run([cell.COORDCTL, "--deadline", "30s", *words], env=self.env)
        self.assertEqual(done.returncode, 0, (words, done.stdout, done.stderr))
        return done.stdout

    def begin(self, *words, program=cell.COORDCTL, **options):
        return self.enterContext(cell.Running([program, *words], env=self.env, **options))

    def forwarded(self):
        return scrape(self.follower)["coord_forwarded_streams"]

    def sees_all(self):
        members = json.loads(self.ok("status", "--json"))["members"]
        self.assertEqual([m["pid"] for m in members], [s.pid for s in self.cell.servers])

    def test_the_other_addresses_may_refuse_or_be_silent_or_be_of_another_cell(self):
        stranger = self.enterContext(cell.Cell(1, cell_id="ab" * 16))
        for port in self.follower.port, self.tunnel(self.follower):
            for others in None, self.enterContext(outside.black_hole()), stranger.servers[0].port:
                with self.subTest(port=port, others=others):
                    self.reach(port, others)
                    self.ok("put", "/a", f"{port} {others}")
                    self.assertEqual(self.cell.ok("get", "/a").strip(), f"{port} {others}")
                    self.ok("member", "ls")
                    self.sees_all()

    def test_the_leaders_address_may_be_mapped_to_a_follower(self):
        self.reach(self.follower.port, self.follower.port)
        self.ok("--endpoints", self.leader.address, "put", "/a", "1")
        self.ok("--endpoints", self.leader.address, "member", "set", "1", "--zone", "z")

    def test_every_command_works_through_one_address(self):
        self.reach(self.tunnel(self.follower), self.enterContext(outside.black_hole()))
        for command in ("lock /a -- true", "hash", "session ls", "member set 1 --zone z",
                        f"backup {self.cell.top}/backup"):
            self.ok(*command.split())
        self.assertIn(self.other.address, self.ok("cell", "ls", "--json"))
        findings = json.loads(cell.run([cell.COORDCTL, "doctor", "--json"], env=self.env).stdout)["findings"]
        self.assertFalse({f["check"] for f in findings} & {"reach", "member", "majority"}, findings)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(self.begin("console").line() + "api/pulse") as pulse:
            for said in pulse.read().decode(), self.begin("top", "--json").line():
                self.assertEqual(said.count('"follower"'), 2, said)
        self.cell.move_leader(self.other.id, self.env)
        self.assertIs(self.cell.leader(), self.other)

    def test_cell_ls_finds_all_servers_after_a_slow_first_answer(self):
        self.follower.pause()
        command = self.begin("cell", "ls", "--json")
        cell.stays(lambda: command.process.poll() is None, 0.5, "it waits")
        self.follower.resume()
        self.assertEqual(command.wait(), 0, command.complained())
        self.assertIn(self.other.address, "".join(command.lines()))

    def test_the_witness_python_and_the_relay_work_too(self):
        holder = self.begin("lock", "--ttl", "60s", "/held")
        holder.line()
        self.assertGreater(self.forwarded(), 0)
        holder.signal(signal.SIGKILL)
        cell.until(lambda: not self.cell.lock("/held"), 10, "the witness has reported")
        python = self.begin("-c", "import coord\nwith coord.connect() as c: c.create('/py', b'1')", program=sys.executable)
        self.assertEqual(python.wait(), 0, python.complained())
        relay = relays.Relay(self.cell, "--init")
        self.addCleanup(relay.kill)
        relay.launch(**outside.only(self.follower.port))
        relay.wait_serving()
        self.assertEqual(self.enterContext(jute.Client(relay.port)).create("/z"), "/z")
        self.assertEqual((self.follower.stop(), self.leader.stop()), (0, 0))

    def test_a_session_moves_to_the_leaders_address_when_that_answers(self):
        closed = cell.free_ports(1)
        self.reach(self.follower.port, closed)
        holder = self.begin("lock", "--ttl", "6s", "/held")
        holder.line()
        self.assertGreater(self.forwarded(), 0)
        self.tunnel(self.leader, closed)
        cell.until(lambda: self.forwarded() == 0, 20, "nothing is forwarded")
        self.assertIsNone(holder.process.poll())

    def test_a_quiet_connection_is_kept_while_the_balancer_takes_no_other(self):
        port = cell.free_ports(1)
        balancer = Forwarder(port, self.follower.port)
        self.addCleanup(balancer.close)
        self.reach(port)
        writer = self.begin("/writes", "300", program=cell.WRITER)
        writer.line()
        balancer.listener.shutdown(socket.SHUT_RDWR)
        self.follower.pause()
        cell.stays(lambda: writer.process.poll() is None, 3, "the writer waits")
        count = len(writer.lines())
        self.follower.resume()
        self.assertRegex(writer.line(count + 1), "^ack")

    def test_only_a_call_that_asks_is_forwarded(self):
        def put(*metadata):
            return wire.call(self.follower.address, wire.EXECUTE, wire.execute_put("/a", "1"), metadata=metadata)
        self.assertNotEqual(wire.answer_status(put().messages[0]), 0)
        self.assertEqual(scrape(self.follower)["coord_forwarded_streams_total"], 0)
        self.assertEqual(wire.answer_status(put(*TO_LEADER).messages[0]), 0)
        self.cell.wait_agree()  # a redirect carries its server's revision
        self.assertEqual(put(f"coord-forward={self.other.id}").messages, put().messages)  # one hop
        self.assertEqual(put("coord-forward=9").status, FAILED_PRECONDITION)
        for bad in "", "0", "-1", "Leader", "9" * 30:
            self.assertEqual(put("coord-forward=" + bad).status, INVALID_ARGUMENT)
        self.assertEqual(wire.call(self.follower.address, wire.EXECUTE, metadata=TO_LEADER).status, INVALID_ARGUMENT)

    def test_the_successor_of_a_silent_leader_ends_the_streams_and_a_lone_follower_redirects(self):
        stream = self.enterContext(wire.Stream(self.follower.address, wire.SESSION, metadata=TO_LEADER))
        wire.open_session(stream)
        self.leader.pause()
        reply = stream.wait_status()
        self.assertEqual((reply.status, reply.text), (UNAVAILABLE, "the leader has changed"))
        self.other.kill()
        cell.until(lambda: [kind for kind, _ in wire.items(wire.call(
            self.follower.address, wire.SESSION, wire.session_open(os.urandom(16)), deadline_ms=3000,
            metadata=TO_LEADER).messages)] == [REDIRECT], 10, "a redirect")

    def deaf_watcher(self):
        stream = self.enterContext(wire.Stream(self.follower.address, wire.SESSION, metadata=TO_LEADER))
        wire.open_session(stream, 60000)
        stream.send(wire.message((4, wire.message((3, wire.message((1, 1), (2, "/large"), (3, 1), (8, 1))), (5, 1)))))
        stream.wait_messages(2)
        stream.set_reading(False)

    def forward_a_crowd(self, sessions, writes):
        """The follower forwards the sessions, and the events of large writes to a watcher that never reads. Returns a Crowd."""
        self.cell.ok("mkdir", "/crowd")
        changes = scrape(self.other)["coord_leader_changes_total"]
        self.reach(self.follower.port)
        self.env["COORD_ENDPOINTS"] = f"localhost:{self.follower.port}"  # counts as a balancer
        crowd = self.begin("sessions", "20", str(sessions), "0", "12000", program=os.path.join(cell.HELPERS, "crowd"),
                           stdin=subprocess.PIPE, bufsize=0)
        crowd.line(seconds=60)
        self.deaf_watcher()
        self.assertGreater(self.forwarded(), sessions)
        opened = resident_mib(self.follower) - resident_mib(self.other)
        for _ in range(writes):
            self.cell.ok("put", "/large", "-", input="x" * 250000)
        crowd.process.stdin.write(b"\n")
        served, in_jeopardy = map(int, crowd.line(1).split())
        found = Crowd(served, in_jeopardy, int(scrape(self.other)["coord_leader_changes_total"] - changes), 1024 * opened / sessions,
                      resident_mib(self.follower) - resident_mib(self.other) - opened)
        crowd.signal(signal.SIGKILL)
        cell.until(lambda: self.forwarded() <= 1, 10, "the streams are freed")
        return found

    def test_a_crowd_with_a_watcher_that_never_reads_causes_no_election_and_takes_bounded_memory(self):
        found = self.forward_a_crowd(500, cell.sized(100, 1000))
        self.assertEqual((found.served, found.in_jeopardy, found.elections), (500, 0, 0))
        self.assertLess(found.unread_events_mib, 64)

    def test_at_the_bound_of_unread_bytes_the_oldest_streams_end(self):
        count = 60  # each has about 2 MB in flight
        self.cell.ok("mkdir", "/large")
        for number in range(8):
            self.cell.ok("put", f"/large/{number}", "-", input="x" * 250000)
        listing = wire.message((1, wire.message((3, wire.message((1, "/large"), (5, 1))))))
        channel = self.enterContext(grpc.insecure_channel(
            self.follower.address, [("grpc.enable_http_proxy", 0), ("grpc.http2.bdp_probe", 0)]))
        calls = []
        for _ in range(count):
            calls.append(channel.unary_stream(wire.EXECUTE)(listing, metadata=[("coord-forward", "leader")]))
            calls[-1].initial_metadata()
        self.assertLess(self.forwarded(), 40)
        self.assertGreater(len(next(calls[-1])), 2000000)
        self.ok("put", "/a", "1")


if __name__ == "__main__":
    cell.main()
