#!/usr/bin/env python3
"""Plays the recipe for Redis of services.md. A machine is a folder and a loopback address, and
this test does systemd's part: it starts the commands of the two units with their settings."""

import os
import pathlib
import re
import shlex
import signal
import socket
import threading
import time

from support import cell, health, manual

UNIT = pathlib.Path(cell.ROOT, "tools/coordctl/coord-elect@.service").read_text()


def settings_in(lines):
    return dict(line.split("=", 1) for line in lines if "=" in line)


class Machine:
    def __init__(self, test, number):
        self.test, self.host, self.top = test, f"127.0.0.{number}", test.folder / str(number)
        self.data = self.top / "var/lib/redis"
        for folder in (self.data, self.top / "usr/local/bin"):
            folder.mkdir(parents=True)
        test.names.update({name: f"{self.top}{name}" for name in ("/etc", "/usr/local", "/var/lib/redis")})
        test.names.update({"10.0.0.7": self.host, "6379": str(test.port), "a:7400,b:7400,c:7400": test.cell.endpoints})
        script = self.top / "usr/local/bin/redis-role"
        script.write_text(test._real(test.documented("The script", "sh"), ""))
        script.chmod(0o755)
        test.follow("The units")
        defaults = re.search("^Environment=(.*)", UNIT, re.M)[1].replace("%i", "redis").split()
        self.settings = {
            "ELECT_OPTIONS": "",
            **settings_in(defaults),
            **settings_in((self.top / "etc/coord/elect/redis.conf").read_text().splitlines()),
        }
        self.replica = self.elect = None

    def start(self, unit):
        """Expands ExecStart= as systemd does."""
        command = []
        for word in re.search("^ExecStart=(.*)", unit, re.M)[1].split():
            if re.fullmatch(r"\$\w+", word):
                command += shlex.split(self.settings[word[1:]])
            else:
                command.append(re.sub(r"\$\{(\w+)\}", lambda found: self.settings[found[1]], word))
        environment = {**self.test._options()["env"], **self.settings, "COORD_TEST_MARK": str(self.test.folder)}
        return self.test.enterContext(cell.Running(command, env=environment))

    def start_replica(self):
        self.replica = self.start((self.top / "etc/systemd/system/redis-replica.service").read_text())

    def start_elect(self):
        self.elect = self.start(UNIT)

    def ask(self, *command, of_replica=False):
        where = (
            ["-s", str(self.data / "replica/socket")] if of_replica else ["-h", self.host, "-p", str(self.test.port)]
        )
        return cell.run(["redis-cli", *where, *command], env={**os.environ, **self.settings}).stdout.strip()

    def await_primary(self):
        cell.until(lambda: self.ask("get", "has-data") == "1", 15, f"{self.host} is the primary")


class Writer(threading.Thread):
    """Writes to one Redis on one connection, and notes when the last write was acknowledged."""

    def __init__(self, machine):
        super().__init__(daemon=True)
        self.connection = socket.create_connection((machine.host, machine.test.port))
        self.password, self.last = machine.settings["REDISCLI_AUTH"], None

    def run(self):
        with self.connection, self.connection.makefile("rb") as answers:
            try:
                self.connection.sendall(f"AUTH {self.password}\r\n".encode())
                while answers.readline() == b"+OK\r\n":
                    self.last = time.monotonic()
                    time.sleep(0.02)
                    self.connection.sendall(b"SET written yes\r\n")
            except OSError:
                pass  # the server has ended


class Redis(manual.Page):
    PAGE = "use/services.md"

    def test_the_recipe(self):
        self.addCleanup(health.kill_marked, f"COORD_TEST_MARK={self.folder}")
        self.scene(cell.Cell(1))
        self.program("systemctl", "")
        self.port = cell.free_ports(1)
        first, empty, standby = machines = [Machine(self, number) for number in (2, 3, 4)]
        for machine in machines:
            machine.start_replica()
            machine.start_elect()
        for machine in machines:
            cell.until(lambda: "the replica has no data" in machine.elect.complained(), 10, "it is unfit")
        self.assertIsNone(self.cell.lock("/services/redis"))

        # This replica cannot log in to a primary, so it stays empty.
        cell.until(lambda: empty.ask("config", "set", "masterauth", "wrong", of_replica=True) == "OK", 10, "it runs")
        (first.data / "seed").touch()
        first.await_primary()
        self.assertEqual(first.ask("set", "precious", "data"), "OK")
        for machine in (first, standby):
            cell.until(lambda: machine.ask("get", "precious", of_replica=True) == "data", 15, "it has the data")
        self.cell.wait_in_line("/services/redis", 1)

        writer = Writer(first)
        writer.start()
        cell.until(lambda: writer.last, 10, "the writer is connected")
        pid = int(re.search(r"process_id:(\d+)", first.ask("info", "server"))[1])
        os.kill(pid, signal.SIGSTOP)
        frozen = time.monotonic()
        cell.until(lambda: standby.ask("set", "after", "yes") == "OK", 15, "the standby takes a write")
        replaced = time.monotonic()
        self.assertFalse(cell.is_alive(pid))
        cell.measured("seconds until a frozen primary is replaced", replaced - frozen)
        writer.join()
        self.assertLess(writer.last, replaced)
        self.assertEqual((first.elect.wait(), standby.ask("get", "precious")), (77, "data"))

        # With no other candidate, the empty machine still does not lead. The first one then returns.
        standby.elect.signal(signal.SIGTERM)
        standby.elect.wait()
        cell.stays(lambda: self.cell.lock("/services/redis") is None, cell.sized(1, 10), "nobody leads")
        first.start_elect()
        first.await_primary()
        self.assertEqual(first.ask("get", "precious"), "data")
        self.assertNotIn(": healthy", empty.elect.complained())


if __name__ == "__main__":
    cell.main()
