#!/usr/bin/env python3
"""New clients behind the manual's nginx, where only some of the servers are of use to them."""

import os
import shutil
import unittest

from support import balancers, cell, machines, outside, secure

RUNS = 6  # nginx takes the servers in turn, so each is the first for some


class Newcomers(unittest.TestCase):
    def balance(self, own, *strangers):
        port = cell.free_ports(1)
        self.enterContext(balancers.running("nginx", own.top, port, [s.address for s in (*own.servers, *strangers)]))
        self.env = {**own.environment(), **outside.only(port)}

    def ctl(self, *words):
        return cell.run([cell.COORDCTL, *words], env=self.env)

    def all_succeed(self):
        for command in "get /ready", "put /a 1", "get --stale /ready":
            for _ in range(RUNS):
                done = self.ctl(*command.split())
                self.assertEqual(done.returncode, 0, (command, done.stderr))

    def test_they_leave_a_server_whose_cell_is_stopped_or_absent(self):
        both = self.enterContext(machines.Machines(("shop", "search"), 3, ("--wal-mib", "1", *cell.STEADY)))
        self.balance(both["search"])
        victim = both["search"].followers()[0]
        self.assertEqual(cell.run([cell.COORDD, "cell", "stop", "--dir", victim.directory]).returncode, 0)
        self.all_succeed()
        host = both["shop"].server(victim.id)
        host.stop()
        host.start(*both.options)
        host.wait_started()
        self.all_succeed()
        typo = self.ctl("--deadline", "10m", "get", "/ls/serch/ready")
        self.assertEqual(typo.returncode, 2)
        self.assertIn('unknown cell "serch"', typo.stderr)

    def test_they_leave_a_server_that_refuses_their_certificate(self):
        own, other = (self.enterContext(secure.Secured(1)) for _ in range(2))
        user = own.certs.user("alice")
        with open(user / "ca.pem", "ab") as trusted, open(os.path.join(other.tls, "ca.pem"), "rb") as more:
            shutil.copyfileobj(more, trusted)
        self.balance(own, *other.servers)
        self.env["COORD_TLS"] = str(user)
        self.all_succeed()
        del self.env["COORD_TLS"]
        self.assertIn("TLS", self.ctl("--deadline", "10m", "get", "/ready").stderr)


if __name__ == "__main__":
    cell.main()
