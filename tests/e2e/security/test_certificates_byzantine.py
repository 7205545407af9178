#!/usr/bin/env python3
"""`coordctl cert` for a Byzantine cell, checked by the openssl program."""

import pathlib
import re
import shutil
import tempfile
import unittest

from support import cell
from support.secure import Certs, openssl


def names(folder: pathlib.Path) -> list[str]:
    return re.findall(r"DNS:([\w-]+)", openssl("x509", "-noout", "-text", "-in", folder / "cert.pem"))


def key(folder: pathlib.Path) -> str:
    return openssl("x509", "-noout", "-pubkey", "-in", folder / "cert.pem")


class Byzantine(unittest.TestCase):
    def setUp(self) -> None:
        self.top = self.enterContext(tempfile.TemporaryDirectory())
        self.certs = Certs(self.top, "byzantine")
        self.members = [self.certs.dir / f"member-{n}" for n in range(1, 6)]

    def assert_pinned(self, keys: list[str]) -> None:
        for folder in self.certs.dir, *filter(pathlib.Path.exists, self.members):
            self.assertEqual((folder / "members.pem").read_text(), "".join(keys))

    def refused(self, certs: Certs, why: str, *words: str) -> None:
        before = {p: p.read_bytes() for p in certs.dir.rglob("*.pem")}
        code, said = certs.run(*words)
        self.assertNotEqual(code, 0)
        self.assertIn(why, said)
        self.assertEqual({p: p.read_bytes() for p in certs.dir.rglob("*.pem")}, before)

    def test_a_member_keeps_its_key_and_cannot_pose_as_a_paxos_server(self) -> None:
        keys = [key(folder) for folder in self.members]
        self.assert_pinned(keys)
        old = (self.members[2] / "cert.pem").read_text()
        self.certs.ok("renew", "member-3")
        self.assertNotEqual((self.members[2] / "cert.pem").read_text(), old)
        self.assertEqual(key(self.members[2]), keys[2])
        self.assertEqual(names(self.members[2]), ["coord-byzantine", "coord-member-3"])
        self.assert_pinned(keys)

    def test_a_new_key_is_pinned_also_when_folders_were_moved_away(self) -> None:
        keys = [key(folder) for folder in self.members]
        for folder in self.members:
            shutil.rmtree(folder)
        self.refused(self.certs, "--new-key", "renew", "member-2")
        self.certs.ok("renew", "member-2", "--new-key")
        self.assertNotEqual(key(self.members[1]), keys[1])
        self.assertEqual(names(self.members[1]), ["coord-byzantine", "coord-member-2"])
        self.assert_pinned([keys[0], key(self.members[1]), *keys[2:]])

    def test_a_revoked_key_is_not_certified_again(self) -> None:
        self.certs.ok("revoke", "member-4")
        self.refused(self.certs, "--new-key", "renew", "member-4")
        self.refused(self.certs, "--new-key", "renew", "member-4", "--readmit")
        self.certs.ok("renew", "member-4", "--new-key")

    def test_the_old_machine_is_revoked_and_its_successor_is_not(self) -> None:
        self.refused(self.certs, "no other key", "revoke", "member-2", "--old-keys")
        self.certs.ok("renew", "member-2")
        old = shutil.copytree(self.members[1], pathlib.Path(self.top, "old"))
        self.certs.ok("renew", "member-2", "--new-key")
        self.certs.ok("renew", "member-2")
        code, said = self.certs.run("revoke", "member-2", "--old-keys")
        self.assertEqual(code, 0)
        self.assertRegex(said, "revoked 2 certificates .* all five members")
        listed = openssl("crl", "-noout", "-text", "-in", self.members[1] / "crl.pem")
        serials = [openssl("x509", "-noout", "-serial", "-in", folder / "cert.pem").strip().split("=")[1]
                   for folder in (old, self.members[1])]
        self.assertEqual([serial in listed for serial in serials], [True, False])

    def test_only_an_operator_has_its_name_also_after_a_renewal(self) -> None:
        alice, bob = self.certs.user("alice", "--operator"), self.certs.user("bob")
        for name in "alice", "bob":
            self.certs.ok("renew", name)
        self.assertEqual((names(alice), names(bob)), (["coord-operator"], []))

    def test_what_does_not_fit_the_kind_is_refused(self) -> None:
        self.refused(self.certs, "members 1 to 5", "member", "6")
        self.refused(self.certs, "omit --members", "new", "--byzantine", "--members", "1,2,3")
        self.refused(self.certs, "--new-key is for a member", "renew", "ca", "--new-key")
        self.refused(self.certs, "--old-keys is for a member", "revoke", "ca", "--old-keys")
        self.refused(self.certs, "246 bytes", "user", "n" * 247, "--operator")
        paxos = Certs(self.top, "1")
        self.refused(paxos, "not of a Byzantine cell", "user", "alice", "--operator")
        self.refused(paxos, "--new-key is for a member", "renew", "member-1", "--new-key")
        self.assertNotEqual(self.certs.user("members.pem").name, "members.pem")


if __name__ == "__main__":
    cell.main()
