#!/usr/bin/env python3
"""`coordctl cert`, checked by the openssl program; and the library's TLS, against Python's TLS
server in front of a plain member. That server also presents certificates that coordd would not."""

import asyncio
import contextlib
import os
import pathlib
import re
import shutil
import ssl
import tempfile
import threading
import unittest

from support import cell
from support.secure import Certs, openssl


class Commands(unittest.TestCase):
    def setUp(self) -> None:
        self.certs = Certs(self.enterContext(tempfile.TemporaryDirectory()), "1,2")
        self.dir = self.certs.dir

    def verify(self, file: pathlib.Path, *arguments: object) -> None:
        openssl("verify", "-x509_strict", "-CAfile", self.dir / "ca/ca.pem", *arguments, file)

    def test_only_members_are_servers_also_after_the_ca_is_renewed(self) -> None:
        self.certs.ok("member", "6")
        self.certs.ok("renew", "ca")
        self.verify(self.dir / "member-6/cert.pem", "-purpose", "sslserver",
                    "-verify_hostname", "coord-member-6")
        with self.assertRaisesRegex(AssertionError, "purpose"):
            self.verify(self.certs.user("alice") / "cert.pem", "-purpose", "sslserver")

    def test_one_command_renews_all_members_but_the_revoked(self) -> None:
        def certificates():
            return {path.parent.name: path.read_bytes() for path in self.dir.glob("*/cert.pem")}
        self.certs.ok("member", "3")
        self.certs.user("alice")
        self.certs.ok("revoke", "member-2")
        before = certificates()
        for words in (), ("alice", "--all-members"), ("--all-members", "--new-key"):
            self.assertEqual(self.certs.run("renew", *words)[0], 2)
        self.assertEqual(certificates(), before)
        self.assertIn("member-2 is revoked", self.certs.ok("renew", "--all-members"))
        self.assertEqual({name for name, text in certificates().items() if text != before[name]}, {"member-1", "member-3"})
        self.verify(self.dir / "member-3/cert.pem", "-purpose", "sslserver", "-verify_hostname", "coord-member-3")

    def test_each_name_has_a_private_folder(self) -> None:
        for name in "shop/web", "shop", "ca/x", "spiffe://a.org/b,DNS:c", "n" * 255:
            folder = self.certs.user(name)
            self.assertIn(name, openssl("x509", "-text", "-in", folder / "cert.pem"))
            self.assertEqual(self.certs.ok("renew", name, "-o", "raw").strip(), str(folder))
            self.assertEqual({p.name: p.stat().st_mode & 0o777 for p in folder.iterdir()},
                             {"ca.pem": 0o644, "cert.pem": 0o644, "key.pem": 0o600})

    def test_bad_input_changes_nothing(self) -> None:
        before = {p: p.stat().st_mtime_ns for p in self.dir.rglob("*")}
        for name, why in (("anyone", "reserved"), ("member:1", "reserved"), ("member-3", "reserved"),
                          ("n" * 256, "too long"), ("a\nb", "control"), ("a:b", "URI"),
                          ("../x", "'..'"), ("", "empty")):
            code, said = self.certs.run("user", name)
            self.assertEqual(code, 2)
            self.assertIn(why, said)
        for words in ("new", "--members", "1"), ("member", "1"), ("renew", "x"), ("revoke", "x"):
            self.assertEqual(self.certs.run(*words)[0], 1)
        self.assertEqual({p: p.stat().st_mtime_ns for p in self.dir.rglob("*")}, before)

    def test_revoking_covers_earlier_certificates_but_not_later_ones(self) -> None:
        current, first = self.certs.user("alice") / "cert.pem", self.dir / "first"
        check = "-crl_check", "-CRLfile", self.dir / "crl.pem"
        shutil.copy(current, first)
        self.certs.ok("renew", "alice", "--days", "29")
        self.certs.ok("show")  # it is short, but new
        self.certs.age("member-1", 31)
        self.certs.ok("show")
        self.certs.age("member-1", 29)
        self.assertEqual(self.certs.run("show")[0], 1)
        self.certs.ok("renew", "member-1")
        self.certs.ok("revoke", "alice")
        self.assertRegex(self.certs.ok("show"), "alice .* revoked")
        for file in first, current:
            with self.assertRaisesRegex(AssertionError, "revoked"):
                self.verify(file, *check)
        self.certs.ok("renew", "alice", "--readmit")
        self.verify(current, *check)
        self.assertNotIn("revoked", self.certs.ok("renew", "alice"))

    def test_a_revoked_name_gets_no_certificate_unless_it_is_readmitted(self) -> None:
        def refused(*words):
            before = {p: p.stat().st_mtime_ns for p in self.dir.rglob("*")}
            code, said = self.certs.run(*words)
            self.assertEqual(code, 1, words)
            self.assertRegex(said, "was revoked.*--readmit")
            self.assertEqual({p: p.stat().st_mtime_ns for p in self.dir.rglob("*")}, before)
        self.certs.user("alice")
        for name, first_time in ("alice", ("user", "alice")), ("member-2", ("member", "2")):
            self.certs.ok("revoke", name)
            refused("renew", name)
            (self.dir / name / "cert.pem").write_text("damaged")
            refused("renew", name)
            shutil.rmtree(self.dir / name)
            refused("renew", name)
            refused(*first_time)
        self.assertEqual(self.certs.run("renew", "--all-members", "--readmit")[0], 2)
        for words in ("user", "bob"), ("user", "alice", "--readmit"), ("renew", "member-2", "--readmit"):
            self.certs.ok(*words)
        for name in "bob", "alice", "member-2":
            self.verify(self.dir / name / "cert.pem", "-crl_check", "-CRLfile", self.dir / "crl.pem")
        self.certs.ok("revoke", "alice")
        refused("renew", "alice")

    def test_a_revoked_member_concerns_the_clients_too(self) -> None:
        self.certs.user("alice")
        self.assertNotIn("client", self.certs.ok("revoke", "alice"))
        self.assertIn("each client's folder", self.certs.ok("revoke", "member-2"))

    def test_a_wrong_directory_is_named_and_stays_unchanged(self) -> None:
        before = set(self.dir.rglob("*"))
        for command in "user", "renew", "revoke":
            for wrong in "ca", "member-1", "alice":
                done = cell.run([cell.COORDCTL, "cert", command, str(self.dir / wrong), "bob"])
                self.assertEqual(done.returncode, 1)
                self.assertIn("the directory that 'cert new' made", done.stderr)
        self.assertEqual(set(self.dir.rglob("*")), before)


class Front:
    """Ends TLS and forwards to another port."""

    def __init__(self, port: int, to: int) -> None:
        self.to = to
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.serials: list[str] = []  # of the clients' certificates
        self.writers: list[asyncio.StreamWriter] = []
        self.loop = asyncio.new_event_loop()
        self.context.verify_mode = ssl.CERT_REQUIRED
        self.loop.run_until_complete(
            asyncio.start_server(self._serve, "127.0.0.1", port, ssl=self.context))
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def present(self, folder: pathlib.Path) -> None:
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=folder / "ca.pem")
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_cert_chain(folder / "cert.pem", folder / "key.pem")
        self.context.sni_callback = lambda peer, *_: setattr(peer, "context", context)

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError), contextlib.closing(writer):
            while data := await reader.read(1 << 20):
                writer.write(data)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        answers, requests = await asyncio.open_connection("127.0.0.1", self.to)
        self.writers.append(requests)
        self.serials.append(writer.get_extra_info("peercert")["serialNumber"])
        await asyncio.gather(self._copy(reader, requests), self._copy(answers, writer))

    def cut(self) -> str:
        """Ends all connections, and returns the serial number of the next."""
        count = len(self.serials)
        while self.writers and len(self.serials) == count:
            self.loop.call_soon_threadsafe(self.writers.pop(0).close)
        cell.until(lambda: len(self.serials) > count, 10, "the client connects again")
        return self.serials[-1]


def dumped_memory(pid: int) -> bytes:
    """The writable pages that a core file of this child process would have."""
    maps = pathlib.Path(f"/proc/{pid}/smaps").read_text(encoding="utf-8")
    if re.search("lib[at]san", maps):
        raise unittest.SkipTest("a sanitizer maps terabytes")
    areas = re.findall(r"^(\w+)-(\w+) rw.*?^VmFlags:([^\n]*)", maps, re.M | re.S)
    with open(f"/proc/{pid}/mem", "rb") as memory:
        return b"".join(os.pread(memory.fileno(), int(end, 16) - int(start, 16), int(start, 16))
                        for start, end, flags in areas if " dd" not in flags)


class Client(unittest.TestCase):
    own: cell.Cell
    certs: Certs
    front: Front
    alice: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.own = cls.enterClassContext(contextlib.closing(cell.Cell(1)))
        cls.certs = Certs(cls.own.top)
        cls.alice = cls.certs.user("alice")
        cls.front = Front(cls.own.servers[0].port, cell.free_ports(1))
        cls.own.init()
        cls.own.servers[0].start("--listen", f"127.0.0.1:{cls.front.to}")
        cls.own.servers[0].wait_started()

    def setUp(self) -> None:
        self.front.present(self.certs.dir / "member-1")

    def says(self, folder: pathlib.Path, code: int, why: str, *arguments: str) -> None:
        done = self.own.ctl(f"--tls-dir={folder}", "--deadline=60m", *arguments, "stat", "/")
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(why, done.stderr)

    def test_a_value_of_many_records_arrives(self) -> None:
        value = os.urandom(120000).hex()
        self.own.ok(f"--tls-dir={self.alice}", "put", "/large", "-", input=value)
        self.assertEqual(self.own.ok(f"--tls-dir={self.alice}", "get", "/large").strip(), value)

    def test_a_bad_server_is_named_without_waiting_for_the_deadline(self) -> None:
        for folder, why in ((self.certs.custom("m", "DNS:coord-member", (-9, -1)), "expired"),
                            (self.certs.custom("m", "DNS:coord-member", (1, 9)), "not yet valid"),
                            (self.certs.custom("coord-member", "URI:a://b"), "lacks the name"),
                            (Certs(self.own.top).dir / "member-1", "not signed by a CA"),
                            (self.alice, "not a member's")):
            self.front.present(folder)
            self.says(self.alice, 69, why)

    def test_server_names(self) -> None:
        self.says(self.alice, 69, "lacks the name 127.0.0.1", "--tls-server-name=host")
        self.front.present(self.certs.custom("m", "DNS:a.example,IP:127.0.0.1"))
        for name in "a.example", "a.example.", "host":
            self.says(self.alice, 0, "", "--tls-server-name", name)

    def test_there_is_no_fallback_to_plain(self) -> None:
        cell.until(lambda: "TLS" in self.own.ctl(
            f"--tls-dir={self.alice}", f"--endpoints=127.0.0.1:{self.front.to}", "--deadline=500ms",
            "stat", "/").stderr, 10, "the client reports a server without TLS")

    def test_bad_files_are_named(self) -> None:
        bob = self.certs.age(self.certs.user("bob").name, 9)
        self.says(bob, 0, "expires in")
        shutil.copy(self.alice / "key.pem", bob)
        self.says(bob, 2, "key.pem: the key does not match")
        os.truncate(bob / "cert.pem", 300)
        self.says(bob, 2, "cert.pem: is incomplete")
        (bob / "key.pem").chmod(0o644)
        self.says(bob, 2, "open to other users")
        self.says(bob / "none", 2, "ca.pem: No such file")

    def test_a_session_survives_half_written_files_and_takes_renewed_ones(self) -> None:
        carol = self.certs.user("carol")
        with self.own.begin(f"--tls-dir={carol}", "lock", "/held", "-o", "raw") as holder:
            sequencer, serial = holder.line(), self.front.serials[-1]
            os.truncate(carol / "cert.pem", 300)
            self.assertEqual(self.front.cut(), serial)
            self.certs.ok("renew", "carol")
            cell.until(lambda: self.front.cut() != serial, 10, "the new certificate is used")
            self.own.ok(f"--tls-dir={self.alice}", "check", sequencer)

    def test_a_core_file_would_hold_no_key(self) -> None:
        key = self.alice / "key.pem"
        digits = re.split("priv:|pub:", openssl("pkey", "-text", "-noout", "-in", key))[1]
        number = bytes.fromhex(digits.replace(":", ""))
        forms = number[-16:], number[::-1][-16:], key.read_bytes().splitlines()[2][:24]
        with self.own.begin(f"--tls-dir={self.alice}", "lock", "/core") as holder:
            holder.line()
            memory = dumped_memory(holder.process.pid)
        self.assertTrue(b"/core" in memory)
        self.assertEqual([memory.count(form) for form in forms], [0, 0, 0])


if __name__ == "__main__":
    cell.main()
