#!/usr/bin/env python3
"""The sessions that a gateway keeps for speed: the spares of released claims, and the session for writes."""

import concurrent.futures
import contextlib
import os
import pathlib
import select
import signal
import time
import unittest
import urllib.parse
from unittest import mock

from support import cell, gateways, secure

SPARES_MAX = 64
PAUSE_S = 0.2  # between two orders, which is far from a tight loop
TRY = {"try": True}


class Scene(unittest.TestCase):
    def setUp(self):
        self.cell = secure.Secured()
        self.fault = pathlib.Path(self.cell.top, "fault")
        disk = os.path.join(cell.HELPERS, "failing-disk.so")
        with mock.patch.dict(os.environ, COORD_FAILING_DISK=str(self.fault), LD_PRELOAD=disk):
            self.enterContext(self.cell)
        self.user = "--tls-dir", str(self.cell.certs.user("app"))  # no quota applies to an operator

    def gateway(self, *options):
        g = self.enterContext(gateways.Resuming(self.cell, *self.user, *options))
        for _ in range(2):  # these reads follow the gateway's two questions about its quota
            g.ask("GET", "/v1/nodes/order")
        return g

    def limit(self, count):
        self.cell.ok("quota", "set", "--who", "app", f"sessions={count}")

    def sessions(self):
        return {one["session"] for one in self.cell.json("session", "ls")["sessions"] if one["principal"] == "app"}

    def holder(self, g, path):
        return g.ask("GET", "/v1/holders" + path)["holders"][0]["session"]

    def order(self, g, **fields):
        """Returns the session that held the lock."""
        claim = g.hold("/order", **fields)
        session = self.holder(g, "/order")
        g.release(claim).expect(204)
        return session

    def with_extras(self):
        """Returns a gateway with its main session, the session for writes, and a spare."""
        g = self.gateway()
        g.ask("PUT", "/v1/nodes/setting", b"1").expect(200)
        self.order(g)
        return g


class Spares(Scene):
    def test_orders_at_an_ordinary_pace_share_a_session(self):
        self.limit(100)
        self.cell.ok("acl", "set", "/order", "app=write")
        self.cell.ok("acl", "set", "/", "anyone=none")
        g, used = self.gateway(), set()
        for work_s in 0, 1.1, 0:
            claim = g.hold("/order")
            used.add(self.holder(g, "/order"))
            time.sleep(work_s)
            g.release(claim)
            time.sleep(PAUSE_S)
        self.assertEqual(len(used), 1)

    def test_only_claims_with_the_same_ttl_and_delay_share_one(self):
        g = self.gateway()
        self.assertEqual(len({self.order(g), self.order(g, ttl_ms=59000), self.order(g, delay_ms=1)}), 3)

    def test_their_number_is_bounded(self):
        g = self.gateway()

        def burst():
            claims = [g.hold(f"/burst/{number}") for number in range(SPARES_MAX + 10)]
            used = self.sessions()
            for request in [g.send("DELETE", f"/v1/locks/{claim['id']}") for claim in claims]:
                request.wait().expect(204)
            time.sleep(PAUSE_S)
            return used

        self.assertLessEqual(len(burst() & burst()), 1 + SPARES_MAX)

    def test_killed_extra_sessions_are_replaced(self):
        g = self.with_extras()
        for session in sorted(self.sessions(), reverse=True)[:-1]:
            self.cell.ctl("session", "kill", "--wait", "0s", str(session))
        self.order(g, **TRY)
        cell.until(lambda: g.ask("PUT", "/v1/nodes/setting", b"2").status == 200, 20, "writes go on")

    def test_an_outdated_record_frees_no_later_lock_of_its_session(self):
        for first, later in ("/a", "/b"), ("/c", "/c"):
            g = self.gateway()
            old = g.hold(first)
            outdated, session = g.file.read_bytes(), self.holder(g, first)
            g.release(old)
            new = g.hold(later)
            self.assertEqual(self.holder(g, later), session)
            g.stop(signal.SIGKILL)
            g.file.write_bytes(outdated)
            for _ in range(2):
                g.start()
                g.reach(g.renew(old), "lost")
                g.release(old).expect(204)
                self.assertEqual(
                    [one["token"] for one in g.ask("GET", "/v1/holders" + later)["holders"]], [new["token"]]
                )
                g.stop(signal.SIGKILL)

    def test_nor_does_that_lock_lose_its_delay(self):
        g, terms = self.gateway(), {"ttl_ms": 3000, "delay_ms": 2000}
        old = g.hold("/a", **terms)
        outdated = g.file.read_bytes()
        g.release(old)
        new = g.hold("/b", **terms)
        g.stop(signal.SIGKILL)
        g.file.write_bytes(outdated)
        g.start()
        g.hold("/b")
        self.assertGreater(time.monotonic(), new.until + 2)


class Writes(Scene):
    @contextlib.contextmanager
    def hanging_disk(self):
        self.fault.write_text("hang")
        try:
            yield
        finally:
            self.fault.unlink()

    def test_a_read_does_not_wait_for_the_writes_of_others(self):
        self.cell.ok("put", "/setting", "1")
        g = self.gateway("--deadline", "20s")
        for _ in "while the session for writes opens", "when it is open":
            with self.hanging_disk():
                writes = [g.send("PUT", f"/v1/nodes/written/{number}", b"x") for number in range(40)]
                for target in "nodes/setting", "nodes/setting?wait_ms=1", "children/":
                    g.ask("GET", "/v1/" + target, If_None_Match='"0"').expect(200)
                self.assertEqual(select.select([write.link.sock for write in writes], [], [], 0)[0], [])
            for write in writes:
                write.wait().expect(200)

    def test_a_read_does_not_wait_for_the_check_of_a_scheduled_job(self):
        g = self.gateway("--deadline", "20s")
        job = {"sequencer": g.hold("/job")["sequencer"], "called_ms": int(time.time() * 1000), "period_ms": 60000}
        with self.hanging_disk():
            check = g.send("POST", "/v1/once/check?" + urllib.parse.urlencode(job))
            for _ in range(10):  # the check reads first, so only a later read follows its write
                g.ask("GET", "/v1/nodes/job").expect(200)
            self.assertEqual(select.select([check.link.sock], [], [], 0)[0], [])
        self.assertTrue(check.wait().expect(200)["due"])

    def test_many_writers_share_few_commits(self):
        def applied():
            return self.cell.json("status")["members"][0]["applied"]

        g = self.with_extras()
        before = applied()
        with self.hanging_disk():
            writes = [g.send("PUT", "/v1/nodes/setting", b"x") for _ in range(400)]
            g.ask("GET", "/v1/nodes/setting").expect(200)
        for write in writes:
            write.wait().expect(200)
        self.assertLess(applied() - before, 400 // 32)

    def test_a_read_sees_every_write_that_was_answered(self):
        def write_and_read(number):
            for value in range(25):
                g.ask("PUT", f"/v1/nodes/{number}", b"%d" % value).expect(200)
                self.assertEqual(g.ask("GET", f"/v1/nodes/{number}").body, b"%d" % value)

        g = self.gateway()
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(write_and_read, range(4)))


class Quota(Scene):
    def test_one_session_is_enough_for_reads_and_writes(self):
        g = self.gateway()
        self.limit(1)
        g.ask("PUT", "/v1/nodes/setting", b"1").expect(200)
        self.assertEqual(g.ask("GET", "/v1/nodes/setting").body, b"1")
        self.assertEqual(g.claim("/a").expect(429)["error"], "QUOTA")

    def test_a_refused_claim_gets_the_extra_sessions(self):
        g = self.with_extras()
        self.limit(3)
        for request in [g.send("POST", "/v1/locks", {"path": path, "ttl_ms": 59000, **TRY}) for path in ("/a", "/b")]:
            request.wait().expect(200)
        g.ask("PUT", "/v1/nodes/setting", b"2").expect(200)
        self.assertEqual(g.claim("/c").expect(429)["error"], "QUOTA")

    def keeps_at(self, count):
        g = self.with_extras()
        self.limit(count)
        g.ask("POST", "/v1/kept", {"path": "/kept", "keep_ms": 60000}).expect(200)

    def test_so_does_a_kept_lock_whose_first_session_is_refused(self):
        self.keeps_at(3)

    def test_so_does_a_kept_lock_whose_second_session_is_refused(self):
        self.keeps_at(4)

    def write_until_one_session_is_left(self, g):
        def is_left():
            g.ask("PUT", "/v1/nodes/setting", b"1").expect(200)
            return len(self.sessions()) == 1

        cell.until(is_left, 20, "only the main session is left")

    def test_half_of_a_quota_is_left_to_other_processes(self):
        self.limit(3)
        self.write_until_one_session_is_left(self.with_extras())
        self.gateway().hold("/other", **TRY)

    def test_a_gateway_that_only_writes_notices_a_new_quota(self):
        g = self.with_extras()
        self.limit(3)
        self.write_until_one_session_is_left(g)

    def test_an_idle_gateway_gives_back_all_extra_sessions(self):
        self.limit(100)
        g = self.with_extras()
        for _ in range(2):
            cell.until(lambda: len(self.sessions()) == 1, 20, "only the main session is left")
            g.ask("PUT", "/v1/nodes/setting", b"2").expect(200)
            self.assertEqual(len(self.sessions()), 2)

    def test_the_next_gateway_closes_the_spares_of_a_crashed_one_at_its_quota(self):
        g = self.with_extras()
        self.order(g, ttl_ms=59000)
        extras = set(sorted(self.sessions())[1:])
        self.limit(0)
        g.stop(signal.SIGKILL)
        g.start()
        cell.until(lambda: not extras & self.sessions(), 10, "the extra sessions are closed, long before their ttl")


if __name__ == "__main__":
    cell.main()
