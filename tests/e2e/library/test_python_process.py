#!/usr/bin/python3
"""The Python package and its process: signals, the GIL, the garbage collector, exit and fork."""

import os
import signal
import sys
import textwrap

from support import cell, package


class Signals(package.WithCell):
    def test_ctrl_c_ends_every_wait_and_leaves_no_claim(self):
        program = self.program("""
            c = coord.connect()
            with c.lock("/i/held"), c.semaphore("/i/s", 1), c.lock("/i/mine") as mine:
                for wait in (c.lock("/i/held").acquire, c.lock("/i/a", "/i/held").acquire,
                             c.elect("/i/held").acquire, c.semaphore("/i/s", 1).acquire,
                             mine.lost.wait, c.watch("/i/none").get,
                             lambda: coord.connect(sys.argv[1], timeout=None)):
                    try:
                        threading.Timer(0.1, os.kill, (os.getpid(), signal.SIGINT)).start()
                        wait()
                    except KeyboardInterrupt:
                        print("interrupted")
            print("done")
            time.sleep(600)""", f"127.0.0.1:{cell.free_ports(1)}")
        self.assertEqual(program.line(7), "done")
        self.await_no_claim("/i")

    def test_an_exception_from_another_thread_ends_every_wait_and_leaves_no_claim(self):
        program = self.program("""
            import ctypes
            c = coord.connect()
            def hold():
                with c.lock("/t/mine") as mine:
                    mine.lost.wait(3600)
            def task(wait):
                try:
                    wait()
                except TimeoutError:
                    print("ended")
            def waits(thread):
                return sys._current_frames()[thread.ident].f_code.co_name == "without_mutex"
            with c.lock("/t/held"):
                threads = [threading.Thread(target=task, args=[wait], daemon=True)
                           for wait in (c.lock("/t/held").acquire, hold, c.watch("/t/none").get)]
                for thread in threads:
                    thread.start()
                while not (c.lock("/t/mine").holders() and c.stat("/t/held").lock_waiters_count and all(map(waits, threads))):
                    time.sleep(0.01)
                for thread in threads:
                    ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread.ident), ctypes.py_object(TimeoutError))
                    thread.join()
            print("done")
            time.sleep(600)""")
        self.assertEqual(program.line(3), "done")
        self.await_no_claim("/t")

    def test_an_interrupt_at_any_moment_leaves_no_claim(self):
        """CPython runs signal handlers where a function begins and where a C function has returned.
        A profile function raises at each of these points in turn."""
        program = self.program("""
            import itertools, warnings
            warnings.filterwarnings("ignore", "coroutine .* was never awaited")
            sys.unraisablehook = lambda error: (error.exc_type is KeyboardInterrupt  # in a __del__
                                                or sys.__unraisablehook__(error))
            c = coord.connect()
            reused = c.lock("/any")

            def interrupted(work, point):
                def profile(frame, event, _):
                    nonlocal point
                    if event in ("call", "c_return") and "coord" in frame.f_globals["__name__"]:
                        point -= 1
                        if point < 0:
                            raise KeyboardInterrupt
                try:
                    sys.setprofile(profile)
                    work()
                except KeyboardInterrupt:
                    pass
                sys.setprofile(None)
                return point < 0

            def with_new():
                with c.lock("/any"):
                    pass

            def with_reused():
                with reused:
                    pass

            def acquire_and_release():
                reused.acquire()
                try:
                    reused.release()
                except KeyboardInterrupt:
                    if reused.safe_for:  # the release had not begun
                        reused.release()

            def watch():
                c.watch("/any").close()

            for work in with_new, with_reused, acquire_and_release, watch:
                for point in itertools.count():
                    more = interrupted(work, point)
                    assert reused.acquire(timeout=30), (work, point)
                    reused.release()
                    if not more:
                        break
                assert point > 20, work
            print("done")
            time.sleep(600)""")
        self.assertEqual((program.line(0, 120), program.complained()), ("done", ""))
        self.await_no_claim("/any")

    def test_an_interrupt_in_the_last_statement_of_a_block_leaves_no_claim(self):
        """An operator runs no signal handler, so Python raises at the start of the exit method."""
        self.ends_well(self.program("""
            import _thread, traceback
            class Slow:
                __neg__ = _thread.interrupt_main
            async def block(lock, slow):
                with lock:
                    -slow
            async def async_block(lock, slow):
                async with lock:
                    -slow
            async def main():
                signal.signal(signal.SIGINT, signal.default_int_handler)
                c, other, places = coord.connect(), await coord.aio.connect(), []
                for work, lock in ((block, c.lock("/last/a").grant()), (block, c.lock("/last/b")),
                                   (async_block, other.lock("/last/c"))):
                    try:
                        await work(lock, Slow())
                    except KeyboardInterrupt as error:
                        places.append(traceback.extract_tb(error.__traceback__)[-1].name)
                        assert c.lock(lock.sequencer.path).acquire(timeout=10), work
                assert places == ["__exit__", "__exit__", "__aexit__"], places
            asyncio.run(main())"""))

    def test_a_signal_handler_may_call_the_cell(self):
        program = self.program("""
            c = coord.connect()
            def handle(*_):
                c.exists("/")
                calls.append(1)
                if len(calls) < 200:
                    signal.setitimer(signal.ITIMER_REAL, 0.0005)
            calls = []
            signal.signal(signal.SIGALRM, handle)
            handle()
            while len(calls) < 200:
                c.exists("/")""")
        self.ends_well(program)

    def test_the_lease_outlasts_a_held_gil_and_a_blocked_loop(self):
        program = self.program("""
            import ctypes
            async def main():
                async with coord.aio.connect(ttl=5) as c, c.lock("/busy"), c.watch("/busy-events"):
                    print("held")
                    ctypes.PyDLL(None).sleep(7)  # keeps the GIL
                    await asyncio.sleep(0.01)
            asyncio.run(main())""")
        program.line()
        self.cell.ok("put", "/busy-events", "an event that nobody reads")
        self.ends_well(program)

    def test_a_holder_that_was_paused_knows_at_once(self):
        program = self.program("""
            with coord.connect(ttl=2) as c, c.lock("/paused") as lock:
                sys.setswitchinterval(100)  # no callback runs before the check
                print("held")
                os.kill(os.getpid(), signal.SIGSTOP)
                print(lock.lost.is_set())""")
        program.line()
        self.cell.ok("lock", "/paused", "--", "true")
        program.signal(signal.SIGCONT)
        self.assertEqual((program.wait(), program.line(1)), (1, "True"))
        self.assertIn("LockLost", program.complained())

    def test_a_witness_passes_on_the_locks_of_a_killed_process(self):
        program = self.program("""
            with coord.connect(ttl=60, witness=True) as c, c.lock("/witnessed"):
                print("held")
                time.sleep(600)""")
        program.line()
        program.signal(signal.SIGKILL)
        self.cell.ok("lock", "--wait", "25s", "/witnessed", "--", "true")

    def test_a_witness_can_ignore_subprocesses(self):
        for variable, argument in ("1", None), ("0", True):
            program = self.program(f"""
                import subprocess
                os.environ["COORD_IGNORE_SUBPROCESSES"] = "{variable}"
                idle = subprocess.Popen(["sleep", "60"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
                with coord.connect(ttl=60, witness=True, ignore_subprocesses={argument}).lock("/ignores"):
                    print(idle.pid)
                    time.sleep(600)""")
            self.addCleanup(os.kill, int(program.line()), signal.SIGKILL)
            program.process.kill()
            self.cell.ok("lock", "--wait", "25s", "/ignores", "--", "true")


class Ends(package.WithCell):
    def test_a_program_can_wait_for_all_threads(self):
        self.ends_well(self.program("""
            import logging, queue
            seen = queue.Queue()  # a log record looks up its thread
            logging.getLogger("coord").addFilter(lambda _: seen.put(threading.enumerate()))
            logging.getLogger("coord").setLevel(logging.INFO)
            with coord.connect() as c, c.lock("/all"), c.register("/all-node"):
                for thread in seen.get()[1:]:
                    thread.join()
                while threading.active_count() > 1:
                    time.sleep(0.01)"""))

    def test_a_stack_dump_knows_every_thread(self):
        self.ends_well(self.program("""
            def dump():
                names = {thread.ident: thread.name for thread in threading.enumerate()}
                return [names[ident] for ident in sys._current_frames()]
            with coord.connect() as c, c.lock("/dump"):
                end = time.monotonic() + 10
                while len(sys._current_frames()) > 1:  # the first work may still be in progress
                    assert time.monotonic() < end, dump()
                    time.sleep(0.01)
                import logging
                dumps = []
                logging.getLogger("coord").addFilter(lambda _: dumps.append(dump()))
                with c.register("/dump-node"):
                    c.transaction().delete("/dump-node").create("/dump-node").commit()
                    while not dumps:
                        time.sleep(0.01)
                assert set(dumps[0]) == {"MainThread", "coord"}, dumps"""))

    def test_registrations_go_on_if_no_further_thread_can_start(self):
        for start in "threading.Thread.start", "_thread.start_new_thread":
            self.ends_well(self.program(f"""
                from unittest import mock
                with coord.connect() as c, c.register("/refused"), mock.patch("{start}", side_effect=RuntimeError):
                    for _ in range(3):
                        c.delete("/refused")
                        while not c.exists("/refused"):
                            time.sleep(0.01)"""))

    def said_at_exit(self, text):
        """The order of the imports decides whose exit function runs first."""
        for modules in "multiprocessing.util, coord", "coord, multiprocessing":
            done = cell.run([sys.executable, "-Wignore", "-c", f"import atexit, time, {modules}{textwrap.dedent(text)}"],
                            env=package.environment(self.cell))
            self.assertEqual(self.cell.ctl("stat", "/parent").returncode, 1, "the node ends with the program")
            yield done.stdout + done.stderr

    def test_at_exit_nodes_outlast_the_workers_of_multiprocessing(self):
        for create in "c.register('/parent')", "c.create('/parent', ephemeral=True)":
            self.assertEqual(set(self.said_at_exit(f"""
                def work():
                    awaited.wait()
                    with coord.connect() as c:
                        print(c.exists("/parent"))
                c = coord.connect(ttl=60)
                {create}
                awaited = multiprocessing.get_context("fork").Event()
                multiprocessing.get_context("fork").Process(target=work).start()
                multiprocessing.util.Finalize(None, awaited.set, exitpriority=0)""")), {"True\n"}, create)

    def test_an_exit_function_can_use_a_registration_while_a_pool_exists(self):
        self.assertEqual(set(self.said_at_exit("""
            me = coord.connect(ttl=60).register("/parent", "ready")
            atexit.register(lambda: (me.update("draining"), print(me.registered)))
            pool = multiprocessing.get_context("fork").Pool(1)
            pool.map(abs, [1])""")), {"True\n"})

    def test_a_worker_can_wait_for_a_registration_that_a_block_ends(self):
        self.assertEqual(set(self.said_at_exit("""
            def work():
                with coord.connect() as c:
                    while c.exists("/parent"):
                        time.sleep(0.01)
                print("gone")
            with coord.connect(ttl=60).register("/parent"):
                multiprocessing.get_context("fork").Process(target=work).start()""")), {"gone\n"})

    def test_a_finalizer_may_connect_at_exit(self):
        for before in "pass", "coord.connect().lock('/late').acquire()":
            self.assertEqual(self.ends_well(self.program(f"""
                class Last:
                    def __del__(self):
                        with coord.connect(timeout=None) as c, c.lock("/late"), c.register("/late-node"):
                            print(sys.is_finalizing(), c.exists("/late-node"))
                        coord.connect(ttl=60).create("/late-node", ephemeral=True)
                last = Last()
                {before}""")), ["True True"])
            self.assertNotIn("late-node", self.cell.ok("ls", "/"))

    def test_at_exit_a_lock_outlasts_the_workers_of_multiprocessing(self):
        text = textwrap.dedent("""
            def work():
                with coord.connect() as c:
                    print(c.lock("/workers").acquire(timeout=1))
            coord.connect(ttl=60).lock("/workers").acquire()
            multiprocessing.get_context("fork").Process(target=work).start()""")
        for modules in "multiprocessing.util, coord", "coord, multiprocessing.util":
            done = cell.run([sys.executable, "-Wignore", "-c", f"import {modules}{text}"],
                            env=package.environment(self.cell))
            self.assertEqual((done.stdout, done.stderr), ("False\n", ""))
            self.await_no_claim("/workers")

    def test_exit_with_calls_pending_is_quiet_and_ends_the_session(self):
        program = self.program("""
            c = coord.connect(ttl=60)
            c.lock("/x/held").acquire()
            c.register("/x/node")
            def forever(work):
                while True:
                    work()
            for work in (c.lock("/x/held").acquire, lambda: c.set("/x/busy", ""),
                         lambda: list(c.watch("/x/busy")), lambda: coord.connect().close()):
                threading.Thread(target=forever, args=(work,), daemon=True).start()
            async def pending():
                async with coord.aio.connect() as other, other.lock("/x/other"), other.lock("/x/held"):
                    pass
            loop = asyncio.new_event_loop()
            loop.set_exception_handler(lambda *_: None)
            task = loop.create_task(pending())
            loop.run_until_complete(asyncio.sleep(0.2))
            loop.close()""")
        self.ends_well(program)
        self.assertEqual(self.cell.json("locks", "/x")["locks"], [])
        self.assertNotIn("node", self.cell.ok("ls", "/x"))

    def test_closed_and_forgotten_cells_leave_nothing(self):
        program = self.program("""
            import gc
            def resources():
                gc.collect()
                return len(os.listdir("/proc/self/fd")), len(os.listdir("/proc/self/task"))
            before = resources()
            for i in range(12):
                c = coord.connect(ttl=60)
                cycle = [c, c.watch("/g"), c.observe("/g"), c.lock("/g").__enter__()]
                cycle.append(cycle)
                if i % 2:
                    c.close()
                del c, cycle
                gc.collect()
                gc.collect()
            while resources() != before or coord._connection.connections:
                time.sleep(0.01)
            print("clean")
            time.sleep(600)""")
        self.assertEqual((program.line(), program.complained()), ("clean", ""))
        self.assertEqual(self.cell.json("session", "ls")["sessions"][1:], [])  # but coordctl's own

    def test_a_finalizer_may_call_the_cell_in_any_thread(self):
        self.ends_well(self.program("""
            import gc, subprocess
            class Guard:
                def __init__(self):
                    self.me, self.cell = self, coord.connect()
                    self.grant, self.node = c.lock("/final").grant(), c.register("/final-node")
                def __del__(self):
                    self.grant.release(), self.node.close(), self.cell.close()
                    threads.append(threading.current_thread().name)
            c, threads = coord.connect(timeout=None), []
            c.lock("/final-forced").acquire()
            gc.disable()
            Guard()
            import logging  # a filter starts the collection in the thread that reports the loss
            logging.getLogger("coord").addFilter(lambda _: gc.collect())
            subprocess.run([os.environ["COORD_BIN"] + "/coordctl", "unlock", "--force", "--wait", "0s",
                            "/final-forced"],
                           capture_output=True)
            while not threads or c.exists("/final-node"):
                time.sleep(0.01)
            assert threads == ["coord"] and not c.lock("/final").locked()"""))

    def test_a_held_lock_keeps_its_forgotten_cell_open(self):
        program = self.program("""
            import gc
            coord.connect().lock("/forgotten").acquire()
            gc.collect()
            with coord.connect() as c:
                print(c.lock("/forgotten").acquire(timeout=0.2))""")
        self.assertEqual(self.ends_well(program), ["False"])


class Mocks(package.WithCell):
    def test_autospec_can_spy_on_a_block(self):
        self.ends_well(self.program("""
            from unittest import mock
            def spy(owner, name):
                return mock.patch.object(owner, name, autospec=True, side_effect=getattr(owner, name))
            async def main():
                async with coord.aio.connect() as c:
                    with spy(coord.aio.Lock, "__aexit__") as ends:
                        async with (lock := c.lock("/spied-aio")):
                            pass
                    ends.assert_awaited_once_with(lock, None, None, None)
            with coord.connect() as c:
                for owner, lock in (coord.Lock, c.lock("/spied")), (coord.Grant, c.lock("/spied-grant").grant()):
                    with spy(owner, "__enter__"), spy(owner, "__exit__") as ends, lock:
                        assert lock.locked()
                    ends.assert_called_once_with(lock, None, None, None)
                    assert not lock.locked()
            asyncio.run(main())"""))


class Forks(package.WithCell):
    def test_a_child_has_its_own_session_and_not_its_parents_lock(self):
        program = self.program("""
            import warnings
            warnings.filterwarnings("ignore", ".*multi-threaded")  # of fork, from Python 3.12 on
            c = coord.connect()
            def busy():
                while True:
                    c.exists("/")
            threading.Thread(target=busy, daemon=True).start()
            parent = c.session_id
            with c.lock("/fork") as lock, c.register("/fork-node"), c.watch("/fork"):
                for _ in range(10):
                    if os.fork() == 0:
                        assert lock.lost.is_set() and not c.lock("/fork").acquire(blocking=False)
                        assert c.session_id != parent
                        sys.exit(0)
                    assert os.wait()[1] == 0
                c.check_sequencer(lock.sequencer)
                assert c.exists("/fork-node")""")
        self.ends_well(program)

    def test_so_has_the_child_of_a_fork_without_pythons_hooks(self):
        self.ends_well(self.program("""
            import ctypes
            c = coord.connect()
            with c.lock("/raw") as grant:
                if ctypes.PyDLL(None).fork() == 0:
                    with c, c.lock("/raw-child"):
                        assert grant.lost and not c.lock("/raw").acquire(blocking=False)
                    os._exit(0)
                assert os.wait()[1] == 0
                c.check_sequencer(grant.sequencer)"""))


if __name__ == "__main__":
    cell.main()
