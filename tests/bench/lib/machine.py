"""The machine: commands, processes and what they use, and that nobody else measures."""

import contextlib
import fcntl
import os
import pathlib
import resource
import select
import shlex
import subprocess
import sys
import tempfile
import time

LOCK_S = 1800  # for others that measure
STOP_S = 15
COMPLAINT_BYTES = 1000
PROGRAM = os.path.basename(sys.argv[0])
CLOCK_TICK = os.sysconf("SC_CLK_TCK")


def say(text):
    print(f"{PROGRAM}: {text}", file=sys.stderr, flush=True)


def run(arguments, seconds, **options):
    """A command, to its end; its output. What it complains of is shown if it fails."""
    with tempfile.TemporaryFile("w+", errors="replace") as complaints:
        done = subprocess.run(arguments, stdout=subprocess.PIPE, stderr=complaints, text=True,
                              timeout=seconds, stdin=subprocess.DEVNULL, check=False, **options)
        if done.returncode != 0:
            complaints.seek(0)
            raise RuntimeError(f"{shlex.join(arguments)}: status {done.returncode}: "
                               + complaints.read()[-COMPLAINT_BYTES:].strip())
    return done.stdout


def no_wait(coordd: str) -> list[str]:
    """The options with which a cell from this program's `init` serves at once. An earlier release has none."""
    return ["--no-wait"] if "--no-wait" in run([coordd, "help", "init"], STOP_S) else []


# ---- processes ----

def is_ours(pid, folder):
    """That process was started for that folder: it names it, or works in it."""
    try:
        with open(f"/proc/{pid}/cmdline", "rb") as file:
            line = file.read()
        return folder.encode() in line or os.readlink(f"/proc/{pid}/cwd").startswith(folder)
    except OSError:
        return False


def pids_in(folder):
    """The servers that the folder's pid files name."""
    for name in os.listdir(folder):
        if name.endswith(".pid"):
            with contextlib.suppress(OSError, ValueError), \
                    open(os.path.join(folder, name), encoding="ascii") as file:
                pid = int(file.read())
                if is_ours(pid, folder):
                    yield pid


def await_ends(pids: list[int]) -> None:
    """Until all their threads have ended, and so their ports are free."""
    for pid in pids:
        with contextlib.suppress(ProcessLookupError), open(os.pidfd_open(pid), "rb", 0) as process:
            select.select([process], [], [], STOP_S)


def pin(pids: list[int], cpus: list[int]) -> None:
    """Lets all threads of those processes, and their later children, run only on those CPUs."""
    for pid in pids:
        for thread in os.listdir(f"/proc/{pid}/task"):
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(int(thread), cpus)


def rss_kib(pid):
    with open(f"/proc/{pid}/status", encoding="latin-1") as file:
        for line in file:
            if line.startswith("VmRSS:"):
                return int(line.split()[1])
    return 0


def cpu_s_of(pids: list[int]) -> float:
    """The CPU time of those processes, which the scheduler counts in nanoseconds."""
    # These are the clock ids that clock_getcpuclockid(3) returns on Linux.
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def cpu_s(folder: str) -> float:
    """The same of those servers."""
    return cpu_s_of(pids_in(folder))


def threads_cpu_ns(folder: str) -> dict[str, int]:
    """Returns the CPU time of each thread of those servers, by its id and name."""
    found = {}
    for pid in pids_in(folder):
        for thread in os.listdir(f"/proc/{pid}/task"):
            with contextlib.suppress(OSError):
                name, times = (pathlib.Path(f"/proc/{pid}/task/{thread}", file).read_text("latin-1") for file in ("comm", "schedstat"))
                found[f"{thread} {name}"] = int(times.split()[0])
    return found


def disk_bytes(folder: str) -> int:
    """How much was written to the block device that holds the folder; 0 if there is none."""
    os.sync()
    device = os.stat(folder).st_dev
    with contextlib.suppress(FileNotFoundError), \
            open(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat", encoding="ascii") as file:
        return 512 * int(file.read().split()[6])
    return 0


def description() -> str:
    with open("/proc/cpuinfo", encoding="latin-1") as file:
        model = next((line.partition(":")[2].strip() for line in file
                      if line.startswith("model name")), os.uname().machine)
    return f"{len(os.sched_getaffinity(0))} CPUs ({model})"


def busy_s():
    with open("/proc/stat", encoding="ascii") as file:
        user, nice, system, _, _, irq, softirq = map(int, file.readline().split()[1:8])
    return (user + nice + system + irq + softirq) / CLOCK_TICK


class Foreign:
    """What the machine did besides the servers and the load."""

    def __init__(self, folder):
        self.folder = folder
        self.began = time.monotonic()
        self.busy, self.own = busy_s(), self._own()

    def _own(self):
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        return cpu_s(self.folder) + time.process_time() + children.ru_utime + children.ru_stime

    def cores(self):
        took = time.monotonic() - self.began
        return round(max(busy_s() - self.busy - (self._own() - self.own), 0) / took, 2)


def set_niceness(pid, niceness):
    """Of a process's whole session: the kernel weighs sessions before processes."""
    with contextlib.suppress(OSError), open(f"/proc/{pid}/autogroup", "w",
                                            encoding="ascii") as file:
        file.write(str(niceness))
    with contextlib.suppress(OSError):
        for thread in os.listdir(f"/proc/{pid}/task"):
            os.setpriority(os.PRIO_PROCESS, int(thread), niceness)


@contextlib.contextmanager
def locked(path):
    """Nobody else measures meanwhile."""
    with open(path, "a", encoding="ascii") as file:
        until = time.monotonic() + LOCK_S
        while True:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            except BlockingIOError:
                if time.monotonic() > until:
                    sys.exit(f"{PROGRAM}: {path} is held by somebody else")
                time.sleep(0.2)
        yield
