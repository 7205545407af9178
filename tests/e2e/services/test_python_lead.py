#!/usr/bin/python3
"""Cell.lead, with threads and with asyncio."""

import asyncio
import concurrent.futures
import contextlib
import queue

from support import cell, package

import coord


class Threads(package.Connected):
    def setUp(self):
        super().setUp()
        self.path, self.terms = f"/{self.id()}", queue.Queue()
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())

    def lead(self, waits=True, then=lambda: "done"):
        """Starts a campaign on the new cell `own`. Its work may wait for the loss, and then calls `then`."""

        def work(grant):
            self.terms.put(grant)
            grant.lost.wait(None if waits else 0)
            return then()

        self.own = self.enterContext(coord.Cell(self.cell.endpoints))
        return self.pool.submit(self.own.lead, self.path, "me", work)

    def close(self):
        self.own.close()

    def term(self):
        return self.terms.get(timeout=cell.deadline(20))

    def test_work_that_ends_without_a_loss_ends_the_campaign(self):
        def fail(kind):
            raise kind("of the work")

        self.assertEqual(self.lead(False).result(cell.deadline(10)), "done")
        for kind in KeyError, coord.Timeout, coord.LockLost:
            self.assertIsInstance(self.lead(False, lambda: fail(kind)).exception(cell.deadline(10)), kind)
        self.assertEqual((self.terms.qsize(), self.c.leader(self.path)), (4, None))

    def test_it_campaigns_again_after_each_loss_even_if_the_work_fails(self):
        campaign, first = self.lead(then=lambda: 1 / 0), self.term()
        self.assertEqual(self.c.leader(self.path).value, b"me")
        self.cell.ok("resign", self.path)
        second = self.term()
        self.kill_session(self.own)
        self.assertTrue(first.token < second.token < self.term().token == self.c.stat(self.path).lock_generation)
        self.close()
        self.assertIsInstance(campaign.exception(cell.deadline(10)), ZeroDivisionError)

    def test_a_standby_campaigns_again_after_an_expiry(self):
        with self.c.elect(self.path):
            self.lead()
            self.cell.wait_in_line(self.path)
            self.kill_session(self.own)
        self.term()

    def test_it_can_begin_while_the_cell_is_away(self):
        with self.silence():
            campaign = self.lead()
            cell.stays(lambda: not campaign.done(), 0.5, "it waits")
        self.term()

    def test_a_close_ends_a_standby_and_a_leader(self):
        with self.c.elect(self.path):
            campaign = self.lead()
            self.cell.wait_in_line(self.path)
            self.close()
            self.assertIsNone(campaign.result(cell.deadline(10)))
        campaign, _ = self.lead(), self.term()
        self.close()
        self.assertEqual(campaign.result(cell.deadline(10)), "done")
        self.await_no_claim(self.path)

    def test_bad_arguments_are_not_retried(self):
        self.assertRaises(TypeError, self.c.lead, self.path, "me", asyncio.sleep)
        self.path = "no path"
        self.assertIsInstance(self.lead().exception(cell.deadline(10)), coord.Invalid)


class Tasks(Threads):
    def lead(self, waits=True, then=lambda: "done"):
        async def work(grant):
            self.terms.put(grant)
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.sleep(600 if waits else 0)
            return then()

        own = self.own = coord.aio.Cell(self.cell.endpoints)
        self.addCleanup(lambda: asyncio.run(own.close()))
        return self.pool.submit(asyncio.run, own.lead(self.path, "me", work))

    def close(self):
        asyncio.run(self.own.close())

    def test_a_cancellation_ends_it_also_beside_a_loss(self):
        campaign, _ = self.lead(then=lambda: asyncio.current_task().cancel()), self.term()
        self.cell.ok("resign", self.path)
        self.assertIsInstance(campaign.exception(cell.deadline(10)), asyncio.CancelledError)
        self.await_no_claim(self.path)
        self.assertTrue(self.terms.empty())


if __name__ == "__main__":
    cell.main()
