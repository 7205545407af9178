"""SASL for the tests of the relay: files of users, Debian's KDC on loopback, and a client's steps."""

import contextlib
import hashlib
import os
import pathlib
import re
import socket
import unittest.mock

from support import cell, jute

REALM = "KAZOOTEST.ORG"  # as kazoo's tests expect
SERVER = "zookeeper/127.0.0.1"


def users_file(folder, text):
    path = pathlib.Path(folder, "users")
    new = path.with_suffix(".new")
    new.touch(0o600)
    new.write_bytes(text.encode())
    return str(new.rename(path))


def log_in(client, user=None, password=None, steps=9, **options):
    """With DIGEST-MD5; without a user, with the ticket of kinit. Raises jute.Refused."""
    from puresasl.client import SASLClient
    sasl = (SASLClient("zk-sasl-md5", "zookeeper", "DIGEST-MD5", username=user, password=password, **options)
            if user else SASLClient("127.0.0.1", "zookeeper", "GSSAPI", **options))
    challenge = None
    for _ in range(steps):
        if sasl.complete or (not (token := sasl.process(challenge)) and sasl.complete):
            break
        challenge = client.call(jute.SASL, jute.sized(token or b"")).buffer()
    return client


def log_in_for(client, user, password, other):
    """With DIGEST-MD5, and with `other` as the authzid of RFC 2831, which pure-sasl does not send."""
    challenge = client.call(jute.SASL, jute.sized(b"")).buffer().decode()
    given = dict(re.findall(r'(\w+)="([^"]*)"', challenge))
    realm, nonce, uri = given["realm"], given["nonce"], "zookeeper/zk-sasl-md5"
    secret = hashlib.md5(f"{user}:{realm}:{password}".encode()).digest()
    a1 = hashlib.md5(secret + f":{nonce}:ours:{other}".encode()).hexdigest()
    a2 = hashlib.md5(f"AUTHENTICATE:{uri}".encode()).hexdigest()
    proof = hashlib.md5(f"{a1}:{nonce}:00000001:ours:auth:{a2}".encode()).hexdigest()
    client.call(jute.SASL, jute.sized(
        f'username="{user}",realm="{realm}",nonce="{nonce}",cnonce="ours",nc=00000001,qop=auth,'
        f'digest-uri="{uri}",authzid="{other}",response={proof}'))
    return client


class Realm(contextlib.ExitStack):
    """Within the context, this process and its children use it. It trusts the realm OTHER.ORG."""

    def __init__(self, folder):
        super().__init__()
        self.folder = pathlib.Path(folder)
        self.keytab = str(self.folder / "server.keytab")

    def must(self, *words):
        done = cell.run(list(map(str, words)))
        assert done.returncode == 0, (words, done.stderr)

    def add(self, principal, keytab="client.keytab", realm=REALM):
        self.must("kadmin.local", "-r", realm, "addprinc", "-randkey", principal)
        self.must("kadmin.local", "-r", realm, "ktadd", "-k", self.folder / keytab, principal)

    def kinit(self, principal, *options):
        self.must("kinit", "-kt", self.folder / "client.keytab", *options, principal)

    def __enter__(self):
        port, config, realms = cell.free_ports(1), self.folder / "krb5.conf", (REALM, "OTHER.ORG")
        config.write_text(
            f"[libdefaults]\ndefault_realm = {REALM}\ndns_lookup_kdc = false\ndns_lookup_realm = false\n"
            f'dns_canonicalize_hostname = false\nrdns = false\nqualify_shortname = ""\n'
            f"[domain_realm]\n127.0.0.1 = {REALM}\n[logging]\ndefault = FILE:{self.folder}/kdc.log\n"
            f"[kdcdefaults]\nkdc_listen = 127.0.0.1:{port}\nkdc_tcp_listen = 127.0.0.1:{port}\n[realms]\n" + "".join(
                f"{realm} = {{\nkdc = 127.0.0.1:{port}\ndatabase_name = {self.folder}/{realm}\n"
                f"key_stash_file = {self.folder}/{realm}.stash\n}}\n" for realm in realms))
        self.enter_context(unittest.mock.patch.dict(
            os.environ, KRB5_CONFIG=str(config), KRB5_KDC_PROFILE=str(config), KRB5CCNAME=f"{self.folder}/tickets",
            KRB5RCACHEDIR=str(self.folder), KRB5_TEST_ENV=str(self.folder), PATH=os.environ["PATH"] + ":/usr/sbin"))
        for realm in realms:
            self.must("kdb5_util", "-r", realm, "-P", "master", "create", "-s")
            self.must("kadmin.local", "-r", realm, "addprinc", "-pw", "trust", f"krbtgt/{REALM}@OTHER.ORG")
        self.add(SERVER, "server.keytab")
        self.add("client")
        self.enter_context(cell.Running(["krb5kdc", "-n", "-r", realms[0], "-r", realms[1]]))

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0
        cell.until(listens, 20, "the KDC listens")
        return self
