"""Plays the page on Kubernetes. `run` starts this in namespaces of its own."""

import contextlib
import json
import os
import pathlib
import re
import shlex
import signal
import tempfile
import time
import unittest

import yaml

from support import cell, manual, release
from support.containers import must
import node
import pod_network
from cluster import Cluster

CHART = os.path.join(cell.ROOT, "tools/container/chart")
OLD_CHART = os.path.join(release.LAST.tree, "tools/container/chart")
IMAGE = "registry.example/coord"
OPEN = "--set tls.mode=off"
WAIT_S = 40
DNS_CACHE_S = 30


class Plays(unittest.TestCase):
    PAGE = "operate/kubernetes.md"

    @classmethod
    def documented(cls, heading):
        page = pathlib.Path(cell.ROOT, "docs", cls.PAGE).read_text()
        return re.search(rf"# {heading}\n.*?```sh\n(.*?)```", page, re.S)[1].replace("\\\n", "").splitlines()

    @classmethod
    def setUpClass(cls):
        top = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-kubernetes-")))
        pod_network.make_bridge(top)
        (top / "storage.conf").write_text(f'[storage]\ndriver = "vfs"\nrunroot = "{top}/run"\ngraphroot = "{top}/images"\n')
        os.environ.update(CONTAINERS_STORAGE_CONF=str(top / "storage.conf"), COORD_ENDPOINTS="coord:7400")
        cls.builder, tag = cls.documented("Containers and Kubernetes")[0].split()
        cls.images = dict.fromkeys((tag, f"{IMAGE}:NEW"), cls.build_image(tag, cell.BIN))
        cls.cluster = cls.enterClassContext(Cluster(top))

    @classmethod
    def build_image(cls, name, programs):
        """Returns the folder with its files."""
        must([cls.builder, name, "--engine", "buildah", "--build", os.path.dirname(programs)])
        return must(["buildah", "mount", must(["buildah", "from", "--pull-never", name]).strip()]).strip()

    def add_image(self, old):
        old.build()
        name = f"{IMAGE}:{old.version}.0"
        self.images[name] = self.build_image(name, old.bin)

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.chdir(self.folder))
        os.symlink(os.path.join(cell.ROOT, "tools"), "tools")
        os.environ.pop("COORD_TLS", None)
        self.addCleanup(self.sh, "helm uninstall --ignore-not-found coord; kubectl delete pods,pvc,secrets --all")
        self.cache_s = DNS_CACHE_S if "cached_dns" in self.id() else 0
        self.node = self.enterContext(node.Node(self.cluster, self.folder, self.images, self.cache_s))
        self.holder, self.names = None, {}

    def tearDown(self):
        for log in sorted(self.folder.glob("*.log")):
            print(f"--- {log.name}", *log.read_text().splitlines()[-12:], sep="\n")
        self.assertIsNone(self.node.failure)

    def sh(self, line):
        if found := re.match(r"kubectl exec (?:-i )?(\S+) --", line):
            self.until(lambda: found[1] in self.node.pods and self.node.pods[found[1]].has_started, "the pod runs")
            line = shlex.join(self.node.pods[found[1]].inside()) + line[found.end():]
        if found := re.match(r"kubectl wait pod/(\S+)", line):  # a person is slower than the controller
            self.until(lambda: found[1] in self.cluster.all("pods"), "the pod exists")
        if line.startswith(("helm install", "helm upgrade")) and not self.cache_s:
            line += " --set minReadySeconds=0"  # nothing is cached, so the pause would only cost time
        return must(["sh", "-ec", line], WAIT_S + 10 * self.cache_s)

    def follow(self, heading, values=""):
        for line in self.documented(heading):
            for shown, real in self.names.items():
                line = line.replace(shown, real)
            self.sh(f"{line} {values}" if line.startswith(("helm install", "helm upgrade")) else line)
        if heading == "Install":
            os.environ["COORD_TLS"] = f"{self.folder}/certs/member-1"

    def upgrade(self, values):
        self.sh(f"helm upgrade coord {CHART} --reset-then-reuse-values --set {values}")

    def until(self, condition, what):
        cell.until(lambda: self.node.failure or condition(), WAIT_S, what)
        self.assertIsNone(self.node.failure)

    def settle(self, count=5):
        """Waits until all pods are ready. Returns the voters, and checks the lock."""
        def is_ready():
            with self.node.lock:
                wanted = {pod["metadata"]["uid"] for pod in self.cluster.all("pods").values()}
                return len(wanted) == count and wanted == {pod.uid for pod in self.node.pods.values() if pod.ready}
        self.until(is_ready, "all pods are ready")
        if self.holder:
            self.sh(f"coordctl check {self.holder.line()}")
            self.assertIsNone(self.holder.process.poll(), self.holder.complained())
        voters = [m["id"] for m in json.loads(self.sh("coordctl member ls -o json"))["members"] if m["role"] == "voter"]
        self.assertEqual(len(voters), count)
        return set(voters)

    def hold(self, ttl="12s", options=()):
        """Returns the fencing token."""
        self.holder = self.enterContext(cell.Running([cell.COORDCTL, "--deadline", "90s", *options, "lock", "--ttl", ttl, "/shop/job"]))
        return int(self.holder.line(seconds=WAIT_S).split(":")[3])

    def lose_all(self):
        with self.node.lock:
            for pod in self.node.pods.values():
                pod.stop(signal.SIGKILL)
                pod.log.unlink()
            self.sh("kubectl delete pvc,pods -l app.kubernetes.io/instance=coord")
        old, self.holder = self.holder, None
        return old

    def test_the_api_server_accepts_the_manifests(self):
        plain = pathlib.Path(CHART, "../coord.yaml")
        self.assertEqual(self.sh(f"helm template coord {CHART} -n coord --set tls.secret=coord-tls").split(), plain.read_text().split())
        apply = "kubectl apply --dry-run=server --validate=strict --warnings-as-errors -f"
        self.sh(f"helm lint --strict {CHART} {OPEN}; kubectl create namespace coord; {apply} {plain}")
        self.sh(f"helm template no {CHART} --set tls.enabled=true,tls.secret=1,backup.claim=b,storage.className=c,nodeSelector.a=b,"
                f"priorityClassName=p,podAnnotations.a=b,tolerations[0].operator=Exists,podLabels.a=b,commonLabels.c=d,"
                f"service.type=NodePort,service.nodePort=30074,networkPolicy.enabled=true --set-json 'affinity={{\"nodeAffinity\":{{}}}}' | {apply} -")
        self.assertEqual(self.sh(f"{apply} {plain} -o json").count('"publishNotReadyAddresses": true'), 1)
        self.assertNotIn("65532", self.sh(f"helm template {CHART} {OPEN} --set podSecurityContext.runAsNonRoot=true"))
        for option in "--set", "--set-json", "--set-string":
            self.assertIn('"coord:20261228"', self.sh(f"helm template {CHART} {OPEN} {option} image.tag=20261228"))
        self.assertIn("checkpoint_bytes = 33554432\n", self.sh(f"helm template {CHART} {OPEN} --set-json settings.checkpoint_bytes=33554432"))
        for wrong in "replicas=4", "founding=always", "founding=backup", "cell=7", "settings.seat=1", "tls.mode=always", "minReadySeconds=35s":
            self.assertIn(wrong.split("=")[0].split(".")[-1], cell.run(["helm", "template", CHART, *OPEN.split(), "--set", wrong]).stderr)

    def test_only_a_number_changes_the_pause_between_pods(self):
        for given, seconds in ("null", 35), ('""', 35), ("0", 0), ("65", 65), ('"65"', 65):
            text = self.sh(f"helm template {CHART} {OPEN} --set-json 'minReadySeconds={given}'")
            self.assertEqual(re.findall(r'sleep, "(\d+)"', text), [str(seconds)] if seconds else [])

    def test_the_manuals_pods_pass_the_level_restricted(self):
        self.sh("kubectl label namespace default pod-security.kubernetes.io/warn=restricted")
        pods = [block.text for page in pathlib.Path(cell.ROOT, "docs").rglob("*.md") for block in manual.blocks(page)
                if block.language == "yaml" and "containers:" in block.text]
        self.assertGreaterEqual(len(pods), 2)
        for text in pods:
            must("kubectl apply --dry-run=server --validate=strict --warnings-as-errors -f -".split(), input=text)

    def start_jobs(self, replicas, values=""):
        self.names = {"=5": f"={replicas}"}
        self.follow("Install", f"--set replicas={replicas}{values}")
        self.settle(replicas)
        self.node.names_late_s = 2  # the others look a stopped pod up before it has its new address
        jobs = [self.enterContext(cell.Running([cell.COORDCTL, "lock", f"/job{n}", "--", "sh", "-c", "echo runs; exec sleep 1d"]))
                for n in range(10)]
        for job in jobs:
            job.line()
        self.follow("Drains")
        return lambda: [job.complained() for job in jobs if job.process.poll() is not None]

    def roll_out(self, number):
        before, began = {pod.uid for pod in self.node.pods.values()}, time.monotonic()
        self.upgrade(f"podAnnotations.rollout=n{number} --wait --timeout 15m")
        print(f"rollout {number} of {len(before)} pods: Helm took {time.monotonic() - began:.0f} s", flush=True)
        self.follow("Drains")
        self.assertFalse(before & {pod.uid for pod in self.node.pods.values()})

    def rollouts(self, replicas, count):
        ended = self.start_jobs(replicas)
        for number in range(cell.sized(1, count)):
            self.roll_out(number)
            self.assertEqual(ended(), [])

    def test_rollouts_of_three_pods_under_cached_dns_end_no_job(self):
        self.rollouts(3, 7)

    def test_rollouts_of_five_pods_under_cached_dns_end_no_job(self):
        self.rollouts(5, 3)

    def test_rollouts_without_the_pause_under_cached_dns_end_jobs(self):
        ended = self.start_jobs(3, ",minReadySeconds=0")
        for number in range(6):  # the outcome of each depends on which pod leads
            self.roll_out(number)
            if ended():
                return
        self.fail("the cache does no harm, so the other rollouts prove nothing")

    def test_evictions_under_cached_dns_end_no_job(self):
        ended = self.start_jobs(3)
        for name, pod in sorted(self.node.pods.items(), reverse=True):
            eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
            cell.until(lambda: self.cluster.ask("POST", f"/pods/{name}/eviction", eviction), 10 * DNS_CACHE_S, "the budget allows it")
            self.until(lambda: self.node.pods.get(name, pod).uid != pod.uid, "the pod is replaced")
        self.follow("Drains")
        self.assertEqual(ended(), [])

    def test_a_lock_is_held_through_a_secured_cells_life(self):
        self.node.names_late_s = 3
        self.follow("Install", "--set replicas=3,settings.wait=2s")
        self.follow("Admit a client")
        self.hold(options=["--tls-dir", "certs/shop"])
        self.settle(3)
        self.assertRaisesRegex(AssertionError, "permission denied", self.sh, "coordctl --tls-dir certs/shop get /hello")
        self.follow("Grow")
        voters = self.settle()
        self.follow("Upgrade")
        self.assertEqual(self.settle(), voters)

        with self.node.lock:
            self.node.wanted_numbers = {f"coord-{a}": self.node.pods[f"coord-{b}"].number for a, b in ((0, 4), (4, 0))}
            self.sh("kubectl delete pod coord-0 coord-4")
        self.assertEqual(self.settle(), voters)

        self.sh("for i in $(seq 24); do head -c 250000 /dev/zero | coordctl put -p /bulk/$i -; done")
        self.node.rates["coord-1"] = "6mbit"
        self.follow("A lost volume")
        self.sh("kubectl wait pdb/coord --for=jsonpath={.status.disruptionsAllowed}=0")
        self.assertIsNone(self.cluster.ask("POST", "/pods/coord-2/eviction",
                                           {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "coord-2"}}))
        self.assertEqual(len(self.settle() - voters), 1)

        self.sh("coordctl cert renew certs member-1; kubectl create secret generic coord-tls --dry-run=client -o yaml "
                "--from-file ca.crt=certs/member-1/ca.pem,tls.crt=certs/member-1/cert.pem,tls.key=certs/member-1/key.pem "
                "| kubectl replace -f -")
        new = pathlib.Path("certs/member-1/cert.pem").read_text()
        for pod in list(self.node.pods.values()):
            self.until(lambda: new in cell.run(["openssl", "s_client", "-connect", f"{pod.address}:7400"], input="").stdout,
                       "the new certificate is served")
        self.sh("kubectl delete pod coord-2")
        self.settle()

    def test_a_cell_from_init_takes_up_seats(self):
        def command_of(pod):
            if not pod.container["image"].endswith(f"{release.LAST.version}.0"):
                return pod.container["command"]
            members = re.search("members = (.*)", (pod.volumes["settings"] / "coordd.conf").read_text())[1]
            must([release.LAST.coordd, "init", "--dir", data := pod.volumes["data"] / "data", "--id", int(pod.name[-1]) + 1,
                  "--cell", cell.CELL_ID, "--members", members, "--no-wait"])
            must(["chown", "-R", "%d:%d" % pod.user, data])
            return [*pod.container["command"][:4], "--tls", "off", "--listen", "0.0.0.0:7400", "--metrics-listen", "0.0.0.0:7480"]
        self.add_image(release.LAST)
        self.node.command_of = command_of
        self.sh(f"helm install coord {CHART} {OPEN} --set image.repository={IMAGE},image.tag={release.LAST.version}.0,cell={cell.CELL_ID} --wait")
        self.hold()
        self.follow("Upgrade")
        self.assertEqual(self.settle(), {1, 2, 3, 4, 5})
        self.follow("A lost volume")
        self.assertEqual(self.settle(), {1, 3, 4, 5, 6})

    def founding(self):
        return re.search(r"founding = (\w+)", self.cluster.all("configmaps")["coord"]["data"]["coordd.conf"])[1]

    def test_a_corrected_installation_waits_for_its_founding_and_so_does_a_rollback(self):
        self.sh(f"helm install coord {CHART} {OPEN} --set replicas=3,settings.wait=2s")
        self.until(lambda: len(self.cluster.all("pods")) == 3, "three pods wait for a missing image")
        self.upgrade(f"image.repository={IMAGE}")
        self.sh("kubectl exec coord-0 -- coordctl found --no-wait --deadline 30s")
        self.hold()
        for command in f"upgrade coord {CHART} --reuse-values", "rollback coord 2", f"upgrade coord {CHART} --reuse-values":
            self.sh(f"helm {command}")
            self.assertEqual(self.founding(), "never")
        self.settle(3)

    def test_an_upgrade_stops_no_pod_while_another_is_down(self):
        self.follow("Install", "--set replicas=3")
        self.settle(3)
        with self.node.lock:
            self.node.pods.pop("coord-0").stop()
            self.cluster.ask("PATCH", "/pods/coord-0/status", {"status": {"conditions": [{"type": "Ready", "status": "False"}]}})
            self.sh("kubectl wait statefulset/coord --for=jsonpath={.status.readyReplicas}=2")
            self.assertRaisesRegex(AssertionError, "only 2 of 3 pods", self.upgrade, "image.tag=NEW")
            self.upgrade("networkPolicy.enabled=true")  # restarts nothing
        self.sh("kubectl wait statefulset/coord --for=jsonpath={.status.readyReplicas}=3")
        self.upgrade("image.tag=missing")
        self.sh("kubectl wait statefulset/coord --for=jsonpath={.status.readyReplicas}=2")
        self.follow("Upgrade")
        self.settle(3)

    def test_an_open_cell_of_the_last_chart_keeps_its_names_and_volumes(self):
        self.add_image(release.LAST)
        self.sh(f"helm install coord {OLD_CHART} {OPEN} --set image.repository={IMAGE},replicas=3,settings.wait=2s")
        self.until(lambda: len(self.node.pods) == 3, "three pods run")
        self.sh("kubectl exec coord-0 -- coordctl found --no-wait --deadline 30s")
        self.hold()
        objects = "kubectl get statefulsets,services,configmaps,pvc,pdb -o jsonpath={..uid}"
        before = self.settle(3), self.sh(objects)
        self.follow("Upgrade")
        self.assertEqual((self.settle(3), self.sh(objects), self.founding()), (*before, "never"))

    def test_all_volumes_are_lost_under_each_founding(self):
        def returns(old, token):
            self.settle(3)
            self.assertGreater(new := self.hold("4s"), token)
            self.assertIsNotNone(old.process.poll(), "two holders")
            return new
        self.cluster.ask("POST", "/persistentvolumeclaims", {"metadata": {"name": "backups"}, "spec": {
            "accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}})
        self.follow("Install", "--set replicas=3,settings.wait=5s")
        token = self.hold("4s")
        self.sh("kubectl exec coord-0 -- coordctl backup - > cell.backup")

        old = self.lose_all()
        self.until(lambda: sum("coordd restore" in log.read_text() for log in self.folder.glob("*.log")) == 3, "all wait")
        self.assertFalse(any(pod.ready for pod in self.node.pods.values()))
        self.follow("All volumes are lost")
        token = returns(old, token)
        self.assertEqual(self.sh("coordctl get /hello").strip(), "world")

        self.upgrade("founding=empty")
        token = returns(self.lose_all(), token)
        self.assertNotIn("hello", self.sh("coordctl ls /; coordctl put /saved yes"))

        self.upgrade("founding=backup,backup.claim=backups,settings.backup_every=2s --wait")
        self.until(lambda: list(self.node.pods["coord-0"].volumes["backups"].glob("[!.]*.*")), "there is a backup")
        returns(self.lose_all(), token)
        self.assertEqual(self.sh("coordctl get /saved").strip(), "yes")


class Upgrades(unittest.TestCase):
    """What an upgrade makes of the objects. No pod runs."""

    @classmethod
    def setUpClass(cls):
        must(["ip", "link", "set", "lo", "up"])
        cls.top = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-upgrades-")))
        cls.cluster = cls.enterClassContext(Cluster(cls.top))
        cls.enterClassContext(contextlib.chdir(cls.top))
        for name, commit in ("4", release.V0_4.commit), ("5", release.V0_5.commit):
            cls.sh(f"mkdir {name}; git -C {cell.ROOT} archive {commit}:tools/container/chart | tar -x -C {name}")
        cls.sh(f"cp -r {CHART} new; sed -i 's/mode: require/mode: off/' new/values.yaml")  # these tests give no Secret
        cls.sh("for v in 4 5 new; do helm create shop; rm -r shop/templates; mkdir -p shop/charts;"
               "cp -r $v shop/charts/coord; mv shop with-$v; done")

    @staticmethod
    def sh(line):
        return must(["sh", "-ec", line], WAIT_S)

    def install(self, words):
        self.sh(f"helm uninstall --ignore-not-found shop; helm install shop {words}")

    def names(self):
        return self.sh("kubectl get statefulsets -o jsonpath={.items[*].metadata.name}").split()

    def rendered(self, words):
        return next(part for part in yaml.safe_load_all(self.sh(f"helm template shop {words}")) if part["kind"] == "StatefulSet")

    def pods(self):
        return {pod["metadata"]["uid"] for pod in self.cluster.all("pods").values()}

    def report(self, count, is_ready=True):
        """Reports the pods' readiness, as a kubelet would, until the controller has nothing left to do."""
        def is_settled():
            for name in self.cluster.all("pods"):
                self.cluster.ask("PATCH", f"/pods/{name}/status", {"status": {"phase": "Running", "conditions": [
                    {"type": "Ready", "status": str(is_ready), "lastTransitionTime": "2020-01-01T00:00:00Z"}]}})
            live = json.loads(self.sh("kubectl get statefulset shop -o json"))
            seen = [live["status"].get(key, 0) for key in ("observedGeneration", "updatedReplicas", "readyReplicas")]
            return seen == [live["metadata"]["generation"], count, count * is_ready]
        cell.until(is_settled, WAIT_S, "the pods have settled")

    def follow(self, heading, values=""):
        for line in Plays.documented(heading):
            line = re.sub(r" --(wait|timeout \S+)", "", line).replace("tools/container/chart", "new").replace("coord", "shop")
            self.sh(f"{line} {values}" if line.startswith("helm") else line)

    def test_an_upgrade_replaces_all_pods_at_once_only_if_none_is_ready(self):
        self.install("new --set tls.secret=expired")
        self.report(5)
        before, volumes = self.pods(), self.sh("kubectl get pvc -o jsonpath={..uid}")
        self.follow("Upgrade")
        cell.until(lambda: self.pods() - before, WAIT_S, "a pod is replaced")
        self.assertEqual(len(self.pods() & before), 4)
        self.report(5)
        self.report(5, is_ready=False)
        before = self.pods()
        self.follow("Upgrade", "--set tls.secret=renewed")
        cell.until(lambda: len(self.pods() - before) == 5, WAIT_S, "all pods are replaced")
        self.assertEqual(self.sh("kubectl get pods -o jsonpath={..secretName}").split(), ["renewed"] * 5)
        self.assertEqual(self.sh("kubectl get pvc -o jsonpath={..uid}"), volumes)

    def test_no_rollback_reaches_a_revision_from_before_a_growth(self):
        self.install("new --set replicas=3")
        self.report(3)
        self.follow("Grow")
        self.report(5)
        self.follow("Upgrade")
        self.report(5)
        self.assertRaisesRegex(AssertionError, "no 1 version", self.sh, "helm rollback shop 1")
        self.sh("helm rollback shop")
        self.report(5)

    def test_null_unsets_a_value_in_the_upgrade_of_the_guide(self):
        self.install("new --set founding=empty,settings.first_admin=admin,settings.wait=20s")
        self.sh("helm upgrade shop new --reuse-values")  # this makes the values the defaults of the stored chart
        for values in "--set founding=null,settings.first_admin=null", "":
            self.follow("Upgrade", values)
            settings = self.cluster.all("configmaps")["shop"]["data"]["coordd.conf"]
            self.assertEqual(re.findall("(?:founding|first_admin|wait) = .*", settings), ["founding = never", "wait = 20s"])

    def test_an_upgrade_keeps_the_installed_name(self):
        for old, new, values, name in (("4", "new", "fullnameOverride=x", "shop"), ("5", "new", "fullnameOverride=x", "x"),
                                       ("with-4", "with-new", "a=b", "shop"), ("with-5", "with-new", "a=b", "shop-coord"),
                                       ("with-4", "with-new", "coord.fullnameOverride=x", "shop"),
                                       ("with-new", "with-new", "a=b", "shop-coord")):
            with self.subTest(old=old, values=values):
                self.install(f"{old} --set {values}")
                self.sh(f"helm upgrade shop {new} --set {values}; helm upgrade shop {new} --reuse-values")
                self.assertEqual(self.names(), [name])

    def test_another_name_is_refused(self):
        self.install("new --set fullnameOverride=x")
        self.sh("kubectl delete statefulset x")  # as for a change of its volumes' size
        for words in "new", "new --set fullnameOverride=y", "new --set objectName=y", "with-new":
            self.assertRaisesRegex(AssertionError, "Set objectName=x ", self.sh, f"helm upgrade shop {words} --reset-values")
        self.sh("helm upgrade shop new --set fullnameOverride=y,objectName=x")
        self.assertEqual(self.names(), ["x"])

    def test_a_rendered_chart_asks_for_the_name_if_releases_differ_in_it(self):
        for words, prefix, name in ("new --set fullnameOverride=x", "", "x"), ("with-new", "coord.", "shop-coord"):
            self.assertRaisesRegex(AssertionError, f"objectName=shop .* objectName={name}", self.rendered, words)
            for chosen in "shop", name:
                self.assertEqual(self.rendered(f"{words} --set {prefix}objectName={chosen}")["metadata"]["name"], chosen)
        for words in "new", "with-new --set coord.fullnameOverride=shop":
            self.assertEqual(self.rendered(words)["metadata"]["name"], "shop")

    def test_only_an_installation_that_helm_sees_needs_three_nodes(self):
        def needed(statefulset):
            return statefulset["spec"]["template"]["spec"]["topologySpreadConstraints"][0]["minDomains"]
        self.install("new")
        self.assertEqual(needed(json.loads(self.sh("kubectl get statefulset shop -o json"))), 3)
        self.assertEqual([needed(self.rendered(words)) for words in ("new", "new --set minNodes=3")], [1, 3])

    def test_every_value_that_the_last_chart_could_unset_can_be_unset(self):
        def keys(values, prefix=""):
            for key, value in values.items():
                yield prefix + key
                yield from keys(value, f"{prefix}{key}.") if isinstance(value, dict) else ()

        def takes(chart, setting):
            secret = () if setting.startswith(("tls=", "tls.secret=")) else ("--set", "tls.secret=coord-tls")
            return cell.run(["helm", "template", chart, *secret, "--set-json", setting]).returncode == 0
        settings = [f"{key}=null" for key in keys(yaml.safe_load(pathlib.Path("new/values.yaml").read_text()))]
        release.LAST.fetch_sources()
        self.assertEqual([each for each in settings if not takes("new", each) and takes(OLD_CHART, each)], [])


if __name__ == "__main__":
    cell.main()
