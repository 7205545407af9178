#!/usr/bin/python3
"""The calls of the Python package, blocking and with asyncio."""

import asyncio
import concurrent.futures
import contextlib
import datetime
import os
import pickle
import re
import time
import unittest
from unittest import mock

from support import cell, machines, package, relays, secure
import coord

WAIT_S = cell.deadline(10)


class Nodes(package.Connected):
    def test_a_node_of_a_zookeeper_tree_has_versions_and_an_acl(self):
        relays.init(self.cell, "/tree")
        stat = self.c.set("/tree/zookeeper/config", "x")
        znode = self.c.znode("/tree/zookeeper/config")
        self.assertEqual(znode, coord.Znode(stat, znode.revision, 1, 0, 0, False, None, ((1, "world", "anyone"),)))
        self.assertRaises(coord.Unsupported, self.c.znode, "/")

    def test_nodes_are_written_read_and_deleted(self):
        c = self.c
        first = c.set("/n/é", "grüß", parents=True)
        self.assertEqual(self.cell.ok("get", "/n/é", "-o", "raw").strip(), "grüß")
        second = c.set("/n/é", b"\0\xff", if_generation=first.content_generation)
        self.assertRaises(coord.BadGeneration, c.set, "/n/é", "", if_generation=first.content_generation)
        for freshness in "lease", "quorum", "stale", "cached":
            self.assertEqual(c.get("/n/é", freshness=freshness).value, b"\0\xff")
        self.assertEqual(c.stat("/n/é"), second)
        item = c.create("/n/item-", sequential=True, ephemeral=True)
        self.assertEqual(c.stat(item).owner_session, c.session_id)
        self.assertEqual({name: node.value for name, node in c.children("/n").items()},
                         {item[3:]: b"", "é": b"\0\xff"})
        self.assertRaises(coord.NodeExists, c.create, "/n")
        self.assertRaises(coord.NotEmpty, c.delete, "/n")
        c.delete("/n/é")
        self.assertFalse(c.exists("/n/é"))
        self.assertRaises(coord.NoNode, c.set, "/n/é", "", create=False)

    def test_a_list_has_all_pages(self):
        names = [f"{i:04}" for i in range(1100)]
        for start in range(0, len(names), 100):
            with self.c.transaction() as txn:
                for name in names[start:start + 100]:
                    txn.create("/many/" + name, parents=True)
        self.assertEqual(self.c.list("/many"), names)

    def test_a_transaction_is_whole_or_names_the_part_that_failed(self):
        txn = self.c.transaction().check_absent("/t").set("/t", "1").create("/t/s-", sequential=True)
        self.assertRegex(txn.commit()[1].path, r"^/t/s-\d{20}$")
        with self.assertRaises(coord.NoNode) as caught, self.c.transaction() as txn:
            txn.set("/t", "2").delete("/t/missing")
        self.assertEqual((caught.exception.part, self.c.get("/t").value), (2, b"1"))
        self.assertEqual(pickle.loads(pickle.dumps(caught.exception)).part, 2)

    def test_a_block_commits_once(self):
        with self.c.transaction() as txn:
            changes = txn.create("/once/job-", parents=True, sequential=True).commit()
            self.assertEqual(txn.commit(), changes)
            self.assertRaisesRegex(coord.Invalid, "committed", txn.set, "/once", "")
        with self.c.transaction() as txn:
            self.assertRaises(coord.NoNode, txn.check_exists("/later").create("/once/more").commit)
            self.c.create("/later")
        self.assertEqual(len(self.c.list("/once")), 1)

    def test_a_recursive_delete_checks_its_conditions_first(self):
        with self.c.transaction() as txn:
            for number in range(120):
                txn.create(f"/deep/{number}" + "/a/b" * (number % 50 == 0), parents=True)
        generation = self.c.stat("/deep").content_generation
        self.assertRaises(coord.BadGeneration, self.c.delete, "/deep", recursive=True, if_generation=generation + 1)
        for root in "/", "/ls/local":
            self.assertRaises(coord.Invalid, self.c.delete, root, recursive=True)
        self.assertEqual(len(self.c.list("/deep")), 120)
        self.c.delete("/deep", recursive=True, if_generation=generation)
        self.assertRaises(coord.NoNode, self.c.delete, "/deep", recursive=True)

    def test_bad_arguments_are_named(self):
        c = self.c
        for words, call in (
                ("begin with /", lambda: c.get("a")), ("NUL", lambda: c.set("/a\0b", "")),
                ("UTF-8", lambda: c.get("/\udc80")), ("freshness", lambda: c.get("/", freshness="x")),
                ("if_generation", lambda: c.set("/a", "", if_generation=0)),
                ("begin with /", c.transaction().set("a", "").commit),
                ("timeout", c.lock("/a", timeout=float("nan")).acquire),
                ("delay", c.lock("/a", delay=2**32 / 1000).acquire),
                ("limit", c.semaphore("/a", 0).acquire), ("limit", c.semaphore("/a", 2**32 + 1).acquire),
                ("sequencer", lambda: coord.Sequencer("x").generation),
                ("ttl", lambda: self.connect(ttl=1)), ("endpoints", lambda: coord.connect("::"))):
            self.assertRaisesRegex(coord.Invalid, words, call)
        self.assertRaises(TypeError, c.set, "/a", 5)
        self.assertRaises(coord.TooLarge, c.set, "/a", bytes(2**21))
        self.assertFalse(c.exists("/a"))

    def test_arguments_of_a_wrong_type_are_named(self):
        c = self.c
        for words, call in (
                ("ttl", lambda: self.connect(ttl=None)), ("delay", c.lock("/a", delay=None).acquire),
                ("timeout", c.lock("/a", timeout=datetime.timedelta(1)).acquire),
                ("limit", c.semaphore("/a", 2.5).acquire), ("connect", lambda: pickle.dumps(c))):
            self.assertRaisesRegex(TypeError, words, call)
        self.assertRaisesRegex(coord.Invalid, "content, children or lock", c.watch, "/a", content=False)

    def test_an_error_names_its_path(self):
        c = self.c
        c.set("/taken", "")
        with c.lock("/taken"):
            for path, call in (
                    ("/no/node", lambda: c.get("/no/node")), ("/no/node", lambda: c.set("/no/node", "")),
                    ("/taken", lambda: c.create("/taken")), ("/taken", lambda: c.register("/taken")),
                    ("/taken", c.lock("/taken", timeout=0).__enter__),
                    ("/taken", c.lock("/taken", timeout=0.01).__enter__),
                    ("job", c.lock("job").acquire), ("job", lambda: c.watch("job")),
                    ("/no/node", c.transaction().delete("/no/node").check_exists("/taken").commit)):
                self.assertRaisesRegex(coord.Error, f"^{path}: ", call)

    def test_each_error_of_the_library_has_its_class(self):
        with open(os.path.join(cell.ROOT, "libcoord/include/coord/coord.h"), encoding="utf-8") as file:
            codes = sorted(map(int, re.findall(r"COORD_ERR_\w+ = (\d+)", file.read())))
        classes = coord.Error.__subclasses__()
        self.assertEqual(sorted(kind.code for kind in classes), codes)
        self.assertLessEqual({kind.__name__ for kind in classes}, set(coord.__all__))


class Locks(package.Connected):
    def test_a_lock_excludes_and_fences(self):
        with self.c.lock("/l/a") as lock:
            old = lock.sequencer
            self.assertEqual((old.path, old.exclusive, bool(lock.lost)), ("/l/a", True, False))
            self.assertGreater(lock.safe_for, 0)
            self.c.set("/l/data", "1", if_sequencer=old)
            self.assertFalse(self.c.lock("/l/a").acquire(blocking=False))
            self.assertRaises(coord.LockHeld, self.c.lock("/l/a", timeout=0).__enter__)
            self.assertRaises(TimeoutError, self.c.lock("/l/a", timeout=0.05).__enter__)
            self.assertRaisesRegex(coord.Invalid, "reentrant", lock.acquire)
        self.assertEqual((lock.safe_for, lock.lost.is_set()), (0, False))
        self.assertRaises(coord.NotHeld, lock.release)
        self.assertRaises(coord.StaleSequencer, self.c.check_sequencer, old)
        with lock:
            self.assertGreater(lock.sequencer.generation, old.generation)
        with self.c.lock("/l/a", shared=True), self.c.lock("/l/a", shared=True, timeout=0):
            pass

    def test_threads_share_one_lock_object(self):
        lock = self.c.lock("/shared")

        def work(_):
            with lock:
                self.c.check_sequencer(lock.sequencer)
                return lock.sequencer
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.assertEqual(len(set(pool.map(work, range(20)))), 20)

    def test_a_helper_thread_never_gets_the_token_of_another_holder(self):
        permits = self.c.semaphore("/helped", 2)
        other, helper = (self.enterContext(concurrent.futures.ThreadPoolExecutor(1)) for _ in range(2))
        with permits:
            other.submit(permits.acquire).result()
            self.assertRaisesRegex(coord.Invalid, "several", helper.submit(lambda: permits.sequencer).result)
            other.submit(permits.release).result()
            self.assertEqual(helper.submit(lambda: permits.sequencer).result(), permits.sequencer)

    def test_another_thread_releases_an_acquire_but_not_a_block(self):
        lock = self.c.lock("/handed")
        other = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        with lock:
            self.assertRaisesRegex(coord.NotHeld, "block", other.submit(lock.release).result)
            self.c.check_sequencer(lock.sequencer)
        self.assertTrue(lock.acquire(True, -1))
        other.submit(lock.release).result()
        self.await_no_claim("/handed")

    def test_the_recipes(self):
        with self.c.semaphore("/sem", 2) as a, self.c.semaphore("/sem", 2) as b:
            self.assertNotEqual(a.sequencer.path, b.sequencer.path)
            self.assertFalse(self.c.semaphore("/sem", 2).acquire(timeout=0.05))
        with self.c.lock("/r/b", "/r/a") as both:
            self.assertEqual([(path, s.path) for path, s in both.sequencers.items()],
                             [("/r/b", "/r/b"), ("/r/a", "/r/a")])
        self.assertEqual(self.cell.json("locks")["locks"], [])

    def test_a_revoked_lock_sets_lost_and_raises(self):
        with self.assertRaisesRegex(coord.LockLost, "/forced.*by force") as caught:
            with self.c.lock("/forced") as lock:
                self.revoke("/forced")
                self.assertTrue(lock.lost.wait(WAIT_S))
                raise KeyError
        self.assertIsInstance(caught.exception.__cause__, KeyError)

    def test_a_revoked_lock_passes_on_after_the_block(self):
        with self.assertRaises(coord.LockLost), self.connect(ttl=60).lock("/late") as lock:
            self.enterContext(self.cell.begin("unlock", "--force", "/late"))
            self.assertTrue(lock.lost.wait(WAIT_S))
            self.assertFalse(self.c.lock("/late").acquire(timeout=0.2))
        with self.c.lock("/late", timeout=WAIT_S):
            pass

    def test_a_killed_session_loses_its_locks_and_is_replaced(self):
        c = self.connect(ttl=3)
        with self.assertRaisesRegex(coord.LockLost, "session|force"), c.lock("/killed") as lock:
            self.kill_session(c)
            self.assertTrue(lock.lost.is_set())
        with lock:
            self.assertFalse(lock.lost)

    def test_a_lock_is_lost_when_the_cell_is_silent_for_a_lease(self):
        server = self.cell.servers[0]
        with self.assertRaisesRegex(coord.LockLost, "lease"), self.connect(ttl=2).lock("/silent") as lock:
            server.pause()
            self.addCleanup(server.resume)
            self.assertTrue(lock.lost.wait(WAIT_S))
        server.resume()
        self.await_no_claim("/silent")

    def test_a_kept_lock_outlives_its_cell(self):
        with self.connect() as other, other.lock("/kept") as lock:
            sequencer = lock.keep(3600, "migration")
        self.c.renew(sequencer, 60)
        self.assertFalse(self.c.lock("/kept").acquire(blocking=False))
        self.c.unlock(sequencer)
        self.assertRaises(coord.StaleSequencer, self.c.renew, sequencer)

    def test_an_observer_sees_each_leader(self):
        with self.c.observe("/e") as leaders:
            self.assertIsNone(leaders.get(WAIT_S))
            with self.c.elect("/e", "me") as leadership:
                self.assertEqual(leaders.get(WAIT_S), coord.Leader(b"me", leadership.sequencer))
                self.assertEqual(self.c.observe("/e").get(WAIT_S).value, b"me")
                self.assertEqual(self.c.leader("/e").value, b"me")
            self.assertIsNone(next(leaders))
        self.assertEqual((self.c.leader("/e"), list(leaders)), (None, []))


class Watches(package.Connected):
    def test_a_watch_iterates_until_it_is_closed(self):
        self.c.set("/w/a", "0", parents=True)
        watch = self.c.watch("/w", subtree=True, present=True)
        self.c.set("/w/a", "1")
        self.assertEqual(next(watch).children["a"].value, b"0")
        event = next(watch)
        self.assertEqual((event.kind, event.path, event.value), ("content", "/w/a", b"1"))
        self.assertRaises(coord.Timeout, watch.get, 0.01)
        self.c.delete("/w/a")
        self.assertEqual(self.c.watch("/w/a", from_revision=event.revision).get(WAIT_S).kind, "deleted")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            next(watch)
            rest = pool.submit(lambda: list(watch))
            watch.close()
            self.assertEqual(rest.result(WAIT_S), [])

    def test_a_slow_reader_gets_a_resync_and_the_present_state(self):
        with mock.patch("coord._feeds.QUEUED_MAX", 3), self.c.watch("/slow", present=True) as watch:
            for i in range(6):
                self.c.set("/slow", str(i))
            events = [watch.get(WAIT_S) for _ in range(5)]
            self.assertEqual([e.kind for e in events], ["present", "created", "content", "resync", "present"])
            self.assertEqual(events[-1].value, b"5")
            self.c.set("/slow", "6")
            self.assertEqual(watch.get(WAIT_S).value, b"6")

    def test_forgotten_watches_are_closed(self):
        for _ in range(5):
            self.c.watch("/forgotten")
        cell.until(lambda: self.c.exists("/") and not self.c._connection.handles, 10, "they are closed")

    def test_a_registration_starts_over_after_an_expiry_and_a_watch_says_so(self):
        watch = self.c.watch("/elsewhere")
        with self.c.register("/workers/1", "a") as registration:
            self.assertRaises(coord.NodeExists, self.connect().register, "/workers/1")
            registration.update("b")
            self.kill_session(self.c)
            cell.until(lambda: registration.registered, 10, "it is registered again")
            node = self.c.get("/workers/1")
            self.assertEqual((node.value, node.stat.owner_session), (b"b", self.c.session_id))
        self.assertFalse(self.c.exists("/workers/1") or registration.registered)
        self.assertRaises(coord.Expired, next, watch)

    def test_a_registration_notices_that_its_node_is_gone(self):
        for refusal in contextlib.nullcontext(), mock.patch("coord._feeds.Queue.open", side_effect=coord.Quota):
            with refusal, self.c.register("/replaced", "mine") as registration:  # type: ignore[attr-defined]  # mypy takes a mixed tuple for objects
                self.c.transaction().delete("/replaced").create("/replaced", "another's").commit()
                cell.until(lambda: isinstance(registration.error, coord.NodeExists), 10, "it tries again")
                self.assertFalse(registration.registered)
                self.c.delete("/replaced")
                cell.until(lambda: registration.registered, 10, "it is registered again")
                self.assertEqual(self.c.get("/replaced").value, b"mine")


class Asyncio(package.WithCell):
    def play(self, scene):
        async def main():
            async with asyncio.timeout(WAIT_S), coord.aio.connect(self.cell.endpoints) as c:
                await scene(c)
        asyncio.run(main())

    def test_it_has_the_same_methods(self):
        for name in set(coord.aio.__all__) - {"connect"}:
            blocking, asynchronous = ({n for n in dir(getattr(module, name)) if n[0] != "_"}
                                      for module in (coord, coord.aio))
            self.assertEqual(blocking, asynchronous)

    def test_calls_feeds_and_registrations(self):
        async def scene(c):
            async with c.watch("/aio", children=True, content=False) as watch:
                async with c.register("/aio/me", "here"), c.elect("/aio-e", "me"):
                    async with c.transaction() as txn:
                        txn.check_exists("/aio/me").set("/aio", "1")
                    self.assertEqual((await c.get("/aio")).value, b"1")
                    async for leader in c.observe("/aio-e"):
                        self.assertEqual(leader.value, b"me")
                        break
                self.assertEqual([(await anext(watch)).kind for _ in range(2)],
                                 ["child_added", "child_removed"])
        self.play(scene)

    def test_a_listener_runs_in_its_loop(self):
        async def scene(c):
            kept, removed = asyncio.Queue(), asyncio.Queue()
            c.add_listener(removed.put_nowait)
            c.add_listener(kept.put)
            c.remove_listener(removed.put_nowait)
            await c.close()
            self.assertEqual((await kept.get(), removed.empty()), ("closed", True))
        self.play(scene)

    def test_a_loss_cancels_the_block_and_only_that(self):
        async def scene(c):
            with self.assertRaises(coord.LockLost):
                async with c.lock("/aio-lost"), c.lock("/aio-inner"):
                    self.revoke("/aio-lost")
                    await asyncio.Future()
            self.assertEqual(asyncio.current_task().cancelling(), 0)
            self.assertTrue(await c.lock("/aio-inner").acquire(blocking=False))
        self.play(scene)

    def test_the_helpers_of_a_block_see_its_own_grant(self):
        async def job(permits, all_inside):
            async with permits:
                await all_inside.wait()
                self.assertEqual(await asyncio.to_thread(lambda: permits.sequencer), permits.sequencer)

        async def helper(lock, replaced):
            await replaced.wait()
            return lock.lost.is_set()

        async def scene(c):
            permits, all_inside = c.semaphore("/aio-helped", 3), asyncio.Barrier(3)
            await asyncio.gather(*(job(permits, all_inside) for _ in range(3)))
            lock, replaced = c.lock("/aio-outlived"), asyncio.Event()
            with self.assertRaises(coord.LockLost):
                async with lock:
                    outliving = asyncio.create_task(helper(lock, replaced))
                    self.revoke("/aio-outlived")
                    await asyncio.Future()
            async with lock:
                replaced.set()
                self.assertTrue(await outliving)
        self.play(scene)

    def test_a_cancelled_task_leaves_no_claim(self):
        async def hold(lock):
            async with lock:
                await asyncio.Future()

        async def scene(c):
            for lock in c.lock("/gone/l"), c.elect("/gone/e"), c.semaphore("/gone/s", 1):
                for pause_s in 0, 0.0002, 0.001, 0.005, 0.05:
                    tasks = [asyncio.create_task(hold(lock)) for _ in range(2)]
                    await asyncio.sleep(0)
                    time.sleep(pause_s)  # the grant arrives, and the task has not seen it
                    for task in tasks:
                        task.cancel()
                    for result in await asyncio.gather(*tasks, return_exceptions=True):
                        self.assertIsInstance(result, asyncio.CancelledError)
            self.await_no_claim("/gone")
        self.play(scene)

    def test_more_waiters_than_the_limit_leave_room_for_the_holder(self):
        async def work(c):
            async with c.lock("/crowd"):
                await c.exists("/")

        async def scene(c):
            async with c.lock("/crowd"):
                tasks = [asyncio.create_task(work(c)) for _ in range(1050)]
                await asyncio.sleep(0)
                await c.set("/crowd", "")
                for task in tasks[20:1030]:
                    task.cancel()
            await asyncio.gather(*tasks[:20], *tasks[1030:])
        self.play(scene)


class Connecting(unittest.TestCase):
    def test_a_missing_cell_is_named(self):
        address = f"127.0.0.1:{cell.free_ports(1)}"
        self.assertRaisesRegex(coord.Unavailable, address, coord.connect, [address], timeout=1)

    def test_a_cell_is_chosen_by_name(self):
        with machines.Machines(["red", "blue"], count=1) as several:
            endpoints = several.first.endpoints
            with coord.connect(endpoints, cell="blue") as blue, coord.connect(endpoints) as red:
                self.assertEqual((blue.name, red.name), ("blue", "red"))
                with blue.lock("/ls/blue/same"), red.lock("/same", timeout=0):
                    pass
            self.assertRaisesRegex(coord.Error, "green", coord.connect, endpoints, cell="green", timeout=2)

    def test_tls_by_argument_and_by_environment(self):
        with secure.Secured() as secured:
            with coord.connect(secured.endpoints, tls=secured.certs.user("alice")) as c:
                c.set("/by", "alice")
            with mock.patch.dict(os.environ, secured.environment()), coord.connect() as c:
                self.assertEqual(c.get("/by").value, b"alice")
            self.assertRaisesRegex(coord.Cancelled, "closed", c.get, "/by")


if __name__ == "__main__":
    cell.main()
