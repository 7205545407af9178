"""Commands that run under `coordctl lock`, and record when they ran."""

import ctypes
import os
import pty
import re
import select
import signal
import subprocess
import sys
import time
import unittest

from support import cell
from support.processes import children

TTL_S = 3
# For what is at once and does not wait for a lease: of this one more than half is left.
LONG = ("--ttl", "8s")
WORKER = """
import os, signal, sys, threading, time
name, seconds = sys.argv[1], float(sys.argv[2])
if "exec" in name and len(sys.argv) == 4:
    threading.Thread(target=os.execv, args=(sys.executable, [*sys.orig_argv, "again"])).start()
    time.sleep(seconds)
if "deaf" in name:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
if "away" in name:
    os.setsid()
out = os.open(sys.argv[3], os.O_WRONLY | os.O_CREAT | os.O_APPEND)
end = time.monotonic() + seconds
while time.monotonic() < end:
    os.write(out, b"%s %d\\n" % (name.encode(), time.clock_gettime_ns(time.CLOCK_BOOTTIME)))
    time.sleep(0.01)
"""


def now_ns():
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


class Command:
    """A `coordctl lock` whose command is one or more workers, and what they wrote."""

    def __init__(self, test, path, *workers, options=(), wait=True):
        self.test = test
        self.path = path
        self.trace = os.path.join(test.cell.top, path.strip("/").replace("/", "-"))
        self.worker_names = workers
        # The shell becomes the first, which is so the guardian's child.
        script = "".join(f'"$0" -c "$1" {name} 60 "$2" & ' for name in workers[1:])
        script += f'exec "$0" -c "$1" {workers[0]} 60 "$2"'
        self.running = test.enterContext(test.cell.begin(
            "lock", "--ttl", f"{TTL_S}s", *options, path, "--", "sh", "-c", script,
            sys.executable, WORKER, self.trace))
        self.pid = self.running.process.pid
        if wait:
            cell.until(lambda: set(self.last_ns()) == set(workers), 15,
                       f"{workers} run: {self.running.complained()}")
            self.guardian, = children(self.pid)
            self.child = children(self.guardian)[0]

    def last_ns(self):
        """Of each worker, when it lived last."""
        if not os.path.exists(self.trace):
            return {}
        with open(self.trace, encoding="ascii") as file:
            lines = file.read().split("\n")[:-1]
        return {line.split()[0]: int(line.split()[1]) for line in lines}

    def next_grant_ns(self):
        """Begin to wait for the lock, and return when the command then ran first."""
        said = self.test.cell.ok("lock", "--wait", "25s", self.path, "--", sys.executable, "-c",
                                 "import time; print(time.clock_gettime_ns(time.CLOCK_BOOTTIME))",
                                 seconds=40)
        return int(said)

    def check_order(self, since_ns=None):
        """The next holder came after the last sign of life. Returns the last one."""
        grant_ns = self.next_grant_ns()
        time.sleep(0.1)  # would let a survivor write
        last = self.last_ns()
        self.test.assertEqual(set(last), set(self.worker_names))
        for name, last_ns in last.items():
            self.test.assertLess(last_ns, grant_ns, f"{name} was alive after the next grant")
        if since_ns is not None:
            died_s = (max(last.values()) - since_ns) / 1e9
            print(f"{self.path}: died {died_s:.3f} s after it began; "
                  f"granted again at {(grant_ns - since_ns) / 1e9:.3f} s", file=sys.stderr)
        return max(last.values())


class WithCell(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(options=cell.STEADY))

    def at_most_after(self, last_ns, began_ns, seconds):
        self.assertLess((last_ns - began_ns) / 1e9, seconds)


class Terminal:
    """coordctl as a shell would start it: a session and a terminal of its own."""

    def __init__(self, test, *arguments):
        self.master, slave = pty.openpty()
        libc = ctypes.CDLL(None)

        def prepare():
            os.setsid()
            libc.ioctl(0, 0x540E, 0)  # TIOCSCTTY
            libc.prctl(1, signal.SIGKILL)

        # The shell stands for an interactive one: it looks at the terminal afterwards.
        after = '"$@"; code=$?; echo "after $code"; read -r line; echo "read $line"'
        self.process = subprocess.Popen(
            ["bash", "-mc", after, "bash", cell.COORDCTL, *arguments], stdin=slave, stdout=slave,
            stderr=slave, preexec_fn=prepare, env=test.cell.environment())
        os.close(slave)
        self.said = ""
        test.addCleanup(self.close)

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.master)

    def type(self, text):
        os.write(self.master, text.encode())

    def expect(self, pattern, seconds=15):
        end = time.monotonic() + cell.deadline(seconds)
        while not re.search(pattern, self.said):
            if time.monotonic() > end:
                raise AssertionError(f"no {pattern!r} in {self.said!r}")
            if select.select([self.master], [], [], 0.1)[0]:
                try:
                    self.said += os.read(self.master, 4096).decode()
                except OSError:  # all that had it open are gone
                    end = 0
        return re.search(pattern, self.said)
