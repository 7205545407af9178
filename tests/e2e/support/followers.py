"""Each way to follow a node or a folder, behind one interface.

A report of the node is its value or "missing". A report of the folder is like "a=1 b=2". The programs in
tests/e2e/services/followers print each report after the word "node" or "folder". They repeat "current-node 1" and
"current-folder 1", with 0 while the library doubts that copy. While FLOOD_FILE exists, they write in the same session."""

import base64
import contextlib
import os
import pathlib
import sys

from support import cell, clients, examples, gateways, package

NODE, FOLDER = "/app/config", "/app/servers"
PATHS = {"node": NODE, "folder": FOLDER}
PROGRAMS = pathlib.Path(cell.E2E, "services/followers")


class Follower:
    """One copy that a user sees."""

    def __init__(self, way: str, subject: str) -> None:
        self.name, self.subject = f"the {subject} of {way}", subject

    def reports(self) -> list[str]:
        raise NotImplementedError

    def is_told(self) -> bool:
        """Returns whether the user has learned, since the last rearm(), that the copy may be old."""
        raise NotImplementedError

    def rearm(self) -> None:
        """Forgets the warnings so far, and starts the follower again if it has ended, as a supervisor would."""


def lines_after(word: str, running: cell.Running) -> list[str]:
    return [rest for first, _, rest in (line.partition(" ") for line in running.lines()) if first == word]


class InLibrary(Follower):
    def __init__(self, way: str, subject: str, running: cell.Running) -> None:
        super().__init__(way, subject)
        self.running = running

    def reports(self) -> list[str]:
        assert self.running.process.poll() is None, self.running.complained()
        return lines_after(self.subject, self.running)

    def is_told(self) -> bool:
        return lines_after("current-" + self.subject, self.running)[-1:] == ["0"]


class InCoordctl(Follower):
    def __init__(self, way: str, subject: str, fleet: "Fleet", *arguments: str) -> None:
        super().__init__(way, subject)
        self.fleet, self.command = fleet, [cell.COORDCTL, "watch", PATHS[subject], *arguments]
        self.runs = [fleet.start(self.command)]
        self.known_complaints = ""

    def reports(self) -> list[str]:
        return [report for running in self.runs for report in lines_after(self.subject, running)]

    def is_told(self) -> bool:
        return bool(self.runs[-1].complained() != self.known_complaints)

    def rearm(self) -> None:
        if self.runs[-1].process.poll() is not None:
            assert self.runs[-1].process.returncode != 0 and "--render" not in self.command, self.runs[-1].complained()
            self.runs.append(self.fleet.start(self.command))
        self.known_complaints = self.runs[-1].complained()


def decoded(node: dict[str, str]) -> str:
    return base64.b64decode(node["content"]).decode()


class OverHttp(Follower):
    def __init__(self, way: str, subject: str, driver: clients.Driver) -> None:
        super().__init__(way, subject)
        self.driver, self.retries = driver, clients.Call(driver, "")
        self.calls: list[clients.Call] = []
        self.rearm()

    def reports(self) -> list[str]:
        values = [event["value"] for call in self.calls for event in call.events("value")]
        if self.subject == "node":
            return [decoded(node) if node else "missing" for node in values]
        return [" ".join(f"{child['name']}={decoded(child)}" for child in children or ()) for children in values]

    def is_told(self) -> bool:
        has_failed = any(event["error"] for event in self.calls[-1].events("done"))
        return has_failed or len(self.retries.events("retry")) > self.known_retries

    def rearm(self) -> None:
        if not self.calls or self.calls[-1].events("done"):
            op = "get" if self.subject == "node" else "children"
            self.calls.append(self.driver.call(op, PATHS[self.subject], watch=True))
        self.known_retries = len(self.retries.events("retry"))


class Fleet(contextlib.ExitStack):
    """All followers, as the user of the certificate folder `tls`."""

    def __init__(self, own: cell.Cell, tls: str) -> None:
        super().__init__()
        self.cell, self.tls, self.flood_file = own, tls, pathlib.Path(own.top, "flood")
        self.followers: list[Follower] = []
        self.clients: list[cell.Running] = []  # the processes that have sessions

    def start(self, command: list[str]) -> cell.Running:
        environment = {**package.environment(self.cell), "COORD_TLS": self.tls}
        self.clients.append(self.enter_context(cell.Running(command, env=environment)))
        return self.clients[-1]

    def add_libraries(self) -> None:
        in_c = examples.build_program(str(PROGRAMS / "follower.c"), self.cell.top + "/follower", "-pthread")
        python = sys.executable, str(PROGRAMS / "follower.py")
        for way, command in {"C": [in_c], "Python": [*python, "threads"], "asyncio": [*python, "asyncio"]}.items():
            running = self.start([*command, NODE, FOLDER, str(self.flood_file)])
            self.followers += [InLibrary(way, subject, running) for subject in PATHS]

    def add_coordctl(self) -> None:
        file, folder = self.cell.top + "/rendered-node", self.cell.top + "/rendered-folder"
        show_input = '[ $COORD_EVENT_EXISTS = 1 ] && echo "node $(cat)" || echo "node missing"'
        show_files = f'cd {folder} && echo folder $(for name in $(ls); do echo "$name=$(cat $name)"; done)'
        self.followers += [
            InCoordctl("--exec", "node", self, "--value", "--exec", show_input),
            InCoordctl("--render", "node", self, "--render", file, "--exec", f'echo "node $(cat {file})"'),
            InCoordctl("--render", "folder", self, "-r", "--render", folder, "--exec", show_files),
        ]

    def add_gateway_clients(self) -> None:
        self.gateway = self.enter_context(gateways.Gateway(self.cell, "--no-token", "--tls-dir", self.tls))
        self.clients.append(self.gateway.running)
        for language in clients.LANGUAGES:
            command = language(os.path.join(self.cell.top, language.name)).command
            driver = self.enter_context(clients.Driver(command, self.gateway.url, REPORT_RETRIES="1"))
            self.followers += [OverHttp(language.__name__, subject, driver) for subject in PATHS]
