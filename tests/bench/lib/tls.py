"""Certificates for the services that run with TLS. All keys are P-256, and every connection has
a certificate at both ends."""

import os
import shutil
import ssl
import subprocess


def _run(*command: str) -> None:
    subprocess.run(command, check=True, capture_output=True)


def for_coord(coordctl: str, folder: str, directories: list[str], *flags: str) -> str:
    """Installs a certificate in each member's directory. Returns the client's folder."""
    ids = [str(i + 1) for i in range(len(directories))]
    _run(coordctl, "cert", "new", folder, *(flags or ("--members", ",".join(ids))))
    _run(coordctl, "cert", "user", folder, "bench", *(["--operator"] if "--byzantine" in flags else []))
    for number, directory in zip(ids, directories):
        shutil.copytree(f"{folder}/member-{number}", f"{directory}/tls")
    return f"{folder}/bench"


def for_etcd(folder: str, host: str) -> None:
    """etcd needs the address in its certificate. Servers and clients share one."""
    os.makedirs(folder)
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc".split()
    _run(*new, "-subj", "/CN=ca", "-keyout", f"{folder}/ca.key", "-out", f"{folder}/ca.pem")
    _run(*new, "-subj", "/CN=bench", "-keyout", f"{folder}/key.pem", "-out", f"{folder}/cert.pem",
         "-CA", f"{folder}/ca.pem", "-CAkey", f"{folder}/ca.key",
         "-addext", f"subjectAltName=IP:{host}", "-addext", "basicConstraints=CA:FALSE")


def client(folder: str) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=f"{folder}/ca.pem")
    context.load_cert_chain(f"{folder}/cert.pem", f"{folder}/key.pem")
    context.set_alpn_protocols(["h2"])
    return context
