#!/usr/bin/env python3
"""Somebody takes the file `lock` of a server that runs for a stale one, removes it, and starts a
second server in its directory, again and again, as a supervisor does. It is refused each time, and
the first one loses nothing."""

import os
import unittest

from support import cell

LOCKED = 14  # COORDD_EXIT_LOCKED
TIMES = 20


class SecondServer(unittest.TestCase):
    def test_it_is_refused_and_harms_nothing(self):
        own = self.enterContext(cell.Cell(members=3, options=cell.STEADY))
        first = own.followers()[0]
        second = cell.Server(first.id, first.port, first.directory)
        second.log = first.directory + ".second"
        with cell.Writer(own, "/w") as writer:
            writer.line(20, 60)
            for _ in range(TIMES):
                os.unlink(first.directory + "/lock")
                second.start()
                self.assertEqual(second.wait(30), LOCKED, second.said()[-500:])
            writer.line(len(writer.lines()) + 20, 60)
            writer.end()
            written = writer.acknowledged()
        self.assertTrue(first.is_running())
        first.kill()
        first.start()
        own.wait_agree()
        self.assertNotIn(" error ", first.said())
        self.assertEqual(own.missing("/w", written), set())


if __name__ == "__main__":
    cell.main()
