#!/usr/bin/python3
"""Programs that were written for the Go, Java and JavaScript clients of the last release compile and pass with this tree's
clients and gateway. All that those clients declared is still declared alike; there may be more.
apidiff, japicmp and the TypeScript compiler judge that."""

import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

from support import cell, clients, gateways, registries, release

# Of the release's own scenarios. In tier all, the stage compat runs the others too.
SCENARIOS = ("test_waiters_are_served_in_order_with_rising_tokens", "test_shared_locks_semaphores_and_transient_nodes",
             "test_an_election_and_a_service_are_followed", "test_writes_and_their_conditions",
             "test_1_force_and_term_are_reported", "test_2_cancelled_work_keeps_its_lock_until_it_ends",
             "test_2_work_that_throws_releases_its_lock", "test_3_the_call_reports_the_loss_although_the_work_succeeds",
             "test_4_a_waiter_that_gives_up_leaves_the_queue", "test_7_only_the_grant_stands_for_the_lock",
             "test_an_invalid_path_or_option_is_named", "test_a_refusal_by_the_cell_ends_the_wait")
HERE = pathlib.Path(cell.E2E, "release")
JVM = tuple("-J" + option for option in clients.SHORT_LIVED_JVM)


class Client:
    OLD = release.LAST

    def setUp(self):
        """`top` has the release's programs and tests, and this tree's libraries."""
        self.OLD.fetch_sources()
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coord-clients-")))
        for folder in "tests/e2e/support", "tests/e2e/clients", "docs/examples":
            shutil.copytree(f"{self.OLD.tree}/{folder}", self.top / folder)
        for folder in "libcoord", "tools", "build":
            (self.top / folder).symlink_to(clients.ROOT / folder)
        self.old, self.new = (pathlib.Path(tree, "libcoord", self.LANGUAGE) for tree in (self.OLD.tree, cell.ROOT))
        self.examples = self.top / "docs/examples" / self.LANGUAGE

    @cell.full_only  # in the long tier, the declarations are compared and the examples compiled
    def test_its_driver_passes_its_scenarios(self):
        said = clients.succeed(sys.executable, self.top / f"tests/e2e/clients/test_{self.LANGUAGE}_client.py",
                               *(f"{self.SUITE}.{name}" for name in SCENARIOS), COORD_BIN=cell.BIN)
        self.assertIn(f"{len(SCENARIOS)} passed, 0 failed, 0 skipped", said)


class Go(Client, unittest.TestCase):
    LANGUAGE, SUITE = "go", "Go"

    def breaks(self, library):
        go = registries.current_go()
        apidiff = registries.fetched("apidiff", HERE.glob("apidiff/go.*"), go, "build", "golang.org/x/exp/cmd/apidiff") / "apidiff"
        path, said = f"{os.path.dirname(go)}:{os.environ['PATH']}", ""
        for folder, *words in (self.old, "-w"), (library, "-incompatible"):
            module = (folder / "go.mod").read_text().split()[1]
            said += clients.succeed(apidiff, "-m", *words, self.top / "old.api", module, cwd=folder, seconds=400, PATH=path)
        return [line for line in said.splitlines() if not line.startswith("Ignoring internal package")]

    @cell.full_only
    def test_its_declarations_are_kept(self):
        self.assertEqual(self.breaks(self.new), [])
        before, now = ((library / "go.mod").read_text().split() for library in (self.old, self.new))
        self.assertTrue(before[1] == now[1] or ".example/" in before[1], "only the placeholder may give way to another name")
        self.assertEqual(now[2:4], before[2:4], "the oldest Go that builds it")

    @cell.full_only
    def test_a_renamed_method_is_found(self):
        for file in shutil.copytree(self.new, self.top / "broken").rglob("*.go"):
            file.write_text(file.read_text().replace("WithLock", "UnderLock"))
        self.assertIn("- (*Cell).WithLock: removed", self.breaks(self.top / "broken"))

    def test_its_examples_compile(self):
        clients.succeed("go", "vet", "./...", cwd=self.examples)


class Java(Client, unittest.TestCase):
    LANGUAGE, SUITE = "java", "Java"

    def compile(self, name, *sources, path=clients.GSON):
        clients.succeed("javac", *JVM, "--release", "17", "-cp", path, "-d", self.top / name, *sources)
        return self.top / name

    def compare(self, old, new):
        jars = [shutil.make_archive(str(classes), "zip", classes) for classes in (old, new)]
        path = registries.class_path("japicmp", HERE / "japicmp.xml")
        return clients.succeed("java", *clients.SHORT_LIVED_JVM, "-cp", f"{path}:{clients.GSON}", "japicmp.JApiCmp", "--old", jars[0],
                               "--new", jars[1], "--error-on-binary-incompatibility", "--error-on-source-incompatibility")

    def constants(self, classes):
        """javac copies their values into a program, and japicmp does not compare values."""
        said = clients.succeed("javap", *JVM, "-protected", "-constants", *classes.glob("coord/**/*.class"))
        return {line.strip() for line in said.splitlines() if " = " in line}

    def test_its_declarations_are_kept_and_its_examples_compile(self):
        old, new = (self.compile(name, *library.glob("src/main/**/*.java")) for name, library in (("old", self.old), ("new", self.new)))
        self.assertRegex(self.compare(old, new), r"CLASS: PUBLIC .*coord\.Cell\b")
        released = self.constants(old)
        self.assertIn('public static final java.lang.String LOST = "LOST";', released)
        self.assertEqual(released - self.constants(new), set())
        self.compile("examples", *self.examples.glob("*.java"), path=f"{new}:{clients.GSON}")
        if cell.FULL:
            (new / "coord/LockLostException.class").unlink()
            self.assertRaisesRegex(RuntimeError, "LockLostException", self.compare, old, new)


class JavaScript(Client, unittest.TestCase):
    LANGUAGE, SUITE = "js", "JavaScript"

    def test_its_types_are_kept(self):
        """The compiler judges: what a program passes is still taken, and what it gets still has all members."""
        types = "".join(file.read_text() for file in self.old.glob("index.d.*ts"))
        lines = ['import * as Old from "old";', 'import * as New from "new";', "export const all: typeof Old = New;"]
        names = re.findall(r"(?m)^export (?:interface|class|type) (\w+)(<T>)?", types)
        self.assertGreater(len(names), 10)
        for name, parameter in names:
            old, new = (f"{side}.{name}{parameter and '<number>'}" for side in ("Old", "New"))
            given, taken = (old, new) if re.search("Options|Abortable|Work", name) else (new, old)
            lines += [f"export const value{name} = (x: {given}): {taken} => x;",
                      f"export const keys{name} = (x: keyof {old}): keyof {new} => x;"]
        for name, package in ("old", self.old), ("new", self.new):
            shutil.copytree(package, self.top / "node_modules" / name)
        (self.top / "program.mts").write_text("\n".join(lines))
        clients.succeed("tsc", "--noEmit", "--strict", "--skipLibCheck", "--target", "es2022", "--module", "node16", "program.mts",
                        cwd=self.top)

    def test_its_examples_run(self):
        shutil.copytree(self.new, self.top / "node_modules/coord-client")
        with cell.Cell(1) as own, gateways.Gateway(own) as gateway:
            address = gateway.url
            self.assertIn("alone", clients.succeed("node", self.examples / "lock.mjs", COORD_GATEWAY=address))
            with cell.Running(["node", self.examples / "lead.mjs"], env={**os.environ, "COORD_GATEWAY": address}) as leader:
                leader.line()
                self.assertEqual(own.json("leader", "/scheduler/leader")["value"], "10.0.0.7:8080")


if __name__ == "__main__":
    cell.main()
