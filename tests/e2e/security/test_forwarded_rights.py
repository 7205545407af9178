#!/usr/bin/python3
"""A forwarded client has its own rights, quotas and audit lines, in a cell with `tls = allow`."""

import os
import pathlib
import shutil
import ssl
import typing
import unittest

import grpc

from support import byzantine, cell, outside, secure, wire

SECOND_HOP = "/coord.v1.Forwarded/Execute"


class ForwardedRights(unittest.TestCase):
    def setUp(self):
        own = self.cell = secure.Secured(3)
        own.options = ("--tls", "allow", *cell.STEADY)
        self.enterContext(own).wait_agree()
        self.leader, (self.follower, self.other) = own.leader(), own.followers()
        self.folders = {name: own.certs.user(name) for name in ("alice", "bob")}
        own.ok("acl", "set", "/", "alice=write", "anyone=read")

    def begin(self, who, *words):
        tls = {"COORD_TLS": str(self.folders[who])} if who in self.folders else {}
        return self.enterContext(cell.Running(
            [cell.COORDCTL, *words], env={**os.environ, **outside.only(self.follower.port), **tls}))

    def is_denied(self, who, *words):
        command = self.begin(who, *words)
        self.assertEqual(command.wait(), 1)
        self.assertIn(who, command.complained())

    def channel(self, who, address, server_name="coord-member"):
        options = [("grpc.enable_http_proxy", 0)]
        if who not in self.folders:
            return self.enterContext(grpc.insecure_channel(address, options))
        pems = ((self.folders[who] / f"{name}.pem").read_bytes() for name in ("ca", "key", "cert"))
        return self.enterContext(grpc.secure_channel(address, grpc.ssl_channel_credentials(*pems),
                                                     [*options, ("grpc.ssl_target_name_override", server_name)]))

    def test_rights_and_audit_lines_are_the_clients(self):
        self.assertEqual(self.begin("alice", "put", "/a", "1").wait(), 0)
        self.is_denied("alice", "step-down")
        for who in "bob", "anonymous":
            self.is_denied(who, "put", "/a", "2")
            cell.until(lambda: who in pathlib.Path(self.leader.directory, "audit.log").read_text(), 5, "the audit line")

    def test_a_client_cannot_name_another_principal(self):
        claim = [("coord-forward", "leader"), ("coord-target", str(self.leader.id)), ("coord-client", "1"),
                 ("coord-client-chain-bin", ssl.PEM_cert_to_DER_cert((self.folders["alice"] / "cert.pem").read_text()))]

        def put(who, address, method):
            return self.channel(who, address).unary_unary(method)(wire.execute_put("/a", "1"), metadata=claim)
        for who in "bob", "anonymous":
            self.assertIn(who.encode(), put(who, self.follower.address, wire.EXECUTE))
        self.assertIn(b"anonymous", put("local", f"unix-abstract:coord-127.0.0.1-{self.follower.port}", wire.EXECUTE))
        self.assertIn(b"anonymous", put("anonymous", self.leader.address, SECOND_HOP))
        with self.assertRaisesRegex(grpc.RpcError, "only a member's certificate"):
            put("bob", self.leader.address, SECOND_HOP)
        self.folders["member"] = pathlib.Path(self.cell.tls)
        key, good = typing.cast(tuple[str, bytes], claim[-1])
        for bad in b"", good[:-1], good + b"x", b"\x30\x00", b"\x30\x80":
            claim[-1] = key, bad
            with self.assertRaisesRegex(grpc.RpcError, "was not forwarded"):
                put("member", self.leader.address, SECOND_HOP)
        self.assertNotEqual(self.cell.ctl("get", "/a").returncode, 0)

    def test_the_quota_on_connections_counts_all_forwarders_but_silent_ones(self):
        self.cell.ok("quota", "set", "--who", "alice", "connections=1")
        self.begin("alice", "lock", "--no-witness", "/held").line()

        def used():
            return self.cell.json("quota", "get", "--who", "alice")["quotas"][0]["used"]["connections"]

        def get():
            return call.future(wire.execute_get("/ready"), metadata=[("coord-forward", "leader")])
        call = self.channel("alice", self.other.address).unary_unary(wire.EXECUTE)
        cell.until(lambda: "the quota of alice is connections=1" in (get().details() or ""), 5, "a refusal")
        self.assertEqual(used(), 1)
        self.follower.pause()
        cell.until(lambda: get().code() == grpc.StatusCode.OK, 5, "the place is free")

    def test_the_leader_ends_the_streams_of_a_revoked_certificate_by_itself(self):
        """The test forwards, with a member's certificate: a server would learn of the revocation too."""
        self.folders["member"] = pathlib.Path(self.cell.tls)
        chain = b"".join(ssl.PEM_cert_to_DER_cert((self.folders["alice"] / name).read_text())
                         for name in ("cert.pem", "ca.pem"))

        def session(who, server, method):
            return self.channel(who, server.address).unary_stream(method)(
                wire.session_open(os.urandom(16), 60000), timeout=cell.deadline(5), metadata=[
                    ("coord-forward", "leader"), ("coord-target", str(server.id)), ("coord-client-chain-bin", chain)])
        second_hop = "member", self.leader, "/coord.v1.Forwarded/Session"
        own, real = session(*second_hop), session("alice", self.follower, wire.SESSION)
        for stream in own, real:
            self.assertEqual(wire.begun([next(stream)])[0], 0)
        self.cell.certs.ok("revoke", "alice")
        shutil.copy(self.cell.certs.dir / "crl.pem", os.path.join(self.leader.directory, "tls"))
        self.assertEqual(own.details(), "your certificate is revoked")
        self.assertEqual(session(*second_hop).details(), "your certificate is revoked")
        self.assertIn(real.code(), (grpc.StatusCode.UNAUTHENTICATED, grpc.StatusCode.UNAVAILABLE))
        self.assertEqual(self.begin("bob", "get", "/ready").wait(), 0)


class InAByzantineCell(unittest.TestCase):
    channel = ForwardedRights.channel

    def test_neither_hop_is_served(self):
        own = self.enterContext(byzantine.Byzantine())
        self.folders = {"member": own.certs.dir / "member-2"}
        channel = self.channel("member", own.server(1).address, "coord-byzantine")
        for method in wire.EXECUTE, SECOND_HOP:
            with self.assertRaisesRegex(grpc.RpcError, "a Byzantine cell forwards no calls"):
                channel.unary_unary(method)(wire.execute_status(), metadata=[("coord-forward", "3"), ("coord-target", "1")])


if __name__ == "__main__":
    cell.main()
