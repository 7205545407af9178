#!/usr/bin/env python3
"""What the files in backup_dir tell seats that start, or that found their cell."""

import json
import os
import pathlib
import shutil
import time
import unittest

from support import cell
from support.memory_cell import DiskCell, says, token


def newest_epoch(folder):
    return max(file.name.split("-e")[-1][:10] for file in folder.glob("*.backup"))


class Case(unittest.TestCase):
    def setUp(self):
        self.cell = c = DiskCell(3, options=("--wait", "2s", "--backup-every", "1s"))
        self.addCleanup(c.close)
        self.folders = [pathlib.Path(c.top, f"backups-{s.id}") for s in c.servers]
        c.own_options = {s.id: ("--backup-dir", str(folder)) for s, folder in zip(c.servers, self.folders)}
        c.configure(founding="never")

    def found(self, *words):
        c = self.cell
        c.boot(*c.servers)
        return c.ok("--deadline", "60s", "found", "--no-wait", *words)

    def wait_for_backups(self):
        """Until each seat has one with everything so far."""
        for _ in range(2):
            before = [set(folder.glob("*.backup")) for folder in self.folders]
            cell.until(lambda: all(set(folder.glob("*.backup")) - old for folder, old in zip(self.folders, before)),
                       cell.READY_S, "each seat has made a backup")


class Founding(Case):
    def test_found_names_its_source_and_refuses_an_empty_epoch_that_hides_the_data(self):
        c, offsite = self.cell, pathlib.Path(self.cell.top, "offsite")
        self.assertIn("no seat had a backup: the cell is empty, and open to everybody", self.found())
        c.ok("put", "/data", "precious")
        self.wait_for_backups()
        c.power_off(*c.servers)
        backup = json.loads(self.found("--json"))["backup"]
        file = pathlib.Path(backup["file"])
        self.assertEqual((file.parent, file.stat().st_size, backup["nodes_count"]),
                         (self.folders[backup["seat"] - 1], backup["bytes"], 2))
        self.assertIn(time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(backup["time_ms"] // 1000)), file.name)
        self.assertEqual(c.ok("get", "/data"), "precious\n")

        c.power_off(*c.servers)
        file.parent.rename(offsite)
        for folder in self.folders:
            shutil.rmtree(folder, ignore_errors=True)
        self.assertIn("the cell is empty", self.found())
        self.wait_for_backups()
        c.power_off(*c.servers)
        shutil.rmtree(self.folders[2])
        offsite.rename(self.folders[2])
        c.boot(*c.servers)
        real, empty = newest_epoch(self.folders[2]), newest_epoch(self.folders[0])
        for endpoints in c.endpoints, c.server(3).address:
            done = c.ctl("--endpoints", endpoints, "--deadline", "60s", "found", "--no-wait")
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertRegex(done.stderr, rf"seat 3 has 1 node in \S+-e{real}-\S+, but seat [12] has 0 in the newer \S+-e{empty}-\S+\.backup")
            self.assertIn("move the backups of the epoch that you do not want", done.stderr)
        self.assertFalse(any(server.has_started() for server in c.servers))
        for folder in self.folders[:2]:
            shutil.rmtree(folder)
        self.assertIn("2 nodes", c.ok("--deadline", "60s", "found", "--no-wait"))
        self.assertEqual(c.ok("get", "/data"), "precious\n")

    def test_data_that_was_deleted_on_purpose_holds_no_founding_up(self):
        c = self.cell
        self.found()
        for words in ("put", "-p", "/data/a", "1"), ("rm", "-r", "/data"):
            c.ok(*words)
            self.wait_for_backups()
            c.power_off(*c.servers)
            said = self.found()
        self.assertRegex(said, r"restored the backup \S+\.backup of seat \d: made at \S+, \d+ bytes, 1 node\n.*no access list")


class LaterEpoch(Case):
    def test_old_volumes_wait_for_a_recovery(self):
        c = self.cell
        self.found()
        c.ok("put", "/data", "old")
        c.wait_agree()
        c.kill_all()
        for server in c.servers:
            os.rename(server.directory, server.directory + ".volume")
        c.boot(*c.servers)
        says(c.server(1), "check that its data volumes are mounted")
        c.ok("--deadline", "60s", "found", "--no-wait")
        before = token(c)
        self.wait_for_backups()
        c.power_off(*c.servers)
        for folder in self.folders[:2]:  # the third seat tells these
            shutil.rmtree(folder)
        for server in reversed(c.servers):
            os.rename(server.directory + ".volume", server.directory)
            c.boot(server)
            says(server, f"backup_dir at {c.server(3).address} has backups of the later epoch")
        self.assertIn("coordd recover --force", c.ctl("--deadline", "2s", "doctor").stdout)
        self.assertFalse(any(server.has_started() for server in c.servers))
        done = c.begin_epoch(c.server(1), "recover", "--force", "--no-wait")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertGreater(token(c), before)
        self.assertEqual(c.ok("get", "/data"), "old\n")

    def test_a_file_does_not_stop_a_cell_that_has_a_leader(self):
        c = self.cell
        self.found()
        epoch = c.json("status")["epoch"]
        strays = [folder / f"{c.name}-{c.cell_id}-m1-e{epoch + 1}-20300101T000000Z.backup" for folder in self.folders]
        for stray in strays:
            stray.parent.mkdir(exist_ok=True)
            stray.touch()
        for server in c.servers:
            c.ok("--deadline", "60s", "ready")
            server.stop()
            c.boot(server)
            says(server, "move them away")
        self.assertEqual(c.wait_seated(), {1: 1, 2: 2, 3: 3})
        c.kill_all()
        for stray in strays:
            stray.rename(stray.with_name(stray.name.replace(c.cell_id, "f" * 32)))
        c.start()
        self.assertEqual(c.json("status")["epoch"], epoch)


if __name__ == "__main__":
    cell.main()
