#!/usr/bin/python3
"""rm -r looks at the whole tree before it deletes."""

import json
import unittest

from exports import own
from support import cell


def setUpModule():
    unittest.enterModuleContext(own)


class Remove(unittest.TestCase):
    def fill(self, top, count):
        lines = (json.dumps({"path": f"{top}/{number % 3}/{number}", "content": "v"}) for number in range(count))
        own.ok("import", input="\n".join(lines))

    def test_a_lock_prevents_all_deletions(self):
        for count in 6, 400:
            for kind, *more in ("lock",), ("lock", "--shared"), ("elect", "--value=me"):
                top = f"/held/{count}{kind}{len(more)}"
                self.fill(top, count)
                for held in top + "/1/4", top:
                    with own.begin(kind, held, *more) as holder:
                        holder.line()
                        before = own.ok("find", top)
                        for options in (), ("--dry-run",):
                            done = own.ctl("rm", "-r", *options, top)
                            self.assertEqual(done.returncode, 1)
                            self.assertIn(held + ": ", done.stderr)
                        self.assertEqual(own.ok("find", top), before)
                        holder.process.terminate()
                        holder.wait()
                own.ok("rm", "-r", top)

    def test_a_small_tree_goes_in_one_transaction(self):
        self.fill("/small", 124)
        own.ok("rm", "-r", "/small")
        deleted = [
            event["revision"] for event in own.json("history", "-r", "/small")["events"] if event["event"] == "deleted"
        ]
        self.assertEqual((len(deleted), len(set(deleted))), (128, 1))

    def test_a_stale_generation_prevents_all_deletions(self):
        for count in 6, 400:
            self.fill(f"/stale{count}", count)
            before = own.ok("find", f"/stale{count}")
            self.assertEqual(own.ctl("rm", "-r", "--if-gen=1", f"/stale{count}").returncode, 1)
            self.assertEqual(own.ok("find", f"/stale{count}"), before)

    def test_a_dry_run_lists_the_nodes_and_deletes_none(self):
        self.fill("/dry", 6)
        before = own.ok("find", "/dry").split()
        listed = [word for word in own.ok("rm", "-r", "--dry-run", "/dry").split() if word.startswith("/")]
        self.assertCountEqual(listed, before)
        own.ok("rm", "--dry-run", "/dry/0/0")
        for path in "/dry", "/dry/missing":
            self.assertEqual(own.ctl("rm", "--dry-run", path).returncode, 1)
        self.assertEqual(own.ok("find", "/dry").split(), before)


if __name__ == "__main__":
    cell.main()
