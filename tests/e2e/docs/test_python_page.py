#!/usr/bin/python3
"""Installs the Python package as docs/use/python.md says, and runs the page's programs."""

import os
import sys
import tarfile

import cell
import manual
import package

PAGE = "use/python.md"
PROGRAMS = [block for block in manual.blocks(PAGE) if block.language == "python"]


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
        for number, block in enumerate(PROGRAMS):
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
        self.assertRegex(said, f"fencing token .*:/jobs/nightly\n{self.folder}/venv/")

    def test_a_wheel_installs(self):
        # The small form packs the extension that is built already.
        built = cell.sized(f"--config-settings build={os.path.dirname(cell.BIN)} ", "")
        self.names = {"/path/to/clone": built + cell.ROOT}
        if not cell.FULL:  # and the environment borrows the system's pip
            self.names |= {"venv --": "venv --without-pip --", "venv/bin/pip": "venv/bin/python -m pip"}
        self.succeeds("bash", "-ec", self._real(self.documented("Install", "sh"), ""),
                      PIP_NO_INDEX="1", PIP_DISABLE_PIP_VERSION_CHECK="1")
        self.works_installed()

    @cell.full_only
    def test_a_git_url_installs(self):
        self.succeeds(sys.executable, "-m", "venv", "--system-site-packages", "venv")
        self.succeeds("venv/bin/pip", "install", "--no-index", "git+file://" + cell.ROOT)
        self.works_installed()

    def test_a_build_without_its_tools_says_what_to_install(self):
        done = cell.run(["env", f"PATH={self.folder}", f"PYTHONPATH={cell.ROOT}/libcoord/python", sys.executable,
                         "-B", "-c", "import backend; backend.build_wheel('.')"], cwd=self.folder)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "^coord: .*cmake.*install-deps build")

    def test_the_source_archive_can_be_configured(self):
        name = self.succeeds(sys.executable, "-B", "-c", "import backend; print(backend.build_sdist('.'))",
                             PYTHONPATH=cell.ROOT + "/libcoord/python").strip()
        with tarfile.open(self.folder / name) as archive:
            archive.extractall(self.folder)
        said = self.succeeds("cmake", "-S", name.removesuffix(".tar.gz"), "-B", "build", "-DCOORD_PROGRAMS=OFF")
        self.assertNotIn("No Python package", said)


if __name__ == "__main__":
    cell.main()
