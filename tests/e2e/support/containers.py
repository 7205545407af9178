"""Debian machines that run systemd, each in namespaces of its own. Needs root.

All share one fresh root, under an overlay for each. Their network is a bridge inside the first
one. /proc/sys and /sys are read-only, and the capabilities for the clock, modules and the kernel's
logs are dropped, so their systemd cannot change the real machine.
"""

import os
import pathlib
import platform
import re
import shutil
import subprocess
import tempfile

from support import cell

ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND": "noninteractive"}
DROPPED = "-sys_time,-sys_module,-sys_boot,-sys_rawio,-syslog,-wake_alarm,-audit_control,-audit_read,-mac_admin"
BOOT = f"""
mkdir upper work top
mount -t overlay -o "lowerdir=$1,upperdir=upper,workdir=work" overlay top
cd top
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . mnt
umount -l /mnt
exec env -i container=other setpriv --bounding-set {DROPPED} /lib/systemd/systemd --unit=basic.target
"""


def must(command, seconds=120, **options):
    done = cell.run(list(map(str, command)), seconds, **options)
    if done.returncode != 0:
        raise AssertionError(f"{command}: {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done.stdout


def bootstrap(root):
    """A minimal Debian with systemd."""
    must(["unshare", "--mount", "mmdebstrap", "--mode=root", "--variant=apt", "--include=systemd",
          "--skip=cleanup/apt", "--dpkgopt=force-unsafe-io",
          platform.freedesktop_os_release()["VERSION_CODENAME"], root], 300)


def apt_install(root, arguments, seconds=120):
    """The caller's TMPDIR does not exist in the root."""
    must(["chroot", root, "apt-get", "install", "-y", "--no-install-recommends", *arguments], seconds,
         env={**os.environ, **ENVIRONMENT, "TMPDIR": "/tmp"})


def stock(root, debs, downloads):
    """Copies the .deb files to /srv. What they and `downloads` need goes into apt's cache, because
    the containers have no other network."""
    for deb in debs:
        shutil.copy(deb, root / "srv")
    apt_install(root, ["--download-only", *(f"/srv/{deb.name}" for deb in debs), *downloads])


def install_build(root, packages):
    """Installs the build under test in /usr, and Debian's `packages` with the libraries that it needs."""
    must(["cmake", "--install", os.path.dirname(cell.BIN), "--prefix", root / "usr"])
    needed = re.findall(r"=> (/\S+)", must(["ldd", cell.COORDCTL, f"{cell.BIN}/coordd"]))
    owners = re.findall(r"(?m)^([a-z0-9][^:\s]*):", must(["dpkg-query", "-S", *("*" + path for path in needed)]))
    (root / "etc/postgresql-common").mkdir(exist_ok=True)
    (root / "etc/postgresql-common/createcluster.conf").write_text("create_main_cluster = false\n")
    apt_install(root, [*owners, *packages], 600)


def own_cgroup():
    """This process's folder in the unified hierarchy, or None."""
    mount = re.search(r"(?m)^\S+ (\S+) cgroup2 rw", pathlib.Path("/proc/mounts").read_text())
    own = re.search(r"(?m)^0::(.*)", pathlib.Path("/proc/self/cgroup").read_text())
    return mount[1] + own[1] if mount and own else None


class Container:
    """Use it as a context. Its address is 10.0.0.NUMBER, on the bridge of `hub`."""

    def __init__(self, root, number, hub=None):
        self.root, self.number, self.hub = root, number, hub
        self.pid = None  # of its systemd

    def __enter__(self):
        self.cgroup = tempfile.mkdtemp(prefix="coord-test-", dir=own_cgroup())
        os.chmod(self.cgroup, 0o755)
        self.process = cell.spawn(
            ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', self.cgroup, "unshare", "--mount", "--uts",
             "--ipc", "--net", "--pid", "--cgroup", "--kill-child", "sh", "-ec", BOOT, "sh", self.root],
            cwd=tempfile.mkdtemp(dir=os.path.dirname(self.root)), stdin=subprocess.DEVNULL)
        try:
            self.pid = cell.until(self._booted, 30, "systemd runs")
            cell.until(lambda: self.attempt("systemctl is-active basic.target").returncode == 0, 30, "it is up")
            self._connect()
        except BaseException:
            self.__exit__()
            raise
        return self

    def _booted(self):
        if self.process.poll() is not None:
            raise AssertionError(f"the container ended with {self.process.returncode}")
        return next((pid for pid in cell.processes.children(self.process.pid)
                     if pathlib.Path(f"/proc/{pid}/comm").read_text() == "systemd\n"), None)

    def _connect(self):
        if self.hub:
            self.hub.on_network("ip", "link", "add", f"to{self.number}", "up", "master", "eth0", "type", "veth",
                                "peer", "name", "eth0", "netns", self.pid)
        else:
            self.on_network("ip", "link", "add", "eth0", "address", "02:00:00:00:00:01", "type", "bridge")
        self.on_network("ip", "address", "add", f"10.0.0.{self.number}/24", "dev", "eth0")
        self.on_network("ip", "link", "set", "eth0", "up")

    def __exit__(self, *_):
        self.cut_power()

        def removed():
            try:
                for folder, _, _ in os.walk(self.cgroup, topdown=False):
                    os.rmdir(folder)
            except OSError:
                return False
            return True
        cell.until(removed, 10, "its control group is empty")

    def cut_power(self):
        self.process.kill()  # and with it the whole namespace
        self.process.wait()

    def path(self, name):
        return pathlib.Path(f"/proc/{self.pid}/root{name}")

    def on_network(self, *command):
        """Runs a program of the real machine in its network."""
        return must(["nsenter", "--target", self.pid, "--net", *command])

    def shell(self, script):
        return ["nsenter", "--target", str(self.pid), "--all", "bash", "-euo", "pipefail", "-c", f"cd /srv\n{script}"]

    def attempt(self, script):
        return cell.run(self.shell(script), 60, env=ENVIRONMENT)

    def run(self, script):
        return must(self.shell(script), env=ENVIRONMENT)
