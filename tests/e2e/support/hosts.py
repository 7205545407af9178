"""The machines of docs/operate/setup.md as folders, with stand-ins for apt-get, scp, ssh and systemctl."""

import contextlib
import os
import shutil
import signal
from unittest import mock

from support import cell, manual

SYSTEMCTL = """
case $1 in stop | disable | restart)
    [ ! -e pid ] || { kill "$(cat pid)" 2>/dev/null; rm pid; flock log true; }
    [ "$1" = restart ] || exit 0
esac
exec >>log 2>&1
flock 1
setsid coordd serve --dir "$PWD/data" --config "$PWD/etc/coordd.conf" --tls-dir "$PWD/etc" --backup-dir "$PWD/backups" \\
    --metrics-listen "127.0.0.1:$PORT" --wal-mib 1 --reserve-mib 0 &
echo $! >pid
"""
# A host is given as NAME.example, or as the address that stands for that name.
SCP = """
[ "$1" != -r ] || shift
cp -r "$1" "machines/${2%:*}/${2##*:}"
"""
SSH = """
cd -P "machines/$1" || exit 255
shift
HOME=$PWD exec sh -c "$(echo "$*" | sed "s,/etc/coord,$PWD/etc,g; s,/var/lib/coord,$PWD/data,g; s,systemctl,systemctl-${PWD##*/},g")"
"""
APT_GET = """
case $* in *./coordd.deb) [ ! -e pid ] || exec "systemctl-${PWD##*/}" restart ;; esac
"""


class Hosts(manual.Page):
    def setUp(self) -> None:
        super().setUp()
        for name, script in ("apt-get", APT_GET), ("scp", SCP), ("ssh", SSH):
            self.program(name, script)
        (self.folder / "coordd_1.deb").touch()
        (self.folder / "machines").mkdir()
        self.names["-g coord "] = ""
        for host in "abcdef":
            port, root = cell.free_ports(2), self.folder / host
            (root / "etc").mkdir(parents=True)
            for name in f"{host}.example", f"127.0.0.1:{port}":
                (self.folder / "machines" / name).symlink_to(root)
            self.program(f"systemctl-{host}", f"cd {root}\nPORT={port + 1}{SYSTEMCTL}")
            self.names |= dict.fromkeys((f"{host}.example", f"{host}.example:7400", f"{host}:7400"), f"127.0.0.1:{port}")
            self.names |= {f"on {host}.example": "on 127.0.0.1", f"{host} systemctl": f"systemctl-{host}", f"{host} ~": str(root),
                           f"{host} /etc/coord": f"{root}/etc", f"{host} /var/lib/coord": f"{root}/data"}
            self.addCleanup(self.kill, host)
        self.endpoints = ",".join(self.names[f"{host}:7400"] for host in "abc")
        self.enterContext(mock.patch.dict(os.environ, COORD_TLS=str(self.folder / "prod/admin")))

    def kill(self, host: str) -> None:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            pid = int((self.folder / host / "pid").read_text())
            (self.folder / host / "pid").unlink()
            os.kill(pid, signal.SIGKILL)
            cell.until(lambda: not cell.is_alive(pid), 10, "the server is gone")

    def sh(self, command: str, *output: str, on: str = "") -> str:
        return str(self._run(manual.Step(on, command, list(output))))

    def on_each(self, hosts: str, block: str) -> None:
        for host in hosts:
            for line in block.splitlines():
                self.sh(line.removeprefix("a$ "), on=host)

    def start(self, hosts: str) -> None:
        for host in hosts:
            name = f"member-{'abcde'.index(host) + 1}"
            shutil.copytree(self.folder / "prod" / name, self.folder / host / name)
        self.on_each(hosts, manual.blocks("operate/setup.md", "Start each server")[0].text)

    def set_up(self, hosts: str = "abc") -> None:
        self.sh("coordctl setup prod --name prod " + " ".join(f"{host}.example" for host in hosts))
        self.start(hosts)
        for step in manual.steps_by_heading("operate/setup.md")["Found the cell"]:
            self._run(step)

    def wait_tolerates(self, failures: int) -> None:
        self.sh("coordctl status -o json", f'"failures_tolerated": {failures},')
