#!/usr/bin/env python3
"""One of three cells on the same three machines is in trouble. The other two keep their leaders."""

import contextlib
import os
import pathlib
import unittest
from unittest import mock

from support import cell, machines

DISK_HUNG = 24
LARGE = "x" * 100_000
OPTIONS = ("--reserve-mib", "4", "--wal-mib", "1", *cell.sized(("--lease-ms", "2500"), ()))


def leadership(part):
    return [(m["id"], m["ballot"]) for m in part.json("status")["members"] if m["role"] == "leader"]


def down(part):
    """The reason for each cell and member that is down."""
    return {(c["name"], s["member"]): s["reason"] for c in part.json("cell", "ls")["cells"]
            for s in c["servers"] if s["role"] == "down"}


class Neighbours(unittest.TestCase):
    """The victim is the first cell, to which everything goes that names none."""

    def start(self, count=3, settings=""):
        self.all = self.enterContext(contextlib.closing(machines.Machines("vab", count, OPTIONS)))
        self.victim, self.fault = self.all["v"], pathlib.Path(self.all.top, "fault")
        self.all.init()
        for server in self.victim.servers:
            pathlib.Path(server.directory, "coordd.conf").write_text(settings)
        with self.failing_disk():
            self.all.start()

    def failing_disk(self):
        return mock.patch.dict(os.environ, COORD_FAILING_DISK=str(self.fault), COORD_FAILING_ONLY="/cell-v/",
                               LD_PRELOAD=os.path.join(cell.HELPERS, "failing-disk.so"))

    def neighbours_write(self):
        for name in "ab":
            self.all[name].ok("put", "/meanwhile", name)

    @contextlib.contextmanager
    def neighbours_undisturbed(self):
        before = [leadership(self.all[name]) for name in "ab"]
        with self.all["a"].begin("lock", "/held") as holder:
            holder.line()
            yield
            self.neighbours_write()
            self.assertIsNone(holder.process.poll(), holder.complained())
        self.assertEqual([leadership(self.all[name]) for name in "ab"], before)
        self.assertTrue(all(server.is_running() for server in self.victim.servers))

    def test_a_full_disk_and_then_a_hung_one(self):
        self.start(settings="disk_timeout_ms = 2000\nwal_mib = 8\ncheckpoint_slots = 4\n")
        with self.neighbours_undisturbed():
            self.fault.write_text("quota")
            for number in range(200):
                done = self.victim.ctl("put", f"/large-{number}", LARGE)
                if done.returncode != 0:
                    break
            self.assertIn("space", done.stderr)
            self.neighbours_write()
            self.fault.unlink()
            cell.until(lambda: self.victim.ctl("put", "/kept", "1").returncode == 0, 30, "there is space again")

            self.fault.write_text("hang")
            self.enterContext(self.victim.begin("put", "/during", "1"))

            def is_down():
                self.neighbours_write()
                return down(self.victim) == {("v", number): "its disk hangs" for number in (1, 2, 3)}
            cell.until(is_down, 30, "the cell is down everywhere")
            self.assertIn("the cell v is down on this server: its disk hangs",
                          self.victim.ctl("--deadline", "1s", "get", "/kept").stderr)
        server = self.victim.servers[0]
        self.assertRegex(server.said(), "error disk cell=v .*the disk is hung: stopping this cell")
        self.assertNotRegex(server.said(), "disk cell=[ab] ")
        self.assertEqual([s.stop() for s in self.victim.servers], [0, 0, 0])
        self.all.start()
        self.assertEqual(self.victim.ok("get", "/kept"), "1\n")

    def test_a_storm_of_clients_and_then_a_halt(self):
        self.start()
        with self.neighbours_undisturbed():
            with cell.Running([os.path.join(cell.HELPERS, "overload"), "load", str(cell.sized(40, 200)),
                               str(cell.sized(2, 20))], env=self.victim.environment()) as storm:
                storm.line()
                while storm.process.poll() is None:
                    self.neighbours_write()
                self.assertEqual(storm.wait(), 0, storm.complained())
            self.victim.ok("member", "remove", "3", "--even", seconds=60)
            cell.until(lambda: down(self.victim) == {("v", 3): "the member was removed"}, 30, "it has halted")
            self.victim.ok("put", "/after", "1")

    def test_a_cell_that_cannot_be_loaded_holds_up_no_other(self):
        self.start(1, "disk_timeout_ms = 1000\n")
        server = self.victim.servers[0]
        server.kill()
        self.fault.write_text("hang")
        with self.failing_disk():
            self.all.launch(0)
        self.all["a"].wait_ready()
        self.assertEqual(down(self.victim), {("v", 1): "its disk hangs"})
        server.kill()

        for name in ("log.db", "log.db-wal"):
            with open(os.path.join(server.directory, name), "r+b") as file:
                file.seek(100)
                file.write(b"\xff" * 40000)
        self.all.launch(0)
        self.all["a"].wait_ready()
        self.assertEqual(list(down(self.victim).values()), ["its data is damaged"])

    def test_the_process_exits_with_its_last_cell(self):
        self.all = self.enterContext(contextlib.closing(machines.Machines("vw", 1, ("--disk-timeout-ms", "1000"))))
        self.fault = pathlib.Path(self.all.top, "fault")
        self.all.init()
        with self.failing_disk():
            del os.environ["COORD_FAILING_ONLY"]
            self.all.start()
        self.fault.write_text("hang")
        for part in self.all:
            self.enterContext(part.begin("put", "/during", "1"))
        self.assertEqual(self.all.first.servers[0].wait(), DISK_HUNG)
        for name in "vw":
            self.assertIn(f"error disk cell={name} ", self.all.first.servers[0].said())


if __name__ == "__main__":
    cell.main()
