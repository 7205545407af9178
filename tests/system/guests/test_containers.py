"""The image runs under Docker, and the chart under a real kubelet. `run` starts this in namespaces of its own.

The guest is the only node. The control plane and CoreDNS run outside it, where they need no emulation."""

import contextlib
import json
import os
import pathlib
import shutil
import sys
import tempfile
import unittest

import guest
from support import cell, manual
from support.containers import must

sys.path.append(f"{cell.ROOT}/tests/system/kubernetes")
from cluster import CONTROLLERS, SERVICES, Cluster

PODS = "10.1.0.0/24"
PAUSE = "registry.example/pause:1"
WAIT_S = 300
FILES = {
    "etc/hosts": "127.0.0.1 localhost\n",
    "etc/resolv.conf": "",
    "etc/machine-id": 32 * "1",
    "etc/docker/daemon.json": json.dumps({"features": {"containerd-snapshotter": True}}),
    "etc/containerd/config.toml": f"""version = 2
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "{PAUSE}"
        cni.bin_dir = "/usr/lib/cni"\n""",
    "etc/cni/net.d/pods.conflist": json.dumps(
        {
            "cniVersion": "1.0.0",
            "name": "pods",
            "plugins": [{"type": "bridge", "isDefaultGateway": True, "ipam": {"type": "host-local", "subnet": PODS}}],
        }
    ),
    "srv/kubelet.json": json.dumps(
        {
            "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "kind": "KubeletConfiguration",
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"},
            "clusterDNS": [guest.HOST],
            "clusterDomain": "cluster.local",
            "runtimeRequestTimeout": "15m",
            "localStorageCapacityIsolation": False,
        }
    ),
}
VOLUME = """
apiVersion: v1
kind: PersistentVolume
metadata: {name: data}
spec:
  capacity: {storage: 4Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /srv/volume}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
"""
SYSTEM = """
mkdir -p /dev/pts /dev/shm /srv/volume; ln -s /proc/self/fd /dev/fd
mount -t devpts pts /dev/pts; mount -t tmpfs run /run; mount -t cgroup2 cgroup /sys/fs/cgroup; mount --make-rshared /
modprobe -a overlay br_netfilter nf_conntrack; sysctl -w net.ipv4.ip_forward=1; hostname node
"""


def commands(heading):
    return manual.blocks("operate/kubernetes.md", heading)[0].text.splitlines()


def sh(line, **options):
    return must(["sh", "-ec", line], WAIT_S, **options).strip()


class Containers(unittest.TestCase):
    image: str

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-guest-")))
        cls.enterClassContext(contextlib.chdir(cls.folder))
        os.symlink(f"{cell.ROOT}/tools", "tools")
        guest.make_network()
        guest.make_initramfs(cls.folder)
        sh(f"cp -a {guest.FETCHED}/root .; cp -a {guest.KERNEL}/lib/modules root/usr/lib")
        for name, text in FILES.items():
            pathlib.Path("root", name).parent.mkdir(parents=True, exist_ok=True)
            pathlib.Path("root", name).write_text(text)
        for program in "kubelet", "kube-proxy":
            shutil.copy(shutil.which(program), "root/usr/bin")
        cls.build_images()

    @classmethod
    def build_images(cls):
        (build,) = commands("Containers and Kubernetes")
        cls.image = build.split()[1]
        sh(f"{build} --engine buildah --build {cell.BIN}/.. --archive root/srv/coord.tar")
        buildah = "buildah --storage-driver=vfs --root=$PWD/images --runroot=$PWD/images.run"
        sh(
            f"""pause=$({buildah} from scratch); {buildah} copy $pause root/usr/bin/busybox /sleep
            {buildah} config --user 65535 --entrypoint '["/sleep", "1d"]' $pause
            {buildah} commit $pause oci-archive:root/srv/pause.tar:{PAUSE}"""
        )

    def boot(self):
        sh("rm -f disk; mkfs.ext4 -q -d root disk 8G")
        self.guest = guest.Guest(self.folder, "file=disk,cache=unsafe", 3072, is_system=True)
        self.addCleanup(self.guest.cut_power)
        self.guest.boot()
        self.addCleanup(lambda: print(self.guest.attempt("tail -n 15 /srv/*.log /var/log/containers/*")[1]))
        self.guest.run(SYSTEM)
        self.start("containerd", "/run/containerd/containerd.sock")

    def start(self, command, socket="/"):
        """Short sleeps and garbage collection are slow under emulation, so the daemon gets fewer of both."""
        self.guest.run(
            f"""echo 5000000 >/proc/self/timerslack_ns; ulimit -n 1048576
            GOGC=400 /usr/bin/setsid -f {command} >/srv/{command.split()[0]}.log 2>&1
            until [ -e {socket} ]; do sleep 1; done"""
        )

    def test_the_image_keeps_its_data_through_a_restart_under_docker(self):
        self.boot()
        self.start("dockerd", "/run/docker.sock")
        self.guest.run(
            f"""docker load -i /srv/coord.tar
            docker run -d --name coord -p 7400:7400 --read-only --cap-drop ALL -v data:/var/lib/coord {self.image} \
                coordd dev --all-addresses --members 1 --dir cell"""
        )
        coordctl = f"coordctl --endpoints {guest.ADDRESS}:7400 --deadline 5m"
        sh(f"{coordctl} put /hello world")
        self.guest.run("docker stop -t 100 coord")
        self.assertEqual(self.guest.run("docker wait coord"), "0")
        self.guest.run("docker start coord")
        self.assertEqual(sh(f"{coordctl} lock /job -- {coordctl} get /hello"), "world")

    def make_cluster(self):
        more = ",endpointslice,persistentvolume-binder,nodelifecycle"
        cluster = self.enterContext(Cluster(self.folder, guest.HOST, CONTROLLERS + more))
        cluster.start("kube-scheduler", "--kubeconfig=config", "--secure-port=0", "--leader-elect=false")
        pathlib.Path("Corefile").write_text(". {\n kubernetes cluster.local {\n kubeconfig config\n}\n cache 30\n}\n")
        cluster.start("coredns")
        sh(f"cp config cert root/srv; for net in {PODS} {SERVICES}; do ip route add $net via {guest.ADDRESS}; done")
        self.boot()
        self.guest.run("for image in /srv/*.tar; do ctr -n k8s.io images import $image; done")
        access = "--kubeconfig /srv/config"
        self.start(f"kubelet {access} --config /srv/kubelet.json --node-ip {guest.ADDRESS} --housekeeping-interval 60s")
        self.start(f"kube-proxy {access} --cluster-cidr {PODS}")
        sh("kubectl apply -f -", input=VOLUME)
        self.addCleanup(lambda: print(sh("kubectl get events")))

    def test_a_pod_with_tls_keeps_its_data_through_a_rollout_under_a_kubelet(self):
        self.make_cluster()
        *certificates, install, wait, found, put = commands("Install")
        for line in (
            *certificates,
            f"{install} --set replicas=1,spread=ScheduleAnyway,settings.lease_ms=2000",
            "kubectl wait pod/coord-0 --for=create",
            wait,
            found,
            put,
            *commands("Admit a client"),
            "kubectl rollout status statefulset/coord",
        ):
            sh(line)
        address = "kubectl get pod/coord-0 -o jsonpath={.status.podIP}"
        before = sh(address)
        sh("kubectl rollout restart statefulset/coord; kubectl rollout status statefulset/coord")
        self.assertNotEqual(sh(address), before)
        coordctl = "coordctl --endpoints " + sh("kubectl get service/coord -o jsonpath={.spec.clusterIP}:7400")
        self.assertEqual(sh(f"{coordctl} --tls-dir certs/member-1 --deadline 5m get /hello"), "world")
        sh(f"{coordctl} --tls-dir certs/shop --deadline 5m put /shop open")
        self.assertRaisesRegex(AssertionError, "wants TLS", sh, f"{coordctl} get /hello")


if __name__ == "__main__":
    cell.main()
