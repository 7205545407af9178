"""As replica.c, with the Python package."""

import datetime
import sys
import time

import coord

STEP_S, THROWN, LOST, SKIPPED = 0.05, 3, 76, 99
path = sys.argv[1]
period_ms, tick_ms, wait_ms, ttl_ms, steps = map(int, sys.argv[2:])


def report(event, grant):
    print(event, time.time_ns() // 1_000_000, int(grant.safe_for * 1000), grant.tick.isoformat(), grant.sequencer, flush=True)


def work(grant):
    if not steps:
        report("granted", grant)
        if input() != "return":
            sys.exit(THROWN)
    for _ in range(steps):
        report("step", grant)
        if grant.lost.wait(STEP_S):
            break


try:
    with coord.connect(ttl=ttl_ms / 1000) as cell:
        when: float | datetime.date = datetime.datetime.fromtimestamp(tick_ms / 1000) if tick_ms else period_ms / 1000
        sys.exit(0 if cell.once(path, when, work, timeout=None if wait_ms < 0 else wait_ms / 1000) else SKIPPED)
except coord.Error as error:
    print(error, file=sys.stderr)
    sys.exit(LOST if isinstance(error, coord.LockLost) else 1)
