#!/usr/bin/env python3
"""Servers that reach each other serve one epoch, whatever an operator restores, recovers or copies."""

import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import unittest
import urllib.request

from support import cell, manual
from support.memory_cell import DiskCell, MemoryCell, says, token

RECOVER = ("recover", "--force")
NO_ORIGINAL = "is a copy, and no original answers"


def finds(c, words):
    cell.until(lambda: words in c.ctl("doctor").stdout, cell.READY_S, f"doctor says '{words}'")


class Case(unittest.TestCase):
    def seats(self, count=3, **more):
        c = self.enterContext(DiskCell(count, **more))
        c.configure(founding="never")
        c.ok("put", "/kept", "1")
        c.wait_agree()
        return c

    def ended(self, done, status=0, words=""):
        self.assertEqual(done.returncode, status, done.stderr)
        self.assertIn(words, done.stderr)


class Seats(Case):
    def test_a_restore_on_every_seat_makes_one_cell(self):
        c = self.seats()
        c.ok("backup", f"{c.top}/backup")
        c.power_off(*c.servers)
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for done in pool.map(lambda s: c.begin_epoch(s, "restore", "--first", "--wait", "2s", f"{c.top}/backup"), c.servers):
                self.ended(done)
        c.start()
        self.assertEqual(sum(os.path.exists(f"{s.directory}/before-recovery.1/log.db") for s in c.servers), 2)
        self.assertEqual(c.ok("get", "/kept"), "1\n")

    def test_a_healthy_cell_outlives_a_mistaken_recovery_and_stale_settings(self):
        c = self.seats(tls=True)
        epoch, server = c.json("status")["epoch"], c.server(3)
        self.ended(c.begin_epoch(server, *RECOVER), 14, "has a leader")
        server.stop()
        c.ok("put", "/kept", "2")
        self.ended(c.begin_epoch(server, *RECOVER), 25, "has a leader")
        self.ended(c.begin_epoch(server, *RECOVER, "--no-wait", "--old-stopped"))
        c.start()
        c.power_off(server)
        server.start(*c.arguments(3), "--members", f"3={server.address}", "--founding", "empty")
        says(server, "which is not among --members")
        finds(c, "the settings of seat 3 differ")
        self.assertEqual((c.json("status")["epoch"], c.ok("get", "/kept")), (epoch, "2\n"))

    def test_a_running_seat_is_recovered_and_a_spare_ends_the_old_majority(self):
        c = self.seats(5)
        first, second, *old = c.servers
        for server in old:
            server.kill()
        c.power_off(second)
        self.ended(c.begin_epoch(first, *RECOVER, "--wait", "2s"))
        c.boot(second)
        says(second, " joined ", 2)
        c.ok("--deadline", "60s", "put", "/kept", "2")
        finds(c, "depends on one disk")
        cell.until(lambda: any(f.read_bytes()[0] == 3 for f in pathlib.Path(second.directory).glob("epoch-*")),
                   cell.READY_S, "the spare knows that its epoch has served")
        first.kill()
        c.boot(*old)
        self.assertEqual([(s.wait(), s.has_started()) for s in old], [(cell.REMOVED, False)] * 3)
        c.power_off(*old)
        c.boot(first, *old[:2])
        finds(c, "only 3 of 5 seats vote")

    def test_an_empty_seat_takes_up_a_replacement_and_a_moved_one_keeps_its_vote(self):
        c = self.seats()
        server = c.server(3)
        c.power_off(server)
        c.ok("member", "replace", "3", "--force", "--no-wait")
        c.boot(server)
        self.assertEqual(c.wait_seated(), {1: 1, 2: 2, 3: 4})
        server.stop()
        server.address = f"127.0.0.1:{cell.free_ports(1)}"
        c.ok("member", "move", "4", server.address)
        c.configure()
        server.start(*c.arguments(3), "--listen", server.address)
        server.wait_started()
        self.assertEqual(c.wait_seated()[3], 4)


class Copies(Case):
    def waits_on_copies(self, c):
        if pathlib.Path(c.server(1).directory + ".copy", "positions").read_bytes()[:8] == bytes(8):
            self.skipTest("this file system keeps no birth times")
        counts = [server.said().count(NO_ORIGINAL) for server in c.servers]
        c.return_to_copies()
        for server, count in zip(c.servers, counts):
            says(server, NO_ORIGINAL, count + 1)
            self.assertFalse(server.has_started())

    def test_clones_do_not_dial(self):
        with contextlib.closing(self.seats().start_clones()) as clones:
            for clone in clones.servers:
                says(clone, "it is a clone")
                self.assertFalse(clone.has_started())

    def test_copies_of_running_or_stopped_servers_wait_for_a_recovery(self):
        for is_cold in False, True:
            with self.subTest(is_cold=is_cold):
                c = self.seats()
                for server in c.servers if is_cold else ():
                    server.stop()
                c.copy_all()
                c.start()
                before = token(c)
                self.waits_on_copies(c)
                self.ended(c.begin_epoch(c.server(1), *RECOVER, "--no-wait"))
                self.assertEqual([s.wait() for s in c.servers[1:]], [cell.REMOVED] * 2)
                self.assertGreater(token(c), before)

    def test_moving_all_disks_takes_one_step_and_keeps_the_sessions(self):
        c = self.seats()
        holder = self.enterContext(c.begin("lock", "--ttl", "60s", "/held", "--", "sh", "-c", "echo $COORD_LOCK_SEQUENCER; exec sleep 300"))
        sequencer = holder.line().strip()
        for server in c.servers:
            server.stop()
        c.copy_all()
        self.waits_on_copies(c)
        self.assertIn("file `positions` and restart it", c.server(2).said())
        cell.run([cell.COORDD, "check", "--dir", c.server(1).directory, *c.arguments(1)], check=True)  # it needs no step
        os.unlink(c.server(2).directory + "/positions")
        c.server(2).stop()
        c.start()
        c.ok("check", sequencer)

    def test_the_copy_of_an_only_member_waits_too(self):
        c = self.enterContext(cell.Cell(1))
        server = c.servers[0]
        server.stop()
        if pathlib.Path(server.directory, "positions").read_bytes()[:8] == bytes(8):
            self.skipTest("this file system keeps no birth times")
        server.directory = shutil.copytree(server.directory, server.directory + ".copy")
        server.start()
        says(server, NO_ORIGINAL)
        self.assertFalse(server.has_started())
        way_on = f'{NO_ORIGINAL}; see "Copies of all directories" in the manual'
        cell.until(lambda: way_on in c.ctl("--deadline", "1s", "ready").stderr, cell.READY_S, "a client names the way on")


class Secured(Case):
    def test_without_a_certificate_a_new_epoch_is_refused_beside_a_server_that_requires_one(self):
        for kind in DiskCell, MemoryCell:
            with self.subTest(kind=kind.__name__), kind(3, tls=True) as old:
                old.ok("backup", f"{old.top}/backup")
                survivor, new = old.server(3), f"{old.top}/new"
                survivor.stop()
                restore = "restore", "--first", "--no-wait", "--dir", new, "--address", f"127.0.0.1:{cell.free_ports(1)}", f"{old.top}/backup"
                for words in restore, (*RECOVER, "--dir", survivor.directory):
                    self.ended(cell.run([cell.COORDD, *words]), 25, "tells only a member")
                self.assertFalse(os.path.exists(new) or os.path.exists(survivor.directory + "/before-recovery.1"))
                self.ended(cell.run([cell.COORDD, *restore, "--old-stopped"]))


class Disasters(manual.Page):
    PAGE = "operate/backup.md"

    def test_the_commands_for_seats(self):
        c = self.scene(DiskCell(3))
        c.configure(founding="never")
        c.ok("backup", str(self.folder / "prod.backup"))
        self.names["/etc/coord/coordd.conf"] = f"{c.top}/seats.conf --seat 1 --no-wait"
        c.power_off(*c.servers[1:])
        c.boot(*c.servers[1:])
        self.follow("Recover a seat")
        c.wait_seated()
        c.empty_all()
        self.follow("Restore a seat")
        c.wait_seated()


class FromInit(Case):
    def restored_beside(self, old):
        """A server at an address that the old ones do not know."""
        cell.until(lambda: old.json("status")["level"] > 1, cell.READY_S, "the members are in the log")
        old.ok("backup", f"{old.top}/backup")
        new = self.enterContext(contextlib.closing(cell.Cell(1)))
        server, port = new.servers[0], cell.free_ports(1)
        restore = [cell.COORDD, "restore", "--first", "--wait", "2s", "--dir", server.directory,
                   "--address", server.address, f"{old.top}/backup"]
        self.ended(cell.run(restore), 25, "has a leader")
        self.ended(cell.run([*restore, "--old-stopped"]))
        server.start("--metrics-listen", f"127.0.0.1:{port}")
        says(server, "gives way to epoch 1")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/metrics") as page:
            self.assertRegex(page.read().decode(), r"coord_epoch_conflicts\S* [1-3]")
        self.assertFalse(server.has_started())
        return new

    def test_a_new_epoch_gives_way_until_it_has_served(self):
        old = self.enterContext(cell.Cell(3))
        new = self.restored_beside(old)
        finds(old, "epoch 1 prevails")
        for server in old.servers[:2]:
            server.kill()
        says(old.servers[2], "epoch 1 gives way")
        new.servers[0].wait_started()
        old.start()
        old.ok("put", "/kept", "1")
        old.kill_all()
        new.ok("--deadline", "60s", "put", "/kept", "2")
        new.kill_all()
        new.servers[0].start()
        for server in old.servers:
            server.start()
        self.assertEqual([s.wait() for s in old.servers], [cell.REMOVED] * 3)


if __name__ == "__main__":
    cell.main()
