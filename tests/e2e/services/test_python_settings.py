#!/usr/bin/python3
"""Cell.follow, and a Cell that starts while its servers are away."""

import asyncio
import subprocess
from unittest import mock

from support import cell, package

import coord


class Settings(package.Connected):
    def reaches(self, setting, value):
        cell.until(lambda: setting.current and setting.value == value, 20, "the new value")

    def test_it_follows_creations_changes_and_deletions(self):
        setting = self.c.follow("/all/kinds")
        self.assertIsNone(setting.value)
        for value in b"blue", b"", b"\xff" * 256 * 1024:
            self.c.set("/all/kinds", value, parents=True)
            self.reaches(setting, value)
        self.c.delete("/all", recursive=True)
        self.reaches(setting, None)

    def test_it_keeps_its_value_through_an_outage_and_an_expiry(self):
        self.c.set("/kept", "old")
        own = self.connect(ttl=3, timeout=None)
        self.reaches(setting := own.follow("/kept"), b"old")
        with self.silence():
            cell.until(lambda: not setting.current, 10, "it is not current")
            self.assertEqual(own.follow("/kept").value, b"old")
        self.reaches(setting, b"old")
        self.kill_session(own)
        self.c.set("/kept", "new")
        self.reaches(setting, b"new")
        own.close()
        self.assertEqual((setting.value, setting.current), (b"new", False))

    def test_a_cell_can_start_while_its_servers_are_away(self):
        with self.silence():
            own = self.enterContext(coord.Cell(self.cell.endpoints, timeout=2))
            setting = own.follow("/late")
            self.assertRaises(coord.Unavailable, lambda: setting.value)
            self.assertRaises(coord.Unavailable, own.lock("/late").grant, 0.1)
            self.assertFalse(setting.current)
        self.reaches(setting, None)
        own.lock("/late").grant()

    def test_a_child_begins_with_its_parents_latest_value_and_then_follows(self):
        source = """
            def reach(value):
                while not (setting.value == value and setting.current):
                    time.sleep(0.01)
            setting = coord.Cell(timeout=None).follow("/forked")
            reach(None)
            if os.fork() == 0:
                input()
                print(setting.value, setting.current)
                reach(b"third")
            else:
                print("forked")
                reach(b"second")
                setting.close()
                print("second")
                assert os.wait()[1] == 0"""
        program = self.program(source, stdin=subprocess.PIPE, bufsize=0)
        program.line()
        self.c.set("/forked", "second")
        program.line(1)
        with self.silence():
            program.process.stdin.write(b"\n")
            self.assertEqual(program.line(2), "b'second' False")
        self.c.set("/forked", "third")
        self.ends_well(program)

    def test_a_path_has_one_setting_and_their_number_is_bounded(self):
        with mock.patch("coord._setting.FOLLOWED_MAX", 1):
            self.assertIs(setting := self.c.follow("/one"), self.c.follow("/one"))
            self.assertRaisesRegex(coord.Quota, "follows 1 settings", self.c.follow, "/two")
            setting.close()
            setting.close()
            self.assertFalse(setting.current)
            self.reaches(self.c.follow("/two"), None)

    def test_a_bad_path_is_named(self):
        self.assertRaisesRegex(coord.Invalid, "no path", lambda: self.c.follow("no path").value)

    def test_under_asyncio_only_an_await_waits(self):
        async def main():
            async with own:
                self.assertEqual((await setting).value, b"blue")
                await own.set("/aio", "red")
                self.reaches(setting, b"red")  # while the loop is blocked

        self.c.set("/aio", "blue")
        own = coord.aio.Cell(self.cell.endpoints, timeout=None)
        with self.silence():
            setting = own.follow("/aio")
            self.assertRaises(coord.Unavailable, lambda: setting.value)
        asyncio.run(main())


if __name__ == "__main__":
    cell.main()
