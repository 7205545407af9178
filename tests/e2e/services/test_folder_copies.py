#!/usr/bin/python3
"""What a change of a followed folder costs, and what followers do on a thin line or under a quota."""

import bisect
import concurrent.futures
import contextlib
import select
import signal
import sys
import time
import unittest

from support import cell, gateways, metrics, narrow, package, secure, views

import coord

CHILDREN, MEDIUM, LARGE = 1000, "x" * 50000, "x" * 250000
PYTHON_SERVICE = """
import coord, signal, sys, threading
with coord.Cell(ttl=60) as cell:
    cell.follow_node("/setting", lambda state: print(len(state.value), flush=True))
    cell.register("/member", "here", background=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    with cell.elect("/leader", "me"):
        threading.Event().wait()
"""


@contextlib.contextmanager
def held_back(own, gateway):
    """Yields a function that sends GETs, which the cell answers only after the block."""

    def send(targets):
        requests = [gateway.send("GET", target, If_None_Match='"1"') for target in targets]
        gateway.ask("GET", "/readyz")  # the gateway has read the earlier requests
        return requests

    for server in own.servers:
        server.pause()
    try:
        yield send
    finally:
        for server in own.servers:
            server.resume()


class Counted(narrow.NarrowCell):
    """One server, with metrics and with counted bytes."""

    def __init__(self):
        self.metrics = cell.free_ports(1)
        super().__init__(1, options=("--metrics-listen", f"127.0.0.1:{self.metrics}"))

    def gauge(self, name):
        return int(metrics.scrape(self)[name])

    def reads(self):
        return self.gauge('coord_requests_total{kind="read"}')


class Case(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(Counted())
        self.c = self.connect()

    def connect(self):
        return self.enterContext(coord.connect(self.cell.endpoints, ttl=60, timeout=cell.deadline(30)))

    def viewer(self, *tasks):
        return self.enterContext(views.Viewer(self.cell.environment(), *tasks))

    def fill(self):
        for first in range(0, CHILDREN, 100):
            with self.c.transaction() as transaction:
                for number in range(first, first + 100):
                    transaction.set(f"/f/member-{number:04}", "10.1.2.3:8080", parents=True)


class Costs(Case):
    def change_and_count(self, has_value):
        """Returns the most bytes beyond its value that a change has cost, and the reads of all changes."""
        costs, reads = [], self.cell.reads()
        for name, value in ("new", "1"), ("member-0500", "2"), ("new", MEDIUM), ("new", MEDIUM + "!"), ("new", None):
            before = self.cell.carried_to_clients()
            self.c.delete(f"/f/{name}") if value is None else self.c.set(f"/f/{name}", value)
            cell.until(lambda: has_value(name, value), 20, "the follower has the change")
            costs.append(self.cell.carried_to_clients() - before - len(value or ""))
        return max(costs), self.cell.reads() - reads

    def test_a_change_costs_c_no_read_and_keeps_the_folders_stat_exact(self):
        self.fill()
        viewer = self.viewer("follow", "/f")
        viewer.line()

        def has_value(name, value):
            node = viewer.latest().get(name)
            return (
                node is None if value is None else node and (node["value"], node["length"]) == (value[:32], len(value))
            )

        bytes_count, reads = self.change_and_count(has_value)
        self.assertLess(bytes_count, 1000)
        self.assertEqual(reads, 0)
        stat, seen = self.cell.json("stat", "/f"), viewer.latest()[""]
        for field in "children_count", "children_generation", "modified_revision", "modified_ms":
            self.assertEqual(seen[field], int(stat[field]), field)

    def test_a_change_costs_python_no_read(self):
        self.fill()
        copy = self.connect().follow_node("/f")
        copy.get()
        bytes_count, reads = self.change_and_count(lambda name, v: copy.latest.children.get(name) == (v and v.encode()))
        self.assertLess(bytes_count, 1000)
        self.assertEqual(reads, 0)

    def test_waiting_requests_share_one_watch_and_read_no_children(self):
        self.fill()
        gateway = self.enterContext(gateways.Gateway(self.cell))
        pollers = [self.enterContext(views.Poller(gateway, "/f")) for _ in range(4)]
        cell.until(lambda: all(len(p.children) == CHILDREN for p in pollers), 20, "all have the folder")
        bytes_count, _ = self.change_and_count(
            lambda name, value: all(p.children.get(name, {}).get("content") == value for p in pollers)
        )
        self.assertLess(bytes_count, 3000)
        self.assertEqual(self.cell.gauge("coord_watches"), 1)

    def test_grandchildren_and_locks_do_not_travel(self):
        self.c.set("/f/child/deep", "", parents=True)
        viewer = self.viewer("follow", "/f")
        viewer.line()
        before = self.cell.carried_to_clients()
        self.c.set("/f/child/deep", LARGE)
        with self.c.lock("/f/child"):
            pass
        self.c.set("/f", "end")
        cell.until(lambda: viewer.latest()[""]["value"] == "end", 20, "the last change has arrived")
        self.assertLess(self.cell.carried_to_clients() - before, 2000)
        self.assertEqual(len(viewer.views()), 2)


class Gateway(Case):
    def setUp(self):
        super().setUp()
        self.gateway = self.enterContext(gateways.Gateway(self.cell))

    def test_held_follows_each_lock(self):
        self.c.set("/f/a", "1", parents=True)
        poller = self.enterContext(views.Poller(self.gateway, "/f"))
        for lock in self.c.lock("/f/a"), self.c.lock("/f/a", shared=True), self.c.elect("/f/a", "2"):
            with lock:
                cell.until(lambda: poller.children.get("a", {}).get("held"), 20, "it is held")
            cell.until(lambda: not poller.children["a"]["held"], 20, "it is free")

    def test_a_request_sees_a_write_that_was_answered_before_it(self):
        for number in range(100):
            self.c.set("/f/a", str(number), parents=True)
            answer = self.gateway.ask("GET", "/v1/children/f?wait_ms=10000", If_None_Match='"1"').expect(200)
            self.assertEqual(answer["children"][0]["content"], str(number))

    def test_a_copy_does_not_answer_without_its_cell(self):
        self.c.set("/f/a", "1", parents=True)
        with gateways.Gateway(self.cell, "--no-token", "--deadline", "1s") as gateway:
            ask = lambda: gateway.ask("GET", "/v1/children/f?wait_ms=1", If_None_Match='"1"').status
            cell.until(lambda: ask() == 200, 20, "it has a copy")
            self.cell.servers[0].pause()
            try:
                self.assertIn(ask(), (503, 504))
            finally:
                self.cell.servers[0].resume()

    def test_a_folder_that_outgrows_a_listing_is_refused_exactly_when_a_read_is(self):
        for name in "abcdefgh":
            self.c.set(f"/f/{name}", LARGE, parents=True)
        self.c.set("/f/i", MEDIUM)  # so the last value is small enough to come with its event

        def is_refused(length):
            self.c.set("/f/last", "x" * length)
            return self.gateway.ask("GET", "/v1/children/f").status == 413

        statuses, limit = set(), bisect.bisect(range(len(MEDIUM)), False, key=is_refused)
        for length in range(limit - 100, limit + 100, 10):
            self.c.set("/f/last", "x" * length)
            statuses.add(status := self.gateway.ask("GET", "/v1/children/f").status)
            self.assertEqual(self.gateway.ask("GET", "/v1/children/f?wait_ms=1", If_None_Match='"1"').status, status)
        self.assertEqual(statuses, {200, 413})

    def test_a_crowd_of_requests_is_answered(self):
        self.c.set("/f/a", "1", parents=True)
        tag = self.gateway.ask("GET", "/v1/children/f").tag
        waiting = [self.gateway.send("GET", "/v1/children/f?wait_ms=30000", If_None_Match=tag) for _ in range(100)]
        cell.until(lambda: self.cell.gauge("coord_watches") == 1, 20, "they wait")
        self.c.set("/f/a", "2")
        self.assertEqual({request.wait().expect(200)["children"][0]["content"] for request in waiting}, {"2"})

    def test_the_requests_for_one_folder_queue_only_once_behind_other_reads(self):
        self.c.set("/f/a", "1", parents=True)
        gateway = self.enterContext(gateways.Gateway(self.cell, "--no-token", "--deadline", "60s"))
        arrivals, order = self.enterContext(select.epoll()), []  # epoll reports sockets in the order of their input
        with held_back(self.cell, gateway) as send:
            earlier = send(["/v1/nodes/f/a"] * 32)  # they fill the window of reads
            waiting = send(["/v1/children/f?wait_ms=50000"] * 100)
            later = send(["/v1/nodes/f/a"] * 500)
            requests = {request.link.sock.fileno(): request for request in earlier + waiting + later}
            for descriptor in requests:
                arrivals.register(descriptor, select.EPOLLIN | select.EPOLLONESHOT)
        while len(order) < len(requests):
            self.assertTrue(ready := arrivals.poll(cell.deadline(30)))
            order += [requests[descriptor].wait().expect(200) for descriptor, _ in ready]
        self.assertEqual(sum(request in waiting for request in order[-100:]), 0)

    def test_steady_requests_for_one_folder_succeed_again_after_a_stall(self):
        """The oldest request always has less time left than a round trip takes."""
        self.c.set("/f/a", "1", parents=True)
        gateway = self.enterContext(gateways.Gateway(self.cell, "--no-token", "--deadline", "2s"))
        self.cell.narrow(10**9, delay_ms=100)
        pending = []
        self.addCleanup(lambda: [request.link.close() for request in pending])

        def ask_until(is_wanted):
            end = time.monotonic() + cell.deadline(15)
            while time.monotonic() < end:
                pending.append(gateway.send("GET", "/v1/children/f?wait_ms=30000", If_None_Match='"1"'))
                time.sleep(0.02)  # the pace of the clients
                while pending and select.select([pending[0].link.sock], [], [], 0)[0]:
                    if is_wanted(pending.pop(0).wait().status):
                        return
            self.fail("no request got the expected answer")

        with held_back(self.cell, gateway):
            ask_until(lambda status: status in (503, 504))
        ask_until(lambda status: status == 200)

    def test_a_request_keeps_its_deadline_if_it_shares_a_call_with_a_later_one(self):
        gateway = self.enterContext(gateways.Gateway(self.cell, "--no-token", "--deadline", "6s"))
        target = ["/v1/children/f?wait_ms=30000"]
        with held_back(self.cell, gateway) as send:
            (first,) = send(target)
            time.sleep(0.1)  # the pauses give each request its own deadline
            (second,) = send(target)
            time.sleep(5)
            (third,) = send(target)  # it shares the call that follows the first one's
            self.addCleanup(third.link.close)
            self.assertLessEqual({first.wait().status, second.wait().status}, {503, 504})
            self.assertFalse(select.select([third.link.sock], [], [], 0.1)[0])

    def test_the_watch_and_the_read_each_have_the_whole_deadline(self):
        self.c.set("/f/a", "1", parents=True)
        gateway = self.enterContext(gateways.Gateway(self.cell, "--no-token", "--deadline", "1500ms"))
        self.cell.narrow(10**9, delay_ms=400)
        ask = lambda: gateway.ask("GET", "/v1/children/f?wait_ms=30000", If_None_Match='"1"').status
        cell.until(lambda: ask() == 200, 10, "a request of two round trips succeeds")

    def test_unused_copies_are_bounded_and_end(self):
        self.c.set("/f", "")
        for number in range(300):
            self.gateway.ask("GET", f"/v1/children/f/{number}?wait_ms=1", If_None_Match='"1"').expect(404)
        cell.until(lambda: self.cell.gauge("coord_watches") <= 256, 5, "the oldest copies are dropped")
        cell.until(lambda: self.cell.gauge("coord_watches") == 0, 30, "all copies are dropped")


class ThinLine(Case):
    def test_a_very_large_value_travels_only_to_a_follower_that_reads_it(self):
        self.c.set("/setting", "")
        stopped, healthy = self.viewer("follow", "/setting"), self.viewer("follow", "/setting")
        stopped.line(), healthy.line()
        stopped.signal(signal.SIGSTOP)
        before = self.cell.carried_to_clients()
        self.c.set("/setting", LARGE)
        cell.until(lambda: healthy.latest()[""]["length"] == len(LARGE), 20, "the healthy one has the value")
        self.assertLess(self.cell.carried_to_clients() - before, len(LARGE) + 8000)
        stopped.signal(signal.SIGCONT)
        cell.until(lambda: stopped.latest()[""]["length"] == len(LARGE), 20, "the other one has it too")

    def test_a_thin_line_does_not_carry_every_version_of_a_value(self):
        self.c.set("/setting", "")
        viewer = self.viewer("follow", "/setting")
        viewer.line()
        for value in "x" * 10000, LARGE:
            viewer.signal(signal.SIGSTOP)  # it confirms nothing, like a client whose line is full
            before = self.cell.carried_to_clients()
            for number in range(10):
                self.c.set("/setting", f"{number}{value}")
            self.c.set("/setting", last := f"last{len(value)}{value}")
            viewer.signal(signal.SIGCONT)
            cell.until(lambda: viewer.latest()[""]["value"] == last[:32], 20, "it has the last version")
            self.assertLess(self.cell.carried_to_clients() - before, 2 * len(value) + 8000)

        reads = self.cell.reads()  # it has caught up, so values come with their events again
        self.c.set("/setting", "end" + MEDIUM)
        cell.until(lambda: viewer.latest()[""]["value"].startswith("end"), 20, "it has the next version")
        self.assertEqual(self.cell.reads(), reads)

    def test_a_close_of_the_cell_does_not_strand_the_close_of_a_registration(self):
        own, writes = self.connect(), lambda: self.cell.gauge('coord_requests_total{kind="write"}')
        registration, before = own.register("/member", "here"), writes()
        with concurrent.futures.ThreadPoolExecutor(1) as pool, self.assertRaises(coord.Error), own.lock("/block"):
            self.cell.narrow(0, 300)
            closing = pool.submit(registration.close)
            cell.until(lambda: writes() > before + 1, 20, "the deletion has arrived, and its answer has not")
            with self.assertNoLogs("coord", "ERROR"), concurrent.futures.ThreadPoolExecutor(1) as other:
                other.submit(own.close).result()
            closing.result(cell.deadline(5))

    def leaves_behind_a_large_value(self, start):
        """The value needs 50 s, and the lease is longer."""
        self.c.set("/setting", "")
        self.enterContext(self.c.elect("/leader", "other"))
        program = start()
        program.line()
        self.cell.wait_in_line("/leader")
        cell.until(lambda: self.c.exists("/member"), 20, "it is registered")
        self.cell.narrow_to_clients(5000)
        before = self.cell.carried_to_clients()
        self.c.set("/setting", LARGE)
        cell.until(lambda: self.cell.carried_to_clients() - before > 10000, 20, "the value is on its way")
        program.signal(signal.SIGTERM)
        cell.until(lambda: not self.c.exists("/member"), 10, "its node is gone")

    def test_a_candidate_in_c_leaves_its_folder_at_once(self):
        self.leaves_behind_a_large_value(
            lambda: self.viewer("follow", "/setting", "register", "/member", "lead", "/leader")
        )

    def test_a_candidate_in_python_leaves_its_folder_at_once(self):
        command = [sys.executable, "-c", PYTHON_SERVICE]
        self.leaves_behind_a_large_value(
            lambda: self.enterContext(cell.Running(command, env=package.environment(self.cell)))
        )


class Quotas(unittest.TestCase):
    """At one request a second, 40 tasks cannot all read within several leases."""

    TASKS, TTL_S = 40, 8

    def setUp(self):
        self.cell = self.enterContext(secure.Secured())
        self.cell.ok("acl", "set", "/", "known=write")

    def user(self, name):
        return str(self.cell.certs.user(name))

    def test_a_throttled_follower_says_that_it_is_not_current(self):
        def c_tasks(kind):
            environment = {**self.cell.environment(), "COORD_TLS": self.user(f"c-{kind}")}
            tasks = [kind, "/node"] * self.TASKS + ["follow", "/other"]
            viewer = self.enterContext(views.Viewer(environment, *tasks, ttl_ms=1000 * self.TTL_S))
            cell.until(lambda: len(viewer.views()) > self.TASKS * (kind == "follow"), 20, "all tasks have begun")
            return f"c-{kind}", viewer.late_count

        def python_copies(kind):
            own = self.enterContext(coord.connect(self.cell.endpoints, tls=self.user(kind), ttl=self.TTL_S))
            copies = [getattr(own, kind)(f"/node/{number}") for number in range(self.TASKS)]
            cell.until(lambda: all(copy.current for copy in copies), 20, "all copies are current")
            return kind, lambda: own.state == "safe" and sum(not copy.current for copy in copies)

        late = dict(
            [*map(c_tasks, ("follow", "observe")), *map(python_copies, ("follow", "follow_node", "follow_leader"))]
        )
        for who in late:
            self.cell.ok("quota", "set", "--who", who, "rate=1")
        self.cell.ok("acl", "set", "/node", "known=read")
        with concurrent.futures.ThreadPoolExecutor(len(late)) as pool:
            list(pool.map(lambda who: cell.until(late[who], 2 * self.TTL_S, f"{who} says that it is late"), late))
        for who in late:
            self.cell.ok("quota", "set", "--who", who, "rate=1000")
        for who, count in late.items():
            cell.until(lambda: count() == 0, 30, f"{who} is current again")

    def test_a_python_copy_takes_the_spare_watch_of_a_registration(self):
        self.cell.ok("quota", "set", "--who", "alice", "watches=8")
        own = self.enterContext(coord.connect(self.cell.endpoints, tls=self.user("alice")))
        own.register("/me", "here")
        cell.until(lambda: own._connected().spare_watches.were_used, 20, "the registration watches its node")
        copies = [own.follow_node(f"/node/{number}") for number in range(8)]
        cell.until(lambda: all(copy.current for copy in copies), 20, "all copies are current")

    def test_unused_copies_give_their_watches_back_at_the_quota(self):
        self.cell.ok("quota", "set", "--who", "web", "watches=1")
        with gateways.Gateway(self.cell, "--no-token", "--tls-dir", self.user("web")) as gateway:
            for target in "children/a", "children/b", "nodes/c", "children/d", "leader/e":
                gateway.ask("GET", f"/v1/{target}?wait_ms=1", If_None_Match='"1"').expect(404)

    def test_all_requests_that_unused_copies_have_crowded_out_are_served(self):
        self.cell.ok("quota", "set", "--who", "web", "watches=4")
        with gateways.Gateway(self.cell, "--no-token", "--deadline", "60s", "--tls-dir", self.user("web")) as gateway:
            for kind in "children", "nodes":
                for name in "abcd":
                    gateway.ask("GET", f"/v1/children/{name}?wait_ms=1", If_None_Match='"1"').expect(404)
                with held_back(self.cell, gateway) as send:
                    requests = send(f"/v1/{kind}/{name}?wait_ms=1" for name in "efgh")
                self.assertEqual([request.wait().status for request in requests], [404] * 4)


if __name__ == "__main__":
    cell.main()
