#!/usr/bin/env python3
"""Seats on disk form a cell, replace a lost volume and grow, and delete no data."""

import os
import socket
import unittest

from support import cell
from support.memory_cell import DiskCell, grant, says, token


class Healing(unittest.TestCase):
    def test_with_one_certificate_a_cell_heals_and_grows_under_a_held_lock(self):
        with DiskCell(3, tls=True) as c, \
                c.begin("lock", "--ttl", "60s", "/held", "--", "sh", "-c",
                        "echo $COORD_LOCK_SEQUENCER; exec sleep 300") as holder:
            sequencer = holder.line().strip()
            c.kill_all()
            c.start()
            self.assertEqual(c.reboot(c.server(2)), {1: 1, 2: 4, 3: 3})

            four, five = c.machine(), c.machine()
            four.id, five.id = 4, 5
            c.servers += [four, five]
            c.configure()
            c.boot(four)
            says(four, " joined ")
            self.assertEqual(len(c.voters()), 3)
            c.start()
            c.ok("check", sequencer)

            self.assertIn("would be promoted again", c.ctl("member", "demote", "5", "6").stderr)
            c.ok("member", "remove", "5", "6")
            self.assertEqual([four.wait(), five.wait()], [cell.REMOVED] * 2)

    def test_a_wrong_volume_costs_a_replacement_and_the_old_one_is_kept(self):
        with DiskCell(3) as c:
            server = c.server(3)
            server.stop()
            right, server.directory = server.directory, server.directory + "-wrong"
            os.makedirs(f"{server.directory}/lost+found")
            c.start()
            server.stop()
            server.directory = right
            c.boot(server)
            self.assertEqual(server.wait(), cell.REMOVED)

            os.unlink(f"{right}/log.db")
            c.boot(server)
            self.assertNotEqual(server.wait(), 0)
            self.assertTrue(os.path.exists(f"{right}/state.db"))
            self.assertEqual(server.said().count(" joined "), 2)
            server.process = None

    def test_a_lost_majority_waits_for_a_recovery_and_the_other_survivor_exits(self):
        with DiskCell(5, tls=True) as c:
            c.ok("put", "/kept", "1")
            c.wait_agree()
            *lost, other, survivor = c.servers
            c.power_off(*lost)
            c.boot(*lost)
            says(lost[0], "coordd recover --force")
            survivor.stop()
            done = c.begin_epoch(survivor, "recover", "--force", "--no-wait")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("Next: start this server as before", done.stdout)
            c.boot(survivor)
            self.assertEqual(other.wait(), cell.REMOVED)
            self.assertTrue(os.path.exists(f"{other.directory}/log.db"))
            c.reboot(other)
            self.assertEqual(c.ok("get", "/kept").strip(), "1")

    def test_a_majority_of_old_volumes_does_not_serve_beside_a_later_epoch(self):
        with DiskCell(3) as c:
            c.wait_agree()
            c.kill_all()
            survivor, *old = c.servers
            done = c.begin_epoch(survivor, "recover", "--force", "--no-wait")
            self.assertEqual(done.returncode, 0, done.stderr)
            c.boot(survivor)
            survivor.wait_started()
            for server in old:  # with names to look up, and with other settings than the survivor's
                server.start("--cell", c.cell_id, "--name", c.name, "--seat", str(server.id), "--founding", "never",
                             "--listen", server.address, "--members", c.members.replace("127.0.0.1", "localhost"))
            self.assertEqual([(server.wait(), server.has_started()) for server in old], [(cell.REMOVED, False)] * 2)

    def test_a_cell_from_init_takes_up_seats_in_a_rolling_update(self):
        c = DiskCell(3)
        self.addCleanup(c.close)
        for server in c.servers:
            server.init(c.cell_id, c.members, c.name)
            server.start()
        c.wait_ready()
        c.ok("put", "/kept", "1")
        c.configure(founding="never")
        for server in c.servers:
            server.stop()
            server.start(*c.arguments(server.id), "--name", "other")
            self.assertEqual(server.wait(), 15)
            c.start()
        self.assertEqual(c.reboot(c.server(1)), {1: 4, 2: 2, 3: 3})
        c.server(3).stop()
        c.power_off(*c.servers[:2])
        done = cell.run([cell.COORDD, "recover", "--force", "--no-wait", "--dir", c.server(3).directory])
        self.assertEqual(done.returncode, 0, done.stderr)
        c.start()  # its id has become its seat
        self.assertEqual(c.ok("get", "/kept").strip(), "1")


class Addresses(unittest.TestCase):
    def test_an_empty_machine_elsewhere_does_not_take_a_seat_during_a_reboot(self):
        with DiskCell(3, tls=True) as c:
            member, retired, misled = c.server(3), c.machine(), c.machine()
            self.addCleanup(retired.kill)
            self.addCleanup(misled.kill)
            member.stop()
            retired.start(*c.arguments(3), "--members", c.members.replace(member.address, retired.address))
            misled.start(*c.arguments(3), "--listen", misled.address)
            for intruder in retired, misled:
                says(intruder, f"gives seat 3 to {member.address}")
            c.boot(member)
            self.assertEqual(c.wait_seated(), {1: 1, 2: 2, 3: 3})

    def test_the_address_may_be_spelled_differently_and_may_change(self):
        with DiskCell(3) as c:
            server = c.server(3)
            c.own_options[3] = ("--members", c.members.replace("127.0.0.1", "localhost"))
            self.assertEqual(c.reboot(server)[3], 4)
            c.power_off(server)
            old, server.address = server.address, f"127.0.0.1:{cell.free_ports(1)}"
            c.own_options[3] = ("--members", c.members.replace(old, server.address))
            c.boot(server)
            says(server, f"gives seat 3 to {old}")
            c.configure()
            self.assertEqual(c.wait_seated()[3], 5)


class Founding(unittest.TestCase):
    def test_a_second_founding_waits_and_repeats_no_token(self):
        with DiskCell(3) as c:
            sequencer, before = grant(c), token(c)
            c.options = ("--wait", "2s")
            c.reboot(*c.servers)
            self.assertIn("wait_ms=2000", "".join(s.said() for s in c.servers))
            self.assertGreater(token(c), before)
            self.assertIn("earlier epoch", c.ctl("check", sequencer).stderr)

    def test_with_never_the_seats_wait_for_the_restore_that_they_name(self):
        with DiskCell(3, tls=True) as c:
            c.ok("put", "/saved", "1")
            c.ok("backup", f"{c.top}/saved")
            c.configure(founding="never")
            c.power_off(*c.servers)
            c.boot(*c.servers)
            says(c.server(2), "`coordd restore")
            words = c.server(2).said().split("`coordd restore")[1].split("FILE`")[0].split()
            done = cell.run([cell.COORDD, "restore", "--no-wait", *words, f"{c.top}/saved"])
            self.assertEqual(done.returncode, 0, done.stderr)
            c.wait_seated()
            self.assertEqual(c.ok("get", "/saved").strip(), "1")

    def test_an_operator_founds_the_cell_once_and_leaves_nothing_armed(self):
        c = DiskCell(3, options=(), tls=True)
        self.addCleanup(c.close)
        c.configure(founding="never")
        c.boot(*c.servers[:2])
        cell.until(lambda: "seat 3" in c.ctl("--deadline", "1s", "found").stderr, cell.READY_S, "the missing seat is named")
        c.boot(c.server(3))
        c.ok("cert", "user", str(c.certs.dir), "bob")
        denied = cell.run([cell.COORDCTL, "found"], env={**c.environment(), "COORD_TLS": str(c.certs.dir / "bob")})
        self.assertIn("only an operator", denied.stderr)
        says(c.server(3), "`coordctl found`")
        cell.until(lambda: "fix: for a new cell, run 'coordctl found'" in c.ctl("doctor").stdout, cell.READY_S, "doctor advises it")
        cell.until(lambda: "run 'coordctl found'" in c.ctl("status").stderr, cell.READY_S, "so does status")
        self.assertEqual(c.json("--endpoints", c.server(2).address, "--deadline", "60s", "found", "--no-wait"), {"founded": True})
        c.ok("put", "/kept", "1")
        self.assertEqual(c.json("found"), {"founded": False})
        c.wait_seated()
        c.power_off(*c.servers[:2])
        c.boot(*c.servers[:2])
        self.assertEqual(c.json("--endpoints", c.server(1).address, "found"), {"founded": False})
        before = c.server(3).said().count("`coordctl found`")
        c.power_off(c.server(3))
        c.boot(c.server(3))
        says(c.server(3), "`coordctl found`", before + 1)
        c.ok("--deadline", "60s", "found")
        self.assertIn("wait_ms=60000", "".join(s.said() for s in c.servers))

    def test_a_waiting_seat_follows_its_file(self):
        c = DiskCell(1)
        self.addCleanup(c.close)
        c.configure(founding="backup")
        c.boot(*c.servers)
        says(c.server(1), "none has a backup")
        c.configure(founding="emtpy")
        says(c.server(1), "the earlier settings stay")
        c.configure(founding="empty")
        c.wait_seated()

    def test_the_seat_comes_from_the_host_name(self):
        """The server names its seat when it refuses a directory, and so looks no name up."""
        host = socket.gethostname().split(".")[0]
        with DiskCell(1) as c:
            c.server(1).stop()
            for members, words in ((f"1={host}x:1,2={host.upper()}.invalid:1", "not to seat 2"),
                                   (f"1={host}:1,2={host}.invalid:1", "several seats have"),
                                   (f"1=x{host}.{host}.invalid:1", "no seat has")):
                done = cell.run([cell.COORDD, "serve", "--dir", c.server(1).directory,
                                 "--cell", c.cell_id, "--members", members])
                self.assertIn(words, done.stderr)


if __name__ == "__main__":
    cell.main()
