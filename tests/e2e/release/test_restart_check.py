#!/usr/bin/python3
"""install-archive and the packages' scripts restart nothing that would not start again.

They run on overlays of this machine's folders, with a stand-in for systemctl. test_archive_units.py and test_packages.py use systemd."""

import os
import pathlib
import shlex
import subprocess
import tempfile
import unittest

from support import cell
from support.containers import must

TOOLS = pathlib.Path(cell.ROOT, "tools")
NOBODY = 65534
MACHINE = """ip link set lo up
mkdir layers; mount -t tmpfs layers layers
for top in etc usr var; do
    mkdir layers/$top layers/$top.work
    mount -t overlay -o lowerdir=/$top,upperdir=layers/$top,workdir=layers/$top.work overlay /$top
done
mount -t tmpfs -o mode=755 opt /opt; mount -t tmpfs run /run
mkdir -p /run/systemd/system /usr/lib/systemd/system
echo up; exec sleep infinity"""
SYSTEMCTL = """#!/bin/sh
case $1 in
show) for unit; do :; done; cat "$HOME/$unit.pid" 2>/dev/null || echo 0 ;;
try-restart) echo "$@" >>"$HOME/restarts" ;;
esac
"""
# The settings of each program, and the line without which it refuses them.
SETTINGS = {
    "coordd": (f"cell = {cell.CELL_ID}\nmembers = 1=127.0.0.1:7400\nseat = 1\nreserve_mib = 0\n", "tls = off"),
    "coord-zookeeper": ("endpoints = 127.0.0.1:7400\n", "anonymous = 1"),
}
# As from COORDD_DIRS or a drop-in: only these make the settings unsafe.
OPTIONS = {"coordd": ["--dir", "the data", "--listen", "0.0.0.0:7400"], "coord-zookeeper": ["--listen", "0.0.0.0:2181"]}


class Installers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        top = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-restart-")))
        top.chmod(0o755)
        cls.archive = pathlib.Path(must([TOOLS / "archive/build", "--build", os.path.dirname(cell.BIN), top]).strip())
        must(["tar", "-xf", cls.archive, "-C", top])
        cls.programs = top / cls.archive.name.removesuffix(".tar.gz")

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coord-restart-")))
        os.chown(self.home, NOBODY, NOBODY)
        (self.home / "systemctl").write_text(SYSTEMCTL)
        (self.home / "systemctl").chmod(0o755)
        machine = self.enterContext(cell.Running(["unshare", "--mount", "--net", "sh", "-ec", MACHINE], cwd=self.home))
        machine.line()
        self.inside = ["nsenter", f"--target={machine.process.pid}", "--mount", "--net", "env", "-i", "-C", self.home]
        self.inside += [f"HOME={self.home}", f"PATH={self.home}:/usr/sbin:/usr/bin:/sbin:/bin"]

    def sh(self, script):
        return cell.run([*self.inside, "sh", "-ec", script], 120)

    def run_unit(self, unit):
        """Starts the program, and then takes the line that it needs out of its settings."""
        text, line = SETTINGS[unit]
        (settings := self.home / f"{unit}.conf").write_text(f"{text}{line}\n")
        user = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "--pdeathsig=KILL"]
        command = [*self.inside, *user, self.programs / unit, "serve", *OPTIONS[unit], "--config", settings]
        running = self.enterContext(cell.Running(list(map(str, command))))
        cell.until(lambda: self.sh("ss -Hltn").stdout or running.process.poll() is not None, 30, "it listens")
        self.assertIsNone(running.process.poll(), running.complained())
        (self.home / f"{unit}.pid").write_text(str(running.process.pid))
        settings.write_text(text)
        return running

    def restarts(self):
        return (self.home / "restarts").exists()

    def refuses_until_corrected(self, unit, script, remedy, unchanged="true"):
        running, line = self.run_unit(unit), SETTINGS[unit][1]
        done = self.sh(script)
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(done.stderr, f"(?s){line}.*{remedy}")
        self.assertEqual((self.restarts(), running.process.poll(), self.sh(unchanged).returncode), (False, None, 0))
        done = self.sh(f"echo {line} >>{unit}.conf; {script}")
        self.assertEqual((done.returncode, self.restarts()), (0, True), done.stderr)

    def install_archive(self, archive=None):
        return shlex.join(["sh", f"{self.programs}/install-archive", str(archive or self.archive)])

    def configure(self, package):
        """Unpacks the package's program and scripts, and returns the command with which dpkg ends an upgrade."""
        script = f"ln -sf {self.programs}/{package} /usr/bin\n"
        for words in map(str.split, (TOOLS / f"debian/{package}.install").read_text().splitlines()):
            if words[0].startswith("tools/archive/"):
                script += f"install -D -t /{words[1]} {cell.ROOT}/{words[0]}\n"
        self.assertEqual(self.sh(script).stderr, "")
        text = (TOOLS / f"debian/{package}.postinst").read_text()
        (self.home / "postinst").write_text(text.replace("#DEBHELPER#", f"systemctl try-restart {package}"))
        return "sh postinst configure 0.12.0"

    def test_the_archive_is_not_installed_over_a_server_that_it_would_refuse(self):
        self.refuses_until_corrected("coordd", self.install_archive(), "run this script again", '[ -z "$(ls /opt)" ]')

    def test_the_archive_is_not_installed_over_a_relay_that_it_would_refuse(self):
        self.refuses_until_corrected(
            "coord-zookeeper", self.install_archive(), "run this script again", '[ -z "$(ls /opt)" ]'
        )

    def test_the_package_does_not_restart_a_server_that_it_would_refuse(self):
        self.refuses_until_corrected("coordd", self.configure("coordd"), "dpkg --configure coordd")

    def test_the_package_does_not_restart_a_relay_that_it_would_refuse(self):
        unit = "coord-zookeeper"
        self.refuses_until_corrected(unit, self.configure(unit), f"dpkg --configure {unit}")

    def test_a_machine_that_runs_nothing_needs_no_settings(self):
        for package in None, *SETTINGS:
            done = self.sh(self.configure(package) if package else self.install_archive())
            self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_chroot_in_which_systemctl_does_not_answer_needs_no_settings(self):
        for text, code in ("Running in chroot, ignoring command", 0), ("Failed to connect to bus", 1):
            (self.home / "systemctl").write_text(
                f'#!/bin/sh\n[ "$1" = show ] || exit 0\necho {text} >&2; exit {code}\n'
            )
            for package in SETTINGS:
                done = self.sh(self.configure(package))
                self.assertEqual(done.returncode, 0, done.stderr)

    def test_an_archive_without_the_check_is_installed(self):
        """Such as that of 0.12.0, whose programs cannot make it."""
        self.run_unit("coordd")
        older = self.home / f"{self.programs.name}.tar.gz"
        must(
            [
                "tar",
                "-I",
                "gzip -1",
                "-cf",
                older,
                "--exclude=check-restart",
                "-C",
                self.programs.parent,
                self.programs.name,
            ]
        )
        done = self.sh(self.install_archive(older))
        self.assertEqual((done.returncode, self.restarts()), (0, True), done.stderr)

    def test_the_check_has_the_user_and_the_arguments_of_the_process_and_not_the_installers_variables(self):
        self.run_unit("coordd")
        (self.home / "coordd").write_text('#!/bin/sh\nid -u; id -G; printf "%s\\n" "${COORD_TLS-none}" "$@"\n')
        (self.home / "coordd").chmod(0o755)
        done = self.sh(f"COORD_TLS=prod/admin {self.programs}/check-restart {self.home}/coordd")
        wanted = [str(NOBODY), str(NOBODY), "none", "check", *OPTIONS["coordd"], "--config", f"{self.home}/coordd.conf"]
        self.assertEqual(done.stdout.splitlines(), wanted, done.stderr)

    def test_the_check_of_a_server_that_has_joined_lacks_the_arguments_of_the_join(self):
        words = "join", "--dir", "data", "--address", "d:7400", "--timeout=5s", "--tls", "off", "coord1.4.secret@a:7400"
        running = self.enterContext(cell.Running(["sh", "-c", "echo; read line", *words], stdin=subprocess.PIPE))
        running.line()
        (self.home / "coordd.pid").write_text(str(running.process.pid))
        (self.home / "coordd").write_text('#!/bin/sh\necho "$@"\n')
        (self.home / "coordd").chmod(0o755)
        done = self.sh(f"{self.programs}/check-restart {self.home}/coordd")
        self.assertEqual(done.stdout, "check --dir data --tls off\n", done.stderr)


if __name__ == "__main__":
    may_mount = os.geteuid() == 0 and cell.run(["unshare", "--mount", "--net", "true"]).returncode == 0
    cell.main(skip="" if may_mount else "needs root and namespaces")
