"""The part `cpu` of tests/bench/clients: the CPU time of a lock in JavaScript, beside the client of an earlier release."""

import argparse
import statistics
import tempfile
from functools import partial

import client_servers
import languages
import table
from client_rows import LEAD_IN_S, ORDERS, TURN_S, alternate, warm_up
from intervals import interval
from machine import run, say
from prepare import BUILD_S, ROOT

RELEASE = "0.9.0"
RATIO_MAX = 0.75


def _cpu_us(program: languages.Program) -> float:
    program(ORDERS, LEAD_IN_S)
    done = program(ORDERS, TURN_S)
    return 1e6 * done.cpu_s / done.operations


def beside_release(commit: str, options: argparse.Namespace) -> bool:
    """Prints the figures, and returns whether the target is met. Both clients use this tree's gateway."""
    say(f"JavaScript: CPU time, {ORDERS.label}")
    with tempfile.TemporaryDirectory() as top:
        run(["git", "-C", ROOT, "archive", f"--output={top}/old.tar", commit, "libcoord/js"], BUILD_S)
        run(["tar", "-xf", "old.tar"], BUILD_S, cwd=top)
        commands = [languages.javascript(tempfile.mkdtemp(dir=top), tree) for tree in (ROOT, top)]
        with (
            client_servers.cell(options, top) as own,
            languages.program(commands[0], **own.environment) as new,
            languages.program(commands[1], **own.environment) as old,
        ):
            for program in new, old:
                warm_up(program, ORDERS, options.jit_seconds)
            pairs = alternate(partial(_cpu_us, new), partial(_cpu_us, old), 2 * options.rounds)
    new_us, old_us = map(statistics.geometric_mean, zip(*pairs))
    ratio = interval([ours / other for ours, other in pairs])
    is_met = ratio.mean <= RATIO_MAX
    print(
        f"JavaScript's CPU time for a lock is {new_us:.0f} us, and {old_us:.0f} us in {RELEASE}: "
        f"{table.ratio_text(ratio)}, target {RATIO_MAX}: {'met' if is_met else 'MISSED'}"
    )
    return is_met
