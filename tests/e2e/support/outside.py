"""Clients that reach only one port, and the load balancers of docs/operate/balancers.md."""

import contextlib
import os
import pathlib
import re
import shutil
import socket
from collections.abc import Iterator, Sequence

from support import cell

METRICS_PORT = 7480  # as in the manual


def only(port: int, others_to: int | None = None) -> dict[str, str]:
    """The environment of such a client. Other connections are refused, or go to `others_to`."""
    return {"LD_PRELOAD": os.path.join(cell.HELPERS, "failing-connect.so"),
            "COORD_ENDPOINTS": f"127.0.0.1:{port}", "COORD_FAILING_CONNECT": str(port),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0",
            **({"COORD_FAILING_CONNECT_TO": str(others_to)} if others_to else {})}


@contextlib.contextmanager
def black_hole() -> Iterator[int]:
    """A port at which the kernel drops connection attempts, because its queue is full."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        yield full.getsockname()[1]


def recipe(program: str) -> str:
    manual = pathlib.Path(cell.ROOT, "docs/operate/balancers.md").read_text(encoding="utf-8")
    return manual.split(f"```{program}\n")[1].split("```")[0]


def configuration(text: str, listen: str, servers: Sequence[str]) -> str:
    """A recipe in which each of the servers has a line like the first of the page."""
    line = re.findall(r" +server .*:7400.*\n", text)[0]
    lines = "".join(line.replace("10.0.0.1:7400", server).replace("server a ", f"server s{number} ")
                    for number, server in enumerate(servers))
    return re.sub(r"( +server .*:7400.*\n)+", lines, text).replace("10.0.0.9:7400", listen)


def balancer(program: str, folder: str, listen: str, servers: Sequence[str], reloads: bool = False) -> list[str]:
    """The command that runs haproxy or nginx. That is one process, unless nginx `reloads` its file on HUP."""
    path = os.path.join(folder, "balancer-" + listen.split(":")[1])
    if program == "haproxy":
        head, options = "global\n maxconn 4000\n nbthread 1\n", ["-db", "-f"]
    else:
        head = ("load_module /usr/lib/nginx/modules/ngx_stream_module.so; daemon off;\n"
                f'master_process {"on" if reloads else "off"};\n'
                f'pid "{path}.pid"; error_log stderr crit; events {{ worker_connections 8000; }}\n')
        options = ["-e", "stderr", "-c"]
    pathlib.Path(path).write_text(head + configuration(recipe(program), listen, servers), encoding="utf-8")
    return [shutil.which(program, path=os.environ["PATH"] + ":/usr/sbin") or program, *options, path]


def listens(host: str, port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


@contextlib.contextmanager
def running_balancer(program: str, folder: str, port: int, servers: Sequence[str]) -> Iterator[None]:
    with cell.Running(balancer(program, folder, f"127.0.0.1:{port}", servers)):
        cell.until(lambda: listens("127.0.0.1", port), 10, f"{program} listens")
        yield
