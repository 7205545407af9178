#!/usr/bin/python3
"""A Python lock does not pass on while its holder may still work: after force, a close, or a returned future."""

import asyncio
import collections
import concurrent.futures
import contextlib
import itertools
import multiprocessing.pool
import tempfile
import threading
from unittest import mock

from support import cell, package
import coord
import coord.aio

WAIT_S = cell.deadline(10)
YEAR_S = 365 * 86400


class Scene(package.Connected):
    def setUp(self):
        super().setUp()
        self.path = "/" + self._testMethodName
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(2))

    def assert_held(self):
        self.assertFalse(self.c.lock(self.path).acquire(timeout=0.2))

    def assert_passes_on(self):
        self.c.lock(self.path).grant(WAIT_S).release()


class Force(Scene):
    def test_a_forced_lock_passes_on_at_its_release(self):
        for kills, has_block in itertools.product((False, True), repeat=2):
            with self.subTest(kills=kills, has_block=has_block):
                holder = self.connect(ttl=60)
                grant = holder.lock(self.path).grant()
                with self.assertRaises(coord.LockLost), grant if has_block else contextlib.nullcontext():
                    force = ("session", "kill", str(holder.session_id)) if kills else ("unlock", "--force", self.path)
                    self.cell.ctl(*force, "--wait", "0s")
                    if kills:  # a new stream makes the session hear of it
                        self.cell.kill_all()
                        self.cell.start()
                    self.assertTrue(grant.lost.wait(3 * WAIT_S))
                    self.assert_held()
                    grant.check() if has_block else grant.release()
                self.assert_passes_on()

    def test_a_grant_without_a_block_is_released_when_its_safe_time_ends(self):
        holder = self.connect(ttl=2)
        grant = holder.lock(self.path).grant()
        with self.silence():
            self.assertTrue(grant.lost.wait(WAIT_S))
            self.assertEqual(holder._connection.grants, set())  # the session may yet survive

    def test_a_stuck_thread_loses_only_its_own_lock(self):
        holder = self.connect(ttl=4)
        session = holder.session_id
        holder.register(self.path + "-instance", "x")
        other, leadership = holder.lock(self.path + "-other").grant(), holder.elect(self.path + "-primary", "a").grant()
        with self.assertRaises(coord.LockLost), holder.lock(self.path) as stuck:
            self.revoke(self.path)
            successor = self.c.lock(self.path).grant(2 * WAIT_S)  # without a release, and so after a lease
            self.assertTrue(stuck.lost.is_set())
        holder.set(self.path + "-other", "still mine", if_sequencer=other.sequencer)
        self.assertEqual((other.lost.is_set(), leadership.lost.is_set(), holder.session_id), (False, False, session))
        self.assertEqual(self.cell.ok("get", self.path + "-instance").strip(), "x")
        self.c.set(self.path, "the late release has changed nothing", if_sequencer=successor.sequencer)

    def test_the_fixture_revokes_a_lock_without_waiting_for_its_holder(self):
        import coord.testing

        folder = self.enterContext(tempfile.TemporaryDirectory())
        with mock.patch.dict("os.environ", COORD_BIN=cell.BIN), coord.testing.Server(folder) as server:
            self.assertRaisesRegex(RuntimeError, "cannot revoke '/job'", server.revoke, "/job")
            with coord.connect(server.endpoints, ttl=60) as holder:
                with self.assertRaises(coord.LockLost), holder.lock("/job") as grant:
                    server.revoke("/job")
                    self.assertTrue(grant.lost.wait(WAIT_S))
                    self.assertIn("revoking", server.ctl("locks", "/job"))


class Tokens(Scene):
    def test_the_token_of_several_paths_is_above_those_of_all_earlier_holders(self):
        def token_of(holder, *paths):
            with holder.lock(*paths) as grant:
                return grant.token

        first, second = self.path + "/a", self.path + "/b"
        with self.c.lock(second):
            earlier = self.pool.submit(token_of, self.connect(), second)
            cell.until(lambda: len(self.c.lock(second).waiters()) == 1, WAIT_S, "one waiter")
            later = self.pool.submit(token_of, self.connect(), first, second)
            cell.until(lambda: len(self.c.lock(second).waiters()) == 2, WAIT_S, "two waiters")
        self.assertGreater(later.result(WAIT_S), earlier.result(WAIT_S))


class Close(Scene):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch("coord._connection.BLOCKS_S", 0.1))

    def test_the_grant_of_another_thread_lasts_until_its_release_or_the_threads_end(self):
        for take, releases in itertools.product(("acquire", "grant"), (False, True)):
            holder, has_it, goes_on = self.connect(ttl=60), threading.Event(), threading.Event()
            lock = holder.lock(self.path)
            self.addCleanup(goes_on.set)

            def work():
                grant = getattr(lock, take)()
                has_it.set()
                goes_on.wait()
                if releases:
                    with contextlib.suppress(coord.LockLost):
                        (lock if grant is True else grant).release()

            self.pool.submit(work) if releases else threading.Thread(target=work).start()
            self.assertTrue(has_it.wait(WAIT_S))
            holder.close()
            self.assert_held()
            goes_on.set()
            self.assert_passes_on()

    def test_the_grant_of_another_task_lasts_until_the_tasks_end(self):
        async def main(take):
            async with coord.aio.connect(self.cell.endpoints, ttl=60) as holder:
                has_it = asyncio.Event()

                async def work():
                    await asyncio.wait_for(getattr(holder.lock(self.path), take)(), WAIT_S)
                    has_it.set()
                    await asyncio.Event().wait()

                task = asyncio.create_task(work())
                await has_it.wait()
            self.assert_held()
            task.cancel()
            await asyncio.wait([task])
            self.assert_passes_on()

        for take in "acquire", "grant":
            asyncio.run(main(take))

    def test_the_grant_of_a_pools_job_ends_with_that_job(self):
        others = self.enterContext(multiprocessing.pool.ThreadPool(2))
        alone = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        for run in (
            lambda job: others.apply(job),
            lambda job: self.pool.submit(job).result(),
            lambda job: alone.submit(job).result(),
        ):
            holder = self.connect(ttl=60)
            run(holder.lock(self.path).grant)
            holder.close()
            self.assert_passes_on()

    def test_the_grant_of_a_pools_only_thread_lasts_through_a_later_job(self):
        alone = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        holder, works, goes_on = self.connect(ttl=60), threading.Event(), threading.Event()
        self.addCleanup(goes_on.set)

        def work():
            works.set()
            goes_on.wait()

        alone.submit(holder.lock(self.path).grant)
        alone.submit(work)
        self.assertTrue(works.wait(WAIT_S))
        holder.close()
        self.assert_held()
        goes_on.set()
        self.assert_passes_on()

    def test_the_callers_own_grant_ends_at_once(self):
        holder = self.connect(ttl=60)
        holder.lock(self.path).acquire()
        holder.close()
        self.assert_passes_on()


class Futures(Scene):
    def calls(self, c):
        yield lambda work: c.lock(self.path)(work)()
        yield lambda work: c.lead(self.path, "", lambda _: work())
        yield lambda work: c.once(self.path, YEAR_S, lambda _: work())

    def fail_now(self):
        raise OSError("the mail server is down")

    def step(self, ended):
        self.assert_held()
        ended.append(True)

    def test_the_work_ends_with_its_last_future(self):
        def parts(ended):
            return self.fail_now, lambda: self.step(ended)

        others = self.enterContext(multiprocessing.pool.ThreadPool(1))
        shapes = (
            lambda ended: self.pool.submit(lambda: (self.step(ended), self.fail_now())),
            lambda ended: {others.apply_async(self.step, [ended]): self.pool.submit(self.fail_now)},
            lambda ended: dict(enumerate(map(self.pool.submit, parts(ended)))).values(),
            lambda ended: collections.deque(map(self.pool.submit, parts(ended))),
            lambda ended: map(self.pool.submit, parts(ended)),
            lambda ended: self.pool.map(lambda part: part(), parts(ended)),
            lambda ended: {"eu": list(map(self.pool.submit, parts(ended)))},
            lambda ended: [({"eu": self.pool.map(lambda part: part(), parts(ended))},)],
        )
        for call, shape in itertools.product(self.calls(self.connect()), shapes):
            ended = []
            self.assertRaisesRegex(OSError, "mail server", call, lambda: shape(ended))
            self.assertTrue(ended)
        for is_due in True, False:
            self.assertEqual(self.c.once(self.path, YEAR_S, lambda _: self.pool.submit(int)), is_due)

    def test_once_runs_a_lazy_map(self):
        with self.assertRaisesRegex(OSError, "mail server"):
            self.c.once(self.path, YEAR_S, lambda _: map(lambda part: self.pool.submit(part), [self.fail_now]))
        self.assertTrue(self.c.once(self.path, YEAR_S, lambda _: self.pool.map(str, [1])))

    def test_the_caller_gets_its_iterators_whole(self):
        locked = self.c.lock(self.path)(lambda result: result)
        processes = self.enterContext(concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")))
        for result in iter([1, 2]), (n for n in (1, 2)), self.pool.map(int, "12"), processes.map(int, "12"):
            self.assertEqual(list(locked(result)), [1, 2])
        self.assertRaises(ValueError, locked, processes.map(int, "x"))
        self.assertEqual(next(locked(map(str, itertools.count()))), "0")
        self.assertEqual([future.result() for future in locked(map(self.pool.submit, [int, str]))], [0, ""])

    def test_the_search_ends_at_its_depth_and_in_cycles(self):
        locked = self.c.lock(self.path)(lambda result: result)
        nested = self.pool.submit(self.fail_now)
        for _ in range(8):
            nested = [nested]
            self.assertRaisesRegex(OSError, "mail server", locked, nested)
        locked([nested])
        cycle = []
        cycle += [cycle] * 1000
        self.assertIs(locked(cycle), cycle)

    def test_the_search_runs_no_method_of_a_subclass(self):
        class Row(list):
            __iter__ = self.fail

        rows = [Row()]
        self.assertIs(self.c.lock(self.path)(lambda: rows)(), rows)

    def test_async_work_ends_with_its_last_future(self):
        async def work():
            return [self.pool.submit(self.fail_now), asyncio.create_task(asyncio.to_thread(self.step, ended))]

        async def main():
            async with coord.aio.connect(self.cell.endpoints) as c:
                for call in self.calls(c):
                    with self.assertRaisesRegex(OSError, "mail server"):
                        await call(work)
                    self.assertTrue(ended.pop())
                self.assertTrue(await c.once(self.path, YEAR_S, lambda _: asyncio.sleep(0, self.pool.submit(int))))

        ended = []
        asyncio.run(main())

    def test_a_loss_cancels_the_returned_tasks_before_the_release(self):
        async def part():
            try:
                self.revoke(self.path)
                await asyncio.Event().wait()
            finally:
                await asyncio.to_thread(self.step, ended)

        async def main():
            async with coord.aio.connect(self.cell.endpoints, ttl=60) as c:
                with self.assertRaises(coord.LockLost):
                    await c.once(self.path, YEAR_S, lambda _: asyncio.sleep(0, [asyncio.create_task(part())]))
                self.assertTrue(ended)

        ended = []
        asyncio.run(main())


if __name__ == "__main__":
    cell.main()
