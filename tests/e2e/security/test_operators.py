#!/usr/bin/env python3
"""With `tls = require`, only the key of a server that the cell has makes an operator."""

import contextlib
import os
import pathlib
import stat
import unittest

from support import cell, memory_cell, secure


class RemovedServers(unittest.TestCase):
    def assert_stranger(self, own, seat):
        folder = "--tls-dir", str(own.certs.dir / f"member-{seat}")
        for words in (
            ("get", "/ready"),
            ("get", "--stale", "/ready"),
            ("put", "/ready", "2"),
            ("lock", "/job", "--", "true"),
            ("acl", "set", "/", "anyone=admin"),
            ("backup", os.path.join(own.top, "stolen")),
            ("member", "add", "--no-wait"),
            ("step-down",),
        ):
            done = own.ctl(*folder, "--deadline", "2s", *words)
            self.assertNotEqual(done.returncode, 0, words)
            self.assertIn("a server that the cell does not have", done.stderr, words)

    def test_a_certificate_counts_only_while_its_seat_is_listed(self):
        own = self.enterContext(secure.Closed(3, options=cell.STEADY))
        own.certs.ok("member", "4")
        self.assert_stranger(own, 4)

        new = own.machine()
        own.servers.append(new)
        new.join(own.invite("replace", "3", "--force"), *secure.REQUIRE, "--tls-dir", str(own.certs.dir / "member-4"))
        cell.until(lambda: list(own.listed()) == [1, 2, 4], cell.READY_S, "member 4 has replaced member 3")
        self.assertEqual(own.server(3).wait(), cell.REMOVED)
        own.retire(own.server(3))
        own.wait_agree()
        own.ok("--tls-dir", str(own.certs.dir / "member-4"), "put", "/ready", "1")
        self.assert_stranger(own, 3)
        self.assertIn("who=member:3", pathlib.Path(own.leader().directory, "audit.log").read_text())

    def test_only_a_seat_of_the_settings_founds_the_cell(self):
        own = self.enterContext(contextlib.closing(memory_cell.MemoryCell(1, tls=True)))
        own.certs.ok("member", "2")
        own.server(1).start(*own.arguments(1)[1:], "--founding", "never")
        done = own.ctl("--tls-dir", str(own.certs.dir / "member-2"), "found", "--deadline", "30s")
        self.assertIn("a server that the cell does not have", done.stderr)
        own.ok("found", "--deadline", "30s")


class LocalUsers(unittest.TestCase):
    def test_the_servers_own_user_is_no_operator_without_the_key(self):
        for options, refusal in ((), "wants TLS"), (("--local-users", "1"), f"uid:{os.getuid()} has none"):
            with secure.Closed(1, options=options) as own:
                endpoint = f"unix-abstract:coord-127.0.0.1-{own.server(1).port}"
                done = cell.run([cell.COORDCTL, "--endpoints", endpoint, "--deadline", "2s", "get", "/ready"])
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(refusal, done.stderr)


class Files(unittest.TestCase):
    def test_a_start_restricts_all_files(self):
        own = self.enterContext(contextlib.closing(secure.Closed(1)))
        server, backups = own.server(1), pathlib.Path(own.top, "backups")
        data = pathlib.Path(server.directory)
        own.options += "--backup-dir", str(backups), "--tls-dir", own.tls
        cell.Cell.init(own)
        own.start()
        cell.until(lambda: list(backups.glob("*.backup")), cell.READY_S, "there is a backup")
        server.stop()
        cell.run([cell.COORDD, "recover", "--force", "--dir", data, "--seat", "1", "--no-wait"], check=True)
        (data / "audit.log.1").write_text("rotated\n")
        (backups / "notes").write_text("not the server's\n")
        cell.run(["chmod", "-R", "go+rX", data, backups], check=True)
        self.assertLessEqual({"audit.log", "audit-admin.log", "before-recovery.1", "secured"}, set(os.listdir(data)))

        def readable():
            everything = data, *data.rglob("*"), *backups.iterdir()
            return [path.name for path in everything if stat.S_IMODE(path.stat().st_mode) & 0o077]

        own.start()
        cell.until(lambda: readable() == ["notes"], cell.READY_S, "only the other file is readable")


if __name__ == "__main__":
    cell.main()
