#!/usr/bin/env python3
"""The metrics port of real servers, and the alert rules, dashboard and manual that name its metrics."""

import contextlib
import json
import pathlib
import re
import shutil
import signal
import socket
import tempfile
import time
import unittest

from support import cell, manual, secure
from support.metrics import Plain, Watched, ask, scrape

ROOT = pathlib.Path(cell.ROOT)
MONITORING = ROOT / "tools/monitoring"
NAME = re.compile(r"\b(?:coord|process)_[a-z_]+")
PROMTOOL = shutil.which("promtool")


class Secured(Watched, secure.Secured):
    pass


class Case(unittest.TestCase):
    def shows(self, server, wanted):
        """Waits until these series have these values."""
        seen = {}

        def look():
            now = scrape(server)
            seen.update({series: now.get(series) for series in wanted})
            return seen == wanted
        with contextlib.suppress(AssertionError):
            cell.until(look, 10, wanted)
        self.assertEqual(seen, wanted)


class Values(Case):
    def test_locks_sessions_watches_and_requests_are_counted(self):
        own = self.enterContext(Plain(1))
        server = own.server(1)
        before = scrape(server)
        for _ in range(3):
            own.ok("put", "/secret-path", "1")
        own.ok("get", "/secret-path")
        after = scrape(server)
        grown = {series: value - before.get(series, 0) for series, value in after.items()}
        self.assertGreaterEqual(grown['coord_requests_total{kind="write"}'], 3)  # with those that open nodes
        self.assertEqual(grown['coord_requests_total{kind="read"}'], 1)
        self.assertEqual((grown["coord_nodes"], grown["coord_read_wait_seconds_count"]), (1, 1))
        for histogram in ("write_duration", "fsync_duration", "round_duration"):
            self.assertGreaterEqual(grown[f"coord_{histogram}_seconds_count"], 3, histogram)
            self.assertGreater(grown[f"coord_{histogram}_seconds_sum"], 0, histogram)
        self.assertAlmostEqual(after["coord_disk_size_bytes"], shutil.disk_usage(own.top).total)

        with contextlib.ExitStack() as clients:
            clients.enter_context(own.begin("lock", "--ttl", "5s", "--no-witness", "/job")).line()
            for _ in range(2):
                clients.enter_context(own.begin("lock", "--ttl", "5s", "--no-witness", "/job"))
            self.shows(server, {"coord_lock_holders": 1, "coord_lock_waiters": 2, "coord_sessions": 3})
            watches = scrape(server)["coord_watches"]
            clients.enter_context(own.begin("watch", "/secret-path"))
            self.shows(server, {"coord_watches": watches + 1})
            self.assertNotRegex(ask(server.metrics, "/metrics").text, "secret|/job")
        self.shows(server, {"coord_lock_holders": 0, "coord_lock_waiters": 0, "coord_watches": 0})

    def test_quotas_and_refusals_are_counted(self):
        own = Secured(1)
        own.options += ("--state-mib", "1")
        server = self.enterContext(own).server(1)
        own.ok("put", "-p", "/team/a", "x" * 250)
        own.ok("quota", "set", "/team", "bytes=1000")
        used = own.json("quota", "ls")["quotas"][0]["used"]["bytes"]
        self.shows(server, {'coord_quota_usage_ratio{kind="bytes"}': used / 1000,
                            'coord_quota_usage_ratio{kind="nodes"}': 0,
                            "coord_state_limit_bytes": 2**20})
        cell.until(lambda: own.ctl("create", "-ps", "/big/n", "x" * 120000).returncode == 1, 10, "it is full")
        self.shows(server, {'coord_requests_shed_total{reason="no_space"}': 1,
                            'coord_requests_shed_total{reason="overload"}': 0})
        own.ok("quota", "set", "--who", "alice", "rate=1")
        own.tls = str(own.certs.user("alice"))
        cell.until(lambda: own.ctl("--deadline", "200ms", "get", "/team/a")
                   and scrape(server)['coord_requests_shed_total{reason="quota"}'], 10, "a read is throttled")
        self.shows(server, {'coord_requests_shed_total{reason="overload"}': 0})

    def test_failures_show_in_metrics_and_probes(self):
        own = self.enterContext(Plain(3, options=(*cell.STEADY, "--checkpoint-slots", "5", "--log-keep-slots", "1")))
        first = own.leader()
        changes = {server: scrape(server)["coord_leader_changes_total"] for server in own.servers}
        first.kill()
        own.write("/more", 40)
        leader = own.leader()
        (follower,) = own.followers()
        self.shows(leader, {"coord_is_leader": 1, "coord_voters": 3, "coord_voters_alive": 2,
                            f'coord_peer_alive{{peer="{first.id}"}}': 0,
                            f'coord_peer_connected{{peer="{first.id}"}}': 0,
                            f'coord_peer_lag_slots{{peer="{follower.id}"}}': 0})
        self.shows(follower, {"coord_is_leader": 0, "coord_has_leader": 1, "coord_voters_alive": None,
                              "coord_member_id": follower.id})
        now = scrape(leader)
        self.assertGreater(scrape(follower)["coord_leader_changes_total"], changes[follower])
        for series in ("coord_elections_total", "coord_checkpoints_total",
                       f'coord_peer_lag_slots{{peer="{first.id}"}}',
                       f'coord_peer_round_trip_seconds_sum{{peer="{follower.id}"}}'):
            self.assertGreater(now[series], 0, series)
        cell.until(lambda: ask(follower.metrics, "/readyz")[:2] == (200, "ok\n"), 10, "it is ready")

        leader.kill()
        cell.until(lambda: ask(follower.metrics, "/readyz")[:2]
                   == (503, "cell test: it has no leader with a majority\n"), 10, "it is not ready")
        self.assertEqual(ask(follower.metrics, "/healthz")[:2], (200, "ok\n"))

    def test_errors_denials_waits_and_expiries(self):
        own = self.enterContext(Secured(1))
        server, = own.servers
        own.ok("acl", "set", "/", "alice=admin")
        errors = scrape(server)["coord_request_errors_total"]
        own.ctl("get", "/missing")
        own.ctl(f"--tls-dir={own.certs.user('bob')}", "get", "/")
        self.shows(server, {"coord_request_errors_total": errors + 2, "coord_requests_denied_total": 1})
        holder = self.enterContext(own.begin("lock", "--ttl", "2s", "/a", "-o", "raw"))
        holder.line()
        self.enterContext(own.begin("lock", "/a"))
        cell.until(lambda: 0.2 < scrape(server)["coord_lock_oldest_wait_seconds"] < 600, 10, "the wait ages")
        holder.signal(signal.SIGSTOP)
        self.shows(server, {"coord_sessions_expired_total": 1, "coord_lock_oldest_wait_seconds": 0})

    def test_the_cells_of_a_process_are_told_apart(self):
        top = self.enterContext(tempfile.TemporaryDirectory(prefix="coord-e2e-"))
        port = cell.free_ports(3)
        servers = [cell.Server(1, port, f"{top}/{name}") for name in ("one", "two", "bad")]
        alone = f"1=127.0.0.1:{port}"
        servers[0].init("1" * 32, alone, "one")
        servers[1].init("2" * 32, f"{alone},2=127.0.0.1:{port + 2}", "two")
        servers[2].init("3" * 32, alone, "bad")
        with open(f"{top}/bad/log.db", "r+b") as damaged:
            size = damaged.seek(0, 2)
            damaged.seek(4096)
            damaged.write(b"\xff" * (size - 4096))
        pathlib.Path(top, "bad/log.db-wal").unlink(missing_ok=True)
        server = servers[0]
        server.metrics = port + 1
        server.start("--dir", f"{top}/two", "--dir", f"{top}/bad", "--default-cell", "one",
                     "--metrics-listen", f"127.0.0.1:{port + 1}")
        self.addCleanup(server.kill)
        server.wait_started()
        self.shows(server, {'coord_has_leader{cell="one"}': 1, 'coord_has_leader{cell="two"}': 0,
                            'coord_voters{cell="two"}': 2, 'coord_cell_failed{cell="#3"}': 1})
        self.assertEqual(ask(server.metrics, "/metrics").text.count("# TYPE coord_voters "), 1)
        self.assertEqual(ask(server.metrics, "/readyz")[:2],
                         (503, "cell #3: its data is damaged\n"))
        self.assertEqual([ask(server.metrics, path).status for path in (
            "/readyz?cell=one", "/readyz?cell=two", "/readyz?cell=three", "/healthz", "/healthz?cell=two",
            "/healthz?cell=%233")], [200, 503, 404, 200, 200, 503])


class Port(Case):
    def test_a_server_without_metrics_does_not_load_the_library(self):
        for kind in (cell.Cell, Plain):
            with kind(1) as own:
                maps = pathlib.Path(f"/proc/{own.server(1).pid}/maps").read_text()
                self.assertEqual("microhttpd" in maps, kind is Plain)

    def test_a_wrong_or_taken_address_stops_the_start(self):
        own = cell.Cell(1)
        self.addCleanup(own.close)
        own.init()
        port = cell.free_ports(1)
        self.enterContext(socket.create_server(("127.0.0.1", port)))
        for address, status, text in (("7480", 2, "metrics_listen: expected host:port"),
                                      (f"127.0.0.1:{port}", 10, "setting=metrics_listen")):
            done = cell.run([cell.COORDD, "serve", "--dir", own.server(1).directory, "--metrics-listen", address])
            self.assertEqual(done.returncode, status)
            self.assertIn(text, done.stderr)

    def test_bad_requests_and_stuck_scrapers_harm_nobody(self):
        own = self.enterContext(Plain(1))
        server = own.server(1)
        self.assertEqual(ask(server.metrics, "/metrics", "POST").status, 405)
        self.assertEqual(ask(server.metrics, "/<b>")[:2], (404, "this port serves /metrics, /healthz and /readyz\n"))
        self.assertEqual(ask(server.metrics, "/healthz", "HEAD")[:2], (200, ""))
        with contextlib.suppress(ConnectionError):
            self.assertEqual(ask(server.metrics, "/" + "x" * 20000).status, 414)

        def threads():
            return len(list(pathlib.Path(f"/proc/{server.pid}/task").iterdir()))

        def stick(source, count):
            for i in range(count):
                stuck = self.enterContext(socket.socket())
                stuck.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)
                stuck.bind((source, 0))
                stuck.connect(("127.0.0.1", server.metrics))
                with contextlib.suppress(ConnectionError):  # half a request, or answers that nobody reads
                    stuck.sendall(b"GET /met" if i % 2 else b"GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n" * 300)
        before = threads()
        stick("127.0.0.2", 50)
        self.assertEqual(ask(server.metrics, "/readyz").status, 200)
        for i in range(3, 10):
            stick(f"127.0.0.{i}", 8)
        cell.until(lambda: threads() >= before + 24, 10, "the port is full")
        own.write("/meanwhile", 20)
        self.assertLessEqual(threads(), before + 32 + 2)
        self.assertEqual(server.stop(), 0)


class Names(Case):
    @classmethod
    def setUpClass(cls):
        own = Secured(2)
        own.options += ("--backup-dir", f"{own.top}/backups", "--backup-every", "1s")
        cls.enterClassContext(own)
        cls.enterClassContext(own.begin("lock", "/held"))

        def complete():
            answer = ask(own.leader().metrics, "/metrics")
            return all(name in answer.text for name in ("coord_backup_last", "coord_voters_alive", "coord_client_cert")) and answer
        cls.answer = cell.until(complete, 20, "the leader has a backup and a client")
        cls.types = dict(re.findall(r"(?m)^# TYPE (\S+) (\S+)$", cls.answer.text))

    def named_in(self, *files):
        text = "".join(pathlib.Path(ROOT, file).read_text() for file in files)
        return {name.removesuffix("_bucket") for name in NAME.findall(text)}

    def assert_none(self, names, advice):
        self.assertFalse(names, f"{', '.join(sorted(map(str, names)))}: {advice}")

    def served(self):
        return set(self.types) | {"coord_byzantine_view", "coord_byzantine_peer_lied"}  # tests/e2e/byzantine reads these two

    def test_the_server_has_each_metric_of_the_manual(self):
        self.assert_none(self.named_in("docs/operate/metrics.md") - self.served(),
                         "docs/operate/metrics.md names it, but the server lacks it. A released metric must stay")

    @cell.not_replayed
    def test_each_metric_is_in_the_manual_and_the_dashboard(self):
        code = "".join(file.read_text() for file in [*ROOT.glob("coordd/metrics/*.c"), ROOT / "coordd/daemon/usage.c"])
        self.assert_none(set(re.findall(f'"({NAME.pattern})"', code)) ^ self.served(),
                         "give the cell in Names.setUpClass what makes the server show it, and name it in coordd/metrics/catalog.c")
        self.assert_none(self.served() - self.named_in("docs/operate/metrics.md"), "add a row to docs/operate/metrics.md")
        self.assert_none(self.served() - self.named_in(MONITORING / "dashboard.json"), "add a query to tools/monitoring/dashboard.json")
        self.assert_none(self.named_in(MONITORING / "dashboard.json", MONITORING / "alerts.yml", "docs/operating.md")
                         - self.served() - {"coord_zookeeper_has_leader", "coord_job_trouble", "coord_job_list_timestamp_seconds"},
                         "the dashboard, an alert or docs/operating.md names it, but the server lacks it")
        self.assertTrue(json.loads((MONITORING / "dashboard.json").read_text())["panels"])

    @cell.not_replayed
    def test_the_labels_are_the_known_ones(self):
        self.assert_none(set(re.findall(r'(\w+)="', self.answer.text)) ^ {"cell", "peer", "kind", "reason", "le", "version"},
                         "list a new label here, if its values are bounded, and are no names of users and no paths")

    def test_the_page_follows_the_format_and_the_conventions(self):
        self.assertIn("version=0.0.4", self.answer.headers["Content-Type"])
        lines = [line for line in self.answer.text.splitlines() if line[0] != "#"]
        series = [line.rpartition(" ")[0] for line in lines]
        self.assertEqual(len(series), len(set(series)))
        for name, kind in self.types.items():
            self.assertEqual(name.endswith("_total"), kind == "counter", f"{name}: the names of counters, and no others, end with _total")
            if kind == "histogram":
                counts = [float(line.split()[-1]) for line in lines if re.match(name + "_(bucket|count)", line)]
                self.assertEqual((counts, counts[-2]), (sorted(counts), counts[-1]), name)

    def test_times_are_unix_seconds(self):
        def days_from_now(name):
            return (float(re.search(rf"(?m)^{name}\S* (\S+)$", self.answer.text)[1]) - time.time()) / 86400
        self.assertAlmostEqual(days_from_now("coord_certificate_expiry_timestamp_seconds"), 400, delta=1)
        self.assertAlmostEqual(days_from_now("coord_backup_last_success_timestamp_seconds"), 0, delta=0.1)

    def test_each_alert_has_a_unit_test_and_a_section_of_the_manual_that_names_it(self):
        alerts = re.findall(r"(?s)- alert: (\w+).*?runbook_url: docs/operating.md#(\S+)",
                            (MONITORING / "alerts.yml").read_text())
        named = []
        for section in (ROOT / "docs/operating.md").read_text().split("\n## "):
            anchor = section.partition("\n")[0].lower().replace(" ", "-")
            named += [(alert, anchor) for alert in re.findall(r"`(Coord[A-Z]\w+)`", section)]
        self.assertGreater(len(alerts), 10)
        self.assert_none(set(named) - set(alerts), "that section of docs/operating.md names it, but no alert has it as its runbook_url")
        if not cell.IS_REPLAYED:
            self.assert_none(set(alerts) - set(named), "name the alert in that section of docs/operating.md")
        self.assert_none(set(re.findall(r'alertname="(\w+)"', (MONITORING / "alerts_test.yml").read_text())) ^ {alert for alert, _ in alerts},
                         "each alert of tools/monitoring/alerts.yml needs a case in alerts_test.yml")

    @unittest.skipUnless(PROMTOOL, "needs promtool: tools/dev/install-deps packages")
    def test_promtool_accepts_the_page_and_the_rules(self):
        for words, text in ((["check", "metrics"], self.answer.text), (["check", "rules", "alerts.yml"], ""),
                            (["test", "rules", "alerts_test.yml"], "")):
            done = cell.run([PROMTOOL, *words], input=text, cwd=MONITORING)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class Manual(manual.Page):
    PAGE = "operate/metrics.md"

    def test_the_first_commands(self):
        self.scene(cell.Cell(1)).server(1).stop()
        self.names["a:7480"] = f"127.0.0.1:{cell.free_ports(1)}"
        self.follow("Metrics and HTTP probes")


if __name__ == "__main__":
    cell.main()
