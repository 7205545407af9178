#!/usr/bin/env python3
"""Runs three copies of each example service through seeded faults, with the default lease.

At full size there are 100 faults, an outage lasts 70 s, and two copies in C have the address and thread sanitizers."""

import concurrent.futures
import contextlib
import itertools
import os
import random
import re
import signal
import sys
import tempfile
import time
import unittest

from support import byzantine, cell, cuts, examples, package, processes, release

NAMES = "abc"
LEASE_S = 12
OUTAGE_S = cell.sized(7, 70)  # the leader's calls time out after 5 s
EPOCH_COUNTER_BITS = 20


def until(condition, what):
    """Polls slowly, because many waits last a whole lease."""
    return cell.until(condition, 60, what, pause_s=0.3)


class Service(contextlib.ExitStack):
    """Three copies, which run the commands in turn."""

    def __init__(self, commands, make_cell):
        super().__init__()
        self.commands = dict(zip(NAMES, itertools.cycle(commands)))
        self.chance, self.numbers = random.Random(cell.SEED), itertools.count()
        self.copies, self.addresses, self.all_copies = {}, {}, []
        self.restores = []  # for each, the lowest later token and the checkpoint that the backup has at least
        self.network = self.enter_context(cuts.Network())
        self.cell = make_cell(self)

    def start(self, name):
        self.addresses[name] = f"host-{name}:{next(self.numbers)}"
        command = [*self.commands[name], name, self.addresses[name]]
        self.copies[name] = self.enter_context(cell.Running(command, env=package.environment(self.cell)))
        self.all_copies.append(self.copies[name])

    def stop(self, name, how=signal.SIGTERM):
        copy = self.copies.pop(name)
        copy.signal(how)
        assert copy.wait() == (-how if how == signal.SIGKILL else 0), (copy.process.returncode, copy.complained())

    def leader(self):
        return self.cell.ctl("leader", "/service/leader", "-o", "raw").stdout.strip()

    def victim(self):
        """Returns the leader's name in two of three cases."""
        leader = self.leader()
        leading = [name for name, address in self.addresses.items() if address == leader]
        return self.chance.choice(leading * 3 + list(NAMES))

    # What must hold.

    def checkpoints(self):
        """Returns the token and the number of each, in the order of the leaders."""
        lines = re.findall(r"(?m)^checkpoint (\d+) token (\d+)\n", "".join(copy.said() for copy in self.all_copies))
        return sorted(((int(token), int(number)) for number, token in lines), key=lambda pair: pair[0])

    def check_checkpoints(self):
        for (old_token, old), (token, number) in itertools.pairwise(self.checkpoints()):
            restored = [least for first_token, least in self.restores if old_token < first_token <= token]
            assert number > min([old, *restored]), f"{number} under {token} follows {old} under {old_token}"

    def last_lines(self, copy):
        assert copy.process.poll() is None, f"it has ended with {copy.process.returncode}: {copy.complained()}"
        last = {line.split(" ")[0]: line for line in copy.lines()}
        return [last.get(word) for word in ("config", "members", "leader")]

    def agree(self, what):
        value = f"value-{next(self.numbers)}"
        until(lambda: self.cell.ctl("put", "--parents", "/service/config", value).returncode == 0, "a write")
        members = "members" + "".join(f" {name}={self.addresses[name]}" for name in NAMES)

        def all_agree():
            shown = [self.last_lines(copy) for copy in self.copies.values()]
            leader = self.leader()
            wanted = ["config " + value, members, "leader " + leader]
            return leader in self.addresses.values() and shown == [wanted] * len(NAMES)

        try:
            until(all_agree, "all copies agree")
            known = len(self.checkpoints())
            until(lambda: all_agree() and len(self.checkpoints()) > known, "the leader writes")
        except AssertionError as error:
            states = [(copy.lines()[-6:], copy.complained()[-600:]) for copy in self.copies.values()]
            raise AssertionError(f"after {what}: {error}; {members}; {states}") from None
        self.check_checkpoints()

    # The faults.

    def kill_session(self):
        pid = self.copies[self.victim()].process.pid
        sessions = [s["session"] for s in self.cell.json("session", "ls")["sessions"] if s["pid"] == pid]
        self.cell.ok("session", "kill", str(max(sessions)))

    def resign(self):
        self.cell.ok("resign", "/service/leader")

    def delete_node(self):
        self.cell.ok("rm", "/service/members/" + self.victim())

    def restart(self, how):
        self.stop(name := self.victim(), how)
        self.start(name)

    def kill(self):
        self.restart(signal.SIGKILL)

    def term(self):
        self.restart(signal.SIGTERM)

    def interrupt(self):
        self.restart(signal.SIGINT)

    def crash_machine(self):
        """The witness dies too, so the old node stays for a lease."""
        process = self.copies.pop(name := self.victim()).process
        processes.kill_with_witnesses(process)
        self.start(name)

    def cut(self):
        self.network.cut = self.copies[self.victim()].process.pid
        time.sleep(self.chance.uniform(0.5, cell.sized(0.6, 1.6)) * LEASE_S)
        self.network.cut = 0

    def outage(self):
        self.cell.kill_all()
        time.sleep(OUTAGE_S)
        self.cell.start()

    def start_before_cell(self):
        name = self.victim()
        self.cell.kill_all()
        self.stop(name)
        self.start(name)
        time.sleep(self.chance.uniform(1, cell.sized(2, 15)))
        self.cell.start()

    def restore(self):
        server, backup = self.cell.servers[0], f"{self.cell.top}/backup-{next(self.numbers)}"
        least = int(self.cell.ok("get", "/service/checkpoint"))
        self.cell.ok("backup", backup)
        server.kill()
        server.directory = backup + "-restored"
        options = "--dir", server.directory, "--address", self.cell.endpoints, "--first", "--wait", "2s"
        cell.run([cell.COORDD, "restore", *options, backup], check=True)
        self.cell.start()
        until(lambda: self.cell.ctl("put", "/restored", "").returncode == 0, "the restored cell serves")
        epoch = self.cell.json("stat", "/restored")["content_generation"] >> EPOCH_COUNTER_BITS
        self.restores.append((epoch << EPOCH_COUNTER_BITS, least))

    def play(self, faults, starts_cell=False):
        with self:
            for name in NAMES:
                self.start(name)
            if starts_cell:
                time.sleep(cell.sized(1, 15))
                self.cell.init()
                self.cell.start()
            self.agree("the start")
            for number, fault in enumerate(self.chance.sample(faults, len(faults)), 1):
                getattr(self, fault)()
                self.agree(f"fault {number}, {fault}")
            for name in NAMES:
                self.stop(name)
            for copy in self.all_copies:
                assert not re.search("Sanitizer|runtime error|Traceback", copy.complained()), copy.complained()
            return f"{len(faults)} faults, {len(self.checkpoints())} checkpoints"


def late_cell(service):
    own = cuts.ProxiedCell(service.network, 1)
    service.callback(own.close)
    return own


# How often each fault comes at full size. Otherwise it comes once.
FAULTS = dict(
    kill_session=16, resign=16, kill=14, crash_machine=8, cut=16, delete_node=6, term=5, interrupt=5,
    start_before_cell=6, outage=3, restore=5,
)  # fmt: skip


class Services(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.c = [examples.build_example("service", cls.enterClassContext(tempfile.TemporaryDirectory()))]
        cls.python = [sys.executable, os.path.join(cell.ROOT, "docs/examples/service.py")]

    def side_by_side(self, services, *arguments):
        with concurrent.futures.ThreadPoolExecutor(len(services)) as pool:
            for name, played in [(name, pool.submit(s.play, *arguments)) for name, s in services.items()]:
                with self.subTest(name):
                    print(f"{name}: {played.result()}")

    def test_all_copies_agree_after_each_fault(self):
        sanitized = [[examples.build_sanitized("service-example", p)] for p in cell.sized((), ("asan", "tsan"))]
        services = {"C": Service([self.c, *sanitized], late_cell), "Python": Service([self.python], late_cell)}
        self.side_by_side(services, [f for f, count in FAULTS.items() for _ in range(cell.sized(1, count))], True)

    def play_both_in(self, own):
        service = Service([self.c, self.python], lambda service: service.enter_context(own))
        print(service.play(["resign", "delete_node", "term", *cell.sized((), ("kill_session", "kill") * 3)]))

    def test_in_a_byzantine_cell(self):
        self.play_both_in(byzantine.Byzantine())

    def test_with_the_servers_of_the_last_release(self):
        if release.LAST.missing():
            self.skipTest(release.LAST.missing())
        release.LAST.build()
        self.play_both_in(cell.Cell(1, program=release.LAST.coordd))


if __name__ == "__main__":
    cell.main()
