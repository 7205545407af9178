#!/usr/bin/env python3
"""Holders with the default lease behind the manual's nginx and haproxy, plain and with TLS. All four
groups live through the same faults of one cell. Packets from them to the members are dropped."""

import contextlib
import itertools
import os
import resource
import subprocess
import sys
import tempfile
import unittest

from support import balancers, cell, secure

sys.path.append(os.path.join(cell.ROOT, "tests/system/torture"))
from members import Members
from network import Namespaces, NotPermitted

MEMBERS, BALANCERS, CLIENTS, HOSTS = range(1, 6), 6, 7, 8
PORTS = {"nginx": 7001, "haproxy": 7002}
LEASE_S = 12


def descriptors(server):
    return len(os.listdir(f"/proc/{server.pid}/fd"))


class BalancedHolders(unittest.TestCase):
    HOLDERS = 20  # in each group; tests/bench/crowds has more

    def setUp(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        try:
            self.network = self.enterContext(contextlib.closing(Namespaces(HOSTS, cell.SEED)))
        except NotPermitted as why:
            self.skipTest(str(why))
        with contextlib.suppress(PermissionError):  # a real switch does not wait for a CPU
            os.setpriority(os.PRIO_PROCESS, self.network.wires.pid, -10)
        own = self.cell = self.enterContext(contextlib.closing(Members(
            self.network, tempfile.mkdtemp(prefix="coord-e2e-"), (),
            ("--tls", "allow", "--metrics-listen", f"0.0.0.0:{balancers.METRICS_PORT}"))))
        certs = secure.Certs(own.top, ",".join(map(str, MEMBERS)))
        own.init()
        for server in own.servers:
            certs.install(server.id, server.directory)
        self.heal()
        for name, port in PORTS.items():
            self.enterContext(cell.Running(self.network.inside(BALANCERS, balancers.command(
                name, self.cell.top, f"0.0.0.0:{port}", self.cell.endpoints.split(",")))))
        own.ok("mkdir", "/crowd")
        self.groups = {}
        for (name, port), tls in itertools.product(PORTS.items(), (dict[str, str](), {"COORD_TLS": str(certs.user("alice"))})):
            command = [os.path.join(cell.HELPERS, "crowd"), "holders", *map(str, (self.HOLDERS, self.HOLDERS, 1, LEASE_S * 1000))]
            group = self.groups[name, bool(tls)] = self.enterContext(cell.Running(
                self.network.inside(CLIENTS, command), stdin=subprocess.PIPE, bufsize=0,
                env={**os.environ, **tls, "COORD_ENDPOINTS": f"{self.network.address(BALANCERS)}:{port}"}))
            group.line()

    def heal(self):
        self.network.wire(MEMBERS, range(1, CLIENTS))
        self.network.wire([BALANCERS], MEMBERS)
        self.network.cut([CLIENTS], MEMBERS)
        self.cell.start()
        self.cell.wait_agree()

    def ask_all(self):
        """For each group: how many holders are served now, and how many were in jeopardy since the last call."""
        asked = {name: len(group.lines()) for name, group in self.groups.items()}
        for group in self.groups.values():
            group.process.stdin.write(b"\n")
        return {name: tuple(map(int, group.line(asked[name]).split())) for name, group in self.groups.items()}

    def faults(self, rounds):
        """Causes each fault in turn, and yields its name while it lasts."""
        for turn, role, fault in itertools.product(range(rounds), ("leader", "forwarder"), ("killed", "stopped", "cut off")):
            victim = self.cell.leader() if role == "leader" else max(self.cell.followers(), key=descriptors)
            if fault == "killed":
                victim.kill()
            elif fault == "stopped":
                victim.pause()
            else:  # every second time from the balancers too
                self.network.cut_both([victim.host], [*MEMBERS, BALANCERS] if turn % 2 else MEMBERS)
            if fault != "killed":  # until each holder has met the fault with a KeepAlive, which is the latest way
                cell.stays(lambda: all(g.process.poll() is None for g in self.groups.values()), LEASE_S / 3, "they run")
            yield f"{role} {fault}"
            victim.resume()
            self.heal()

    def test_no_lock_is_lost_when_the_leader_or_a_forwarder_fails(self):
        held = self.cell.lock("/crowd/lock")["holders"]
        self.assertEqual(len(held), len(self.groups) * self.HOLDERS)
        for when in itertools.chain(["at first"], self.faults(cell.sized(1, 4))):
            self.assertEqual(self.ask_all(), dict.fromkeys(self.groups, (self.HOLDERS, 0)),
                             f"{when}; {len(self.cell.reigns())} leaders so far")
        self.assertEqual([h["session"] for h in self.cell.lock("/crowd/lock")["holders"]], [h["session"] for h in held])


if __name__ == "__main__":
    cell.main()
