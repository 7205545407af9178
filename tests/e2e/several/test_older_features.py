#!/usr/bin/env python3
"""Several cells in one process, with older servers, recoveries, reloaded settings and long names."""

import contextlib
import pathlib
import unittest

from support import cell, machines, secure

SMALL = ("--wal-mib", "1", *cell.STEADY)


class Crossings(unittest.TestCase):
    def machines(self, names, count=1):
        return self.enterContext(contextlib.closing(machines.Machines(names, count, SMALL)))

    def secure(self, own):
        certs = secure.Certs(own.top)
        own.options += (*secure.REQUIRE, "--tls-dir", str(certs.dir / "member-1"))
        for part in own:
            part.more_environment = {"COORD_TLS": str(certs.dir / "member-1")}

    def test_one_cell_is_recovered_and_keeps_the_seat_of_the_process(self):
        own = self.machines("ab")
        own.init()
        self.secure(own)
        own.start()
        own["b"].ok("put", "/kept", "1")
        first = own.first.servers[0]
        first.stop()

        def recover(*more):
            done = cell.run([cell.COORDD, "recover", "--force", "--no-wait", *more,
                             "--dir", own["b"].servers[0].directory])
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout

        self.assertIn("--seat", recover())
        self.assertEqual(own.launch(0).wait(), 2)
        self.assertIn("coordd recover --force --seat", first.said())
        recover("--seat", "1")
        self.assertNotIn("needs its own certificate", recover())
        own.start()
        self.assertEqual(own["b"].ok("get", "/kept"), "1\n")
        self.assertEqual([(n, m["seat"]) for n, m in own["b"].listed().items()], [(4, 1)])

    def test_tls_members_is_reloaded_from_a_file_that_has_settings_of_memory_cells(self):
        own = self.machines("am")
        disk, memory = own
        disk.init()
        folder, file = pathlib.Path(memory.servers[0].directory), pathlib.Path(own.top, "all.conf")
        folder.mkdir()
        (folder / "coordd.conf").write_text(f"memory = 1\nname = m\ncell = {memory.cell_id}\n")
        common = f"seat = 1\nno_wait = 1\nmembers = {memory.members}\n"
        file.write_text(common)
        self.secure(own)
        own.options += ("--config", str(file))
        own.start()
        file.write_text(common + "tls_members = 1=other.example\n")
        cell.until(lambda: "a DNS name of its certificate" in disk.ok("status"), 20,
                   "the new names are read and checked")

    def test_a_long_list_of_names_is_cut_between_two_and_says_so(self):
        names = [f"{n:02}".ljust(63, "n") for n in range(cell.sized(4, 32))]
        own = self.machines(names)
        own.init()
        own.launch(0)
        own[names[-1]].wait_ready()
        unknown = "u" * 63
        done = own.first.ctl("get", f"/ls/{unknown}/x")
        self.assertEqual(done.returncode, 2)
        self.assertIn(f'unknown cell "{unknown}": the servers have {names[0]}, and more; '
                      "see 'coordctl cell ls'", done.stderr)
        self.assertEqual(own.first.ok("cell", "ls", "-o", "raw").split(), names)


if __name__ == "__main__":
    cell.main()
