#!/usr/bin/python3
"""The chart makes an open cell only on request, and its settings take over a cell of the last release.

Helm only renders. The pods' command runs here, with local addresses and folders."""

import contextlib
import http.client
import os
import pathlib
import re
import shutil
import tempfile
import unittest

import yaml

from support import cell, registries, release, unshared
from support.containers import must

CHART = f"{cell.ROOT}/tools/container/chart"
OLD = release.LAST
SEATS = 1, 2, 3


def template(chart, values):
    words = [word for value in values for word in ("--set", value)]
    return cell.run(
        [registries.helm(), "template", "coord", chart, *words], env={**os.environ, "KUBECONFIG": os.devnull}
    )


def rendered(chart, *values):
    """Returns the settings file and the pods' container."""
    done = template(chart, values)
    assert done.returncode == 0, done.stderr
    parts = {part["kind"]: part for part in yaml.safe_load_all(done.stdout)}
    return parts["ConfigMap"]["data"]["coordd.conf"], parts["StatefulSet"]["spec"]["template"]["spec"]["containers"][0]


def is_healthy(seat):
    """The pods' startup probe."""
    with contextlib.suppress(OSError), contextlib.closing(
        http.client.HTTPConnection("127.0.0.1", 7480 + seat)
    ) as probe:
        probe.request("GET", "/healthz")
        return probe.getresponse().status == 200
    return False


class Values(unittest.TestCase):
    def test_without_certificates_it_fails_and_names_both_remedies(self):
        for value in (
            "replicas=5",
            "service.type=LoadBalancer",
            "tls.mode=allow",
            "tls.mode=null",
            "tls.mode=",
            "settings.tls=",
        ):
            with self.subTest(value):
                done = template(CHART, [value])
                self.assertEqual((done.returncode, done.stdout), (1, ""))
                self.assertRegex(done.stderr, "Set tls.secret .* set tls.mode=off")

    def test_the_servers_always_get_the_setting_tls(self):
        for values, mode in (
            ("tls.secret=s", "require"),
            ("tls.secret=s,tls.mode=null", "require"),
            ("tls.secret=s,tls.mode=allow", "allow"),
            ("tls.mode=off", "off"),
            ("tls.mode=false", "off"),  # as YAML reads `mode: off`
            ("settings.tls=off", "off"),
            ("settings.tls=false", "off"),
        ):
            with self.subTest(values):
                self.assertEqual(re.findall(r"(?m)^tls = (.*)", rendered(CHART, values)[0]), [mode])

    def test_the_pods_found_no_cell_unless_they_are_told_to(self):
        for value, founding in ("a=b", "never"), ("founding=", "never"), ("founding=empty", "empty"):
            with self.subTest(value):
                settings, _ = rendered(CHART, "tls.mode=off", value)
                self.assertEqual(re.findall(r"(?m)^founding = (.*)", settings), [founding])

    def test_the_value_of_the_pause_never_makes_a_ready_pod_unavailable(self):
        for value, pauses in ("minReadySeconds=65", ["65"]), ("minReadySeconds=0", []), ("replicas=1", []):
            with self.subTest(value):
                text = template(CHART, ["tls.mode=off", value]).stdout
                self.assertEqual(re.findall(r"(?m)^ *minReadySeconds: (.*)", text), ["0"])
                self.assertEqual(re.findall(r'sleep, "(\d+)"', text), pauses)

    def test_an_image_that_cannot_pause_is_refused(self):
        self.assertIn("Set a newer tag", template(CHART, ["tls.mode=off,image.tag=0.12.0"]).stderr)
        for tag in "0.13.0", "0.120.1", "10.2.0", "latest":
            self.assertEqual(template(CHART, [f"tls.mode=off,image.tag={tag}"]).returncode, 0)


class Pods(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coord-chart-")))
        self.pods = {}
        self.ctl("cert", "new", self.top / "certs", "--members", "1")
        self.ctl("cert", "user", self.top / "certs", "shop")
        self.operator, self.shop = (["--tls-dir", self.top / "certs" / name] for name in ("member-1", "shop"))

    def client(self, *words):
        endpoints = ",".join(f"127.0.0.1:{7400 + seat}" for seat in SEATS)
        return [cell.COORDCTL, "--endpoints", endpoints, "--deadline", "90s", *map(str, words)]

    def ctl(self, *words):
        return must(self.client(*words))

    def apply(self, chart, *values):
        """Like the kubelet, it changes the settings of all running pods at once."""
        text, container = rendered(
            chart, "replicas=3,founding=never,settings.reserve_mib=0,settings.wal_mib=1", *values
        )
        self.command = container["command"]
        text = re.sub(r"(\d)=coord-\d\.[\w.-]+:7400", r"\1=127.0.0.1:740\1", text)
        text = text.replace("/etc/coord-tls", str(self.operator[1]))
        for seat in SEATS:
            (folder := self.top / str(seat)).mkdir(exist_ok=True)
            (folder / "new").write_text(text.replace(":7400", f":740{seat}").replace(":7480", f":748{seat}"))
            (folder / "new").replace(folder / "coordd.conf")

    def words(self, programs, seat):
        program, *words = (re.sub("^/(var/lib|etc)/coord", str(self.top / str(seat)), word) for word in self.command)
        return [f"{programs}/{program}", *words, "--seat", str(seat)]  # a pod knows it from its host name

    def start(self, programs, seat):
        if old := self.pods.get(seat):
            old.process.terminate()
            self.assertEqual(old.wait(30), 0)
        pod = self.pods[seat] = self.enterContext(cell.Running(self.words(programs, seat)))
        cell.until(lambda: is_healthy(seat) or pod.process.poll() is not None, 30, "it starts")
        self.assertIsNone(pod.process.poll(), pod.complained())

    def install(self, chart, programs, operator, *values):
        self.apply(chart, *values)
        for seat in SEATS:
            self.start(programs, seat)
        self.ctl(*operator, "found", "--no-wait")
        self.ctl(*operator, "ready")

    def install_the_old_chart(self, operator, *values):
        OLD.build()
        self.install(f"{OLD.tree}/tools/container/chart", OLD.bin, operator, *values)

    def upgrade_under_a_lock(self, operator, user, *values):
        holder = self.enterContext(cell.Running(self.client(*user, "lock", "--ttl", "60s", "/shop/job")))
        sequencer = holder.line(seconds=90)
        self.apply(CHART, *values)
        self.start(OLD.bin, 1)  # a container that restarts before its turn has the old image and the new settings
        for seat in reversed(SEATS):
            self.ctl(*operator, "ready")
            self.start(cell.BIN, seat)
        self.ctl(*operator, "ready")
        self.ctl(*user, "check", sequencer)
        self.ctl(*user, "put", "/shop/stock", "9")
        self.assertIsNone(holder.process.poll(), holder.complained())

    def test_an_open_cell_keeps_its_lock_through_the_upgrade(self):
        self.install_the_old_chart([], "tls.mode=off")
        self.upgrade_under_a_lock([], [], "tls.mode=off")

    def test_a_secured_cell_keeps_its_lock_and_its_rights_with_the_same_values(self):
        self.install_the_old_chart(self.operator, "tls.secret=coord-tls")
        self.ctl(*self.operator, "acl", "set", "/shop", "shop=write")
        self.upgrade_under_a_lock(self.operator, self.shop, "tls.secret=coord-tls")

    def test_a_new_cell_admits_a_client_only_where_the_servers_certificate_lets_it_in(self):
        self.install(CHART, cell.BIN, self.operator, "tls.secret=coord-tls")
        self.assertRaisesRegex(AssertionError, "permission denied", self.ctl, *self.shop, "put", "/shop", "open")
        self.ctl(*self.operator, "acl", "set", "/shop", "shop=write")
        self.ctl(*self.shop, "put", "/shop", "open")
        self.assertRaisesRegex(AssertionError, "permission denied", self.ctl, *self.shop, "put", "/other", "open")
        self.ctl(*self.operator, "backup", self.top / "cell.backup")


if __name__ == "__main__":
    if not shutil.which("micromamba"):
        cell.main(skip="needs micromamba")
    if unshared.MARK not in os.environ and os.environ.get("COORD_TEST_TIER") != "first":
        registries.helm()  # the namespace has no network
    unshared.main()
