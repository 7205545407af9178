#!/usr/bin/env python3
"""A server without the setting `tls` starts only on loopback, and only if nothing shows that TLS was meant.

The tests listen beyond loopback, so they run in a network namespace of their own."""

import contextlib
import json
import os
import pathlib
import unittest

from support import byzantine, cell, fleets, memory_cell, secure, unshared

REMEDY = "`tls = require`.*`tls = off`"


def snapshot(folder):
    return (
        {p: (p.stat().st_mtime_ns, p.stat().st_size) for p in [folder, *folder.rglob("*")]} if folder.exists() else {}
    )


class Case(unittest.TestCase):
    def setUp(self):
        fleets.add_host()
        self.cell = self.enterContext(contextlib.closing(cell.Cell(1)))
        self.top, self.server = pathlib.Path(self.cell.top), self.cell.server(1)
        self.dir = pathlib.Path(self.server.directory)
        self.certs = secure.Certs(self.cell.top)
        self.secured = "--tls", "require", "--tls-dir", str(self.certs.dir / "member-1")
        self.operator = self.secured[2:]

    def init(self, host="127.0.0.1"):
        self.server.init(self.cell.cell_id, f"1={host}:{self.server.port}")

    def seat(self, host):
        return (
            "--cell",
            self.cell.cell_id,
            "--members",
            f"1={host}:{self.server.port}",
            "--seat",
            "1",
            "--no-wait",
            "--founding",
            "empty",
        )

    def assert_refused(self, cause, *options, directory=None):
        """`check` and `serve` give one verdict, and change nothing."""
        directory = directory or self.dir
        before = snapshot(directory)
        for command in "check", "serve":
            done = cell.run([cell.COORDD, command, "--dir", str(directory), *options])
            self.assertEqual(done.returncode, 2, (command, done.stderr))
            self.assertRegex(done.stderr, f"lack `tls`.*{cause}.*{REMEDY}")
        self.assertEqual(snapshot(directory), before)

    def serve(self, *options):
        self.server.kill()
        done = cell.run([cell.COORDD, "check", "--dir", str(self.dir), *options])
        self.assertEqual(done.returncode, 0, done.stderr)
        self.server.start(*options)
        self.server.wait_started()


class Addresses(Case):
    def test_a_member_beyond_loopback_is_refused_until_it_is_opened(self):
        self.init(fleets.HOST)
        self.assert_refused(f"beyond loopback, on {fleets.HOST}")
        self.serve("--tls", "off")
        self.cell.ok("--endpoints", f"{fleets.HOST}:{self.server.port}", "put", "/a", "1")
        self.server.stop()
        self.assert_refused("beyond loopback")

    def test_listen_decides_if_it_is_given(self):
        self.init(fleets.HOST)
        for host in "0.0.0.0", "[::]", fleets.HOST, f"[::ffff:{fleets.HOST}]":
            self.assert_refused("beyond loopback", "--listen", f"{host}:{self.server.port}")
        for host in "127.0.0.1", "localhost", "127.0.1.1", "[::ffff:127.0.0.1]":
            self.serve("--listen", f"{host}:{self.server.port}")

    def test_a_seat_is_refused_before_it_makes_its_directory(self):
        for kind in (), ("--memory",):
            self.assert_refused("beyond loopback", *self.seat(fleets.HOST), *kind)
        self.serve(*self.seat("127.0.0.1"))

    def test_an_address_that_only_the_wal_has_is_refused(self):
        self.init()
        self.serve()
        self.cell.wait_ready()
        self.cell.ok("member", "move", "1", f"{fleets.HOST}:{self.server.port}")
        self.server.kill()
        self.server.start()
        self.assertEqual(self.server.wait(), 2)
        self.assertRegex(self.server.said(), f"beyond loopback.*{REMEDY}")

    def test_a_refused_join_keeps_its_token(self):
        self.init()
        self.serve()
        self.cell.wait_ready()
        token, new = self.cell.invite("add"), self.cell.machine()
        self.cell.retired.append(new)
        new.address = f"{fleets.HOST}:{new.port}"
        new.join(token)
        self.assertEqual((new.wait(), os.path.exists(new.directory)), (2, False))
        self.assertRegex(new.said(), f"beyond loopback.*{REMEDY}")
        new.join(token, "--tls", "off")
        new.wait_started()

    def test_check_judges_a_file_alone(self):
        file = self.top / "coordd.conf"
        seats = f"cell = {self.cell.cell_id}\nseat = 1\nmembers = 1=%s:7400\n"
        for text, code in (
            ("", 0),
            ("listen = 127.0.0.1:7400\n", 0),
            (seats % "localhost", 0),
            ("listen = 0.0.0.0:7400\n", 2),
            ("listen = 0.0.0.0:7400\ntls = off\n", 0),
            ("tls_dir = /etc/coord\n", 2),
            (seats % fleets.HOST, 2),
            (seats % "a.invalid", 2),
            (seats % "a.invalid" + "tls = require\n", 0),
        ):
            file.write_text(text)
            for words in [file], ["--config", file]:
                self.assertEqual(cell.run([cell.COORDD, "check", *words]).returncode, code, text)

    def test_doctor_remarks_only_on_an_explicit_off(self):
        self.init()
        for options, remarks in ((), 0), (("--tls", "off"), 1):
            self.serve("--dev", *options)  # so that no remark on backups fails --strict
            self.cell.wait_ready()
            found = [f for f in json.loads(self.cell.ctl("doctor", "--json").stdout)["findings"] if f["check"] == "tls"]
            self.assertEqual([(f["remark"], "tls = off" in f["cause"]) for f in found], [(True, True)] * remarks)
        self.assertEqual(self.cell.ctl("doctor", "--strict").returncode, 1)

    def test_a_development_cell_is_opened_by_its_own_option(self):
        port = cell.free_ports(1)
        words = "dev", "--dir", str(self.top / "dev"), "--port", str(port), "--members", "1", "--all-addresses"
        dev = self.enterContext(cell.Running([cell.COORDD, *words]))
        cell.until(lambda: "ready" in dev.lines(), cell.READY_S, "it is ready")
        self.cell.ok("--endpoints", f"{fleets.HOST}:{port}", "put", "/a", "1")


class Certificates(Case):
    def test_certificates_need_a_mode(self):
        self.init()
        self.assert_refused("`tls_dir`", *self.operator)
        self.assert_refused("`tls_members`", "--tls-members", "1=a.example")
        self.certs.install(1, self.server.directory)
        self.assert_refused("certificates in")
        self.serve("--tls", "off")

    def test_check_finds_a_wrong_directory_and_missing_certificates(self):
        for cause in "holds no member", "ca.pem":
            done = cell.run([cell.COORDD, "check", "--dir", str(self.dir), *secure.REQUIRE])
            self.assertEqual((done.returncode, cause in done.stderr), (2, True), done.stderr)
            if not self.dir.exists():
                self.init()
        self.certs.install(1, self.server.directory)
        for other in ("--id", "2"), ("--cell", "cd" * 16):
            done = cell.run([cell.COORDD, "check", "--dir", str(self.dir), *secure.REQUIRE, *other])
            self.assertIn("another member or cell", done.stderr)
        self.serve(*secure.REQUIRE)

    def test_a_byzantine_cell_needs_no_setting(self):
        own = self.enterContext(contextlib.closing(byzantine.Byzantine()))
        own.init()
        options = "--listen", f"0.0.0.0:{own.server(1).port}"
        self.assertEqual(cell.run([cell.COORDD, "check", "--dir", own.server(1).directory, *options]).returncode, 0)
        own.server(1).start(*options)
        own.server(1).wait_started()


class Memory(Case):
    """What a directory remembers."""

    def test_a_secured_directory_is_opened_only_by_an_explicit_off(self):
        self.init()
        self.serve(*self.secured)
        self.serve("--tls", "allow", *self.operator)
        self.server.kill()
        settings = self.top / "coordd.conf"
        for text in "", "# as a package installs it\n":
            settings.write_text(text)
            self.assert_refused("required TLS before", "--config", str(settings))
        self.serve("--tls", "off")
        self.serve()

    def test_check_leaves_a_running_server_alone(self):
        self.init()
        self.serve(*self.secured)
        done = cell.run([cell.COORDD, "check", "--dir", str(self.dir)])
        self.assertEqual((done.returncode, "required TLS before" in done.stderr), (2, True))
        self.cell.ok(*self.operator, "put", "/a", "1")

    def test_a_cell_of_cells_dir_is_judged_too(self):
        self.init()
        other = cell.Server(1, self.server.port, str(self.top / "cells/other"))
        (self.top / "cells").mkdir()
        other.init("cd" * 16, f"1={other.address}", "other")
        options = "--cells-dir", str(self.top / "cells"), "--default-cell", "test"
        self.serve(*options, *self.secured)
        self.serve("--tls", "off")  # only the first cell
        self.server.kill()
        done = cell.run([cell.COORDD, "check", "--dir", str(self.dir), *options])
        self.assertEqual((done.returncode, "cells/other has required TLS" in done.stderr), (2, True))
        self.server.start(*options)
        self.cell.wait_ready()
        self.assertNotEqual(self.cell.ctl("--cell", "other", "--deadline", "1s", "ls", "/").returncode, 0)

    def test_data_with_access_lists_is_restored_closed(self):
        self.init()
        self.serve(*self.secured)
        backup = str(self.top / "backup")
        self.cell.ok(*self.operator, "backup", backup)
        self.server.stop()
        for name, how in ("clone", ("--clone", "staging")), ("same", ("--first",)):
            words = "--dir", str(self.top / name), "--address", self.server.address, "--no-wait", *how, backup
            self.assertEqual(cell.run([cell.COORDD, "restore", *words]).returncode, 0)
            self.assert_refused("restored from data with access lists", directory=self.top / name)

    def test_seats_do_not_found_an_open_cell_from_a_backup_with_access_lists(self):
        options = *self.seat("127.0.0.1"), "--backup-dir", str(self.top / "backups"), "--backup-every", "1s"
        self.serve(*options, *self.secured)
        self.cell.ok(*self.operator, "put", "/secret", "1")
        known = set(self.top.glob("backups/*.backup"))
        cell.until(lambda: len(set(self.top.glob("backups/*.backup")) - known) > 1, cell.READY_S, "a backup has it")
        self.server.kill()
        self.dir.rename(self.top / "lost")
        self.server.start(*options)
        memory_cell.says(self.server, "the backup has access lists; set `tls = require`")
        self.assertNotEqual(self.cell.ctl("--deadline", "1s", "get", "--stale", "/secret").returncode, 0)
        self.serve(*options, *self.secured)
        self.assertEqual(self.cell.ok(*self.operator, "get", "/secret").strip(), "1")


if __name__ == "__main__":
    unshared.main()
