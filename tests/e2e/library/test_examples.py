#!/usr/bin/env python3
"""Builds the programs of docs/use/library.md as a user would, and runs them through their failures."""

import contextlib
import os
import pathlib
import signal
import socket
import tempfile
import unittest

from support import cell, secure
from support.examples import build_example, build_program, read
from support.processes import children


class Examples(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(members=1, options=cell.STEADY))
        cls.top = cls.enterClassContext(tempfile.TemporaryDirectory())

    def start(self, name, *arguments, **environment):
        program = os.path.join(self.top, name)
        if not os.path.exists(program):
            build_example(name, self.top)
        return self.enterContext(
            cell.Running([program, *arguments], env={**self.cell.environment(), **environment}))

    def stop(self, running):
        running.process.terminate()
        self.assertEqual(running.wait(30), 0, running.complained())

    def content(self, path):
        return self.cell.ctl("get", path).stdout.strip()

    def wait_content(self, path, content):
        cell.until(lambda: self.content(path) == content, 30, f"{path} holds {content}")

    def kill_session(self, running):
        session, = (s["session"] for s in self.cell.json("session", "ls")["sessions"]
                    if s["pid"] == running.process.pid)
        self.cell.ok("session", "kill", str(session))

    def test_cron_runs_each_slot_once_and_retries_a_failure(self):
        self.assertEqual(self.start("cron", "1", "sh", "-c", "exit 3").wait(30), 3)
        for slot in "12":
            hosts = [self.start("cron", slot, "echo", "ran") for _ in range(3)]
            self.assertEqual([host.wait(30) for host in hosts], [0, 0, 0])
            self.assertEqual("".join(host.said() for host in hosts), "ran\n")
        host = self.start("cron", "3", "sh", "-c", "echo $$; exec sleep 600")
        command = int(host.line())
        host.process.kill()
        cell.until(lambda: not os.path.exists(f"/proc/{command}"), 30, "the command is dead")

    def test_the_standby_takes_over_from_the_primary(self):
        first = self.start("primary", "a")
        self.wait_content("/demo/state", "a")
        self.assertEqual(len(os.listdir(f"/proc/{first.process.pid}/task")), 1)
        second = self.start("primary", "b")
        self.cell.wait_in_line("/demo/primary")
        self.kill_session(first)
        self.wait_content("/demo/state", "b")
        self.assertEqual(first.line(1), "standby")
        third = self.start("primary", "c")
        self.cell.wait_in_line("/demo/primary", 2)
        self.stop(third)  # during its campaign
        self.stop(second)
        self.wait_content("/demo/state", "a")
        self.stop(first)

    def wait_balanced(self, pool):
        def shards(worker):
            last = {int(shard): verb for verb, shard in map(str.split, worker.lines())}
            return sorted(shard for shard, verb in last.items() if verb == "took")
        wanted = [list(range(i, 8, len(pool))) for i in range(len(pool))]
        cell.until(lambda: [shards(worker) for worker in pool] == wanted, 30, "shards are divided")

    def test_workers_divide_the_shards_after_each_change(self):
        pool = []
        for _ in range(3):
            pool.append(self.start("workers"))
            self.wait_balanced(pool)
        self.kill_session(pool[0])
        pool.append(pool.pop(0))  # it joins again, as the newest
        while pool:
            self.wait_balanced(pool)
            self.stop(pool.pop())

    def test_a_worker_with_a_new_name_waits_for_its_old_session(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        certs, link = secure.Certs(top), os.path.join(top, "current")
        options = ("--tls", "allow", "--tls-dir", str(certs.dir / "member-1"))
        self.cell = self.enterContext(cell.Cell(members=1, options=options))
        self.cell.ok("acl", "set", "/", "known=write")
        os.symlink(certs.user("alice"), link)
        self.start("workers", COORD_TLS=link).line(seconds=30)
        old = self.cell.ok("ls", "/demo/workers").split()
        os.unlink(link)
        os.symlink(certs.user("bob"), link)
        self.cell.kill_all()
        self.cell.start()

        def joined():
            names = self.cell.ctl("ls", "/demo/workers").stdout.split()
            return names if set(names) - set(old) else None
        self.assertEqual(len(cell.until(joined, 60, "it has joined again")), 1)

    def test_the_leader_ends_cleanly_at_int_and_when_its_work_is_done(self):
        leader = self.start("lead", "/leader", "a")
        self.assertIn("a leads as ", leader.line())
        leader.signal(signal.SIGINT)
        self.assertEqual(leader.wait(), 0, leader.complained())
        self.assertEqual(self.cell.ctl("leader", "/leader").returncode, 1)
        source = pathlib.Path(self.top, "once.c")
        source.write_text(read("docs/examples/lead.c").replace("while (coord_lock_sleep", "if (coord_lock_sleep"))
        cell.run([build_program(source, self.top + "/once"), "/leader", "b"], env=self.cell.environment(), check=True)

    def test_the_server_refuses_bad_requests_and_leaves_no_nodes(self):
        port = cell.free_ports(1)
        server = self.start("server", str(port))
        peer = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        peer.settimeout(cell.deadline(30))
        peer.connect(("127.0.0.1", port))

        def ask(request):
            with contextlib.suppress(ConnectionRefusedError):
                peer.send(request)
                return peer.recv(256).decode()
        self.assertRegex(cell.until(lambda: ask(b"7\n"), 30, "it listens"), ":/demo/accounts/7$")
        for request in b"", b"seven", b"7/8", b"9" * 100:
            self.assertIn("not the number", ask(request))
        cell.until(lambda: self.cell.ctl("stat", "/demo/accounts").returncode == 1, 30, "no node is left")
        server.signal(signal.SIGINT)
        self.assertEqual(server.wait(), 0, server.complained())

    def test_forked_workers_serve_and_are_replaced(self):
        server = self.start("prefork")
        address = cell.until(lambda: self.content("/demo/server"), 30, "it is announced")

        def ticket():
            port = int(address.split(":")[1])
            with socket.create_connection(("127.0.0.1", port), cell.deadline(30)) as peer:
                return int(peer.recv(64))
        tickets = [ticket() for _ in range(5)]
        workers = set(children(server.process.pid))
        for worker in workers:
            os.kill(worker, signal.SIGKILL)
        cell.until(lambda: not workers & set(children(server.process.pid)), 30, "the workers are reaped")
        tickets += [ticket() for _ in range(5)]
        self.assertEqual(tickets, sorted(set(tickets)))
        self.assertEqual(self.content("/demo/server"), address)
        self.stop(server)
        self.assertEqual(self.content("/demo/server"), "")


if __name__ == "__main__":
    cell.main()
