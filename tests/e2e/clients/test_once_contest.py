#!/usr/bin/python3
"""One replica in each form runs a scheduled job, while replicas, the gateway and the cell's leader fail.

COORD_TEST_TICKS is the least number of ticks. In `tests/run all` it is 200."""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import random
import signal
import tempfile
import threading
import time
import unittest

from support import cell, clients, gateways, replicas

import coord  # support.replicas has put it on the path

PATH, PERIOD_MS, TTL_MS = "/job", 1000, 3000
TOLERANCE_MS = PERIOD_MS // 20
STEPS = 5  # of 50 ms
OPEN_CALLS_MAX = 3  # of a replica; its timer then misses ticks, so that processes cannot pile up on a busy machine
TICKS = int(os.environ.get("COORD_TEST_TICKS", cell.sized(15, 200)))
FAULTS = "kill", "freeze", "force", "restart the leader", "restart the gateway"
Record = collections.namedtuple("Record", "revision tick_ms called_ms")


def now_ms():
    return time.time_ns() // 1_000_000


class Replica:
    """It is started anew after a kill. `calls` has the tick of each timer, with its call."""

    def __init__(self, name, launch):
        self.name, self.launch, self.mutex = name, launch, threading.Lock()
        self.driver, self.past, self.calls = launch(), [], []

    def fire(self, tick_ms):
        with self.mutex:
            ended = {event["id"] for event in self.driver.events() if event["event"] == "done"}
            if sum(call.id not in ended for _, call in self.calls) >= OPEN_CALLS_MAX:
                return
            self.calls.append((tick_ms, self.driver.call("once", PATH, period_ms=PERIOD_MS, ttl_ms=TTL_MS, steps=STEPS)))

    def events(self):
        with self.mutex:
            return self.past + self.driver.events()

    def has_served(self, tick_ms):
        """Whether its call for the tick has ended without an error."""
        with self.mutex:
            return any(done["error"] is None for tick, call in self.calls if tick == tick_ms for done in call.events("done"))

    def kill(self):
        with self.mutex:
            if isinstance(self.driver, replicas.Processes):
                self.driver.signal(signal.SIGKILL)
                return
            dead, self.driver = self.driver, self.launch()
            dead.signal(signal.SIGSTOP)  # so that all its events can be read
            self.past += dead.events()
            dead.signal(signal.SIGKILL)
            self.calls = [(tick_ms, call) for tick_ms, call in self.calls if call.driver is not dead]


class Contest(unittest.TestCase):
    def setUp(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        languages = [kind(top) for kind in clients.LANGUAGES]
        forms = {"coordctl": replicas.coordctl, "c": replicas.build_c(top), "python": replicas.python}
        self.cell = self.enterContext(cell.Cell(3))
        self.gateway = self.enterContext(gateways.Resuming(self.cell))
        self.replicas = [
            *(Replica(name, lambda form=form: self.enterContext(replicas.Processes(form, self.cell))) for name, form in forms.items()),
            *(Replica(one.name, lambda one=one: self.enterContext(clients.Driver(one.command, self.gateway.url))) for one in languages)]
        self.observer = self.enterContext(coord.connect(self.cell.endpoints, ttl=60, timeout=cell.deadline(30)))
        self.served_in_time = set()  # the ticks for which a call has succeeded before the next tick
        self.changes = self.observer.watch(PATH, from_revision=self.observer.get("/ready").revision)

    def run_timers(self, has_ended):
        """The timers take turns at being the first, which fires a little early. The last is a third of the period behind it."""
        chance, first_ms = random.Random(cell.SEED), now_ms() // PERIOD_MS * PERIOD_MS + PERIOD_MS
        for tick_ms in itertools.count(first_ms, PERIOD_MS):
            if has_ended.is_set():
                return range(first_ms, tick_ms, PERIOD_MS)
            order = chance.sample(self.replicas, len(self.replicas))
            for place, replica in enumerate(order):
                time.sleep(max(0, tick_ms - 5 + place * PERIOD_MS / 3 / (len(order) - 1) - now_ms()) / 1000)
                replica.fire(tick_ms)
            time.sleep(max(0, tick_ms + PERIOD_MS - 3 * TOLERANCE_MS - now_ms()) / 1000)
            if any(one.has_served(tick_ms) for one in order) and now_ms() < tick_ms + PERIOD_MS - TOLERANCE_MS:
                self.served_in_time.add(tick_ms)

    def await_worker(self):
        began_ms = now_ms()
        return cell.until(lambda: next((one for one in self.replicas for event in one.events()[-STEPS:]
                                        if event["event"] == "step" and event["at"] > began_ms), None), 40, "somebody works")

    def inflict(self, fault, chance):
        worker = self.await_worker()
        print(fault, "while", worker.name, "works", flush=True)
        if fault == "kill":
            worker.kill()
        elif fault == "freeze":
            worker.driver.signal(signal.SIGSTOP)
            time.sleep(chance.uniform(0.5, 1.5) * TTL_MS / 1000)
            worker.driver.signal(signal.SIGCONT)
        elif fault == "force":
            self.cell.ctl("unlock", "--force", "--wait", "0s", PATH)
        elif fault == "restart the leader":
            self.cell.leader().kill()
            self.cell.start()
        else:
            self.gateway.stop(chance.choice((signal.SIGTERM, signal.SIGKILL)))
            self.gateway.start()
        time.sleep(chance.uniform(1, 3) * PERIOD_MS / 1000)

    def records(self):
        found, last = [], self.observer.stat(PATH).content_generation
        while not found or found[-1].revision < last:
            change = self.changes.get(cell.deadline(10))
            self.assertNotEqual(change.kind, "resync")
            if change.value:
                fields = json.loads(change.value)
                found.append(Record(change.revision, replicas.ms_of(fields["tick"]), replicas.ms_of(fields["called"])))
        return found

    def test_each_tick_finishes_once(self):
        chance, has_ended = random.Random(cell.SEED), threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
            stack.callback(has_ended.set)
            timers = pool.submit(self.run_timers, has_ended)
            end_ms = now_ms() + (TICKS + 1) * PERIOD_MS
            for count, fault in enumerate(itertools.cycle(FAULTS)):
                if count >= len(FAULTS) and now_ms() > end_ms:
                    break
                self.inflict(fault, chance)
        ticks = timers.result()
        # The ticks for which a replica stayed healthy: its call has ended without an error.
        served = {tick_ms for one in self.replicas for tick_ms, call in one.calls if call.event("done", seconds=60)["error"] is None}
        records = self.records()
        steps = sorted((event for one in self.replicas for event in one.events() if event["event"] == "step"), key=lambda step: step["at"])

        for before, after in itertools.pairwise(step for step in steps if step["safe_ms"] > 0):
            self.assertLessEqual(before["token"], after["token"], f"two runs overlap: {before}, {after}")
        # A token is a revision, so it orders a run against the records.
        runs = collections.Counter((step["token"], step["tick_ms"]) for step in steps)
        for record in records:
            self.assertEqual([run for run in runs if run[0] > record.revision and run[1] <= record.tick_ms], [], f"ran after {record}")
            run = max(run for run in runs if run[0] < record.revision)
            self.assertEqual((run[1], runs[run]), (record.tick_ms, STEPS), f"{record} is not that of finished work")

        # A fault can delay all calls of a tick beyond its end, so that a later tick overtakes it.
        finished = {record.tick_ms for record in records}
        self.assertGreaterEqual(max(finished), max(served))
        for tick_ms in self.served_in_time - finished:  # a timer that was a whole period late counts as this tick's
            self.assertTrue(any(abs(record.called_ms - tick_ms) < 2 * TOLERANCE_MS for record in records), f"{tick_ms} is not finished")
        print(f"{len(ticks)} ticks, {len(served)} with a healthy replica, {len(finished & served)} of those finished, "
              f"{len(self.served_in_time)} within their period; {len(runs)} runs")


if __name__ == "__main__":
    cell.main()
