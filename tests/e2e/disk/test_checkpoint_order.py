#!/usr/bin/env python3
"""A checkpoint writes each page about once, in whatever order the nodes were changed."""

import json
import os
import pathlib
import random
import re
import unittest

from support import cell


class Order(unittest.TestCase):
    def test_nodes_in_random_order_cost_a_small_multiple_of_their_size(self):
        own = self.enterContext(cell.Cell(1, options=cell.STEADY))
        server, backup = own.servers[0], own.top + "/backup"
        own.ok("backup", backup + "0")  # the first checkpoint has all nodes, in their order
        names = random.Random(cell.SEED).sample(range(40000), 40000)
        for start in range(0, len(names), 2000):
            own.ok("import", "-", input="".join(json.dumps({"path": f"/{name}", "content": "x" * 500}) + "\n"
                                                for name in names[start:start + 2000]))
        own.ok("backup", backup)
        thread, = (task for task in pathlib.Path(f"/proc/{server.pid}/task").iterdir()
                   if cell.run(["cat", task / "comm"]).stdout == "coordd-save\n")
        written = int(re.search(r"wchar: (\d+)", (thread / "io").read_text())[1])
        self.assertLess(written, 3 * os.path.getsize(backup))
        self.assertEqual(cell.run([cell.COORDD, "verify", backup]).returncode, 0)


if __name__ == "__main__":
    cell.main()
