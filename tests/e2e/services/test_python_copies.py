#!/usr/bin/python3
"""Cell.follow_node, Cell.follow_leader and registrations in the background."""

import asyncio
import os
import pathlib
import queue
import threading
import time
from unittest import mock

from support import byzantine, cell, package

import coord


def reaches(copy, state):
    cell.until(lambda: copy.current and copy.latest == state, 20, f"the copy is {state}")


def names(copy, value):
    cell.until(lambda: copy.current and (copy.latest and copy.latest.value) == value, 20, f"the leader is {value}")


def registers(registration):
    cell.until(lambda: registration.registered and not registration.error, 20, "it is registered")


class AnyCell(package.Connected):
    def test_all_three_are_set_up_again_in_the_next_session(self):
        own = self.enterContext(coord.Cell(self.cell.endpoints, ttl=6))
        folder, leader = own.follow_node("/again"), own.follow_leader("/again-leader")
        me = own.register("/again/me", "here", background=True)
        for value in b"first", b"second":
            registers(me)
            self.assertEqual(self.c.stat("/again/me").owner_session, own.session_id)
            with self.c.elect("/again-leader", value):
                self.c.set("/again", value)
                reaches(folder, coord.NodeState(value, {"me": b"here"}))
                names(leader, value)
                self.kill_session(own)
            names(leader, None)

    def test_a_registration_waits_for_a_predecessor_and_returns_after_a_deletion(self):
        predecessor = self.connect()
        predecessor.create("/heir", "old", ephemeral=True)
        with self.assertLogs("coord", "WARNING") as logged:
            me = self.c.register("/heir", "new", background=True)
            cell.until(lambda: isinstance(me.error, coord.NodeExists), 20, "it waits")
            me.update("newer")
            cell.stays(lambda: not me.registered and self.c.get("/heir").value == b"old", 0.5, "it leaves the node")
            predecessor.close()
            registers(me)
        self.assertEqual(len([line for line in logged.output if "/heir" in line]), 1, logged.output)
        self.assertEqual(self.c.get("/heir").value, b"newer")
        self.cell.ok("rm", "/heir")
        cell.until(lambda: self.c.exists("/heir"), 20, "the node is back")
        registers(me)
        me.close()
        self.assertFalse(self.c.exists("/heir"))


class Byzantine(AnyCell):
    @classmethod
    def setUpClass(cls):
        cls.cell = own = cls.enterClassContext(byzantine.Byzantine())
        cls.enterClassContext(mock.patch.dict(os.environ, COORD_TLS=own.tls))


class Restored(package.Connected):
    def test_all_three_go_on_after_a_restore(self):
        server, backup = self.cell.servers[0], self.cell.top + "/backup"
        folder, leader = self.c.follow_node("/app"), self.c.follow_leader("/leader")
        registers(me := self.c.register("/app/me", "here", background=True))
        self.cell.ok("backup", backup)
        self.c.set("/app", "lost")
        self.c.delete("/app/me")
        self.c.elect("/leader", "lost").grant()
        reaches(folder, coord.NodeState(b"lost", {"me": b"here"}))
        names(leader, b"lost")
        server.kill()
        server.directory += "-restored"
        place = "--dir", server.directory, "--address", server.address
        cell.run([cell.COORDD, "restore", *place, "--first", "--no-wait", backup], check=True)
        self.cell.start()
        reaches(folder, coord.NodeState(b"", {"me": b"here"}))
        names(leader, None)
        registers(me)
        self.assertEqual(self.c.stat("/app/me").owner_session, self.c.session_id)


class Copies(package.Connected):
    def test_a_copy_has_the_value_and_the_direct_children(self):
        for path in "/folder", "/ls/local/folder":
            with self.c.follow_node(path) as folder:
                reaches(folder, coord.NodeState(None, {}))
                self.c.set("/folder/b/deep", "ignored", parents=True)
                reaches(folder, coord.NodeState(b"", {"b": b""}))
                for node, state in ("/a", (b"", {"a": b"1", "b": b""})), ("", (b"1", {"a": b"1", "b": b""})):
                    self.c.set("/folder" + node, "1")
                    reaches(folder, coord.NodeState(*state))
                self.c.set("/folder/b", "2")
                reaches(folder, coord.NodeState(b"1", {"a": b"1", "b": b"2"}))
                self.assertEqual(list(folder.latest.children), ["a", "b"])
                self.c.delete("/folder", recursive=True)
                reaches(folder, coord.NodeState(None, {}))

    def test_on_change_sees_whole_transactions_and_ends_with_the_latest_state(self):
        seen = []
        self.c.follow_node("/pair", lambda state: seen.append(dict(state.children)))
        self.c.create("/pair")
        for number in range(50):
            self.c.transaction().set("/pair/a", str(number)).set("/pair/b", str(number)).commit()
        cell.until(lambda: seen[-1:] == [{"a": b"49", "b": b"49"}], 20, "the last state")
        self.assertEqual([state for state in seen if state.get("a") != state.get("b")], [])

    def test_on_change_may_block_call_the_cell_and_fail(self):
        seen, go = queue.Queue(), threading.Event()

        def on_change(state):
            seen.put((state.value, self.c.exists("/ready")))
            go.wait()
            raise KeyError

        with mock.patch("threading.excepthook") as hook:
            copy = self.c.follow_node("/slow", on_change)
            self.assertEqual(seen.get(timeout=cell.deadline(20)), (None, True))
            for value in b"skipped", b"last":
                self.c.set("/slow", value)
                reaches(copy, coord.NodeState(value, {}))
            go.set()
            self.assertEqual(seen.get(timeout=cell.deadline(20)), (b"last", True))
            cell.until(lambda: hook.call_count == 2, 20, "both errors are reported")

    def test_a_closed_copy_keeps_its_state_and_calls_nothing(self):
        seen = []
        closed = self.c.follow_node("/closed", seen.append)
        cell.until(lambda: seen, 20, "the first state")
        closed.close()
        self.c.set("/closed", "later")
        self.c.follow_node("/closed", seen.append)
        cell.until(lambda: len(seen) > 1, 20, "the other copy's state")
        self.assertEqual([state.value for state in seen], [None, b"later"])
        self.assertEqual((closed.current, closed.latest.value), (False, None))

    def test_on_change_may_close_the_cell_and_a_close_waits_for_it(self):
        def slow(state):
            steps.put("began")
            time.sleep(0.2)
            steps.put("ended")

        own, steps = self.connect(), queue.Queue()
        own.follow_node("/ready", lambda _: steps.put(own.close()))
        steps.get(timeout=cell.deadline(20))
        self.c.follow_node("/ready", slow)
        steps.get(timeout=cell.deadline(20))
        self.c.close()
        self.assertEqual(steps.get_nowait(), "ended")
        self.assertRaises(coord.Cancelled, self.c.follow_leader, "/ready")

    def test_they_return_before_the_cell_runs_and_are_not_current_in_an_outage(self):
        with self.silence():
            own = self.enterContext(coord.Cell(self.cell.endpoints, ttl=3, timeout=None))
            folder, leader = own.follow_node("/early"), own.follow_leader("/early-leader")
            me = own.register("/early/me", "first", background=True)
            me.update("here")
            self.assertEqual((folder.current, leader.current, me.registered), (False, False, False))
        reaches(folder, state := coord.NodeState(b"", {"me": b"here"}))
        names(leader, None)
        with self.silence():
            cell.until(lambda: not (folder.current or leader.current or me.registered), 20, "none is current")
            self.assertEqual((folder.latest, leader.latest), (state, None))
        reaches(folder, state)
        registers(me)

    def test_bad_arguments_raise_at_once_and_the_number_is_bounded(self):
        with self.silence():
            for start in self.c.follow_node, self.c.follow_leader, lambda path: self.c.register(path, background=True):
                self.assertRaisesRegex(coord.Invalid, "no path: does not begin with /", start, "no path")
            self.assertRaises(coord.TooLarge, self.c.register, "/large", bytes(2**21), background=True)
        for on_change in "text", asyncio.sleep:
            self.assertRaisesRegex(TypeError, "on_change", self.c.follow_node, "/a", on_change)
        with mock.patch("coord._copies.COPIES_MAX", 1):
            with self.c.follow_node("/a"):
                self.assertRaisesRegex(coord.Quota, "follows 1 nodes", self.c.follow_leader, "/b")
            names(self.c.follow_leader("/b"), None)

    def test_a_lasting_refusal_is_reported_until_it_ends(self):
        for number in range(9):
            self.c.set(f"/huge/{number}", bytes(256 * 1024), parents=True)
        self.c.create("/leaf", ephemeral=True)
        with self.assertLogs("coord", "WARNING") as logged:
            folder, me = self.c.follow_node("/huge"), self.c.register("/leaf/me", background=True)
            self.assertRaises(coord.TooLarge, folder.get)
            cell.until(lambda: isinstance(me.error, coord.Ephemeral), 20, "the refusal")
            self.c.delete("/huge", recursive=True)
            self.c.delete("/leaf")
            reaches(folder, coord.NodeState(None, {}))
            registers(me)
        self.assertEqual((len(logged.output), folder.error), (2, None), logged.output)

    def test_a_forked_child_reads_in_its_own_session(self):
        source = """
            with coord.Cell() as cell:
                copy = cell.follow_node("/forked")
                copy.get()
                if os.fork() == 0:
                    cell.set("/forked", "new")
                    print(copy.latest.value)
                else:
                    assert os.wait()[1] == 0"""
        self.assertEqual(self.ends_well(self.program(source)), ["b'new'"])

    def test_an_idle_service_does_not_wake(self):
        # With this lease, the session itself wakes every 20 s. A poll would wake a thread each second.
        source = """
            cell = coord.Cell(ttl=60)
            copies = cell.follow_node("/idle", id), cell.follow_leader("/idle-leader", id)
            waiting, own = (cell.register(f"/idle/{name}", background=True) for name in ("taken", "free"))
            while not (waiting.error and own.registered and all(copy.current for copy in copies)):
                time.sleep(0.05)
            print("idle")
            signal.pause()"""

        def switches():
            statuses = pathlib.Path(f"/proc/{program.process.pid}/task").glob("*/status")
            try:
                return [line for path in statuses for line in path.read_text().splitlines() if "voluntary" in line]
            except OSError:  # a thread has just ended
                return [object()]

        def sleeps():
            before = switches()
            time.sleep(3)
            return switches() == before

        with self.c.elect("/idle-leader"), self.c.register("/idle/taken"):
            program = self.program(source)
            program.line()
            cell.until(sleeps, 30, "no thread wakes for 3 s")

    def test_under_asyncio_on_change_runs_in_the_loop(self):
        async def main():
            seen, failures = asyncio.Queue(), []
            asyncio.get_running_loop().set_exception_handler(lambda _, context: failures.append(context["exception"]))

            async def on_leader(leader):
                await seen.put(leader and leader.value)
                raise KeyError

            with self.silence():
                folder, leader = own.follow_node("/aio"), own.follow_leader("/aio-leader", on_leader)
                me = own.register("/aio/me", "here", background=True)
                self.assertRaises(coord.Unavailable, lambda: folder.latest)
            async with asyncio.timeout(cell.deadline(30)), own, me, leader:
                self.assertEqual((await seen.get(), await leader.get()), (None, None))
                async with own.elect("/aio-leader", "me"):
                    self.assertEqual(await seen.get(), b"me")
                    reaches(folder, coord.NodeState(b"", {"me": b"here"}))  # while the loop is blocked
                self.assertIsNone(await seen.get())
            self.assertEqual([type(error) for error in failures], [KeyError] * 3)

        own = coord.aio.Cell(self.cell.endpoints, timeout=None)
        self.assertRaises(coord.Unsupported, own.follow_node, "/aio", print)
        asyncio.run(main())

    def test_under_asyncio_a_cancellation_that_leaves_on_change_is_reported_and_the_calls_go_on(self):
        failures = []

        async def main():
            seen, loop = asyncio.Queue(), asyncio.get_running_loop()
            loop.set_exception_handler(lambda _, context: failures.append(type(context["exception"])))

            async def on_change(state):
                seen.put_nowait(state.value)
                never = loop.create_future()
                if state.value == b"fails in a group":
                    async with asyncio.TaskGroup() as group:
                        group.create_task(asyncio.wait_for(never, 0))
                if state.value == b"is cancelled":
                    never.cancel()
                await never

            await own.set("/cancelled", "is cancelled")
            own.follow_node("/cancelled", on_change)
            for value in b"is cancelled", b"fails in a group", b"is cancelled", b"runs until the loop ends":
                await own.set("/cancelled", value)
                self.assertEqual(await asyncio.wait_for(seen.get(), cell.deadline(10)), value)

        own = coord.aio.Cell(self.cell.endpoints)
        asyncio.run(main())
        asyncio.run(own.close())
        self.assertEqual(failures, [asyncio.CancelledError, ExceptionGroup, asyncio.CancelledError])


if __name__ == "__main__":
    cell.main()
