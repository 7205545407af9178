#!/usr/bin/env python3
"""Real servers that are far apart. Clients are as far from them."""

import time
import unittest

from support import byzantine, cell, narrow

ONE_WAY_MS = 150


class Distant(narrow.NarrowCell, byzantine.Byzantine):
    def view(self):
        return int(self.json("--deadline", "60s", "status")["byzantine"]["view"])


class Distance(unittest.TestCase):
    @cell.full_only
    def test_the_leader_stays_for_five_minutes_with_one_server_down(self):
        own = self.enterContext(Distant())
        own.narrow(0, ONE_WAY_MS)
        own.server(5).kill()
        own.ok("--deadline", "60s", "put", "/far", "1")
        view, end, count = own.view(), time.monotonic() + 300, 0
        while (began := time.monotonic()) < end:
            own.ok("--deadline", "60s", "put", "/far", str(count := count + 1))
            self.assertGreater(time.monotonic() - began, 4 * ONE_WAY_MS / 1000)
        self.assertEqual(own.view(), view, f"the leader has changed within {count} writes")  # BZ17


if __name__ == "__main__":
    cell.main()
