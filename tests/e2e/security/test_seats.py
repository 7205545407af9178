#!/usr/bin/env python3
"""A certificate names a machine's seat, which need not be the id of its member."""

import os
import shutil
import unittest

from support import cell, secure


class Seats(unittest.TestCase):
    def certificate(self, c, seat):
        return "--tls", "require", "--tls-dir", str(c.certs.dir / f"member-{seat}")

    def test_a_successor_keeps_the_certificate_and_the_backup_names_of_its_seat(self):
        with secure.Secured(3, options=cell.STEADY) as c:
            old = c.server(3)
            old.kill()
            shutil.rmtree(old.directory)
            token = c.invite("replace", "3", "--force")

            other = c.machine()
            other.join(token, "--seat", "2", *self.certificate(c, 2))
            self.assertEqual(other.wait(), 25)
            self.assertIn("seat 2 is taken by member 2", other.said())
            other.join(token, "--seat", "3", *self.certificate(c, 2))
            self.assertEqual(other.wait(), 21)

            backups = os.path.join(c.top, "backups")
            old.join(token, "--seat", "3", *self.certificate(c, 3), "--backup-dir", backups)
            cell.until(lambda: c.voters() == [1, 2, 4], cell.READY_S, "member 4 votes")
            self.assertEqual({n: m["seat"] for n, m in c.listed().items() if n != 3},
                             {1: 1, 2: 2, 4: 3})
            self.assertRegex(c.ok("member", "ls"), r"(?m)^4 .* seat 3")
            cell.until(lambda: os.path.isdir(backups) and any(
                name.startswith(f"test-{c.cell_id}-m3-") for name in os.listdir(backups)),
                cell.READY_S, "a backup has the seat's name")

            old.stop()
            old.start("--seat", "4", *self.certificate(c, 3))
            self.assertEqual(old.wait(), 15)
            self.assertIn("belongs to seat 3, not to seat 4", old.said())
            old.start(*self.certificate(c, 3))
            c.server(1).kill()
            c.ok("put", "/needs-its-vote", "1")

    def test_a_recovered_member_can_keep_its_certificate(self):
        with secure.Secured(1) as c:
            only = c.server(1)
            only.stop()
            done = cell.run([cell.COORDD, "recover", "--force", "--dir", only.directory,
                             "--no-wait", "--seat", "1"])
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertNotIn("needs its own certificate", done.stdout)
            c.start()
            self.assertEqual({n: m["seat"] for n, m in c.listed().items()}, {2: 1})


if __name__ == "__main__":
    cell.main()
