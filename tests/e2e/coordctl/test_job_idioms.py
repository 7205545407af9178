#!/usr/bin/env python3
"""Each idiom of idioms.py has its fate, under bash and dash, and also on a kernel before 6.15."""

import contextlib
import fcntl
import os
import pathlib
import signal
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from support import cell
from support.processes import children, state_of
from idioms import AWAITED, COMMANDS, ENDS, STAYS, TABLE
from lock_holders import KERNEL_TELLS, LONG, failing

SIDE_BY_SIDE = 8


def let_it_look(guardian):
    """The guardian searches before it forwards a signal. Once it takes the second one, the first search is over."""
    status = pathlib.Path(f"/proc/{guardian}/status")
    for _ in range(2):
        os.kill(guardian, signal.SIGURG)
        cell.until(lambda: not int(status.read_text().split("ShdPnd:")[1].split()[0], 16) & 1 << signal.SIGURG - 1, 10,
                   "the guardian has taken the signal")


def fate_of(pid, handle):
    """A process that has a deadly signal pending never stops."""
    if not cell.is_alive(pid):
        return ENDS
    with contextlib.suppress(ProcessLookupError):
        signal.pidfd_send_signal(handle, signal.SIGSTOP)
    cell.until(lambda: state_of(pid) in ("T", "Z", "gone"), 10, "the server stops or dies")
    return STAYS if state_of(pid) == "T" else "ends after the release"


def end(handle):
    with contextlib.suppress(ProcessLookupError):
        signal.pidfd_send_signal(handle, signal.SIGKILL)
    os.close(handle)


class Idioms:
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1, options=cell.STEADY))
        cls.bin = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-idioms-")))
        for name, text in COMMANDS.items():
            (cls.bin / name).write_text(f"#!/bin/sh\n{text}\n")
            (cls.bin / name).chmod(0o755)
        (cls.bin / "python3").symlink_to(sys.executable)

    def play(self, shell, idiom):
        """Returns the fate of its server, and coordctl's exit code."""
        script = idiom.in_dash if shell == "dash" and idiom.in_dash else idiom.script
        here = pathlib.Path(tempfile.mkdtemp(dir=self.bin))
        with contextlib.ExitStack() as stack:
            gate = stack.enter_context(open(here / "gate", "wb"))
            fcntl.flock(gate, fcntl.LOCK_EX)
            holder = stack.enter_context(cell.Running(
                [cell.COORDCTL, "lock", *LONG, *idiom.options, "/" + here.name, "--", shell, "-c", script], cwd=here,
                env={**self.cell.environment(), "HERE": str(here), "PATH": f"{self.bin}:{os.environ['PATH']}:/usr/sbin:/sbin"}))

            def tell():
                cell.until((here / "holds").exists, 20, "the script holds")
                holder.signal(idiom.told)
            if idiom.told and idiom.starts_in_trap:
                tell()
            server = int(cell.until(lambda: (here / "pid").exists() and (here / "pid").read_text(), 20, "the server runs"))
            stack.callback(end, handle := os.pidfd_open(server))
            let_it_look(*children(holder.process.pid))
            fcntl.flock(gate, fcntl.LOCK_UN)
            if idiom.told and not idiom.starts_in_trap:
                tell()
            if idiom.fate == AWAITED:
                cell.until(lambda: "waiting for process" in holder.complained(), 20, "coordctl waits")
                self.assertTrue(cell.is_alive(server) and self.cell.lock("/" + here.name)["holders"])
                signal.pidfd_send_signal(handle, signal.SIGPIPE)  # any other signal fails the job
                return AWAITED, holder.wait()
            code = holder.wait()
            with contextlib.suppress(OSError):  # su stops with its child, and would stay behind
                parent = int(pathlib.Path(f"/proc/{server}/stat").read_text().rpartition(")")[2].split()[1])
                if pathlib.Path(f"/proc/{parent}/comm").read_text() == "su\n":
                    stack.callback(end, os.pidfd_open(parent))
            return fate_of(server, handle), code

    def check(self, shell, needs_root=False):
        idioms = [idiom for idiom in TABLE if idiom.needs_root == needs_root]
        with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
            for idiom, result in [(idiom, pool.submit(self.play, shell, idiom)) for idiom in idioms]:
                with self.subTest(idiom.script, shell=shell, options=idiom.options):
                    self.assertEqual(result.result(), (self.expected(idiom), idiom.code))

    def test_bash(self):
        self.check("bash")

    def test_dash(self):
        self.check("dash")

    @unittest.skipUnless(os.geteuid() == 0, "su and runuser need root")
    def test_su_and_runuser(self):
        for shell in "bash", "dash":
            self.check(shell, needs_root=True)


@unittest.skipUnless(KERNEL_TELLS, "needs Linux 6.15")
class OnANewKernel(Idioms, unittest.TestCase):
    def expected(self, idiom):
        return idiom.fate


class OnAnOlderKernel(Idioms, unittest.TestCase):
    def setUp(self):
        self.enterContext(failing("status"))

    def expected(self, idiom):
        return idiom.before_6_15 or idiom.fate


if __name__ == "__main__":
    cell.main()
