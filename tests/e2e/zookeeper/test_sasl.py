#!/usr/bin/python3
"""The relay authenticates clients with DIGEST-MD5 and Kerberos. A failure ends one connection."""

import os
import pathlib
import random
import subprocess
import tempfile
import time
import unittest

from support import cell, jute, realm, relays
from support.jute import Client, sized
from support.realm import REALM, log_in
import random_requests
import transcript

USERS = "\ufeff# two users\r\nann:se:cret \r\n#gone:old\r\n\r\nsuper:word\r\nboss:word"
REQUIRED = -124


def ids(client):
    return [name for scheme, name in transcript.identities(client.call(random_requests.WHO_AM_I)) if scheme == "sasl"]


class Sasl(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1, options=cell.STEADY))
        cls.realm = cls.enterClassContext(realm.Realm(cls.cell.top))
        relays.init(cls.cell)

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.users = realm.users_file(self.folder, USERS)
        self.realm.kinit("client")

    def serve(self, *options, own=None, root=relays.ROOT):
        self.relay = self.enterContext(relays.Relay(
            own or self.cell, "--init", "--sasl-users", self.users, "--sasl-keytab", self.realm.keytab, *options, root=root))

    def client(self):
        return self.enterContext(Client(self.relay.port))

    def assertRefused(self, error, call, *arguments):
        with self.assertRaises(jute.Refused) as caught:
            call(*arguments)
        self.assertEqual(caught.exception.args[0], error)

    def assertEnds(self, cause, call, *arguments, error=jute.AUTH_FAILED):
        client = self.client()
        self.assertRefused(error, call, client, *arguments)
        self.assertEqual(client.rest(), [])
        cell.until(lambda: cause in self.relay.said(), 10, f"the log says '{cause}': {self.relay.said()}")

    def test_an_acl_admits_only_its_identity_and_the_superusers(self):
        self.serve("--sasl-super", "root, boss")
        ann = log_in(self.client(), "ann", "se:cret ")
        self.assertEqual(ann.acl(ann.create("/anns", b"x", [(jute.ALL, "auth", "")])), [(jute.ALL, "sasl", "ann")])
        for other in (self.client(), log_in(self.client(), "super", "word"), log_in(self.client(), "ann", "se:cret ", steps=1),
                      self.enterContext(Client(self.relay.port, resumes=ann))):
            self.assertRefused(jute.NO_AUTH, other.get, "/anns")
        self.assertEqual(log_in(self.client(), "boss", "word").get("/anns")[0], b"x")
        self.assertEqual(ids(log_in(self.client(), authorization_id="ann")), [f"client@{REALM}"])
        self.assertEqual(ids(realm.log_in_for(self.client(), "super", "word", "boss")), ["super"])

    def test_a_failure_ends_that_connection_alone(self):
        self.serve()
        witness = log_in(self.client())
        silent = [log_in(self.client(), "ann", "x", steps=1), log_in(self.client(), steps=1)]
        log_in(self.client(), steps=1).close()
        self.assertEnds("doesn't match", log_in, "ann", "wrong")
        for user in "gone", "#gone":
            self.assertEnds("user not found", log_in, user, "old")
        self.assertEnds("64 KiB", Client.call, jute.SASL, sized(bytes(65537)))
        self.assertEnds("truncated", Client.call, jute.SASL, jute.number(9))
        self.assertEnds("follows the end", lambda client: log_in(log_in(client)))
        draws = random.Random(cell.SEED)
        for steps in 0, 1:
            for user in "ann", None:
                self.assertEnds("", lambda c: [log_in(c, user, "x", steps), *(
                    c.call(jute.SASL, sized(draws.randbytes(300))) for _ in range(2))])
        for client in silent:
            client.socket.settimeout(cell.deadline(20))
            self.assertEqual(client.rest(), [])
        self.assertEqual(ids(witness), [f"client@{REALM}"])

    def test_an_expired_or_replayed_ticket_ends_that_connection_alone(self):
        from puresasl.client import SASLClient
        self.serve()
        self.realm.kinit("client", "-l", "6s")
        ended = time.time() + 6
        first, late = (sized(SASLClient("127.0.0.1", "zookeeper", "GSSAPI").process()) for _ in range(2))
        self.client().call(jute.SASL, first)
        self.assertEnds("replay", Client.call, jute.SASL, first)
        strict = pathlib.Path(self.folder, "strict.conf")
        strict.write_text("[libdefaults]\nclockskew = 1\n")
        self.relay.kill()
        self.relay.launch(KRB5_CONFIG=f"{strict}:{os.environ['KRB5_CONFIG']}")
        witness = log_in(self.client(), "boss", "word")
        cell.until(lambda: time.time() > ended + 2, 20, "the ticket has expired")
        self.assertEnds("Ticket expired", Client.call, jute.SASL, late)
        self.assertEqual(ids(witness), ["boss"])

    def test_host_and_realm_are_removed_on_request_but_no_foreign_realm(self):
        self.realm.add("hbase/node1")
        self.realm.add("hbase/node1", realm="OTHER.ORG")
        for removed, ours in (((), f"hbase/node1@{REALM}"), (("host",), f"hbase@{REALM}"),
                              (("realm",), "hbase/node1"), (("host", "realm"), "hbase")):
            self.serve(*(f"--sasl-remove-{part}" for part in removed))
            for home, wanted in (REALM, ours), ("OTHER.ORG", "hbase/node1@OTHER.ORG"):
                self.realm.kinit(f"hbase/node1@{home}")
                self.assertEqual(ids(log_in(self.client())), [wanted])

    def test_no_principal_gets_the_id_of_another(self):
        (config := pathlib.Path(self.folder, "relay.conf")).write_text("")
        self.serve("--sasl-remove-realm")
        self.relay.kill()
        self.relay.launch(KRB5_CONFIG=f"{config}:{os.environ['KRB5_CONFIG']}")
        config.write_text("[libdefaults]\ndefault_realm = OTHER.ORG\n")
        for name, home, wanted in (("chief", REALM, "chief"), ("chief ", REALM, "chief "), (" chief", REALM, " chief"),
                                   ("chief", "OTHER.ORG", "chief@OTHER.ORG")):
            self.realm.add(f"{name}@{home}", realm=home)
            self.realm.kinit(f"{name}@{home}")
            self.assertEqual(ids(log_in(self.client())), [wanted])

    def test_only_commas_separate_superusers(self):
        realm.users_file(self.folder, "big boss:a\nboss:b")
        self.serve("--sasl-super", "big boss , root")
        self.client().create("/closed", b"x", [(jute.ALL, "sasl", "nobody")])
        self.assertEqual(log_in(self.client(), "big boss", "a").get("/closed")[0], b"x")
        self.assertRefused(jute.NO_AUTH, log_in(self.client(), "boss", "b").get, "/closed")

    def test_a_second_line_for_a_user_replaces_the_password(self):
        realm.users_file(self.folder, "ann:old\nboss:word\n ann:new")
        self.serve()
        self.assertEqual(ids(log_in(self.client(), "ann", "new")), ["ann"])
        self.assertEnds("user=ann", log_in, "ann", "old")

    def test_new_passwords_and_keys_need_no_restart(self):
        self.serve()
        realm.users_file(self.folder, "ann:new")
        cell.until(lambda: "loaded" in self.relay.said(), 10, "the users are read")
        realm.users_file(self.folder, "no-colon-here")
        cell.until(lambda: "users:1: expected" in self.relay.said(), 10, "the mistake is logged")
        self.assertEqual(ids(log_in(self.client(), "ann", "new")), ["ann"])
        self.assertEnds("cause=sasl", log_in, "boss", "word")
        self.assertNotIn("no-colon-here", self.relay.said())
        self.realm.must("kadmin.local", "ktadd", "-k", self.realm.keytab, realm.SERVER)
        self.assertEqual(ids(log_in(self.client())), [f"client@{REALM}"])

    def test_required_sasl_serves_nobody_else_and_import_logs_in(self):
        self.serve("--sasl-required", root="/secured")
        self.assertEnds("is required", Client.create, "/sneaked", error=REQUIRED)
        self.assertEnds("is required", lambda client: log_in(client, steps=1).get("/"), error=REQUIRED)
        acl = [(jute.ALL, "sasl", "boss"), (jute.ALL, "sasl", f"client@{REALM}")]
        log_in(self.client()).create("/hbase", b"x", acl)
        source = self.relay.address
        self.assertIn("requires a valid SASL login", relays.run(self.cell, "import", source, "/none").stderr)
        for option, value in ("--kerberos", realm.SERVER), ("--sasl-file", realm.users_file(self.cell.top, "boss:word")):
            done = relays.run(self.cell, "import", source, f"/by{option}", option, value)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.serve(root=f"/by{option}")
            copy = log_in(self.client())
            self.assertEqual((copy.acl("/hbase"), copy.children("/")), (acl, ["hbase", "zookeeper"]))

    def test_wrong_settings_are_named(self):
        os.chmod(self.users, 0o644)
        for cause, *options in (("chmod 600", "--sasl-users", self.users), ("--sasl-keytab: ", "--sasl-keytab", self.users),
                                ("need --sasl-users", "--sasl-required")):
            done = relays.run(self.cell, "serve", "--listen", f"127.0.0.1:{cell.free_ports(1)}", *options)
            self.assertEqual((done.returncode, cause in done.stderr), (2, True), done.stderr)

    def java(self, login):
        (jaas := pathlib.Path(self.folder, "jaas.conf")).write_text(f"Client {{ {login}; }};")
        return self.enterContext(cell.Running(
            ["java", "-XX:TieredStopAtLevel=1", "-cp", "/usr/share/java/zookeeper.jar", f"-Djava.security.auth.login.config={jaas}",
             f"-Djava.security.krb5.conf={os.environ['KRB5_CONFIG']}", f"-Dzookeeper.server.principal={realm.SERVER}",
             os.path.join(cell.E2E, "zookeeper/programs/WhoAmI.java"), self.relay.address], stdin=subprocess.PIPE))

    @cell.full_only
    def test_javas_client_authenticates_and_does_so_again_after_a_reconnect(self):
        self.serve("--sasl-required")
        digest = 'org.apache.zookeeper.server.auth.DigestLoginModule required username="boss" password='
        kerberos = ('com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true principal="client" '
                    f'keyTab="{self.realm.folder}/client.keytab"')
        for login, wanted in (digest + '"word"', "boss"), (kerberos, f"client@{REALM}"):
            java = self.java(login)
            self.assertEqual(java.line(0, seconds=60), wanted)
            self.relay.kill()
            self.relay.launch()
            java.process.stdin.write(b"\n")
            java.process.stdin.close()
            self.assertEqual((java.wait(60), java.lines()), (0, [wanted] * 2))
        java = self.java(digest + '"wrong"')
        self.assertEqual((java.wait(60), "AuthFailed" in java.complained()), (1, True), java.complained())


if __name__ == "__main__":
    cell.main()
