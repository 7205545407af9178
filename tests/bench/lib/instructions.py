"""What requests cost the leader, in instructions: counted, and held against what they cost before.

Instructions are the same in each run, however busy the machine is. They are not the same for
each compiler, C library or version of what is linked; what is known of these stands beside the
numbers that are kept. The processor does not matter: the C library is told to take none of
those of its functions that only some processors can run."""

import json
import math
import os
import platform
import re
import subprocess

from machine import run, say
from prepare import ROOT

BASELINE = os.path.join(ROOT, "tests/bench/instructions.json")
BUILD = "build/counted"  # the flags of a release, and the targets of the tests
PROGRAM = BUILD + "/tests/replica/counted"
SMALL, LARGE = 1_000, 100_000  # nodes, and sessions
GROWN_MAX = 1.1
# If there is nothing of the same make to compare with. Compilers differ by less.
GROWN_LOOSELY_MAX = 1.5
# What only goes down a tree grows like its depth; all else, less.
LARGER_MAX = math.log(LARGE) / math.log(SMALL)
PLAIN = ("-AVX2,-AVX,-AVX_Fast_Unaligned_Load,-AVX512VL,-AVX512BW,-ERMS,-FSRM,-SSSE3,-SSE4_1,"
         "-SSE4_2")
COUNT_S = 240  # on an idle machine it takes 15
BUILD_S = 1800


# ---- counting ----

def build(root):
    run(["cmake", "--preset", "release", "-B", BUILD, "-DCOORD_TESTS=ON"], BUILD_S, cwd=root)
    try:
        run(["cmake", "--build", BUILD, "--target", "counted"], BUILD_S, cwd=root)
    except RuntimeError as e:
        if "unknown target" in str(e):
            raise RuntimeError("valgrind is not there: tools/dev/install-deps long") from e
        raise
    return os.path.join(root, PROGRAM)


def _begin(program, size, folder):
    os.makedirs(folder, exist_ok=True)
    for name in os.listdir(folder):
        os.unlink(os.path.join(folder, name))
    return subprocess.Popen(
        ["valgrind", "-q", "--tool=callgrind", "--instr-atstart=no", "--collect-atstart=no",
         f"--callgrind-out-file={folder}/profile", program, str(size)],
        env={**os.environ, "GLIBC_TUNABLES": f"glibc.cpu.hwcaps={PLAIN}"},
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def _counted(folder):
    """By the name that the program gave it: instructions."""
    found = {}
    for file in os.listdir(folder):
        with open(os.path.join(folder, file), encoding="utf-8") as profile:
            text = profile.read()
        name = re.search(r"^desc: Trigger: Client Request: (\S+)$", text, re.M)
        if name:
            found[name[1]] = int(re.search(r"^totals: (\d+)$", text, re.M)[1])
    return found


def count(program, folder, sizes=(SMALL, LARGE)):
    """By size and kind, the instructions for each command. The profiles stay in the folder,
    for callgrind_annotate."""
    under_way = {size: _begin(program, size, f"{folder}/{size}") for size in sizes}
    try:
        said = {size: process.communicate(timeout=COUNT_S) for size, process in under_way.items()}
    except subprocess.TimeoutExpired as e:
        raise RuntimeError(f"not counted in {COUNT_S} s: does each step go through all nodes, or "
                           "all sessions?") from e
    finally:
        for process in under_way.values():
            process.kill()  # one that has ended does not mind
    result = {}
    for size, process in under_way.items():
        if process.returncode != 0:
            raise RuntimeError(f"{program} {size}: status {process.returncode}: {said[size][1]}")
        found = _counted(f"{folder}/{size}")
        commands = dict(line.split() for line in said[size][0].splitlines())
        result[str(size)] = {name: round(found[name] / int(n)) for name, n in commands.items()}
    return result


def made_with(program):
    """What the numbers depend on."""
    comment = run(["readelf", "-p", ".comment", program], 60)
    return {"machine": platform.machine(),
            "compiler": re.search(r"\] +(.*)", comment)[1].split("(")[0].strip(" :") + " "
            + re.search(r"(\d+\.\d+\.\d+)\s*$", comment, re.M)[1],
            "libc": platform.libc_ver()[1],
            **{name: run(["pkg-config", "--modversion", name], 60).strip()
               for name in ("libprotobuf-c", "libxxhash")}}


# ---- comparing ----

def grown(now, before, most):
    """What costs more than it may, as text."""
    return [f"{name} with {size} nodes and sessions: {number} instructions, were "
            f"{before[size][name]}"
            for size, kinds in now.items() for name, number in kinds.items()
            if name in before.get(size, {}) and number > most * before[size][name]]


def larger(now):
    """What grows with the tree, or the number of sessions, and not just like a logarithm."""
    return [f"{name}: {number} instructions with {LARGE} nodes and sessions, but "
            f"{now[str(SMALL)][name]} with {SMALL}"
            for name, number in now[str(LARGE)].items()
            if number > LARGER_MAX * now[str(SMALL)][name]]


def table(now, before):
    lines = [f"{'a command of':18} {SMALL:>9,} {LARGE:>9,} {'growth':>7} {'before':>9} {'now':>7}"]
    for name, large in now[str(LARGE)].items():
        small, was = now[str(SMALL)][name], before.get(str(LARGE), {}).get(name)
        then = f"{was:9,} {large / was:7.3f}" if was else f"{'-':>9} {'-':>7}"
        lines.append(f"{name:18} {small:9,} {large:9,} {large / small:7.3f} {then}")
    return lines


def read_baseline():
    with open(BASELINE, encoding="utf-8") as file:
        return json.load(file)


def write_baseline(now, made):
    with open(BASELINE, "w", encoding="utf-8") as file:
        json.dump({"made_with": made, "instructions_per_command": now}, file, indent=2)
        file.write("\n")


# ---- with another compiler or library ----

def _commit_of_baseline():
    """None: the history is not here, or not all of it."""
    try:
        if run(["git", "rev-parse", "--is-shallow-repository"], 60, cwd=ROOT).strip() != "false":
            return None
        return run(["git", "log", "-1", "--format=%H", "--", BASELINE], 60, cwd=ROOT).strip()
    except (RuntimeError, OSError):
        return None


def reference(folder):
    """The same numbers of the code to which the baseline belongs, built and counted here; None
    if that code cannot be had."""
    commit = _commit_of_baseline()
    if not commit:
        return None
    sources, kept = os.path.join(folder, commit), os.path.join(folder, f"{commit}.json")
    if not os.path.exists(kept):
        say(f"building {commit[:10]}, to which the baseline belongs, to compare with it")
        os.makedirs(sources, exist_ok=True)
        run(["sh", "-c", 'git archive "$1" | tar -x -C "$2"', "sh", commit, sources], 60, cwd=ROOT)
        counted = count(build(sources), os.path.join(folder, "profiles"))
        with open(kept, "w", encoding="utf-8") as file:
            json.dump(counted, file)
    with open(kept, encoding="utf-8") as file:
        return json.load(file)
