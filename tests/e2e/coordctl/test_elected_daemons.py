#!/usr/bin/python3
"""nginx and PostgreSQL, kept in the foreground as the changelog says, fail over under an election, and never run twice."""

import os
import pathlib
import shutil
import signal
import socket
import tempfile
import unittest

from support import cell, narrow, postgres

NGINX = """pid nginx.pid; error_log error.log; events {}
http { access_log off; server { listen unix:%s; return 200; } }"""
# Every process of a service inherits the descriptor, so flock fails while one of the former leader's lives.
START = 'exec 9>>"$0"; flock -n 9 || echo twice >&9; echo start >&9; exec "$@"'


class ElectedDaemons(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(narrow.NarrowCell(1))

    def cut(self, _):
        self.cell.proxies.signal(signal.SIGSTOP)

    def check(self, command, pid_file, address):
        """All candidates start the service from the same files, as machines with a shared disk do."""
        starts = pathlib.Path(self.cell.top, "starts")

        def campaign(*options):
            words = (
                "elect",
                *options,
                "--ttl",
                "5s",
                "/service",
                "--value",
                "v",
                "--",
                "sh",
                "-c",
                START,
                str(starts),
                *command,
            )
            return self.enterContext(self.cell.begin(*words))

        candidates = []

        def await_service(candidate):
            candidates.append(candidate)
            cell.until(
                lambda: starts.exists() and starts.read_text().count("start") == len(candidates), 60, "it has started"
            )

            def answers():
                with socket.socket(socket.AF_UNIX) as client:
                    return client.connect_ex(str(address)) == 0

            cell.until(answers, 30, "the service answers")
            self.assertIsNone(candidate.process.poll(), candidate.complained())

        def kill_service(_):
            os.kill(int(pid_file.read_text().split()[0]), signal.SIGKILL)

        faults = [
            (lambda leader: leader.signal(signal.SIGKILL), -signal.SIGKILL),
            (lambda _: self.cell.ok("resign", "/service"), 76),
            *cell.sized([], [(kill_service, 137), (lambda leader: leader.signal(signal.SIGTERM), 0), (self.cut, 76)]),
        ]
        await_service(leader := campaign())
        for count, (disturb, code) in enumerate(faults, 1):
            # Only the successor of a leader that is cut off bypasses the proxy.
            standby = campaign(*(["--endpoints", self.cell.servers[0].listen] if disturb == self.cut else []))
            self.cell.wait_in_line("/service")
            self.assertEqual(starts.read_text(), "start\n" * count)
            disturb(leader)
            self.assertEqual(leader.wait(30), code)
            await_service(leader := standby)
        leader.signal(signal.SIGTERM)
        leader.wait(30)
        self.assertEqual(starts.read_text(), "start\n" * (len(faults) + 1))
        self.assertEqual(cell.run(["flock", "-n", starts, "true"]).returncode, 0)

    def test_nginx(self):
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coord-nginx-")))
        folders = "".join(
            f"{kind}_temp_path {top}/{kind}; " for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        )
        (top / "nginx.conf").write_text((NGINX % (top / "socket")).replace("http { ", "http { " + folders))
        nginx = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
        # A killed nginx leaves its socket behind.
        command = ["sh", "-c", 'rm -f "$0"; exec "$@"', str(top / "socket"), nginx, "-p", str(top), "-c", "nginx.conf"]
        self.check([*command, "-g", "daemon off;"], top / "nginx.pid", top / "socket")

    @cell.full_only
    def test_postgres(self):
        server, _ = postgres.prepare(self)
        top = pathlib.Path(server[server.index("-k") + 1])
        self.check(server, top / "data/postmaster.pid", top / ".s.PGSQL.5432")


if __name__ == "__main__":
    cell.main()
