#!/usr/bin/python3
"""A release that its caller does not wait for, in the gateway and in Python."""

import asyncio
import contextlib
import select
import signal
import unittest

from support import cell, gateways, package

import coord


class Gateway(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(1))

    def release(self, gateway, claim):
        return gateway.ask("DELETE", f"/v1/locks/{claim['id']}", Prefer="respond-async").expect(204)

    def await_no_lock(self):
        cell.until(lambda: not self.cell.json("locks")["locks"], 10, "all locks are free, long before their ttl")

    def test_it_is_answered_without_the_cell(self):
        """A release waits up to 2 s for the cell, so an answer that overtakes an earlier release has not waited."""
        g = self.enterContext(gateways.Gateway(self.cell))
        awaited, old, leader = g.hold("/awaited"), g.hold("/old"), g.hold("/leader", value="me")
        cell.stays(lambda: self.cell.lock("/old"), 1.1, "the claim is no brief one")
        brief = g.hold("/brief")
        self.cell.servers[0].pause()
        slow = g.send("DELETE", f"/v1/locks/{awaited['id']}")
        for claim in brief, old, leader:
            self.release(g, claim)
        has_overtaken = not select.select([slow.link.sock], [], [], 0)[0]
        self.cell.servers[0].resume()
        self.assertTrue(has_overtaken)
        slow.wait().expect(204)
        self.await_no_lock()

    def test_the_next_claim_follows_it_and_a_stop_delivers_it(self):
        for kind in gateways.Gateway, gateways.Resuming:
            with kind(self.cell) as g:
                tokens = []
                for _ in range(20):
                    claim = g.hold("/order", transient=True)
                    tokens.append(claim["token"])
                    self.release(g, claim)
                g.stop(signal.SIGTERM)
            self.assertEqual(tokens, sorted(set(tokens)))
            self.await_no_lock()


class Python(package.Connected):
    def test_the_block_ends_without_the_cell_and_the_release_follows(self):
        self.c = self.connect(ttl=60, timeout=None)
        for lock in self.c.lock("/a", await_release=False), self.c.semaphore("/a", 2, await_release=False):
            with contextlib.ExitStack() as outage:
                with lock as grant:
                    outage.enter_context(self.silence())
                self.assertEqual((grant.ended.is_set(), grant.lost.is_set(), self.c.state), (True, False, "safe"))
            self.await_no_claim("/a")

    def test_a_try_follows_the_release_and_closing_delivers_it(self):
        async def main():
            async with coord.aio.connect(self.cell.endpoints, ttl=60) as own:
                for _ in range(20):
                    async with own.lock("/b", timeout=0, await_release=False):
                        pass
        asyncio.run(main())
        self.assertIsNone(self.cell.lock("/b"))

    def test_a_loss_is_still_raised(self):
        with self.assertRaises(coord.LockLost), self.c.lock("/c", await_release=False) as grant:
            self.cell.ok("unlock", "--force", "/c")
            grant.lost.wait(cell.deadline(10))


if __name__ == "__main__":
    cell.main()
