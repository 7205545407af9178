#!/usr/bin/python3
"""More tasks than a session has locks share one cell."""

import asyncio
import contextlib
import unittest

from support import cell, package
import coord
import coord.aio

CROWD = 1100  # a session has at most 1,024 locks


class Crowds(package.WithCell, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.own = await self.enterAsyncContext(coord.aio.connect(self.cell.endpoints, ttl=60, timeout=60))

    async def begin(self, job, count=CROWD):
        tasks = [asyncio.create_task(job(number)) for number in range(count)]
        await asyncio.sleep(0)
        return tasks

    async def finish(self, tasks):
        await asyncio.wait_for(asyncio.gather(*tasks), cell.deadline(cell.sized(60, 300)))
        admission = self.own._connection.admission
        self.assertEqual((admission.load, admission.lines, admission.holders), (0, {}, {}))

    async def test_a_crowd_at_one_lock_keeps_nobody_from_another_and_is_served_in_order(self):
        order = []

        async def job(number):
            async with self.own.lock("/outer"):
                order.append(number)

        async def helper():
            async with self.own.lock("/inner", timeout=cell.deadline(20)):
                pass

        async with self.own.lock("/outer"):
            tasks = await self.begin(job)
            await helper()
            await asyncio.create_task(helper())
            async with self.own.lock("/free", timeout=0):
                pass
            self.assertFalse(await asyncio.create_task(self.own.lock("/outer").acquire(timeout=0.05)))
            for task in tasks[1::2]:
                task.cancel()
            await asyncio.wait(tasks[1::2])
        await self.finish(tasks[::2])
        self.assertEqual(order, list(range(0, CROWD, 2)))

    async def test_all_permits_are_held_while_the_crowd_waits(self):
        limit, inside, leave = cell.sized(30, 1000), set(), asyncio.Event()

        async def job(number):
            async with self.own.semaphore("/permits", limit):
                inside.add(number)
                self.assertLessEqual(len(inside), limit)
                await leave.wait()
                inside.remove(number)

        holders = await self.begin(job, limit)
        await asyncio.to_thread(cell.until, lambda: len(inside) == limit, 120, "all permits are held")
        waiters = await self.begin(lambda number: job(limit + number))
        async with self.own.lock("/other", timeout=cell.deadline(20)):
            self.assertFalse(any(task.done() for task in waiters))
        served = cell.sized(limit, CROWD)
        for task in waiters[served:]:
            task.cancel()
        await asyncio.gather(*waiters[served:], return_exceptions=True)
        leave.set()
        await self.finish(holders + waiters[:served])

    async def test_each_task_gets_its_own_locks_when_there_is_room(self):
        paths, inside, full = 50, set(), asyncio.Event()

        async def job(number):
            async with self.own.lock(*(f"/own/{number}-{k}" for k in range(paths))):
                inside.add(number)
                if len(inside) == 1000 // paths:
                    full.set()
                await full.wait()

        await self.finish(await self.begin(job, 25))

    async def test_one_holder_of_too_many_is_refused(self):
        async with contextlib.AsyncExitStack() as stack:
            for number in range(16):
                await stack.enter_async_context(self.own.lock(*(f"/many/{number}-{k}" for k in range(64))))
            with self.assertRaisesRegex(coord.Quota, "1024 locks"):
                await self.own.lock("/one-more").acquire()
        await self.finish([])

    async def test_a_close_ends_all_waits(self):
        await self.own.lock("/closed").acquire()
        tasks = await self.begin(lambda _: self.own.lock("/closed").acquire())
        await self.own.close()
        ends = await asyncio.wait_for(asyncio.gather(*tasks, return_exceptions=True), cell.deadline(60))
        self.assertEqual({type(end) for end in ends}, {coord.Cancelled})


if __name__ == "__main__":
    cell.main()
