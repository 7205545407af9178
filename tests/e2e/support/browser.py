"""Debian's headless Chromium, driven through chromedriver by the W3C WebDriver protocol."""

import base64
import contextlib
import http.client
import json
import os
import shutil
from typing import Any

from support import cell

IS_THERE = bool(shutil.which("chromium") and shutil.which("chromedriver"))
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
ENTER, LEFT, RIGHT, DOWN, TAB = "\ue007", "\ue012", "\ue014", "\ue015", "\ue004"


class Browser:
    def __enter__(self) -> "Browser":
        self.port, self.session = cell.free_ports(1), ""
        with contextlib.ExitStack() as stack:
            driver = stack.enter_context(cell.Running(["chromedriver", f"--port={self.port}"]))
            cell.until(lambda: "started successfully" in driver.said(), 30, "chromedriver listens")
            options = {"binary": shutil.which("chromium"), "args": FLAGS + ["--no-sandbox"] * (os.geteuid() == 0)}
            wanted = {"goog:chromeOptions": options, "goog:loggingPrefs": {"browser": "SEVERE"}}
            self.session = "/" + self._call("", capabilities={"alwaysMatch": wanted})["sessionId"]
            stack.callback(self._call, "", "DELETE")
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def _call(self, path: str, method: str = "POST", **body: object) -> Any:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, cell.deadline(120))) as link:
            link.request(method, f"/session{self.session}{path}", json.dumps(body) if method == "POST" else None)
            answer = link.getresponse()
            value = json.load(answer)["value"]
        if answer.status != 200:
            raise AssertionError(f"{path}: {value['message']}")
        return value

    def emulate(self, command: str, **parameters: object) -> None:
        self._call("/goog/cdp/execute", cmd=f"Emulation.{command}", params=parameters)

    def resize(self, width: int, height: int) -> None:
        self.emulate("setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def open(self, address: str) -> None:
        self._call("/url", url=address)

    def new_window(self) -> str:
        """Unlike a tab, it stays visible while another one is used."""
        return str(self._call("/window/new", type="window")["handle"])

    def switch_to(self, window: str) -> None:
        self._call("/window", handle=window)

    def value(self, expression: str) -> Any:
        return self._call("/execute/sync", script=f"return {expression}", args=[])

    def press(self, keys: str) -> None:
        strokes = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self._call("/actions", actions=[{"type": "key", "id": "keyboard", "actions": strokes}])

    def click(self, label: str) -> None:
        """Clicks the button with that text, once it is there. An open dialog covers all others."""
        scope = "(document.querySelector('dialog[open]') ?? document)"
        button = f"[...{scope}.querySelectorAll('button')].find(b => b.textContent === {json.dumps(label)})"
        cell.until(lambda: self.value(f"(b => (b?.focus(), b?.click(), !!b))({button})"), 30, f"there is a button {label}")

    def text(self, selector: str) -> str:
        """The texts of all such elements, with commas between them. It leaves out those with the attribute `hidden`."""
        found = f"[...document.querySelectorAll({json.dumps(selector)})]"
        return str(self.value(f"{found}.filter(e => !e.hidden).map(e => e.textContent).join()"))

    def shows(self, text: str, selector: str = "main") -> None:
        try:
            cell.until(lambda: text in self.text(selector), 30, f"{selector} shows {text}")
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.text(selector)[:500]!r} {self.errors()}") from None

    def errors(self) -> list[str]:
        """Exceptions and violations of the content policy since the last call."""
        return [entry["message"] for entry in self._call("/se/log", type="browser") if entry["source"] != "network"]

    def screenshot(self) -> bytes:
        return base64.b64decode(self._call("/screenshot", "GET"))
