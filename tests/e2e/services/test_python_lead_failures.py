#!/usr/bin/python3
"""Which errors of a leader's work count as a loss, with threads and with asyncio. Each case has a server of its own."""

import asyncio
import concurrent.futures
import contextlib
import inspect
import threading
import time
import unittest

from support import cell, package

import coord

assert package.SITE


async def done(result):
    return await result if inspect.isawaitable(result) else result


async def write(c, grant):
    await done(c.set("/checkpoint", "1", if_sequencer=grant.sequencer))


async def read(c, grant):
    await done(c.get("/ready"))


async def commit(c, grant):
    await done(c.transaction().set("/checkpoint", "1").commit())


async def lock(c, grant):
    await done(c.lock("/inner").grant(0.5))


async def wrapped(c, grant):
    try:
        await write(c, grant)
    except coord.Error as error:
        raise RuntimeError("no checkpoint") from error


async def raised_in_the_handler(c, grant):
    try:
        await read(c, grant)
    except coord.Error:
        raise RuntimeError("no checkpoint")


async def grouped(c, grant, *others):
    try:
        await wrapped(c, grant)
    except RuntimeError as error:
        raise ExceptionGroup("steps", [ExceptionGroup("inner", [error]), *others])


async def grouped_with_its_own(c, grant):
    await grouped(c, grant, KeyError("of the work"))


async def own_error(c, grant):
    raise KeyError("of the work")


async def task_group(c, grant):
    async with asyncio.TaskGroup() as group:
        group.create_task(write(c, grant))
        group.create_task(read(c, grant))


async def asyncio_timeout(c, grant):
    async with asyncio.timeout(0.6):
        await write(c, grant)


async def wait_for(c, grant):
    await asyncio.wait_for(read(c, grant), 0.6)


class Trial(contextlib.ExitStack):
    """A campaign whose first term runs `step` once `go` is set. A second term returns at once."""

    def __init__(self, kind, step, **options):
        super().__init__()
        self.kind, self.step, self.options = kind, step, options
        self.leads, self.go, self.failed = threading.Event(), threading.Event(), threading.Event()

    async def work(self, grant):
        if self.leads.is_set():
            return "led again"
        self.grant = grant
        self.leads.set()
        self.go.wait()
        try:
            await self.step(self.c, grant)
        finally:
            self.failed.set()

    def blocking_work(self, grant):
        return asyncio.run(self.work(grant))

    def lead(self):
        if self.kind is coord.Cell:
            return self.c.lead("/leader", "me", self.blocking_work)
        return asyncio.run(self.c.lead("/leader", "me", self.work))

    def start(self):
        self.cell = self.enter_context(cell.Cell(1))
        self.server = self.cell.servers[0]
        pool = self.enter_context(concurrent.futures.ThreadPoolExecutor(1))
        self.c = self.kind(self.cell.endpoints, **self.options)
        self.callback(lambda: asyncio.run(done(self.c.close())))
        self.callback(self.go.set)
        self.campaign = pool.submit(self.lead)
        assert self.leads.wait(cell.deadline(30))

    def outcome(self):
        self.go.set()
        error = self.campaign.exception(cell.deadline(60))
        return type(error) if error else self.campaign.result()


def in_an_outage(kind, step, timeout=1):
    """The outage ends as soon as the step has failed, long before the lease is in doubt."""
    with Trial(kind, step, ttl=60, **({"timeout": timeout} if timeout else {})) as trial:
        trial.start()
        trial.server.pause()
        trial.go.set()
        assert trial.failed.wait(cell.deadline(30))
        trial.server.resume()
        return trial.outcome()


def in_a_sound_cell(kind, step):
    with Trial(kind, step) as trial:
        trial.start()
        with coord.connect(trial.cell.endpoints) as other, other.lock("/inner"):
            return trial.outcome()


def under_force(kind, command):
    async def step(c, grant):
        while True:
            await write(c, grant)
            await read(c, grant)
            await asyncio.sleep(0.005)

    with Trial(kind, step, ttl=6) as trial:
        trial.start()
        trial.go.set()
        trial.cell.ok(*(word.format(trial.c.session_id) for word in command))
        return trial.outcome()


class Threads(unittest.TestCase):
    kind = coord.Cell
    steps = [write, read, commit, lock, wrapped, raised_in_the_handler, grouped]

    def outcomes(self, play, cases):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            return list(pool.map(lambda case: play(self.kind, case), cases))

    def test_a_failure_in_a_short_outage_is_a_loss(self):
        self.assertEqual(self.outcomes(in_an_outage, self.steps), ["led again"] * len(self.steps))

    @cell.full_only
    def test_so_it_is_with_the_default_timeout(self):
        self.assertEqual(in_an_outage(self.kind, write, None), "led again")

    def test_an_error_of_its_own_ends_it_even_in_an_outage(self):
        self.assertEqual(self.outcomes(in_an_outage, [own_error, grouped_with_its_own]), [KeyError, ExceptionGroup])

    def test_a_killed_session_and_a_resignation_are_losses(self):
        commands = ("session", "kill", "{}"), ("resign", "/leader")
        self.assertEqual(self.outcomes(under_force, commands), ["led again"] * 2)

    def test_a_refusal_or_a_timeout_ends_it_while_the_cell_answers(self):
        async def refused(c, grant):
            await done(c.get("/missing"))

        async def stale(c, grant):
            other = await done(c.lock("/other").grant())
            await done(other.release())
            await write(c, other)

        async def no_event(c, grant):
            await done((await done(c.watch("/quiet"))).get(0.1))

        async def imitated(c, grant):
            raise coord.MaybeApplied("of the work")

        self.assertEqual(
            self.outcomes(in_a_sound_cell, [refused, stale, lock, no_event, imitated]),
            [coord.NoNode, coord.StaleSequencer, coord.Timeout, coord.Timeout, coord.MaybeApplied],
        )

    def test_a_call_of_another_cell_that_is_closed_ends_it(self):
        async def step(c, grant):
            second = self.kind(trial.cell.endpoints)
            await done(second.get("/"))
            await done(second.close())
            await read(second, grant)

        with Trial(self.kind, step, ttl=60) as trial:
            trial.start()
            self.assertEqual(trial.outcome(), coord.Cancelled)

    def test_a_wait_for_an_event_that_ends_in_an_outage_is_a_loss(self):
        async def step(c, grant):
            watch = await done(c.watch("/quiet"))
            trial.server.pause()
            await done(watch.get(0.1))

        with Trial(self.kind, step, ttl=60) as trial:
            trial.start()
            trial.go.set()
            cell.until(lambda: trial.grant.lost.is_set() or trial.campaign.done(), 20, "a verdict")
            trial.server.resume()
            self.assertEqual(trial.outcome(), "led again")


class Tasks(Threads):
    kind = coord.aio.Cell
    steps = [write, read, lock, task_group, asyncio_timeout, wait_for]

    def test_a_cancellation_ends_it_even_if_a_task_group_then_fails_in_an_outage(self):
        async def clean_up(c, grant):
            try:
                await asyncio.sleep(600)
            finally:
                await write(c, grant)

        async def step(c, grant):
            async with asyncio.TaskGroup() as group:
                group.create_task(clean_up(c, grant))
                asyncio.get_running_loop().call_later(0.1, asyncio.current_task().cancel)

        self.assertEqual(in_an_outage(coord.aio.Cell, step), asyncio.CancelledError)


class Handlers(package.Connected):
    def test_an_outage_before_the_term_does_not_count(self):
        own, terms = self.enterContext(coord.Cell(self.cell.endpoints, timeout=2)), iter([KeyError, IndexError])

        def work(grant):
            raise next(terms)

        try:
            with self.silence():
                own.get("/ready")
        except coord.Unavailable:
            self.assertRaises(KeyError, own.lead, "/handler", "me", work)


class Pauses(package.Connected):
    def test_terms_that_fail_at_once_slow_down_and_name_their_error(self):
        began, hasty = [], self.enterContext(coord.Cell(self.cell.endpoints, timeout=0))

        def work(grant):
            began.append(time.monotonic())
            if len(began) <= 6:
                hasty.get("/ready", freshness="quorum")

        with self.assertLogs("coord", "WARNING") as logs:
            self.c.lead("/short", "me", work)
        self.assertGreaterEqual(began[6] - began[5], 1.5)
        self.assertRegex(logs.output[-1], "again after (Timeout|Unavailable)")


if __name__ == "__main__":
    cell.main()
