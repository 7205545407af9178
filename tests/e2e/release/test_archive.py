#!/usr/bin/python3
"""The archive of programs works as the manual says, in a folder with a space in its name."""

import functools
import os
import pathlib
import platform
import re
import shutil
import tempfile
import unittest

from support import c_guide, cell, clients, gateways, jute, manual, registries, relays

GLIBC = "sysroot_linux-" + platform.machine().replace("x86_64", "64") + "=2.34"
NOBODY = 65534
ENTER = f'mount --rbind /dev dev; mount -t proc proc proc; exec unshare --root=. --wd="/my home" -S {NOBODY} -G {NOBODY} "$@"'


@functools.cache
def packed():
    folder = unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="coord-archive-"))
    clients.succeed(clients.ROOT / "tools/archive/build", "--build", os.path.dirname(cell.BIN), folder)
    archive, = pathlib.Path(folder).iterdir()
    return archive


class Archive(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coord-archive-")))
        self.home = self.root / "my home"
        self.home.mkdir()
        shutil.copy(packed(), self.home)
        self.settings = {"HOME": str(self.home), "PATH": "/usr/bin:/bin"}

    def command(self, script):
        return ["env", "-i", "-C", self.home, *(f"{name}={value}" for name, value in self.settings.items()), "sh", "-ec", script]

    def sh(self, script):
        return clients.succeed(*self.command(script))

    def start(self, script):
        return self.enterContext(cell.Running(self.command("exec " + script)))

    @staticmethod
    def documented(heading, page):
        return manual.blocks(page, heading)[0].text.strip()

    def unpack(self):
        """Returns the folder of the programs, which is then also ~/coord."""
        script = self.documented("The archive", "operate/packages.md")
        if "-dev-" in packed().name:
            script = script.replace("-linux-", "-dev-linux-")
        self.assertRegex(self.sh(script + '\nln -s "$name" coord'), r"^coordd \d")
        self.settings["PATH"] = f"{self.settings['HOME']}/coord:{self.settings['PATH']}"
        return (self.home / "coord").resolve()

    def test_it_needs_only_glibc_2_34_and_has_the_licence_of_each_library(self):
        folder = self.unpack()
        programs = list(folder.glob("coord*"))
        self.assertEqual(len(programs), 6)
        self.assertLessEqual(int(re.findall(r"glibc 2\.(\d+)", (folder / "README").read_text())[0]), 34)
        outside = re.findall(rf"(\S+) => (?!{re.escape(str(folder))})", clients.succeed("ldd", *programs))
        self.assertLessEqual(set(outside), {"libc.so.6", "libm.so.6", "libresolv.so.2"})
        for library in folder.glob("libs/**/*.so*"):
            terms, = re.findall(rf"(?m)^{re.escape(library.name)}: (\S+);", (folder / "licenses/SOURCES").read_text())
            self.assertRegex((folder / "licenses" / terms).read_text(), "(?i)copyright")

    def test_the_page_takes_the_installer_from_it(self):
        """test_archive_units.py runs the installer on machines of its own."""
        self.sh(self.documented("Install the archive", "operate/packages.md").rpartition("\n")[0])
        self.assertEqual((self.home / "install-archive").read_bytes(),
                         pathlib.Path(cell.ROOT, "tools/archive/install-archive").read_bytes())

    def test_it_lists_the_package_of_each_library(self):
        folder = self.unpack()
        listed = clients.succeed("dpkg-query", f"--admindir={folder}/var/lib/dpkg", "-Wf", "${Package} ").split()
        self.assertEqual(set(listed), {path.stem for path in folder.glob("licenses/*.copyright")})
        self.assertIn("libgrpc-dev", listed)
        self.assertIn("VERSION_ID=", (folder / "etc/os-release").read_text())

    def test_it_has_the_units_the_alert_rules_and_the_dashboard(self):
        folder = self.unpack()
        self.assertEqual({path.stem for path in folder.glob("lib/systemd/system/*.service")},
                         {"coordd", "coord-elect@", "coord-gateway@", "coord-zookeeper"})
        self.assertEqual({path.name for path in folder.glob("share/coord/*")}, {"alerts.yml", "dashboard.json"})

    def test_the_c_library_brings_no_other_library_into_a_program(self):
        def exported(path):
            return clients.succeed("nm", "--dynamic", "--defined-only", "--just-symbols", path)
        library = self.unpack() / "lib/libcoord.so"
        self.assertEqual(exported(library), exported(f"{cell.BIN}/../lib/libcoord.so"))
        self.assertEqual(re.findall(r"(?:NEEDED|RPATH|RUNPATH) +(?!ld-)(\S+)", clients.succeed("objdump", "-p", library)), ["libc.so.6"])
        self.assertEqual({path.name.split(".")[0] for path in library.parent.glob("lib*")}, {"libcoord"})

    def check_the_c_guide(self, address):
        project, settings = self.home / "first", {"COORD_TLS": str(self.home / "prod/admin"), "COORD_ENDPOINTS": address}
        c_guide.write_project(project, address)
        clients.succeed("cmake", "-G", "Ninja", "-B", "built", f"-DCMAKE_PREFIX_PATH={self.home}/coord", cwd=project)
        clients.succeed("cmake", "--build", "built", cwd=project)
        link = self.documented("Link with the archive", "use/library.md")
        clients.succeed("sh", "-ec", link, cwd=project, HOME=str(self.home))
        for program in "first", "built/first":
            self.assertIn("working under", clients.succeed(project / program, **settings))

        shutil.copy(f"{cell.E2E}/support/witnessed.c", project / "first.c")
        clients.succeed("sh", "-ec", link, cwd=project, HOME=str(self.home))
        clients.succeed("sh", "-ec", "echo exit | PATH=/nonexistent ./first /witnessed", cwd=project, **settings)
        self.sh("coordctl lock --wait 20s /witnessed -- true")

    def test_three_servers_with_tls_serve_a_lock_the_gateway_and_the_relay(self):
        self.unpack()
        port = cell.free_ports(8)
        addresses = [f"127.0.0.1:{port + i}" for i in range(8)]
        self.sh(f"coordctl setup prod --name prod {' '.join(addresses[:3])}")
        for seat in 1, 2, 3:
            self.sh(f"mkdir machine-{seat}; cp -r prod/member-{seat} machine-{seat}/member-1")
            self.enterContext(cell.Running(self.command(
                f"cd machine-{seat}; exec {self.documented('Without the packages', 'operate/setup.md')} "
                f"--listen {addresses[seat - 1]} --metrics-listen {addresses[seat + 2]}")))
        self.settings |= {"COORD_ENDPOINTS": ",".join(addresses[:3]), "COORD_TLS": "prod/admin"}
        self.sh(f"coordctl --endpoints {addresses[0]} --tls-dir prod/member-1 found --no-wait --deadline 2m")
        self.sh("mkdir links; ln -s ~/coord/coordctl links")
        self.assertEqual(self.sh("links/coordctl lock /jobs/report -- echo alone"), "alone\n")
        self.check_the_c_guide(addresses[0])

        self.start(f"coordctl gateway --listen {addresses[6]} --no-token").line()
        gateway = gateways.Client(port + 6)
        cell.until(lambda: gateway.ask("GET", "/readyz").status == 200, 20, "the gateway is ready")
        gateway.hold("/through-the-gateway")
        self.assertIn("http://127.0.0.1:", self.start("links/coordctl console").line())

        self.sh("coord-zookeeper init /zk; echo alice:secret >users; chmod 600 users")
        self.settings["SASL_PATH"] = f"{self.settings['HOME']}/coord/libs/sasl2"
        relay = self.start(f"coord-zookeeper serve --root /zk --listen {addresses[7]} --sasl-users users --anonymous 1")
        cell.until(lambda: "Mode: " in relays.word(port + 7, "srvr") or relay.process.poll(), 30, "the relay serves")
        self.assertIsNone(relay.process.poll(), relay.complained())
        with jute.Client(port + 7) as client:
            client.create("/through-the-relay", b"value")
        self.assertEqual(self.sh("coordctl get /zk/through-the-relay").strip(), "value")


@cell.full_only
@unittest.skipUnless(os.getuid() == 0 and shutil.which("micromamba"), "needs root and micromamba")
class InAnOldRoot(Archive):
    """The root has only glibc 2.34 and BusyBox, and an ordinary user works in it."""

    def setUp(self):
        super().setUp()
        installed = registries.fetched("glibc", [], "micromamba", "create", "-y", "-q", "-p", "./conda", "-c", "conda-forge", GLIBC)
        libraries, = installed.glob("conda/*/sysroot/lib64")
        for name in "lib64", "bin", "dev", "proc", "tmp":
            (self.root / name).mkdir()
        for pattern in "ld-*.so.*", "libc.so.6", "libm.so.6", "libresolv.so.2":
            for library in libraries.glob(pattern):
                shutil.copy(library, self.root / "lib64")
        (self.root / "lib").symlink_to("lib64")
        clients.succeed("chroot", self.root, "/bin/" + os.path.basename(shutil.copy("/bin/busybox", self.root / "bin")), "--install", "-s", "/bin")
        self.root.chmod(0o755)
        (self.root / "tmp").chmod(0o1777)
        os.chown(self.home, NOBODY, NOBODY)
        self.settings["HOME"] = "/my home"
        self.assertIn("version 2.34", self.sh("/lib64/libc.so.6"))

    def command(self, script):
        settings = [f"{name}={value}" for name, value in self.settings.items()]
        return ["env", "-C", self.root, "unshare", "--mount", "sh", "-ec", ENTER, "-", "/bin/env", "-i", *settings, "/bin/sh", "-ec", script]

    def test_the_go_guides_test_starts_its_cell(self):
        self.unpack()
        clients.succeed("go", "test", "-c", "-o", self.home / "job.test", "./job", cwd=clients.ROOT / "docs/examples/go", CGO_ENABLED="0")
        self.assertIn("--- PASS", self.sh("./job.test -test.v"))


@cell.full_only
@unittest.skipUnless(shutil.which("buildah") and shutil.which("micromamba"), "needs buildah and micromamba")
class Scanner(unittest.TestCase):
    def test_syft_finds_the_libraries_of_the_archive_and_the_image(self):
        syft = registries.fetched("syft", [], "micromamba", "create", "-y", "-q", "-p", "./conda", "-c", "conda-forge", "syft=1.44")
        # syft ignores all files in /dev/shm, where the tests usually keep theirs.
        top = self.enterContext(tempfile.TemporaryDirectory(prefix="coord-scanned-", dir="/var/tmp"))
        clients.succeed("tar", "-xf", packed(), "--strip-components=1", "--one-top-level=archive", cwd=top)
        clients.succeed(clients.ROOT / "tools/container/build", "--build", os.path.dirname(cell.BIN), "--archive", f"{top}/image.tar")
        for source in f"dir:{top}/archive", f"oci-archive:{top}/image.tar":
            found = clients.succeed(syft / "conda/bin/syft", "-q", "-o", "purls", source, SYFT_CHECK_FOR_APP_UPDATE="false")
            for name in "libssl3", "libsqlite3", "libgrpc":
                self.assertRegex(found, rf"pkg:deb/debian/{name}.*distro=debian")


if __name__ == "__main__":
    cell.main()
