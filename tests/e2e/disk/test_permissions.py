#!/usr/bin/env python3
"""Only the owner can read a member's files, and a wrong owner has its own exit status."""

import os
import pathlib
import unittest

from support import cell

DENIED = 23
OTHER_UID = 65534
# Without capabilities, file modes apply to root too.
UNPRIVILEGED = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] if os.geteuid() == 0 else []


def exposed(directory):
    return [p for p in (directory, *directory.rglob("*")) if p.stat().st_mode & 0o077]


class Permissions(unittest.TestCase):
    def setUp(self):
        self.addCleanup(os.umask, os.umask(0))
        self.cell = cell.Cell(members=1)
        self.addCleanup(self.cell.close)
        self.server = self.cell.servers[0]
        self.directory = pathlib.Path(self.server.directory)
        self.directory.mkdir(0o755)

    def serve_once(self):
        self.cell.init()
        self.cell.start()
        self.server.kill()

    def denied(self, command, *arguments):
        done = cell.run([*UNPRIVILEGED, cell.COORDD, command, "--dir", self.directory, *arguments])
        self.assertEqual(done.returncode, DENIED, done)
        return done.stderr

    def test_new_files_are_private(self):
        self.cell.init()
        self.assertEqual(exposed(self.directory), [])
        self.cell.start()
        self.assertEqual(exposed(self.directory), [])

    def test_existing_files_become_private(self):
        self.serve_once()
        for name in ("log.db.damaged", "state.db.damaged", "state.db.damaged-wal"):
            (self.directory / name).touch()
        for path in self.directory.iterdir():
            path.chmod(0o644)
        self.directory.chmod(0o755)
        self.cell.start()
        self.assertEqual(exposed(self.directory), [])

    def test_unrelated_files_stay_accessible(self):
        (self.directory / "notes").touch()
        self.serve_once()
        self.assertEqual(exposed(self.directory), [self.directory, self.directory / "notes"])

    def test_a_development_cell_is_private(self):
        (self.directory / "1").mkdir()
        (self.directory / "1/log").touch()
        with cell.Running([cell.COORDD, "dev", "--dir", self.directory, "--members", "1",
                           "--port", str(self.server.port)]) as dev:
            cell.until(lambda: "ready" in dev.lines(), 20, "the cell is ready")
            self.assertEqual(exposed(self.directory), [self.directory])

    def test_a_directory_that_is_not_writable_is_named(self):
        self.directory.chmod(0o500)
        self.assertIn("mode 0500", self.denied("init", "--id", "1", "--cell", cell.CELL_ID,
                                               "--members", self.cell.members))
        self.denied("dev", "--members", "1", "--port", str(self.server.port))

    @unittest.skipUnless(os.geteuid() == 0, "chown needs root")
    def test_a_wrong_owner_is_named_and_nothing_is_set_aside(self):
        self.serve_once()
        before = set(self.directory.iterdir())
        for name in ("", "lock", "positions", "log.db", "log.db-wal", "state.db", "state.db-wal"):
            path = self.directory / name
            os.chown(path, OTHER_UID, -1)
            self.assertIn(f"{path} (owner uid {OTHER_UID}", self.denied("serve"))
            os.chown(path, 0, -1)
        self.assertEqual(set(self.directory.iterdir()), before)
        self.cell.start()


if __name__ == "__main__":
    cell.main()
