#!/usr/bin/env python3
"""Each member's audit log has the entries that changed the state."""

import contextlib
import pathlib
import unittest

from support import cell

COPIES_MAX = 100


def entries(server, event, file="audit.log"):
    """Without their times."""
    log = pathlib.Path(server.directory, file)
    lines = log.read_text().splitlines() if log.exists() else []
    return [line.split(" ", 1)[1] for line in lines if line.split()[1:2] == [event]]


class Copies(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(3, options=cell.STEADY))

    def mark(self, count):
        """Waits until all logs have a new entry, and so all earlier ones."""
        self.cell.ok("quota", "set", "/ready", f"nodes={10 + count}")
        for server in self.cell.servers:
            cell.until(lambda: len(entries(server, "set-quota", "audit-admin.log")) >= count, cell.READY_S, "the entry")

    def test_every_member_logs_a_change_of_rights_and_a_forced_unlock_once(self):
        c = self.cell
        self.enterContext(c.begin("lock", "/job")).line()
        c.ok("unlock", "--force", "/job")
        c.ok("acl", "set", "/job", "anyone=write")
        self.mark(1)
        restarted = c.followers()[0]
        self.assertEqual(restarted.stop(), 0)
        c.start()
        self.mark(2)
        for event, count in ("force-unlock", 1), ("set-acl", 1), ("set-quota", 2):
            wanted = entries(c.leader(), event)
            self.assertEqual(len(wanted), count)
            for server in c.servers:
                self.assertEqual([entries(server, event), entries(server, event, "audit-admin.log")], [wanted] * 2)

    def test_a_follower_writes_a_bounded_number_of_entries_for_one_command(self):
        c, count = self.cell, COPIES_MAX + 3
        with contextlib.ExitStack() as stack:
            for holder in [
                stack.enter_context(c.begin("lock", "--shared", "--ttl", "60s", "/job")) for _ in range(count)
            ]:
                holder.line(seconds=60)
            c.ok("unlock", "--force", "/job")
        self.mark(1)
        self.assertEqual(
            sorted(len(entries(server, "force-unlock")) for server in c.servers), [COPIES_MAX, COPIES_MAX, count]
        )


if __name__ == "__main__":
    cell.main()
