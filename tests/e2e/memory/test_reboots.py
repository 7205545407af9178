#!/usr/bin/env python3
"""Memory cells under reboots: of a minority, of a majority, and of all machines."""

import glob
import os
import unittest

from support import cell
from support.memory_cell import MemoryCell, grant, says, token


class Minorities(unittest.TestCase):
    def survive(self, c, groups):
        """Reboots one group after the other, under a writer and a lock holder."""
        with cell.Writer(c, "/load") as writer, \
                c.begin("lock", "--ttl", "30s", "/held", "--", "sh", "-c", "echo in; exec sleep 300") as holder:
            holder.line()
            held, epoch, ids = c.lock("/held")["holders"], c.listing()["epoch"], c.wait_seated()
            for group in groups:
                highest, servers = max(ids.values()), group()
                before, ids = ids, c.reboot(*servers)
                for server in c.servers:
                    if server in servers:
                        self.assertGreater(ids[server.id], highest)
                    else:
                        self.assertEqual(ids[server.id], before[server.id])
                count = len(writer.acknowledged())
                cell.until(lambda: len(writer.acknowledged()) > count, cell.READY_S, "writes go on")
            writer.end()
            self.assertEqual(c.missing("/load", writer.acknowledged()), set())
            self.assertEqual([(h["session"], h["generation"]) for h in c.lock("/held")["holders"]],
                             [(h["session"], h["generation"]) for h in held])
            self.assertIsNone(holder.process.poll())
            self.assertEqual(c.listing()["epoch"], epoch)
        c.wait_agree()

    def test_all_machines_reboot_in_turn_under_load_and_nothing_is_lost(self):
        with MemoryCell(3, tls=True) as c:
            self.survive(c, [lambda s=s: [s] for s in c.servers * cell.sized(1, 5)])

    def test_two_of_five_reboot_at_once_with_the_leader_among_them(self):
        def two():
            leader = c.leading()
            return [leader, next(s for s in c.servers if s is not leader)]
        with MemoryCell(5) as c:
            self.survive(c, [two] * cell.sized(1, 10))

    @cell.full_only
    def test_a_crash_without_a_reboot_keeps_the_members(self):
        with MemoryCell(3) as c:
            c.ok("put", "/kept", "1")
            c.kill_all()
            c.start()
            self.assertEqual(c.wait_seated(), {1: 1, 2: 2, 3: 3})
            self.assertEqual(c.ok("get", "/kept").strip(), "1")


class Majorities(unittest.TestCase):
    def test_a_survivor_holds_the_founding_up_until_it_is_recovered(self):
        with MemoryCell(3) as c:
            one, two, three = c.servers
            c.ok("put", "/kept", "1")
            before = token(c)
            c.wait_agree()
            c.power_off(one, two)
            c.boot(one, two)
            says(one, f"seat 3 ({three.address}): is a member without a leader")
            says(three, "coordd recover --force")
            three.stop()
            says(one, f"seat 3 ({three.address}): nobody listens")
            self.assertEqual(one.said().count(" founded epoch="), 1)

            done = cell.run([cell.COORDD, "recover", "--force", "--no-wait", "--dir", three.directory])
            self.assertEqual(done.returncode, 0, done.stderr)
            c.start()
            self.assertEqual(c.ok("get", "/kept").strip(), "1")
            self.assertGreater(token(c), before)

    def test_a_second_survivor_joins_the_recovered_epoch_by_itself(self):
        with MemoryCell(4) as c:
            one, two, three, four = c.servers
            c.ok("put", "/kept", "1")
            c.wait_agree()
            c.power_off(one, two)
            three.stop()
            done = cell.run([cell.COORDD, "recover", "--force", "--no-wait", "--dir", three.directory])
            self.assertEqual(done.returncode, 0, done.stderr)
            c.boot(one, three)
            says(four, " emptying ")
            says(four, " joined ", 2)
            refused = c.ctl("--deadline", "1s", "get", "/kept")
            self.assertEqual(refused.returncode, 69)
            self.assertIn("until all its seats have joined", refused.stderr)

            # The founder dies half-way. Its learners must not block the next founding.
            c.power_off(three)
            c.start()
            self.assertEqual(c.ctl("get", "/kept").returncode, 1)


class TotalLoss(unittest.TestCase):
    def test_the_cell_is_founded_again_and_fencing_tokens_rise(self):
        with MemoryCell(3) as c:
            c.ok("put", "/lost", "1")
            tokens = [token(c) for _ in range(3)]
            sequencer = grant(c)
            c.options = ("--wait", "2s")
            c.reboot(*c.servers)
            self.assertGreater(c.listing()["epoch_wait_ms"], 0)
            self.assertGreater(token(c), max(tokens))
            self.assertEqual(c.ctl("get", "/lost").returncode, 1)
            self.assertIn("earlier epoch", c.ctl("check", sequencer).stderr)
            for words in ('from="no backup"', 'lost="all earlier nodes', "not_promised="):
                self.assertIn(words, c.server(1).said())

    def test_the_seat_with_the_newest_intact_backup_founds_the_cell(self):
        with MemoryCell(3, tls=cell.FULL) as c:
            folders = {seat: os.path.join(c.top, f"backups-{seat}") for seat in (2, 3)}

            def back_up(seat, value, second):
                os.makedirs(folders[seat], exist_ok=True)
                path = f"{folders[seat]}/test-{c.cell_id}-m{seat}-20200101T00000{second}Z.backup"
                c.ok("put", "/saved", value)
                c.ok("backup", path)
                return path
            back_up(2, "old", 1)
            back_up(3, "newest", 2)
            with open(back_up(3, "damaged", 3), "r+b") as file:
                file.truncate(100)
            before = token(c)
            c.own_options = {seat: ("--backup-dir", folder, "--backup-every", "1s")
                             for seat, folder in folders.items()}
            c.reboot(*c.servers)
            self.assertEqual(c.ok("get", "/saved").strip(), "newest")
            self.assertGreater(token(c), before)
            self.assertRegex(c.server(3).said(), r"error backup file=\S+000003Z.backup")
            self.assertRegex(c.server(3).said(), r"founded epoch=\d+ from=\S+000002Z.backup")

            # Scheduled backups of a later epoch and of a later id are found too.
            c.reboot(c.server(2))
            c.ok("put", "/saved", "scheduled")
            revision = c.json("status")["revision"]
            cell.until(lambda: any(int(line.split("revision=")[1].split()[0]) >= revision
                                   for line in c.server(2).said().splitlines() if " info backup " in line),
                       cell.READY_S, "seat 2 has saved the write")
            self.assertEqual(glob.glob(f"{folders[2]}/*-m4-*"), [])
            c.reboot(*c.servers)
            self.assertEqual(c.ok("get", "/saved").strip(), "scheduled")

    def test_in_a_shared_folder_the_clock_of_a_seat_does_not_choose_the_backup(self):
        with MemoryCell(1) as c:
            folder = os.path.join(c.top, "shared")
            os.mkdir(folder)
            for value, seat, second in (("old", 1, 30), ("newest", 2, 20)):
                c.ok("put", "/saved", value)
                c.ok("backup", f"{folder}/test-{c.cell_id}-m{seat}-20200101T0000{second}Z.backup")
            c.own_options = {1: ("--backup-dir", folder)}
            c.reboot(*c.servers)
            self.assertEqual(c.ok("get", "/saved").strip(), "newest")


if __name__ == "__main__":
    cell.main()
