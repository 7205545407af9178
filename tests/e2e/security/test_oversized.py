#!/usr/bin/python3
"""Oversized requests cost their sender its connection. They cost the server little memory, and others nothing."""

import pathlib
import re
import unittest

import grpc

from support import cell, secure, wire

MIB = 1 << 20


def peak_mib(server):
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{server.pid}/status").read_text())[1]) // 1024


class Oversized(unittest.TestCase):
    def setUp(self):
        self.cell = secure.Secured(3)
        self.cell.options = ("--tls", "allow", *cell.STEADY)
        self.enterContext(self.cell).wait_agree()
        self.guest = self.cell.certs.user("guest")
        self.leader, self.follower = self.cell.leader(), self.cell.followers()[0]

    def channel(self, server, who="guest"):
        options = [("grpc.enable_http_proxy", 0), ("grpc.ssl_target_name_override", "coord-member")]
        if who == "anonymous":
            return self.enterContext(grpc.insecure_channel(server.address, options))
        pems = ((self.guest / f"{name}.pem").read_bytes() for name in ("ca", "key", "cert"))
        return self.enterContext(grpc.secure_channel(server.address, grpc.ssl_channel_credentials(*pems), options))

    def codes(self, channel, request, count=1, method=wire.EXECUTE, metadata=(("coord-forward", "leader"),)):
        """Sends the requests at once, and returns the set of their gRPC statuses."""
        send = channel.unary_unary(method).future
        calls = [send(request, timeout=120, metadata=metadata) for _ in range(count)]
        return {call.code().name for call in calls}

    def test_the_sender_is_cut_off_and_named_and_a_holder_keeps_its_lock(self):
        holder = self.enterContext(self.cell.begin("lock", "--tls-dir", str(self.guest), "--ttl", "60s", "/held"))
        holder.line()
        held = self.cell.lock("/held")["holders"][0]["session"]
        for server, who in (self.leader, "guest"), (self.follower, "anonymous"):
            before = peak_mib(server)
            self.assertEqual(self.codes(self.channel(server, who), bytes(100 * MIB)), {"UNAVAILABLE"})
            self.assertLess(peak_mib(server) - before, 50)
            cell.until(lambda: re.search(f"oversized .*who={who}", server.said()), 10, "the log names the sender")
        codes = self.codes(self.channel(self.leader), bytes(cell.sized(6, 30) * MIB), 50)
        self.assertLessEqual(codes, {"UNAVAILABLE", "RESOURCE_EXHAUSTED"})
        self.assertEqual(self.cell.lock("/held")["holders"][0]["session"], held)
        self.assertIsNone(holder.process.poll())

    def test_refused_calls_do_not_use_up_a_connection(self):
        channel = self.channel(self.follower, "anonymous")
        for _ in range(24):
            self.assertEqual(self.codes(channel, bytes(5 * MIB)), {"RESOURCE_EXHAUSTED"})
            self.assertEqual(self.codes(channel, bytes(5 * MIB), method="/no/method"), {"UNIMPLEMENTED"})
        self.assertNotIn("oversized ", self.leader.said() + self.follower.said())

    def test_a_thousand_of_the_largest_writes_at_once_are_answered(self):
        """A follower receives and redirects them, which tests the transport without the disks."""
        request = wire.execute_put("/large", bytes(256 * 1024))
        self.assertEqual(self.codes(self.channel(self.follower), request, 1000, metadata=()), {"OK"})


if __name__ == "__main__":
    cell.main()
