#!/usr/bin/env python3
"""`level hold` and `level raise` act on all cells of the servers, unless one is named."""

import json
import os
import unittest

from support import cell, machines

NAMES = "red", "blue", "green"


class Levels(unittest.TestCase):
    def setUp(self):
        self.all = self.enterContext(machines.Machines(NAMES, 1, ("--wal-mib", "1")))

    def level(self, *words, code=0):
        done = cell.run(
            [cell.COORDCTL, "level", *words], env={**os.environ, "COORD_ENDPOINTS": self.all.first.endpoints}
        )
        self.assertEqual(done.returncode, code, done.stderr)
        return done

    def held(self, names=NAMES):
        return [name for name in names if "hold" in self.all[name].ok("level").splitlines()[0]]

    def test_they_name_each_cell_and_cell_chooses_one(self):
        lines = self.level("hold").stdout.splitlines()
        self.assertEqual(sorted(line.split(": level ")[0] for line in lines), sorted(NAMES))
        self.assertEqual(self.held(), list(NAMES))
        self.level("raise", "--cell", "blue")
        self.assertEqual(self.held(), ["red", "green"])
        results = json.loads(self.level("raise", "--json").stdout)["cells"]
        self.assertEqual({each["name"]: each["done"] for each in results}, dict.fromkeys(NAMES, True))
        self.assertEqual(self.held(), [])
        self.all["green"].ok("level", "hold")  # with COORD_CELL
        self.assertEqual(self.held(), ["green"])

    def test_a_cell_that_is_down_is_named_and_does_not_keep_the_others_from_their_hold(self):
        words = "--dir", self.all["red"].servers[0].directory
        cell.run([cell.COORDD, "cell", "stop", *words], check=True)
        self.assertIn("repeat it with --cell red", self.level("hold", "--deadline", "2s", code=69).stderr)
        self.assertEqual(self.held(NAMES[1:]), ["blue", "green"])
        cell.run([cell.COORDD, "cell", "start", *words], check=True)
        self.level("hold", "--cell", "red")
        self.assertEqual(self.held(), list(NAMES))


if __name__ == "__main__":
    cell.main()
