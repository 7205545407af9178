#!/usr/bin/python3
"""Installs the Python package as docs/use/python.md says, and runs the page's programs."""

import json
import os
import pathlib
import platform
import re
import shutil
import sys
import tarfile
import unittest
import urllib.request
import zipfile

from support import cell, manual, package, registries

PAGE = "use/python.md"
PROGRAMS = [block for block in manual.blocks(PAGE) if block.language == "python"]
CHECKERS = pathlib.Path(cell.E2E, "docs/wheel-checkers.txt")
# coordctl loads libedit on first use, so auditwheel cannot see that its libraries are found in the wheel.
OF_LIBEDIT = {"libbsd.so.0", "libmd.so.0", "libtinfo.so.6"}
PACK = [cell.ROOT + "/tools/wheel/build", "--build", os.path.dirname(cell.BIN)]


class Python(manual.Page):
    PAGE = "use/python.md"

    def setUp(self):
        super().setUp()
        self.scene(cell.Cell(1))

    def succeeds(self, *command, **environment):
        done = cell.run(command, cell.sized(60, 300), cwd=self.folder, env={**self._options()["env"], **environment})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_its_programs_run(self):
        names = []
        reference = [block for block in manual.blocks("reference/python.md") if block.language == "python"]
        for number, block in enumerate(reference + PROGRAMS):
            names.append(f"test_{number}.py")
            (self.folder / names[-1]).write_text(block.text)
            runner = ["-m", "pytest", "-q"] if block.heading == "Tests" else ["-W", "error"]
            said = self.succeeds(sys.executable, *runner, names[-1], PYTHONPATH=package.SITE)
            self.assertNotRegex(said, "Traceback|Warning")
        if cell.FULL:
            self.succeeds("mypy", "--check-untyped-defs", *names[:-1], PYTHONPATH=package.SITE)

    def works_installed(self):
        said = self.succeeds("venv/bin/python", "-c", PROGRAMS[0].text + "print(coord.__file__)\n"
                             "coord.connect(witness=True).close()", PATH="/usr/bin:/bin")
        self.assertRegex(said, f"fencing token [0-9]+\n{self.folder}/venv/")

    def runs_coordctl(self, program):
        bare = {"COORD_ENDPOINTS": self._options()["env"]["COORD_ENDPOINTS"], "PATH": "/usr/bin:/bin"}
        locales: list = [{}, {"LANG": "C"}, {"LC_CTYPE": "POSIX"}, {"LC_CTYPE": "C.UTF-8"}]
        for locale in locales:
            done = cell.run([program, "lock", "/locale", "--", "/usr/bin/env"], env=bare | locale)
            self.assertEqual((done.returncode, dict(re.findall(r"^(L\w+)=(.*)", done.stdout, re.M))), (0, locale))
        local = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with cell.Running([program, "console"], env=bare) as console:
            with local.open(console.line(), timeout=cell.deadline(30)) as page:
                self.assertIn(b"<title>", page.read())

    def passes_the_checkers(self, *wheels):
        site = str(registries.python_site("wheel-checkers", CHECKERS))
        self.assertEqual(self.succeeds(sys.executable, "-m", "twine", "check", "--strict", *wheels, PYTHONPATH=site).count("PASSED"), 2)
        for wheel in wheels:
            audit = json.loads(self.succeeds(sys.executable, "-m", "auditwheel", "show", "--json", wheel, PYTHONPATH=site))
            self.assertEqual(audit["sym_tag"], wheel.stem.rpartition("-")[2])
            with zipfile.ZipFile(wheel) as files:
                self.assertLessEqual(set(audit["external_libs"]), OF_LIBEDIT & {name.rpartition("/")[2] for name in files.namelist()})

    def test_the_wheels_install_and_carry_their_libraries(self):
        self.names = {"/path/to/clone/tools/wheel/build": " ".join(cell.sized(PACK, PACK[:1]))}
        self.succeeds("bash", "-ec", self._real(self.documented("Install", "sh"), ""),
                      PIP_CONSTRAINT=str(CHECKERS), PIP_DISABLE_PIP_VERSION_CHECK="1")
        self.works_installed()
        self.runs_coordctl(str(self.folder / "venv/bin/coordctl"))
        site, = self.folder.glob("venv/lib/*/site-packages")
        self.passes_the_checkers(*self.folder.glob("dist/*.whl"))
        for project, name in ("coord", "coord"), ("coord_programs", "coord_server"):
            licences, = site.glob(project + "-*/licenses")
            self.assertIn("Apache", (licences / "LICENSE").read_text())
            for library in os.listdir(site / name / "libs"):
                terms, = re.findall(rf"^...{re.escape(library[3:])}: (\S+);", (licences / "SOURCES").read_text(), re.M)
                self.assertRegex((licences / terms).read_text(), "(?i)copyright")

    def runs_the_manual(self, folder, *python):
        """With nothing but the two wheels, which are unpacked in `folder`."""
        for wheel in self.succeeds(*PACK, "dist").split():
            self.succeeds(sys.executable, "-m", "pip", "install", "--no-index", "--no-deps", "--target", str(folder), wheel)
        (folder / "test_manual.py").write_text(
            f"{PROGRAMS[-1].text}\ndef test_the_first(coord_server):\n    exec({PROGRAMS[0].text!r})\n")
        self.assertIn("3 passed", self.succeeds(*python, "-m", "pytest", "test_manual.py"))

    @cell.full_only
    @unittest.skipUnless(os.getuid() == 0, "needs root")
    def test_the_wheels_work_in_a_root_with_only_python(self):
        self.succeeds("unshare", "--mount", "mmdebstrap", "--mode=root", "--variant=extract",
                      "--include=python3-pytest,python3-cffi-backend",
                      platform.freedesktop_os_release()["VERSION_CODENAME"], "root")
        root = self.folder / "root"
        for name in "sqlite3", "ssl", "crypto", "xxhash":  # of optional modules
            for library in root.glob(f"usr/lib/*/lib{name}.so*"):
                library.unlink()
        for name in "proc", "tmp":
            (root / name).mkdir(exist_ok=True)
        self.runs_the_manual(root / "app", "env", "-i", shutil.which("unshare"), "--root=root", "--wd=/app",
                             "--mount-proc", "/usr/bin/python3")

    @cell.full_only
    @unittest.skipUnless(shutil.which("micromamba"), "needs micromamba")
    def test_the_newest_cpython(self):
        python = f"{self.folder}/newest/bin/python"
        done = cell.run(["micromamba", "create", "-y", "-p", f"{self.folder}/newest", "-c", "conda-forge",
                         "python-gil", "cffi", "pytest"], 600)
        self.assertEqual(done.returncode, 0, done.stderr)
        print(self.succeeds(python, "--version"))
        self.runs_the_manual(self.folder / "app", "env", "-i", "-C", "app", python)
        for name in "basics", "calls", "cells", "contention", "crowds", "grants", "process", "shared_lock":
            self.succeeds(python, f"{cell.ROOT}/tests/e2e/library/test_python_{name}.py",
                          COORD_BIN=cell.BIN, COORD_TEST_FULL="0")

    @cell.full_only
    def test_a_git_url_installs(self):
        self.succeeds(sys.executable, "-m", "venv", "--system-site-packages", "venv")
        self.succeeds("venv/bin/pip", "install", "--no-index", "git+file://" + cell.ROOT)
        self.works_installed()

    def test_a_build_without_its_tools_says_what_to_install(self):
        done = cell.run(["env", f"PATH={self.folder}", f"PYTHONPATH={cell.ROOT}/tools/wheel", sys.executable,
                         "-B", "-c", "import backend; backend.build_wheel('.')"], cwd=self.folder)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "^coord: .*cmake.*install-deps build")

    def test_a_resolver_reads_the_metadata_without_a_build(self):
        said = self.succeeds("env", f"PATH={self.folder}", "PYTHONDONTWRITEBYTECODE=1", sys.executable, "-m", "pip", "install", "--dry-run",
                             "--target=out", "--no-deps", "--no-index", "--no-build-isolation", "--report=-", cell.ROOT)
        self.assertRegex(said, r'"requires_dist": \[\s*"cffi')

    def test_another_system_gets_the_metadata_and_is_told_that_a_build_needs_linux(self):
        steps = ("import backend, sys; sys.platform = 'darwin'; assert backend.get_requires_for_build_wheel() == []; "
                 "print(backend.prepare_metadata_for_build_wheel('.')); backend.build_wheel('.')")
        done = cell.run(["env", f"PATH={self.folder}", f"PYTHONPATH={cell.ROOT}/tools/wheel", sys.executable, "-B", "-c", steps],
                        cwd=self.folder)
        self.assertRegex(done.stderr, "^coord: this package needs Linux")
        self.assertEqual(done.returncode, 1)
        self.assertIn("Name: coord\n", (self.folder / done.stdout.strip() / "METADATA").read_text())

    def test_the_source_archive_can_be_configured(self):
        name = self.succeeds(sys.executable, "-B", "-c", "import backend; print(backend.build_sdist('.'))",
                             PYTHONPATH=cell.ROOT + "/tools/wheel").strip()
        with tarfile.open(self.folder / name) as archive:
            archive.extractall(self.folder)
        said = self.succeeds("cmake", "-S", name.removesuffix(".tar.gz"), "-B", "build", "-DCOORD_PROGRAMS=OFF")
        self.assertNotIn("No Python package", said)


if __name__ == "__main__":
    cell.main()
