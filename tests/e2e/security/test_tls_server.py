#!/usr/bin/env python3
"""Servers that require TLS: starting, local users, bursts, silent peers, joining and recovering."""

import contextlib
import os
import pathlib
import shutil
import socket
import ssl
import time
import unittest

from support import cell, forwarding, outside
from support.secure import REQUIRE, Secured

WANTS_TLS = "this cell wants TLS: set COORD_TLS"
SILENT_S = 5  # a server waits so long for a caller's part of the handshake
STEP_S = 2.2  # two of them are more than a client waits for one


class SlowHandshakes(forwarding.Forwarder):
    """Holds back the first two flights of each client."""

    @staticmethod
    def _pump(source, sink, lost):
        with contextlib.suppress(OSError):
            if source.recv(1, socket.MSG_PEEK) == b"\x16" and source.recv(6, socket.MSG_PEEK)[5:] == b"\x01":  # a ClientHello
                for _ in range(2):
                    flight = source.recv(65536)
                    time.sleep(STEP_S)
                    sink.sendall(flight)
        forwarding.Forwarder._pump(source, sink, lost)


def context_of(folder: str) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=f"{folder}/ca.pem")
    context.load_cert_chain(f"{folder}/cert.pem", f"{folder}/key.pem")
    return context


class Three(unittest.TestCase):
    own: Secured

    @classmethod
    def setUpClass(cls) -> None:
        cls.own = cls.enterClassContext(Secured(3, options=cell.STEADY))

    def ballot(self) -> int:
        return max(int(m["ballot"] or 0) for m in self.own.json("status")["members"])

    def burst_gets_in(self) -> bool:
        """False if this process was so slow that the server had the right to hang up."""
        context, port, began = context_of(self.own.tls), self.own.leader().port, time.monotonic()
        with contextlib.ExitStack() as stack:
            try:
                crowd = [stack.enter_context(context.wrap_socket(
                    socket.create_connection(("127.0.0.1", port)), server_hostname="coord-member",
                    do_handshake_on_connect=False)) for _ in range(300 if cell.FULL else 100)]
                for timeout in 0, 30:
                    for one in crowd:
                        one.settimeout(timeout)
                        with contextlib.suppress(ssl.SSLWantReadError):
                            one.do_handshake()
                self.assertTrue(all(one.recv(1) for one in crowd))
            except (AssertionError, OSError):
                if time.monotonic() - began < SILENT_S:
                    raise
                return False
        return True

    def test_no_handshake_is_computed_for_a_client_that_has_given_up(self) -> None:
        server, hello = self.own.followers()[0], ssl.MemoryBIO()
        with contextlib.suppress(ssl.SSLWantReadError):
            context_of(self.own.tls).wrap_bio(ssl.MemoryBIO(), hello, server_hostname="coord-member").do_handshake()
        first_bytes = hello.read()
        server.pause()
        try:
            gone, waiting = (self.enterContext(socket.create_connection(("127.0.0.1", server.port), cell.deadline(5))) for _ in range(2))
            gone.sendall(first_bytes)
            gone.shutdown(socket.SHUT_WR)
            waiting.sendall(first_bytes)
        finally:
            server.resume()
        self.assertEqual(waiting.recv(1), b"\x16")
        with contextlib.suppress(ConnectionResetError):
            self.assertEqual(gone.recv(1), b"")

    def test_a_burst_of_connections_gets_in_and_ends_no_lease(self) -> None:
        with self.own.begin("lock", "/held", "-o", "raw") as holder:
            sequencer, ballot = holder.line(), self.ballot()
            cell.until(self.burst_gets_in, 60, "all connections get in")
            self.own.ok("check", sequencer)
            self.assertEqual(self.ballot(), ballot)  # S3

    def test_tls_1_2_is_refused_and_audited(self) -> None:
        context, server = context_of(self.own.tls), self.own.servers[0]
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        with socket.create_connection(("127.0.0.1", server.port)) as plain:
            self.assertRaises(OSError, context.wrap_socket, plain, server_hostname="coord-member")
        log = pathlib.Path(server.directory, "audit.log")
        cell.until(lambda: log.exists() and "unsupported protocol" in log.read_text("utf-8"), 10, "audited")

    def test_the_unix_socket_wants_a_certificate_too(self) -> None:
        done = cell.run([cell.COORDCTL, "--endpoints", self.own.endpoints, "status"])
        self.assertIn(WANTS_TLS, done.stderr)
        self.assertIn("cannot connect to the cell", done.stderr)
        local = f"unix-abstract:coord-127.0.0.1-{self.own.followers()[0].port}"
        self.assertIn(WANTS_TLS, cell.run([cell.COORDCTL, "--endpoints", local, "session", "ls"]).stderr)

    def test_a_silent_peer_is_noticed_and_linked_again(self) -> None:
        silent, dialler = self.own.servers[0], self.own.servers[2]

        def is_up() -> bool:
            return bool(dialler.said().rsplit("link peer=1 state=", 1)[-1].startswith("up"))
        cell.until(is_up, 20, "linked")
        silent.pause()
        try:
            cell.until(lambda: not is_up(), 30, "the link is down")
        finally:
            silent.resume()
        cell.until(is_up, 20, "linked again")


class One(unittest.TestCase):
    def setUp(self) -> None:
        self.own = self.enterContext(Secured())
        self.server = self.own.servers[0]

    def test_a_client_keeps_a_slow_handshake_that_makes_progress(self) -> None:
        port = cell.free_ports(1)
        self.addCleanup(SlowHandshakes(port, self.server.port).close)
        done = cell.run([cell.COORDCTL, "--deadline", "25s", "get", "--stale", "/ready"], env={**self.own.environment(), **outside.only(port)})
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_bad_files_are_logged_while_running_and_end_a_start(self) -> None:
        self.own.certs.ok("renew", "member-1")
        self.own.certs.age("member-1", 9)
        shutil.copy(self.own.tls + "/key.pem", self.server.directory + "/tls")
        cell.until(lambda: "does not match" in self.server.said(), 10, "logged")
        self.own.ok("stat", "/")
        self.assertEqual(self.server.stop(), 0)
        for options, code in (REQUIRE, 21), (("--tls", "on"), 2), (("--tls-members", "a"), 2):
            self.server.start(*options)
            self.assertEqual(self.server.wait(), code)
        self.server.start(*REQUIRE, "--tls-dir", self.own.tls)
        cell.until(lambda: "certificate expires in" in self.server.said(), 10, "warned")
        self.assertRegex(pathlib.Path(f"/proc/{self.server.pid}/limits").read_text("ascii"),
                         r"core file size +0 +0")

    def test_status_counts_a_loopback_client_that_require_would_refuse(self) -> None:
        def plain() -> int:
            return int(self.own.json("status")["members"][0]["plain_connections"])
        self.server.stop()
        self.own.options = ("--tls", "allow")
        self.own.start()
        with cell.Running([cell.COORDCTL, "--endpoints", self.own.endpoints, "lock", "/a"]) as holder:
            holder.line()
            cell.until(lambda: plain() > 0, 10, "it is counted")
        cell.until(lambda: plain() == 0, 10, "it has gone")

    @unittest.skipUnless(os.geteuid() == 0, "becoming another user needs root")
    def test_other_local_users_need_the_setting(self) -> None:
        command = ["setpriv", "--reuid=4321", "./coordctl", "--endpoints", self.own.endpoints,
                   "session", "ls"]
        self.assertIn("local_users", cell.run(command, cwd=cell.BIN).stderr)
        self.server.stop()
        self.own.options = (*REQUIRE, "--local-users", "1")
        self.own.start()
        self.assertIn("uid:4321", cell.run(command, cwd=cell.BIN).stdout)

    def test_a_join_with_the_wrong_files_leaves_the_token_unused(self) -> None:
        token, new = self.own.invite("add"), self.own.machine()
        self.addCleanup(new.kill)
        for options, code, text in (((), 25, "add --tls require"),
                                    ((*REQUIRE, "--tls-dir", self.own.tls), 21, "coord-member-2")):
            new.join(token, *options)
            self.assertEqual(new.wait(), code)
            self.assertIn(text, new.said())
        self.own.certs.ok("member", "2")
        self.own.certs.install(2, new.directory)
        new.join(token, *REQUIRE)
        cell.until(lambda: self.own.listed()[2]["ready"], 30, "it has caught up")

    def test_a_recovered_or_restored_member_needs_the_certificate_of_its_new_id(self) -> None:
        backup = self.own.top + "/backup"
        self.own.ok("put", "/kept", "x")
        self.own.ok("backup", backup)
        self.own.certs.ok("member", "2")
        self.own.tls = str(self.own.certs.dir / "member-2")
        for command in ("recover", "--force"), ("restore", "--first", backup):
            self.server.stop()
            if command[0] == "restore":
                shutil.rmtree(self.server.directory)
            cell.run([cell.COORDD, *command, "--dir", self.server.directory, "--no-wait",
                      "--address", self.server.address], check=True)
            self.server.start(*REQUIRE)
            self.assertEqual(self.server.wait(), 21)
            self.own.certs.install(2, self.server.directory)
            self.own.start()
            self.assertEqual(self.own.ok("get", "/kept").strip(), "x")


if __name__ == "__main__":
    cell.main()
