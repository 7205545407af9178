#!/usr/bin/env python3
"""Puts every long-running example through one table of faults. Each has its own cell, and all run side by side."""

import collections
import concurrent.futures
import contextlib
import itertools
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
import unittest

from support import cell, clients, cuts, examples, gateways, manual, package

FOLDER = pathlib.Path(cell.ROOT, "docs/examples")
SHORT_PROGRAMS = {"cron", "fence_sqlite", "lock"}


def until(condition, what):
    """Polls slowly, because most waits last a whole lease."""
    return cell.until(condition, 60, what, pause_s=1)


class Example(contextlib.ExitStack):
    """All copies of an example append to one file, which so has the true order of their lines."""

    has_rival = False
    status_at_term = 0

    def __init__(self, name, *arguments, library=None):
        super().__init__()
        self.name, self.arguments, self.library = name, arguments, library
        self.values = (f"value-{i}" for i in itertools.count())

    def build(self):
        flags = clients.succeed("pkg-config", "--cflags", "--libs", self.library).split() if self.library else []
        return [examples.build_example(self.name, self.cell.top, *flags)]

    def start(self, endpoints, **environment):
        arguments = [word.replace("ENDPOINTS", endpoints) for word in self.arguments]
        command = ["sh", "-c", 'exec "$@" >>"$0"', str(self.log), *self.command, *arguments]
        environment.update(package.environment(self.cell), COORD_ENDPOINTS=endpoints)
        copy = self.enter_context(cell.Running(command, env=environment, stdin=subprocess.PIPE))
        copy.owner = copy.process.pid  # the process that has the sessions
        return copy

    def lines(self):
        return self.log.read_text().split("\n")[:-1]

    def sessions(self, copy):
        return {s["session"] for s in self.cell.json("session", "ls")["sessions"] if s["pid"] == copy.owner}

    def works(self):
        """Waits until a copy shows that it works."""
        raise NotImplementedError

    def check_order(self):
        """Fails if the lines show that two copies have worked at once."""

    def cut(self, sessions):
        self.network.cut = self.cell.servers[0].pid

    def expire(self, sessions):
        for session in sessions:
            self.enter_context(self.cell.begin("session", "kill", str(session)))

    def have_ended(self, sessions):
        log = pathlib.Path(self.cell.servers[0].log).read_text()
        return sessions <= set(map(int, re.findall(r"what=(?:ended|expired) session=(\d+)", log)))

    def stop(self, copy):
        assert copy.process.poll() is None, copy.complained()
        copy.signal(signal.SIGTERM)
        assert copy.wait(10) == self.status_at_term, (copy.process.returncode, copy.complained())

    def survive(self, fault):
        rival = self.start(self.cell.endpoints) if self.has_rival else None
        if rival:
            until(lambda: self.sessions(rival), "the rival has a session")
        sessions = until(lambda: self.sessions(self.copy), "it has a session")
        fault(sessions)
        until(lambda: self.have_ended(sessions), "its sessions have ended")
        if rival:
            self.works()
        self.network.cut = 0
        if rival:
            self.stop(rival)
        self.works()
        self.check_order()

    def play(self):
        with self:
            self.network = self.enter_context(cuts.Network())
            self.cell = cuts.ProxiedCell(self.network, 1)
            self.callback(self.cell.close)
            # A cut of the proxy spares the rival and coordctl, which go straight to the server.
            self.proxy, self.cell.endpoints = self.cell.endpoints, self.cell.servers[0].address
            self.log = pathlib.Path(self.cell.top, "lines")
            self.log.touch()
            self.command = self.build()
            self.copy = self.start(self.proxy)
            time.sleep(11)  # a client that waits for its cell gives up after 10 s
            self.cell.init()
            self.cell.start()
            self.works()
            self.survive(self.cut)
            self.survive(self.expire)
            self.copy.signal(signal.SIGKILL)
            self.copy.wait()
            self.log.write_text("")
            self.copy = self.start(self.proxy)
            self.works()
            self.cell.servers[0].pause()
            self.stop(self.copy)


class Leader(Example):
    has_rival = True

    def works(self):
        known = len(self.lines())
        until(lambda: len(self.lines()) > known or self.copy.process.poll() is not None, "a copy leads")
        assert self.copy.process.poll() is None, self.copy.complained()

    def check_order(self):
        tokens = [int(re.search(r"(?:token |:x:)(\d+)", line)[1]) for line in self.lines()]
        assert tokens == sorted(tokens) and len(set(tokens)) >= 3, tokens


class Writer(Leader):
    """A leader that writes under its fence, and prints a line after each write."""

    node = "/scheduler/last-run"

    def generation(self):
        return self.cell.json("stat", self.node)["content_generation"]

    def works(self):
        super().works()
        known = self.generation()
        until(lambda: self.generation() > known, "a copy writes")


class C(Writer):
    node = "/demo/state"


class Python(Writer):
    status_at_term = -signal.SIGTERM

    def build(self):
        program = manual.blocks("use/python.md", "Lead")[0].text
        return [sys.executable, "-u", "-c", program.replace("range(3)", "range(10**9)")]


class BehindGateway(Writer):
    def start(self, endpoints):
        gateway = gateways.Gateway(self.cell, "--no-token", "--endpoints", endpoints)
        gateway.start()
        self.callback(gateway.kill)
        copy = super().start(endpoints, COORD_GATEWAY=gateway.url)
        copy.owner = gateway.process.pid
        return copy


class Go(BehindGateway):
    def build(self):
        clients.succeed("go", "build", "-o", self.cell.top + "/lead", "./lead", cwd=FOLDER / "go")
        return [self.cell.top + "/lead"]


class Java(BehindGateway):
    status_at_term = 128 + signal.SIGTERM

    def build(self):
        path = f"{self.cell.top}:{clients.GSON}"
        sources = FOLDER / "java/Lead.java", *clients.ROOT.glob("libcoord/java/src/main/**/*.java")
        options = ("-J" + option for option in clients.SHORT_LIVED_JVM)
        clients.succeed("javac", *options, "-cp", path, "-d", self.cell.top, *sources)
        return ["java", *clients.SHORT_LIVED_JVM, "-cp", path, "Lead"]


class JavaScript(BehindGateway):
    def build(self):
        shutil.copytree(clients.ROOT / "libcoord/js", self.cell.top + "/node_modules/coord-client")
        return ["node", shutil.copy(FOLDER / "js/lead.mjs", self.cell.top)]


class Workers(Example):
    has_rival, count = True, 8

    def changes(self):
        return [(shard, verb == "took") for verb, shard in map(str.split, self.lines())]

    def works(self):
        until(lambda: sum(dict(self.changes()).values()) == self.count, "everything has an owner")

    def check_order(self):
        held = collections.defaultdict(bool)
        for what, is_taken in self.changes():
            assert held[what] != is_taken, self.lines()
            held[what] = is_taken


class Primary(Workers):
    count = 1

    def changes(self):
        return [("role", line != "standby") for line in self.lines()]


class Follower(Example):
    def show(self, value):
        self.cell.ok("put", "--parents", "/demo/config", value)

    def works(self):
        self.show(value := next(self.values))
        until(lambda: value in self.log.read_text(), "it prints " + value)


class Children(Follower):
    status_at_term = -signal.SIGTERM

    def show(self, value):
        self.cell.ok("create", "/" + value)


class Setting(Follower):
    status_at_term = -signal.SIGTERM

    def show(self, value):
        super().show(value)
        self.copy.process.stdin.write(b"line\n")
        self.copy.process.stdin.flush()


class Watcher(Follower):
    status_at_term = -signal.SIGTERM

    def build(self):
        program = re.search(r"(?s)```c\n(.*?)```", examples.read("docs/use/watches.md"))[1]
        source = pathlib.Path(self.cell.top, "watcher.c")
        source.write_text(program.replace("127.0.0.1:7400", self.proxy).replace("/app/", "/demo/"))
        return [examples.build_program(source, self.cell.top + "/watcher", "-Wno-unused-parameter")]


class Service(Follower):
    def start(self, endpoints):
        self.arguments = "web", next(self.values)
        return super().start(endpoints)

    def show(self, value):
        self.cell.ok("put", "--parents", "/service/config", value)

    def works(self):
        super().works()
        until(lambda: "members web=" + self.arguments[1] in self.lines(), "it is a member")
        known = len(self.lines())
        until(lambda: any(line.startswith("checkpoint") for line in self.lines()[known:]), "it writes")


class Prefork(Example):
    def ticket(self):
        if address := self.cell.ctl("get", "/demo/server").stdout:
            with contextlib.suppress(OSError), socket.create_connection(address.strip().split(":"), 30) as peer:
                return peer.recv(64).strip().isdigit()

    def works(self):
        until(self.ticket, "it gives a ticket")


class Server(Example):
    def answers(self):
        with contextlib.suppress(OSError), socket.socket(type=socket.SOCK_DGRAM) as peer:
            peer.settimeout(2)
            peer.sendto(b"7", ("127.0.0.1", int(self.arguments[0])))
            return peer.recv(256).endswith(b":/demo/accounts/7")

    def works(self):
        until(self.answers, "it serves under a lock")


class Table(unittest.TestCase):
    def test_a_late_cell_a_cut_an_expiry_a_kill_and_term_in_an_outage(self):
        rows = [
            C("lead", "/leader", "a"),
            Server("server", str(cell.free_ports(1))),
            Primary("primary", "a"),
            Workers("workers"),
            Service("service"),
            Prefork("prefork"),
            Children("children", "ENDPOINTS", "/"),
            Setting("setting", "ENDPOINTS", "/demo/config"),
            Follower("loop_poll", "/demo/config"),
            Follower("loop_libuv", "/demo/config", library="libuv"),
            Follower("loop_glib", "/demo/config", library="glib-2.0"),
            Watcher("watches.md"),
            Python("python.md"),
            Go("go"),
            Java("java"),
            JavaScript("js"),
        ]
        self.assertEqual({path.stem for path in FOLDER.glob("*.c")} - {row.name for row in rows}, SHORT_PROGRAMS)
        with concurrent.futures.ThreadPoolExecutor(len(rows)) as pool:
            for row, played in [(row, pool.submit(row.play)) for row in rows]:
                with self.subTest(row.name):
                    played.result()


if __name__ == "__main__":
    cell.main()
