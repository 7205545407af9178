#!/usr/bin/python3
"""Plays services.md on two machines with systemd, and disturbs the services that it starts. It also runs the gateway's unit,
and Debian's units for Redis and HAProxy as discovery.md changes them.

A third machine runs the cell. COORD_SYSTEMD_ROOT names a root that an earlier run has left there."""

import concurrent.futures
import contextlib
import glob
import json
import os
import pathlib
import re
import tempfile
import threading
import time
import unittest

import psycopg2

from support import cell, containers, manual
from support.containers import Container, must

# Its helper is a daemon, which must neither outlive the lock nor delay the witness.
REPORT = """#!/bin/bash
setsid --fork sh -c 'echo $$ >/srv/helper; exec sleep 1000'
trap 'echo term >>/srv/said; stopping=yes' TERM
echo "started $*" >/srv/said
until [ "$stopping" ]; do sleep 0.1; done
sleep 1
echo cleaned >>/srv/said
trap - TERM
kill $$
"""
# A backend in this statement does not notice the death of its postmaster.
LONG_STATEMENT = "DO $$ BEGIN WHILE pg_stat_file(%s, true) IS NULL LOOP END LOOP; INSERT INTO t VALUES (0); END $$"
AT_ONCE_S = 20  # of a lease of 60 s


@cell.full_only
@unittest.skipUnless(os.geteuid() == 0 and containers.own_cgroup(), "needs root and a writable cgroup2")
class Services(manual.Page):
    PAGE = "use/services.md"

    @classmethod
    def setUpClass(cls):
        must([f"{cell.ROOT}/tools/dev/install-deps", "containers"], 300)
        top = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-units-"))
        cls.root = pathlib.Path(os.environ.get("COORD_SYSTEMD_ROOT", top + "/root"))
        if not cls.root.exists():
            containers.bootstrap(cls.root)
        containers.install_build(cls.root, ["postgresql", "procps", "curl", "libmicrohttpd12", "redis-server", "haproxy"])
        (cls.root / "etc/hosts").write_text("127.0.0.1 localhost\n10.0.0.3 a b c\n")

    def setUp(self):
        super().setUp()
        self.hub = self.enterContext(Container(self.root, 3))
        self.machines = [self.enterContext(Container(self.root, number, self.hub)) for number in (1, 2)]
        self.hub.run(f"coordd init --no-wait --dir cell --id 1 --cell {'1' * 32} --members 1=10.0.0.3:7400\n"
                     "systemd-run -u cell coordd serve --dir /srv/cell --reserve-mib 0 --tls off")

    def start(self, name, script):
        self.unit, self.path = f"coord-elect@{name}", f"/services/{name}"
        for machine in self.machines:
            machine.run(script.replace("ELECT_COMMAND", f"ELECT_VALUE={machine.number}\nELECT_COMMAND"))
            self.addCleanup(lambda m=machine: print(m.attempt(f"journalctl -n 8 -u {self.unit}").stdout))

    def ctl(self, words):
        return self.hub.attempt(f"coordctl --endpoints a:7400 {words}").stdout

    def settled(self):
        """Returns the leader and the standby."""
        def look():
            locks = json.loads(self.ctl(f"locks --json {self.path}") or '{"locks": []}')["locks"]
            return locks and locks[0]["holders"] and locks[0]["waiters"] and self.ctl(f"leader -o raw {self.path}").strip()
        return self.machines if cell.until(look, 60, "one leads, and one stands by") == "1" else self.machines[::-1]

    def show(self, machine, name):
        return machine.run(f"systemctl show -P {name} {self.unit}").strip()

    def stop_cleanly(self, machine):
        machine.run(f"systemctl stop {self.unit}")
        self.assertEqual((self.show(machine, "ActiveState"), self.show(machine, "Result")), ("inactive", "success"))

    def test_a_gateway_keeps_a_lock_through_restarts_and_ends_it_at_a_stop(self):
        machine, self.unit = self.machines[0], "coord-gateway@shop"
        block, = (block for block in manual.blocks("use/other-languages.md", "A systemd unit") if block.language == "sh")
        machine.run(block.text)
        self.addCleanup(lambda: print(machine.attempt(f"journalctl -n 8 -u {self.unit}").stdout))
        verified = machine.attempt(f"systemd-analyze verify --man=no {self.unit}.service")
        self.assertEqual((verified.returncode, verified.stdout + verified.stderr), (0, ""))

        def held(words):
            said = machine.attempt(f"curl -s -X POST 127.0.0.1:7470/v1/locks{words}").stdout
            return '"held"' in said and json.loads(said)
        claim = cell.until(lambda: held(""" -d '{"path": "/a", "try": true}'"""), 60, "the lock is granted")
        for command in ("restart", "kill --signal=KILL") * 5:
            machine.run(f"systemctl {command} {self.unit}")
            self.assertEqual(cell.until(lambda: held("/" + claim["id"]), 20, "the claim is resumed")["token"], claim["token"])
        self.stop_cleanly(machine)
        self.assertIn("(stopping)", machine.run(f"journalctl -u {self.unit}"))
        machine.run("test ! -e /run/coord-gateway/shop/gateway-claims")

    def test_any_service(self):
        for machine in self.machines:
            machine.path("/usr/local/bin/report").write_text(REPORT)
            machine.path("/usr/local/bin/report").chmod(0o755)
        self.start("report", self.documented("A service on one machine", "sh").replace(
            "ELECT_COMMAND", "ELECT_OPTIONS=--ttl 60s\nELECT_COMMAND"))
        leader, standby = self.settled()
        verified = leader.attempt(f"systemd-analyze verify --man=no {self.unit}.service")
        self.assertEqual((verified.returncode, verified.stdout + verified.stderr), (0, ""))
        self.stop_cleanly(standby)
        self.assertFalse(standby.path("/srv/said").exists())
        for _ in range(10):
            cell.until(lambda: leader.attempt("cat said").stdout == "started --serve\n", 20, "the service runs")
            self.stop_cleanly(leader)
            self.assertEqual(leader.run("cat said; test ! -e /proc/$(cat helper)"), "started --serve\nterm\ncleaned\n")
            leader.run(f"systemctl start {self.unit}")
        cell.until(lambda: leader.attempt("cat said").stdout == "started --serve\n", 20, "the service runs")
        standby.run(f"systemctl start {self.unit}")
        self.settled()
        began = time.monotonic()
        leader.run(f"kill -9 {self.show(leader, 'MainPID')}")
        cell.until(standby.path("/srv/said").exists, AT_ONCE_S, "the standby has taken over")
        print(f"a killed coordctl handed over in {time.monotonic() - began:.2f} s")
        self.assertLess(time.monotonic() - began, AT_ONCE_S)
        self.assertEqual(self.settled(), [standby, leader])

        self.hub.run("systemctl stop cell")  # more restarts than systemd allows by default
        leader.run(f"mkdir /run/systemd/system/{self.unit}.service.d; cd $_\n"
                   "printf '[Service]\\nRestartSec=10ms\\nEnvironmentFile=/srv/hasty\\n' >hasty.conf\n"
                   f"echo ELECT_OPTIONS=--deadline 100ms >/srv/hasty; systemctl daemon-reload; systemctl restart {self.unit}")
        cell.until(lambda: int(self.show(leader, "NRestarts")) > 10, 30, "it keeps trying")
        leader.run(f"systemctl stop {self.unit}; : >hasty; systemctl start {self.unit}")
        self.stop_cleanly(leader)

    def test_registered_services(self):
        guide = pathlib.Path(cell.ROOT, "docs/use/discovery.md").read_text("utf-8").split("## Under systemd")[1].split("\n## ")[0]
        settings = "\n".join(re.findall(r"`(\w+=[\w/]+)`", guide))
        machine = self.machines[0]
        machine.run("printf 'frontend f\\n bind 127.0.0.1:8080\\n http-request return status 200\\n' >>/etc/haproxy/haproxy.cfg")
        for self.unit, check in ("redis-server", "redis-cli ping"), ("haproxy", "curl -fsS 127.0.0.1:8080"):
            with self.subTest(self.unit):
                path = f"/services/{self.unit}/one"
                command = re.search(r"(?m)^ExecStart=(.*)", machine.run(f"systemctl cat {self.unit}"))[1]
                machine.run(f"systemctl stop {self.unit}")
                (folder := machine.path(f"/etc/systemd/system/{self.unit}.service.d")).mkdir()
                (folder / "register.conf").write_text(
                    f"[Service]\n{settings}\nTimeoutStopSec=8\nExecStart=\n"
                    f"ExecStart=/usr/bin/coordctl --endpoints a:7400 register {path} here --check '{check}' -- {command}\n")
                self.addCleanup(lambda unit=self.unit: print(machine.attempt(f"journalctl -n 12 -u {unit}").stdout))

                def start(verb):
                    machine.run(f"systemctl daemon-reload; systemctl {verb} {self.unit}")
                    cell.until(lambda: self.ctl(f"get -o raw {path}") == "here", 30, "it is registered")
                    return machine.run(f"pgrep -x {self.unit}").split()
                hung = start("start")
                machine.run("kill -STOP " + " ".join(hung))
                self.assertEqual(set(start("restart")) & set(hung), set())
                machine.run(f"systemctl stop {self.unit}")
                self.assertEqual((self.ctl(f"get -o raw {path}"), machine.attempt(f"pgrep -x {self.unit}").stdout), ("", ""))
                self.assertNotEqual(self.show(machine, "Result"), "timeout")
        self.unit = "deaf"
        properties = " ".join(f"-p {setting}" for setting in [*settings.split(), "TimeoutStopSec=4"])
        machine.run(f"""systemd-run -u deaf {properties} coordctl --endpoints a:7400 register /deaf here -- \\
            sh -c 'trap "" TERM; touch /srv/deaf; exec sleep 1000'""")
        cell.until(machine.path("/srv/deaf").exists, 30, "the backend runs")
        machine.run("systemctl stop deaf")
        self.assertEqual(machine.attempt("pgrep -x sleep").stdout, "")

    def connect(self, machine):
        def attempt():
            with contextlib.suppress(psycopg2.OperationalError):
                return psycopg2.connect(host=str(machine.path("/srv/postgres")), user="postgres")
        connection = cell.until(attempt, 60, "PostgreSQL serves")
        connection.autocommit = True
        self.addCleanup(connection.close)
        return connection

    def fail_over(self, name, disturb):
        """Each machine has its own copy of the data, so nothing but the unit keeps them apart."""
        leader, _ = self.settled()
        control, over = self.connect(leader).cursor(), threading.Event()
        control.execute("DROP TABLE IF EXISTS t; CREATE TABLE t (n int)")
        leader.run("rm -f granted")

        def commit(connection, statement):
            times = [0.0]
            with contextlib.suppress(psycopg2.DatabaseError):
                while not over.wait(0.005):
                    connection.cursor().execute(statement)
                    times.append(time.time())
            return times[-1]

        def both_work():
            control.execute("SELECT FROM t, pg_stat_activity WHERE query LIKE 'DO %' LIMIT 1")
            return control.rowcount > 0

        def grants():
            return sorted(float(line) for m in self.machines for line in m.path("/srv/grants").read_text().split())
        count = len(grants())
        with concurrent.futures.ThreadPoolExecutor() as pool:
            clients = [pool.submit(commit, self.connect(leader), statement)
                       for statement in ("INSERT INTO t VALUES (1)", control.mogrify(LONG_STATEMENT, ["/srv/granted"]))]
            try:
                cell.until(both_work, 20, "both clients work")
                disturb(leader)
                granted = cell.until(lambda: grants()[count:], 60, "the next grant")[0]
            finally:
                leader.path("/srv/granted").touch()
                over.set()
        self.assertEqual(clients[1].result(), 0)
        self.assertTrue(0 < clients[0].result() < granted)
        print(f"{name}: the last commit came {granted - clients[0].result():.2f} s before the next grant")

    def outage(self, _):
        self.hub.run("systemctl kill -s STOP cell")
        before = [(m, int(self.show(m, "NRestarts"))) for m in self.machines]
        cell.until(lambda: all(int(self.show(m, "NRestarts")) > count + 1 for m, count in before), 120, "both have tried twice")
        self.hub.run("systemctl kill -s CONT cell")

    def test_postgresql(self):
        programs = max(glob.glob(f"{self.root}/usr/lib/postgresql/*/bin")).removeprefix(str(self.root))
        for machine in self.machines:
            machine.run(f"""install -d -o postgres postgres; install -o postgres /dev/null grants
                runuser -u postgres -- {programs}/initdb --no-sync --no-locale -A trust postgres
                printf "fsync = off\\nunix_socket_directories = '/srv/postgres'\\n" >>postgres/postgresql.conf""")
        # The shell notes the time of the grant, and becomes the postmaster.
        self.start("postgres", self.documented("PostgreSQL", "sh").replace(
            "/usr/lib/postgresql/15/bin", f"""sh -c 'date +%s.%N >>/srv/grants; exec "$@"' sh {programs}"""))

        def stop(machine):
            self.stop_cleanly(machine)
            machine.run(f"systemctl start {self.unit}")
        for name, disturb in (("stop", stop), ("restart", lambda m: m.run(f"systemctl restart {self.unit}")),
                              ("killed postmaster", lambda m: m.run("kill -9 $(head -n 1 postgres/postmaster.pid)")),
                              ("killed coordctl", lambda m: m.run(f"kill -9 {self.show(m, 'MainPID')}")),
                              ("outage", self.outage)):
            self.fail_over(name, disturb)
        leader, standby = self.settled()
        self.connect(leader).cursor().execute("CREATE TABLE last (n int)")
        self.assertEqual(standby.attempt("pgrep -x postgres").stdout, "")


if __name__ == "__main__":
    cell.main()
