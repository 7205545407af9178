#!/usr/bin/python3
"""The recursive delete of the Python package: its round trips, its refusals, and changes by others."""

import asyncio
import unittest
from unittest import mock

from support import cell, distance, narrow, package, secure

import coord
import coord.aio
from coord import _trees


def create(c, paths):
    for first in range(0, len(paths), 100):
        with c.transaction() as transaction:
            for path in paths[first : first + 100]:
                transaction.create(path, parents=True)


def folders(top, count=300, children=1):
    return [f"{top}/{folder:03}/{child}" for folder in range(count) for child in range(children)]


class RoundTrips(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(distance.DistantCell(0.03))
        self.c = self.enterContext(coord.connect(self.cell.endpoints, ttl=60, timeout=cell.deadline(30)))

    def check(self, paths, delete):
        create(self.c, paths)
        self.assertLessEqual(self.cell.distance.count(delete), 30)
        self.assertFalse(self.c.exists("/t"))

    def test_300_folders_side_by_side(self):
        self.check(folders("/t", children=4), lambda: self.c.delete("/t", recursive=True))

    def test_300_nested_folders_with_asyncio(self):
        runner, own = self.enterContext(asyncio.Runner()), coord.aio.Cell(self.cell.endpoints, ttl=60)
        runner.run(own.__aenter__())
        self.addCleanup(lambda: runner.run(own.close()))
        paths = ["/t/" + "/".join(f"{number:08b}") for number in range(256)] + folders("/t/flat", 45)
        self.check(paths, lambda: runner.run(own.delete("/t", recursive=True)))


class SlowLink(unittest.TestCase):
    def test_no_more_is_in_flight_than_arrives_within_the_timeout(self):
        own = self.enterContext(narrow.NarrowCell(1, options=cell.STEADY))
        c = self.enterContext(coord.connect(own.endpoints, ttl=60))
        create(c, folders("/t", 128, 200))
        own.narrow_to_clients(200_000)
        with coord.connect(own.endpoints, ttl=60, timeout=5) as hasty:
            hasty.delete("/t", recursive=True)
        self.assertFalse(c.exists("/t"))


class Hidden(unittest.TestCase):
    def test_it_ends_at_an_unreadable_child(self):
        own = self.enterContext(secure.Secured(1))
        own.ok("put", "--parents", "/t/folder/secret", "v")
        own.ok("acl", "set", "/t/folder/secret", "alice=none")
        with coord.connect(own.endpoints, tls=str(own.certs.user("alice"))) as c:
            self.assertRaisesRegex(coord.NotEmpty, "/t/folder", c.delete, "/t", recursive=True)


class Outcomes(package.Connected):
    def delete_after(self, top, *changes):
        """Makes each change after a listing of the tree, and before the deletions that follow it."""
        commit_window, left = _trees._Deletion.commit_window, list(changes)

        def change_and_commit(deletion):
            if left:
                left.pop(0)()
            return commit_window(deletion)

        with mock.patch.object(_trees._Deletion, "commit_window", change_and_commit):
            self.c.delete(top, recursive=True)

    def test_a_folder_of_several_pages(self):
        create(self.c, [f"/wide/in/{number}" + "/below" * (number % 700 == 0) for number in range(2500)])
        self.c.delete("/wide", recursive=True)
        self.assertFalse(self.c.exists("/wide"))

    def test_it_stops_at_a_locked_node_and_names_it(self):
        create(self.c, folders("/locked"))
        with coord.connect(self.cell.endpoints) as other, other.lock("/locked/001/0"):
            with self.assertRaisesRegex(coord.LockHeld, "/locked/001/0"):
                self.c.delete("/locked", recursive=True)
            self.assertEqual(len(self.c.list("/locked")), 300)
            self.assertTrue(self.c.exists("/locked/127/0"))

    def test_others_may_delete_and_create_nodes_meanwhile(self):
        create(self.c, folders("/busy", 20))
        self.delete_after("/busy", lambda: self.c.delete("/busy/007/0"))
        create(self.c, folders("/busy", 20))
        self.delete_after("/busy", lambda: self.c.create("/busy/007/new/deep", parents=True))
        self.assertFalse(self.c.exists("/busy"))

    def test_a_leaf_may_get_a_child_during_a_later_sweep(self):
        create(self.c, folders("/grows", 20))
        self.delete_after("/grows", lambda: self.c.create("/grows/007/new"), lambda: self.c.create("/grows/008/0/new"))
        self.assertFalse(self.c.exists("/grows"))

    def test_a_tree_that_took_the_place_of_the_old_one_stays(self):
        def replace():
            self.cell.ok("rm", "-r", "/again")
            create(self.c, folders("/again", 3))

        create(self.c, folders("/again", 3))
        self.assertRaises(coord.Error, self.delete_after, "/again", replace)
        self.assertEqual([self.c.list(f"/again/{name}") for name in self.c.list("/again")], [["0"]] * 3)

    def test_a_cancelled_delete_leaves_no_call_behind(self):
        async def cancel_and_repeat():
            async with coord.aio.Cell(self.cell.endpoints) as own:
                task = asyncio.create_task(own.delete("/cancelled", recursive=True))
                while len(own._connected()._calls) < 2:
                    self.assertFalse(task.done())
                    await asyncio.sleep(0)
                task.cancel()
                with self.assertRaises(asyncio.CancelledError):
                    await task
                self.assertFalse(own._connected()._calls)
                await own.delete("/cancelled", recursive=True)

        create(self.c, folders("/cancelled"))
        asyncio.run(cancel_and_repeat())
        self.assertFalse(self.c.exists("/cancelled"))


if __name__ == "__main__":
    cell.main()
