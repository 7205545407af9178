"""HAProxy and nginx in front of a cell."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess

from support import cell, outside

OUTSIDER = os.path.join(cell.HELPERS, "outsider")
PATH = os.environ["PATH"] + ":/usr/sbin"
NGINX_TCP = outside.recipe("nginx")
# Without the health check, because these cells serve no metrics.
HAPROXY_TCP = re.sub(r" +(option httpchk|default-server) .*\n", "", outside.recipe("haproxy"))
# The manual needs no HTTP/2 proxy, but a service mesh is one.
HAPROXY_HTTP2 = HAPROXY_TCP.replace("\n    mode tcp\n", " proto h2\n    mode http\n    default-server proto h2\n")
NGINX_HTTP2 = """
http {
    upstream coord { server 10.0.0.1:7400; server 10.0.0.2:7400; server 10.0.0.3:7400; }
    server {
        listen 10.0.0.9:7400 http2;
        client_max_body_size 0;
        location / { grpc_pass grpc://coord; grpc_connect_timeout 1s; grpc_read_timeout 1m; }
    }
}
"""
assert HAPROXY_HTTP2 != HAPROXY_TCP


class Balancer(contextlib.ExitStack):
    """A balancer, and one client behind it."""

    def __init__(self, own, name, text):
        super().__init__()
        self.cell, self.name, self.port, self.rounds = own, name, cell.free_ports(1), 0
        self.folder = pathlib.Path(own.top, f"balancer-{self.port}")
        self.folder.mkdir()
        self.text = text.replace("10.0.0.9:7400", f"127.0.0.1:{self.port}")
        for server in own.servers:
            self.text = self.text.replace(f"10.0.0.{server.id}:7400", server.address)
        self.process = None

    def run(self, program, *arguments):
        (self.folder / "conf").write_text(self.text)
        self.process = self.enter_context(cell.Running(
            [shutil.which(program, path=PATH) or program, *map(str, arguments)]))
        self.callback(self.stop, self.process)
        cell.until(self.listens, 10, f"{self.name} listens")

    @staticmethod
    def stop(running):
        running.process.terminate()
        running.wait()

    def listens(self):
        if self.process.process.poll() is not None:
            raise AssertionError(f"{self.name}: {self.process.complained()}")
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", self.port)) == 0

    def restart(self):
        self.stop(self.process)
        self.start()

    def connect(self, firewall, sessions):
        self.client = self.enter_context(cell.Running(
            [OUTSIDER, str(self.port), firewall, str(sessions)], stdin=subprocess.PIPE,
            env=self.cell.environment()))

    def begin_round(self):
        self.rounds += 1
        self.client.process.stdin.write(b"\n")
        self.client.process.stdin.flush()

    def jeopardies(self):
        """Waits for the end of the round."""
        try:
            return int(self.client.line(self.rounds, seconds=30).split()[1])
        except AssertionError as failure:
            raise AssertionError(f"behind {self.name}: {failure}") from None


class Haproxy(Balancer):
    def start(self, *arguments):
        if not self.text.startswith("global"):
            self.text = (f"global\n maxconn 400\n nbthread 1\n"
                         f" stats socket {self.folder}/admin level admin\n{self.text}")
        self.run("haproxy", "-db", "-f", self.folder / "conf", *arguments)

    def reload(self):
        self.start("-sf", self.process.process.pid)

    def tell(self, command, server):
        with socket.socket(socket.AF_UNIX) as s:
            s.connect(str(self.folder / "admin"))
            s.sendall(f"{command} server coord/{'abc'[server.id - 1]}\n".encode())
            s.recv(100)


class Nginx(Balancer):
    def start(self):
        if not self.text.startswith("load_module"):
            paths = "".join(f"{kind}_temp_path {self.folder};\n"
                            for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
            self.text = ("load_module /usr/lib/nginx/modules/ngx_stream_module.so;\n"
                         f"daemon off; pid {self.folder}/pid; error_log stderr;\nevents {{}}\n"
                         + self.text.replace("http {", "http {\naccess_log off;\n" + paths))
            if os.geteuid() == 0:
                self.text += "user root;\n"
        self.run("nginx", "-c", self.folder / "conf")

    def reload(self):
        self.process.signal(signal.SIGHUP)
