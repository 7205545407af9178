#!/usr/bin/python3
"""The ways in which docs/examples/service.py ends, and what it prints before."""

import contextlib
import ctypes
import os
import pathlib
import re
import signal
import sys

from support import cell, package


def accepts_term(thread):
    with contextlib.suppress(OSError):
        blocked = re.search(r"SigBlk:\s+(\w+)", pathlib.Path(f"/proc/{thread}/status").read_text())[1]
        return not int(blocked, 16) & (1 << (signal.SIGTERM - 1))
    return False


class Service(package.WithCell):
    def start(self, *arguments):
        command = [sys.executable, cell.ROOT + "/docs/examples/service.py", *arguments]
        return self.enterContext(cell.Running(command, env=package.environment(self.cell)))

    def test_term_and_int_resign_and_deregister(self):
        self.cell.ok("put", "--parents", "/service/config", "blue")
        for number in signal.SIGTERM, signal.SIGINT:
            copy, wanted = self.start("a", "here:1"), {"config blue", "members a=here:1", "leader here:1"}
            cell.until(lambda: wanted <= set(copy.lines()) and "checkpoint" in copy.lines()[-1], 20, "it leads")
            copy.signal(number)
            self.ends_well(copy)
            self.assertEqual((self.cell.lock("/service/leader"), self.cell.ok("ls", "/service/members")), (None, ""))

    def test_a_term_that_another_thread_receives_ends_it(self):
        """After a suspension, the first thread that runs receives the pending signal."""
        copy = self.start("a", "here:1")
        cell.until(lambda: "checkpoint" in copy.said(), 20, "it leads")
        pid = copy.process.pid
        threads = [int(name) for name in os.listdir(f"/proc/{pid}/task")]
        others = [thread for thread in threads if thread != pid and accepts_term(thread)]
        self.assertTrue(any(ctypes.CDLL(None).tgkill(pid, thread, signal.SIGTERM) == 0 for thread in others))
        self.ends_well(copy)

    def test_a_forced_resignation_waits_for_the_step_of_work(self):
        source = """
            sys.dont_write_bytecode = True
            sys.path.insert(0, sys.argv[1])
            import service

            def long_step(cell, grant):
                service.say("leads")
                grant.lost.wait()
                try:
                    with coord.connect() as rival, rival.lock(service.LEADER, timeout=1):
                        service.say("rival entered")
                except coord.Timeout:
                    service.say("rival waited")

            service.count_up = long_step
            service.serve("a", "here:1")"""
        copy = self.program(source, cell.ROOT + "/docs/examples")

        def verdicts():
            return [line for line in copy.lines() if line.startswith("rival")]

        cell.until(lambda: "leads" in copy.lines(), 20, "it leads")
        self.cell.ok("resign", "/service/leader")
        cell.until(verdicts, 20, "the step has ended")
        self.assertEqual(verdicts(), ["rival waited"])
        copy.signal(signal.SIGTERM)
        self.assertEqual(copy.wait(), 0)

    def test_a_bad_argument_or_checkpoint_is_named(self):
        self.cell.ok("put", "--parents", "/service/checkpoint", "no number")
        self.addCleanup(self.cell.ok, "rm", "/service/checkpoint")
        for name, status, complaint in ("a/b", 2, "usage"), ("..", 1, "has a component"), ("a", 1, "no number"):
            copy = self.start(name, "here:1")
            self.assertEqual(copy.wait(), status)
            self.assertIn(complaint, copy.complained())


if __name__ == "__main__":
    cell.main()
