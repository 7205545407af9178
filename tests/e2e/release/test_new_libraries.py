#!/usr/bin/python3
"""The C library works with releases of OpenSSL and nghttp2 that are newer than Debian's."""

import os
import pathlib
import shutil
import tempfile
import unittest

from support import c_guide, cell, registries, secure
from support.containers import must


def from_conda(name, package):
    command = "micromamba", "create", "-yq", "-p", "./conda", "-c", "conda-forge", package
    return registries.fetched(name, [], *command) / "conda"


@cell.full_only
@unittest.skipUnless(shutil.which("micromamba"), "needs micromamba")
class NewLibraries(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coord-new-")))

    def test_it_builds_with_openssl_4_and_takes_a_lock_over_tls(self):
        openssl = from_conda("openssl-4", "openssl=4.0")
        own = self.enterContext(secure.Secured())
        c_guide.write_project(
            self.top / "first", own.endpoints, f"set(COORD_PROGRAMS OFF)\nadd_subdirectory({cell.ROOT} coord)"
        )
        flags = f"-DCMAKE_C_FLAGS=-O0 -Werror=deprecated-declarations -isystem {openssl}/include"
        must(["cmake", "-G", "Ninja", "-S", "first", "-B", "built", flags], 600, cwd=self.top)
        must(["cmake", "--build", "built", "--target", "first"], 600, cwd=self.top)
        loaded = {"LD_LIBRARY_PATH": f"{openssl}/lib", "LD_DEBUG": "files"}
        done = cell.run([self.top / "built/first"], env=own.environment() | loaded)
        self.assertIn("working under", done.stdout)
        self.assertIn("libssl.so.4", done.stderr)

    def test_nghttp2_1_68_does_not_hang_up_after_many_cancelled_calls(self):
        library = from_conda("nghttp2-1.68", "libnghttp2=1.68") / "lib/libnghttp2.so.14"
        test = pathlib.Path(cell.HELPERS, "libcoord/test_h2_refusals")
        must([test], env=os.environ | {"LD_PRELOAD": str(library)})


if __name__ == "__main__":
    cell.main()
