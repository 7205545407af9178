#!/usr/bin/python3
"""The main use of the Python package. It needs only Python, cffi and pytest."""

import asyncio
import concurrent.futures
import os
import pathlib
import queue
import sys

from support import cell, package
import coord

WAIT_S = cell.deadline(10)

FIXTURES = """
import asyncio, coord, pytest

def test_both_cells(coord_cell, coord_aio_cell):
    with coord_cell.lock("/job"):
        assert asyncio.run(coord_aio_cell.lock("/job").locked())

def test_an_outage(coord_aio_cell, coord_outage):
    with coord_outage(), pytest.raises(TimeoutError):
        asyncio.run(asyncio.wait_for(coord_aio_cell.exists("/"), 0.2))
    assert asyncio.run(coord_aio_cell.exists("/"))
"""


class Basics(package.Connected):
    def test_a_decorated_function_runs_alone(self):
        @self.c.lock("/counter")
        def count(_):
            self.c.set("/counter", self.c.get("/counter").value + b"x")

        async def main():
            async with coord.aio.connect(self.cell.endpoints) as c:
                @c.lock("/counter")
                async def count_too():
                    await c.set("/counter", (await c.get("/counter")).value + b"x")
                self.assertRaises(TypeError, c.lock("/counter"), count)
                await asyncio.gather(*(count_too() for _ in range(10)))

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            pool.map(count, range(10))
            asyncio.run(main())
        self.assertEqual(self.c.get("/counter").value, b"x" * 20)
        self.assertRaises(TypeError, self.c.lock("/counter"), main)

    def test_a_lock_says_who_holds_and_who_waits(self):
        rival = self.connect()
        self.enterContext(self.c.lock("/who/below"))
        for make in lambda c: c.lock("/ls/local/who"), lambda c: c.semaphore("/who", 1):
            lock = make(self.c)
            self.assertEqual((lock.locked(), lock.holders(), lock.waiters()), (False, [], []))
            with concurrent.futures.ThreadPoolExecutor() as pool, lock:
                pool.submit(make(rival)(lambda: None))
                waiter, = cell.until(lock.waiters, 10, "the rival waits")
                holder, = lock.holders()
                self.assertEqual((make(rival).locked(), holder.pid, holder.session_id, waiter.session_id),
                                 (True, os.getpid(), self.c.session_id, rival.session_id))
        self.c.lock("/noted").grant().keep(60, "disk swap")
        self.assertEqual(self.c.lock("/noted").holders()[0].note, "disk swap")

    def test_transient_locks_leave_no_node(self):
        c = self.c
        for lock in (c.lock("/orders/1", transient=True), c.lock("/orders/1", shared=True, transient=True),
                     c.lock("/orders/1", "/orders/2", transient=True),
                     c.semaphore("/orders/1", 2, transient=True), c.elect("/orders/1", "me", transient=True)):
            with lock:
                self.assertTrue(c.stat("/orders/1").transient)
            self.assertFalse(c.exists("/orders"))
        c.unlock(c.lock("/orders/1", transient=True).grant().keep(60))
        self.assertFalse(c.exists("/orders"))

    def test_only_a_lock_that_is_to_be_kept_does_not_wait_for_permits(self):
        with self.c.semaphore("/paused", 2):
            self.assertRaises(coord.LockHeld, self.c.lock("/paused").grant, timeout=0)
            kept = self.c.lock("/paused", to_keep=True).grant(timeout=0).keep(60)
            self.assertRaises(coord.LockHeld, self.c.semaphore("/paused", 2).grant, timeout=0)
            self.c.unlock(kept)

    def test_an_expiry_reaches_grants_listeners_the_log_and_watches_that_resume(self):
        states = queue.Queue()
        self.c.add_listener(lambda state: states.put((state, state == "safe" and self.c.exists("/"))))
        watch, leaders = self.c.watch("/news", present=True, resume=True), self.c.observe("/e", resume=True)
        with self.assertLogs("coord") as logs:
            with self.assertRaises(coord.LockLost), self.c.lock("/job") as grant:
                self.kill_session(self.c)
                self.assertTrue(grant.lost.wait(WAIT_S))
            told = list(iter(lambda: states.get(timeout=WAIT_S), ("safe", True)))
        self.assertEqual(told[-1], ("expired", False))
        for words in "/job: the lock was lost", r"session \d+: expired":
            self.assertRegex("\n".join(logs.output), "WARNING:coord:" + words)
        self.assertRaises(coord.StaleSequencer, self.c.set, "/news", "0", if_sequencer=grant.sequencer)
        self.c.set("/news", "1")
        self.assertEqual([(event.kind, event.value) for event in (watch.get(WAIT_S) for _ in range(3))],
                         [("present", None), ("resync", None), ("present", b"1")])
        with self.c.elect("/e", "me") as me:
            self.assertEqual([leaders.get(WAIT_S), leaders.get(WAIT_S)],
                             [None, coord.Leader(b"me", me.sequencer, missed=True)])
        self.c.close()
        self.assertEqual((states.get(timeout=WAIT_S)[0], self.c.state), ("closed", "closed"))

    def test_the_fixtures_give_a_test_its_cell(self):
        pathlib.Path(self.cell.top, "test_mine.py").write_text(FIXTURES)
        done = cell.run([sys.executable, "-m", "pytest", "-q", "test_mine.py"], 60, cwd=self.cell.top,
                        env=package.environment(self.cell))
        self.assertIn("2 passed", done.stdout)


if __name__ == "__main__":
    cell.main()
