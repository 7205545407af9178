#!/usr/bin/env python3
"""A revocation holds in the whole cell; status shows what is wrong with certificates and lists."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import time
import unittest

from support import cell
from support.secure import REQUIRE, Authority, Certs, Secured


def complaint(server: cell.Server, folder: object) -> str:
    """What this member answers to the owner of the folder; "" if it is admitted."""
    done = cell.run([cell.COORDCTL, f"--endpoints={server.address}", f"--tls-dir={folder}",
                     "get", "--stale", "/"])
    return "" if done.returncode == 0 else str(done.stderr)


def await_refusal(server: cell.Server, folder: object) -> None:
    cell.until(lambda: "your certificate is revoked" in complaint(server, folder), 20,
               f"member {server.id} refuses {folder}")


def warnings(own: cell.Cell) -> str:
    return "\n".join(w["text"] for w in own.json("status")["warnings"])


def put_list(server: cell.Server, text: str) -> None:
    new = pathlib.Path(server.directory, "tls/new")
    new.write_text(text)
    new.rename(new.with_name("crl.pem"))


class WholeCell(unittest.TestCase):
    def begin(self, members: int) -> None:
        self.own = self.enterContext(Secured(members, options=cell.STEADY))
        self.certs = self.own.certs
        self.alice, self.bob = self.certs.user("alice"), self.certs.user("bob")

    def revoke(self, name: str) -> str:
        self.certs.ok("revoke", name)
        return (self.certs.dir / "crl.pem").read_text()

    def folder_without_list(self, member: int) -> str:
        """As release 0.2.0 made it."""
        self.certs.ok("member", str(member))
        (self.certs.dir / f"member-{member}/crl.pem").unlink()
        return str(self.certs.dir / f"member-{member}")

    def test_the_list_of_one_follower_reaches_all_and_outlasts_its_file(self) -> None:
        self.begin(3)
        follower, absent = self.own.followers()
        absent.stop()
        older = self.revoke("alice")
        put_list(follower, self.revoke("bob"))
        await_refusal(self.own.leader(), self.bob)
        self.own.start()
        await_refusal(absent, self.bob)
        put_list(follower, older)
        cell.until(lambda: "older than the list in force" in follower.said(), 20, "it is read")
        self.own.wait_agree()
        self.own.kill_all()
        self.own.start()
        for server in self.own.servers:
            await_refusal(server, self.bob)
        cell.until(lambda: [m["revoked_count"] for m in self.own.json("status")["members"]] == [2] * 3
                   and warnings(self.own) == "", 20, "status shows equal lists")
        self.assertIn("revoked   2 certificates", self.own.ok("status"))

    def test_a_list_spreads_without_a_quorum(self) -> None:
        self.begin(4)
        leader = self.own.leader()
        sender, receiver, third = self.own.followers()
        third.kill()  # first, so that the followers cannot elect a successor
        leader.kill()
        put_list(sender, self.revoke("alice"))
        await_refusal(receiver, self.alice)

    def test_a_member_that_joins_without_the_list_gets_it(self) -> None:
        self.begin(1)
        put_list(self.own.servers[0], self.revoke("alice"))
        await_refusal(self.own.servers[0], self.alice)
        self.own.options = (*REQUIRE, "--tls-dir", self.folder_without_list(2))
        spare = self.own.add()
        await_refusal(spare, self.alice)
        self.assertEqual(complaint(spare, self.bob), "")

    def test_a_new_epoch_refuses_from_its_first_connection(self) -> None:
        self.begin(1)
        server, before, after = self.own.servers[0], self.own.top + "/before", self.own.top + "/after"
        self.own.ok("backup", before)
        self.certs.ok("member", "2")  # in advance
        state = self.own.json("status")["members"][0]["state_hash"]
        put_list(server, self.revoke("alice"))
        cell.until(lambda: self.own.json("status")["members"][0]["state_hash"] != state, 20, "stored")
        await_refusal(server, self.alice)
        self.own.ok("backup", after)
        server.stop()
        with_list, without = self.certs.dir / "member-2", pathlib.Path(self.own.top, "without")
        shutil.copytree(with_list, without, ignore=shutil.ignore_patterns("crl.pem"))
        for command, folder in ((("recover", "--force"), without),
                                (("restore", "--first", after), without),
                                (("restore", "--first", before), with_list)):
            with self.subTest(command):
                if command[0] == "restore":
                    shutil.rmtree(server.directory)
                cell.run([cell.COORDD, *command, "--dir", server.directory, "--address",
                          server.address, "--no-wait"], check=True)
                server.start(*REQUIRE, "--tls-dir", str(folder))
                server.wait_started()
                self.assertIn("your certificate is revoked", complaint(server, self.alice))
                self.assertEqual(complaint(server, self.bob), "")
                server.stop()

    def test_lists_of_two_copies_of_the_ca_both_hold(self) -> None:
        self.begin(2)
        first = self.revoke("alice")
        (self.certs.dir / "crl.pem").unlink()
        for server, text in zip(self.own.servers, (first, self.revoke("bob"))):
            put_list(server, text)
        for server in self.own.servers:
            await_refusal(server, self.alice)
            await_refusal(server, self.bob)

    def test_status_names_refused_files_and_foreign_lists(self) -> None:
        self.begin(2)
        server, other = self.own.servers[1], Certs(self.own.top)
        other.ok("revoke", "member-1")
        for text, said in (("garbage", "member 2: a file was refused.*crl.pem: incomplete"),
                           ((other.dir / "crl.pem").read_text(), "member 2: crl.pem: .* not signed")):
            put_list(server, text)
            cell.until(lambda: re.search(said, warnings(self.own)), 20, said)
            self.assertRegex(self.own.ok("status"), "warning: " + said)
        os.unlink(server.directory + "/tls/crl.pem")
        cell.until(lambda: warnings(self.own) == "", 20, "the warning goes with the file")

    def test_a_members_folder_keeps_a_list_that_is_not_a_copy(self) -> None:
        certs = Certs(self.enterContext(contextlib.closing(cell.Cell(1))).top, "1,2,3,4")
        (certs.dir / "member-2/crl.pem").symlink_to("../crl.pem")
        (certs.dir / "member-3/crl.pem").write_text("own")
        certs.ok("revoke", "member-4")
        self.assertEqual((certs.dir / "member-1/crl.pem").read_text(), (certs.dir / "crl.pem").read_text())
        self.assertTrue((certs.dir / "member-2/crl.pem").is_symlink())
        self.assertEqual((certs.dir / "member-3/crl.pem").read_text(), "own")


class Intermediates(unittest.TestCase):
    """ca.pem is the root. Members and users have different intermediate CAs."""

    def begin(self, members: int, days: int = 400) -> None:
        self.own = self.enterContext(contextlib.closing(Secured(members, options=cell.STEADY)))
        self.root = Authority(self.own.top, "root", days=400)
        self.servers = Authority(self.own.top, "servers", self.root, days)
        self.users = Authority(self.own.top, "users", self.root, 400)
        self.own.init()
        for server in self.own.servers:
            self.install(server, self.servers)
        self.own.tls = self.own.servers[0].directory + "/tls"
        self.own.start()

    def issue(self, ca: Authority, name: str, member: int = 1) -> pathlib.Path:
        folder = ca.issue(name, self.root.cert, member, days=400)
        with open(folder / "cert.pem", "a") as file:
            file.write(ca.cert)
        return folder

    def install(self, server: cell.Server, ca: Authority) -> None:
        shutil.copytree(self.issue(ca, "member", server.id), server.directory + "/tls", dirs_exist_ok=True)

    def test_their_list_holds_in_the_cell_and_only_a_newer_one_of_theirs_readmits(self) -> None:
        self.begin(2)
        one, two = self.own.servers
        alice, bob = self.issue(self.users, "alice"), self.issue(self.users, "bob")
        empty = self.users.crl(1)
        put_list(one, self.users.crl(2, alice))
        cell.until(lambda: "not signed by a CA" in warnings(self.own), 20, "status says that it is local")
        self.assertIn("your certificate is revoked", complaint(one, alice))
        await_refusal(two, alice)
        self.assertEqual(complaint(two, bob), "")
        cell.until(lambda: warnings(self.own) == "", 20, "the CA is known")

        put_list(two, Authority(self.own.top, "users").crl(9, bob) + empty)
        cell.until(lambda: "not signed by a CA" in warnings(self.own), 20, "the forged list is read")
        self.assertIn("your certificate is revoked", complaint(two, alice))
        self.assertEqual(complaint(two, bob), "")

        (self.users.dir / "index").write_text("")
        put_list(two, self.users.crl(3, bob))
        await_refusal(one, bob)
        cell.until(lambda: complaint(one, alice) == "", 20, "the newer list readmits")
        cell.until(lambda: "member 1: crl.pem: the list of /CN=users is ignored" in warnings(self.own),
                   20, "status names the outdated file")

    def test_the_list_of_the_old_ca_stays_through_a_change(self) -> None:
        self.begin(1)
        server, alice = self.own.servers[0], self.issue(self.servers, "alice")
        successor = Authority(self.own.top, "servers", self.root, 400)
        bob = self.issue(successor, "bob")
        put_list(server, self.servers.crl(1, alice) + successor.crl(1, bob))
        server.stop()
        self.install(server, successor)
        self.own.start()
        for user in alice, bob:
            self.assertIn("your certificate is revoked", complaint(server, user))
        cell.until(lambda: warnings(self.own) == "", 20, "both CAs are known")

    def test_the_end_of_a_ca_or_a_list_is_announced(self) -> None:
        self.begin(1, days=10)
        server = self.own.servers[0]
        alice = self.issue(Authority(self.own.top, "interns", self.root, 5), "alice")
        done = self.own.ctl(f"--tls-dir={alice}", "status", "--json")
        self.assertIn("an intermediate CA in", done.stderr)
        self.assertIn(json.loads(done.stdout)["members"][0]["certificate_days"], (9, 10))
        dates = [time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + 86400 * days))
                 for days in (-20, 2.5)]
        put_list(server, self.root.crl(1, dates=dates) + self.servers.crl(1))
        for text in ("the CA /CN=servers expires in (9|10) days", "the CA /CN=interns expires in [45] days",
                     "the revocation list of /CN=root expires in 2 days"):
            cell.until(lambda: re.search(text, warnings(self.own)) and re.search(text, server.said()),
                       20, text)
        self.assertNotIn("list of /CN=servers", warnings(self.own))

    def test_a_list_too_large_for_the_cell_is_shown_as_a_difference(self) -> None:
        self.begin(2)
        alice = self.issue(self.servers, "alice")
        (self.servers.dir / "index").write_text("".join(
            f"R\t491231000000Z\t240101000000Z\t{(1 << 150) + i:038X}\tunknown\t/CN={i}\n"
            for i in range(15000)))
        put_list(self.own.servers[1], self.servers.crl(1, alice))
        await_refusal(self.own.servers[1], alice)
        cell.until(lambda: "member 2: a revocation list holds only on this member" in warnings(self.own),
                   20, "status names the bound")
        self.assertRegex(self.own.ok("status"), "warning: the revocation lists of members . and . differ")


class Names(unittest.TestCase):
    def test_tls_members_is_reloaded_and_named_in_the_refusal(self) -> None:
        own = self.enterContext(contextlib.closing(Secured()))
        first, file = own.servers[0], pathlib.Path(own.top, "coordd.conf")
        own.tls, second = (str(own.certs.custom(n, f"DNS:coord-member,DNS:{n}.example")) for n in "ab")
        file.write_text("tls_members = 1=a.example\n")
        own.options = (*REQUIRE, "--config", str(file), "--tls-dir", own.tls)
        own.init()
        own.start()
        token, process = own.invite("add"), first.pid
        cell.until(lambda: "tls_members lacks member 2" in warnings(own), 20, "status warns in advance")
        own.options = (*REQUIRE, "--tls-members", "1=a.example,2=b.example", "--tls-dir", second)
        own.join(token)
        cell.until(lambda: "add 2 to the setting tls_members of member 1" in first.said(), 20, "refused")
        for text, said in ("tls_members = 2=b.example", "must give this member"), ("tls_members = x", "'x'"):
            file.write_text(text + "\n")
            cell.until(lambda: said in warnings(own), 20, said)
        file.write_text("tls_members = 1=a.example,2=b.example\n")
        cell.until(lambda: own.listed()[2]["ready"] and warnings(own) == "", 30, "member 2 is linked")
        self.assertEqual(own.json("status")["members"][0]["pid"], process)


if __name__ == "__main__":
    cell.main()
