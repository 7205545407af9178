#!/usr/bin/python3
"""Plays the manual's recipe for nginx in front of the gateway."""

import contextlib
import http.client
import pathlib
import ssl

from support import cell, gateways
from support.http_proxy import Fate, Proxy

# nginx keeps its connections to the gateway, as its newer releases do by default.
NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http {
    access_log off;
    client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
    upstream gateway { server %s; keepalive 8; }
    proxy_http_version 1.1; proxy_set_header Connection "";
    %s
}"""


class Recipe(gateways.Case):
    def test_nginx_does_not_repeat_a_write_whose_answer_is_lost(self):
        top, port = pathlib.Path(self.cell.top), cell.free_ports(1)
        (top / "token").touch(0o600)
        (top / "token").write_text("secret")
        gateway = self.enterContext(gateways.Gateway(self.cell, "--token-file", str(top / "token")))
        line = self.enterContext(Proxy(gateway.port))
        request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost"
        cell.run(["openssl", *request.split(), "-keyout", "coord.key", "-out", "coord.crt"], cwd=top, check=True)
        recipe = pathlib.Path(cell.ROOT, "docs/reference/http.md").read_text().split("```nginx\n")[1].split("```")[0]
        recipe = recipe.replace("443", f"127.0.0.1:{port}").replace("127.0.0.1:7470", "gateway")
        (top / "nginx.conf").write_text(NGINX % (line.url.removeprefix("http://"), recipe))
        self.enterContext(cell.Running(["/usr/sbin/nginx", "-e", "stderr", "-p", str(top), "-c", "nginx.conf"]))
        trust = ssl.create_default_context(cafile=top / "coord.crt")

        def ask(method, headers):
            link = http.client.HTTPSConnection("localhost", port, timeout=cell.deadline(30), context=trust)
            with contextlib.suppress(ConnectionRefusedError), contextlib.closing(link):
                link.request(method, "/v1/nodes/once", b"new" if method == "PUT" else None, headers)
                return link.getresponse().status
            return None

        token = {"Authorization": "Bearer secret"}
        cell.until(lambda: ask("GET", {}) == 401, 20, "nginx serves")
        for method, condition, status_after in ("PUT", "If-None-Match", 200), ("DELETE", "If-Match", 404):
            ask("GET", token)  # leaves an idle connection
            cuts = iter([Fate(is_cut=True)])
            line.rule = lambda _, cuts=cuts: next(cuts, Fate())
            self.assertEqual(ask(method, token | {condition: "*"}), 502)
            self.assertEqual([one.method for one in line.exchanges].count(method), 1)
            self.assertEqual(ask("GET", token), status_after)


if __name__ == "__main__":
    cell.main()
