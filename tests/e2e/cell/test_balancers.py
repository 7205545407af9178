#!/usr/bin/env python3
"""Clients that reach the cell only through haproxy or nginx, which pass on TCP or HTTP/2.
The clients of all balancers live through the same events of one cell."""

import re

from support import cell, machines
from support.balancers import HAPROXY_HTTP2, HAPROXY_TCP, NGINX_HTTP2, NGINX_TCP, Haproxy, Nginx

TCP = (Haproxy, "haproxy, TCP", HAPROXY_TCP), (Nginx, "nginx, TCP", NGINX_TCP)
HTTP2 = (Haproxy, "haproxy, HTTP/2", HAPROXY_HTTP2), (Nginx, "nginx, HTTP/2", NGINX_HTTP2)


class Balancers(cell.unittest.TestCase):
    def begin(self, own, *kinds, sessions=3):
        self.cell = self.enterContext(own)
        self.all = [self.enterContext(kind(own, name, text)) for kind, name, text in kinds]
        for number, balancer in enumerate(self.all):
            balancer.start()
            balancer.connect("refuse" if number % 3 == 2 else "drop", sessions)
        for balancer in self.all:
            balancer.jeopardies()

    def pass_locks_on(self, event):
        for balancer in self.all:
            balancer.begin_round()
        for balancer in self.all:
            print(f"behind {balancer.name}, after {event}:")
            cell.measured("sessions in jeopardy behind a balancer", balancer.jeopardies())

    def live_through_events(self):
        self.cell.ok("step-down")
        self.pass_locks_on("a hand-over")
        for balancer in self.all:
            balancer.reload()
        self.cell.ok("step-down")
        self.pass_locks_on("a reload and a hand-over")
        for balancer in self.all:
            balancer.restart()
        self.pass_locks_on("a restart of the balancer")
        leader = self.cell.leader()
        leader.pause()
        self.pass_locks_on("a stopped leader")
        leader.resume()
        self.cell.wait_ready()
        self.cell.leader().kill()
        self.pass_locks_on("a killed leader")

    def test_locks_and_watches_survive_behind_every_balancer(self):
        self.begin(cell.Cell(3), *TCP, *HTTP2)
        self.live_through_events()

    def test_each_cell_of_a_process_is_found_at_its_own_leader(self):
        own = self.enterContext(machines.Machines(("shop", "search"), 3, ("--wal-mib", "1", *cell.STEADY)))
        if own["search"].leader().id == own["shop"].leader().id:
            own["search"].ok("step-down")
        self.cell = own["search"]
        self.all = [self.enterContext(kind(self.cell, name, text)) for kind, name, text in TCP]
        for balancer in self.all:
            balancer.start()
            balancer.connect("refuse", 2)
            balancer.jeopardies()
        self.cell.ok("step-down")
        self.pass_locks_on("a hand-over")

    def test_short_idle_timeouts_cost_no_session(self):
        self.begin(cell.Cell(3, options=cell.STEADY),
                   *((kind, name, re.sub(r" 1m\b", " 1s", text)) for kind, name, text in (*TCP, *HTTP2)))
        cell.stays(lambda: all(b.client.process.poll() is None for b in self.all),
                   cell.sized(4, 30), "the clients run")
        self.pass_locks_on("idle timeouts")

    def test_more_sessions_than_a_connection_has_streams(self):
        self.begin(cell.Cell(3, options=cell.STEADY), *HTTP2, sessions=150)
        self.cell.ok("step-down")
        self.pass_locks_on("a hand-over")

    def test_a_stream_that_stays_with_a_stopped_leader_is_left(self):
        """Without trust in clocks, only the separate stream has its KeepAlives answered."""
        own = self.cell = self.enterContext(cell.Cell(3, options=("--trust-clocks", "0", "--lease-ms", cell.sized("3000", "350"))))
        balancer = self.enterContext(Haproxy(own, "haproxy", HAPROXY_HTTP2))
        self.all, old = [balancer], own.leader()
        balancer.start()
        for server in own.followers():
            balancer.tell("disable", server)
        balancer.connect("refuse", 2)
        balancer.jeopardies()
        old.pause()
        balancer.tell("enable", own.leader())
        balancer.tell("disable", old)
        self.pass_locks_on("a stopped leader")


if __name__ == "__main__":
    cell.main()
