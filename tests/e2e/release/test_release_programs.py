#!/usr/bin/env python3
"""Programs and scripts that were written for the last release go on working: with its library and
with this one, and whether the cell has servers of that release or of this one."""

import glob
import json
import os
import re
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from support import cell, release
from support.metrics import ask

NEW_LIB = os.path.join(os.path.dirname(cell.BIN), "lib")
NEW_INCLUDE = os.path.join(cell.ROOT, "libcoord/include")

# Structs that only the library makes, one at a time and by reference, or of which it is told the
# size. Of all others a program has the size built in.
MAY_GROW = {"coord_client_options", "coord_session_options", "coord_write_options",
            "coord_read_options", "coord_lock_options", "coord_watch_options", "coord_loss",
            "coord_event", "coord_result", "coord_leadership", "coord_listing", "coord_status",
            "coord_txn_result", "coord_lock_listing", "coord_session_listing",
            "coord_children", "coord_command_options", "coord_command_end", "coord_acl_listing",
            "coord_quota_listing", "coord_member_info", "coord_member_list", "coord_member_change",
            "coord_history_page", "coord_kept", "coord_backup_piece"}

# Commands as scripts have them: {} is a node of their own. Where there is JSON it is asked for.
COMMANDS = """
mkdir -p {}/empty -o json
put --parents {}/a/b blue -o json
put {}/a/b red -o raw
put {}/a/b green --if-gen 1
put {}/a/b green --if-gen one
create {}/a/b again
create --sequential {}/a/job- first -o json
create {}/a/c -o json
get {}/a/b
get {}/a/b -o raw
get {}/a/b -o json
get {}/none
get no/path
get --stale / -o json
stat {}/a/b -o json
stat --stale / -o json
ls {}/a -o json
ls -R {} -o json
ls -R {} -o raw
ls -l {}
tree {} -o json
txn -f {file} -o json
txn -f {file}
watch --value {}/a/b --exec 'exit 7'
lock {}/lock -- sh -c 'exit 9'
lock {}/lock -- {coordctl} lock --try {}/lock -- true
lock {}/lock -- {coordctl} lock --wait 10ms {}/lock -- true
lock --shared --delay 1s --ttl 5s {}/lock -- {coordctl} locks {} -o json
elect {}/leader --value me -- {coordctl} leader {}/leader -o json
elect {}/leader --value me -- {coordctl} leader {}/leader -o raw
elect {}/leader --value me -- {coordctl} resign
leader {}/leader -o json
leader {}/none
resign {}/leader
locks {}/none -o json
check 00112233445566778899aabbccddeeff:2:x:3:/
check nothing
unlock --force {}/lock
session ls -o json
session kill 999999999
rm {}/a/c -o json
rm {}/a
rm -r {}
rm -r {}
status -o json
hash -o json
hash
step-down --to 9
nonsense
get
get --nonsense {}
lock
--version
--endpoints 127.0.0.1:{closed} --deadline 100ms get /
--endpoints 127.0.0.1:{closed} --deadline 100ms status -o json
put --parents {}/a/b blue
cp -r {}/a {}/c -o json
cp -r {}/a {}/c
mv {}/c {}/d -o json
export {}/a {file}.export -o json
export {}/none
import {file}.export {}/e -o json
put {}/e/b red
import {file}.export {}/e
import {file}.export {}/e --overwrite --dry-run -o json
import {file}
diff {}/a {file}.export
diff {}/e {file}.export -o json
find {} --name b -o json
find {} --name b -o raw
grep blue {} -o json
grep nothing {}
history {}/a/b -o json
watch --render {file}.out --once {}/a/b
watch --render {file}.out --once {}/none
lock --keep 1h --note why {}/kept -o json
locks {}/kept -o json
lock --try {}/kept -- true
unlock --force {}/kept -o json
unlock "$({coordctl} lock --keep 1h {}/kept)" -o json
lock --renew "$({coordctl} lock --keep 1h {}/kept)" -o json
unlock --force {}/kept
acl set {} anyone=write -o json
acl set {} anyone=everything
acl get {}/a alice -o json
acl ls {} -o json
acl rm {} -o json
acl rm {}
quota set {}/a nodes=2 bytes=1KiB -o json
mkdir {}/a/c
quota get {}/a/b -o json
quota ls -o json
quota rm {}/a -o json
backup {file}.backup -o json
member ls -o json
member remove 9
level -o json
cert new {file}.certs --members 1 -o json
cert new {file}.certs --members 1
cert user {file}.certs alice -o json
cert member {file}.certs 2 -o json
cert renew {file}.certs alice -o json
cert revoke {file}.certs alice -o json
cert show {file}.certs -o json
rm -r {}
lock --limit 2 {}/permits -- {coordctl} lock --try --limit 2 {}/permits -- true
lock --limit 1 {}/permit -- {coordctl} lock --try --limit 1 {}/permit -- true
lock --limit 2 {}/permits -- {coordctl} lock --try --limit 3 {}/permits -- true
lock --limit 2 {}/permits -- {coordctl} locks {}/permits -o json
lock --no-witness {}/a {}/b -- {coordctl} lock --try {}/b -- true
quota set {}/a lists=2 -o json
quota rm {}/a
cell ls -o json
--cell none get /
evidence 1
rm -r {}
lock --transient {}/order -- {coordctl} stat {}/order -o json
stat {}/order
lock --transient {}/order -- {coordctl} lock --try --transient {}/order -- true
lock {}/permits -- {coordctl} lock --try --limit 2 {}/permits -- true
rm -r {}
setup {file}.prod --name prod a.example b.example c.example -o json
setup {file}.prod a.example b.example c.example -o json
setup {file}.prod b.example a.example c.example
setup {file}.other a.example b.example
ready -o json
ready --voters 5 --deadline 100ms
cert renew {file}.prod --all-members
lock --no-daemons {}/strict -- sh -c 'exit 7'
rm -r {}
"""
FOLLOWING = ("watch --value / -o json", "watch -r / -o json", "leader --follow {} -o json",
             "lock {}/held -o json", "elect {}/led --value me -o json",
             "create --ephemeral --parents {}/here -o json")


def read(*path):
    with open(os.path.join(*path), encoding="utf-8") as file:
        return file.read()


def shape(value):
    """Which fields there are, and of what type; a list is all that is in one of it."""
    if isinstance(value, dict):
        return {key: shape(inner) for key, inner in value.items()}
    if isinstance(value, list):
        merged = {}
        for inner in value:
            merged.update(shape(inner) if isinstance(inner, dict) else {"each": shape(inner)})
        return {"list": merged}
    return "number" if type(value) in (int, float) else type(value).__name__


def lacks(now, before, where=""):
    """What was there and is not now, or is something else."""
    if isinstance(before, dict) and isinstance(now, dict):
        return [lack for key, inner in before.items() for lack in
                (lacks(now[key], inner, f"{where}.{key}") if key in now else [f"{where}.{key}"])]
    return [] if now == before else [f"{where}: {now}, not {before}"]


def options(text):
    return set(re.findall(r"(?<![\w-])--?[a-z][a-z-]*", text))


class Interfaces(unittest.TestCase):
    """What the release's sources declare, and what its programs show without a cell."""

    OLD = release.LAST
    COUNTS = {"functions": 219, "commands": 75, "options": 62, "exit codes": 20}  # they prove that the patterns miss nothing

    @classmethod
    def setUpClass(cls):
        cls.OLD.build()
        headers = sorted(glob.glob(cls.OLD.include + "/coord/*.h"))
        cls.header = re.sub(r"/\*.*?\*/", "", "".join(map(read, headers)), flags=re.S)
        cls.top = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-release-"))

    def compile(self, name, text, include, *arguments):
        source, program = os.path.join(self.top, name + ".c"), os.path.join(self.top, name)
        with open(source, "w", encoding="utf-8") as file:
            file.write(text)
        done = cell.run(["cc", "-std=c11", "-Werror", "-I" + include, source, "-o", program,
                         *arguments])
        self.assertEqual(done.returncode, 0, done.stderr)
        return program

    def test_each_function_is_declared_as_it_was(self):
        """The compiler takes two declarations of one function only if they mean the same."""
        functions = re.findall(r"^COORD_API [^;]*;", self.header, re.M)
        self.assertEqual(len(functions), self.COUNTS["functions"])
        text = "\n".join(["#include <coord/coord.h>", *functions])
        self.compile("functions", text, NEW_INCLUDE, "-c")

    def layout(self, include):
        """Values of all constants, sizes of all structs, and where each field is."""
        lines = []
        for name, body in re.findall(r"typedef struct \w+ \{(.*?)\n\} (\w+);", self.header, re.S):
            name, body = body, name
            lines.append(f'say("{name}", sizeof({name}), 0);')
            for field in re.findall(r"(\w+)(?:\[\w+\])?\s*[,;]", body):
                lines.append(f'say("{name}.{field}", sizeof(({name} *)0)->{field}, '
                             f'offsetof({name}, {field}));')
        for body in re.findall(r"enum \w*\s*\{(.*?)\}", self.header, re.S):
            lines += [f'say("{name}", (size_t){name}, 0);' for name in re.findall(r"(COORD_\w+) =", body)]
        lines += [f'say("{name}", (size_t){name}, 0);' for name in
                  re.findall(r"^#define (COORD_(?!VERSION)\w+) +(?:\d|U?INT)", self.header, re.M)]
        text = "\n".join([
            "#include <coord/coord.h>", "#include <stdio.h>",
            "#define lets_go_late reserved" if include == NEW_INCLUDE else "",  # the changelog has the step
            "static void say(const char *what, size_t size, size_t offset)",
            '{ printf("%s %zu %zu\\n", what, size, offset); }',
            "int main(void) {", *lines, "}"])
        done = cell.run([self.compile("layout", text, include)])
        return {line.split()[0]: tuple(map(int, line.split()[1:])) for line in
                done.stdout.splitlines()}

    def test_each_struct_and_constant_is_as_it_was(self):
        before, now = self.layout(self.OLD.include), self.layout(NEW_INCLUDE)
        self.assertEqual(before["coord_stat"], (112, 0))
        self.assertGreater(len(before), 200)
        for name, found in before.items():
            if name in MAY_GROW:
                self.assertGreaterEqual(now[name], found, name)
            else:
                self.assertEqual(now[name], found, name)

    def test_each_exit_code_of_a_server_means_what_it_did(self):
        codes = [dict(re.findall(r"(COORDD_EXIT_\w+) = (\d+)", read(top, "coordd/daemon/exit_codes.h")))
                 for top in (self.OLD.tree, cell.ROOT)]
        self.assertEqual(len(codes[0]), self.COUNTS["exit codes"])
        self.assertEqual(codes[1], {**codes[1], **codes[0]})

    def test_the_library_has_each_symbol(self):
        def symbols(folder):
            listed = cell.run(["nm", "-D", "--defined-only", "--with-symbol-versions",
                               os.path.join(folder, "libcoord.so.0")]).stdout
            return {line.split()[2] for line in listed.splitlines()}
        before, now = symbols(self.OLD.lib), symbols(NEW_LIB)
        self.assertEqual(sum("@" in name for name in before), self.COUNTS["functions"])
        self.assertEqual(before - now, set())
        self.assertEqual({name for name in now - before if name.partition("@@")[2] in before},
                         set(), "new functions in a released symbol version")

    def test_each_option_is_there(self):
        def helped(*arguments):
            done = cell.run(arguments)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout
        commands = re.findall(r"^  ([a-z-]+(?: [a-z]+)?)  ", helped(self.OLD.coordctl, "--help"), re.M)
        self.assertEqual(len(commands), self.COUNTS["commands"])
        for command in commands:
            before = helped(self.OLD.coordctl, *command.split(), "--help")
            now = helped(cell.COORDCTL, *command.split(), "--help")
            self.assertEqual(options(before) - options(now), set(), command)
        before, now = helped(self.OLD.coordd, "--help"), helped(cell.COORDD, "--help")
        self.assertEqual(len(options(before)), self.COUNTS["options"])
        self.assertEqual(options(before) - options(now), set())

    def test_each_metric_is_there(self):
        def metrics(program):
            port = cell.free_ports(1)
            with cell.Cell(1, program=program, options=("--metrics-listen", f"127.0.0.1:{port}")):
                return set(re.findall(r"(?m)^# TYPE (.*)", ask(port, "/metrics").text))
        before = metrics(self.OLD.coordd)
        self.assertGreater(len(before), 20)
        self.assertEqual(before - metrics(cell.COORDD), set())


class Programs(unittest.TestCase):
    """Each of these is one of (servers, program): both old; then one or both new."""

    OLD = release.LAST
    closed: int  # a port on which nobody listens
    PROGRAMS = {"everything": 140, "added_in_0_2": 40, "added_in_0_3": 20}  # each prints more lines than that

    @classmethod
    def setUpClass(cls):
        cls.OLD.build()
        cls.old = cls.enterClassContext(
            cell.Cell(members=3, program=cls.OLD.coordd, options=cell.STEADY))
        cls.new = cls.enterClassContext(cell.Cell(members=3, options=cell.STEADY))
        cls.closed = cell.free_ports(1)

    def compile(self, name, source):
        program = os.path.join(self.new.top, name)
        self.OLD.compile_c(source, program)
        return program

    def test_a_program_is_told_what_it_was(self):
        for name, lines in self.PROGRAMS.items():
            self.compare(self.compile(name, os.path.join(cell.E2E, f"release/{name}.c")), lines)

    def compare(self, program, lines):
        def said(own, library):
            own.ctl("rm", "-r", "/all")
            done = cell.run([program, own.endpoints], 60,
                            env={**os.environ, "LD_LIBRARY_PATH": library})
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            return re.sub(r", member:\d+,", ", member,", done.stdout).splitlines()
        before = said(self.old, self.OLD.lib)
        self.assertGreater(len(before), lines)
        self.assertEqual([line for line in before if "missing" in line], [])
        self.assertEqual(said(self.new, self.OLD.lib), before, "new servers")
        self.assertEqual(said(self.old, NEW_LIB), before, "new library, old servers")
        self.assertEqual(said(self.new, NEW_LIB), before, "new library")

    def script(self, own, coordctl, node):
        """What each command came to."""
        environment = {**own.environment(), "COORDCTL": coordctl}
        file = os.path.join(own.top, node.strip("/"))
        with open(file, "w", encoding="ascii") as lines:
            print(f"check absent {node}/t\ncreate {node}/t one\nput {node}/t 'two'", file=lines)
        found = {}
        for number, line in enumerate(filter(None, COMMANDS.splitlines())):
            command = (line.replace("{file}", file).replace("{coordctl}", coordctl)
                       .replace("{closed}", str(self.closed)).replace("{}", node))
            done = cell.run(["sh", "-c", f'exec "$COORDCTL" {command}'], 60, env=environment)
            if "-o json" in line and done.stdout:
                said = shape(json.loads(done.stdout.partition("\n")[0] if line.startswith("setup") else done.stdout))
            elif "-o raw" in line or "-- sh" in line:
                said = re.sub(r"\d+", "N", done.stdout.replace(node, ""))
            else:
                said = ""
            found[f"{number}: {line}"] = {"code": done.returncode, "said": said}
        for line in FOLLOWING:
            with cell.Running(["sh", "-c", f'exec "$COORDCTL" {line.replace("{}", node)}'],
                              env=environment) as running:
                said = shape(json.loads(running.line()))
                running.process.terminate()
                found[line] = {"code": running.wait(), "said": said}
        return found

    def test_a_script_is_told_what_it_was(self):
        """Exit codes, what stands alone on standard output, and fields of JSON."""
        with ThreadPoolExecutor() as pool:
            before, *others = pool.map(self.script, *zip(
                (self.old, self.OLD.coordctl, "/oo"), (self.new, self.OLD.coordctl, "/no"),
                (self.old, cell.COORDCTL, "/on"), (self.new, cell.COORDCTL, "/nn")))
        self.assertEqual({found["code"] for found in before.values()}, {0, 1, 2, 7, 9, 69, 75, 76})
        for name, now in zip(("old coordctl, new servers", "new coordctl, old servers", "new"), others):
            for line, found in before.items():
                self.assertEqual(lacks(now[line], found), [], f"{name}: {line}")

    def test_its_lock_example_runs_with_either_library(self):
        program = self.compile("lock", os.path.join(self.OLD.tree, "docs/examples/lock.c"))
        for library in (self.OLD.lib, NEW_LIB):
            done = cell.run([program, self.new.endpoints, os.path.join(self.new.top, "lines"), "line"],
                            env={**os.environ, "LD_LIBRARY_PATH": library})
            self.assertEqual(done.returncode, 0, done.stderr)

    def test_its_service_runs_with_either_library(self):
        program = self.compile("service", os.path.join(self.OLD.tree, "docs/examples/service.c"))
        for library in (self.OLD.lib, NEW_LIB):
            environment = {**self.new.environment(), "LD_LIBRARY_PATH": library}
            with cell.Running([program, "one", "here"], env=environment) as service:
                for line in "members one=here", "leader here", "checkpoint ":
                    cell.until(lambda: line in service.said(), 30, line)
                service.process.terminate()
                self.assertEqual(service.wait(), 0, service.complained())


if __name__ == "__main__":
    cell.main()
