#!/usr/bin/python3
"""A new or restored Byzantine cell admits only operators, until one of them sets a list."""

import contextlib
import time
import unittest

from support import byzantine, cell, release

OLD = release.LAST


class Closed(unittest.TestCase):
    def assert_closed(self, own):
        bob = "--tls-dir", str(own.certs.user("bob"))
        for request in ["put", "/mine", "1"], ["ls", "/"], ["lock", "/job", "--", "true"]:
            self.assertIn("bob has none", own.ctl(*bob, *request).stderr)
        self.assertIn("keeps a list on /", own.ctl("acl", "rm", "/").stderr)
        own.ok("acl", "set", "/", "bob=write")
        own.ok(*bob, "put", "/mine", "1")

    def test_a_new_cell_is_closed_with_four_members_and_after_a_replay(self):
        own = self.enterContext(contextlib.closing(byzantine.Byzantine()))
        own.init()
        for server in own.servers[:4]:
            own.launch(server)
        own.ok("--deadline", "60s", "put", "/first", "1", seconds=90)
        for server in own.servers[:4]:
            server.kill()
        own.start()
        self.assert_closed(own)
        own.wait_agree()

    def test_the_backup_of_an_open_cell_is_restored_closed(self):
        backup = release.unpack(self, release.V0_12) / "byzantine/cell.backup"
        own = self.enterContext(byzantine.Restored(str(backup), int(time.time()), "--no-wait"))
        cell.until(lambda: own.ctl("level", "raise").returncode == 0, 20, "the level is the latest")
        self.assert_closed(own)

    def test_a_backup_of_the_last_release_is_restored_without_its_leaders_value(self):
        OLD.build()
        old = self.enterContext(byzantine.Byzantine(program=OLD.coordd))
        old.ok("put", "/setting", "1")
        self.enterContext(old.begin("elect", "/primary", "--value", "me")).line()
        old.ok("backup", old.top + "/cell.backup")
        old.kill_all()
        own = self.enterContext(byzantine.Restored(old.top + "/cell.backup", int(time.time()) + 1, "--no-wait"))
        self.assertEqual([own.ok("get", "-o", "raw", path) for path in ("/setting", "/primary")], ["1", ""])

    def test_a_founder_of_the_last_release_takes_no_part(self):
        OLD.build()
        own = self.enterContext(contextlib.closing(byzantine.Byzantine()))
        for server in own.servers:
            server.init(
                own.cell_id, own.members, own.name, "--byzantine", program=OLD.coordd if server.id == 5 else cell.COORDD
            )
            own.certs.install(server.id, server.directory)
            own.launch(server)
        own.ok("--deadline", "60s", "put", "/first", "1", seconds=90)
        self.assertIn("began with another members.pem, backup, wait or release", own.ctl("status").stdout)


if __name__ == "__main__":
    cell.main()
