#!/usr/bin/env python3
"""Sessions of ZooKeeper's clients outlive relays and leaders."""

import contextlib
import os
import time
import unittest

from support import cell, jute, memory_cell, relays
from support.balancers import HAPROXY_TCP, NGINX_HTTP2, Haproxy, Nginx
from support.jute import Client, number, sized


class Failover(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(3))
        self.relay, self.other = self.enterContext(relays.serving(self.cell, 2))
        self.client = self.enterContext(Client(self.relay.port))
        self.resumed(lambda client: "mine" in client.children("/") or client.create("/mine", flags=jute.EPHEMERAL))

    def resumed(self, action, to=None):
        """The result of the action in the same session. A busy machine may cause further elections."""
        def attempt():
            with contextlib.suppress(ConnectionError):
                session, self.client = self.client.session, self.enterContext(
                    Client((to or self.relay).port, resumes=self.client))
                self.assertEqual(self.client.session, session)
                return [action(self.client)]
        return cell.until(attempt, 20, "the session is served")[0]

    def check_session(self, to=None):
        self.assertEqual(self.resumed(lambda client: client.get("/mine")[1].owner, to), self.client.session)

    def test_a_killed_leader_ends_connections_and_no_write_is_replayed_or_skipped(self):
        self.check_session()
        leader = self.cell.leader()
        with contextlib.suppress(ConnectionError):
            self.client.socket.sendall(b"".join(
                self.client.request(jute.SET, sized("/mine") + sized(str(i)) + number(-1)) for i in range(1, 1001)))
        leader.kill()
        answered = len(self.client.rest())
        data, stat = self.resumed(lambda client: client.get("/mine"))
        self.assertEqual(int(data or 0), stat.version)
        self.assertGreaterEqual(stat.version, answered)
        self.assertEqual(stat.owner, self.client.session)
        cell.until(lambda: "leader_lost" in self.relay.said(), 5, "the relay logs the loss")

        leader = self.cell.leader()
        next(s for s in self.cell.servers if s.is_running() and s is not leader).kill()
        self.assertEqual(self.client.rest(), [])
        cell.until(lambda: not self.relay.serves(), 10, "the relay has no leader")
        self.cell.start()
        self.check_session()

    def test_a_silent_leader_is_left_and_a_killed_relay_loses_nothing(self):
        self.check_session()
        leader = self.cell.leader()
        leader.pause()
        began = time.monotonic()
        self.assertEqual(self.client.rest(), [])
        self.check_session()
        cell.measured("a relay leaves a silent leader, s", time.monotonic() - began)
        leader.resume()

        self.relay.kill()
        self.assertEqual(self.client.rest(), [])
        self.check_session(self.other)


class BehindBalancers(unittest.TestCase):
    def relay_behind(self, own, kind, text):
        balancer = self.enterContext(kind(own, kind.__name__, text))
        balancer.start()
        relay = relays.Relay(own, "--init", "--endpoints", f"127.0.0.1:{balancer.port}")
        self.addCleanup(relay.kill)
        relay.launch(LD_PRELOAD=os.path.join(cell.HELPERS, "failing-connect.so"),
                     COORD_FAILING_CONNECT=str(balancer.port),
                     ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
        return relay

    def test_a_relay_that_reaches_no_member_directly_follows_the_leader(self):
        """nginx passes each call to the next server, and haproxy leaves a connection where it is."""
        own = self.enterContext(cell.Cell(3))
        behind = [self.relay_behind(own, Nginx, NGINX_HTTP2), self.relay_behind(own, Haproxy, HAPROXY_TCP)]
        clients = [self.enterContext(Client(relay.port)) for relay in behind]
        own.leader().pause()
        began = time.monotonic()
        for relay, client in zip(behind, clients):
            self.assertEqual(client.rest(), [])
            self.assertEqual(self.enterContext(Client(relay.port, resumes=client)).session, client.session)
        cell.measured("a relay behind a balancer leaves a silent leader, s", time.monotonic() - began)


class InMemory(unittest.TestCase):
    def test_init_makes_the_tree_again_in_a_new_epoch_but_not_after_a_deletion(self):
        own = self.enterContext(memory_cell.MemoryCell(1))
        relay = self.enterContext(relays.Relay(own, "--init"))
        before = self.enterContext(Client(relay.port))
        czxid = before.get(before.create("/lost"))[1].czxid
        own.reboot(*own.servers)
        self.assertEqual(self.enterContext(Client(relay.port, resumes=before)).timeout_ms, 0)
        after = self.enterContext(Client(relay.port))
        self.assertGreater(after.get(after.create("/lost"))[1].czxid, czxid)

        logged = len(relay.said())
        own.ok("rm", "-r", relays.ROOT)
        cell.until(lambda: "not a ZooKeeper tree" in relay.said()[logged:], 10, "the relay misses its tree")
        cell.stays(lambda: not relay.serves(), 0.2, "the tree stays deleted")


if __name__ == "__main__":
    cell.main()
