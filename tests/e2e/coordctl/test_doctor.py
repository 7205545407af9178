#!/usr/bin/env python3
"""coordctl doctor names each planted fault, and is silent on a healthy cell."""

import contextlib
import json
import os
import pathlib
import re
import resource
import shlex
import shutil
import signal
import socket
import threading
import unittest
from unittest import mock

from support import cell, metrics, secure, small_disk

# The test's own machine may really have these.
OF_THIS_MACHINE = {"disk-space", "disk-latency"}
DEV = ("--dev",)  # such a server needs no backups
NO_SMALL_DISKS = small_disk.be_apart()


@contextlib.contextmanager
def starved(server):
    """It runs for 10 ms in each 200, as under a CPU quota."""
    over = threading.Event()

    def throttle():
        while not over.wait(0.01):
            os.kill(server.pid, signal.SIGSTOP)
            over.wait(0.19)
            os.kill(server.pid, signal.SIGCONT)
    thread = threading.Thread(target=throttle)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()


class Doctor(unittest.TestCase):
    def prepare(self, members=1):
        self.cell = self.enterContext(contextlib.closing(cell.Cell(members, options=DEV)))
        self.cell.init()
        return self.cell.servers

    def examine(self, *options):
        done = self.cell.ctl("doctor", *options, "--json")
        return done.returncode, json.loads(done.stdout)["findings"]

    def finds(self, check, member, *options, code=1, also=()):
        """Waits until doctor reports this, and nothing else."""
        def look():
            self.last = self.examine(*options)
            found = [f for f in self.last[1] if f["check"] == check
                     or f["check"] not in OF_THIS_MACHINE | set(also)]
            return self.last[0] == code and [(f["check"], f["member"]) for f in found] == [(check, member)] and found[0]
        try:
            return cell.until(look, 20, f"doctor finds {check}")
        except AssertionError as error:
            raise AssertionError(f"{error}; it says {self.last}") from None

    def is_healthy(self):
        cell.until(lambda: {f["check"] for f in self.examine()[1]} <= OF_THIS_MACHINE, 20, "no finding")

    def test_a_cell_on_disk_without_scheduled_backups_gets_a_remark(self):
        server, = self.prepare()
        server.start()
        self.assertIn("the setting backup_dir", self.finds("backup", 0, "--strict")["remedy"])
        self.assertEqual([f["remark"] for f in self.examine()[1] if f["check"] == "backup"], [True])
        server.stop()
        server.start("--backup-dir", self.cell.top + "/backups")
        self.is_healthy()

    def test_zone_quota_dead_member_lost_majority_and_no_server(self):
        servers = self.prepare(3)
        self.cell.start()
        self.is_healthy()

        self.cell.ok("put", "--parents", "/it's full/a", "x" * 95)
        self.cell.ok("quota", "set", "/it's full", "bytes=100")
        remedy = self.finds("quota", 0)["remedy"]
        self.cell.ok(*shlex.split(remedy.split("coordctl ")[1]))
        self.is_healthy()

        for member in "12":
            self.cell.ok("member", "set", member, "--zone", "attic")
        self.assertIn("2 of 3 voters are in zone attic", self.finds("zone", 0)["cause"])
        self.cell.ok("member", "set", "2", "--zone", "cellar")

        servers[2].kill()
        self.assertRegex(self.finds("member", 3, also=["majority"])["remedy"],
                         "systemctl restart coordd.*coordctl member replace 3")
        cell.until(lambda: re.search(r"critical: majority: .*\n    fix: .*\nwarning: member: member 3 at ",
                                     self.cell.ctl("doctor").stdout), 20, "the text has both findings")
        servers[1].kill()
        self.finds("leader", 0, code=70, also=["member"])
        servers[0].kill()
        self.assertIn("refused", self.finds("reach", 0, "--deadline", "1s", code=69)["cause"])

    def test_a_wrong_clock(self):
        servers = self.prepare(3)
        with mock.patch.dict(os.environ, COORD_FAILING_CLOCK="-90",
                             LD_PRELOAD=os.path.join(cell.HELPERS, "failing-clock.so")):
            servers[1].start(*DEV)
        self.cell.start()
        self.assertRegex(self.finds("clock", 2)["cause"], r"is (89|90) s behind")

    def test_a_slow_disk(self):
        server, = self.prepare()
        fault = pathlib.Path(self.cell.top, "fault")
        with mock.patch.dict(os.environ, COORD_FAILING_DISK=str(fault),
                             LD_PRELOAD=os.path.join(cell.HELPERS, "failing-disk.so")):
            server.start(*DEV, *cell.STEADY)
        self.cell.wait_ready()
        fault.write_text("slow")
        self.cell.ok(input="put /slow 1\n" * 8)
        self.assertRegex(self.finds("disk-latency", 1)["cause"], r"takes \d{3,} ms")

    def test_a_starved_leader_is_named_with_a_command_that_mends_it(self):
        self.cell = self.enterContext(metrics.Plain(3, options=DEV + cell.STEADY))
        leader = self.cell.leader()
        with starved(leader):
            found = self.finds("cpu", leader.id, "--strict")
            self.assertTrue(found["remark"])
            self.assertGreater(metrics.scrape(leader)["coord_cpu_wait_seconds_sum"], 0.2)
            to = int(found["remedy"].removeprefix("coordctl step-down --to "))
            self.cell.move_leader(to)
            self.assertEqual(self.cell.leader().id, to)
            self.assertIn("raise its CPU limit", self.finds("cpu", leader.id, "--strict")["remedy"])
        self.is_healthy()

    @unittest.skipIf(NO_SMALL_DISKS, NO_SMALL_DISKS)
    def test_silence_and_then_a_full_disk(self):
        self.cell = self.enterContext(small_disk.SmallCell(64, members=1, options=DEV))
        done = self.cell.ctl("doctor")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", ""))
        small_disk.fill_up(self.cell.servers[0])
        self.assertEqual(self.finds("disk-space", 1)["severity"], "critical")

    def test_few_descriptors(self):
        server, = self.prepare()
        self.cell.start()
        resource.prlimit(server.pid, resource.RLIMIT_NOFILE, (400, 400))
        self.is_healthy()
        for _ in range(288 - len(os.listdir(f"/proc/{server.pid}/fd"))):
            idle = self.enterContext(socket.create_connection(("127.0.0.1", server.port)))
            idle.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0")
        self.assertIn("of its 400 file descriptors", self.finds("descriptors", 1)["cause"])

    def test_a_member_without_descriptors_and_a_hung_leader_are_no_network_faults(self):
        for server in self.prepare(3):
            server.start(*DEV, "--lease-ms", "6000")
        self.cell.wait_ready()
        self.is_healthy()
        self.cell.ctl("step-down", "--to", "3")  # it dials both links, so no ping of a follower breaks them
        leader, follower = self.cell.leader(), self.cell.followers()[0]
        limits = resource.prlimit(follower.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(follower.pid, resource.RLIMIT_NOFILE, (len(os.listdir(f"/proc/{follower.pid}/fd")), limits[1]))
        self.finds("descriptors", follower.id)
        resource.prlimit(follower.pid, resource.RLIMIT_NOFILE, limits)
        self.is_healthy()
        leader.pause()
        findings = self.examine("--deadline", "1s")[1]
        self.assertIn(("member", leader.id), [(f["check"], f["member"]) for f in findings])
        self.assertNotIn("repair the network", str(findings))

    def test_an_old_waiter_but_no_old_candidate(self):
        server, = self.prepare()
        with mock.patch.dict(os.environ, COORD_FAILING_CLOCK="-600",
                             LD_PRELOAD=os.path.join(cell.HELPERS, "failing-clock.so")):
            self.cell.start()
        for words in ("lock", "/stuck"), ("elect", "/led", "--value", "v"):
            for _ in range(2):
                self.enterContext(self.cell.begin(*words))
            self.cell.wait_in_line(words[1])
        self.finds("clock", 1)
        server.stop()
        self.cell.start()
        self.assertIn("unlock --force /stuck", self.finds("lock", 0, "--strict")["remedy"])
        code, findings = self.examine()
        self.assertEqual([f["check"] for f in findings if f["remark"]], ["lock"])
        self.assertEqual(code, int(len(findings) > 1))

    def test_a_neighbour_without_a_majority_and_one_without_an_access_list(self):
        server, = self.prepare()
        certs = secure.Certs(self.cell.top)
        operator = "--tls-dir", str(certs.dir / "member-1")
        options = []
        for digit, name, more in ("1", "open", ""), ("2", "dead", f",2=127.0.0.1:{cell.free_ports(1)}"):
            options += "--dir", f"{self.cell.top}/{name}"
            cell.Server(1, server.port, options[-1]).init(digit * 32, f"1={server.address}{more}", name)
        server.start(*DEV, "--tls", "allow", "--default-cell", "test", *operator, *options)
        server.wait_started()
        operator += "--cell", "test"
        self.assertIn("cell dead", self.finds("cells", 0, *operator)["cause"])
        self.cell.ok(*operator, "acl", "set", "/", "alice=admin")
        found = self.finds("acl", 0, *operator, also=["cells"])
        self.assertIn("cell open has no", found["cause"])
        self.assertTrue(found["remark"])

    def test_a_failing_backup(self):
        server, = self.prepare()
        folder = pathlib.Path(self.cell.top, "backups")
        server.start("--backup-dir", str(folder), "--backup-every", "1s")
        self.cell.wait_ready()
        cell.until(lambda: any(folder.glob("*.backup")), 20, "the first backup")
        folder.rename(folder.with_name("moved"))
        folder.touch()
        self.cell.ok("put", "/changed", "1")
        self.assertIn("the last backup of member 1 failed", self.finds("backup", 1)["cause"])

    def test_certificates_and_a_damaged_revocation_list(self):
        server, = self.prepare()
        certs = secure.Certs(self.cell.top)
        alice = "--tls-dir", str(certs.user("alice"))
        certs.age("member-1", 5)
        certs.install(1, server.directory)
        server.start(*DEV, *secure.REQUIRE)
        server.wait_started()
        self.assertIn("cert renew DIR member-1", self.finds("certificate", 1, *alice)["remedy"])
        certs.ok("renew", "member-1", "--days", "7")  # short, but new
        shutil.rmtree(os.path.join(server.directory, "tls"))
        certs.install(1, server.directory)
        self.finds("certificate", 0, "--tls-dir", str(certs.custom("bob", "DNS:bob", (-10, 3))))
        expired = "--tls-dir", str(certs.custom("carol", "DNS:carol", (-9, -2))), "--deadline", "500ms"
        self.assertIn("has expired", self.finds("certificate", 0, *expired, code=69, also=["reach"])["cause"])
        pathlib.Path(server.directory, "tls/crl.pem").write_text("no list")
        self.assertIn("crl.pem", self.finds("tls", 1, *alice)["cause"])


if __name__ == "__main__":
    cell.main()
