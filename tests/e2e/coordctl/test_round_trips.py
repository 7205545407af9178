#!/usr/bin/python3
"""Short commands that begin at a follower take few round trips, and long ones move to the leader."""

import socket
import unittest

from support import batches, cell, metrics, secure

# Connecting takes one round trip, and each batch another. The first asks for the cell's status, and carries a get. A lock
# then opens a session, looks the node up while it acquires it, and releases it while it closes the session.
COMMANDS = {"get /ready": (2,), "get --quorum /ls/test/ready": (2,), "stat /ready": (2,),
            "lock /job -- true": (1, 1, 2, 2), "lock --transient /a/b -- true": (1, 1, 2, 2)}
TLS_HEAD_BYTES, TLS_HANDSHAKE, TLS_ENCRYPTED = 5, 22, 23


def tls_record(file):
    head = file.read(TLS_HEAD_BYTES)
    return head + file.read(int.from_bytes(head[3:], "big"))


class Secured(metrics.Watched, secure.Secured):
    pass


class RoundTrips(unittest.TestCase):
    def check(self, own):
        own.wait_agree()
        for command, sizes in COMMANDS.items():
            proxy = batches.Proxy(own, sizes)
            done = proxy.ctl(*command.split())
            self.assertEqual((done.returncode, len(proxy.requests)), (0, sum(sizes)), (command, proxy.requests, done.stderr))
        self.assertEqual(own.json("locks")["locks"], [])

    def test_without_tls(self):
        self.check(self.enterContext(cell.Cell(3, options=cell.STEADY)))

    def test_with_tls(self):
        self.check(self.enterContext(Secured(3, options=cell.STEADY)))

    def test_tls_adds_one_round_trip(self):
        """The server answers the client's first Hello with its own, and encrypts what follows. That is TLS 1.3 without a retry."""
        own = self.enterContext(Secured(1))
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(cell.deadline(30))
        self.enterContext(own.begin("--endpoints", f"127.0.0.1:{listener.getsockname()[1]}", "get", "/ready"))
        client = self.enterContext(listener.accept()[0])
        server = self.enterContext(socket.create_connection(("127.0.0.1", own.servers[0].port), cell.deadline(30)))
        server.sendall(tls_record(self.enterContext(client.makefile("rb"))))
        answer, kinds = self.enterContext(server.makefile("rb")), []
        while TLS_ENCRYPTED not in kinds:
            kinds.append(tls_record(answer)[0])
        self.assertEqual(kinds.count(TLS_HANDSHAKE), 1)

    def test_lock_reports_a_cell_that_falls_silent_after_the_session_has_opened(self):
        proxy = batches.Proxy(self.enterContext(cell.Cell(3, options=cell.STEADY)), (1,), mute_from=b"/unheard")
        self.assertEqual(proxy.ctl("--deadline", "300ms", "lock", "/unheard").returncode, 69)

    def test_a_long_job_leaves_the_follower(self):
        own = self.enterContext(Secured(3, options=cell.STEADY))
        own.wait_agree()
        follower = own.followers()[0]
        before = metrics.scrape(follower)["coord_forwarded_streams_total"]
        sequencer = self.enterContext(own.begin("--endpoints", follower.address, "lock", "--ttl", "60s", "/job")).line()
        self.assertGreater(metrics.scrape(follower)["coord_forwarded_streams_total"], before)
        cell.until(lambda: metrics.scrape(follower)["coord_forwarded_streams"] == 0, 10, "the holder has moved")
        own.ok("check", sequencer)

    def test_a_local_user_keeps_its_identity_when_it_begins_at_a_follower(self):
        own = self.enterContext(cell.Cell(3, options=cell.STEADY))
        own.wait_agree()
        for path, server in ("/a", own.leader()), ("/b", own.followers()[0]):
            own.ok("--endpoints", server.address, "lock", "--keep", "60s", path)
            self.assertRegex(own.ctl("lock", "--try", path).stderr, "kept by (?!anonymous)")

    def test_a_holder_survives_a_follower_that_freezes_before_the_move(self):
        own = self.enterContext(Secured(3, options=cell.STEADY))
        own.wait_agree()
        follower, leader = own.followers()[0], own.leader()
        sequencer = self.enterContext(own.begin("--endpoints", follower.address, "lock", "--ttl", "3s", "/job")).line()
        follower.pause()
        self.addCleanup(follower.resume)
        rival = own.ctl("--endpoints", leader.address, "lock", "--wait", "3500ms", "/job", "--", "true")
        self.assertEqual(rival.returncode, 75)
        own.ok("--endpoints", leader.address, "check", sequencer)


if __name__ == "__main__":
    cell.main()
