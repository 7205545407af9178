"""The machines of docs/operate/setup.md as folders, with stand-ins for apt-get, scp and systemctl."""

import contextlib
import os
import shutil
import signal
from unittest import mock

from support import cell, manual

SYSTEMCTL = """
if [ "$1" = stop ]; then
    kill "$(cat pid)" && rm pid && exec flock log true
fi
exec >>log 2>&1
flock 1
setsid coordd serve --dir "$PWD/data" --config "$PWD/etc/coordd.conf" --tls-dir "$PWD/etc" --backup-dir "$PWD/backups" \\
    --metrics-listen "127.0.0.1:$PORT" --wal-mib 1 --reserve-mib 0 &
echo $! >pid
"""
SCP = """
[ "$1" != -r ] || shift
case $2 in *:/etc/coord) to=etc ;; *) to=${2#*:} ;; esac
cp -r "$1" "${2%%.*}/$to"
"""


class Hosts(manual.Page):
    def setUp(self) -> None:
        super().setUp()
        self.program("apt-get", "")
        self.program("scp", SCP)
        self.names["-g coord "] = ""
        for host in "abcde":
            port, root = cell.free_ports(2), self.folder / host
            (root / "etc").mkdir(parents=True)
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
            shutil.copytree(self.folder / f"prod/member-{'abcde'.index(host) + 1}", self.folder / host / "coord")
        self.on_each(hosts, manual.blocks("operate/setup.md", "Start each server")[0].text)

    def set_up(self, hosts: str = "abc") -> None:
        self.sh("coordctl setup prod --name prod " + " ".join(f"{host}.example" for host in hosts))
        self.start(hosts)
        for step in manual.steps_by_heading("operate/setup.md")["Found the cell"]:
            self._run(step)

    def wait_tolerates(self, failures: int) -> None:
        self.sh("coordctl status -o json", f'"failures_tolerated": {failures},')
