#!/usr/bin/env python3
"""A lasting session keeps a connection to a follower, and needs no handshake when the leader changes."""

import contextlib
import os
import pathlib
import socket
import time
import unittest

from support import cell, fleets, unshared

CLIENTS = 6
TTL_MS = 6000
HELLO = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
RESERVED_PORTS = pathlib.Path("/proc/sys/net/ipv4/ip_local_reserved_ports")


@contextlib.contextmanager
def no_new_connections():
    RESERVED_PORTS.write_text("1024-65535\n")
    try:
        yield
    finally:
        RESERVED_PORTS.write_text("\n")


def sockets(running):
    folder = f"/proc/{running.process.pid}/fd"
    return sum("socket:" in os.path.realpath(os.path.join(folder, fd)) for fd in os.listdir(folder))


def carriers(own):
    """Each member has a link to each other one, so the rest of their connections are carriers."""
    lines = cell.run(["ss", "--tcp", "--numeric", "--no-header", "--processes", "state", "established",
                      "dst", fleets.HOST]).stdout.splitlines()
    count = len(own.servers)
    ports = tuple(f":{server.port}" for server in own.servers)
    return sum('"coordd"' in line and line.split()[3].endswith(ports) for line in lines) - count * (count - 1) // 2


class Standbys(unittest.TestCase):
    def hold(self, own, count=CLIENTS, **how):
        holders = self.enterContext(fleets.Holders(own, TTL_MS, **how))
        holders.add(count)
        cell.until(lambda: fleets.standbys(own.servers) == count, 30, "each client has a standby")
        return holders

    def test_holders_follow_a_killed_leader_without_a_new_connection_and_then_move_to_it(self):
        own = self.enterContext(fleets.Secured(3, options=cell.STEADY))
        holders, leader = self.hold(own), own.leader()
        self.assertEqual(fleets.standbys([leader]), 0)
        cell.until(lambda: carriers(own) == 2 * sum(fleets.standbys([s]) > 0 for s in own.servers), 10, "the carriers are connected")
        with no_new_connections():
            leader.kill()
            self.assertEqual(holders.ask(), (CLIENTS, 0))
        cell.until(lambda: fleets.gauge(own.servers, "coord_forwarded_streams") == 0, 60, "all use the leader's own address")
        cell.until(lambda: fleets.standbys(own.followers()) == CLIENTS, 60, "each has a standby again")
        cell.until(lambda: sockets(holders.processes[0]) == 2 * CLIENTS, 10, "nobody keeps a third connection")
        self.assertEqual(holders.ask(), (CLIENTS, 0))

    def test_they_give_way_to_other_connections(self):
        limit = 16
        own = self.enterContext(fleets.Plain(2, options=(*cell.STEADY, "--connections", str(limit))))
        holders, (follower,) = self.hold(own), own.followers()

        def connect():
            client = self.enterContext(socket.create_connection((fleets.HOST, follower.port), cell.deadline(5)))
            client.sendall(HELLO)
        for _ in range(limit - CLIENTS - 2):
            connect()
        cell.until(lambda: fleets.standbys([follower]) == 0, 30, "the follower has ended them")
        for _ in range(CLIENTS - 1):
            connect()
        cell.until(lambda: own.ctl("--endpoints", follower.address, "get", "--stale", "/ready").returncode == 0, 30,
                   "their places serve other clients")
        self.assertEqual(holders.ask(), (CLIENTS, 0))

    def test_they_give_way_at_a_quota(self):
        own = self.enterContext(fleets.Secured(2, options=cell.STEADY))
        own.ok("acl", "set", "/", "known=admin")
        holders = self.hold(own, COORD_TLS=str(own.certs.user("app")))
        own.ok("quota", "set", "--who", "app", f"connections={CLIENTS}")
        cell.until(lambda: fleets.standbys(own.servers) <= CLIENTS // 2, 30, "they take at most half of it")
        self.assertEqual(holders.ask(), (CLIENTS, 0))

    def test_a_process_that_runs_short_of_descriptors_keeps_none(self):
        own = self.enterContext(fleets.Plain(3, options=cell.STEADY))
        holders = self.enterContext(fleets.Holders(own, TTL_MS, prefix=("prlimit", "--nofile=64")))
        holders.add(35)
        due = time.monotonic() + 4  # each client has dialled its standby by then
        cell.until(lambda: time.monotonic() > due and sockets(holders.processes[0]) == 35, 30, "it has given them up")
        own.ok("step-down")
        self.assertEqual(holders.ask(), (35, 0))


if __name__ == "__main__":
    unshared.main()
