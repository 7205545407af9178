#!/usr/bin/env python3
"""A cell that begins without its predecessor's data lets no old holder's lease or token count."""

import contextlib
import os
import shutil
import time
import unittest

from support import byzantine, cell, gateways, jute, relays
from support.memory_cell import DiskCell, MemoryCell, grant, says, token


class Init(unittest.TestCase):
    def make_again(self, c, *options):
        c.kill_all()
        for server in c.servers:
            shutil.rmtree(server.directory)
            cell.run(
                [
                    cell.COORDD,
                    "init",
                    "--dir",
                    server.directory,
                    "--id",
                    str(server.id),
                    "--cell",
                    c.cell_id,
                    "--name",
                    c.name,
                    "--members",
                    c.members,
                    *options,
                ],
                check=True,
            )

    def test_tokens_rise_and_old_sequencers_are_stale(self):
        c = self.enterContext(cell.Cell(3))
        sequencer = c.ok("lock", "--keep", "1h", "/fenced").strip()
        self.make_again(c, "--no-wait")
        c.start()
        self.assertGreater(int(c.ok("lock", "--keep", "1h", "/fenced").split(":")[3]), int(sequencer.split(":")[3]))
        self.assertEqual(c.ctl("check", sequencer).returncode, 1)

    def test_the_cell_waits_for_old_leases_also_after_a_restart(self):
        c = self.enterContext(cell.Cell(3))
        self.make_again(c)
        for _ in range(2):
            for server in c.servers:
                server.start()
            cell.until(
                lambda: "for the leases of the earlier epoch" in c.ctl("status").stdout, cell.READY_S, "the cell waits"
            )
            for words in ("lock", "--try", "/fenced", "--", "true"), ("put", "/a", "1"), ("get", "/"):
                done = c.ctl("--deadline", "1s", *words)
                self.assertEqual(done.returncode, 69, done.stderr)
            c.kill_all()

    def test_a_hold_of_the_level_does_not_skip_the_wait(self):
        c = self.enterContext(cell.Cell(1))
        self.make_again(c)
        for _ in range(2):
            done = cell.run([cell.COORDD, "serve", "--dir", c.servers[0].directory, "--level-after", "never"])
            self.assertEqual((done.returncode, "init --no-wait" in done.stderr), (2, True))

    def test_a_shorter_wait_ends_and_a_restore_goes_on_from_there(self):
        c = self.enterContext(cell.Cell(1))
        self.make_again(c, "--wait", "2s")
        c.start()
        before, server = token(c), c.servers[0]
        c.ok("backup", f"{c.top}/backup")
        server.stop()
        shutil.rmtree(server.directory)
        done = cell.run(
            [
                cell.COORDD,
                "restore",
                "--first",
                "--no-wait",
                "--dir",
                server.directory,
                "--address",
                server.address,
                f"{c.top}/backup",
            ],
            check=True,
        )
        self.assertNotIn("leaps", done.stdout)
        c.start()
        self.assertGreater(token(c), before)

    def test_the_tokens_of_a_byzantine_cell_rise_too(self):
        c = self.enterContext(byzantine.Byzantine())
        before = grant(c)
        c.kill_all()
        for server in c.servers:
            os.rename(server.directory + "/tls", server.directory + ".tls")
        self.make_again(c, "--byzantine", "--wait", "5s")
        for server in c.servers:
            os.rename(server.directory + ".tls", server.directory + "/tls")
        started_ms = time.time() * 1000
        for server in c.servers:
            c.launch(server)
        after = c.ok(
            "--deadline", "60s", "lock", "/fenced", "--", "sh", "-c", "echo $COORD_LOCK_TOKEN; date +%s%3N"
        ).split()
        self.assertGreater(int(after[0]), int(before.split(":")[3]))
        self.assertGreater(int(after[1]), started_ms + 5000)
        self.assertEqual(c.ctl("check", before).returncode, 1)


class Seats(unittest.TestCase):
    def test_seats_on_disk_found_no_cell_without_the_setting(self):
        c = self.enterContext(contextlib.closing(DiskCell(3)))
        c.configure(founding="")
        c.boot(*c.servers)
        for server in c.servers:
            says(server, "check that its data volumes are mounted")
        self.assertFalse(any(server.has_started() for server in c.servers))
        c.ok("--deadline", "60s", "found")
        c.wait_ready()

    def lease_ms(self, c, *options):
        with c.begin("lock", *options, "/held", "--", "sh", "-c", "echo holds; exec sleep 300") as holder:
            holder.line()
            return [s["ttl_ms"] for s in c.json("session", "ls")["sessions"] if s["pid"] == holder.process.pid][0]

    def test_a_cell_that_founds_itself_grants_no_lease_above_its_wait(self):
        c = self.enterContext(MemoryCell(1, options=("--wait", "4s")))
        self.assertEqual(
            [self.lease_ms(c, *ttl) for ttl in ((), ("--ttl", "60s"), ("--ttl", "3s"))], [4000, 4000, 3000]
        )
        relays.init(c)
        with relays.Relay(c) as relay, jute.Client(relay.port, 30000) as client:
            self.assertEqual(client.timeout_ms, 4000)
        with gateways.Gateway(c) as gateway:
            self.assertIn("grants at most 4000", repr(gateway.claim("/web").expect(400)))
            gateway.hold("/web", ttl_ms=4000)

    def test_a_cell_that_founds_itself_refuses_a_delay_beyond_its_wait(self):
        c = self.enterContext(MemoryCell(1, options=("--wait", "4s")))
        for terms, remedy in (("--delay", "1s"), "raise the servers' setting `wait`"), (
            ("--delay", "60s"),
            "no `wait` can exceed",
        ):
            done = c.ctl("lock", *terms, "/job", "--", "true")
            self.assertEqual((done.returncode, remedy in done.stderr), (2, True), done.stderr)
        self.assertEqual(c.ctl("stat", "/job").returncode, 1)
        c.ok("lock", "--ttl", "3s", "--delay", "1s", "/job", "--", "true")

    def test_no_wait_and_a_founding_by_an_operator_bound_no_lease(self):
        self.assertEqual(self.lease_ms(self.enterContext(MemoryCell(1))), 12000)
        c = self.enterContext(DiskCell(1, options=("--wait", "2s")))
        c.configure(founding="never")
        says(c.server(1), "reloaded the settings")
        self.assertEqual(self.lease_ms(c), 12000)


if __name__ == "__main__":
    cell.main()
