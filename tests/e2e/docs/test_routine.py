#!/usr/bin/env python3
"""Plays docs/operate/routine.md, and checks that each job has its effect on the servers."""

import filecmp

from support import cell, hosts


class Routine(hosts.Hosts):
    PAGE = "operate/routine.md"

    def pids(self):
        return {(self.folder / host / "pid").read_text() for host in "abcde"}

    def assert_installed(self, machines):
        for seat, host in enumerate(machines, 1):
            for file in (self.folder / f"prod/member-{seat}").iterdir():
                self.assertTrue(filecmp.cmp(file, self.folder / host / "etc" / file.name, shallow=False), file)
            self.assertEqual(list((self.folder / host).glob("member-*")), [])

    def test_a_cell_grows_changes_and_shrinks(self):
        self.set_up()
        self.follow("Roll out the files")
        self.follow("Grow a cell")
        first = (self.folder / "a/etc/cert.pem").read_text()
        self.follow("Renew the certificates")
        self.follow("Change a setting")
        self.assert_installed("abcde")
        self.assertNotEqual((self.folder / "a/etc/cert.pem").read_text(), first)
        self.assertIn("backup_keep = 48", (self.folder / "e/etc/coordd.conf").read_text())
        before = self.pids()
        self.follow("Restart the servers")
        self.assertEqual(before & self.pids(), set())
        self.follow("Shrink a cell")
        self.assert_installed("abc")

    def test_a_cell_is_upgraded_and_gets_a_new_disk_and_a_new_machine(self):
        self.set_up("abcde")
        before = self.pids()
        self.follow("Upgrade")
        self.assertEqual(before & self.pids(), set())
        self.follow("Roll out the files")
        self.follow("Replace a lost disk")
        self.follow("Replace a machine")
        self.sh("coordctl member ls", "6 voter c:7400 ...seat 3...", "7 voter f:7400 ...seat 5...")


class Ready(hosts.Hosts):
    PAGE = "operate/routine.md"

    def test_it_names_what_is_missing(self):
        self.set_up()
        self.sh("coordctl ready --deadline 1m --json", '"voters_count": 3,', '"failures_tolerated": 1')
        self.sh("coordctl ready --deadline 1s --voters 5", "...not ready...", "(exit 1)")
        self.kill("c")
        self.sh("coordctl ready --deadline 2s", "...not ready:...c:7400...", "(exit 1)")
        self.kill("a")
        self.kill("b")
        self.sh("coordctl ready --deadline 1s", "(exit 69)")


if __name__ == "__main__":
    cell.main()
