#!/usr/bin/env python3
"""Programs and scripts that were written for an earlier release go on working: with its library and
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
"""
COMMANDS_0_2 = """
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
"""
COMMANDS_0_3 = """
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
"""
COMMANDS_0_4 = """
lock --transient {}/order -- {coordctl} stat {}/order -o json
stat {}/order
lock --transient {}/order -- {coordctl} lock --try --transient {}/order -- true
lock --limit 2 {}/permits -- {coordctl} lock {}/permits -- {coordctl} lock --try --limit 2 {}/permits -- true
rm -r {}
"""
COMMANDS_0_5 = """
setup {file}.prod --name prod a.example b.example c.example -o json
setup {file}.prod a.example b.example c.example -o json
setup {file}.prod b.example a.example c.example
setup {file}.other a.example b.example
"""
COMMANDS_0_6 = """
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


class Headers:
    """What a release's sources declare. COUNTS prove that the patterns miss nothing."""

    @classmethod
    def setUpClass(cls):
        cls.OLD.fetch_sources()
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
        folder = "main" if self.OLD.level < 4 else "daemon"
        codes = [dict(re.findall(r"(COORDD_EXIT_\w+) = (\d+)", read(top, header)))
                 for top, header in ((self.OLD.tree, f"coordd/{folder}/exit_codes.h"),
                                     (cell.ROOT, "coordd/daemon/exit_codes.h"))]
        self.assertEqual(len(codes[0]), self.COUNTS["exit codes"])
        self.assertEqual(codes[1], {**codes[1], **codes[0]})


class Interfaces(Headers):
    """Also what its programs show without a cell."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.OLD.build()

    def test_the_library_has_each_symbol(self):
        def symbols(folder):
            listed = cell.run(["nm", "-D", "--defined-only", "--with-symbol-versions",
                               os.path.join(folder, "libcoord.so.0")]).stdout
            return {line.split()[2] for line in listed.splitlines()}
        before, now = symbols(self.OLD.lib), symbols(NEW_LIB)
        self.assertEqual(sum("@" in name for name in before), self.COUNTS["functions"])
        self.assertEqual(before - now, set())
        if self.OLD is release.LAST:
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


class InterfacesOf01(Interfaces, unittest.TestCase):
    OLD = release.V0_1
    COUNTS = {"functions": 79, "commands": 22, "options": 18, "exit codes": 13}


class InterfacesOf02(Interfaces, unittest.TestCase):
    OLD = release.V0_2
    COUNTS = {"functions": 171, "commands": 59, "options": 41, "exit codes": 20}


class InterfacesOf03(Interfaces, unittest.TestCase):
    OLD = release.V0_3
    COUNTS = {"functions": 191, "commands": 64, "options": 53, "exit codes": 20}

    def test_each_metric_is_there(self):
        def metrics(program):
            port = cell.free_ports(1)
            with cell.Cell(1, program=program, options=("--metrics-listen", f"127.0.0.1:{port}")):
                return set(re.findall(r"(?m)^# TYPE (.*)", ask(port, "/metrics").text))
        before = metrics(self.OLD.coordd)
        self.assertGreater(len(before), 20)
        self.assertEqual(before - metrics(cell.COORDD), set())


class InterfacesOf04(InterfacesOf03):
    OLD = release.V0_4
    COUNTS = {"functions": 191, "commands": 66, "options": 58, "exit codes": 20}


class InterfacesOf05(InterfacesOf03):
    OLD = release.V0_5
    COUNTS = {"functions": 196, "commands": 69, "options": 59, "exit codes": 20}


class HeadersOf06(Headers, unittest.TestCase):
    OLD = release.V0_6
    COUNTS = {"functions": 197, "exit codes": 20}


class HeadersOf07(Headers, unittest.TestCase):
    OLD = release.V0_7
    COUNTS = {"functions": 197, "exit codes": 20}


class HeadersOf08(Headers, unittest.TestCase):
    OLD = release.V0_8
    COUNTS = {"functions": 203, "exit codes": 20}


class HeadersOf09(Headers, unittest.TestCase):
    OLD = release.V0_9
    COUNTS = {"functions": 205, "exit codes": 20}


class HeadersOf010(Headers, unittest.TestCase):
    OLD = release.V0_10
    COUNTS = {"functions": 214, "exit codes": 20}


class InterfacesOf012(InterfacesOf03):
    """It has all symbols, options and metrics of 0.6 to 0.11, because each release passed these tests against the one before."""
    OLD = release.V0_12
    COUNTS = {"functions": 219, "commands": 74, "options": 61, "exit codes": 20}


class Programs:
    """Each of these is one of (servers, program): both old; then one or both new."""

    EXAMPLES = "lock", "election"

    @classmethod
    def setUpClass(cls):
        cls.OLD.build()
        cls.old = cls.enterClassContext(
            cell.Cell(members=3, program=cls.OLD.coordd, options=cell.STEADY))
        cls.new = cls.enterClassContext(cell.Cell(members=3, options=cell.STEADY))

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
            # Release 0.1 did not identify users of the UNIX socket.
            return re.sub(r", member:\d+,", ", anonymous,", done.stdout).splitlines()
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
        for number, line in enumerate(filter(None, self.COMMANDS.splitlines())):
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
        type(self).closed = cell.free_ports(1)
        with ThreadPoolExecutor() as pool:
            before, *others = pool.map(self.script, *zip(
                (self.old, self.OLD.coordctl, "/oo"), (self.new, self.OLD.coordctl, "/no"),
                (self.old, cell.COORDCTL, "/on"), (self.new, cell.COORDCTL, "/nn")))
        self.assertEqual({found["code"] for found in before.values()}, {0, 1, 2, 7, 9, 69, 75, 76})
        for name, now in zip(("old coordctl, new servers", "new coordctl, old servers", "new"), others):
            for line, found in before.items():
                self.assertEqual(lacks(now[line], found), [], f"{name}: {line}")

    def test_its_readme_holds(self):
        """Each run of the shell, as it stands there, and the programs in C."""
        blocks = re.findall(r"(?<!-->\n)^```sh\n(.*?)^```$", read(self.OLD.tree, "README.md"), re.M | re.S)
        self.assertEqual(len(blocks), self.README_BLOCKS)
        for own, programs in ((self.new, cell.BIN), (self.new, self.OLD.bin), (self.old, cell.BIN)):
            for block in blocks:
                done = cell.run(["bash", "-e", "-u", "-o", "pipefail", "-c", block], 60, cwd=own.top,
                                env={**own.environment(), "PATH": f"{programs}:{os.environ['PATH']}"})
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        arguments = {"lock": (os.path.join(self.new.top, "lines"), "line"), "election": ("me",)}
        for name, last in ((name, arguments[name]) for name in self.EXAMPLES):
            program = self.compile(name, os.path.join(self.OLD.tree, f"docs/examples/{name}.c"))
            for library in (self.OLD.lib, NEW_LIB):
                done = cell.run([program, self.new.endpoints, *last],
                                env={**os.environ, "LD_LIBRARY_PATH": library})
                self.assertEqual(done.returncode, 0, done.stderr)


class ProgramsOf01(Programs, unittest.TestCase):
    OLD, COMMANDS, README_BLOCKS = release.V0_1, COMMANDS, 2
    PROGRAMS = {"everything": 140}  # each prints more lines than that


class ProgramsOf02(Programs, unittest.TestCase):
    OLD, COMMANDS, README_BLOCKS = release.V0_2, COMMANDS + COMMANDS_0_2, 3
    PROGRAMS = {"everything": 140, "added_in_0_2": 40}


class ProgramsOf03(Programs, unittest.TestCase):
    OLD, COMMANDS, README_BLOCKS = release.V0_3, COMMANDS + COMMANDS_0_2 + COMMANDS_0_3, 0
    PROGRAMS = {"everything": 140, "added_in_0_2": 40, "added_in_0_3": 20}


@cell.full_only  # the programs of 0.3 and of the last release are enough for the long tier
class ProgramsOf04(ProgramsOf03):
    OLD, COMMANDS = release.V0_4, ProgramsOf03.COMMANDS + COMMANDS_0_4


@cell.full_only  # the last release has the same feature level, and all these commands
class ProgramsOf05(ProgramsOf03):
    OLD, COMMANDS = release.V0_5, ProgramsOf04.COMMANDS + COMMANDS_0_5


class ProgramsOfLast(ProgramsOf03):
    OLD, COMMANDS = release.LAST, ProgramsOf05.COMMANDS + COMMANDS_0_6
    EXAMPLES = ("lock",)  # service.c has replaced election.c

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
