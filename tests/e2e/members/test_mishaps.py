#!/usr/bin/env python3
"""Operating accidents of the kinds that users of etcd and Consul have reported."""

import itertools
import pathlib
import unittest

from support import cell


class Status(unittest.TestCase):
    def assert_warns(self, own, text):
        cell.until(lambda: f"warning: {text}" in own.ctl("status").stdout, 10, text)

    def cut_off(self, own):
        """The status if it names a cut-off member. Keeps member 1 from leading."""
        text = own.ctl("status").stdout
        if "leader    1\n" in text:
            own.ctl("--deadline", "2s", "step-down")
        return "has not answered the leader" in text and text

    def test_a_server_that_still_runs_after_a_restore_is_named(self):
        with cell.Cell(1) as own:
            old, file = own.servers[0], f"{own.top}/backup"
            own.ok("backup", file)
            spare, new = own.add(), own.machine()  # both get the id 2
            own.retired.append(new)
            done = cell.run([cell.COORDD, "restore", "--dir", new.directory, "--address",
                             new.address, "--first", "--no-wait", "--old-stopped", file])
            self.assertEqual(done.returncode, 0, done.stderr)
            next(pathlib.Path(new.directory).glob("epoch-*")).unlink()  # it forgets the old addresses
            new.start()
            new.wait_started()
            for order in (new, old, spare), (spare, old, new):
                own.endpoints = ",".join(s.address for s in order)
                self.assert_warns(own, f"{old.address} still runs in an earlier epoch")
                self.assertEqual([m["pid"] for m in own.json("status")["members"]], [new.pid])
            own.kill_all()
            self.assertEqual(own.json("status")["warnings"], [])

    def test_swapped_addresses_are_named_and_a_cut_off_voter_is_not_counted(self):
        with cell.Cell(3) as own:
            _, second, third = own.servers
            own.wait_agree()
            own.kill_all()
            second.start("--listen", third.address)
            own.servers[0].start()
            own.leader()
            third.start("--listen", second.address)
            self.assert_warns(own, f"member 3 answers at {second.address}, the address of member 2")
            # Members 2 and 3 both reach member 1, but not each other.
            self.assertIn("only 2 of 3 members are available",
                          cell.until(lambda: self.cut_off(own), 20, "a voter is cut off"))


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
            values = itertools.count()

            def are_replaced():
                own.ok("put", "/changing", str(next(values)))
                return not list(folder.glob("*-m1-2200*"))
            cell.until(are_replaced, 10, "both are replaced")
            server.stop()
            self.assertEqual(len(list(folder.glob("*.backup"))), 2)


if __name__ == "__main__":
    cell.main()
