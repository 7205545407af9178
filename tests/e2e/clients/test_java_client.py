#!/usr/bin/env python3
"""The scenarios for the client in Java."""

import os
import pathlib
import signal
import tempfile

import scenarios
from support import cell, clients

NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http {
    access_log off; ssl_certificate cert.pem; ssl_certificate_key key.pem;
    client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
    client_body_buffer_size 1m; proxy_buffering off;
    ssl_protocols %(version)s;
    server { listen 127.0.0.1:%(port)d ssl default_server; return 421; }
    server {
        listen 127.0.0.1:%(port)d ssl; server_name localhost;
        if ($ssl_server_name != localhost) { return 421; }
        location /coord/ { proxy_pass %(gateway)s/; }
    }
}"""


class Java(scenarios.Suite):
    LANGUAGE = clients.Java

    def test_a_unix_socket_is_refused(self):
        self.refuses(self.start("unix:/socket"), "/a", "INVALID", "UNIX socket")

    def test_an_interrupt_ends_a_campaign_only_without_a_loss(self):
        for how in "waits", "polls":
            call = self.hold("lead", value="me", interrupts=how, **scenarios.LONG)
            for term in range(1, 4):
                self.cell.ok("resign", self.path)
                call.event("granted", term)
            self.call("close").result()
            self.assertEqual(call.error(), "CLOSED" if how == "waits" else None)
        self.assertEqual(self.hold("lead", value="me", interrupts="waits").order("cancel").error(), "CANCELLED")

    def test_a_shutdown_hook_ends_a_campaign_after_a_loss(self):
        for hook, work, status, end in (("interrupt", "sleep", 3, "interrupted"), ("interrupt", "poll", 3, "interrupted"),
                                        ("close", "sleep", 143, "CLOSED")):
            with self.subTest(hook=hook, work=work), cell.Running([*self.language.command[:-1], "Exiting", self.path, hook, work],
                                                                  env={**os.environ, "COORD_GATEWAY": self.g.url}) as leader:
                leader.line()
                if hook == "close":
                    leader.process.terminate()
                else:
                    self.cell.ok("resign", self.path)
                self.assertEqual((leader.wait(), leader.lines()), (status, ["leads", end]))

    def test_claims_start_no_threads(self):
        def threads():
            tasks = pathlib.Path(f"/proc/{self.driver.process.pid}/task")
            return {task.name for task in tasks.iterdir() if not name_of(task).startswith(("Thread-", "C1 ", "GC "))}

        def name_of(task):
            try:
                return (task / "comm").read_text()
            except OSError:  # the thread of a call that has ended
                return "Thread-"
        self.hold(**scenarios.LONG)
        before = threads()
        for call in [self.driver.call("lock", f"{self.path}/{number}", **scenarios.LONG) for number in range(50)]:
            call.event("granted")
        self.assertEqual(threads() - before, set())

    def test_a_waiter_follows_the_gateways_name_to_a_new_address(self):
        hosts, port = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "hosts"), cell.free_ports(1)

        def gateway_at(address):
            hosts.write_text(f"{address} localhost\n")
            running = self.enterContext(self.cell.begin("gateway", "--listen", f"{address}:{port}", "--no-token"))
            running.line()
            return running
        self.g.hold(self.path)
        first = gateway_at("127.0.0.1")
        self.driver = self.start(f"localhost:{port}", JAVA_TOOL_OPTIONS=f"-Djdk.net.hosts.file={hosts} -Dsun.net.inetaddr.ttl=0")
        self.call("lock", **scenarios.LONG)
        self.reach(1, 1)
        # The waiter gets its first answer while this later call waits.
        self.assertEqual(self.call("lock", wait_ms=500).error(), "TIMEOUT")
        self.reach(1, 1)
        first.signal(signal.SIGKILL)
        gateway_at("127.0.0.2")
        self.reach(1, 2)  # the session of the first gateway has not expired yet

    def test_a_proxy_with_tls(self):
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        clients.succeed("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=proxy",
                        "-addext", "subjectAltName=DNS:localhost", "-keyout", "key.pem", "-out", "cert.pem", cwd=top)
        clients.succeed("keytool", "-importcert", "-noprompt", "-file", "cert.pem", "-keystore", "trust", "-storepass", "secret", cwd=top)
        trust = {"JAVA_TOOL_OPTIONS": f"-Djavax.net.ssl.trustStore={top}/trust -Djavax.net.ssl.trustStorePassword=secret"}
        for version in "TLSv1.2", "TLSv1.3":
            port = cell.free_ports(1)
            (top / "nginx.conf").write_text(NGINX % {"port": port, "version": version, "gateway": self.g.url})
            with cell.Running(["/usr/sbin/nginx", "-e", "stderr", "-p", str(top), "-c", "nginx.conf"]):
                self.driver = self.start(f"https://localhost:{port}/coord", **trust)
                cell.until(lambda: not self.call("get").error(), 20, "the proxy answers")
                call = self.hold(**scenarios.LONG)
                self.call("put", content="x" * 250000, if_held=call.id).result()
                self.assertEqual(scenarios.content(self.call("get").result()), b"x" * 250000)
                self.force()
                self.assertEqual(call.event("warned")["reason"], "revoked")
                call.order("return").error()
                wrong_name = self.start(f"https://127.0.0.1:{port}/coord", **trust).call("get", "/").event("done")
                self.assertIn("subject alternative name", wrong_name["text"])


if __name__ == "__main__":
    cell.main()
