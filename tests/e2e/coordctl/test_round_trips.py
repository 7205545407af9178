#!/usr/bin/env python3
"""Short commands that begin at a follower take few round trips, and long ones move to the leader."""

import contextlib
import select
import socket
import subprocess
import unittest

from support import cell, metrics, outside, secure

QUIET_S = 0.03, 0.05, 0.1, 0.1, 0.15, 0.15, 0.15, 0.15


def round_trips(own, words, quiet_s, silent_from=None, code=0):
    """Runs coordctl through a proxy that withholds the servers' bytes until both sides are quiet. Each
    delivery is a round trip, and so is each connection. A busy machine can only raise the count."""
    with contextlib.ExitStack() as stack:
        servers = {stack.enter_context(socket.create_server(("127.0.0.1", 0))): server
                   for server in (own.followers()[0], own.leader())}
        env = {**own.environment(), **outside.only(*(s.getsockname()[1] for s in servers))}
        process = stack.enter_context(cell.spawn([cell.COORDCTL, *words], env=env, stdout=subprocess.DEVNULL))
        count, peers, clients, withheld, is_silent = 0, {}, set(), {}, False
        while process.poll() is None:
            ready = select.select([*servers, *peers], [], [], quiet_s)[0]
            count += bool(withheld) and not ready
            with contextlib.suppress(ConnectionError):
                while withheld and not ready:
                    socket.socket.sendall(*withheld.popitem())
                for source in ready:
                    if source in servers:
                        near, far = source.accept()[0], socket.create_connection(("127.0.0.1", servers[source].port))
                        for end in near, far:
                            stack.enter_context(end).setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                        peers.update({near: far, far: near})
                        clients.add(near)
                    elif not (data := source.recv(65536)):
                        withheld.pop(source, None)
                        peers.pop(peers.pop(source))
                        break
                    elif source in clients:
                        is_silent |= silent_from is not None and silent_from in data
                        peers[source].sendall(b"" if is_silent else data)
                    else:
                        withheld[peers[source]] = withheld.get(peers[source], b"") + data
    if process.returncode != code:
        raise AssertionError(f"{words}: exit code {process.returncode}")
    return count + len(clients)


class Secured(metrics.Watched, secure.Secured):
    pass


class RoundTrips(unittest.TestCase):
    def check(self, own, handshake):
        own.wait_agree()
        for command, bound in ("get /ready", 3), ("lock /job -- true", 5), ("lock --transient /a/b -- true", 5):
            counts = []
            for quiet_s in QUIET_S:
                counts.append(round_trips(own, command.split(), quiet_s) - handshake)
                if counts[-1] <= bound:
                    break
            self.assertEqual(min(counts), bound, (command, counts))
        self.assertEqual(own.json("locks")["locks"], [])

    def test_without_tls(self):
        self.check(self.enterContext(cell.Cell(3, options=cell.STEADY)), handshake=0)

    def test_with_tls(self):
        self.check(self.enterContext(Secured(3, options=cell.STEADY)), handshake=1)

    def test_lock_reports_a_cell_that_falls_silent_after_the_session_has_opened(self):
        own = self.enterContext(cell.Cell(3, options=cell.STEADY))
        round_trips(own, ["--deadline", "300ms", "lock", "/unheard"], 0.002, silent_from=b"/unheard", code=69)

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
