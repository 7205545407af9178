"""Stands in for the kubelet. A pod is a set of namespaces on an image's files."""

import base64
import contextlib
import itertools
import os
import pathlib
import shlex
import signal
import tempfile
import threading
import time
import urllib.request

from support import cell
from pod_network import PodNetwork

TURN_S = 0.4


def project(folder, files, mode, group):
    """Swaps all files at once, through the link ..data."""
    if all((folder / name).exists() and (folder / name).read_bytes() == data for name, data in files.items()):
        return
    new = pathlib.Path(tempfile.mkdtemp(prefix="..", dir=folder))
    new.chmod(0o755)
    for name, data in files.items():
        (new / name).write_bytes(data)
        (new / name).chmod(mode)
        os.chown(new / name, 0, group)
    (folder / "..new").symlink_to(new.name)
    (folder / "..new").rename(folder / "..data")
    for name in files:
        if not (folder / name).is_symlink():
            (folder / name).symlink_to(f"..data/{name}")


class Pod:
    def __init__(self, node, manifest, volumes):
        self.node, self.volumes, self.spec = node, volumes, manifest["spec"]
        self.name, self.uid = manifest["metadata"]["name"], manifest["metadata"]["uid"]
        self.container = self.spec["containers"][0]
        self.number = node.wanted_numbers.pop(self.name, None) or next(node.numbers)
        self.address, self.began = f"10.0.0.{self.number}", time.monotonic()
        self.ready, self.has_started, self.was_running, self.failures = None, False, False, 0
        self.passed_at = None  # its last readiness probe that succeeded
        self.log = node.folder / f"{self.name}.log"
        root, wire = node.images[self.container["image"]], f"pod{self.uid[:8]}"
        outside = f"/proc/{os.getpid()}/ns/net"
        mounts = [(volumes[m["name"]], f"{root}{m['mountPath']}", "ro" if m.get("readOnly") else "rw")
                  for m in self.container["volumeMounts"]]
        for path in *(target for _, target, _ in mounts), f"{root}/proc", f"{root}/dev":
            os.makedirs(path, exist_ok=True)
        pathlib.Path(root, "etc/resolv.conf").write_text(pathlib.Path("/etc/resolv.conf").read_text())
        rights = self.spec["securityContext"]
        self.environment = ["env", "-i", "PATH=/usr/sbin:/usr/bin", *(f"{e['name']}={e['value']}" for e in self.container["env"])]
        self.user = rights["runAsUser"], rights["runAsGroup"]
        chroot = [*self.environment, "chroot", "--userspec=%d:%d" % self.user, f"--groups={rights['fsGroup']}", root]
        steps = [["hostname", self.name], ["ip", "link", "set", "lo", "up"],
                 ["ip", "link", "add", "eth0", "address", f"02:00:00:00:00:{self.number:02x}", "up", "type", "veth",
                  "peer", "name", wire, "netns", outside],
                 ["ip", "address", "add", f"{self.address}/24", "dev", "eth0"],
                 ["nsenter", f"--net={outside}", "ip", "link", "set", wire, "master", "pods", "up"],
                 *([["nsenter", f"--net={outside}", "tc", "qdisc", "add", "dev", wire, "root", "tbf", "rate",
                     node.rates.pop(self.name), "burst", "32k", "latency", "50ms"]] if self.name in node.rates else []),
                 ["mount", "--bind", "-o", "ro" if self.container["securityContext"]["readOnlyRootFilesystem"] else "rw", root, root],
                 ["mount", "-t", "proc", "proc", f"{root}/proc"], ["mount", "-t", "tmpfs", "dev", f"{root}/dev"],
                 ["cp", "-a", "/dev/null", "/dev/urandom", f"{root}/dev"],
                 *(["mount", "--bind", "-o", mode, source, target] for source, target, mode in mounts),
                 *([*chroot, *first["command"]] for first in self.spec.get("initContainers", ())),
                 ["exec", *chroot, *node.command_of(self)]]
        with open(self.log, "a") as log:
            self.process = cell.spawn(["unshare", "--net", "--mount", "--uts", "--pid", "--kill-child", "sh", "-ec",
                                       "\n".join(shlex.join(map(str, step)) for step in steps)], stdout=log, stderr=log)

    def inside(self):
        """The start of a command, as for `kubectl exec`."""
        return [*self.environment, "nsenter", f"--target={cell.processes.children(self.process.pid)[0]}", "--net", "--mount",
                "--uts", "--pid", "--root", f"--setuid={self.user[0]}", f"--setgid={self.user[1]}"]

    def passes(self, kind):
        probe = self.container[kind + "Probe"]
        port = next(p["containerPort"] for p in self.container["ports"] if p["name"] == probe["httpGet"]["port"])
        with contextlib.suppress(OSError), urllib.request.urlopen(
                f"http://{self.address}:{port}{probe['httpGet']['path']}", timeout=probe["timeoutSeconds"]):
            return True
        return False

    def probe(self):
        """No play expects a restart."""
        assert self.process.poll() is None, f"{self.name} ended with {self.process.returncode}"
        self.has_started = self.has_started or self.passes("startup")
        self.failures = self.failures + 1 if self.has_started and not self.passes("liveness") else 0
        assert self.failures * TURN_S < self.container["livenessProbe"]["periodSeconds"], f"{self.name} is not live"
        if self.has_started and self.passes("readiness"):
            self.passed_at = time.monotonic()
        rule = self.container["readinessProbe"]
        ready = self.passed_at is not None and time.monotonic() < self.passed_at + rule["periodSeconds"] * rule["failureThreshold"]
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        if (ready, self.has_started) != (self.ready, self.was_running) and self.node.cluster.ask("PATCH", f"/pods/{self.name}/status", {
                "metadata": {"uid": self.uid},
                "status": {"phase": "Running" if self.has_started else "Pending", "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}]}}):
            self.ready, self.was_running = ready, self.has_started

    def stop(self, how=signal.SIGTERM):
        for pid in cell.processes.children(self.process.pid) if self.process.poll() is None else ():
            os.kill(pid, how if self.has_started else signal.SIGKILL)  # an init container ignores TERM
        self.process.wait(self.spec["terminationGracePeriodSeconds"])


class Node(contextlib.ExitStack):
    """Plays hold `lock` to keep it from acting."""

    def __init__(self, cluster, folder, images, cache_s=0):
        super().__init__()
        self.cache_s = cache_s
        self.cluster, self.folder, self.images = cluster, pathlib.Path(folder), images
        self.pods, self.numbers, self.lock = {}, itertools.count(2), threading.Lock()
        self.wanted_numbers, self.rates = {}, {}  # by the name of a pod, for its next start
        self.names, self.names_late_s = {}, 0
        self.command_of = lambda pod: pod.container["command"]
        self.failure = None

    def __enter__(self):
        self.network = self.enter_context(PodNetwork(self.folder, self.cache_s))
        over = threading.Event()

        def run():
            try:
                while not over.wait(TURN_S):
                    with self.lock:
                        self.turn()
            except Exception as error:
                self.failure = error
            over.wait()
            for pod in self.pods.values():
                pod.stop(signal.SIGKILL)
        (thread := threading.Thread(target=run)).start()
        self.callback(thread.join)
        self.callback(over.set)
        return self

    def volume(self, wanted, objects, group):
        """Its folder; None while its claim is missing."""
        if claim := wanted.get("persistentVolumeClaim"):
            found = objects["persistentvolumeclaims"].get(claim["claimName"])
            if not found or "deletionTimestamp" in found["metadata"]:
                return None
            folder = self.folder / found["metadata"]["uid"]
            (folder / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
            os.chown(folder, 0, group)
            folder.chmod(0o2775)
            return folder
        (folder := self.folder / wanted["name"]).mkdir(exist_ok=True)
        if source := wanted.get("secret"):
            found, decode = objects["secrets"].get(source["secretName"]), base64.b64decode
        else:
            source = wanted["configMap"]
            found, decode = objects["configmaps"].get(source["name"]), str.encode
        if found:
            project(folder, {name: decode(text) for name, text in found["data"].items()}, source["defaultMode"], group)
        return found and folder

    def turn(self):
        objects = {kind: self.cluster.all(kind) for kind in ("pods", "persistentvolumeclaims", "configmaps", "secrets", "services")}
        for name, pod in list(self.pods.items()):
            if name not in objects["pods"] or objects["pods"][name]["metadata"]["uid"] != pod.uid:
                self.pods.pop(name).stop()
        for name, manifest in objects["pods"].items():
            spec = manifest["spec"]
            volumes = {v["name"]: self.volume(v, objects, spec["securityContext"]["fsGroup"]) for v in spec["volumes"]}
            if name in self.pods:
                self.pods[name].probe()
            elif all(volumes.values()) and spec["containers"][0]["image"] in self.images:
                self.pods[name] = Pod(self, manifest, volumes)
        self.publish(objects["services"])

    def publish(self, services):
        """A name keeps its old address until the new one is due."""
        for pod in self.pods.values():
            service = services.get(pod.spec["subdomain"], {"spec": {}})["spec"]
            if (pod.ready or service.get("publishNotReadyAddresses")) and time.monotonic() > pod.began + self.names_late_s:
                self.names[f"{pod.spec['hostname']}.{pod.spec['subdomain']}"] = pod.address
        virtual = {name: s["spec"]["clusterIP"] for name, s in services.items() if "selector" in s["spec"] and s["spec"]["clusterIP"] != "None"}
        self.network.route([pod.address for pod in self.pods.values() if pod.ready])
        self.network.publish(self.names | virtual)
