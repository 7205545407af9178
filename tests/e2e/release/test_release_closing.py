#!/usr/bin/env python3
"""Cells of the last release are upgraded as the changelog says, and a held lock outlasts that.

The servers listen beyond loopback, so the tests run in a network namespace of their own."""

import contextlib
import json
import pathlib
import shutil
import unittest

from support import cell, fleets, release, unshared

OLD = release.LAST


class Closing(unittest.TestCase):
    def setUp(self):
        OLD.build()
        fleets.add_host()
        self.cell = self.enterContext(contextlib.closing(cell.Cell(3)))
        self.top = pathlib.Path(self.cell.top)
        for server in self.cell.servers:
            server.address = f"{fleets.HOST}:{server.port}"
        self.cell.endpoints = ",".join(server.address for server in self.cell.servers)
        self.options = {}  # by seat

    def check(self, server):
        return cell.run([cell.COORDD, "check", "--dir", server.directory, *self.options[server.id]])

    def start(self, server, program):
        server.start(*self.options[server.id], program=program)

    def upgrade(self, *identity):
        """Each server in turn, while the old coordctl holds a lock with this identity."""
        holder = self.enterContext(cell.Running([OLD.coordctl, *identity, "lock", "/job"], env=self.cell.environment()))
        sequencer = holder.line()
        for server in self.cell.servers:
            self.assertEqual(self.check(server).returncode, 0)
            self.assertEqual(server.stop(), 0)
            self.start(server, cell.COORDD)
            server.wait_started()
            self.cell.ok(*identity, "ready", "--deadline", "30s")
            self.cell.ok(*identity, "put", "/written", str(server.id))
        self.assertIsNone(holder.process.poll(), holder.complained())
        self.assertEqual(self.cell.ok(*identity, "check", sequencer), "held\n")

    def findings(self, *identity):
        found = json.loads(self.cell.ctl(*identity, "doctor", "--json").stdout)["findings"]
        return [(f["check"], f["remark"]) for f in found if f["check"] in ("tls", "acl")]

    def test_an_open_cell(self):
        members, settings = ",".join(f"{s.id}={s.address}" for s in self.cell.servers), self.top / "coordd.conf"
        settings.write_text("lease_ms = 2000\ntls = off\n")
        for server in self.cell.servers:
            words = (
                "--dir",
                server.directory,
                "--id",
                str(server.id),
                "--cell",
                cell.CELL_ID,
                "--members",
                members,
                "--no-wait",
            )
            cell.run([OLD.coordd, "init", *words], check=True)
            self.options[server.id] = "--config", str(settings)
            self.start(server, OLD.coordd)
        self.cell.wait_ready()
        self.upgrade()
        self.assertEqual(self.findings(), [("tls", True)])

    def test_the_check_names_the_step_for_an_only_server_on_a_copy(self):
        own = self.enterContext(contextlib.closing(cell.Cell(1)))
        server = own.servers[0]
        self.options[server.id] = ()
        words = (
            "--dir",
            server.directory,
            "--id",
            "1",
            "--cell",
            cell.CELL_ID,
            "--members",
            f"1={server.address}",
            "--no-wait",
        )
        cell.run([OLD.coordd, "init", *words], check=True)
        self.start(server, OLD.coordd)
        own.ok("put", "/before-the-copy", "kept")
        self.assertEqual((self.check(server).returncode, server.stop()), (0, 0))
        if pathlib.Path(server.directory, "positions").read_bytes()[:8] == bytes(8):
            self.skipTest("this file system keeps no birth times")
        server.directory = shutil.copytree(server.directory, server.directory + ".copy")

        done = self.check(server)
        self.assertEqual((done.returncode, "delete the copy's `positions`" in done.stderr), (2, True), done.stderr)
        pathlib.Path(server.directory, "positions").unlink()
        self.assertEqual(self.check(server).returncode, 0)
        self.start(server, cell.COORDD)
        self.assertEqual(own.ok("get", "/before-the-copy").strip(), "kept")

    def test_the_check_accepts_the_copy_of_a_server_that_is_no_longer_alone(self):
        own = self.enterContext(cell.Cell(1))
        server = own.servers[0]
        own.add()
        own.ok("put", "/replicated", "v")
        self.assertEqual(server.stop(), 0)
        server.directory, self.options[server.id] = shutil.copytree(server.directory, server.directory + ".copy"), ()
        done = self.check(server)
        self.assertEqual(done.returncode, 0, done.stderr)

    def set_up(self, *first_options):
        """Returns the options of an operator and of the user alice."""
        prod = self.top / "prod"
        cell.run([OLD.coordctl, "setup", prod, *self.cell.endpoints.split(",")], check=True)
        cell.run([OLD.coordctl, "cert", "user", prod, "alice"], check=True)
        for server in self.cell.servers:
            folder = prod / f"member-{server.id}"
            self.options[server.id] = (
                *("--config", str(folder / "coordd.conf"), "--tls-dir", str(folder), "--lease-ms", "2000"),
                *("--backup-dir", server.directory + ".backups", "--metrics-listen", f"127.0.0.1:{7480 + server.id}"),
            )
            server.start(*self.options[server.id], *first_options, program=OLD.coordd)
        operator = "--tls-dir", str(prod / "member-1")
        self.cell.ok(*operator, "found", "--no-wait", "--deadline", "30s")
        return operator, ("--tls-dir", str(prod / "alice"))

    def test_a_cell_from_setup(self):
        operator, alice = self.set_up()
        self.cell.ok(*operator, "acl", "set", "/", "admin=admin", "alice=write")
        self.upgrade(*alice)
        self.assertEqual(self.findings(*operator), [])

    def test_a_cell_from_setup_without_a_list(self):
        operator, alice = self.set_up("--tls", "allow")  # so the founding sets no list
        self.upgrade(*alice)
        self.assertEqual(self.findings(*operator), [("acl", False)])


if __name__ == "__main__":
    unshared.main()
