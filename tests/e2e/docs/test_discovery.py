#!/usr/bin/env python3
"""Plays discovery.md with nginx, whose retries are off, and sends requests while its backends come and go."""

import collections
import contextlib
import http.client
import os
import re
import shutil
import signal
import threading

from support import cell, health, manual, processes

NGINX = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
GO_BACKEND = """package main

import (
	"net/http"
	"os"
)

func main() {
	panic(http.ListenAndServe(os.Args[1], http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Server", "go")
	})))
}
"""


class Requests(threading.Thread):
    """Counts the answers by the backend that nginx names, and keeps the failures."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.answers, self.failures, self.is_over = port, collections.Counter(), [], threading.Event()

    def run(self):
        while not self.is_over.wait(0.02):
            try:
                with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)) as connection:
                    connection.request("GET", "/")
                    answer = connection.getresponse()
                    answer.read()
                if answer.status != 200:
                    raise OSError(f"{answer.status} from {answer.headers['Backend']}")
                self.answers[answer.headers["Backend"]] += 1
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(repr(error))

    def stop(self):
        self.is_over.set()
        self.join()

    def reach(self, address):
        before = self.answers[address]
        cell.until(lambda: self.answers[address] > before, 10, f"{address} serves")


class Discovery(manual.Page):
    PAGE = "use/discovery.md"

    def setUp(self):
        super().setUp()
        os.environ["COORD_TEST_MARK"] = str(self.folder)
        self.addCleanup(health.kill_marked, f"COORD_TEST_MARK={self.folder}")
        self.addCleanup(os.environ.pop, "COORD_TEST_MARK")
        self.scene(cell.Cell(cell.sized(1, 3)))
        self.port = cell.free_ports(6)
        self.one, self.two, self.go, self.plain, self.three = (f"127.0.0.1:{self.port + i}" for i in range(1, 6))
        for host, address in (("10.0.0.7", self.one), ("10.0.0.8", self.two), ("10.0.0.9", self.three)):
            self.names.update({f"{host}:8080": address, f"{host} 8080": address.replace(":", " ")})
        self.names.update({"/etc/nginx": str(self.folder), "/run": str(self.folder)})
        self.program("nginx", f'exec {NGINX} -e stderr -p "{self.folder}" "$@"')
        self.http = "http { access_log off; " + "".join(
            f"{kind}_temp_path {self.folder};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        )

    def start(self, *command):
        return self.enterContext(cell.Running(command, **self._options()))

    def play_the_guide(self):
        template = self.documented("nginx with two backends", "mustache")
        template = template.replace("/run", str(self.folder)).replace("http {", self.http)
        template = template.replace(
            "listen 80;",
            f"listen 127.0.0.1:{self.port}; proxy_next_upstream off; "
            "proxy_read_timeout 10s; add_header Backend $upstream_addr always;",
        )
        (self.folder / "nginx.tmpl").write_text(template)
        (self.folder / "nginx.conf").write_text(f"pid {self.folder}/nginx.pid; events {{}} {self.http} }}")
        nginx = self.start("nginx", "-c", "nginx.conf", "-g", "daemon off;")
        self.addCleanup(nginx.wait)
        self.addCleanup(nginx.signal, signal.SIGTERM)  # its workers would outlive a KILL
        cell.until((self.folder / "nginx.pid").exists, 10, "nginx runs")
        self.follow("nginx with two backends")
        cell.until(lambda: cell.run(["curl", "-fs", f"127.0.0.1:{self.port}"]).returncode == 0, 10, "nginx serves")
        requests = Requests(self.port)
        requests.start()
        self.addCleanup(requests.stop)
        requests.reach(self.one)
        requests.reach(self.two)
        return requests

    def listed(self):
        return set(re.findall(r"server (\S+); #", (self.folder / "nginx.conf").read_text()))

    def register(self, name, address, *command, options=()):
        return self.start(
            "coordctl",
            "register",
            f"/services/api/{name}",
            address,
            *options,
            "--check",
            f"curl -fsS -o /dev/null {address}",
            "--",
            *command,
        )

    @staticmethod
    def backend_of(running):
        (pid,) = processes.children(running.process.pid)
        return pid

    def await_removal(self, address, what):
        cell.until(lambda: address not in self.listed(), 15, what)

    def test_the_guide_with_deploys_crashes_hangs_and_a_lost_machine(self):
        (self.folder / "backend.go").write_text(GO_BACKEND)
        built = cell.run(["go", "build", "-o", "backend", "backend.go"], 120, cwd=self.folder)
        self.assertEqual(built.returncode, 0, built.stderr)
        (self.folder / "plain.conf").write_text(
            f"pid plain.pid; daemon off; master_process off; events {{}} {self.http}"
            f"server {{ listen {self.plain}; return 200; }} }}"
        )
        requests = self.play_the_guide()
        commands = {
            self.one: ("one", "python3", "-m", "http.server", "--bind", *self.one.split(":")),
            self.go: ("go", "./backend", self.go),
            self.plain: ("plain", "nginx", "-c", "plain.conf"),
        }
        running = {self.one: self.running["a"]}

        def launch(address, *options):
            name, *command = commands[address]
            running[address] = self.register(name, address, *command, options=options)
            requests.reach(address)

        launch(self.go)
        launch(self.plain)
        for address in commands:
            running[address].signal(signal.SIGTERM)
            running[address].wait()
            self.assertNotIn(address, self.listed())
            launch(address, *(("--ttl", cell.sized("5s", "12s")) if address == self.plain else ()))
        self.assertEqual(requests.failures, [])

        os.kill(self.backend_of(running[self.go]), signal.SIGKILL)
        self.await_removal(self.go, "a crashed backend has left")
        hung = self.backend_of(running[self.one])
        lost = [running[self.plain].process.pid, self.backend_of(running[self.plain])]
        for pid in (hung, *lost):
            processes.pause(pid)
        self.await_removal(self.one, "a hung backend has left")
        self.await_removal(self.plain, "the backend of a lost machine has left")
        self.assertEqual(self.listed(), {self.two})
        os.kill(hung, signal.SIGCONT)
        cell.until(lambda: self.one in self.listed(), 10, "the backend is back")

    @cell.full_only
    def test_an_outage_stops_no_backend_and_fails_no_request(self):
        """The outage outlasts a lease and the default grace period of 45 s."""
        requests = self.play_the_guide()
        third = self.register("three", self.three, "python3", "-m", "http.server", "--bind", *self.three.split(":"))
        requests.reach(self.three)
        backends = [self.backend_of(running) for running in (self.running["a"], self.running["b"], third)]
        nodes = [self.cell.json("stat", f"/services/api/{name}")["instance"] for name in ("one", "two")]

        def all_is_well():
            return all(map(cell.is_alive, backends)) and not requests.failures and len(self.listed()) == 3

        self.cell.kill_all()
        cell.stays(all_is_well, 70, "the backends serve without the cell")
        self.cell.start()
        cell.stays(all_is_well, 20, "the backends serve when the cell is back")
        self.assertEqual(
            [self.cell.json("stat", f"/services/api/{name}")["instance"] for name in ("one", "two")], nodes
        )
        third.signal(signal.SIGTERM)
        self.await_removal(self.three, "a stopped backend has left after the outage")
        third.wait()
        requests.reach(self.one)
        self.assertEqual(requests.failures, [])
        print("requests:", requests.answers.total())

    def test_a_sidecar(self):
        self.follow("Beside a program")
        self.assertIsNone(health.value_at(self.cell, "/services/api/three"))
        (self.folder / "health").touch()
        self.start("python3", "-m", "http.server", "--bind", *self.three.split(":"))
        cell.until(lambda: health.value_at(self.cell, "/services/api/three") == self.three, 10, "it is registered")


if __name__ == "__main__":
    cell.main()
