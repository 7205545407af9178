"""Kubernetes' real control plane at one address of this network namespace, without a scheduler."""

import contextlib
import json
import os
import pathlib
import ssl
import urllib.error
import urllib.request

from support import cell, secure
from support.containers import must

CONTROLLERS = "statefulset,disruption,serviceaccount,pvc-protection,garbagecollector"
SERVICES = "10.96.0.0/24"
TOKEN = "test"


class Cluster(contextlib.ExitStack):
    def __init__(self, folder, address="127.0.0.1", controllers=CONTROLLERS):
        super().__init__()
        self.folder, self.address, self.controllers = pathlib.Path(folder), address, controllers
        self.server = f"https://{address}:6443"

    def start(self, *command):
        log = self.enter_context(open(self.folder / f"{command[0]}.log", "w"))
        self.callback(self.enter_context(cell.spawn(list(map(str, command)), stdout=log, stderr=log)).kill)

    def __enter__(self):
        key, cert, tokens, config = (self.folder / name for name in ("key", "cert", "tokens", "config"))
        secure.openssl("req", "-x509", *secure.NEW_KEY, "-subj", "/CN=api", "-addext", f"subjectAltName=IP:{self.address}",
                       "-keyout", key, "-out", cert)
        tokens.write_text(f"{TOKEN},admin,1,system:masters\n")
        config.touch(0o600)
        config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "own",
            "clusters": [{"name": "own", "cluster": {"server": self.server, "certificate-authority": cert.name}}],
            "users": [{"name": "own", "user": {"token": TOKEN}}],
            "contexts": [{"name": "own", "context": {"cluster": "own", "user": "own"}}]}))
        os.environ.update(KUBECONFIG=str(config), HOME=str(self.folder), NO_PROXY="*", no_proxy="*")
        self.tls = ssl.create_default_context(cafile=cert)
        self.start("etcd", "--data-dir", self.folder / "etcd")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--bind-address={self.address}",
                   "--kubelet-preferred-address-types=InternalIP",
                   "--advertise-address=10.0.0.1", f"--service-cluster-ip-range={SERVICES}", f"--token-auth-file={tokens}",
                   f"--tls-cert-file={cert}", f"--tls-private-key-file={key}", f"--service-account-key-file={cert}",
                   f"--service-account-signing-key-file={key}", f"--service-account-issuer={self.server}")
        cell.until(lambda: self.ask("PATCH", "", {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}),
                   60, "the API server answers")
        self.start("kube-controller-manager", f"--kubeconfig={config}", "--secure-port=0", "--leader-elect=false",
                   f"--controllers={self.controllers}")
        must(["kubectl", "wait", "--for=create", "serviceaccount/default", "--timeout=100s"])
        return self

    def ask(self, method, path, body=None):
        """About the default namespace. None if it fails."""
        request = urllib.request.Request(
            f"{self.server}/api/v1/namespaces/default{path}", body and json.dumps(body).encode(), method=method, headers={
                "Authorization": f"Bearer {TOKEN}",
                "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"})
        with contextlib.suppress(urllib.error.URLError, ConnectionError), urllib.request.urlopen(request, context=self.tls) as answer:
            return json.load(answer)
        return None

    def all(self, kind):
        """By name, without Helm's own records."""
        return {item["metadata"]["name"]: item for item in self.ask("GET", f"/{kind}?labelSelector=owner!=helm")["items"]}
