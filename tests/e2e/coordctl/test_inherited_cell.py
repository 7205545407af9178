#!/usr/bin/env python3
"""Each program that coordctl starts reaches coordctl's own cell, however that was named."""

import os
import pathlib
import tempfile
import unittest

from support import cell, secure

# It leaves the folder in which the relative --tls-dir is valid.
REPORT = 'cd / && coordctl get /who >"$HERE/new" && mv "$HERE/new" "$HERE/found"'


class InheritedCell(unittest.TestCase):
    def test_options_reach_every_kind_of_command(self):
        own = self.enterContext(secure.Secured(1, options=cell.STEADY))
        own.ok("put", "/who", "own")
        other = self.enterContext(cell.Cell(1, name="other"))
        for words, script in (
            (["lock", "/a", "--", "sh", "-c", REPORT], ""),
            (["elect", "/b", "--value", "v", "--", "sh", "-c", REPORT], ""),
            (["elect", "/c", "--value", "v", "--check", REPORT], ""),
            (["register", "/d", "v", "--drain=0s", "--", "sh", "-c", REPORT], ""),
            (["register", "/e", "v", "--drain=0s", "--check", REPORT], ""),
            (["watch", "/who", "--exec", REPORT], ""),
            (["watch", "/who", "--render", "file", "--check", REPORT], ""),
            (["watch", "/who", "--render", "file", "--exec", REPORT], ""),
            (["-f", "script"], f"pwd | {REPORT}"),
            (["shell", "-f", "script"], f"pwd | {REPORT}"),
            (["-f", "script"], f"lock /f -- sh -c '{REPORT}'"),
        ):
            with self.subTest(words, script=script), tempfile.TemporaryDirectory() as name:
                here = pathlib.Path(name)
                (here / "script").write_text(script)
                (here / "tls").symlink_to(own.environment()["COORD_TLS"])
                environment = other.environment() | {"PATH": f"{cell.BIN}:{os.environ['PATH']}", "HERE": name}
                named = "--endpoints", own.endpoints, "--tls-dir", "tls"
                with cell.Running([cell.COORDCTL, *named, *words], env=environment, cwd=here) as running:
                    cell.until(lambda r=running, h=here: r.process.poll() or (h / "found").exists(), 10, "it has read")
                    self.assertEqual((here / "found").read_text(), "own\n", running.complained())
                    running.process.terminate()
                    running.wait()


if __name__ == "__main__":
    cell.main()
