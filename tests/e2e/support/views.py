"""Followers of folders: viewer.c, and long polls of a gateway."""

import json
import os
import threading
from typing import Any

from support import cell, gateways

VIEWER = os.environ.get("COORD_TEST_VIEWER") or os.path.join(cell.HELPERS, "viewer")  # as of a build with a sanitizer


class Viewer(cell.Running):
    def __init__(self, environment: dict[str, str], *tasks: str, ttl_ms: int = 60000, callback_ms: int = 0) -> None:
        super().__init__([VIEWER, str(ttl_ms), str(callback_ms), *tasks], env=environment)

    def views(self) -> list[tuple[int, dict[str, Any]]]:
        """Returns the revision of each view, and its nodes by name. The folder's name is ""."""
        views = [json.loads(line) for line in self.lines() if line.startswith("[") and line.endswith("]")]
        return [(view[1], {node["name"]: node for node in view[2:]}) for view in views]

    def latest(self) -> dict[str, Any] | None:
        views = self.views()
        return views[-1][1] if views else None

    def late_count(self) -> int:
        return int(["0", *filter(str.isdigit, self.lines())][-1])


class Poller(threading.Thread):
    """Keeps one request for a folder's children waiting. `answers` has those with the status 200."""

    def __init__(self, gateway: gateways.Client, path: str) -> None:
        super().__init__(daemon=True)
        self.gateway, self.path, self.over = gateway, path, threading.Event()
        self.answers: list[dict[str, Any]] = []
        self.status = 0
        self.children: dict[str, Any] = {}

    def run(self) -> None:
        tag = '"1"'
        while not self.over.is_set():
            try:
                answer = self.gateway.ask("GET", f"/v1/children{self.path}?wait_ms=20000", If_None_Match=tag)
            except OSError:
                return  # the gateway has ended
            tag = answer.tag or '"1"'
            if answer.status == 200:
                self.answers.append(json.loads(answer.body))
                self.children = {child["name"]: child for child in answer["children"]}
            if answer.status != 304:
                self.status = answer.status
            if answer.tag is None:
                self.over.wait(0.1)

    def __enter__(self) -> "Poller":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.over.set()
