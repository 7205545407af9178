#!/usr/bin/python3
"""What closing a Python cell, or the interpreter's exit, does to running blocks and to everything else."""

import asyncio
import concurrent.futures
import signal
import subprocess
import threading

from support import cell, package

import coord

WITHIN_LEASE_S = 30  # the sessions have a lease of 60 s


class Closing(package.Connected):
    def passes_on(self, path):
        self.c.lock(path).grant(WITHIN_LEASE_S).release()

    def block(self, lock):
        """Holds the lock in a thread that ignores its loss. Returns the grant, and a function that ends the block."""
        granted, may_end = concurrent.futures.Future(), threading.Event()

        def hold():
            with self.assertRaisesRegex(coord.LockLost, "closed"), lock as grant:
                granted.set_result(grant)
                may_end.wait()

        def end():
            may_end.set()
            held.result()

        held = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(hold)
        self.addCleanup(may_end.set)
        return granted.result(cell.deadline(10)), end

    def test_each_block_keeps_its_lock_until_it_ends(self):
        own = self.connect(ttl=60)
        own.create("/each-session", ephemeral=True)
        own.register("/each/registered")
        locks = own.lock("/each/a", "/each/b"), own.elect("/each/e"), own.semaphore("/each/s", 1)
        blocks = [self.block(lock) for lock in (*locks, own.lock("/each/registered"))]
        own.close()
        for grant, end in blocks:
            self.assertEqual((grant.lost.is_set(), grant.safe_for), (True, 0))
            self.c.check_sequencer(grant.sequencer)
            end()
            self.await_no_claim(grant.sequencer.path)
        cell.until(lambda: not self.c.exists("/each-session"), 10, "the session has ended")

    def test_a_block_keeps_its_lock_beyond_a_lease(self):
        own = self.connect(ttl=5)
        _, end = self.block(own.lock("/beyond"))
        with self.assertLogs("coord") as logs:
            own.close()
            self.assertFalse(self.c.lock("/beyond").acquire(timeout=5))
            cell.until(lambda: "still holds it" in str(logs.output), 10, "a warning")
        end()
        self.passes_on("/beyond")

    def test_all_else_ends_while_a_block_runs(self):
        own, states = self.connect(ttl=60), []
        own.add_listener(states.append)
        own.lock("/else/plain").grant()
        own.register("/else/node")
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        grant, _ = self.block(own.lock("/else/block"))
        waits = [pool.submit(own.lock("/else/block").acquire), pool.submit(own.watch("/else/none").get)]
        self.cell.wait_in_line("/else/block")
        with self.assertRaises(coord.LockLost), own.lock("/else/mine"):
            own.close()
            self.passes_on("/else/mine")
        self.passes_on("/else/plain")
        for wait in *waits, pool.submit(own.get, "/"):
            self.assertIsInstance(wait.exception(cell.deadline(10)), coord.Cancelled)
        cell.until(lambda: not (self.c.exists("/else/node") or self.c.lock("/else/block").waiters()), 10, "they end")
        cell.until(lambda: "closed" in states, 10, "the listener is told")
        self.c.check_sequencer(grant.sequencer)

    def test_a_task_is_cancelled_and_cleans_up_under_its_lock(self):
        async def main():
            async def work():
                async with own.lock("/task") as grant:
                    try:
                        held.set()
                        await asyncio.Event().wait()
                    finally:
                        await closed.wait()
                        self.c.check_sequencer(grant.sequencer)

            held, closed = asyncio.Event(), asyncio.Event()
            async with coord.aio.connect(self.cell.endpoints, ttl=60) as own:
                task = asyncio.create_task(work())
                await held.wait()
            closed.set()
            with self.assertRaises(coord.LockLost) as lost:
                await task
            self.assertIsNone(lost.exception.__cause__)

        asyncio.run(main())
        self.passes_on("/task")

    def test_a_signal_handler_does_not_release_the_block_that_it_interrupts(self):
        source = """
            import functools
            def forgets(number, frame):
                del number, frame
                c.close()
            def resets(number, frame):
                signal.signal(number, signal.SIG_DFL)
                c.close()
            with coord.connect() as other:
                for handler in forgets, resets, functools.partial(lambda *_: c.close(), 1):
                    c = coord.connect(ttl=60)
                    signal.signal(signal.SIGTERM, handler)
                    try:
                        with c.lock("/handled", timeout=30) as grant:
                            signal.raise_signal(signal.SIGTERM)
                            print(grant.lost.is_set(), other.lock("/handled").locked())
                    except coord.LockLost:
                        pass"""
        self.assertEqual(self.ends_well(self.program(source)), ["True True"] * 3)

    def test_at_the_exit_the_lock_of_a_stuck_thread_passes_on_with_the_death(self):
        source = """
            class Last:
                def __del__(self, read=os.read, write=os.write):
                    write(1, b"finalizing\\n"), read(0, 1)
            sys.last = Last()
            def stuck():
                with c.lock("/stuck"):
                    held.set()
                    time.sleep(600)
            c, held = coord.connect(ttl=60), threading.Event()
            c.lock("/stuck-plain").acquire()
            threading.Thread(target=stuck, daemon=True).start()
            held.wait()"""
        for is_killed in False, True:
            program = self.program(source, stdin=subprocess.PIPE)
            program.line()
            self.passes_on("/stuck-plain")
            self.assertFalse(self.c.lock("/stuck").acquire(timeout=0.3))
            if is_killed:
                program.signal(signal.SIGKILL)
            else:
                program.process.stdin.close()
                self.ends_well(program)
            self.passes_on("/stuck")


if __name__ == "__main__":
    cell.main()
