#!/usr/bin/env python3
"""Clients that reach the servers through forwarders, as behind a port forwarding or a load
balancer. These lose the other side of all connections at once, and say nothing: they still
take what is sent, so that the kernel sees no fault, and they serve new connections."""

import time

from support import cell
from support.forwarding import Forwarder

TTL_S = 12


class ForwardedCell(cell.Cell):
    """Servers reach each other through the same forwarders."""

    def start(self):
        self.forwarders = []
        for server in self.servers:
            behind = cell.free_ports(1)
            self.forwarders.append(Forwarder(server.port, behind))
            server.start("--listen", f"127.0.0.1:{behind}", *cell.STEADY)
        self.wait_ready()

    def connections(self):
        return [pair for f in self.forwarders for pair in f.pairs]

    def close(self):
        super().close()
        for forwarder in self.forwarders:
            forwarder.close()


class Forwarded(cell.unittest.TestCase):
    def test_a_lock_outlives_connections_that_fall_silent(self):
        with ForwardedCell() as c:
            c.leader()
            others = c.connections()
            with c.begin("lock", "--ttl", f"{TTL_S}s", "/silent", "--", "sh", "-c",
                         "echo has it; exec sleep 100") as running:
                running.line()
                for pair in c.connections():
                    if pair not in others:
                        pair.set()
                # A whole lease later, and one beat, it is still held, so it was renewed.
                end = time.monotonic() + TTL_S + TTL_S / 3
                while time.monotonic() < end:
                    self.assertIsNone(running.process.poll(), running.complained())
                    time.sleep(0.1)


if __name__ == "__main__":
    cell.main()
