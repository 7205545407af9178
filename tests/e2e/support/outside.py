"""Clients that reach only one port."""

import contextlib
import os
import socket
from collections.abc import Iterator

from support import cell


def only(port: int, others_to: int | None = None) -> dict[str, str]:
    """The environment of such a client. Other connections are refused, or go to `others_to`."""
    shim = os.path.join(cell.HELPERS, "failing-connect.so")
    assert os.path.exists(shim), f"{shim} is not built, so the client would reach every port"
    return {"LD_PRELOAD": shim,
            "COORD_ENDPOINTS": f"127.0.0.1:{port}", "COORD_FAILING_CONNECT": str(port),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0",
            **({"COORD_FAILING_CONNECT_TO": str(others_to)} if others_to else {})}


@contextlib.contextmanager
def black_hole() -> Iterator[int]:
    """A port at which the kernel drops connection attempts, because its queue is full."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        yield full.getsockname()[1]
