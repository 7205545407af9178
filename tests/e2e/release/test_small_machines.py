#!/usr/bin/env python3
"""Data of a low feature level goes on serving on machines with 128 MiB. New data keeps today's limit."""

import json
import pathlib
import tempfile
import unittest

from support import cell, release

MIB = 1 << 20
LIMIT, OLD_LIMIT = (128 - 100) * MIB // 3, 128 * MIB // 3
HELD = "--level-after", "never", "--state-mib", str(OLD_LIMIT // MIB + 1)
UNSHARE = ["unshare", "--map-root-user", "--mount"]


@unittest.skipUnless(cell.run([*UNSHARE, "true"]).returncode == 0, "needs a mount namespace")
class SmallMachines(unittest.TestCase):
    def small(self, program):
        """The program, which sees the limit of a control group. Nothing enforces it."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "memory.max").write_text(str(128 * MIB))
        (script := folder / "coordd").write_text(
            f"#!/bin/sh\nexec {' '.join(UNSHARE)} sh -c 'mount --bind {folder} /sys/fs/cgroup && exec \"$0\" \"$@\"' "
            f"'{program}' \"$@\"\n")
        script.chmod(0o755)
        return str(script)

    def fill(self, own, mib, *options, prefix="/"):
        return own.ctl(*options, "import", "-", seconds=60, input="".join(
            json.dumps({"path": f"{prefix}{n}", "content": "x" * (MIB // 8)}) + "\n" for n in range(int(8 * mib))))

    def old_cell(self, members, mib):
        release.LAST.build()
        own = self.enterContext(cell.Cell(members, program=self.small(release.LAST.coordd), options=HELD))
        self.assertEqual(self.fill(own, mib).returncode, 0)
        own.program, own.options = self.small(cell.COORDD), ()
        return own

    def assert_serves(self, own):
        own.wait_agree()
        own.ok("lock", "/job", "--", "true")
        self.assertEqual(own.json("status")["state_bytes_max"], OLD_LIMIT)

    def test_through_the_upgrade_and_with_a_new_member(self):
        own = self.old_cell(3, 12)
        for server in *own.followers(), own.leader():
            server.stop()
            own.start()
            self.assert_serves(own)
            self.assertIn("warning limit", server.said())
        own.ok("level", "raise")
        with cell.Writer(own, "/written") as writer:  # it exits at the first refusal
            writer.line(0)
            own.replace(own.followers()[0])
            writer.line(len(writer.lines()) + 100)
        self.assert_serves(own)

    def test_a_spare_that_was_restarted_before_and_after_the_data_grew(self):
        own = self.old_cell(3, 8)
        own.wait_agree()
        own.kill_all()
        own.start()
        own.wait_agree()
        own.ok("level", "raise")
        spare = own.add()
        spare.stop()
        own.start()
        self.assertEqual(self.fill(own, 4, prefix="/more").returncode, 0)
        own.wait_agree()
        spare.stop()
        own.start()
        own.wait_agree()
        self.assertNotIn("error limit", spare.said())
        own.ok("member", "promote", str(spare.id), str(own.add().id))
        self.assert_serves(own)

    def test_a_voter_that_is_behind_at_its_upgrade(self):
        own = self.old_cell(3, 1)
        (late := own.followers()[0]).stop()
        self.assertEqual(self.fill(own, 7, prefix="/more").returncode, 0)
        own.start()
        cell.until(lambda: "warning limit" in late.said(), 20, "it takes the larger limit")
        cell.until(lambda: own.json("status")["state_bytes_max"] == OLD_LIMIT, 20, "the leader knows it")

    def test_a_spare_does_not_keep_the_limit_of_deleted_data(self):
        own = self.enterContext(cell.Cell(1))
        large = own.add()
        own.program = self.small(cell.COORDD)
        spare = own.add()
        self.assertEqual(self.fill(own, 12, prefix="/peak/").returncode, 0)
        own.wait_agree()
        own.ok("rm", "-r", "/peak")
        own.ok("member", "promote", str(large.id), str(spare.id))
        cell.until(lambda: own.json("status")["state_bytes_max"] == LIMIT, 20, "the cell has today's limit")

    def test_data_just_above_the_limit_after_the_level_has_risen(self):
        own = self.old_cell(1, 9.5)
        for _ in range(2):
            own.kill_all()
            own.start()
            own.ok("level", "raise")
            self.assert_serves(own)

    def test_a_restart_does_not_raise_the_limit_of_new_data(self):
        own = self.enterContext(cell.Cell(1, program=self.small(cell.COORDD)))
        self.assertIn("reached the limit", self.fill(own, 16).stderr)
        own.kill_all()
        own.servers[0].start(program=own.program)
        self.assertEqual(own.json("status")["state_bytes_max"], LIMIT)


if __name__ == "__main__":
    cell.main()
