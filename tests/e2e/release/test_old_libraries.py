#!/usr/bin/python3
"""The C library builds and takes a lock with the oldest CMake, glibc and libraries of RHEL 9 and Ubuntu 22.04."""

import os
import pathlib
import platform
import shutil
import tempfile
import unittest

from support import c_guide, cell, registries
from support.containers import must

TOOLS = "cmake=3.22", "sysroot_linux-" + platform.machine().replace("x86_64", "64") + "=2.34"


@cell.full_only
@unittest.skipUnless(shutil.which("micromamba"), "needs micromamba")
class OldLibraries(unittest.TestCase):
    def setUp(self):
        script = pathlib.Path(cell.E2E, "release/old-libraries")
        old = registries.fetched("old-libraries", [script], "bash", script.name) / "usr"
        tools = registries.fetched(
            "old-tools", [], "micromamba", "create", "-yq", "-p", "./conda", "-c", "conda-forge", *TOOLS
        )
        (self.sysroot,), (self.libraries,) = tools.glob("conda/*/sysroot"), old.glob("lib/*-linux-*")
        self.cmake = tools / "conda/bin/cmake"
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coord-old-")))
        self.environment = os.environ | {
            "PATH": f"{old}/bin:{os.environ['PATH']}",
            "LD_LIBRARY_PATH": str(self.libraries),
            "PKG_CONFIG_PATH": f"{self.libraries}/pkgconfig",
            "CFLAGS": f"-O0 --sysroot={self.sysroot} -B{self.sysroot}/usr/lib64 -isystem {old}/include"
            " -idirafter /usr/include",  # for the headers of Python
        }
        self.assertIn("version 3.22.", self.succeed(self.cmake, "--version"))
        self.assertIn("protobuf-c 1.3.3", self.succeed("protoc-c", "--version"))
        self.cell = self.enterContext(cell.Cell(1))

    def succeed(self, *command):
        return must(command, 600, env=self.environment, cwd=self.top)

    def build(self, source, folder, *options):
        said = self.succeed(self.cmake, "-G", "Ninja", "-S", source, "-B", folder, *options)
        self.succeed(self.cmake, "--build", folder)
        return said

    def check(self, configured):
        self.assertIn("libprotobuf-c, version 1.3.3", configured)
        self.assertIn("libnghttp2, version 1.43.0", configured)
        (loader,) = self.sysroot.glob("lib64/ld-linux*")
        said = self.succeed(loader, "--library-path", f"{loader.parent}:{self.libraries}", self.top / "built/first")
        self.assertIn("working under", said)

    def test_an_installed_library_takes_a_lock(self):
        configured = self.build(cell.ROOT, "library", "-DCOORD_PROGRAMS=OFF")
        self.succeed(self.cmake, "--install", "library", "--component", "client", "--prefix", self.top / "installed")
        c_guide.write_project(self.top / "first", self.cell.endpoints)
        self.build("first", "built", f"-DCMAKE_PREFIX_PATH={self.top}/installed")
        self.check(configured)

    @unittest.skipUnless(pathlib.Path(cell.ROOT, ".git").exists(), "needs a clone")
    def test_fetch_content_takes_it_from_a_git_url(self):
        commit = must(["git", "-C", cell.ROOT, "rev-parse", "HEAD"]).strip()
        fetch = f"""include(FetchContent)
            set(COORD_PROGRAMS OFF)
            FetchContent_Declare(coord GIT_REPOSITORY {pathlib.Path(cell.ROOT).as_uri()} GIT_TAG {commit})
            FetchContent_MakeAvailable(coord)"""
        c_guide.write_project(self.top / "first", self.cell.endpoints, fetch)
        self.check(self.build("first", "built"))


if __name__ == "__main__":
    cell.main()
