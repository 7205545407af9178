#!/usr/bin/env python3
"""TLS on both sides of a relay, and the Coord rights of its principal."""

import os
import pathlib
import shutil
import ssl
import unittest

from support import cell, jute, relays, secure
from support.jute import Client


def context(trusted, folder=None):
    tls = ssl.create_default_context(cadata=trusted)
    tls.check_hostname = False
    if folder:
        tls.load_cert_chain(folder / "cert.pem", folder / "key.pem")
    return tls


def issue(ca, subject, names="DNS:client"):
    folder = ca.dir / str(len(os.listdir(ca.dir)))
    folder.mkdir()
    secure.openssl("req", "-x509", *secure.NEW_KEY, "-utf8", "-subj", subject, *ca.signer(),
                   "-addext", f"subjectAltName={names}", "-addext", "basicConstraints=CA:false",
                   "-keyout", folder / "key.pem", "-out", folder / "cert.pem")
    (folder / "ca.pem").write_text(ca.cert)
    return folder


class Tls(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = secure.Secured()
        cls.cell.options += cell.STEADY
        cls.enterClassContext(cls.cell)
        relays.init(cls.cell)
        cls.ca = secure.Authority(cls.cell.top, "clients")
        cls.alice = issue(cls.ca, "/C=DE/O=Acme, Inc./CN=älice/emailAddress=a@b.c")
        cls.bob = issue(cls.ca, "/CN=bob")

    def relay(self, *options):
        self.files = issue(self.ca, "/CN=relay", "IP:127.0.0.1")
        return self.enterContext(relays.Relay(self.cell, "--client-tls", str(self.files), *options,
                                              tls=context(self.ca.cert, self.alice)))

    def client(self, relay, folder):
        return self.enterContext(Client(relay.port, tls=context(self.ca.cert, folder)))

    def check_refused(self, relay, tls, cause):
        try:
            wire = jute.Wire(relay.port, tls)
            self.addCleanup(wire.close)
            wire.socket.sendall(jute.handshake())
            self.assertEqual([frame for frame in wire.rest() if frame], [])
        except (ssl.SSLError, ConnectionError):
            pass
        cell.until(lambda: cause in relay.said(), 5, f"the log has {cause}")

    def test_a_certificate_is_an_identity_until_it_is_revoked(self):
        relay = self.relay()
        alice, bob = self.client(relay, self.alice), self.client(relay, self.bob)
        data = os.urandom(900000)
        alice.create("/hers", data, [(jute.ALL, "auth", "")])
        self.assertEqual(alice.acl("/hers"),
                         [(jute.ALL, "x509", r"1.2.840.113549.1.9.1=#16056140622e63,CN=älice,O=Acme\, Inc.,C=DE")])
        alice.socket.sendall(b"".join(alice.request(jute.GET, jute.sized("/hers") + b"\0") for _ in range(8)))
        self.assertEqual(bob.auth("x509", ""), 0)
        self.assertRaisesRegex(jute.Refused, str(jute.NO_AUTH), bob.get, "/hers")
        self.assertTrue(all(alice.reply().buffer() == data for _ in range(8)))

        stranger = issue(secure.Authority(self.cell.top, "others"), "/CN=bob")
        self.check_refused(relay, context(self.ca.cert, stranger), "unable to get local issuer")
        self.check_refused(relay, context(self.ca.cert), "did not return a certificate")
        self.check_refused(relay, None, "cause=tls text=\"wrong version number")

        (self.files / "crl.pem").write_text("half a file")
        cell.until(lambda: "the previous files stay in use" in relay.said(), 5, "the relay keeps its files")
        (self.files / "crl.pem").write_text(self.ca.crl(1, self.bob))
        self.assertEqual(bob.rest(), [])
        self.check_refused(relay, context(self.ca.cert, self.bob), "is revoked")
        self.assertIn("hers", alice.children("/"))

    def test_certificates_may_be_optional_and_import_can_use_tls(self):
        relays.init(self.cell, "/source")
        self.files = issue(self.ca, "/CN=relay", "IP:127.0.0.1")
        old = context(self.ca.cert)
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        relay = self.enterContext(relays.Relay(self.cell, "--client-tls", str(self.files), "--client-auth", "want",
                                               "--anonymous", "1", root="/source", tls=old))
        self.client(relay, self.bob).create("/his", b"secret", [(jute.ALL, "x509", "CN=bob")])
        nobody = self.enterContext(Client(relay.port, tls=old))
        self.assertRaisesRegex(jute.Refused, str(jute.NO_AUTH), nobody.get, "/his")
        self.assertEqual(nobody.auth("x509", ""), jute.AUTH_FAILED)

        done = relays.run(self.cell, "import", relay.address, "/copy", "--source-tls", str(self.bob))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.cell.ok("get", "/copy/his").strip(), "secret")
        done = relays.run(self.cell, "import", f"localhost:{relay.port}", "/other", "--source-tls", str(self.bob))
        self.assertEqual(done.returncode, 69)
        self.assertIn("hostname mismatch", done.stderr)
        self.assertRegex(relays.run(self.cell, "import", relay.address, "/other").stderr, "needs --source-tls")

    def test_a_certificate_that_clients_would_refuse_stops_the_start(self):
        for folder, cause in ((self.cell.certs.user("carol"), "needs the key usage serverAuth"),
                              (self.cell.certs.custom("old", "DNS:relay", (-2, -1)), "has expired")):
            done = relays.run(self.cell, "serve", "--listen", f"127.0.0.1:{cell.free_ports(1)}", "--client-tls", str(folder))
            self.assertEqual(done.returncode, 21, done.stderr)
            self.assertIn(cause, done.stderr)

    def test_the_cell_knows_a_relay_by_its_certificate(self):
        relays.init(self.cell, "/guarded")
        self.cell.ok("acl", "set", "/guarded", "viewer=read")
        viewer = pathlib.Path(shutil.copytree(self.cell.certs.user("viewer"), f"{self.cell.top}/viewer"))
        relay = self.enterContext(relays.Relay(self.cell, "--tls-dir", str(viewer), "--anonymous", "1", "--init",
                                               root="/guarded"))
        client = self.enterContext(Client(relay.port))
        self.assertEqual(client.children("/"), ["zookeeper"])
        self.assertRaisesRegex(jute.Refused, str(jute.NO_AUTH), client.create, "/new")

        plain = relays.Relay(self.cell)
        self.addCleanup(plain.kill)
        plain.launch(COORD_TLS="")
        cell.until(lambda: "wants TLS" in plain.said(), 10, "the relay says why it does not serve")
        self.assertFalse(plain.serves())


if __name__ == "__main__":
    cell.main()
