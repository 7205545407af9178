"""The load balancers of docs/operate/balancers.md, HAProxy and nginx, in front of a cell."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
from collections.abc import Iterator, Sequence

from support import cell

OUTSIDER = os.path.join(cell.HELPERS, "outsider")
METRICS_PORT = 7480  # as in the manual


def recipe(program: str) -> str:
    manual = pathlib.Path(cell.ROOT, "docs/operate/balancers.md").read_text(encoding="utf-8")
    return manual.split(f"```{program}\n")[1].split("```")[0]


NGINX_TCP = recipe("nginx")
# Without the health checks, because these cells serve no metrics.
HAPROXY_TCP = re.sub(r" +(option httpchk|default-server|use_backend) .*\n", "", recipe("haproxy").split("\nbackend ")[0])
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


def configuration(text: str, listen: str, servers: Sequence[str]) -> str:
    """A recipe in which each of the servers has a line like the first of the page."""
    line = re.findall(r" +server .*:7400.*\n", text)[0]
    lines = "".join(line.replace("10.0.0.1:7400", server).replace("server a ", f"server s{number} ")
                    for number, server in enumerate(servers))
    return re.sub(r"( +server .*:7400.*\n)+", lines, text).replace("10.0.0.9:7400", listen)


def command_for(program: str, path: str, text: str, reloads: bool) -> list[str]:
    """Writes the configuration to `path`. The command runs one process, unless nginx `reloads` that file on HUP."""
    if program == "haproxy":
        head, options = f"global\n maxconn 4000\n nbthread 1\n stats socket {path}.admin level admin\n", ["-db", "-f"]
    else:
        head = ("load_module /usr/lib/nginx/modules/ngx_stream_module.so; daemon off;\n"
                f'master_process {"on" if reloads else "off"};\n'
                f'pid "{path}.pid"; error_log stderr crit; events {{ worker_connections 8000; }}\n')
        head += "user root;\n" * (reloads and os.geteuid() == 0)
        folders = "".join(f'{kind}_temp_path "{path}.tmp";\n' for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        text, options = text.replace("http {", "http {\naccess_log off;\n" + folders), ["-e", "stderr", "-c"]
    pathlib.Path(path).write_text(head + text, encoding="utf-8")
    return [shutil.which(program, path=os.environ["PATH"] + ":/usr/sbin") or program, *options, path]


def command(program: str, folder: str, listen: str, servers: Sequence[str], reloads: bool = False) -> list[str]:
    """Runs the manual's recipe for haproxy or nginx."""
    path = os.path.join(folder, "balancer-" + listen.split(":")[1])
    return command_for(program, path, configuration(recipe(program), listen, servers), reloads)


def listens(host: str, port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


@contextlib.contextmanager
def running(program: str, folder: str, port: int, servers: Sequence[str]) -> Iterator[None]:
    with cell.Running(command(program, folder, f"127.0.0.1:{port}", servers)):
        cell.until(lambda: listens("127.0.0.1", port), 10, f"{program} listens")
        yield


class Balancer(contextlib.ExitStack):
    """A balancer, and one client behind it."""

    def __init__(self, own, name, text):
        super().__init__()
        self.cell, self.name, self.port, self.rounds = own, name, cell.free_ports(1), 0
        self.path = os.path.join(own.top, f"balancer-{self.port}")
        self.text = text.replace("10.0.0.9:7400", f"127.0.0.1:{self.port}")
        for server in own.servers:
            self.text = self.text.replace(f"10.0.0.{server.id}:7400", server.address)
        self.process = None

    def run(self, program, *arguments):
        self.process = self.enter_context(cell.Running([*command_for(program, self.path, self.text, reloads=True), *map(str, arguments)]))
        self.callback(self.stop, self.process)
        cell.until(self.listens, 10, f"{self.name} listens")

    @staticmethod
    def stop(process):
        process.process.terminate()
        process.wait()

    def listens(self):
        if self.process.process.poll() is not None:
            raise AssertionError(f"{self.name}: {self.process.complained()}")
        return listens("127.0.0.1", self.port)

    def start(self):
        raise NotImplementedError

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
        self.run("haproxy", *arguments)

    def reload(self):
        self.start("-sf", self.process.process.pid)

    def tell(self, order, server):
        with socket.socket(socket.AF_UNIX) as s:
            s.connect(self.path + ".admin")
            s.sendall(f"{order} server coord/{'abc'[server.id - 1]}\n".encode())
            s.recv(100)


class Nginx(Balancer):
    def start(self):
        self.run("nginx")

    def reload(self):
        self.process.signal(signal.SIGHUP)
