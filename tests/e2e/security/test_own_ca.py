#!/usr/bin/env python3
"""TLS among other people's tools: their CAs and revocation lists, a machine's openssl.cnf, and a
program that uses OpenSSL itself."""

import contextlib
import os
import pathlib
import tempfile
import unittest
import unittest.mock

from support import cell
from support.secure import REQUIRE, Authority, Secured


class OwnCa(unittest.TestCase):
    def setUp(self) -> None:
        self.own = self.enterContext(contextlib.closing(cell.Cell(1)))
        self.server = self.own.servers[0]
        self.own.init()

    def serve(self, folder: pathlib.Path) -> None:
        self.server.start(*REQUIRE, "--tls-dir", str(folder), "--first-admin", "known")
        self.server.wait_started()

    def complaint(self, folder: pathlib.Path) -> str:
        done = self.own.ctl(f"--tls-dir={folder}", "stat", "/")
        return "" if done.returncode == 0 else str(done.stderr)

    def check_client(self, user: pathlib.Path, harmless: str, revoking: str) -> None:
        (user / "crl.pem").write_text(harmless)
        self.assertEqual(self.complaint(user), "")
        (user / "crl.pem").write_text(revoking)
        self.assertIn("the server's certificate is revoked", self.complaint(user))

    def test_a_client_takes_a_list_with_a_distribution_point(self) -> None:
        ca = Authority(self.own.top, "ca")
        member = ca.issue("member", ca.cert)
        self.serve(member)
        self.check_client(ca.issue("a", ca.cert), ca.crl(1, scoped=True), ca.crl(2, member, scoped=True))

    def test_a_client_takes_the_list_of_a_root_that_it_does_not_trust(self) -> None:
        root = Authority(self.own.top, "root")
        ca = Authority(self.own.top, "middle", root)
        self.serve(ca.issue("member", ca.cert))
        self.check_client(ca.issue("a", ca.cert), ca.crl(1) + root.crl(1), ca.crl(2) + root.crl(2, ca.dir))

    def test_a_client_heeds_every_list_of_two_cas_with_one_name(self) -> None:
        old, new = Authority(self.own.top, "ca"), Authority(self.own.top, "ca")
        member = new.issue("member", old.cert + new.cert)
        self.serve(member)
        self.check_client(old.issue("a", old.cert + new.cert), old.crl(1), old.crl(2) + new.crl(1, member))

    def test_a_client_heeds_a_list_that_is_appended_to_its_predecessor(self) -> None:
        ca = Authority(self.own.top, "ca")
        member, first = ca.issue("member", ca.cert), ca.crl(1)
        self.serve(member)
        self.check_client(ca.issue("a", ca.cert), first, first + ca.crl(2, member))

    def test_a_member_keeps_the_lists_of_two_cas_with_one_name_apart(self) -> None:
        old, new = Authority(self.own.top, "ca"), Authority(self.own.top, "ca")
        member, a, b, c = (ca.issue(name, old.cert + new.cert)
                           for ca, name in ((old, "member"), (old, "a"), (new, "b"), (new, "c")))
        (member / "crl.pem").write_text(old.crl(5, a))
        self.serve(member)
        for number, user in (1, b), (9, c):
            (member / "crl.pem").write_text(new.crl(number, user))
            cell.until(lambda folder=user: "revoked" in self.complaint(folder), 20, "revoked")  # type: ignore[misc]
        self.assertIn("revoked", self.complaint(a))
        self.assertNotIn("older than the list in force", self.server.said())


class Surroundings(unittest.TestCase):
    def configure(self, text: str) -> None:
        file = self.enterContext(tempfile.NamedTemporaryFile("w"))
        print("openssl_conf=init\n[init]\n" + text, file=file, flush=True)
        self.enterContext(unittest.mock.patch.dict(os.environ, OPENSSL_CONF=file.name))

    def test_default_versions_without_tls_1_3_do_not_apply(self) -> None:
        self.configure("ssl_conf=ssl\n[ssl]\nsystem_default=all\n[all]\nMaxProtocol=TLSv1.2\nProtocol=-TLSv1.3")
        with Secured() as own:
            own.ok("stat", "/")

    def test_a_configuration_without_algorithms_is_named(self) -> None:
        own = self.enterContext(contextlib.closing(Secured()))
        own.init()
        self.configure("alg_section=all\n[all]\ndefault_properties=provider=absent")
        own.servers[0].start(*REQUIRE)
        self.assertEqual(own.servers[0].wait(), 21)
        for said in own.servers[0].said(), own.ctl("stat", "/").stderr:
            self.assertIn("OpenSSL cannot set up TLS", said)

    def test_a_program_that_uses_openssl_exits_with_an_open_client(self) -> None:
        own, program = self.enterContext(Secured()), os.path.join(cell.HELPERS, "exiting")
        # Nothing can be given back to OpenSSL after its cleanup.
        environment = {**own.environment(), "LSAN_OPTIONS": "detect_leaks=0"}
        for microseconds in range(0, 4000, cell.sized(25, 4)):
            self.assertEqual(cell.run([program, str(microseconds)], env=environment).returncode, 0)
        self.assertRegex(cell.run([program], env=environment).stdout, "closed\n.*the process is exiting")


if __name__ == "__main__":
    cell.main()
