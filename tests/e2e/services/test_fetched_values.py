#!/usr/bin/python3
"""In a fleet, programs that follow a large value get it from their own server, or else from the leader."""

import concurrent.futures
import contextlib
import itertools
import pathlib
import threading
import unittest
from unittest import mock

from support import cell, cuts, gateways, metrics, package, views

import coord

READS = 'coord_requests_total{kind="read"}'
FLEET_COUNT = 12


def large(number):
    return f"{number:08}" * 10000


class Case(unittest.TestCase):
    """Each kind of follower is given one server. It returns a function that gives its values of /f/a and /f/b."""

    def use(self, own):
        self.own, self.given, self.numbers = own, own.followers()[0], itertools.count(1)
        self.writer = self.enterContext(coord.connect(own.endpoints, ttl=60, timeout=cell.deadline(30)))
        own.ok(input=f"put -p /f/a {large(0)}\nput /f/b {large(0)}\n")
        own.ok("put", "/fleet", "0")
        # Without a proxy the fleet would use the UNIX socket, which shows nothing about the leader's line.
        port = self.enterContext(cuts.Network()).proxy(own.leader().port, lambda: -1)
        cells = [self.enterContext(coord.Cell(f"127.0.0.1:{port}", ttl=60)) for _ in range(FLEET_COUNT)]
        self.fleet = [member.follow("/fleet") for member in cells]
        environment = {**package.environment(own), "COORD_ENDPOINTS": self.given.address}
        self.enterContext(mock.patch.object(own, "environment", lambda: environment))

    def serve_fleet(self):
        """For a moment, the leader then lets further followers fetch their values."""
        value = (large(next(self.numbers)) * 3).encode()
        self.writer.set("/fleet", value)
        cell.until(lambda: all(setting.value == value for setting in self.fleet), 30, "the fleet has its value")

    def write(self, in_fleet=True):
        if in_fleet:
            self.serve_fleet()
        value = large(next(self.numbers))
        with self.writer.transaction() as txn:
            txn.set("/f/a", value)
            txn.set("/f/b", value)
        return value

    def keeper(self, stack):
        viewer = stack.enter_context(views.Viewer(self.own.environment(), "follow", "/f"))
        return lambda: [  # the viewer prints only the start of a value
            node["value"][:8] * (node["length"] // 8) for name, node in (viewer.latest() or {}).items() if name
        ]

    def python(self, stack):
        follower = stack.enter_context(coord.Cell(self.given.address, ttl=60))
        seen = [[]]
        follower.follow_node("/f", lambda state: seen.append([value.decode() for value in state.children.values()]))
        return lambda: seen[-1]

    def gateway(self, stack):
        poller = stack.enter_context(views.Poller(stack.enter_context(gateways.Gateway(self.own)), "/f"))
        return lambda: [child["content"] for child in poller.children.values()]

    def setting(self, stack):
        follower = stack.enter_context(coord.Cell(self.given.address, ttl=60))
        settings = [follower.follow(path) for path in ("/f/a", "/f/b")]
        return lambda: [setting.value.decode() for setting in settings]

    def long_poll(self, stack):
        gateway = stack.enter_context(gateways.Gateway(self.own))
        return lambda: [gateway.ask("GET", f"/v1/nodes/f/{name}?wait_ms=1").body.decode() for name in "ab"]

    def rendered_file(self, stack):
        template, file = pathlib.Path(self.own.top, "template"), pathlib.Path(self.own.top, "file")
        template.write_text("{{/f/a}} {{/f/b}}")
        words = "watch", "--settle", "0s", "--template", str(template), "--render", str(file)
        self.renderer = stack.enter_context(self.own.begin(*words))
        return lambda: file.read_text().split() if file.exists() else []

    def shows(self, follower, value):
        cell.until(lambda: follower() == [value, value], 30, "the follower has the value")


class Healthy(Case):
    def setUp(self):
        self.use(self.enterContext(metrics.Plain(3, options=cell.STEADY)))

    def reads(self):
        return [metrics.scrape(server)[READS] for server in (self.given, self.own.leader())]

    def test_each_kind_of_follower_asks_its_own_server(self):
        kinds = {
            self.keeper: 1,
            self.python: 1,
            self.setting: 2,
            self.gateway: 2,
            self.long_poll: 2,
            self.rendered_file: 1,
        }
        for kind, leader_reads in kinds.items():
            with self.subTest(kind.__name__), contextlib.ExitStack() as stack:
                follower = kind(stack)

                def spares_the_leader():  # on a busy machine, a server can seem silent
                    self.serve_fleet()
                    before = self.reads()
                    self.shows(follower, self.write(in_fleet=False))
                    given, leader = (now - then for now, then in zip(self.reads(), before))
                    return given >= 2 and leader <= leader_reads

                cell.until(spares_the_leader, 30, "its server sends both values")

    def test_a_few_followers_get_their_values_from_the_leader(self):
        stack = self.enterContext(contextlib.ExitStack())
        followers = [kind(stack) for kind in (self.keeper, self.python, self.gateway, self.rendered_file)]
        before = self.reads()[0]
        for _ in range(12):
            value = self.write(in_fleet=False)
            for follower in followers:
                self.shows(follower, value)
        self.assertEqual(self.reads()[0], before)

    def test_they_ask_the_leader_if_that_server_is_frozen(self):
        stack = self.enterContext(contextlib.ExitStack())
        kinds = self.keeper, self.python, self.setting, self.gateway, self.long_poll, self.rendered_file
        followers = [kind(stack) for kind in kinds]
        for freeze in lambda: None, self.given.pause:
            freeze()
            value = self.write()
            for follower in followers:
                self.shows(follower, value)
        self.given.resume()

    def test_values_that_never_rest_are_shown_whole_and_in_order(self):
        stack, ends = self.enterContext(contextlib.ExitStack()), threading.Event()
        followers = [kind(stack) for kind in (self.python, self.gateway, self.rendered_file)]
        value = self.write()
        for follower in followers:
            self.shows(follower, value)

        def write_on():
            turns = itertools.count()
            while not ends.is_set():
                last = self.write(in_fleet=next(turns) % 50 == 0)
            return last

        seen = [[value] for _ in followers]

        def all_advance():
            for follower, values in zip(followers, seen):
                a, b = follower()
                self.assertTrue(a == b >= values[-1], (a[:8], b[:8], values[-1][:8]))
                values += [a] * (a != values[-1])
            return all(len(values) > 5 for values in seen)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writing = pool.submit(write_on)
            try:
                cell.until(all_advance, 60, "each follower has shown five changes")
            finally:
                ends.set()
        for follower in followers:
            self.shows(follower, writing.result())

    def test_a_folder_with_many_large_values_comes_whole(self):
        stack = self.enterContext(contextlib.ExitStack())
        follower, folder = self.python(stack), pathlib.Path(self.own.top, "folder")
        stack.enter_context(self.own.begin("watch", "-r", "--render", str(folder), "/f")).line()
        names, value = "abcdefghijkl", large(7)
        self.serve_fleet()
        with self.writer.transaction() as txn:
            for name in names:
                txn.set(f"/f/{name}", value)
        cell.until(lambda: follower() == [value] * len(names), 30, "the copy has all")
        cell.until(lambda: (folder / "l").exists(), 30, "the folder is rendered")
        cell.until(lambda: {(folder / name).read_text() for name in names} == {value}, 30, "it has all")


class CutOff(Case):
    def test_they_ask_the_leader_if_that_server_is_behind(self):
        network = self.enterContext(cuts.Network())
        self.use(self.enterContext(cuts.ProxiedCell(network, 3)))
        stack = self.enterContext(contextlib.ExitStack())
        followers = [kind(stack) for kind in (self.python, self.rendered_file)]
        self.addCleanup(setattr, network, "cut", 0)
        for network.cut in 0, self.given.pid:
            value = self.write()
            for follower in followers:
                self.shows(follower, value)


if __name__ == "__main__":
    cell.main()
