"""`coordctl gateway`, and a client that checks every answer against the OpenAPI file."""

import contextlib
import http.client
import json
import pathlib
import re
import tempfile
import time
import unittest
from typing import Any, Self

from support import cell

SPEC_FILE = pathlib.Path(cell.ROOT, "tools/gateway/openapi.json")
SPEC = json.loads(SPEC_FILE.read_text())
TYPES = {dict: "object", list: "array", str: "string", int: "integer", bool: "boolean"}


def resolve(part: Any) -> Any:
    if "$ref" not in part:
        return part
    kind, name = part["$ref"].split("/")[2:]
    return SPEC["components"][kind][name]


def validate(value: Any, schema: Any) -> None:
    schema = resolve(schema)
    assert TYPES[type(value)] == schema["type"] and value in schema.get("enum", [value]), (value, schema)
    if "minimum" in schema:
        assert schema["minimum"] <= value <= schema.get("maximum", value), (value, schema)
    if "items" in schema:
        for item in value:
            validate(item, schema["items"])
    if "properties" in schema:
        assert set(schema.get("required", ())) <= set(value) <= set(schema["properties"]), (value, schema)
        for name, item in value.items():
            validate(item, schema["properties"][name])


def described(method: str, target: str, status: int) -> Any:
    path = target.partition("?")[0].removesuffix("/")
    for route, operations in SPEC["paths"].items():
        if re.fullmatch(route.replace("{id}", ".+").replace("/{path}", "(/.*)?"), path) and method.lower() in operations:
            return resolve(operations[method.lower()]["responses"][str(status)])
    assert status in (404, 405), (method, target, status)
    return SPEC["components"]["responses"]["Invalid"]


class Request:
    """It is sent at once. After wait(), it has the answer, and the fields of its JSON as items."""

    def __init__(self, link: http.client.HTTPConnection, method: str, target: str, body: Any = None,
                 **headers: str) -> None:
        self.link, self.method, self.target, self.sent = link, method, target, time.monotonic()
        link.request(method, target, json.dumps(body).encode() if isinstance(body, dict) else body,
                     {name.replace("_", "-"): value for name, value in headers.items()})

    def wait(self) -> "Request":
        with contextlib.closing(self.link):
            answer = self.link.getresponse()
            self.status, self.headers, self.body = answer.status, answer.headers, answer.read()
        self.tag, kind = self.headers["ETag"], self.headers["Content-Type"]
        response = described(self.method, self.target, self.status)
        assert (self.headers["Cache-Control"], self.headers["X-Content-Type-Options"]) == ("no-store", "nosniff")
        assert (self.tag is not None) == ("headers" in response), self
        assert kind in response["content"] if "content" in response else not self.body, self
        if kind == "application/json":
            validate(json.loads(self.body), response["content"][kind]["schema"])
        return self

    def expect(self, status: int) -> "Request":
        assert self.status == status, f"{self}, not {status}"
        return self

    def __getitem__(self, name: str) -> Any:
        return json.loads(self.body)[name]

    def __repr__(self) -> str:
        return f"{self.method} {self.target}: {self.status} {self.body[:300]!r}"

    @property
    def until(self) -> float:
        return self.sent + float(self["safe_ms"]) / 1000


class Client:
    def __init__(self, port: int) -> None:
        self.port, self.url = port, f"http://127.0.0.1:{port}"

    def send(self, method: str, target: str, body: Any = None, **headers: str) -> Request:
        link = http.client.HTTPConnection("127.0.0.1", self.port, cell.deadline(30))
        return Request(link, method, target, body, **headers)

    def ask(self, method: str, target: str, body: Any = None, **headers: str) -> Request:
        return self.send(method, target, body, **headers).wait()

    def claim(self, path: str, **fields: object) -> Request:
        return self.ask("POST", "/v1/locks", {"path": path, "ttl_ms": 60000, **fields})

    def renew(self, claim: Request, query: str = "") -> Request:
        return self.ask("POST", f"/v1/locks/{claim['id']}{query}")

    def release(self, claim: Request) -> Request:
        return self.ask("DELETE", f"/v1/locks/{claim['id']}")

    def reach(self, claim: Request, state: str) -> Request:
        """Renews the claim until it has the state."""
        end = time.monotonic() + cell.deadline(20)
        assert claim.status in (200, 202, 410), claim
        while claim["state"] != state:
            assert claim["state"] != "lost" and time.monotonic() < end, f"{claim}, not {state}"
            claim = self.renew(claim, "?seen=" + claim["state"])
        return claim

    def hold(self, path: str, **fields: object) -> Request:
        return self.reach(self.claim(path, **fields), "held")


class Gateway(Client):
    """As a context it is started, is ready, and is killed at the end."""

    def __init__(self, own: cell.Cell, *options: str) -> None:
        super().__init__(cell.free_ports(1))
        self.cell, self.options, self._stack = own, options or ("--no-token",), contextlib.ExitStack()

    def start(self) -> None:
        self.running = self._stack.enter_context(
            self.cell.begin("gateway", "--listen", f"127.0.0.1:{self.port}", *self.options))
        self.process, self._is_started = self.running.process, True
        assert self.running.line() == self.url

    def kill(self) -> None:
        if not self._is_started:
            return
        self._is_started = False
        status, said = self.process.poll(), self.running.complained()
        self._stack.close()
        assert status in (None, 0, -9), f"the gateway ended with {status}: {said}"

    def stop(self, how: int) -> None:
        """Sends the signal, and waits for the end."""
        self.process.send_signal(how)
        self.running.wait()
        self.kill()

    def __enter__(self) -> Self:
        self.start()
        cell.until(lambda: self.ask("GET", "/readyz").status == 200, 20, "the gateway is ready")
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()


class Resuming(Gateway):
    """A gateway with --state-dir."""

    def __init__(self, own: cell.Cell, *options: str) -> None:
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=own.top), "state")
        self.file = self.folder / "gateway-claims"
        super().__init__(own, "--no-token", "--state-dir", str(self.folder), *options)


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1))
        cls.g = cls.enterClassContext(Gateway(cls.cell))
