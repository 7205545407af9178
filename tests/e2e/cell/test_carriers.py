#!/usr/bin/env python3
"""The connection on which a follower forwards for all its clients outlasts what any of them does."""

import os
import pathlib
import ssl
import unittest

from support import cell, metrics, outside, secure

FEW_STREAMS = os.path.join(cell.HELPERS, "coordd-few-streams")
CHAIN_BYTES_MAX = 15600


class Secured(metrics.Watched, secure.Secured):
    pass


class Carriers(unittest.TestCase):
    def hold(self, own, follower):
        """A holder whose stream is forwarded, and so keeps the connection in use."""
        self.env = {**own.environment(), **outside.only(follower.port)}
        self.holder = self.enterContext(cell.Running([cell.COORDCTL, "lock", "--no-witness", "--ttl", "60s", "/held"], env=self.env))
        self.holder.line()

    def run_through(self, *words, **env):
        return cell.run([cell.COORDCTL, *words], env={**self.env, **env})

    def test_one_that_has_used_up_its_stream_ids_is_replaced(self):
        own = self.enterContext(cell.Cell(3, program=FEW_STREAMS, options=cell.STEADY))
        own.wait_agree()
        self.hold(own, own.followers()[0])
        for number in range(12):
            for command in f"put /a {number}", "get /a", "member set 1 --zone z", "stat /a":
                done = self.run_through(*command.split())
                self.assertEqual(done.returncode, 0, (number, command, done.stderr))
        self.assertIsNone(self.holder.process.poll())

    def user_with_chain(self, own, size):
        """A TLS folder whose certificate and CA have this size, or up to 8 bytes less."""
        def chain_bytes(folder):
            return sum(len(ssl.PEM_cert_to_DER_cert((folder / name).read_text())) for name in ("cert.pem", "ca.pem"))

        def issue(padding):  # all names stay between 128 and 255 bytes, so their headers keep their size
            count = size // 200
            return own.certs.custom("large", "DNS:large" + "".join(",email:a@" + "x" * ((padding + n) // count) for n in range(count)))
        folder = issue(2 * size - chain_bytes(issue(size)) - 4)
        self.assertIn(size - chain_bytes(folder), range(9))
        return str(folder)

    def test_a_large_certificate_chain_disturbs_no_other_client(self):
        own = self.enterContext(Secured(3, options=cell.STEADY))
        own.wait_agree()
        follower = own.followers()[0]
        self.hold(own, follower)
        done = self.run_through("get", "/ready", COORD_TLS=self.user_with_chain(own, CHAIN_BYTES_MAX))
        self.assertEqual(done.returncode, 0, done.stderr)
        forwarded = metrics.scrape(follower)["coord_forwarded_streams_total"]
        for size in CHAIN_BYTES_MAX + 9, 17000, 60000:
            large = self.user_with_chain(own, size)
            for command in "get /ready", "put /a 1":
                self.assertEqual(self.run_through("--deadline", "300ms", *command.split(), COORD_TLS=large).returncode, 69)
                own.ok("--endpoints", follower.address, "--tls-dir", large, *command.split())
        # A holder that had lost its stream would have needed a new one.
        self.assertEqual(metrics.scrape(follower)["coord_forwarded_streams_total"], forwarded)
        self.assertEqual(metrics.scrape(follower)["coord_forwarded_streams"], 1)
        cell.until(lambda: "certificate chain is too large" in pathlib.Path(follower.directory, "audit.log").read_text(), 5,
                   "the follower names the cause")


if __name__ == "__main__":
    cell.main()
