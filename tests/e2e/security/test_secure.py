#!/usr/bin/env python3
"""Cells with TLS: refusals, renewal, revocation, the way from open to closed, docs/operate/security.md."""

import contextlib
import os
import pathlib
import shutil
import unittest

from support import cell, manual
from support.secure import REQUIRE, Certs, Secured, openssl


def answer_to_plain(port: int) -> str:
    """A mapped address avoids the UNIX socket, where this user can be an operator."""
    return str(cell.run([cell.COORDCTL, "--endpoints", f"[::ffff:127.0.0.1]:{port}", "--deadline", "1s",
                         "stat", "/"]).stderr)


class Closed(unittest.TestCase):
    def setUp(self) -> None:
        self.own = self.enterContext(Secured())
        self.certs, self.server = self.own.certs, self.own.servers[0]

    def test_each_refusal_names_its_cause_without_waiting_for_the_deadline(self) -> None:
        foreign, none = Certs(self.own.top).user("eve"), self.certs.user("none")
        shutil.copy(none / "ca.pem", foreign)
        for name in "cert.pem", "key.pem":
            (none / name).unlink()
        for folder, why in ((foreign, "CA"), (none, "certificate"),
                            (self.certs.custom("a", "DNS:a", (-9, -1)), "expired"),
                            (self.certs.custom("a", "DNS:a", (1, 9)), "not .*valid"),
                            (self.certs.custom("a", "URI:a://b,URI:a://c"), "URI"),
                            (self.certs.custom("anyone", "DNS:a"), "reserved")):
            done = self.own.ctl(f"--tls-dir={folder}", "--deadline=60m", "stat", "/")
            self.assertEqual(done.returncode, 69)
            self.assertRegex(done.stderr, f"cannot connect .*{why}")

    def test_renewal_keeps_a_lock_and_revocation_ends_it(self) -> None:
        alice = f"--tls-dir={self.certs.user('alice')}"
        with self.own.begin(alice, "lock", "/a", "-o", "raw") as holder:
            sequencer = holder.line()
            self.certs.age("member-1", 9)
            self.certs.install(1, self.server.directory)
            cell.until(lambda: "member 1 expires in" in self.own.ctl("status").stdout, 10, "renewed")
            self.own.ok("check", sequencer)
            self.certs.ok("revoke", "alice")
            shutil.copy(self.certs.dir / "crl.pem", self.server.directory + "/tls")
            cell.until(lambda: "revoked" in self.own.ctl(alice, "stat", "/").stderr, 10, "revoked")
            if cell.FULL:  # it takes a whole lease
                self.assertEqual(holder.wait(60), 76)

    def test_first_mistakes_are_answered_with_the_remedy(self) -> None:
        alice = self.certs.user("alice")
        self.assertIn("this needs admin (list of /)",
                      self.own.ctl(f"--tls-dir={alice}", "acl", "set", "/", "alice=admin").stderr)
        for joined in "a=read,b=write", "a=admin b=none":
            done = self.own.ctl("acl", "set", "/", joined)
            self.assertEqual(done.returncode, 2)
            self.assertIn("separate argument", done.stderr)
        self.assertIn("not a folder", self.certs.run("renew", str(alice))[1])
        self.assertIn("cert user", self.own.ctl("user", "add", "bob").stderr)
        with self.own.begin("member", "add") as add:
            self.assertIn("--tls require --tls-dir FOLDER coord1.", add.line(1))
            self.assertIn("cert member DIR 2", add.line(2))

    def test_an_older_list_or_that_of_another_ca_readmits_nobody(self) -> None:
        other, files = Certs(self.own.top), pathlib.Path(self.server.directory, "tls")
        users, lists = [], []
        for certs, name in (self.certs, "a"), (self.certs, "b"), (other, "c"):
            users.append(certs.user(name))
            shutil.copy(files / "ca.pem", users[-1])
            certs.ok("revoke", name)
            lists.append((certs.dir / "crl.pem").read_bytes())

        def is_revoked(user: int) -> bool:
            return "revoked" in self.own.ctl(f"--tls-dir={users[user]}", "stat", "/").stderr
        (files / "ca.pem").write_bytes(b"".join((c.dir / "ca/ca.pem").read_bytes() for c in (self.certs, other)))
        (files / "crl.pem").write_bytes(lists[1])
        cell.until(lambda: is_revoked(1), 20, "revoked")
        (files / "crl.pem").write_bytes(lists[0])
        cell.until(lambda: "older than the list in force" in self.server.said(), 20, "logged")
        (files / "crl.pem").write_bytes(lists[2])
        cell.until(lambda: is_revoked(2), 20, "revoked by the other CA")
        self.assertTrue(is_revoked(1))

    def issue(self, name: str, issuer: pathlib.Path | None, curve: str = "P-256") -> pathlib.Path:
        """A certificate of member 1 that is also a CA, followed by its chain."""
        folder = pathlib.Path(self.own.top, name)
        folder.mkdir()
        signer = ("-CA", issuer / "cert.pem", "-CAkey", issuer / "key.pem") if issuer else ()
        cert = openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", f"ec_paramgen_curve:{curve}", "-nodes",
                       "-subj", f"/CN={name}", "-keyout", folder / "key.pem", *signer,
                       "-addext", "subjectAltName=DNS:coord-member,DNS:coord-member-1")
        (folder / "cert.pem").write_text(cert + ((issuer / "cert.pem").read_text() if issuer else ""))
        openssl("x509", "-in", issuer / "ca.pem" if issuer else folder / "cert.pem",
                "-trustout", "-out", folder / "ca.pem")
        return folder

    def test_a_key_that_tls_1_3_cannot_use_is_not_loaded(self) -> None:
        folder = self.issue("odd", self.certs.dir / "ca", "secp256k1")
        self.assertIn("unsupported key type", self.own.ctl(f"--tls-dir={folder}", "stat", "/").stderr)
        shutil.copytree(folder, self.server.directory + "/tls", dirs_exist_ok=True)
        cell.until(lambda: "unsupported key type" in self.server.said(), 20, "logged")
        self.own.ok("stat", "/")

    def test_a_client_refuses_a_member_of_a_revoked_intermediate_ca(self) -> None:
        root = self.issue("root", None)
        middle = self.issue("middle", root)
        self.server.stop()
        self.server.start(*REQUIRE, "--tls-dir", str(self.issue("member", middle)))
        self.server.wait_started()
        self.own.tls = str(self.issue("client", middle))
        (root / "index").touch()
        (root / "conf").write_text(f"[own]\ndatabase={root}/index\n")
        ca = ("ca", "-config", root / "conf", "-name", "own", "-md", "sha256", "-crldays", "9",
              "-cert", root / "cert.pem", "-keyfile", root / "key.pem")
        openssl(*ca, "-gencrl", "-out", self.own.tls + "/crl.pem")
        self.own.ok("stat", "/")
        openssl(*ca, "-revoke", middle / "cert.pem")
        openssl(*ca, "-gencrl", "-out", self.own.tls + "/crl.pem")
        self.assertIn("the server's certificate is revoked", self.own.ctl("stat", "/").stderr)

    def test_own_names_and_spiffe_ids(self) -> None:
        self.server.stop()
        self.server.start(*REQUIRE, "--tls-members", "1=a.example.",
                          "--tls-dir", str(self.certs.custom("a", "DNS:a.example")))
        self.server.wait_started()
        self.own.tls = str(self.certs.custom("other", "URI:spiffe://a.example/web"))
        self.assertIn("spiffe://a.example/web", self.own.ok("--tls-server-name=a.example", "session", "ls"))

    def test_a_member_is_replaced_and_makes_a_backup(self) -> None:
        self.certs.ok("member", "2")
        self.own.ok("acl", "set", "/", "alice=admin")
        self.own.tls = str(self.certs.user("alice"))
        self.own.options = (*REQUIRE, "--tls-dir", str(self.certs.dir / "member-2"))
        self.own.replace(self.server)
        self.own.ok("backup", self.own.top + "/backup")
        self.assertEqual(cell.run([cell.COORDD, "verify", self.own.top + "/backup"]).returncode, 0)


class Migration(unittest.TestCase):
    def roll(self, own: Secured, mode: str, writer: cell.Writer) -> None:
        for server in own.servers:
            server.stop()
            server.start("--tls", mode)
            server.wait_started()
            writer.line(len(writer.lines()) + 20)

    def finish(self, own: Secured, writer: cell.Writer, prefix: str) -> None:
        writer.line(len(writer.lines()) + 20)  # it exits if its session is lost
        writer.end()
        self.assertEqual(own.missing(prefix, writer.acknowledged()), set())

    def test_an_open_cell_is_closed_under_load(self) -> None:
        own = self.enterContext(contextlib.closing(Secured(3)))
        operator, own.tls, own.options = own.tls, "", ("--tls", "off")
        own.init()
        own.start()
        with cell.Writer(own, "/open") as writer, own.begin("lock", "/old", "--ttl=60s", "-o", "raw") as old:
            sequencer = old.line()
            self.roll(own, "allow", writer)
            self.finish(own, writer, "/open")
            own.ok("check", sequencer)
        own.tls = str(own.certs.user("app"))
        with cell.Writer(own, "/closed") as writer:
            writer.line()
            self.roll(own, "require", writer)
            own.ok("--tls-dir", operator, "acl", "set", "/", "known=write")
            self.finish(own, writer, "/closed")
        cell.until(lambda: "this cell wants TLS: set COORD_TLS" in answer_to_plain(
            own.servers[0].port), 10, "a plain client is told what to do")


class Manual(manual.Page):
    PAGE = "operate/security.md"

    def test_a_development_cell(self) -> None:
        own = self.enterContext(contextlib.closing(cell.Cell(1)))
        port, user = own.servers[0].port, os.path.realpath(own.top) + "/certs/dev"
        with cell.Running([cell.COORDD, "dev", "--dir", own.top, "--port", str(port),
                           "--members", "1", "--tls"]) as dev:
            self.assertEqual(dev.line(), f"export COORD_TLS={user}")
            cell.until(lambda: "ready" in dev.lines(), cell.READY_S, "the cell is ready")
            self.assertIn("CERT-DAYS", own.ctl("--tls-dir", user, "status").stdout)
            cell.until(lambda: "set COORD_TLS" in answer_to_plain(port), 10, "plain is refused")


if __name__ == "__main__":
    cell.main()
