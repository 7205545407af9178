#!/usr/bin/python3
"""The cell names the connected clients whose certificates end soon, and a refused client names the cause."""

import contextlib
import json
import signal
import sys
import time
import unittest
from typing import Any

from support import byzantine, cell, gateways, machines, outside, package, processes, secure
from support.metrics import Watched, scrape

REFUSAL = "your certificate has expired"
PYTHON_HOLDER = """
import coord
with coord.connect(ttl=10) as cell, cell.lock("/python") as grant:
    print("held", flush=True)
    grant.lost.wait()
"""


class Secured(Watched, secure.Secured):
    pass


class Case(unittest.TestCase):
    cell: Any  # each subclass starts its own kind

    def user(self, name, days):
        """A folder whose certificate is valid between these days from now."""
        return str(self.cell.certs.custom(name, f"DNS:{name}", days))

    def hold(self, folder, *options, **variables):
        holder = self.enterContext(cell.Running([cell.COORDCTL, "lock", "--shared", *options, "/held"],
                                                env={**self.cell.environment(), "COORD_TLS": folder, **variables}))
        holder.line()
        return holder

    def first(self, *options):
        return self.cell.json(*options, "status")["client_certificate"]

    def reports(self, name, *options):
        cell.until(lambda: (self.first(*options) or {}).get("principal") == name, 20, f"status names {name}")


class Reports(Case):
    def setUp(self):
        self.cell = self.enterContext(Secured(3, options=cell.STEADY))
        self.cell.wait_agree()

    def findings(self):
        return [found for found in json.loads(self.cell.ctl("doctor", "--json").stdout)["findings"] if found["check"] == "client-certificate"]

    def dates(self):
        """The start and the end that the leader's metrics give, in days from now."""
        page = scrape(self.cell.leader())
        return tuple(round((page[f"coord_client_certificate_{which}_timestamp_seconds"] - time.time()) / 86400, 1)
                     for which in ("start", "expiry"))

    def test_the_metrics_show_the_most_urgent_certificate_and_no_name(self):
        self.hold(self.user("monthly", (-15, 15)))
        self.reports("monthly")
        self.assertNotIn("monthly", str(scrape(self.cell.leader())))
        self.assertEqual(self.dates(), (-15, 15))
        self.hold(self.user("payroll", (-380, 20.5)))
        cell.until(lambda: self.dates() == (-380, 20.5), 10, "the certificate that ends soon is not hidden")
        for server in self.cell.servers:
            self.assertNotRegex(str(scrape(server)), 'monthly|payroll|="/')

    def test_status_and_doctor_name_each_until_it_leaves(self):
        self.assertIsNone(self.first())
        self.hold(self.user("fresh", (-1, 90.5)))
        self.hold(self.user("daily", (-6, 1)))
        self.reports("fresh")
        self.assertEqual(self.first(), {"principal": "fresh", "days": 90, "ends_soon": False})
        self.assertNotIn("fresh", self.cell.ok("status"))
        self.assertEqual(self.findings(), [])

        self.hold(self.user("search", (-380, 20.5)))
        self.hold(self.user("search", (-380, 25.5)))
        monthly = self.hold(self.user("monthly", (-15, 15)))
        payments = self.hold(self.user("payments", (-397, 3.5)))
        self.reports("payments")
        warning = "client payments is connected with a certificate that expires in 3 days"
        second = "client search is connected with a certificate that expires in 20 days"
        self.assertIn(f"warning: {warning}\nwarning: {second}", self.cell.ok("status"))
        self.assertEqual(self.cell.json("status")["expiring_clients"], [self.first(), {"principal": "search", "days": 20, "ends_soon": True}])
        self.assertEqual([(found["cause"], found["remark"]) for found in self.findings()], [(warning, True), (second, True)])
        self.assertEqual(self.dates(), (-397, 3.5))

        payments.process.terminate()
        monthly.process.terminate()
        self.reports("search")
        self.cell.ok("step-down")
        self.reports("search")

    def test_a_forwarded_client_is_named(self):
        self.hold(self.user("remote", (-397, 3)), **outside.only(self.cell.followers()[0].port))
        self.reports("remote")

    def test_access_lists_hide_the_name_from_other_users(self):
        payments, other = self.user("payments", (-397, 3)), self.user("other", (-1, 90))
        self.hold(payments)
        self.cell.ok("acl", "set", "/", "known=write", "other=admin")
        self.reports("payments", "--tls-dir", other)
        self.cell.ok("acl", "set", "/", "known=write")
        self.assertIsNone(self.first("--tls-dir", other))
        self.hold(search := self.user("search", (-380, 20)))
        seen = cell.until(lambda: self.cell.json("--tls-dir", search, "status")["expiring_clients"], 20, "search sees itself")
        self.assertEqual([client["principal"] for client in seen], ["search"])
        self.reports("payments", "--tls-dir", payments)
        self.reports("payments")


class OtherCells(Case):
    def test_each_cell_of_a_process_names_only_its_own_clients(self):
        own = self.enterContext(contextlib.closing(machines.Machines("ab", 1, ("--wal-mib", "1", "--first-admin", "payments", *secure.REQUIRE))))
        own.init()
        self.cell: Any = own["b"]
        self.cell.certs = secure.Certs(own.top)
        self.cell.certs.install(1, own.first.servers[0].directory)
        for part in own:
            part.more_environment = {"COORD_TLS": str(self.cell.certs.dir / "member-1")}
        own.start()
        self.hold(self.user("payments", (-397, 3)))
        self.reports("payments")
        self.assertNotIn("payments", own["a"].ok("status", "--json"))

    def test_a_byzantine_cell(self):
        self.cell = self.enterContext(byzantine.Byzantine())
        self.cell.ok("acl", "set", "/", "payments=write")
        self.cell.certs.user("payments")
        self.hold(str(self.cell.certs.age("payments", 3)))
        self.reports("payments")


class Refusals(Case):
    def test_each_kind_of_holder_names_the_refusal_with_its_loss(self):
        self.lose_locks(lambda: self.cell.certs.age("payments", -1), REFUSAL)

    def test_each_kind_of_holder_names_the_quota_on_connections(self):
        self.lose_locks(lambda: self.cell.ok("quota", "set", "--who", "payments", "connections=0"), "the quota of payments is connections=0")

    def lose_locks(self, shut_out, refusal):
        self.cell = self.enterContext(secure.Secured(1))
        folder = self.cell.certs.user("payments")
        holder = self.hold(str(folder), "--ttl", "10s")
        python = self.enterContext(cell.Running([sys.executable, "-c", PYTHON_HOLDER], env={**package.environment(self.cell), "COORD_TLS": str(folder)}))
        g = self.enterContext(gateways.Gateway(self.cell, "--no-token", "--tls-dir", str(folder)))
        python.line()

        shut_out()
        self.cell.ok("put", "/later", "")  # the restarted server then knows that the change is chosen
        for client in holder, python, g.running:  # a server listens just before it has read its quotas
            processes.pause(client.process.pid)
        self.cell.server(1).kill()
        self.cell.start()
        self.cell.ok("get", "/later")
        for client in holder, python, g.running:
            client.signal(signal.SIGCONT)
        self.assertEqual(holder.wait(30), 76)
        self.assertRegex(holder.complained(), "lost: .*" + refusal)
        self.assertEqual(python.wait(30), 1)
        self.assertRegex(python.complained(), "LockLost: .*" + refusal)
        cell.until(lambda: refusal.encode() in g.ask("GET", "/readyz").body, 30, "the gateway names the refusal")
        cell.until(lambda: refusal in g.running.complained(), 10, "its log does too")


if __name__ == "__main__":
    cell.main()
