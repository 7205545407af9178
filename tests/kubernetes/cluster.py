"""Kubernetes' real control plane on loopback, without a scheduler."""

import contextlib
import json
import os
import pathlib
import ssl
import urllib.error
import urllib.request

from support import cell, secure
from support.containers import must

SERVER = "https://127.0.0.1:6443"
TOKEN = "test"


class Cluster(contextlib.ExitStack):
    def __init__(self, folder):
        super().__init__()
        self.folder = pathlib.Path(folder)

    def start(self, *command):
        log = self.enter_context(open(self.folder / f"{command[0]}.log", "w"))
        self.callback(self.enter_context(cell.spawn(list(map(str, command)), stdout=log, stderr=log)).kill)

    def __enter__(self):
        key, cert, tokens, config = (self.folder / name for name in ("key", "cert", "tokens", "config"))
        secure.openssl("req", "-x509", *secure.NEW_KEY, "-subj", "/CN=api", "-addext", "subjectAltName=IP:127.0.0.1",
                       "-keyout", key, "-out", cert)
        tokens.write_text(f"{TOKEN},admin,1,system:masters\n")
        config.touch(0o600)
        config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "own",
            "clusters": [{"name": "own", "cluster": {"server": SERVER, "certificate-authority": str(cert)}}],
            "users": [{"name": "own", "user": {"token": TOKEN}}],
            "contexts": [{"name": "own", "context": {"cluster": "own", "user": "own"}}]}))
        os.environ.update(KUBECONFIG=str(config), HOME=str(self.folder), NO_PROXY="*", no_proxy="*")
        self.tls = ssl.create_default_context(cafile=cert)
        self.start("etcd", "--data-dir", self.folder / "etcd")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1",
                   "--advertise-address=10.0.0.1", "--service-cluster-ip-range=10.96.0.0/24", f"--token-auth-file={tokens}",
                   f"--tls-cert-file={cert}", f"--tls-private-key-file={key}", f"--service-account-key-file={cert}",
                   f"--service-account-signing-key-file={key}", f"--service-account-issuer={SERVER}")
        cell.until(lambda: self.ask("PATCH", "", {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}),
                   60, "the API server answers")
        self.start("kube-controller-manager", f"--kubeconfig={config}", "--secure-port=0", "--leader-elect=false",
                   "--controllers=statefulset,disruption,serviceaccount,pvc-protection,garbagecollector")
        must(["kubectl", "wait", "--for=create", "serviceaccount/default", "--timeout=100s"])
        return self

    def ask(self, method, path, body=None):
        """About the default namespace. None if it fails."""
        request = urllib.request.Request(
            f"{SERVER}/api/v1/namespaces/default{path}", body and json.dumps(body).encode(), method=method, headers={
                "Authorization": f"Bearer {TOKEN}",
                "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"})
        with contextlib.suppress(urllib.error.URLError, ConnectionError), urllib.request.urlopen(request, context=self.tls) as answer:
            return json.load(answer)
        return None

    def all(self, kind):
        """By name, without Helm's own records."""
        return {item["metadata"]["name"]: item for item in self.ask("GET", f"/{kind}?labelSelector=owner!=helm")["items"]}
