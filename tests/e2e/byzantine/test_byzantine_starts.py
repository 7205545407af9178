#!/usr/bin/env python3
"""What stops the start of a Byzantine cell's member."""

import contextlib
import os
import re
import shutil
import sqlite3
import unittest

from support import byzantine, cell, secure

USAGE, FOREIGN, CORRUPT, MISMATCH, TLS = 2, 12, 13, 15, 21


class Starts(unittest.TestCase):
    def setUp(self):
        self.cell = byzantine.Byzantine()
        self.addCleanup(self.cell.close)
        self.server = self.cell.server(1)
        self.tls = os.path.join(self.server.directory, "tls")
        self.server.init(self.cell.cell_id, self.cell.members, "test", "--byzantine")
        self.cell.certs.install(1, self.server.directory)

    def refused(self, status, text, *arguments, program=cell.COORDD):
        done = cell.run([program, *arguments])
        self.assertEqual(done.returncode, status, done.stderr)
        self.assertIn(text, done.stderr)

    def not_served(self, status, text, *options, program=cell.COORDD):
        self.refused(status, text, "serve", "--dir", self.server.directory, *byzantine.SMALL, *options,
                     program=program)

    def serve_once(self, *options):
        self.cell.launch(self.server, *options)
        self.server.wait_started()
        self.assertEqual(self.server.stop(), 0)

    def test_other_sizes_and_ids_are_refused(self):
        new = os.path.join(self.cell.top, "new")
        for ids in ([1], [1, 2, 3, 4], [1, 2, 3, 4, 6], range(1, 8)):
            self.refused(USAGE, "ids 1 to 5", "init", "--byzantine", "--dir", new, "--id", "1", "--cell",
                         cell.CELL_ID, "--members", ",".join(f"{i}=127.0.0.1:{i}" for i in ids))
        for options in (["--members", "3"], ["--memory"], ["--cells", "a,b"]):
            self.refused(USAGE, options[0] + ": a Byzantine cell", "dev", "--byzantine", "--dir", new,
                         "--port", str(self.server.port), *options)
        self.assertFalse(os.path.exists(new))

    def test_settings_are_refused_or_ignored_by_name(self):
        self.not_served(USAGE, "tls: a Byzantine cell requires TLS", "--tls", "off")
        self.not_served(USAGE, "tls: a Byzantine cell requires TLS", "--tls", "allow")
        self.not_served(USAGE, "tls_members: ", "--tls-members", "1=a.example")
        self.serve_once("--tls", "require", "--lease-ms", "500")
        self.assertIn("setting=lease_ms", self.server.said())

    def test_it_shares_no_process_and_no_certificate_with_a_paxos_cell(self):
        paxos = cell.Server(1, self.server.port, os.path.join(self.cell.top, "paxos"))
        paxos.init("f" * 32, f"1={paxos.address}", "other")
        self.not_served(USAGE, "needs a process of its own", "--dir", paxos.directory, "--default-cell", "other")
        self.refused(TLS, "initialised without --byzantine", "serve", "--dir", paxos.directory, "--tls",
                     "require", "--tls-dir", self.tls)
        self.not_served(TLS, "this one is Byzantine", "--tls-dir",
                        str(secure.Certs(self.cell.top).dir / "member-1"))

    def test_it_is_no_memory_cell(self):
        memory = ("--memory", "--seat", "1", "--cell", self.cell.cell_id, "--members", self.cell.members)
        self.not_served(MISMATCH, "belongs to a cell on disk", *memory)
        self.refused(TLS, "for another kind of cell", "serve", "--dir", os.path.join(self.cell.top, "new"),
                     *memory, "--tls", "require", "--tls-dir", self.tls)

    def test_the_key_must_be_the_pinned_one(self):
        pins = os.path.join(self.tls, "members.pem")
        with open(pins, encoding="ascii") as file:
            blocks = ["-----BEGIN" + block for block in file.read().split("-----BEGIN")[1:]]
        for text, order in (("members.pem must be that of this cell", [1, 0, 2, 3, 4]),
                            ("4 and 5 one key", [0, 1, 2, 3, 3]), ("members.pem", [0, 1, 2, 3])):
            with open(pins, "w", encoding="ascii") as file:
                file.writelines(blocks[i] for i in order)
            self.not_served(TLS, text)
        os.remove(pins)
        self.not_served(TLS, "members.pem")
        shutil.rmtree(self.tls)
        self.not_served(TLS, "cert new --byzantine")

    def test_a_member_that_began_with_other_keys_is_named_and_can_be_made_again(self):
        own = self.cell
        for server in own.servers[1:]:
            server.init(own.cell_id, own.members, "test", "--byzantine")
            own.certs.install(server.id, server.directory)
        good = shutil.copytree(self.tls, os.path.join(own.top, "good"))
        own.certs.ok("renew", "member-3", "--new-key")
        shutil.copy(own.certs.dir / "members.pem", self.tls)
        own.start()
        cell.until(lambda: re.search("(?s)one more failure.*state: member 1 .* another members.pem.*keep DIR/tls",
                                     own.ctl("doctor").stdout), 60, "the doctor names it")
        own.server(5).kill()
        done = own.ctl("status")
        self.assertEqual(done.returncode, 70)
        self.assertIn("4 answered, but only 3 take part", done.stderr)
        self.server.kill()
        cell.run(["find", self.server.directory, "-maxdepth", "1", "-type", "f", "-delete"], check=True)
        shutil.copy(good + "/members.pem", self.tls)
        self.server.init(own.cell_id, own.members, "test", "--byzantine")
        own.launch(self.server)
        own.ok("--deadline", "60s", "put", "/x", "1")

    def test_damaged_votes_are_not_repaired_and_one_member_recovers_nothing(self):
        self.refused(MISMATCH, "recover is refused", "recover", "--force", "--dir", self.server.directory)
        with contextlib.closing(sqlite3.connect(os.path.join(self.server.directory, "log.db"))) as db, db:
            db.execute("INSERT INTO item VALUES (1, 2, x'03')")
        self.not_served(CORRUPT, "must not forget its votes")
        self.assertNotIn("log.db.damaged", os.listdir(self.server.directory))

    def test_the_installed_program_cannot_lie(self):
        self.not_served(USAGE, "--liar", "--liar", "1=equivocate")
        with open(cell.COORDD, "rb") as program:
            self.assertFalse(b"false-report" in program.read())


if __name__ == "__main__":
    cell.main()
