#!/usr/bin/env python3
"""Administration from scripts, at awkward moments, and with common mistakes."""

import os
import re
import unittest

from support import cell


def coordd(*words):
    return cell.run([cell.COORDD, *words])


class AdminUsage(unittest.TestCase):
    def assert_fails(self, done, code, text):
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(text, done.stderr)

    def test_a_machine_can_be_replaced_right_after_it_falls_silent(self):
        own = self.enterContext(cell.Cell(3, options=("--lease-ms", "800")))
        leader, lost = own.leader(), own.followers()[0]
        replace = ("--endpoints", leader.address, "member", "replace", str(lost.id), "-o", "raw")
        cell.until(lambda: own.listed()[lost.id]["ready"], 10, "it is ready")
        self.assert_fails(own.ctl(*replace), 1, "is alive")
        lost.pause()  # as after a power cut, its connections stay open
        self.assertRegex(own.ok(*replace), r"^coord1\.4\.\S+\n$")
        lost.kill()
        self.assertIn(f"pending   member 4: replaces {lost.id}", own.ok("status"))
        leader.kill()
        self.assert_fails(own.ctl("--deadline", "300ms", "member", "replace", str(leader.id)), 69,
                          "coordd recover")

    def test_a_moved_leader_hands_over_and_warns(self):
        own = self.enterContext(cell.Cell(3))
        moved, through = own.leader(), ("--endpoints", own.followers()[0].address)
        own.ok(*through, "member", "move", str(moved.id), own.machine().address)
        own.ok(*through, "put", "/a", "1")
        cell.until(lambda: "this member was moved" in moved.said(), 10, "it warns")

    def test_a_moved_member_that_is_elected_before_its_restart_hands_over(self):
        own = self.enterContext(cell.Cell(3))
        moved, through = own.followers()[0], ("--endpoints", own.leader().address)
        own.ok(*through, "member", "move", str(moved.id), own.machine().address)
        cell.until(lambda: "this member was moved" in moved.said(), 10, "it warns")
        own.ok(*through, "member", "set", str(moved.id), "--priority", "2")
        cell.until(lambda: "hands leadership over" in moved.said(), 20, "it leads and hands over")
        own.ok(*through, "put", "/a", "1")

    def test_a_member_command_that_times_out_names_refused_connections(self):
        own = self.enterContext(cell.Cell(3, options=cell.STEADY))
        for server in (own.leader(), own.followers()[0]):
            server.kill()
        self.assert_fails(own.ctl("--deadline", "1s", "member", "add"), 69, "connection refused")

    def test_add_returns_without_waiting_for_the_new_machine(self):
        own = self.enterContext(cell.Cell(1))
        token = own.ok("member", "add").split()[-1]
        self.assert_fails(coordd("join", "--dir", own.machine().directory, "--address", "HOST:PORT",
                                 token), 2, "replace HOST:PORT with this machine's address")
        own.join(token)
        own.ok("member", "promote", "2", "--even")
        self.assertEqual(own.voters(), [1, 2])
        self.assertNotRegex(own.server(2).said(), "(?i)warn.*snapshot")

    def test_a_hold_at_the_highest_level_is_explained_and_can_be_released(self):
        own = self.enterContext(cell.Cell(1))
        self.assertIn("no member supports a higher one", own.ok("level", "hold"))
        self.assertEqual(own.ok("level", "raise").strip(), f"level {cell.LEVEL}")

    def test_verify_several_files_and_back_up_too_soon_after_a_recovery(self):
        own = self.enterContext(cell.Cell(1))
        server, file = own.servers[0], os.path.join(own.top, "backup")
        own.ok("backup", file)
        server.kill()
        done = coordd("verify", file, file + ".missing", server.directory)
        self.assert_fails(done, 11, ".missing")
        self.assertEqual([line.split(": ")[0] for line in done.stdout.splitlines()],
                         [file, server.directory])
        self.assertEqual(coordd("recover", "--force", "--dir", server.directory).returncode, 0)
        server.start()
        cell.until(lambda: "waiting   " in own.ctl("status").stdout, 20, "the cell waits")
        done = own.ctl("--deadline", "1s", "backup", file)
        self.assert_fails(done, 69, "waits for the leases")
        self.assertIn("--stale", done.stderr)
        own.ok("backup", "--stale", file)

    def test_a_wrong_command_is_named(self):
        self.assert_fails(coordd("backup", "file"), 2, "'backup'; it is a command of coordctl")
        self.assert_fails(coordd("restor", "--first"), 2, "unknown command 'restor'")
        self.assert_fails(cell.run([cell.COORDCTL, "restore"]), 2, "'coordd restore'")
        self.assert_fails(cell.run([cell.COORDCTL, "member", "rm", "3"]), 2, "subcommand 'rm'")

    def test_the_overview_is_short_and_names_every_command_and_option(self):
        short, full = coordd("--help").stdout, coordd("help").stdout
        self.assertLess(short.count("\n"), 30)
        for pattern in r"--[a-z-]+", r"(?m)^ {0,2}coordd ([a-z-]+)":
            self.assertEqual(set(re.findall(pattern, short)), set(re.findall(pattern, full)))
        self.assertIn("the leader's lease", full)

    def test_help_describes_one_command(self):
        for words in (("restore", "--help"), ("help", "restore")):
            self.assertRegex(coordd(*words).stdout, "(?s)^usage: coordd restore .*--no-wait")
            self.assertNotIn("--lease-ms", coordd(*words).stdout)


if __name__ == "__main__":
    cell.main()
