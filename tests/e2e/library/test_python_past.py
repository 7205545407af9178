#!/usr/bin/python3
"""The history in the Python package: changes, reads of the past, and forget."""

import asyncio
import datetime
import os
import socket
import time
from unittest import mock

from support import cell, package

import coord


def values(children):
    return {name: node.value for name, node in children.items()}


class Past(package.Connected):
    def test_changes_say_who_wrote_what(self):
        c, began = self.c, time.time()
        c.set("/app/port", "8080", parents=True)
        written = c.set("/app/port", b"\0\xff")
        c.delete("/app/port")
        changes = c.changes("/app/port")
        self.assertEqual(
            [(each.kind, each.before, each.after) for each in changes],
            [("created", None, b"8080"), ("written", b"8080", b"\0\xff"), ("deleted", b"\0\xff", None)],
        )
        change, author = changes[1], changes[1].author
        self.assertEqual((change.path, change.revision, change.grant), ("/app/port", written.modified_revision, None))
        self.assertEqual(
            (author.host, author.pid, author.session_id), (socket.gethostname(), os.getpid(), c.session_id)
        )
        self.assertTrue(began - 1 <= change.time <= time.time() + 1, change)
        self.assertEqual([each.path for each in c.changes("/app")], ["/app"])
        self.assertEqual(c.changes("/app", recursive=True)[1:], changes)
        self.assertEqual(c.changes("/never"), [])

    def test_a_grant_says_who_ended_it(self):
        leader = self.c.elect("/primary", "a:80").grant()
        force = self.enterContext(self.cell.begin("unlock", "--force", "/primary"))
        self.assertTrue(leader.lost.wait(cell.deadline(30)))
        self.assertRaises(coord.LockLost, leader.release)
        self.assertEqual(force.wait(), 0)
        (ended,) = [each for each in self.c.changes("/primary") if each.kind == coord.ChangeKind.GRANT]
        grant = ended.grant
        self.assertEqual((ended.author.pid, ended.before), (os.getpid(), b"a:80"))
        self.assertEqual((grant.token, grant.exclusive, grant.end), (leader.token, True, coord.GrantEnd.FORCED))
        self.assertEqual(grant.ended_by.pid, force.process.pid)
        self.assertLessEqual(grant.since, ended.time)

    def test_at_takes_a_revision_a_time_or_an_age(self):
        c = self.c
        absent = c.set("/unrelated", "").modified_revision
        c.set("/conf/gone", "g", parents=True)
        old = c.set("/conf/size", "old")
        then = old.modified_ms / 1000 + 0.1
        cell.until(lambda: time.time() > then + 0.1, 10, "that moment has passed")
        c.set("/conf/size", "newer")
        c.delete("/conf/gone")
        c.set("/conf/later", "")
        for at in (
            old.modified_revision,
            then,
            *(datetime.datetime.fromtimestamp(then, zone) for zone in (None, datetime.UTC)),
        ):
            node = c.get("/conf/size", at=at)
            self.assertEqual((node.value, node.stat.content_bytes), (b"old", 3), at)
            self.assertEqual(values(c.children("/conf", at=at)), {"gone": b"g", "size": b"old"})
        with mock.patch("time.time", return_value=then + 60):
            self.assertEqual(c.get("/conf/size", at=datetime.timedelta(minutes=1)).value, b"old")
        for read in c.get, c.children:
            self.assertRaisesRegex(coord.NoNode, "^/conf: ", read, "/conf", at=absent)

    def test_a_bad_moment_is_named(self):
        for at in "1h", True:
            self.assertRaisesRegex(TypeError, "^at: ", self.c.get, "/", at=at)
        for at in 0, -1, 2**63, 2**64, float("nan"), time.time() + 3600, datetime.timedelta(hours=-1):
            self.assertRaises(coord.Invalid, self.c.get, "/", at=at)
        self.assertRaises(coord.Forgotten, self.c.get, "/", at=datetime.timedelta(days=1))
        self.addCleanup(time.tzset)
        self.enterContext(mock.patch.dict(os.environ, TZ="CET-1CEST,M3.5.0,M10.5.0/3"))
        time.tzset()
        self.assertRaisesRegex(coord.Invalid, "ambiguous", self.c.get, "/", at=datetime.datetime(2025, 10, 26, 2, 30))

    def test_all_pages_are_read(self):
        wanted = {name: name.encode() * 200_000 for name in "abcdefgh"}
        for name, value in wanted.items():
            then = self.c.set(f"/large/{name}", value, parents=True).modified_revision
        self.c.delete("/large", recursive=True)
        self.assertTrue(values(self.c.children("/large", at=then)) == wanted)
        deleted = [each for each in self.c.changes("/large", True) if each.kind == "deleted" and each.before]
        self.assertTrue(sorted(each.before for each in deleted) == list(wanted.values()))

    def test_a_write_that_was_not_recorded_is_a_gap(self):
        revisions = [self.c.set("/hot", str(n)).modified_revision for n in range(110)]
        self.assertTrue(self.c.changes("/hot")[-1].precedes_gap)
        self.assertRaisesRegex(coord.Forgotten, "/hot", self.c.get, "/hot", at=revisions[-3])

    def test_forget_blanks_old_values_also_with_asyncio(self):
        async def main():
            async with coord.aio.Cell(self.cell.endpoints) as c:
                then = (await c.set("/keys/db", "secret", parents=True)).modified_revision
                await c.set("/keys/db", "changed")
                await c.forget("/keys")
                self.assertEqual(values(await c.children("/keys", at=then)), {"db": b"secret"})
                await c.forget("/keys", recursive=True)
                with self.assertRaisesRegex(coord.Forgotten, "/keys/db"):
                    await c.get("/keys/db", at=then)
                return await c.changes("/keys/db")

        writes = [each for each in asyncio.run(main()) if each.kind != "forgot"]
        self.assertEqual([(each.before, each.after) for each in writes], [(None, None), (None, b"changed")])
        then = self.c.get("/keys/db").revision
        self.c.delete("/keys/db")
        self.c.forget("/keys/db")
        self.assertRaises(coord.Forgotten, self.c.get, "/keys/db", at=then)


if __name__ == "__main__":
    cell.main()
