#!/usr/bin/python3
"""Commands on large trees take neither a round trip nor a large object for each folder or node.

A busy machine adds round trips, so the bounds are loose. tests/bench/trees has the targets."""

import json
import pathlib
import re
import subprocess
import unittest

from support import cell
from support.distance import DistantCell

FOLDERS = 400


def fill(own, paths):
    own.ok("import", input="".join(json.dumps({"path": path, "content": "v"}) + "\n" for path in paths))


class RoundTrips(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(DistantCell())

    def run_within(self, most, *words):
        said = []
        self.assertLessEqual(self.cell.distance.count(lambda: said.append(self.cell.ok(*words))), most, words)
        return said[0]

    def test_listing_and_deleting_many_folders(self):
        leaves = [f"/t/{folder:03}/{name}" for folder in range(FOLDERS) for name in "ab"]
        fill(self.cell, leaves)
        for options in (), ("--stale",), ("--quorum",):
            listed = self.run_within(FOLDERS // 4, "ls", "-R", *options, "/t").split()
            self.assertEqual(sorted(path for path in listed if path.count("/") == 3), leaves)
        top = json.loads(self.run_within(FOLDERS // 4, "tree", "--json", "/t"))
        self.assertEqual([leaf["path"] for folder in top["children"] for leaf in folder["children"]], leaves)
        self.run_within(FOLDERS // 4, "rm", "-r", "/t")
        self.assertEqual(self.cell.ctl("stat", "/t").returncode, 1)

    def test_the_transactions_of_an_import_share_round_trips(self):
        given = pathlib.Path(self.cell.top, "given")
        given.write_text("".join(json.dumps({"path": f"/i/{number}", "content": ""}) + "\n" for number in range(25599)))
        self.assertEqual(json.loads(self.run_within(120, "import", "--json", str(given)))["transactions"], 200)
        self.assertEqual(self.cell.json("stat", "/i")["children_count"], 25599)

    def test_exporting_and_completing_in_a_wide_folder(self):
        fill(self.cell, (f"/wide/é{number:05}" for number in range(20000)))
        self.assertEqual(self.run_within(120, "export", "/wide").count("\n"), 20001)
        for typed, count in ("é1999", 10), ("é19999", 1), ("ê", 0):
            offered = self.run_within(
                45 if count == 0 else 15, "__complete", "get", "--deadline", "60s", "/wide/" + typed
            )
            self.assertEqual(offered.count("/wide/"), count)

    def test_a_move_reads_its_targets_and_lists_together(self):
        for top in "/from", "/to":
            fill(self.cell, (f"{top}/{number}" for number in range(60)))
        self.assertIn("61 nodes", self.run_within(45, "mv", "--overwrite", "/from", "/to"))

    def test_a_template_with_many_lists(self):
        own, out, template = self.cell, pathlib.Path(self.cell.top, "out"), pathlib.Path(self.cell.top, "template")
        fill(own, (f"/pools/{pool:03}/host" for pool in range(200)))
        template.write_text("".join(f"{{{{#/pools/{pool:03}}}}}{{{{value}}}}{{{{/}}}}\n" for pool in range(200)))
        before = own.distance.reached
        with own.begin("watch", "--ttl", "60s", "--render", str(out), "--template", str(template)) as watch:
            watch.line(0)
            self.assertLessEqual(own.distance.reached - before, 100)
            self.assertLessEqual(own.distance.count(lambda: (own.ok("put", "/pools/199/host", "w"), watch.line(1))), 50)
        self.assertEqual(out.read_text(), "v\n" * 199 + "w\n")

    def test_a_rendered_folder_after_deletions_in_many_folders(self):
        fill(self.cell, (f"/files/{folder:03}/{name}" for folder in range(120) for name in "ab"))
        fill(self.cell, (f"/files/top{number}" for number in range(120)))
        render = "watch", "--once", "--render", f"{self.cell.top}/folder", "-r", "/files"
        self.cell.ok(*render)
        self.cell.ok("txn", "-f", "-", input="".join(f"delete /files/{folder:03}/a\n" for folder in range(120)))
        self.cell.ok("txn", "-f", "-", input="".join(f"delete /files/top{number}\n" for number in range(120)))
        self.run_within(60, *render)
        self.assertEqual({path.name for path in pathlib.Path(self.cell.top, "folder").glob("[0-9]*/*")}, {"b"})


class LongRoundTrips(unittest.TestCase):
    def test_large_values_share_them(self):
        own = self.enterContext(DistantCell(0))
        nodes = ({"path": f"/large/{number}", "content": "x" * 200_000} for number in range(60))
        own.ok("import", input="".join(json.dumps(node) + "\n" for node in nodes))
        own.distance.one_way_s = 0.3
        self.assertLessEqual(own.distance.count(lambda: own.ok("export", "/large", seconds=cell.deadline(120))), 40)


class Memory(unittest.TestCase):
    def peak_bytes(self, own, *words):
        """The command's peak until its last pipeful of output."""
        peak, pieces = 0, []
        with cell.spawn([cell.COORDCTL, *words], env=own.environment(), stdout=subprocess.PIPE) as child:
            while piece := child.stdout.read(1 << 20):
                pieces.append(piece)
                found = re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{child.pid}/status").read_text())
                peak = int(found[1]) * 1024 if found else peak
        self.assertEqual((child.returncode, json.loads(b"".join(pieces))["path"]), (0, words[-1]))
        self.assertGreater(peak, 0)
        return peak

    def test_a_listing_takes_under_a_kilobyte_for_each_node(self):
        own, count = self.enterContext(cell.Cell(1, options=cell.STEADY)), 40000
        fill(own, (f"/t/{number // 1000}/{number}" for number in range(count)))
        for words in ("ls", "-R"), ("tree",):
            self.assertLess(self.peak_bytes(own, *words, "--json", "/t"), 1000 * count, words)

    def test_an_endless_or_absurd_import_is_refused_under_a_cap(self):
        own = self.enterContext(cell.Cell(1, options=cell.STEADY))
        numbers = "{ printf '%s'; yes 1, | tr -d '\\n' | head -c 40000000; echo '1%s'; }"
        for source, cap_mib, words in (
            ("yes", 1500, "the limit is 629145600 bytes"),
            (numbers % ("[", "]"), 1000, "expected an object"),
            (numbers % ("[[", "]]"), 1200, "limit of 8 MiB"),
            (numbers % ('{"path":[', "]}"), 1200, "limit of 8 MiB"),
        ):
            for command in "import -", "diff -r /t -":
                done = cell.run(
                    ["sh", "-c", f'{source} | prlimit --data={cap_mib << 20} "$0" {command}', cell.COORDCTL],
                    env=own.environment(),
                )
                self.assertIn(done.returncode, (1, 2), (source, done.stderr))
                self.assertIn(words, done.stderr)


class Files(unittest.TestCase):
    def test_a_change_reads_only_the_files_that_somebody_has_touched(self):
        own = self.enterContext(cell.Cell(1, options=cell.STEADY))
        folder = pathlib.Path(own.top, "folder")
        fill(own, (f"/t/{number % 10}/{number}" for number in range(1000)))
        with own.begin("watch", "--render", str(folder), "-r", "/t") as watch:

            def reads():
                return int(re.search(r"syscr: (\d+)", pathlib.Path(f"/proc/{watch.process.pid}/io").read_text())[1])

            watch.line(0)
            before = reads()
            own.ok("put", "/t/0/0", "w")
            watch.line(1)
            self.assertLess(reads() - before, 500)
            (folder / "1/1").write_text("x")
            (folder / "2/2").unlink()
            own.ok("rm", "/t/3/3")
            watch.line(2)
        self.assertEqual([(folder / name).read_text() for name in ("0/0", "1/1", "2/2")], ["w", "v", "v"])
        self.assertEqual(len(list(folder.glob("[0-9]/*"))), 999)


if __name__ == "__main__":
    cell.main()
