#!/usr/bin/python3
"""Which server answers a program's stale reads."""

import os
import pathlib
import subprocess
import unittest

from support import cell, cuts, distance, metrics, package, secure
import coord

READS = 'coord_requests_total{kind="read"}'


class Choice(unittest.TestCase):
    def connect(self, *addresses):
        return self.enterContext(coord.connect(",".join(addresses), timeout=cell.deadline(10)))

    def test_they_go_to_the_nearest_given_server(self):
        own = self.enterContext(metrics.Plain(3, options=cell.STEADY))
        near, *others = own.servers
        ports = [cell.free_ports(1) for _ in others]
        for port, server in zip(ports, others):
            self.enterContext(distance.Distance(port, server.port, 0.035))

        def all_go_there(c):
            before = metrics.scrape(near)[READS]
            for _ in range(20):
                c.stat("/", freshness="stale")
            return metrics.scrape(near)[READS] - before >= 20

        for _ in range(3):
            c = self.connect(*(f"127.0.0.1:{port}" for port in ports), near.address)
            cell.until(lambda: all_go_there(c), 20, "the near server answers all")

    def test_they_leave_a_server_that_is_cut_off(self):
        network = self.enterContext(cuts.Network())
        own = self.enterContext(cuts.ProxiedCell(network, 3))
        own.ok("put", "/colour", "blue")
        own.wait_agree()
        given = own.followers()[0]
        c = self.connect(given.address)  # this address is not cut
        self.assertEqual(c.get("/colour", freshness="stale").value, b"blue")
        network.cut = given.pid
        self.addCleanup(setattr, network, "cut", 0)
        c.set("/colour", "pink")
        for _ in range(20):
            cell.until(lambda: c.get("/colour", freshness="stale").value == b"pink", 20, "another server answers", 0.05)


class Rights(unittest.TestCase):
    def test_a_new_list_and_a_revocation_reach_an_open_stream(self):
        own = self.enterContext(secure.Secured(1, options=cell.STEADY))
        environment = {**package.environment(own), "COORD_TLS": str(own.certs.user("alice"))}
        reader = self.enterContext(
            cell.Running([os.path.join(cell.HELPERS, "asker")], stdin=subprocess.PIPE, env=environment)
        )

        def expect(words):
            def says():
                index = len(reader.lines())
                os.write(reader.process.stdin.fileno(), b"stale\n")
                return words in reader.line(index)

            cell.until(says, 20, f"a stale read gives: {words}", 0.05)

        expect("ok")
        own.ok("acl", "set", "/", "bob=read")
        expect("alice")
        own.ok("acl", "set", "/", "alice=read")
        expect("ok")
        own.certs.ok("revoke", "alice")
        new = pathlib.Path(own.servers[0].directory, "tls/new")
        new.write_text((own.certs.dir / "crl.pem").read_text())
        new.rename(new.with_name("crl.pem"))
        expect("your certificate is revoked")


if __name__ == "__main__":
    unittest.main()
