#!/usr/bin/python3
"""Each kind of cell is upgraded from the last release, taken back, upgraded again and raised to the latest level.
Meanwhile clients of both releases hold locks and write."""

import concurrent.futures
import contextlib
import subprocess
import threading
import unittest

from support import byzantine, cell, machines, memory_cell, release

OLD = release.LAST
COUNT = cell.sized(3, 5)


class Load(contextlib.ExitStack):
    """A holder with the default lease, and a shell that creates one node after another."""

    def __init__(self, own, program, name):
        super().__init__()
        self.own, self.folder, self.count, self.stop = own, f"/written/{name}", 0, threading.Event()
        self.holder = self.enter_context(cell.Running([program, "lock", f"/held/{name}"], env=own.environment()))
        self.sequencer = self.holder.line()
        words = [program, "--deadline", "60s"]
        self.shell = self.enter_context(cell.Running(words, env=own.environment(), stdin=subprocess.PIPE))
        self.writing = self.enter_context(concurrent.futures.ThreadPoolExecutor()).submit(self.write)
        self.callback(self.stop.set)

    def write(self):
        while not self.stop.wait(0.01):
            path = f"{self.folder}/{self.count}"
            self.shell.process.stdin.write(f"put -p {path} {self.count}\nget {path}\n".encode())
            self.shell.process.stdin.flush()
            assert self.shell.line(2 * self.count + 1, 60) == str(self.count)
            self.count += 1

    def go_on(self):
        goal = self.count + 10
        cell.until(lambda: self.count >= goal or self.writing.done(), 60, "the writes go on")
        assert not self.writing.done(), self.writing.exception()

    def check(self):
        self.stop.set()
        self.writing.result()
        assert self.holder.process.poll() is None, self.holder.complained()
        assert self.own.ok("check", self.sequencer) == "held\n"
        assert self.own.missing(self.folder, range(self.count)) == set()


class Upgrade:
    def test_up_back_up_and_raised_under_load(self):
        OLD.build()
        cells = self.found()
        programs = {"old": OLD.coordctl, "new": cell.COORDCTL}
        loads = [self.enterContext(Load(own, program, name)) for own in cells for name, program in programs.items()]
        for program in cell.COORDD, OLD.coordd, cell.COORDD:
            for index, server in enumerate(cells[0].servers):
                self.assertEqual(server.stop(30), 0)
                self.start(index, program)
                server.wait_started()
                for own in cells:
                    own.ok("ready", "--deadline", "60s", seconds=90)
                for load in loads:
                    load.go_on()
            self.assertEqual({own.json("status")["level"] for own in cells}, {OLD.level})
        for own in cells:
            self.assertEqual(own.ok("--deadline", "30s", "level", "raise"), f"level {cell.LEVEL}\n")
        for load in loads:
            load.go_on()
        for load in loads:
            load.check()
        for own in cells:
            own.ok("put", "/ready", "after the rise")
            self.assertIn("after the rise", own.ok("history", "/ready"))
            own.wait_agree(60)
        for server in cells[0].servers:
            self.assertNotRegex(server.said(), "quarantine|differs from")


@cell.full_only  # the long tier has this cell in test_release, and the next in test_byzantine_upgrade
class OnDisk(Upgrade, unittest.TestCase):
    def found(self):
        self.own = self.enterContext(cell.Cell(COUNT, program=OLD.coordd))
        return [self.own]

    def start(self, index, program):
        self.own.servers[index].start(*self.own.options, program=program)


@cell.full_only
class Byzantine(Upgrade, unittest.TestCase):
    def found(self):
        self.own = self.enterContext(byzantine.Byzantine({}, (), OLD.coordd))
        return [self.own]

    def start(self, index, program):
        self.own.program = program
        self.own.launch(self.own.servers[index])


class InMemory(Upgrade, unittest.TestCase):
    def found(self):
        self.own = self.enterContext(contextlib.closing(memory_cell.MemoryCell(COUNT)))
        for index in range(COUNT):
            self.start(index, OLD.coordd)
        self.own.start()
        return [self.own]

    def start(self, index, program):
        self.own.servers[index].start(*self.own.arguments(index + 1), program=program)


class Several(Upgrade, unittest.TestCase):
    def found(self):
        self.own = self.enterContext(contextlib.closing(machines.Machines(("red", "blue"), COUNT)))
        self.own.init()
        for index in range(COUNT):
            self.start(index, OLD.coordd)
        self.own.start()
        return list(self.own)

    def start(self, index, program):
        self.own.launch(index, program)


if __name__ == "__main__":
    cell.main()
