"""Processes that a test starts, waits for and ends.

Nothing here sleeps and hopes: until() polls with a deadline. What was spawned ends with
the test, also when that is killed, for the kernel then kills it.
"""

import contextlib
import glob
import os
import signal
import subprocess
import tempfile
import time

CALL_S = 30
PATIENCE = 3
DEADLINE_S_MIN = 30

# Where these tests run in the background of a script, these are ignored, and so they would be in
# all that is started here. Those that Python handles are as usual there.
for _number in (signal.SIGINT, signal.SIGHUP):
    if signal.getsignal(_number) == signal.SIG_IGN:
        signal.signal(_number, lambda *_: None)

# The kernel kills what was started so when whoever started it ends. A program says it, for
# code of our own between fork and exec would cost more time than most calls of coordctl.
_DIES_WITH_PARENT = ("setpriv", "--pdeathsig", "KILL", "--")


def deadline(seconds):
    """The timeout for a step that takes at most `seconds` on an idle machine. Every wait uses
    it. A timeout only ends a test that hangs, so a generous one costs nothing."""
    return max(PATIENCE * seconds, DEADLINE_S_MIN)


def spawn(arguments, **options):
    """A process that ends when this one does."""
    return subprocess.Popen([*_DIES_WITH_PARENT, *arguments], **options)


def run(arguments, seconds=CALL_S, **options):
    """A process, to its end; output as text unless told otherwise."""
    options.setdefault("text", True)
    if "input" not in options:
        options.setdefault("stdin", subprocess.DEVNULL)
    return subprocess.run([*_DIES_WITH_PARENT, *arguments], stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, timeout=deadline(seconds), **options)


def until(condition, seconds, what, pause_s=0):
    """Polls until condition() is true, and returns what it gave. `pause_s` makes the polls rarer."""
    seconds = deadline(seconds)
    end = time.monotonic() + seconds
    interval = 0.01
    while True:
        result = condition()
        if result:
            return result
        if time.monotonic() > end:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(interval + pause_s)
        interval = min(1.2 * interval, 0.2)


def stays(condition, seconds, what):
    """Polls for `seconds` and fails if condition() is ever false. Load cannot fail this."""
    end = time.monotonic() + seconds
    while True:
        is_last = time.monotonic() > end
        if not condition():
            raise AssertionError(f"not for {seconds} s: {what}")
        if is_last:
            return
        time.sleep(0.1)


def state_of(pid):
    """As the kernel has it: "R", "S", "T", "Z" ..., or "gone"."""
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as file:
            return file.read().rpartition(")")[2].split()[0]
    except OSError:
        return "gone"


def threads_named(pid: int, name: str) -> list[int]:
    """The ids of the process's threads that have this name."""
    found = []
    for path in glob.glob(f"/proc/{pid}/task/*/comm"):
        with contextlib.suppress(OSError), open(path, "rb") as file:
            if file.read() == f"{name}\n".encode():
                found.append(int(path.split("/")[-2]))
    return found


def is_alive(pid):
    """Running, not only waiting to be reaped. Its files stay open until its last thread ends."""
    try:
        threads = os.listdir(f"/proc/{pid}/task")
    except OSError:
        return False
    return any(state_of(thread) not in ("Z", "X", "gone") for thread in threads)


def pause(pid):
    """SIGSTOP, and waits for it: threads go on running until one of them takes the signal."""
    os.kill(pid, signal.SIGSTOP)
    until(lambda: all(state_of(thread) in ("T", "Z", "gone")
                      for thread in os.listdir(f"/proc/{pid}/task")),
          5, f"every thread of process {pid} has stopped")


def processes_with(text):
    """The pids of those that are alive and whose environment holds the text."""
    found = []
    for path in glob.glob("/proc/[0-9]*/environ"):
        pid = int(path.split("/")[2])
        try:
            with open(path, "rb") as file:
                if text.encode() in file.read() and is_alive(pid):
                    found.append(pid)
        except OSError:
            pass  # it has ended, or is not ours
    return found


def children(pid, witnesses=False):
    """The children of its main thread: either the witnesses of its sessions, or the others."""
    def words_of(child):
        with contextlib.suppress(OSError), open(f"/proc/{child}/cmdline", "rb") as file:
            return file.read()
        return b""

    def is_witness(child):
        # posix_spawn returns in the middle of the exec, while the child has no command line yet.
        until(lambda: words_of(child) or state_of(child) not in ("R", "D"), 10, f"{child} has a command line")
        return words_of(child).startswith(b"coord-witness\0")
    with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as file:
        return [int(word) for word in file.read().split() if is_witness(word) == witnesses]


def kill_with_witnesses(process):
    """A witness outlives its process, and would look for a cell that may be gone."""
    with contextlib.suppress(OSError):
        for witness in children(process.pid, witnesses=True) if process.poll() is None else ():
            os.kill(witness, signal.SIGKILL)
    process.kill()
    process.wait()


class Running:
    """A process whose lines can be waited for. Use as a context: it is killed at the end."""

    def __init__(self, arguments, folder=None, **options):
        self.out = tempfile.NamedTemporaryFile(prefix="coord-out-", dir=folder)
        self.err = tempfile.NamedTemporaryFile(prefix="coord-err-", dir=folder)
        options.setdefault("stdin", subprocess.DEVNULL)
        self.process = spawn(arguments, stdout=self.out, stderr=self.err, **options)
        self.was_killed = False

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.was_killed:  # it may still be dying, and the test may count on its witness
            self.process.wait()
        # The members of `coordd dev` die after it, and keep their ports and files until then.
        members = children(self.process.pid) if "dev" in self.process.args and self.process.poll() is None else []
        kill_with_witnesses(self.process)
        until(lambda: not any(map(is_alive, members)), 10, "the members have ended")
        if self.process.stdin is not None:
            with contextlib.suppress(OSError):
                self.process.stdin.close()
        self.out.close()
        self.err.close()

    def _read(self, file):
        with open(file.name, encoding="utf-8", errors="replace") as again:
            return again.read()

    def said(self):
        return self._read(self.out)

    def complained(self):
        """A server or gateway writes through a relay thread, which is runnable until it has copied all lines."""
        relays = threads_named(self.process.pid, "relay") if self.process.poll() is None else []
        until(lambda: all(state_of(relay) not in ("R", "D") for relay in relays), 30, "its log is written")
        return self._read(self.err)

    def lines(self):
        """Those that are complete."""
        return self.said().split("\n")[:-1]

    def line(self, index=0, seconds=15):
        """The line of that number, as soon as it is there."""
        def there():
            if len(self.lines()) > index:
                return True
            if self.process.poll() is not None and len(self.lines()) <= index:
                raise AssertionError(f"ended with {self.process.returncode} after "
                                     f"{self.lines()}: {self.complained()}")
            return False
        until(there, seconds, f"line {index}; so far {self.lines()} {self.complained()}")
        return self.lines()[index]

    def signal(self, number):
        if number == signal.SIGSTOP:
            pause(self.process.pid)
        else:
            self.process.send_signal(number)
            self.was_killed |= number == signal.SIGKILL

    def wait(self, seconds=15):
        return self.process.wait(deadline(seconds))
