#!/usr/bin/python3
"""The one rule of a Python grant, and which grant a call on a shared Lock means."""

import asyncio
import concurrent.futures
import contextlib
import functools
import gc
import multiprocessing.pool
import operator
import sys
import threading
import time

from support import cell, package
import coord

WAIT_S = cell.deadline(10)


class Scene(package.Connected):
    def setUp(self):
        super().setUp()
        self.path = "/" + self._testMethodName
        self.lock = self.c.lock(self.path)
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        self.callers: list = [self.in_pool, operator.call]

    def in_pool(self, *job):
        return self.pool.submit(*job).result(WAIT_S)

    def impatient(self):
        def connect():
            with contextlib.suppress(coord.Unavailable):
                return self.connect(timeout=1, ttl=60)
        return cell.until(connect, 20, "it connects within a second")

    def force(self, holder):
        """The lock passes on, although its holder has not released it."""
        lost = holder.lost
        self.revoke(holder.sequencer.path)
        cell.until(lost.is_set, 10, "the loss is known")
        lost._claim.drop()  # saves the wait for the end of its lease


class Rule(Scene):
    def test_every_end_sets_ended_and_only_a_loss_sets_lost(self):
        for end in coord.Grant.release, self.force, lambda grant: self.c.unlock(grant.keep(60)):
            grant = self.lock.grant()
            self.assertFalse(grant.ended.wait(0.01))
            woken = self.pool.submit(grant.ended.wait)
            end(grant)
            self.assertEqual((woken.result(WAIT_S), grant.lost.is_set()), (True, end == self.force))

    def test_ended_is_set_before_the_release_and_stays_so_under_the_next_grant(self):
        grant = self.lock.grant()
        with contextlib.ExitStack() as paused:
            for server in self.cell.servers:
                server.pause()
                paused.callback(server.resume)
            released = self.pool.submit(grant.release)
            self.assertTrue(grant.ended.wait(WAIT_S))
            self.assertFalse(released.done())
        released.result(WAIT_S)
        with self.lock as later:
            self.assertEqual((bool(grant.ended), bool(later.ended)), (True, False))

    def test_a_keep_with_bad_arguments_changes_nothing(self):
        with self.lock as grant:
            for arguments in (60, "x" * 300), (60, "\udc80"), (0,), (None,), (31 * 86400,):
                self.assertRaises(coord.Invalid, grant.keep, *arguments)
            self.c.check_sequencer(grant.sequencer)

    def test_a_keep_that_the_cell_refuses_is_a_loss(self):
        self.c.create(self.path, ephemeral=True)
        with self.assertRaisesRegex(coord.LockLost, "keep"), self.lock as grant:
            self.assertRaises(coord.Ephemeral, grant.keep, 60)
            self.assertTrue(grant.lost)

    def test_a_keep_without_an_answer_is_a_loss_and_is_undone(self):
        grant = self.impatient().lock(self.path, shared=True).grant()
        with self.silence():
            self.assertRaises(coord.MaybeApplied, grant.keep, 3600)
        self.assertRaises(coord.LockLost, grant.release)
        self.await_no_claim(self.path)

    def test_a_cancelled_keep_is_undone_before_the_cell_closes(self):
        for end in "await c.close()", "pass":
            self.ends_well(self.program(f"""
                async def main():
                    global c
                    c = await coord.aio.connect()
                    grants = [await c.lock(f"{self.path}/{{n}}", shared=n > 9).grant() for n in range(20)]
                    keeps = [asyncio.create_task(grant.keep(3600)) for grant in grants]
                    await asyncio.sleep(0)
                    for keep in keeps:
                        keep.cancel()
                    await asyncio.wait(keeps)
                    {end}
                asyncio.run(main())"""))
            self.await_no_claim(self.path)

    def test_a_decorator_refuses_a_wrapped_body_that_would_run_after_the_release(self):
        def generator():
            yield self.lock.locked()

        async def coroutine():
            return self.lock.locked()

        def wrapped(function, consume=lambda result: result):
            return functools.wraps(function)(lambda: consume(function()))
        for late in (wrapped(generator), wrapped(coroutine), lambda: coroutine(),
                     contextlib.contextmanager(generator)):
            self.assertRaisesRegex(TypeError, "after the release", self.lock(late))
        self.assertTrue(self.lock(wrapped(coroutine, asyncio.run))())
        self.assertTrue(self.lock(wrapped(generator, next))())
        self.assertTrue(next(self.lock(lambda: (each for each in [self.lock.locked()]))()))

    def test_what_an_outage_loses_is_released_after_its_lock_delay(self):
        c = self.connect(ttl=2)
        locks = c.elect(self.path + "/e"), c.semaphore(self.path + "/s", 1), c.lock(self.path, delay=1)
        for lock in locks:
            lock.acquire()
        with self.silence():
            free_from = time.monotonic() + lock.safe_for + 1
            self.assertTrue(all(lock.lost.wait(WAIT_S) for lock in locks))
        with self.lock.grant(WAIT_S):
            self.assertGreater(time.monotonic(), free_from - 0.01)
        self.await_no_claim(self.path)

    def test_a_forgotten_grant_ends_with_its_lease(self):
        for is_killed in False, True:
            c = self.connect(ttl=2)
            grant = c.lock(self.path).grant()
            free_from = time.monotonic() + grant.safe_for
            self.enterContext(self.cell.begin(*(("session", "kill", str(c.session_id)) if is_killed
                                                else ("unlock", "--force", self.path))))
            with self.lock.grant(WAIT_S):
                self.assertTrue(grant.lost and time.monotonic() > free_from - 0.01)

    def test_the_loss_of_one_path_releases_the_others(self):
        self.connect(ttl=2).lock(self.path + "/a", self.path + "/b").acquire()
        self.revoke(self.path + "/a")
        self.await_no_claim(self.path)

    def test_a_block_does_not_begin_with_a_grant_that_is_lost(self):
        async def main():
            async with coord.aio.connect(self.cell.endpoints) as c:
                task = asyncio.create_task(c.lock(self.path).__aenter__())
                await asyncio.sleep(0)
                cell.until(self.lock.locked, 10, "it is granted while the loop is blocked")
                self.revoke(self.path)
                self.in_pool(asyncio.run, c.get(self.path))  # its answer follows the revocation
                with self.assertRaises(coord.NotHeld):
                    await task
                self.await_no_claim(self.path)
        asyncio.run(main())

    def test_a_grant_never_stands_for_the_next(self):
        first = self.in_pool(self.lock.grant)
        self.force(first)
        with self.in_pool(self.lock.grant) as second:
            for _ in range(2):
                self.assertRaises(coord.LockLost, first.release)
            self.c.check_sequencer(second.sequencer)
        with self.lock as third:
            self.assertRaises(coord.NotHeld, second.release)
        with self.lock:
            self.assertEqual((third.safe_for, bool(third.lost), bool(first.lost)), (0, False, True))

    def test_a_try_at_a_silent_cell_raises_at_the_timeout(self):
        c = self.impatient()
        with self.silence(), concurrent.futures.ThreadPoolExecutor() as pool:
            began = time.monotonic()
            tries = [pool.submit(lock.acquire, False)
                     for lock in (c.lock(self.path), c.elect(self.path), c.semaphore(self.path, 2))]
            self.assertEqual({type(each.exception()) for each in tries}, {coord.Timeout})
            cell.measured("a try with a timeout of 1 s gives up a silent cell, s", time.monotonic() - began)
        self.await_no_claim(self.path)


class Blocks(Scene):
    def test_what_an_outage_loses_stays_held_until_its_block_ends(self):
        def survives():
            c = self.connect(ttl=3)
            session = c.session_id
            locks = (c.lock(self.path + "/l", delay=0.001), c.elect(self.path + "/e"),
                     c.semaphore(self.path + "/s", 1), c.lock(self.path + "/g").grant())
            with self.assertRaises(coord.LockLost), contextlib.ExitStack() as stack:
                grants = [stack.enter_context(lock) for lock in locks]
                self.cell.servers[0].kill()  # a new leader renews all leases
                self.assertTrue(all(grant.lost.wait(WAIT_S) for grant in grants))
                self.cell.start()
                cell.until(lambda: c.state == "safe", 30, "the outage is over")
                c.set(self.path, "follows any release")
                held, has_survived = [lock.locked() for lock in locks], c.session_id == session
            self.await_no_claim(self.path)
            return has_survived and held
        self.assertEqual(cell.until(survives, 60, "a session survives"), [True] * 4)

    def test_an_election_that_an_outage_has_lost_is_reported_if_its_block_goes_on(self):
        def survives():
            c = self.connect(ttl=2)
            session = c.session_id
            with self.assertLogs("coord", "WARNING") as log, self.assertRaises(coord.LockLost), c.elect(self.path) as lead:
                self.cell.servers[0].kill()
                self.assertTrue(lead.lost.wait(WAIT_S))
                self.cell.start()
                cell.until(lambda: "still holds" in str(log.output) or c.session_id != session, 20, "it warns")
            return "still holds" in str(log.output)
        cell.until(survives, 60, "a session survives")

    def test_a_lost_grant_that_a_block_still_holds_after_a_lease_is_reported_with_its_place(self):
        c = self.connect(ttl=3)  # longer than the wait of a close
        with self.assertLogs("coord", "WARNING") as log, self.assertRaises(coord.LockLost), contextlib.ExitStack() as stack:
            _, line = stack.enter_context(c.lock(self.path + "/a", self.path)), sys._getframe().f_lineno
            with self.assertRaises(coord.LockLost), c.lock(self.path + "/brief"):
                self.in_pool(c.close)
            warnings = cell.until(lambda: [text for text in log.output if "still holds" in text], 20, "it warns")
        self.assertRegex(warnings[0], f"/a, .* the block that began at {__file__}:{line} still holds it")

    def test_the_loss_of_one_path_leaves_the_others_to_the_block(self):
        with self.assertRaises(coord.LockLost), self.c.lock(self.path + "/a", self.path) as both:
            self.revoke(self.path + "/a")
            self.assertTrue(both.lost.wait(WAIT_S))
            taken = self.lock.acquire(timeout=0.2)
        self.assertFalse(taken)
        self.await_no_claim(self.path)

    def test_a_dropped_generator_ends_its_block_and_then_releases(self):
        def rows(owner):
            with self.lock as grant:
                try:
                    yield
                finally:
                    held.append(grant.safe_for > 0)

        def is_released():
            gc.collect()
            return not self.lock.locked()
        other, held = self.enterContext(multiprocessing.pool.ThreadPool(1)), []
        for advance in (next, lambda each: self.in_pool(next, each), lambda each: other.apply(next, [each]),
                        lambda each: asyncio.run(asyncio.to_thread(next, each))):
            advance(rows(None))
            cell.until(is_released, 10, "it is released")
            cycle: list = []
            cycle.append(rows(cycle))
            advance(cycle[0])
            del cycle
            cell.until(is_released, 10, "it is released by the cycle collector")
        self.assertEqual(held, [True] * 8)

    def test_a_lock_that_is_collected_with_its_generator_outlasts_the_block(self):
        def in_statement(lock, owner):
            with lock as grant, contextlib.ExitStack() as stack:
                yield stack.callback(lambda: held.append(grant.safe_for > 0))

        def on_stack(lock, owner):
            with contextlib.ExitStack() as stack:
                grant = stack.enter_context(lock)
                yield stack.callback(lambda: held.append(grant.safe_for > 0))
        held: list = []
        for rows in in_statement, on_stack:
            cycle: list = []
            cycle.append(rows(self.c.lock(self.path), cycle))
            next(cycle[0])
            del cycle
            gc.collect()
            self.await_no_claim(self.path)
        self.assertEqual(held, [True] * 2)

    def test_a_generator_that_is_dropped_after_its_event_loop_releases(self):
        async def rows():
            async with lock:
                yield

        async def advance():
            await anext(generators[0])
        c = coord.aio.connect(self.cell.endpoints)
        self.addCleanup(lambda: asyncio.run(c.close()))
        lock, generators = c.lock(self.path), [rows()]
        with contextlib.closing(asyncio.new_event_loop()) as loop:
            loop.run_until_complete(advance())
        generators.clear()
        self.await_no_claim(self.path)

    def test_a_keep_without_an_answer_is_undone_only_after_its_block(self):
        with self.assertRaises(coord.LockLost), self.impatient().lock(self.path) as grant:
            with self.silence():
                self.assertRaises(coord.MaybeApplied, grant.keep, 3600)
            taken = self.lock.acquire(timeout=1)
        self.assertFalse(taken)
        self.await_no_claim(self.path)

    def test_a_look_at_the_exit_method_ends_no_block(self):
        method = self.lock.__exit__
        grant = self.lock.__enter__()
        del method
        self.assertGreater(grant.safe_for, 0)

    def test_the_target_of_a_past_block_reports_the_loss_of_a_later_acquire(self):
        for call in self.callers:
            with self.lock as past:
                sequencer = past.sequencer
            call(self.lock.acquire)
            past.check()
            self.assertRaises(coord.NotHeld, past.release)
            self.force(self.lock)
            self.assertRaises(coord.LockLost, past.check)
            self.assertRaises(coord.LockLost, self.in_pool, past.check)
            self.assertEqual((bool(past.lost), past.sequencer), (True, sequencer))
            self.assertRaises(coord.LockLost, call, self.lock.release)
        self.force(self.in_pool(self.lock.__enter__))
        past.check()  # that block is another thread's


class Sharing(Scene):
    def test_the_only_thread_of_a_pool_means_its_own_permit(self):
        permits = self.c.semaphore(self.path, 2)
        pools: tuple = self.in_pool, self.enterContext(multiprocessing.pool.ThreadPool(1)).apply
        for begin, end in ((permits.acquire, permits.release),
                           (permits.__enter__, lambda: permits.__exit__(None, None, None))):
            for order in pools, pools[::-1]:
                tokens = {call: call(lambda: begin() and permits.sequencer) for call in pools}
                for call in order:
                    self.assertEqual(call(lambda: permits.sequencer), tokens[call])
                    call(end)
                    self.assertRaises(coord.StaleSequencer, self.c.check_sequencer, tokens[call])

    def test_a_thread_of_a_larger_pool_does_not(self):
        permits, both = self.c.semaphore(self.path, 2), threading.Barrier(2, timeout=WAIT_S)
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            list(pool.map(lambda _: (permits.acquire(), permits.sequencer, both.wait()), range(2)))
            self.assertRaisesRegex(coord.Invalid, "several", pool.submit(permits.release).result)

    def test_a_release_that_may_be_stale_names_the_grant_that_stays(self):
        for loser in self.callers:
            loser(self.lock.acquire)
            self.force(self.lock)
            sequencer = self.in_pool(lambda: self.lock.acquire() and self.lock.sequencer)
            self.assertIn(sequencer, str(self.pool.submit(self.lock.release).exception()))
            self.c.check_sequencer(sequencer)
            self.assertNotIn(sequencer, str(self.pool.submit(self.lock.release).exception()))
            self.assertFalse(self.lock.locked())

    def test_a_stale_release_does_not_free_the_next_holder(self):
        other = self.enterContext(multiprocessing.pool.ThreadPool(1)).apply
        pairs: list = [(self.in_pool, operator.call), (operator.call, self.in_pool),
                       (self.in_pool, self.in_pool), (other, other)]
        for acquirer, releaser in pairs:
            acquirer(self.lock.acquire)
            self.force(self.lock)
            acquirer(self.lock.acquire)
            self.assertRaises(coord.LockLost, releaser, self.lock.release)
            self.assertTrue(self.lock.locked())
            self.assertRaises(coord.LockLost, releaser, self.lock.release)  # this one may be the loser
            self.assertFalse(self.lock.locked())

    def test_a_caller_that_acquires_again_need_not_release_what_it_lost(self):
        def lead():
            self.lock.acquire()
            self.force(self.lock)
            self.lock.acquire()
            self.lock.release()
            self.assertFalse(self.lock.locked())
        lead()
        self.in_pool(lead)

    def test_a_pool_that_acquires_again_sees_its_new_grant_and_stale_releases_spare_it(self):
        lock = self.lock
        for _ in range(2):
            self.in_pool(lock.acquire)
            self.force(lock)
        self.in_pool(lock.acquire)
        self.in_pool(lock.check)
        sequencer, lost = lock.sequencer, lock.lost
        for _ in range(2):
            self.assertRaises(coord.LockLost, self.in_pool, lock.release)
            self.assertFalse(lost)
            self.c.check_sequencer(sequencer)
        self.assertRaises(coord.LockLost, self.in_pool, lock.release)
        self.await_no_claim(self.path)

    def test_a_loss_that_the_program_has_not_seen_is_not_hidden_by_the_next_grant(self):
        self.lock = self.connect(ttl=2).lock(self.path)
        self.in_pool(self.lock.acquire)
        self.revoke(self.path)
        self.await_no_claim(self.path)
        lost = self.in_pool(lambda: self.lock.acquire() and self.lock.lost)
        self.assertRaisesRegex(coord.Invalid, "several", self.lock.check)
        self.assertRaises(coord.LockLost, self.lock.release)
        self.assertFalse(lost)

    def test_permits_are_only_counted_until_the_program_tells_them_apart(self):
        permits = self.c.semaphore(self.path, 2)
        for job in permits.acquire, permits.acquire, permits.release, permits.release:
            self.in_pool(job)
        for _ in range(2):
            self.in_pool(lambda: permits.acquire() and permits.sequencer)
        self.assertRaisesRegex(coord.Invalid, "several", self.in_pool, permits.release)
        self.assertEqual(len(permits.holders()), 2)

    def test_a_block_in_a_generator_ends_its_own_grant_in_any_thread(self):
        def dependency():
            with permits as grant:
                yield grant
        permits = self.c.semaphore(self.path, 3)
        blocks = [dependency() for _ in range(3)]
        grants = [self.in_pool(next, block) for block in blocks]
        for index in 1, 2, 0:
            self.c.check_sequencer(grants[index].sequencer)
            self.in_pool(list, blocks[index])
            self.assertRaises(coord.StaleSequencer, self.c.check_sequencer, grants[index].sequencer)

    def test_blocks_that_cannot_be_told_apart_end_together(self):
        permits, stacks = self.c.semaphore(self.path, 2), [contextlib.ExitStack() for _ in range(2)]
        for stack in stacks:
            self.in_pool(stack.enter_context, permits)
        stacks[1].close()
        self.assertEqual(len(permits.holders()), 2)
        stacks[0].close()
        self.await_no_claim(self.path)

    def test_an_exit_stack_releases_what_was_pushed_and_not_the_block_of_another(self):
        permits = self.c.semaphore(self.path, 2)
        other = self.in_pool(self.enterContext, permits)
        for take in lambda: permits.acquire() and permits, lambda: self.in_pool(permits.grant):
            with contextlib.ExitStack() as stack:
                stack.push(take())
            self.assertEqual([each.path for each in permits.holders()], [other.sequencer.path])

    def test_an_exit_stack_of_another_does_not_release_the_callers_permit(self):
        permits, stack = self.c.semaphore(self.path, 2), contextlib.ExitStack()
        self.in_pool(stack.enter_context, permits)
        permits.acquire()
        own = permits.sequencer
        stack.close()
        self.c.check_sequencer(own)
        permits.release()
        self.await_no_claim(self.path)

    def test_the_exit_stack_of_a_loser_does_not_end_the_next_holders_block(self):
        def close(stack, grant):
            self.assertRaises(coord.NotHeld, stack.close)
            self.c.check_sequencer(grant.sequencer)
        old = contextlib.ExitStack()
        self.force(self.in_pool(old.enter_context, self.lock))
        with self.lock as grant:
            close(old, grant)
        self.force(self.in_pool(old.enter_context, self.lock))
        with contextlib.ExitStack() as new:
            close(old.pop_all(), new.enter_context(self.lock))
        self.force(self.in_pool(lambda: self.lock.acquire() and old.push(self.lock)))
        with self.lock as grant:
            self.in_pool(close, old, grant)
        self.await_no_claim(self.path)

    def test_only_one_block_takes_over_a_grant(self):
        grant, entered = self.c.lock(self.path, timeout=0).grant(), []

        def enter():
            with contextlib.suppress(coord.LockHeld):
                entered.append(grant.__enter__())

        def switch(frame, event, _):
            if event == "call" and frame.f_code.co_name == "begin_block":
                rival.start()
                rival.join(0.2)  # it may have to wait for this thread
        rival = threading.Thread(target=enter)
        sys.setprofile(switch)
        try:
            enter()
        finally:
            sys.setprofile(None)
        rival.join()
        self.assertEqual(len(entered), 1)

    def test_with_wait_for_the_loser_is_told(self):
        async def job(lock, inside, leave):
            await asyncio.wait_for(lock.acquire(), WAIT_S)
            inside.set()
            await leave.wait()
            await asyncio.shield(lock.release())

        async def main():
            async with asyncio.timeout(WAIT_S), coord.aio.connect(self.cell.endpoints) as c:
                lock, inside, leave = c.lock(self.path), asyncio.Event(), asyncio.Event()
                first = asyncio.create_task(job(lock, inside, leave))
                await inside.wait()
                self.force(lock)
                await job(lock, inside, inside)
                leave.set()
                with self.assertRaises(coord.LockLost):
                    await first
        asyncio.run(main())


if __name__ == "__main__":
    cell.main()
