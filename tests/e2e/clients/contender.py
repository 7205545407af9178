"""As contender.c, with the Python package."""

import contextlib
import itertools
import json
import sys
import time

import coord

STEP_S = 0.05
op, path, steps, ttl_ms = sys.argv[1:]

while True:
    with contextlib.suppress(coord.Error), coord.connect(ttl=int(ttl_ms) / 1000) as cell:
        for await_release in itertools.cycle((False, True)):
            with cell.lock(path, await_release=await_release) if op == "lock" else cell.elect(path, "python") as grant:
                for _ in range(int(steps)):
                    print(json.dumps({"id": op, "event": "step", "at": time.time_ns() // 1_000_000,
                                      "token": grant.sequencer.generation, "safe_ms": int(grant.safe_for * 1000)}))
                    if grant.lost.wait(STEP_S):
                        break
            time.sleep(4 * STEP_S)
    time.sleep(4 * STEP_S)
