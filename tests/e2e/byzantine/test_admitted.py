#!/usr/bin/python3
"""admitted.txt: the members of a Byzantine cell admit only the keys that their parties have listed."""

import hashlib
import json
import os
import pathlib
import queue
import shutil
import tempfile
import unittest

import grpc

from support import byzantine, cell, secure, wire

ALL, HONEST, LIARS = (1, 2, 3, 4, 5), (1, 3, 5), (byzantine.FIRST_LEADER, 4)
PATIENT = "--deadline", "60s"
STALE_READ = wire.message((1, wire.message((1, wire.message((1, "/ready"))), (15, 2))))
BACKUP = wire.message((5, wire.message((1, 7))))


def cert(*words):
    return cell.run([cell.COORDCTL, "cert", *map(str, words)])


def pin(folder):
    return cert("pin", folder).stdout


class Scene(unittest.TestCase):
    """Its calls go to single members, so that no check of the library holds them back."""

    cell: byzantine.Byzantine

    def channel(self, folder, number):
        pems = (pathlib.Path(folder, f"{name}.pem").read_bytes() for name in ("ca", "key", "cert"))
        options = {
            "enable_http_proxy": 0,
            "ssl_target_name_override": "coord-byzantine",
            "use_local_subchannel_pool": 1,
        }
        return grpc.secure_channel(
            self.cell.server(number).address,
            grpc.ssl_channel_credentials(*pems),
            [(f"grpc.{name}", value) for name, value in options.items()],
        )

    def serves(self, folder, number, request=STALE_READ):
        with self.channel(folder, number) as channel:
            try:
                channel.unary_unary(wire.EXECUTE)(request, timeout=60)
            except grpc.RpcError as error:
                self.assertIn(error.code(), (grpc.StatusCode.UNAUTHENTICATED, grpc.StatusCode.UNAVAILABLE))
                return False
        return True

    def link(self, folder, request):
        """Sends the first message of a link to all five, and returns the open streams by member."""
        first, streams = wire.message((9, wire.message((1, os.urandom(16)), (3, request)))), {}
        for number in ALL:
            requests = queue.Queue()
            requests.put(first)
            self.addCleanup(requests.put, None)
            channel = self.enterContext(self.channel(folder, number))
            streams[number] = channel.stream_stream(wire.SESSION)(iter(requests.get, None), timeout=300)
            self.addCleanup(streams[number].cancel)
        return streams

    def file(self, number):
        return pathlib.Path(self.cell.server(number).directory, "tls/admitted.txt")

    def warnings(self):
        return [each["text"] for each in self.cell.json("status")["warnings"] if each["kind"] == "tls"]

    def wait_warning(self, text):
        cell.until(lambda: text in "\n".join(self.warnings()), 30, text)


class StolenAuthority(Scene):
    """The thief has the CA's key, the key of the admitted user eve, and two members that admit everybody."""

    def forge(self, name, *options, key=None):
        certs = pathlib.Path(tempfile.mkdtemp(dir=self.cell.top))
        shutil.copytree(self.cell.certs.dir / "ca", certs / "ca")
        shutil.copy(self.cell.certs.dir / "members.pem", certs)
        if key:
            options += "--request", cert("request", key, "-o", "raw").stdout.strip()
        self.assertEqual(cert("user", certs, name, *options).stderr, "")
        if key:
            shutil.copy(key / "key.pem", certs / name)
        return certs / name

    def setUp(self):
        own = self.cell = self.enterContext(byzantine.Byzantine(dict.fromkeys(LIARS, "over-at-once")))
        shutil.copy(own.certs.dir / "members.pem", f"{own.tls}/pins.pem")
        self.eve, bob = own.certs.user("eve"), own.certs.user("bob")
        own.ok(*PATIENT, "acl", "set", "/", "bob=admin", "known=read")
        self.forged = {
            "new-operator": self.forge("thief", "--operator"),
            "other-key": self.forge("root", "--operator"),
            "other-role": self.forge("eve", "--operator", key=self.eve),
            "other-name": self.forge("bob", key=self.eve),
        }
        self.ways = cell.sized(("new-operator", "other-name"), tuple(self.forged))  # that coordctl tries too
        self.kept = {way: own.ok(*PATIENT, "lock", "--keep", "1h", f"/kept-{way}").strip() for way in self.ways}
        own.admit(pin(own.tls) + pin(self.eve) + pin(bob), *HONEST)

    def attempts(self, way, deadline):
        """Returns whether each command succeeded."""
        commands = [
            ("put", f"/written-{way}", "1"),
            ("lock", "--keep", "1h", f"/taken-{way}"),
            ("unlock", self.kept[way]),
            ("get", "/ready"),
            ("backup", f"{self.cell.top}/{way}.backup"),
        ]
        options = "--tls-dir", str(self.forged[way]), "--deadline", deadline
        running = [self.enterContext(self.cell.begin(*options, *words)) for words in commands]
        return [each.wait(90) == 0 for each in running]

    def effects(self, way):
        """Returns whether the write, the new lock and the end of the kept lock have happened."""
        return [
            self.cell.ctl(*PATIENT, "get", f"/written-{way}").returncode == 0,
            self.cell.lock(f"/taken-{way}") is not None,
            self.cell.ctl(*PATIENT, "check", self.kept[way]).returncode == 1,
        ]

    def take_over(self):
        """Attaches a session of the operator with its secret, which the liars know, and writes in it."""
        secret = os.urandom(16)
        opened = self.link(self.cell.tls, wire.session_open(secret, 60000))
        session = wire.fields(wire.fields(next(opened[1]))[2][0])[2][0]
        return self.link(
            self.forged["other-key"], wire.session_attach(session, secret) + wire.session_put(1, "/attached", "1")
        )

    def ask_to_replace(self, folder):
        """Asks each member to give member 1 the key of eve, and returns those that listened."""
        secure.openssl("pkey", "-pubout", "-outform", "DER", "-in", self.eve / "key.pem", "-out", self.eve / "der")
        incarnation = b"\x29" + bytes(8 * [1])
        request = wire.message(
            (1, 1), (2, 1), (3, (self.eve / "der").read_bytes()[-65:]), (4, self.cell.server(1).address)
        )
        return tuple(number for number in ALL if self.serves(folder, number, wire.message((13, request + incarnation))))

    def term(self):
        return int(self.cell.json("status")["byzantine"]["term"])

    def test_the_ca_and_two_liars_succeed_only_without_the_files(self):
        own, thief = self.cell, self.forged["new-operator"]
        cell.until(lambda: not any(self.serves(thief, number) for number in HONEST), 30, "the files are in force")
        self.assertTrue(all(self.serves(self.eve, number) for number in ALL))
        streams = self.take_over()
        for number in HONEST:
            self.assertIn("is not admitted", streams[number].details())
        for way, folder in self.forged.items():
            self.assertEqual(self.ask_to_replace(folder), LIARS, way)
        for way in self.ways:
            self.assertEqual(self.attempts(way, "1s") + self.effects(way), 8 * [False], way)
        member = own.certs.custom("root", "DNS:coord-byzantine,DNS:coord-member-3,DNS:coord-operator")
        self.assertEqual(self.ask_to_replace(member), ())
        for folder in member, thief:
            self.assertEqual([self.serves(folder, 1, request) for request in (STALE_READ, BACKUP)], [False, False])
        self.assertEqual((own.ctl(*PATIENT, "get", "/attached").returncode, self.term()), (1, 1))
        self.assertEqual([own.told(number) for number in LIARS], 2 * [{"over-at-once"}])

        own.admit("everybody\n", 1)  # one honest member without a list gives the third receipt
        cell.until(lambda: self.serves(thief, 1), 30, "member 1 is open")
        self.take_over()
        cell.until(lambda: own.ctl("get", "/attached").returncode == 0, 60, "the session is taken over")
        own.admit("everybody\n", *HONEST[1:])
        cell.until(lambda: all(self.serves(thief, number) for number in HONEST), 30, "all are open")
        for way in self.ways:
            self.assertEqual(self.attempts(way, "60s") + self.effects(way), 8 * [True], way)
        cell.until(lambda: self.ask_to_replace(thief) and self.term() == 2, 60, "member 1 is replaced")


class Files(Scene):
    def setUp(self):
        own = self.cell = self.enterContext(byzantine.Byzantine())
        own.ok("acl", "set", "/", "known=write")
        self.bob = own.certs.user("bob the builder")
        self.root_line, self.bob_line = pin(own.tls), pin(self.bob)

    def test_status_compares_the_files_and_a_removed_user_is_cut_off(self):
        own = self.cell
        self.assertEqual(self.warnings(), [])
        self.assertIn("users     all whom the CA certifies", own.ok("status"))
        self.assertEqual(own.json("status")["byzantine"]["enforces_admitted"], [])
        own.admit(self.root_line + self.bob_line, 1, 2, 3, 4)
        self.wait_warning("member 5 has no admitted.txt")
        cell.until(lambda: own.json("status")["byzantine"]["enforces_admitted"] == [1, 2, 3, 4], 30, "four lists")
        cell.until(lambda: "admitted.txt is in force on 4 of 5 members" in own.ok("status"), 30, "status says so")
        own.admit(
            f"\ufeff# the same users\r\n\r\n{self.bob_line}\t{self.bob_line.strip()}\r\n{self.root_line.strip()}", 5
        )
        cell.until(lambda: not self.warnings(), 30, "the five agree")
        streams = self.link(self.bob, wire.session_open(os.urandom(16), 60000))
        for stream in streams.values():
            next(stream)
        own.admit(self.root_line, 1)
        self.wait_warning("admitted.txt of members 1 and 2 differ")
        with self.assertRaises(grpc.RpcError) as ended:
            list(streams[1])
        self.assertEqual(ended.exception.code(), grpc.StatusCode.UNAVAILABLE)
        self.assertEqual([number for number in ALL if streams[number].done()], [1])
        own.admit(self.root_line, *ALL)
        cell.until(
            lambda: "is not admitted"
            in own.ctl("--tls-dir", str(self.bob), "--deadline", "2s", "get", "/ready").stderr,
            30,
            "bob is told",
        )

    def test_a_mistake_in_the_first_list_is_named_and_needs_no_restart(self):
        own = self.cell
        for numbers in (1,), (2,), (3, 4, 5):
            own.admit(self.root_line + "bob\n", *numbers)
            cell.until(lambda: not any(self.serves(own.tls, number) for number in numbers), 30, "nobody is admitted")
            found = json.loads(own.ctl("--deadline", "3s", "doctor", "-o", "json").stdout)["findings"]
            refusals = [str(each) for each in found if "is not admitted" in str(each)]
            self.assertTrue(refusals, found)
            for refusal in refusals:
                self.assertRegex(refusal, "cannot use its admitted.txt.*correct admitted.txt")
        own.admit(self.root_line, *ALL)
        cell.until(lambda: all(self.serves(own.tls, number) for number in ALL), 30, "the corrected files are in force")
        said = own.ctl("--tls-dir", str(self.bob), "--deadline", "2s", "doctor").stdout
        self.assertRegex(said, "(?s)has no line with its role.*coordctl cert pin")

    def test_a_lost_file_opens_nothing_until_a_line_admits_everybody(self):
        own, server = self.cell, self.cell.server(1)

        def restart():
            server.stop()
            own.launch(server)
            cell.until(lambda: self.serves(own.tls, 1), 60, "member 1 serves")

        def check_no_start():
            server.stop()
            own.launch(server)
            self.assertEqual(server.wait(), 21)
            self.assertIn("put it back", server.said().splitlines()[-1])

        own.admit(self.root_line, 1)
        cell.until(lambda: "enforcing admitted.txt" in server.said(), 30, "the list is in force")
        self.file(1).unlink()
        self.wait_warning("put it back, or write the line `everybody` into it")
        self.assertEqual((self.serves(own.tls, 1), self.serves(self.bob, 1)), (True, False))
        check_no_start()

        own.admit("# on purpose\neverybody\n", 1)
        restart()
        self.assertTrue(self.serves(self.bob, 1))
        self.file(1).unlink()
        restart()
        self.assertTrue(self.serves(self.bob, 1))

        server.stop()  # a list that is there at the start counts too, as after an upgrade
        own.admit(self.root_line, 1)
        restart()
        self.file(1).unlink()
        check_no_start()

    def test_an_empty_or_damaged_file_opens_nothing(self):
        own, key = self.cell, self.bob_line.split()[-1]
        own.admit("", 1)
        cell.until(lambda: not self.serves(own.tls, 1), 30, "a member without a usable file admits nobody")
        own.admit(self.root_line, *ALL)
        cell.until(
            lambda: self.serves(own.tls, 1) and not any(self.serves(self.bob, n) for n in ALL),
            30,
            "the files are in force",
        )

        def check(number, cause):
            self.wait_warning(f"{self.file(number)}: {cause}")
            self.assertEqual((self.serves(own.tls, number), self.serves(self.bob, number)), (True, False), cause)

        damage = [
            ("", "it names no user"),
            (self.bob_line + self.root_line[:-5], "line 2 must end with a key"),
            (self.bob_line.encode("utf-16"), "is not UTF-8 text"),
            (f"user  {key}", "line 1 is not ROLE"),
            (f"user operator:bob {key}", "line 1 has a name with a ':'"),
            (f"admin bob {key}", "line 1 must begin"),
            ("# nobody\n", "it names no user"),
            (f"user {256 * 'n'} {key}", "line 1 has a name that is too long"),
            (5000 * "#" + self.bob_line, "line 1 is too long"),
            ("user", "line 1 is not ROLE"),
            (self.root_line.strip() + self.bob_line, "line 1 has two keys"),
            (f"{self.root_line.strip()}\r{self.bob_line}", "line 1 has two keys"),
            (self.root_line + "everybody\n", "the line `everybody` must stand alone"),
        ]
        for cases in damage[:5], damage[5:10], damage[10:]:
            for number, (text, _) in zip(ALL, cases):
                own.admit(text, number)
            for number, (_, cause) in zip(ALL, cases):
                check(number, cause)
        link = pathlib.Path(own.top, "link")
        link.symlink_to("missing")
        link.rename(self.file(3))
        self.file(4).parent.rename(f"{own.top}/moved")
        for number in 3, 4:
            check(number, "No such file")
        own.server(1).stop()
        own.launch(own.server(1))
        self.assertEqual(own.server(1).wait(), 21)


class OwnKeys(unittest.TestCase):
    def refused(self, cause, *words):
        done = cert(*words)
        self.assertEqual((done.returncode, done.stdout, cause in done.stderr), (1, "", True), done.stderr)

    def test_a_user_keeps_their_own_key_and_notices_another(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        certs, own = secure.Certs(top, "byzantine"), pathlib.Path(top, "own")
        request = cert("request", own, "-o", "raw").stdout.strip()
        secure.openssl("pkey", "-pubout", "-outform", "DER", "-in", own / "key.pem", "-out", own / "der")
        line = f"operator alice {hashlib.sha256((own / 'der').read_bytes()).hexdigest()}\n"
        issued = certs.user("alice", "--operator")
        shutil.copy(issued / "cert.pem", own)
        self.refused("is not the key of", "pin", own)
        self.refused("would overwrite", "renew", certs.dir, "alice", "--request", request)
        (issued / "key.pem").unlink()
        for options in ("--request", request), ():
            certs.ok("renew", "alice", *options)
            self.assertNotEqual((issued / "cert.pem").read_text(), (own / "cert.pem").read_text())
            shutil.copy(issued / "cert.pem", own)
            self.assertEqual(pin(own), line)
        self.refused("has no key.pem", "pin", issued)
        self.refused("not the folder of a user", "pin", certs.dir / "member-1")
        self.refused("control character", "pin", certs.custom("a\noperator b", "DNS:a"))
        for name in "member-1", "ca":
            self.refused("--request is for a user", "renew", certs.dir, name, "--request", request)
        self.refused("--request is for a user", "user", secure.Certs(top).dir, "bob", "--request", request)
        certs.ok("revoke", "alice")
        self.refused("was revoked", "renew", certs.dir, "alice")
        self.refused("use --request", "renew", certs.dir, "alice", "--readmit")
        self.refused("--readmit", "renew", certs.dir, "alice", "--request", request)
        certs.ok("renew", "alice", "--readmit", "--request", cert("request", own / "new", "-o", "raw").stdout.strip())


if __name__ == "__main__":
    cell.main()
