#!/usr/bin/env python3
"""Each script with real programs of idioms.py has its result, under bash and dash.

Those with PostgreSQL, gpg, tmux, an SSH server or a long wait run only in tier all, and only where their programs are installed."""

import contextlib
import fcntl
import functools
import glob
import http.server
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import sys
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from support import cell, health
from idioms import CUT, DONE, DOWN, HELD, PROGRAMS, UP
from lock_holders import LONG

SIDE_BY_SIDE = 8
PATH = ":".join([cell.BIN, *glob.glob("/usr/lib/postgresql/*/bin"), os.environ["PATH"], "/usr/sbin"])
FOLDERS = "".join(f"{kind}_temp_path .; " for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
COMMANDS = {
    "step": 'touch begun; flock --shared gate true; [ "$1" ] || touch done',
    "begun": "until [ -e begun ]; do sleep .01; done; sleep .6",  # the guardian looks twice a second
    "idle": "exec perl -e 'sleep 300'",
    "server": "echo $$ >pid; exec idle",
    "up": "until [ -s pid ]; do sleep .01; done; cp pid seen; sleep .6",  # a server may remove its file
    "ngx": f'echo "pid pid; events {{}} http {{ access_log off; {FOLDERS} server {{ listen unix:$PWD/socket; }} }}" >conf\n'
    'exec nginx -e errors -p "$PWD" -c conf "$@"',
    "pg": "cp -a ../data data; ln -s data/postmaster.pid pid\n"
    """exec runuser -u nobody -- pg_ctl -D data -o "-k $PWD -h '' -F -c shared_buffers=1MB" "$@\"""",
    "myssh": "exec ssh -F /dev/null -i ../key -p $SSH_PORT -o HostName=127.0.0.1 -o LogLevel=ERROR -o StrictHostKeyChecking=no "
    '-o UserKnownHostsFile=/dev/null -o ControlMaster=auto -o ControlPath="$PWD/master" -o ControlPersist=300 "$@"',
    "relay": """exec perl -MIO::Socket::INET -MIO::Select -e '$s = IO::Socket::INET->new("127.0.0.1:$ARGV[0]");
        while (@r = IO::Select->new($s, \\*STDIN)->can_read) { sysread($r[0], $b, 9999) or exit; syswrite($r[0] == $s ? \\*STDOUT : $s, $b) }' $1""",
    "fetch": "git init -q clone && git -C clone -c credential.helper=cache fetch -q http://user:word@127.0.0.1:$GIT_PORT/origin/.git &&\n"
    "test -S .cache/git/credential/socket || kill $PPID",
    "encrypt": "echo x | gpg -q --batch --s2k-count 65536 --passphrase word -c -o x.gpg; gpg-connect-agent /bye",
}
NEEDS = {
    "ngx": "nginx",
    "pg": "pg_ctl",
    "myssh": "sshd",
    "encrypt": "gpg-agent",
    "tmux": "tmux",
    "ssh-agent": "ssh-agent",
    "script": "script",
}
SLOW = r"\b(pg|myssh|encrypt|tmux)\b|trap '' TERM|5s"


def lack_of(program):
    """Returns what the script needs and this machine lacks, or None."""
    words = set(re.findall(r"[\w-]+", program.script))
    if words & {"su", "runuser", "pg", "myssh"} and os.geteuid() != 0:
        return "root"
    return next((name for word, name in NEEDS.items() if word in words and not shutil.which(name, path=PATH)), None)


class Repository(http.server.SimpleHTTPRequestHandler):
    """It asks for a password, and takes any."""

    def log_message(self, *_):
        pass

    def do_GET(self):
        if "Authorization" in self.headers:
            return super().do_GET()
        self.send_response(401)
        self.send_header("WWW-Authenticate", "Basic realm=test")
        self.end_headers()


def working_in(folder):
    """Daemons overwrite their environment, but keep their folder or one below it."""
    for link in glob.glob("/proc/[0-9]*/cwd"):
        with contextlib.suppress(OSError):
            if pathlib.Path(os.readlink(link)).is_relative_to(folder):
                yield int(link.split("/")[2])


def is_step(pid):
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/comm").read_text() == "step\n"


def clear(folder):
    health.kill_marked(f"HOME={folder}\0")
    for pid in working_in(folder):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


class Programs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1, options=cell.STEADY))
        cls.top = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-programs-")))
        cls.top.chmod(0o755)
        (cls.top / "bin").mkdir()
        for name, text in COMMANDS.items():
            (cls.top / "bin" / name).write_text(f"#!/bin/sh\n{text}\n")
            (cls.top / "bin" / name).chmod(0o755)
        (cls.top / "bin/python3").symlink_to(sys.executable)
        cls.environment = {**cls.cell.environment(), "PATH": f"{cls.top}/bin:{PATH}", "no_proxy": "127.0.0.1"}
        cls.sh(
            "git init -q origin; cd origin; git -c user.name=a -c user.email=a@example commit -qm a --allow-empty; git update-server-info"
        )
        git = cls.enterClassContext(
            http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Repository, directory=cls.top))
        )
        threading.Thread(target=git.serve_forever, daemon=True).start()
        cls.addClassCleanup(git.shutdown)
        cls.environment["GIT_PORT"] = str(git.server_port)

    @classmethod
    def sh(cls, script):
        cell.run(["sh", "-ec", script], 60, cwd=cls.top, env=cls.environment, check=True)

    def play(self, shell, program):
        """Returns the row as it has turned out, and what coordctl has said."""
        here = pathlib.Path(tempfile.mkdtemp(dir=self.top))
        here.chmod(0o777)
        with contextlib.ExitStack() as stack:
            gate = stack.enter_context(open(here / "gate", "wb"))
            fcntl.flock(gate, fcntl.LOCK_EX)
            stack.callback(clear, here)
            verb, *options = shlex.split(program.command)
            environment = {
                name: value for name, value in self.environment.items() if not name.startswith(("XDG_", "GNUPG"))
            }
            holder = stack.enter_context(
                cell.Running(
                    [cell.COORDCTL, verb, *LONG, *options, "/" + here.name, "--", shell, "-c", program.script],
                    cwd=here,
                    env={**environment, "HOME": str(here)},
                )
            )

            def server():
                file = here / ("seen" if (here / "seen").exists() else "pid")
                return int(cell.until(lambda: file.exists() and file.read_text().split(), 30, "the server runs")[0])

            def is_settled():
                return (
                    holder.process.poll() is not None
                    or "waiting for process" in holder.complained()
                    or (here / "ready").exists()
                )

            cell.until(is_settled, 60, "coordctl has exited or waits")
            if program.step != CUT:
                fcntl.flock(gate, fcntl.LOCK_UN)
            if program.kills_server:
                os.kill(server(), signal.SIGKILL)
            if program.code == HELD:
                cell.stays(lambda: holder.process.poll() is None, 1, "coordctl keeps the lock")
            code = HELD if program.code == HELD else holder.wait(30)
            warns = re.search(r"coordctl: .*(ended|killed)", holder.complained())
            step = DONE if (here / "done").exists() else "runs on" if any(map(is_step, working_in(here))) else CUT
            return (
                program._replace(
                    code=code,
                    warns=bool(warns),
                    step=program.step and step,
                    server=program.server and (UP if cell.is_alive(server()) else DOWN),
                ),
                holder.complained(),
            )

    def check(self, programs):
        for lack in sorted({lack_of(program) for program in programs} - {None}):
            print("left out: the scripts that need", lack)
        runs = [
            (shell, p) for p in programs if not lack_of(p) for shell in ("bash", "dash")[: 1 if p.needs_bash else 2]
        ]
        with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
            for (shell, program), played in [(run, pool.submit(self.play, *run)) for run in runs]:
                with self.subTest(program.script, shell=shell, command=program.command):
                    result, said = played.result()
                    self.assertEqual(result, program, said)

    def test_the_quick_ones(self):
        self.check([p for p in PROGRAMS if not re.search(SLOW, f"{p.script} {p.command}")])

    @cell.full_only
    def test_the_slow_ones(self):
        if os.geteuid() == 0 and shutil.which("initdb", path=PATH):
            self.sh(
                "install -d -o nobody -m 700 data; runuser -u nobody -- initdb --no-sync --no-locale --wal-segsize=1 data"
            )
        self.check([p for p in PROGRAMS if re.search(SLOW, f"{p.script} {p.command}") and "myssh" not in p.script])

    @cell.full_only
    @unittest.skipUnless(
        os.geteuid() == 0 and shutil.which("sshd", path=PATH) and os.path.isdir("/run/sshd"),
        "needs root and an SSH server",
    )
    def test_those_with_ssh(self):
        self.environment["SSH_PORT"] = str(port := cell.free_ports(1))
        self.sh("for name in key host; do ssh-keygen -q -t ed25519 -N '' -f $name; done")
        settings = (
            f"ListenAddress=127.0.0.1:{port}",
            f"AuthorizedKeysFile={self.top}/key.pub",
            "PasswordAuthentication=no",
            "StrictModes=no",
            "PidFile=none",
        )
        self.enterContext(
            cell.Running(
                [
                    shutil.which("sshd", path=PATH),
                    "-De",
                    "-f",
                    "/dev/null",
                    "-h",
                    f"{self.top}/host",
                    *(f"-o{each}" for each in settings),
                ]
            )
        )

        def listens():
            with socket.socket() as client:
                return client.connect_ex(("127.0.0.1", port)) == 0

        cell.until(listens, 20, "sshd listens")
        self.check([p for p in PROGRAMS if "myssh" in p.script])


if __name__ == "__main__":
    cell.main()
