#!/usr/bin/python3
"""acl grant works throughout a rolling upgrade, although its condition needs feature level 8."""

import unittest

from support import cell, release


class Grant(unittest.TestCase):
    def test_old_and_new_leaders_take_it_below_that_level(self):
        release.LAST.build()
        own = self.enterContext(cell.Cell(3, program=release.LAST.coordd, options=("--level-after", "never")))
        own.ok("acl", "grant", "/", "known=read")
        own.ok("acl", "grant", "/old", "ann=write")
        own.program = cell.COORDD
        self.assertEqual(own.servers[0].stop(), 0)
        own.start()
        own.move_leader(1)
        own.ok("acl", "grant", "/new", "ann=write")
        own.wait_agree()
        for path in "/old", "/new":
            self.assertEqual(own.ok("acl", "get", "-o", "raw", path).split()[1::2], ["known=read", "ann=write"])


if __name__ == "__main__":
    cell.main()
