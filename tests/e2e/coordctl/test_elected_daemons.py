#!/usr/bin/python3
"""nginx and `pg_ctl start` put themselves into the background. Under an election they fail over, and never run twice."""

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

        def await_service(candidate):
            cell.until(
                lambda: "leading while" in candidate.complained() or candidate.process.poll() is not None,
                60,
                "it has started",
            )
            self.assertIsNone(candidate.process.poll(), candidate.complained())

            def answers():
                with socket.socket(socket.AF_UNIX) as client:
                    return client.connect_ex(str(address)) == 0

            cell.until(answers, 30, "the service answers")

        def kill_service(_):
            os.kill(int(pid_file.read_text().split()[0]), signal.SIGKILL)

        faults = [
            (lambda leader: leader.signal(signal.SIGKILL), -signal.SIGKILL),
            (lambda _: self.cell.ok("resign", "/service"), 76),
            *cell.sized([], [(kill_service, 137), (lambda leader: leader.signal(signal.SIGTERM), 143), (self.cut, 76)]),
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
        self.check(command, top / "nginx.pid", top / "socket")

    @cell.full_only
    def test_pg_ctl_start(self):
        server, _ = postgres.prepare(self)
        at = next(i for i, word in enumerate(server) if word.endswith("/postgres"))
        top = pathlib.Path(server[server.index("-k") + 1])
        pg_ctl = server[at].removesuffix("postgres") + "pg_ctl"
        command = [*server[:at], pg_ctl, "start", "-D", "data", "-l", "log", "-o", f"-k {top} -h '' -F"]
        self.check(command, top / "data/postmaster.pid", top / ".s.PGSQL.5432")


if __name__ == "__main__":
    cell.main()
