#!/usr/bin/env python3
"""A server whose access lists have no TLS, or whose certificate has expired, says so."""

import contextlib
import json
import pathlib
import tempfile
import unittest
import urllib.error
import urllib.request

from support import cell, secure


class Faults(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(contextlib.closing(cell.Cell(1)))
        self.cell.init()
        self.server = self.cell.server(1)
        self.certs = secure.Certs(self.cell.top)
        self.folder = self.certs.dir / "member-1"
        self.secured = "--tls", "require", "--tls-dir", str(self.folder)

    def restart(self, *options):
        self.server.kill()
        self.server.start(*options)
        self.server.wait_started()

    def findings_on_tls(self):
        self.cell.wait_ready()
        done = self.cell.ctl("doctor", "--json")
        return [(f["remark"], f["cause"]) for f in json.loads(done.stdout)["findings"] if f["check"] == "tls"]

    def test_access_lists_without_tls_are_a_remark(self):
        self.restart()
        self.cell.wait_ready()
        self.cell.ok("--endpoints", f"unix-abstract:coord-127.0.0.1-{self.server.port}", "acl", "set", "/", "alice=admin")
        (remark, cause), = self.findings_on_tls()
        self.assertEqual((remark, "runs without TLS" in cause), (True, True))

    def test_readiness_fails_while_the_certificate_is_expired(self):
        port = cell.free_ports(1)

        def get(path):
            try:
                with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}{path}") as page:
                    return page.status, page.read().decode()
            except urllib.error.HTTPError as error:
                return error.code, error.read().decode()

        def end_in(seconds):
            with tempfile.NamedTemporaryFile() as request:
                secure.openssl("x509", "-x509toreq", "-copy_extensions", "copy", "-in", self.folder / "cert.pem",
                               "-key", self.folder / "key.pem", "-out", request.name)
                secure.sign(pathlib.Path(request.name), self.certs.dir / "ca", (-1, seconds / 86400), self.folder / "cert.pem")

        self.restart(*self.secured, "--metrics-listen", f"127.0.0.1:{port}")
        cell.until(lambda: get("/readyz")[0] == 200, cell.READY_S, "it is ready")
        end_in(6)
        cell.until(lambda: "certificate has expired" in get("/readyz")[1], cell.READY_S, "the probe says so")
        self.assertEqual((get("/readyz")[0], get("/healthz")[0]), (503, 200))
        self.assertRegex(get("/metrics")[1], r"coord_ready\S* 0")
        self.certs.ok("renew", "--all-members")
        cell.until(lambda: get("/readyz")[0] == 200, cell.READY_S, "it is ready again")


if __name__ == "__main__":
    cell.main()
