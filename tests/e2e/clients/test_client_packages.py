#!/usr/bin/env python3
"""Plays the pages for Go, JavaScript and Java: each package is installed outside the checkout, and runs the examples."""

import os
import pathlib
import re
import shutil
import tempfile
import unittest.mock

from support import cell, clients, examples, gateways, manual, registries

VERSION = re.search(r"project\(coord VERSION (\S+)", examples.read("CMakeLists.txt"))[1]
POM = """<project><modelVersion>4.0.0</modelVersion><groupId>a</groupId><artifactId>a</artifactId><version>1</version>
<properties><maven.compiler.source>17</maven.compiler.source><maven.compiler.target>17</maven.compiler.target></properties>
<dependencies>%s</dependencies></project>"""
ONLINE = dict(os.environ)
BOTH_KINDS = """import { createRequire } from "node:module";
import { LostError } from "coord-client";
import { TestCell } from "coord-client/testing";
const require = createRequire(import.meta.url);
console.log(LostError === require("coord-client").LostError, TestCell === require("coord-client/testing").TestCell);
"""
TYPED = """import { Cell, Grant } from "coord-client";
import { TestCell } from "coord-client/testing";
export const cell: Promise<Cell> = TestCell.start().then((server) => server.cell);
// @ts-expect-error: a token is a number
export const token: Promise<string> = new Cell().withLock("/a", (grant: Grant) => grant.token);
"""


class Page(manual.Page):
    """The clone is a repository with only the libraries and the examples. Only Maven may download."""

    def setUp(self):
        super().setUp()
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.clone = self.top / "clone"
        for folder in "libcoord/go", "libcoord/js", "libcoord/java", "docs/examples":
            shutil.copytree(clients.ROOT / folder, self.clone / folder, ignore=shutil.ignore_patterns("target"))
        self.names["/path/to/clone"] = str(self.clone)
        gateway = self.enterContext(gateways.Gateway(self.scene(cell.Cell(1))))
        self.enterContext(unittest.mock.patch.dict(os.environ, {
            **clients.GO_SETTINGS, "GOFLAGS": "-modcacherw -buildvcs=false", "GOPATH": str(self.top / "go"), "GOENV": str(self.top / "goenv"),
            "COORD_BIN": "", "PATH": f"{cell.BIN}:{os.environ['PATH']}", "COORD_GATEWAY": gateway.url,
            "https_proxy": f"http://127.0.0.1:{cell.free_ports(1)}", "HTTPS_PROXY": "",
            "GIT_CONFIG_GLOBAL": str(self.top / "gitconfig"), "GIT_ALLOW_PROTOCOL": "file:https",
            "npm_config_cache": str(self.top / "npm"), "npm_config_offline": "true", "npm_config_audit": "false",
            "npm_config_update_notifier": "false"}))
        for command in (("config", "--global", "user.name", "test"), ("config", "--global", "user.email", "test@example.org"),
                        ("init", "--quiet"), ("add", "."), ("commit", "--quiet", "--message", "libraries")):
            clients.succeed("git", *command, cwd=self.clone)

    def shows(self, heading, language, example):
        self.assertEqual(self.documented(heading, language), examples.read("docs/examples/" + example))

    def leads(self, *command):
        """It leads again after a loss, and resigns at TERM."""
        with cell.Running(command, cwd=self.folder) as run:
            first = run.line(seconds=40)
            self.assertEqual(self.cell.json("leader", "/scheduler/leader")["value"], "10.0.0.7:8080")
            self.cell.ok("resign", "/scheduler/leader")
            cell.until(lambda: run.lines()[-1] != first, 20, "it leads with a new token")
            run.process.terminate()
            self.assertIn(run.wait(), (0, 143), run.complained())
        self.assertIsNone(self.cell.lock("/scheduler/leader"))


class Go(Page):
    PAGE = "use/go.md"

    def test_a_folder_installs_and_the_examples_run(self):
        self.shows("Go", "go", "go/lock/main.go")
        self.shows("Lead", "go", "go/lead/main.go")
        self.assertIn("alone, with the fencing token", self.follow("Install"))
        shutil.copy(self.clone / "docs/examples/go/lead/main.go", self.folder)
        clients.succeed("go", "build", "-o", "lead", cwd=self.folder)
        self.leads("./lead")

    def test_the_pages_test_passes(self):
        self.follow("Install")
        shutil.copytree(self.clone / "docs/examples/go/job", self.folder / "job")
        self.assertIn("--- PASS", clients.succeed("go", "test", "-vet=off", "-v", "./job", cwd=self.folder))

    @cell.full_only
    def test_a_git_url_installs(self):
        shutil.copy(self.clone / "docs/examples/go/lock/main.go", self.folder)
        clients.succeed("go", "mod", "init", "report", cwd=self.folder)
        self.follow("From a git URL")
        shutil.rmtree(self.clone)
        self.assertIn("alone", clients.succeed("go", "run", ".", cwd=self.folder))


class JavaScript(Page):
    PAGE = "use/javascript.md"

    def test_an_archive_installs_and_the_examples_run(self):
        self.shows("JavaScript", "js", "js/lock.mjs")
        self.shows("Lead", "js", "js/lead.mjs")
        self.assertIn("alone, with the fencing token", self.follow("Install"))
        self.assertTrue((self.folder / f"coord-client-{VERSION}.tgz").exists())
        self.assertTrue((self.folder / "node_modules/coord-client/index.d.ts").exists())
        self.leads("node", shutil.copy(self.clone / "docs/examples/js/lead.mjs", self.folder))

    def install_with_the_pages_test(self):
        self.follow("Install")
        shutil.copy(self.clone / "docs/examples/js/job.test.cjs", self.folder / "job.test.js")

    def test_the_pages_test_passes_and_both_kinds_of_module_share_their_classes(self):
        self.install_with_the_pages_test()
        # Later versions of Node.js can require an ES module. Node.js 18 and Jest cannot.
        older = "--no-experimental-require-module" if "require-module" in clients.succeed("node", "--help") else ""
        self.assertIn("pass 1\n", clients.succeed("node", "--test", cwd=self.folder, NODE_OPTIONS=older))
        (self.folder / "both.mjs").write_text(BOTH_KINDS)
        self.assertEqual(clients.succeed("node", "both.mjs", cwd=self.folder), "true true\n")

    @cell.full_only
    def test_jest_and_typescript_load_the_package(self):
        self.install_with_the_pages_test()
        tools = self.top / "tools"
        cell.run(["npm", "install", "--prefix", str(tools), "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier",
                  "jest@29.7.0", "typescript@5.8.3"], 300, env=ONLINE, check=True)
        self.assertIn("1 passed", clients.succeed(tools / "node_modules/.bin/jest", "--no-cache", cwd=self.folder))
        for name in "typed.cts", "typed.mts", "typed.ts":
            (self.folder / name).write_text(TYPED)
        for module, *files in ("node16", "typed.cts", "typed.mts"), ("commonjs", "typed.ts"):
            clients.succeed(tools / "node_modules/.bin/tsc", "--noEmit", "--strict", "--skipDefaultLibCheck", "--target", "es2022",
                            "--module", module, *files, cwd=self.folder)

    @cell.full_only
    def test_a_git_url_installs(self):
        clients.succeed("npm", "init", "--yes", cwd=self.folder)
        self.follow("From a git URL")
        self.assertIn("alone", clients.succeed("node", shutil.copy(self.clone / "docs/examples/js/lock.mjs", self.folder)))


class Java(Page):
    PAGE = "use/java.md"

    @cell.full_only
    def test_the_jar_installs_and_the_examples_run(self):
        self.shows("Java", "java", "java/Lock.java")
        self.shows("Lead", "java", "java/Lead.java")
        repository = registries.CACHE / "maven"  # so that the jar stays out of the developer's own
        group = repository / re.findall("<groupId>(.*)<", self.documented("Install", "xml"))[0].replace(".", "/")
        shutil.rmtree(group / "coord-client", ignore_errors=True)
        self.program("mvn", f"MAVEN_OPTS='{' '.join(clients.SHORT_LIVED_JVM)}' exec {shutil.which('mvn')} "
                            f'--batch-mode -Dmaven.repo.local={repository} "$@"')
        self.assertIn("alone, with the fencing token", self.follow("Install"))
        jar = group / f"coord-client/{VERSION}/coord-client-{VERSION}"
        self.assertIn("coord/Cell.html", clients.succeed("jar", "--list", "--file", f"{jar}-javadoc.jar"))
        (self.folder / "pom.xml").write_text(POM % self.documented("Install", "xml"))
        shutil.copytree(self.clone / "docs/examples/java", self.folder / "src/main/java")
        clients.succeed(self.folder / "bin/mvn", "compile", cwd=self.folder)
        self.leads("java", *clients.SHORT_LIVED_JVM, "-cp", f"target/classes:{jar}.jar:{clients.GSON}", "Lead")
        path = f"target/classes:{jar}.jar:{clients.GSON}:/usr/share/java/junit4.jar"
        clients.succeed("javac", "-cp", path, "-d", "target/classes", self.clone / "docs/examples/java-test/JobTest.java", cwd=self.folder)
        self.assertIn("OK (1 test)", clients.succeed("java", *clients.SHORT_LIVED_JVM, "-cp", path, "org.junit.runner.JUnitCore", "JobTest",
                                                     cwd=self.folder))


if __name__ == "__main__":
    cell.main()
