#!/usr/bin/python3
"""Plays the operators' pages on six fresh machines with systemd, which get Coord only from the archive."""

import os
import shutil
import unittest

from support import cell, containers, manual
from support.containers import Container, must

HOSTS = "abcde"
CLIENT = "export COORD_TLS=/srv/prod/admin COORD_ENDPOINTS=" + ",".join(f"{host}.example:7400" for host in HOSTS)


def commands(page, heading):
    """The test copies the files itself, and the archive replaces the packages."""
    steps = manual.steps_by_heading(page)[heading]
    return "\n".join(step.command for step in steps if "scp" not in step.command and "apt-get" not in step.command)


@cell.full_only
@unittest.skipUnless(os.geteuid() == 0 and containers.own_cgroup(), "needs root and a writable cgroup2")
class ArchiveUnderSystemd(manual.Page):
    PAGE = "operate/packages.md"

    def test_the_pages_for_operators_hold(self):
        root = self.folder / "root"
        containers.bootstrap(root)
        must([f"{cell.ROOT}/tools/archive/build", "--build", os.path.dirname(cell.BIN), root / "srv"])
        names = "".join(f"10.0.0.{number} {host}.example\n" for number, host in enumerate(HOSTS, 1))
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n" + names)
        self.admin = self.enterContext(Container(root, 6))
        self.servers = [self.enterContext(Container(root, number, self.admin)) for number in range(1, 6)]
        for part in self.set_up_the_cell, self.start_services, self.upgrade, self.restore, self.recover, self.remove:
            print(part.__name__, flush=True)
            part()

    def client(self, script):
        return self.admin.run(f"{CLIENT}\n{script}")

    def set_up_the_cell(self):
        for machine in self.admin, *self.servers:
            machine.run(self.documented("Install the archive", "sh"))
        # Neither a second installation nor an incomplete download may break the installed programs.
        self.admin.run(
            """sh install-archive coord-*.tar.gz &
            while kill -0 $! 2>/dev/null; do coordctl --version; done
            wait $!
            head -c 2M coord-*.tar.gz >incomplete
            if sh install-archive incomplete; then exit 1; fi
            tar --compare -zf coord-*.tar.gz -C /opt"""
        )
        self.admin.run(commands("operate/setup.md", "On five machines"))
        for number, server in enumerate(self.servers, 1):
            shutil.copytree(self.admin.path(f"/srv/prod/member-{number}"), server.path(f"/srv/member-{number}"))
            server.run("HOME=/srv\n" + commands("operate/setup.md", "Start each server"))
        self.admin.run(commands("operate/setup.md", "Found the cell"))
        self.client(
            "coordctl ready --deadline 1m; test -s /usr/share/coord/alerts.yml -a -s /usr/share/coord/dashboard.json"
        )
        cell.until(lambda: any(self.servers[0].path("/var/backups/coord").iterdir()), 60, "a scheduled backup")

    def start_services(self):
        self.admin.path("/usr/local/bin/report").write_text("#!/bin/sh\necho $$ >>/srv/reports\nexec sleep infinity\n")
        self.admin.path("/usr/local/bin/report").chmod(0o755)
        script = manual.blocks("use/services.md")[0].text
        self.admin.run(script.replace("a:7400,b:7400,c:7400", "a.example:7400\nCOORD_TLS=/srv/prod/admin"))
        cell.until(self.admin.path("/srv/reports").exists, 30, "the elected service runs")
        self.client(
            """coord-zookeeper init /zk
            cp -rL "$COORD_TLS" /etc/coord/zookeeper-tls; (umask 077; echo kafka:secret >/etc/coord/zookeeper-users)
            chown -R coord-zookeeper /etc/coord/zookeeper-*
            echo 'sasl_users = /etc/coord/zookeeper-users' >>/etc/coord/zookeeper.conf
            sed -i "s/^endpoints.*/endpoints = a.example:7400/; s/^#tls/tls/; s/^#sasl_required.*/sasl_required = 1/" /etc/coord/zookeeper.conf
            systemctl start coord-zookeeper
            systemd-analyze verify --man=no coord-gateway@shop.service"""
        )

    def upgrade(self):
        """To the same programs under another name. The page's loop runs outside, with stand-ins that enter the machines."""
        name = "coord-99.0.0-linux-any"
        self.admin.run(f"cp -a /opt/coord-* {name}; rm coord-*.tar.gz; tar -I 'gzip -1' -cf {name}.tar.gz {name}")
        for file in f"{name}.tar.gz", "install-archive":
            shutil.copy(self.admin.path(f"/srv/{file}"), self.folder)
        for host, machine in zip([*HOSTS, "admin"], [*self.servers, self.admin]):
            self.program(
                f"{host}.example", f'exec nsenter -t {machine.pid} -a env -i -C /srv PATH=/usr/sbin:/usr/bin sh -c "$*"'
            )
        self.program("ssh", 'exec "$@"')
        self.program("scp", 'tar -c "$1" "$2" | "${3%:}" tar -x')
        self.program("coordctl", f'exec admin.example "{CLIENT}; coordctl $*"')
        self.program("sh", 'exec admin.example sh "$@"')
        self.refuse_an_upgrade(self.servers[0], name)
        self.follow("Upgrade an installed archive")
        # A server now has both archives, and must not go back to the first one.
        again = self.servers[0].attempt("set +e\n" + self.documented("Install the archive", "sh"))
        self.assertIn("exactly one archive", again.stderr)
        for server in self.servers:
            self.assertEqual(
                server.run("readlink /proc/$(systemctl show -P MainPID coordd)/exe"), f"/opt/{name}/coordd\n"
            )
        (service,) = self.admin.path("/srv/reports").read_text().split()
        self.admin.run(f"kill -0 {service}; systemctl stop coord-elect@report")
        self.admin.run("rm -r /opt/coord-*-$(uname -m); systemctl restart coord-zookeeper")

    def refuse_an_upgrade(self, server, name):
        shutil.copy(self.folder / f"{name}.tar.gz", server.path("/srv"))
        state = "systemctl show -P MainPID coordd; ls /opt; readlink /usr/bin/coordd"
        settings, before = server.path("/etc/coord/coordd.conf").read_text(), server.run(state)
        refused = server.attempt(f"sed -i '/^tls *=/d' /etc/coord/coordd.conf; sh install-archive {name}.tar.gz")
        self.assertRegex(refused.stderr, "(?s)tls = off.*Nothing was installed")
        self.assertEqual((refused.returncode, server.run(state)), (2, before))
        server.path("/etc/coord/coordd.conf").write_text(settings)

    def lose_disks(self, servers):
        for script in "systemctl stop coordd; rm -r /var/lib/coord", "systemctl start coordd":
            for server in servers:
                server.run(script)

    def has_its_data(self):
        self.assertEqual(self.client("coordctl get --deadline 110s /app/mode").strip(), "fast")
        self.client("coordctl ready --deadline 1m")

    def restore(self):
        self.client(commands("operate/backup.md", "Make a backup"))
        shutil.copy(self.admin.path("/srv/prod.backup"), self.servers[0].path("/srv"))
        self.lose_disks(self.servers)
        self.servers[0].run(commands("operate/backup.md", "Restore a seat"))
        self.has_its_data()

    def recover(self):
        self.lose_disks(self.servers[1:])
        self.servers[0].run(commands("operate/backup.md", "Recover a seat"))
        self.has_its_data()

    def remove(self):
        server = self.servers[0]
        server.run(self.documented("Remove an installed archive", "sh"))
        self.assertEqual(server.run("find /opt /usr /etc/systemd -name 'coord*'"), "")
        server.run("sh install-archive coord-99.*.tar.gz; coordd verify /var/lib/coord; systemctl enable --now coordd")
        self.has_its_data()


if __name__ == "__main__":
    cell.main()
