#!/usr/bin/env python3
"""The rules of feature level 7 begin with the rise, also for what clients of the last release hold by then."""

import signal
import unittest

from support import cell, release

OLD = release.LAST


class Rise(unittest.TestCase):
    def old_client(self, *arguments):
        return self.enterContext(cell.Running([OLD.coordctl, *arguments], env=self.cell.environment()))

    def value_after_death(self, leader, path):
        leader.signal(signal.SIGKILL)
        cell.until(lambda: self.cell.lock(path) is None, 60, "its session has ended")
        return self.cell.ok("get", "-o", "raw", path)

    def test_leaders_and_permits_from_before_the_upgrade(self):
        OLD.build()
        own = self.cell = self.enterContext(cell.Cell(3, program=OLD.coordd, options=("--level-after", "never")))
        own.ok("put", "/setting", "blue")
        early, late, plain = (
            self.old_client(*words, "--", "sh", "-c", "echo held; exec sleep 600")
            for words in (["elect", "/early", "--value", "a"], ["elect", "/late", "--value", "b"], ["lock", "/setting"])
        )
        permit = self.old_client("lock", "--limit", "2", "--keep", "1h", "/pool").line()
        for holder in early, late, plain:
            holder.line()
        own.program = cell.COORDD
        for server in own.servers:
            self.assertEqual(server.stop(), 0)
            own.start()
            if server.id == 1:
                own.move_leader(1)
                self.assertEqual(self.value_after_death(early, "/early"), "a")
                own.ok("lock", "--try", "/pool", "--", "true")
                own.wait_agree()
        cell.until(lambda: own.ctl("level", "raise").returncode == 0, 20, "the level rises")

        self.assertEqual(self.value_after_death(late, "/late"), "")
        self.assertEqual(self.value_after_death(plain, "/setting"), "blue")
        self.assertEqual(own.ctl("lock", "--try", "/pool", "--", "true").returncode, 75)
        own.ok("unlock", permit)
        own.ok("lock", "--try", "/pool", "--", "true")
        own.wait_agree()


if __name__ == "__main__":
    cell.main()
