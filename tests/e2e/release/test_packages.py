#!/usr/bin/env python3
"""Builds the Debian packages, and plays setup.md and packages.md on six fresh machines with systemd.

COORD_DEBS names a folder with packages that are built already."""

import json
import math
import os
import pathlib
import shutil
import tempfile
import unittest

from support import cell, containers, manual
from support.containers import Container, must

PACKAGES = ["coord-zookeeper", "coordctl", "coordd", "libcoord-dev", "libcoord0", "python3-coord"]
DATA = "find /var/lib/coord /var/backups/coord -type f -printf '%u %m ' -exec sha256sum {} ';' | sort"


@cell.full_only
class Packages(manual.Page):
    PAGE = "operate/packages.md"

    @classmethod
    def setUpClass(cls):
        must([f"{cell.ROOT}/tools/dev/install-deps", "packages"], 300)
        cls.top = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-debs-")))
        cls.built = pathlib.Path(os.environ.get("COORD_DEBS", cls.top))
        if cls.built == cls.top:
            must([f"{cell.ROOT}/tools/debian/build", cls.built], 300)
        cls.debs = [deb for name in PACKAGES for deb in cls.built.glob(f"{name}_*.deb")]

    def test_lintian_finds_no_error(self):
        self.assertEqual(len(self.debs), len(PACKAGES))
        print(must(["lintian", "--fail-on", "error", *self.debs]))

    @unittest.skipUnless(os.geteuid() == 0 and containers.own_cgroup(), "needs root and a writable cgroup2")
    def test_the_page_leads_to_a_secured_and_watched_cell(self):
        root = self.top / "root"
        containers.bootstrap(root)
        containers.stock(root, self.debs, ["prometheus", "libsasl2-modules", "libsasl2-modules-gssapi-mit", "tzdata"])
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(
            f"10.0.0.{number} {name}.example\n" for number, name in enumerate("abcde", 1)))
        self.admin = self.enterContext(Container(root, 6))
        self.servers = {number: self.enterContext(Container(root, number, self.admin)) for number in range(1, 6)}
        for part in (self.set_up_the_cell, self.check_the_unit, self.check_the_libraries, self.check_monitoring,
                     self.check_the_relay, self.upgrade, self.remove_and_purge, self.wipe_a_disk, self.lose_a_machine):
            print(part.__name__)
            try:
                part()
            except AssertionError:
                print(self.servers[1].attempt("journalctl -n 25 -u coordd").stdout)
                raise

    def ctl(self, words):
        return self.admin.attempt(f"{self.exports}\ncoordctl {words}")

    def all_serve(self):
        def look():
            done = self.ctl("status -o json")
            return done.returncode == 0 and json.loads(done.stdout)["failures_tolerated"] == 2
        cell.until(look, 20, "all five serve")

    def pid(self, server):
        return server.run("systemctl show -P MainPID coordd").strip()

    def query(self, expression):
        answer = json.loads(self.admin.on_network("curl", "-s", "--retry", "30", "--retry-delay", "1", "--retry-connrefused",
                                                  "http://127.0.0.1:9090/api/v1/query",
                                                  "--data-urlencode", f"query={expression}"))
        self.assertEqual(answer["status"], "success", (expression, answer))
        return [each for each in answer["data"]["result"] if not math.isnan(float(each["value"][1]))]

    def set_up_the_cell(self):
        steps = {heading: "\n".join(step.command for step in found if "scp" not in step.command)
                 for heading, found in manual.steps_by_heading("operate/setup.md").items()}
        self.admin.run(steps["On five machines"])
        for number, server in self.servers.items():
            shutil.copytree(self.admin.path(f"/srv/prod/member-{number}"), server.path(f"/srv/member-{number}"))
            server.run("HOME=/srv\n" + steps["Start each server"])
        self.admin.run(steps["Found the cell"])
        self.exports = "export COORD_TLS=prod/admin COORD_ENDPOINTS=" + ",".join(f"{host}.example:7400" for host in "abcde")
        self.assertEqual(self.ctl("put /greeting hello").returncode, 0)
        self.admin.run(self.documented("Watch it", "sh"))
        self.all_serve()
        self.assertIn("wants TLS", self.admin.attempt("coordctl --endpoints a.example:7400 get /greeting").stderr)

    def check_the_unit(self):
        server = self.servers[1]
        verified = server.attempt("systemd-analyze verify --man=no coordd.service")
        self.assertEqual((verified.returncode, verified.stdout + verified.stderr), (0, ""))
        print(server.run("systemd-analyze security --threshold=20 coordd.service | tail -n 1"))
        first = self.pid(server)
        self.assertEqual(server.run(f"stat -c %U /proc/{first}"), "coord\n")
        self.assertRegex(server.path(f"/proc/{first}/status").read_text(), r"(?s)CapBnd:\s0+\n.*Seccomp:\s2")
        server.run(f"kill -9 {first}")
        cell.until(lambda: self.pid(server) not in (first, "0"), 10, "systemd restarts it")

        server.run("systemctl stop coordd; mv /etc/coord/key.pem /etc/coord/away")
        self.assertNotEqual(server.attempt("systemctl start coordd").returncode, 0)
        server.run("mv /etc/coord/away /etc/coord/key.pem; systemctl restart coordd; journalctl --sync")
        errors = server.run("journalctl -o cat -p err -t coordd")
        self.assertRegex(errors, r"(?m)^\S+Z error tls ")
        self.assertNotIn(" info ", errors)
        self.all_serve()

    def check_the_libraries(self):
        self.admin.run("apt-get install -y --no-install-recommends ./libcoord*.deb ./python3-coord_*.deb")
        self.admin.run("test -x /usr/lib/*/libcoord0/coord-witness -a -e /usr/share/man/man3/coord_session_open.3.gz")
        (library,) = self.admin.path("/usr/lib").glob("*/libcoord.so")
        must(["cc", "-I", self.admin.path("/usr/include/coord/.."), self.admin.path(
            "/usr/share/doc/libcoord-dev/examples/lock.c"), library, "-o", self.admin.path("/srv/lock")])
        self.admin.run(f"{self.exports}\n./lock $COORD_ENDPOINTS lines one; grep -qx one lines")
        for linked in [library], [library.with_suffix(".a"), "-lnghttp2", "-lprotobuf-c", "-lxxhash"]:
            must(["cc", "-I", self.admin.path("/usr/include/coord/.."), f"{cell.ROOT}/tests/e2e/support/witnessed.c",
                  *linked, "-o", self.admin.path("/srv/witnessed")])
            self.admin.run(f"{self.exports}\necho exit | ./witnessed /witnessed\n"
                           "coordctl lock --wait 20s /witnessed -- true")
        self.assertIn("hello", self.admin.run(
            f"""{self.exports}\npython3 -c 'import coord; print(coord.connect().get("/greeting"))'"""))

    def check_monitoring(self):
        panels = json.loads(self.admin.path("/usr/share/coord/dashboard.json").read_text())["panels"]
        empty = {target["expr"].replace("$job", "coord").replace("$cell", "prod").replace("$__rate_interval", "1m")
                 for panel in panels for target in panel.get("targets", ())}
        self.assertGreater(len(empty), 40)

        def all_have_data():
            self.assertEqual([self.ctl(words).returncode for words in ("put /load 1", "get /load")], [0, 0])
            if self.query("sum(rate(coord_write_duration_seconds_count[1m])) > 0"):
                empty.difference_update([expression for expression in empty if self.query(expression)])
            return not empty
        member = json.loads(self.ctl("member ls -o json").stdout)["members"][0]["id"]
        self.assertEqual(self.ctl(f"member set {member} --priority 1").returncode, 0)  # one query shows only such members
        # Two queries show only clients that have a session.
        self.admin.run(f"{self.exports}\nsetsid coordctl lock /watched -- sleep infinity </dev/null >/dev/null 2>&1 &\necho $! >holder")
        cell.until(all_have_data, 30, empty)
        self.admin.run("kill $(cat holder)")
        self.assertEqual(self.ctl(f"member set {member} --priority 0").returncode, 0)
        self.assertEqual(self.query('ALERTS{alertstate="firing"}'), [])
        self.admin.run("promtool check config /etc/prometheus/prometheus.yml")
        for number in self.servers:
            page = self.admin.on_network("curl", "-sf", f"http://10.0.0.{number}:7480/metrics")
            must(["promtool", "check", "metrics"], input=page)

    def check_the_relay(self):
        self.admin.run(f"""{self.exports}
            apt-get install -y ./coord-zookeeper_*.deb
            coord-zookeeper init /zk
            cp -rL "$COORD_TLS" /etc/coord/zookeeper-tls
            chown -R coord-zookeeper /etc/coord/zookeeper-tls
            sed -i "s/^endpoints.*/endpoints = a.example:7400/; s/^#tls/tls/; s/^#metrics/metrics/" /etc/coord/zookeeper.conf
            echo 'anonymous = 1' >>/etc/coord/zookeeper.conf
            systemctl enable --now coord-zookeeper
            systemd-analyze verify --man=no coord-zookeeper.service
            systemd-analyze security --threshold=20 coord-zookeeper.service""")
        self.admin.on_network("curl", "-sf", "--retry", "30", "--retry-delay", "1", "http://127.0.0.1:7481/readyz")
        must(["promtool", "check", "metrics"], input=self.admin.on_network("curl", "-sf", "http://127.0.0.1:7481/metrics"))
        pid = self.admin.run("systemctl show -P MainPID coord-zookeeper").strip()
        self.assertEqual(self.admin.run(f"stat -c %U /proc/{pid}"), "coord-zookeeper\n")
        self.admin.run(f"apt-get purge -y coord-zookeeper; test ! -e /proc/{pid}")

    def upgrade(self):
        """To the same files with a higher version and a changed settings file."""
        (old,), unpacked, new = self.built.glob("coordd_*.deb"), self.folder / "coordd", self.folder / "new.deb"
        must(["dpkg-deb", "--raw-extract", old, unpacked])
        must(["sed", "-i", r"s/^Version: .*/&+1/", unpacked / "DEBIAN/control"])
        must(["sed", "-i", "1i# changed", unpacked / "etc/coord/coordd.conf"])
        must(["dpkg-deb", "--build", "-Znone", unpacked, new])
        install = manual.blocks("operate/routine.md", "Upgrade")[0].text.split("ssh $host.example ")[1].splitlines()[0].removesuffix(" || break")
        with_session = "lock --ttl 30s /held -- sh -c 'echo held; until [ -e done ]; do sleep 0.2; done'"
        with cell.Running(self.admin.shell(f"{self.exports}\ncoordctl {with_session}"),
                          env=containers.ENVIRONMENT) as holder:
            holder.line()
            self.refuse_an_upgrade(self.servers[1], new, install)
            for server in self.servers.values():
                shutil.copy(new, server.path("/srv/coordd.deb"))
                before = self.pid(server)
                server.run(install)
                self.assertNotIn(self.pid(server), (before, "0"))
                self.assertRegex(server.run("dpkg-query -W coordd"), r"\+1$")
                self.all_serve()
            self.admin.run("touch done")
            self.assertEqual(holder.wait(), 0, holder.complained())

    def refuse_an_upgrade(self, server, new, install):
        """The package stays unconfigured, and the next installation finishes it."""
        shutil.copy(new, server.path("/srv/coordd.deb"))
        settings, before = server.path("/etc/coord/coordd.conf").read_text(), self.pid(server)
        refused = server.attempt(f"sed -i '/^tls *=/d' /etc/coord/coordd.conf; {install}")
        self.assertRegex(refused.stdout + refused.stderr, "(?s)tls = off.*dpkg --configure coordd")
        self.assertEqual((refused.returncode, self.pid(server)), (100, before))
        server.path("/etc/coord/coordd.conf").write_text(settings)

    def remove_and_purge(self):
        server = self.servers[2]
        settings, pid = server.path("/etc/coord/coordd.conf").read_text(), self.pid(server)
        server.run(f"apt-get remove -y coordd; test ! -e /proc/{pid} -a -e /etc/coord/coordd.conf")
        data = server.run(DATA)
        self.assertRegex(data, r"(?s)(?=.*/log\.db)(?=.*/var/backups/coord/)")
        server.run(self.documented("Remove", "sh"))
        server.run("test ! -e /etc/coord/coordd.conf -a -e /etc/coord/key.pem; id coord")
        self.assertEqual(server.run(DATA), data)

        server.run("apt-get install -y ./coordd_*.deb")
        self.assertEqual(self.pid(server), "0")
        server.path("/etc/coord/coordd.conf").write_text(settings)
        server.run("systemctl enable --now coordd")
        self.all_serve()
        cell.until(lambda: self.ctl("--endpoints b.example:7400 get --stale /greeting").stdout == "hello\n",
                   10, "it has its data")

    def wipe_a_disk(self):
        self.servers[3].run("systemctl stop coordd; rm -r /var/lib/coord; systemctl start coordd")
        self.all_serve()

    def lose_a_machine(self):
        member, = (m["id"] for m in json.loads(self.ctl("member ls -o json").stdout)["members"] if m["seat"] == 5)
        self.servers[5].cut_power()
        (alert,) = cell.until(lambda: self.query('ALERTS{alertname="CoordMemberDown", alertstate="firing"}'),
                              50, "the alert fires")
        self.assertEqual((alert["metric"]["cell"], alert["metric"]["peer"]), ("prod", str(member)))
        self.assertEqual(self.ctl("put /greeting bye").returncode, 0)


if __name__ == "__main__":
    cell.main()
