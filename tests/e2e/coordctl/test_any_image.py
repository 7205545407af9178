#!/usr/bin/env python3
"""The image's folder /opt/coord runs a job in a root that has nothing else. The release command also builds such images."""

import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

from support import cell, secure

sys.dont_write_bytecode = True
sys.path += [os.path.join(cell.ROOT, "tools", name) for name in ("wheel", "container")]
import portable

COORDCTL = "/opt/coord/bin/coordctl"
UNSHARE = "unshare", "--map-root-user", "--pid", "--kill-child"
LEAP_DAY = "--once-at", "0 3 29 2 *"  # so that no tick begins during a test


@unittest.skipUnless(shutil.which("patchelf"), "needs patchelf: tools/dev/install-deps image")
class EmptyRoot(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        portable.fill(pathlib.Path(cell.BIN).parent, cls.root)
        cls.added = [str(path.relative_to(cls.root)) for path in (*cls.root.glob("*"), *cls.root.glob("*/*"))]
        cls.own = cls.enterClassContext(secure.Secured(1))
        shutil.copytree(cls.own.certs.user("job"), cls.root / "tls")
        for name in "proc", "dev":
            (cls.root / name).mkdir()

    def inside(self, *words, **variables):
        variables |= {"COORD_ENDPOINTS": self.own.endpoints, "COORD_TLS": "/tls"}
        enter = "env", "-i", *map("=".join, variables.items()), shutil.which("unshare"), "--root=.", COORDCTL
        mount = "--mount-proc=proc", "sh", "-ec", 'mount --rbind /dev dev; exec "$@"', "sh"
        return cell.run([*UNSHARE, *mount, *enter, "--deadline", "60s", *words], cwd=self.root)

    def tick_of(self, path, *options, **variables):
        done = self.inside("lock", *LEAP_DAY, *options, path, "--", COORDCTL, "--version", **variables)
        self.assertEqual((done.returncode, done.stdout[:9]), (0, "coordctl "), done.stderr)
        return re.search(r"-(02-\d\dT\d\d:00)", self.inside("get", path).stdout)[1]

    def test_the_folder_has_its_licences_and_packages_and_nothing_lies_beside_it(self):
        folder = self.root / "opt/coord"
        self.assertEqual(self.added, ["opt", "opt/coord"])
        for package in "libc6", "libssl3", "tzdata":
            self.assertIn(f"Package: {package}", (folder / "var/lib/dpkg/status").read_text())
            self.assertTrue(list(folder.glob(f"licenses/{package}*.copyright")), package)

    def test_a_zone_comes_from_the_folder(self):
        self.assertEqual(self.tick_of("/option", "--zone", "Asia/Tokyo"), "02-28T18:00")
        self.assertEqual(self.tick_of("/variable", TZ=":Europe/Berlin"), "02-29T02:00")
        self.assertEqual(self.inside("lock", *LEAP_DAY, "--zone", "No/Where", "/no", "--", COORDCTL).returncode, 2)

    def test_a_zone_of_the_image_comes_first(self):
        (folder := self.root / "usr/share/zoneinfo/Europe").mkdir(parents=True)
        shutil.copy(portable.ZONES / "Asia/Tokyo", folder / "Paris")
        self.assertEqual(self.tick_of("/own", "--zone", "Europe/Paris"), "02-28T18:00")

    def test_the_job_has_its_own_libraries_and_no_trace_of_the_folder(self):
        programs = [pathlib.Path("/usr/bin/cat")]
        for path in *programs, *portable.with_libraries(programs, ()):
            (target := self.root / path.relative_to("/")).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, target)
            self.addCleanup(target.unlink)
        job = "/usr/bin/cat", "/proc/self/maps", "/proc/self/environ"
        done = self.inside("lock", *LEAP_DAY, "--zone", "Asia/Tokyo", "/inherits", "--", *job)
        self.assertRegex(done.stdout, "(?s)libc.so.*COORD_TICK", done.stderr)
        self.assertNotRegex(done.stdout, "/opt/coord|TZ")


if __name__ == "__main__":
    if cell.run([*UNSHARE, "--mount-proc", "true"]).returncode != 0:
        cell.main(skip="namespaces are not available")
    cell.main()
