#!/usr/bin/env python3
"""Five languages contend under faults, and 200 goroutines contend with short deadlines.

COORD_TEST_SECONDS is the length of each. In `tests/run all` they take ten minutes and one minute."""

import collections
import contextlib
import itertools
import json
import os
import pathlib
import random
import signal
import sys
import tempfile
import time
import unittest

from support import cell, clients, cuts, examples, gateways, package

HERE = pathlib.Path(cell.ROOT, clients.SUITE)
TTL_MS = 4000
STEPS = {"lock": 5, "lead": 15}  # of 50 ms, under one grant
# A restart at once: its signal, and whether the lock is forced while no gateway runs.
RESTARTS = {f"restart by {how.name}{' around force' * forces}": (how, forces)
            for how in (signal.SIGTERM, signal.SIGKILL) for forces in (False, True)}
Step = collections.namedtuple("Step", "at token pid")


def length_s(small, full):
    return int(os.environ.get("COORD_TEST_SECONDS", cell.sized(small, full)))


class Contender:
    """A program that is started anew after each death. A client of HTTP has a gateway of its own."""

    def __init__(self, name, launch, gateway=None):
        self.name, self.launch, self.gateway = name, launch, gateway
        self.steps = collections.defaultdict(list)
        self.start()

    def start(self):
        self.run, self.read_count = self.launch(), 0
        self.process = self.run.process

    def catch_up(self):
        for line in self.run.lines()[self.read_count:]:
            self.read_count += 1
            event = json.loads(line)
            if event["event"] == "step" and event["safe_ms"] > 0:
                self.steps[event["id"].split()[0]].append(Step(event["at"], event["token"], self.process.pid))

    def describe(self):
        runs = self.run, *([self.gateway.running] if self.gateway else [])
        parts = [f"{self.name}: exit status {run.process.poll()}; {run.said()[-800:]}{run.complained()[-2000:]}" for run in runs]
        parts += [line for line in self.run.lines() if '"done"' in line]  # a call that has ended for good
        if self.name == "java":
            parts.append(cell.run(["jstack", str(self.process.pid)]).stdout)
        return "\n".join(parts)

    def has_worked(self, op, since):
        self.catch_up()
        return bool(self.steps[op]) and self.steps[op][-1].at > since * 1000


class Contest(unittest.TestCase):
    def setUp(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        languages = [kind(top) for kind in clients.LANGUAGES]
        natives = {"c": [examples.build_program(str(HERE / "contender.c"), top + "/contender")],
                   "python": [sys.executable, str(HERE / "contender.py")]}
        self.network = self.enterContext(cuts.Network())
        self.cell = self.enterContext(cuts.ProxiedCell(self.network, 3))
        self.contenders = [*map(self.with_gateway, languages),
                           *(self.native(name, natives[name], op) for name in natives for op in STEPS)]

    def with_gateway(self, language):
        gateway = self.enterContext(gateways.Resuming(self.cell))
        port = self.network.proxy(gateway.port, lambda: gateway.process.pid)

        def launch():
            # The network finds the owner of a connection only among those of IPv4.
            driver = self.enterContext(clients.Driver(language.command, f"127.0.0.1:{port}",
                                                      JAVA_TOOL_OPTIONS="-Djava.net.preferIPv4Stack=true"))
            for op, steps in STEPS.items():
                driver.send(id=op, op=op, path="/" + op, value=language.name, steps=steps, ttl_ms=TTL_MS)
            driver.send(id="lock async", op="lock", path="/lock", steps=STEPS["lock"], ttl_ms=TTL_MS, async_release=True)
            return driver
        return Contender(language.name, launch, gateway)

    def native(self, name, command, op):
        return Contender(name, lambda: self.enterContext(
            cell.Running([*command, op, "/" + op, str(STEPS[op]), str(TTL_MS)], env=package.environment(self.cell))))

    def all_work(self):
        def idle():
            return {one for op in STEPS for one in self.contenders
                    if not any(other.has_worked(op, now) for other in self.contenders if other.name == one.name)}
        now = time.time()
        try:
            cell.until(lambda: not idle(), 40, "each language holds the lock, and leads")
        except AssertionError as error:
            for one in idle():
                error.add_note(one.describe())
            error.add_note(self.cell.ctl("locks", "-o", "json").stdout)
            raise

    def interfere(self, kind, gateway, op):
        how, forces = RESTARTS.get(kind, (None, True))
        if how:
            gateway.stop(how)
        if forces:
            done = self.cell.ctl("unlock", "--force", "--wait", "0s", "/" + op)
            self.forced_count += "was held by" in done.stdout + done.stderr
        if how:
            gateway.start()

    @contextlib.contextmanager
    def fault(self, kind, whom, op):
        """It hits whoever works at the moment, or the cell's leader."""
        now = time.time()
        worker = cell.until(lambda: next((one for one in self.contenders
                                          if one.has_worked(op, now) and (one.gateway or whom != "gateway")), None),
                            40, "somebody works")
        victim = {"application": worker, "gateway": worker.gateway}.get(whom) or self.cell.leader()
        print(kind, whom, "while", worker.name, "works on", op, flush=True)
        if kind in RESTARTS or kind == "force":
            self.interfere(kind, worker.gateway, op)
        elif kind in ("cut", "late"):
            setattr(self.network, kind, victim.process.pid)
        else:
            victim.process.send_signal(signal.Signals[kind])
        yield
        self.network.cut = self.network.late = 0
        victim.process.send_signal(signal.SIGCONT)
        if kind in ("SIGKILL", "SIGTERM", "SIGINT"):
            victim.process.wait(cell.deadline(20))
            worker.catch_up()
            (self.cell if whom == "server" else victim).start()

    def test_never_do_two_work_at_once(self):
        chance = random.Random(cell.SEED)
        faults = [*itertools.product(("SIGKILL", "SIGTERM", "SIGSTOP", "cut"), ("application", "gateway", "server")),
                  ("late", "gateway"), ("late", "server"), *((kind, "gateway") for kind in ("SIGINT", "force", *RESTARTS))]
        chance.shuffle(faults)
        faults.insert(0, ("restart by SIGKILL around force", "gateway"))  # even a short run has one
        self.forced_count = 0
        self.all_work()
        end = time.monotonic() + length_s(20, 600)
        for kind, whom in itertools.takewhile(lambda _: time.monotonic() < end, itertools.cycle(faults)):
            self.network.delay_s = chance.uniform(0.5, 3)
            with self.fault(kind, whom, chance.choice(list(STEPS))):
                time.sleep(chance.uniform(0.3, 1.7) * TTL_MS / 1000)
            if (kind, whom) == faults[-1]:
                self.all_work()
        self.all_work()
        print(self.forced_count, "grants were forced")
        self.assertTrue(self.forced_count or length_s(20, 600) < 600)
        self.never_did_two_work_at_once()

    @cell.full_only
    def test_nor_through_restarts_at_a_quota_without_a_session_to_spare(self):
        self.all_work()
        needed = sum(1 + len(STEPS) + 1 if one.gateway else 1 for one in self.contenders)
        self.cell.ok("quota", "set", "--who", "anonymous", f"sessions={needed}")
        self.assertEqual({one["principal"] for one in self.cell.json("session", "ls")["sessions"] if not one["own"]}, {"anonymous"})
        self.forced_count = 0
        for kind, op in itertools.product(RESTARTS, STEPS):
            with self.fault(kind, "gateway", op):
                self.all_work()
        self.never_did_two_work_at_once()

    def never_did_two_work_at_once(self):
        for op in STEPS:
            steps = sorted(step for one in self.contenders for step in one.steps[op])
            for before, after in itertools.pairwise(steps):
                self.assertTrue(before.token < after.token or before[1:] == after[1:], f"two work at once: {before}, {after}")
            print(f"{op}: {len(steps)} steps of work with {len({step.token for step in steps})} tokens")


class Crowd(unittest.TestCase):
    def test_goroutines_with_short_deadlines_leave_nothing_behind(self):
        with cell.Cell(1) as own, gateways.Gateway(own) as g:
            seconds = length_s(8, 60)
            # The race detector needs a build of its own of Go's standard library, which takes a minute.
            print(clients.succeed("go", "test", f"-race={cell.FULL}", "-vet=off", "-v", "-count=1", f"-timeout={seconds + 300}s", ".",
                                  f"-length={seconds}s", cwd=HERE / "go", seconds=seconds + 150, COORD_GATEWAY=g.url))
            cell.until(lambda: len(own.json("session", "ls")["sessions"]) <= 2, 10, "only the gateway and coordctl have sessions")
            self.assertIsNone(own.lock("/crowd"))


if __name__ == "__main__":
    cell.main()
