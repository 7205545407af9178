#!/usr/bin/env python3
"""Jobs behind the manual's haproxy, when the line between two of three sites fails."""

import contextlib
import csv
import os
import socket
import sys
import tempfile
import unittest

from support import balancers, cell

sys.path.append(os.path.join(cell.ROOT, "tests/system/torture"))
from members import Members
from network import Namespaces, NotPermitted

MEMBERS, BALANCER, CLIENTS, OPERATOR = range(1, 6), 6, 7, 8
PORT, LEASE_S = 7001, 12
JOBS = cell.sized(20, 60)


class BalancedSites(unittest.TestCase):
    def setUp(self):
        try:
            self.network = self.enterContext(contextlib.closing(Namespaces(OPERATOR, cell.SEED)))
        except NotPermitted as why:
            self.skipTest(str(why))
        own = self.cell = self.enterContext(contextlib.closing(Members(
            self.network, tempfile.mkdtemp(prefix="coord-e2e-"), (),
            (*cell.STEADY, "--metrics-listen", f"0.0.0.0:{balancers.METRICS_PORT}"))))
        own.init()
        self.network.cut([CLIENTS], MEMBERS)
        own.start()
        own.wait_agree()
        self.enterContext(cell.Running(self.network.inside(BALANCER, balancers.command(
            "haproxy", own.top, f"0.0.0.0:{PORT}", own.endpoints.split(",")))))
        cell.until(lambda: cell.run(self.client("ls", "/")).returncode == 0, 30, "haproxy serves")

    def client(self, *words):
        return self.network.inside(CLIENTS, [cell.COORDCTL, "--endpoints", f"{self.network.address(BALANCER)}:{PORT}", *words])

    def test_a_cut_between_sites_ends_no_job(self):
        jobs = [self.enterContext(cell.Running(self.client("lock", f"/job-{n}", "--", "sh", "-c", "echo runs; exec sleep 600")))
                for n in range(JOBS)]
        for job in jobs:
            job.line()
        followers = [server.host for server in self.cell.followers()]
        self.network.cut_both([self.cell.leader().host, followers[0]], [*followers[2:], BALANCER])
        cell.stays(lambda: all(job.process.poll() is None for job in jobs), LEASE_S, "all jobs run")
        self.assertEqual(self.servers_in_use(), {f"s{followers[1] - 1}"}, "only the third site's server can forward")

    def servers_in_use(self):
        """Returns the servers to which haproxy passes new connections."""
        with socket.socket(socket.AF_UNIX) as admin:
            admin.connect(os.path.join(self.cell.top, f"balancer-{PORT}.admin"))
            admin.sendall(b"show stat\n")
            rows = list(csv.DictReader(admin.makefile()))
        return {row["svname"] for row in rows
                if row["# pxname"] == "coord_ready" and row["svname"] != "BACKEND" and row["status"].startswith("UP")}


if __name__ == "__main__":
    cell.main()
