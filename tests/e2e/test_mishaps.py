#!/usr/bin/env python3
"""Operating accidents of the kinds that users of etcd and Consul have reported."""

import pathlib
import unittest

import cell


class Spares(unittest.TestCase):
    def test_changes_of_leader_do_not_postpone_an_automatic_replacement(self):
        with cell.Cell(3) as own:
            lost = own.followers()[0]
            spare = own.add()
            lost.kill()
            cell.until(lambda: own.listed()[lost.id]["silent_ms"] > 4000, 20, "it is missed")
            own.ok("step-down")
            own.ok("member", "auto", "--after", "4s")

            def replaced():
                members = own.listed()
                self.assertNotIn(members[lost.id]["silent_ms"], range(3000, 4000))
                return members[spare.id]["role"] == "voter"
            cell.until(replaced, 20, "the spare votes")


class Backups(unittest.TestCase):
    def test_files_from_a_clock_that_was_ahead_do_not_displace_new_backups(self):
        with cell.Cell(1) as own:
            server, folder = own.servers[0], pathlib.Path(own.top)
            for day in 1, 2:
                (folder / f"test-{cell.CELL_ID}-m1-2200010{day}T000000Z.backup").touch()
            server.stop()
            server.start("--backup-dir", folder, "--backup-every", "1s", "--backup-keep", "2")
            cell.until(lambda: not list(folder.glob("*-m1-2200*")), 10, "both are replaced")
            server.stop()
            self.assertEqual(len(list(folder.glob("*.backup"))), 2)


if __name__ == "__main__":
    cell.main()
