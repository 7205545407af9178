#!/usr/bin/python3
"""A property test. Threads, pools and tasks share a Lock, through force, outages, keep() and
cancellations. Never two are inside, no loss goes unnoticed, and nothing stays held.

The seed chooses what each worker does, and the faults. The scheduler chooses the rest."""

import ast
import asyncio
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import random
import re
import sys
import threading
import time
import traceback
import unittest

from support import cell, package
import coord

SEEDS, FAULTS = cell.sized((1, 12), (5, 60))
STEPS_BETWEEN = 12
PATH = "/shared"
# Without introspection, a Lock with several grants may refuse to say which is the caller's.
REFUSED = [coord.Invalid] if os.environ.get("COORD_NO_INTROSPECTION") == "1" else []
OUTAGE = (coord.Expired, coord.Unavailable, coord.MaybeApplied, TimeoutError)


class Visit:
    """One worker's use of the lock."""

    def __init__(self, play, chance):
        self.play, self.chance = play, chance
        self.is_stale = False  # the cell said so while the worker was inside

    @contextlib.contextmanager
    def inside(self, holder):
        play, lost, sequencer = self.play, holder.lost, holder.sequencer
        with play.mutex:
            others = [other for other in play.inside.values() if not other]
            assert lost or not others, "two are inside"
            play.inside[sequencer] = lost
        try:
            yield sequencer
        finally:
            with play.mutex:
                del play.inside[sequencer]

    def work(self, sequencer):
        """Stays for a fault that is due."""
        self.play.strike()
        try:
            self.play.judge.check_sequencer(sequencer)
        except coord.StaleSequencer:
            self.is_stale = True

    def stay(self, holder):
        with contextlib.suppress(*REFUSED), self.inside(holder) as sequencer:
            self.work(sequencer)

    async def stay_in_task(self, holder):
        with contextlib.suppress(*REFUSED), self.inside(holder) as sequencer:
            await asyncio.to_thread(self.work, sequencer)

    def in_pool(self, *job):
        return self.play.pool.submit(*job).result()

    def unlock(self, kept):
        with contextlib.suppress(coord.StaleSequencer):
            self.play.judge.unlock(kept)

    def block(self, lock):
        with lock as grant:
            self.stay(self.chance.choice((lock, grant)))

    def acquire(self, lock):
        if lock.acquire(timeout=self.chance.choice((0, 0.002, None))):
            self.stay(lock)
            lock.release()

    def job(self, lock):
        self.in_pool(self.acquire, lock)

    def grant(self, lock):
        grant = self.in_pool(lock.grant)
        self.stay(grant)
        self.in_pool(grant.release)

    def generator(self, lock):
        def dependency():
            with lock as grant:
                yield grant
        self.stay(self.in_pool(next, block := dependency()))
        self.in_pool(list, block)

    def keep(self, lock):
        with lock as grant:
            with contextlib.suppress(coord.Invalid):
                grant.keep(3600, "x" * 300)
            self.stay(grant)
            self.unlock(grant.keep(3600))

    async def async_block(self, lock):
        async with lock as grant:
            await self.stay_in_task(self.chance.choice((lock, grant)))

    async def wait_for(self, lock):
        await asyncio.wait_for(lock.acquire(), self.chance.choice((0.002, 600)))
        try:
            await self.stay_in_task(lock)
        finally:
            await asyncio.shield(lock.release())

    async def async_keep(self, lock):
        async with lock as grant:
            if self.chance.random() < 0.5:
                asyncio.current_task().cancel()
            self.unlock(await grant.keep(3600))


class Play:
    def __init__(self, test, seed):
        self.test, self.seed, self.judge = test, seed, test.connect(ttl=60, timeout=None)
        self.own, self.aio = test.connect(ttl=2), coord.aio.connect(test.cell.endpoints, ttl=2)
        self.pool = test.enterContext(concurrent.futures.ThreadPoolExecutor(4))
        self.mutex, self.striking = threading.Lock(), threading.Lock()
        self.inside, self.counts, self.steps = {}, collections.Counter(), 0
        self.faults = ([self.force] * 9 + [self.kill] * 2 + [self.outage]) * (FAULTS // 12)
        self.chance = random.Random(seed)
        self.chance.shuffle(self.faults)

    def force(self):
        self.test.cell.ctl("unlock", "--force", "--wait", "0s", PATH)

    def kill(self):
        self.test.cell.ctl("session", "kill", str(self.chance.choice((self.own, self.aio)).session_id))

    def outage(self):
        with self.test.silence():
            cell.until(lambda: "safe" not in (self.own.state, self.aio.state), 20, "the leases end")

    def strike(self):
        self.steps += 1
        if self.steps % STEPS_BETWEEN == 0:
            with self.striking:
                if self.faults:
                    self.faults.pop()()
                    time.sleep(self.chance.random() / 50)  # the next holder may overtake this one

    @contextlib.contextmanager
    def visit(self, chance):
        visit = Visit(self, chance)
        try:
            yield visit
            assert not visit.is_stale, "a loss went unnoticed"
            self.counts["done"] += 1
        except (coord.NotHeld, asyncio.CancelledError, *OUTAGE) as error:
            self.counts[type(error).__name__] += 1
        except BaseException:
            traceback.print_exc()  # the close makes the others fail too
            self.faults.clear()
            self.own.close()
            raise

    def thread(self, lock, chance):
        while self.faults:
            with self.visit(chance) as v:
                chance.choice((v.block, v.acquire, v.job, v.grant, v.generator, v.keep))(lock)

    async def task(self, lock, chance):
        while self.faults:
            with self.visit(chance) as v:
                task = asyncio.create_task(chance.choice((v.async_block, v.wait_for, v.async_keep))(lock))
                if chance.random() < 0.3:
                    asyncio.get_running_loop().call_later(10 ** chance.uniform(-4, -1), task.cancel)
                await task

    async def run(self):
        asyncio.get_running_loop().set_default_executor(concurrent.futures.ThreadPoolExecutor(16))
        chances = [random.Random(f"{self.seed} {i}") for i in range(8)]
        with self.own:
            async with self.aio:
                lock, aio_lock = self.own.lock(PATH), self.aio.lock(PATH)
                await asyncio.gather(*(asyncio.to_thread(self.thread, lock, each) for each in chances[:4]),
                                     *(self.task(aio_lock, each) for each in chances[4:]))
                await asyncio.to_thread(self.test.await_no_claim, PATH)


class SharedLock(package.Connected):
    def test_never_two_inside_no_loss_unnoticed_nothing_left(self):
        for seed in range(cell.SEED, cell.SEED + SEEDS):
            play = Play(self, seed)
            asyncio.run(play.run())
            print(f"seed {seed}: {dict(play.counts)}")
            self.assertLessEqual({"done", "LockLost", "CancelledError"}, set(play.counts))

    def test_a_stale_block_or_job_never_frees_the_next_holder(self):
        """Both end in the thread that has acquired the lock again."""
        def block():
            with lock as grant:
                yield grant
        lock, rival = self.c.lock("/stale"), self.connect().lock("/stale")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            lost = pool.submit(next, stale := block()).result().lost  # type: ignore[attr-defined]  # mypy cannot infer the result
            self.revoke("/stale")
            self.assertTrue(lost.wait(cell.deadline(10)))
            lost._claim.drop()  # saves the wait for the end of its lease
            with contextlib.suppress(coord.LockLost), lock:
                with contextlib.suppress(coord.LockLost):
                    list(stale)
                was_free = rival.acquire(blocking=False)  # the block's end could hide a failed assertion
            self.assertFalse(was_free)
            self.await_no_claim("/stale")

            pool.submit(lock.acquire).result()
            self.revoke("/stale")
            cell.until(lambda: lock.lost, 10, "it is lost")
            pool.submit(lock.acquire).result()
            self.assertRaises(coord.LockLost, pool.submit(lock.release).result)
            self.assertFalse(rival.acquire(blocking=False))


class WithoutIntrospection(unittest.TestCase):
    def test_no_two_callers_hold_one_lock(self):
        done = cell.run([sys.executable, __file__, "SharedLock"], cell.sized(120, 900),
                        env={**os.environ, "COORD_NO_INTROSPECTION": "1"})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("2 passed", done.stdout + done.stderr)

    def test_no_other_module_reads_frames_or_private_attributes(self):
        """Private attributes that the package itself defines are its own."""
        trees = {path.name: ast.parse(path.read_text()) for path in pathlib.Path(coord.__file__).parent.glob("*.py")}
        del trees["_introspection.py"]
        nodes = [(name, node) for name, tree in trees.items() for node in ast.walk(tree)]
        own = {getattr(node, field, None) for _, node in nodes for field in ("name", "id", "attr")
               if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) or isinstance(getattr(node, "ctx", None), ast.Store)}
        used = [(name, node.attr) for name, node in nodes if isinstance(node, ast.Attribute)]
        used += [(name, node.args[1].value) for name, node in nodes if isinstance(node, ast.Call)
                 and ast.unparse(node.func) in ("getattr", "setattr") and isinstance(node.args[1], ast.Constant)]
        self.assertEqual([use for use in used if re.match(r"(_(?!_)|f_|co_)", use[1]) and use[1] not in own], [])


if __name__ == "__main__":
    cell.main()
