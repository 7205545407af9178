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


def balancer(program: str, folder: str, listen: str, servers: Sequence[str]) -> list[str]:
    """The command that runs haproxy or nginx as one process."""
    manual = pathlib.Path(cell.ROOT, "docs/operate/balancers.md").read_text(encoding="utf-8")
    text = manual.split(f"```{program}\n")[1].split("```")[0].replace("10.0.0.9:7400", listen)
    path = os.path.join(folder, "balancer-" + listen.split(":")[1])
    if program == "haproxy":
        head, line, options = "global\n maxconn 4000\n nbthread 1\n", "server s{0} {1}\n", ["-db", "-f"]
    else:
        head = ("load_module /usr/lib/nginx/modules/ngx_stream_module.so; daemon off; master_process off;\n"
                f'pid "{path}.pid"; error_log stderr crit; events {{ worker_connections 8000; }}\n')
        line, options = "server {1};\n", ["-e", "stderr", "-c"]
    lines = "".join(line.format(*each) for each in enumerate(servers))
    pathlib.Path(path).write_text(head + re.sub(r"( +server .*:7400;?\n)+", lines, text), encoding="utf-8")
    return [shutil.which(program, path=os.environ["PATH"] + ":/usr/sbin") or program, *options, path]
