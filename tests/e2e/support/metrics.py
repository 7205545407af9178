"""Cells with metrics ports, and requests to those ports."""

import collections
import contextlib
import http.client
import re
from typing import Any

from support import cell

Answer = collections.namedtuple("Answer", "status text headers")


def ask(port, path, method="GET", source="127.0.0.1"):
    with contextlib.closing(http.client.HTTPConnection(
            "127.0.0.1", port, timeout=cell.deadline(10), source_address=(source, 0))) as connection:
        connection.request(method, path)
        response = connection.getresponse()
        return Answer(response.status, response.read().decode(), response.headers)


def scrape(server, name="test"):
    """Values by series. Those of the named cell are without that label."""
    lines = (line for line in ask(server.metrics, "/metrics").text.splitlines() if line[0] != "#")
    pairs = (re.sub(rf',?cell="{name}",?', "", line).replace("{}", "").rsplit(" ", 1) for line in lines)
    return {series: float(value) for series, value in pairs}


class Watched:
    """Gives each server of a Cell a metrics port."""

    servers: list[cell.Server]
    options: Any
    wait_ready: Any

    def start(self):
        for server in self.servers:
            if not server.is_running():
                server.metrics = cell.free_ports(1)
                server.start(*self.options, "--metrics-listen", f"127.0.0.1:{server.metrics}")
        self.wait_ready()


class Plain(Watched, cell.Cell):
    pass
