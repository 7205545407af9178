#!/usr/bin/env python3
"""coordd dev and coordctl without options. The file runs in a network namespace of its own."""

import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import unittest

from support import cell, manual, unshared


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class FirstMinute(unittest.TestCase):
    def setUp(self):
        self.assertIn(unshared.MARK, os.environ)
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.env = {k: v for k, v in os.environ.items() if not k.startswith(("COORD_", "XDG_"))}
        self.env["HOME"] = str(self.home)

    def dev(self, *options):
        running = self.enterContext(cell.Running([cell.COORDD, "dev", *options], env=self.env))
        cell.until(lambda: "ready" in running.lines() or running.process.poll() is not None, 30,
                   "the cell is ready")
        self.assertIn("ready", running.lines(), running.complained())
        return running

    def ctl(self, *words, **variables):
        return cell.run([cell.COORDCTL, *words], env={**self.env, **variables})

    def test_the_cell_is_private_found_and_reused(self):
        place = self.home / ".local/state/coord/dev"
        running = self.dev("--members", "3")
        self.assertIn(f"data: {place}", running.lines())
        self.assertEqual(place.stat().st_mode & 0o777, 0o700)
        self.assertEqual(self.ctl("put", "/first", "1").returncode, 0)
        cell.until(lambda: "/first" in self.ctl("__complete", "get", "/f").stdout, 20, "completion")
        self.assertEqual(self.ctl("get", "/first", COORD_ENDPOINTS="").returncode, 2)

        second = cell.run([cell.COORDD, "dev"], env=self.env)
        self.assertEqual(second.returncode, 10)
        self.assertIn(f"the cell in {place} is already running on port 7400", second.stderr)

        running.signal(signal.SIGTERM)
        self.assertEqual(running.wait(), 0)
        self.dev()
        members = json.loads(self.ctl("status", "--json").stdout)["members"]
        self.assertEqual([m["address"] for m in members], [f"127.0.0.1:{7400 + i}" for i in range(3)])
        first = cell.until(lambda: json.loads(self.ctl("status", "--json").stdout)["members"][0]["pid"],
                           20, "member 1 answers")
        os.kill(first, signal.SIGKILL)
        cell.until(lambda: not cell.is_alive(first) and not listens(7400), 10, "member 1 is gone")
        done = self.ctl("--deadline", "30s", "get", "/first")
        self.assertEqual(done.stdout, "1\n", done.stderr)

    def test_each_kind_of_cell_starts_after_the_others(self):
        for options, folder in (((), "dev"), (("--cells", "a,b"), "dev-cells"), (("--memory",), "dev-memory"),
                                (("--memory", "--cells", "a,b"), "dev-memory-cells")):
            running = self.dev("--members", "1", *options)
            self.assertIn(f"data: {self.home}/.local/state/coord/{folder}", running.lines())
            running.signal(signal.SIGTERM)
            self.assertEqual(running.wait(), 0)
        other = cell.run([cell.COORDD, "dev", "--cells", "a,c"], env=self.env)
        self.assertIn("give --cells a,b, delete that directory, or give another --dir", other.stderr)

    def test_a_member_that_ends_with_the_same_signal_is_not_reported_dead(self):
        running = self.dev("--members", "1")
        member = json.loads(self.ctl("status", "--json").stdout)["members"][0]["pid"]
        running.signal(signal.SIGSTOP)
        running.signal(signal.SIGTERM)
        os.kill(member, signal.SIGTERM)
        cell.until(lambda: not cell.is_alive(member), 10, "the member has ended")
        running.signal(signal.SIGCONT)
        self.assertEqual(running.wait(), 0)
        self.assertEqual([line for line in running.lines() if "died" in line], [])

    def test_xdg_state_home_is_used_if_it_is_absolute(self):
        self.env["XDG_STATE_HOME"] = str(self.home / "state")
        self.assertIn(f"data: {self.home}/state/coord/dev", self.dev("--members", "1").lines())
        done = cell.run([cell.COORDD, "dev"], env={"XDG_STATE_HOME": "state", "PATH": os.defpath})
        self.assertEqual(done.returncode, 2)
        self.assertIn("--dir is missing", done.stderr)

    def test_a_taken_port_is_named_and_nothing_is_left(self):
        with socket.create_server(("127.0.0.1", 7404)):
            done = cell.run([cell.COORDD, "dev"], env=self.env)
        self.assertEqual(done.returncode, 10)
        self.assertIn("port 7404 is taken by another process; stop it, or choose", done.stderr)
        self.assertEqual(list(self.home.iterdir()), [])

    def test_without_a_command_coordctl_does_not_wait_on_a_pipe(self):
        self.dev("--members", "1")
        reader, writer = os.pipe()
        with open(reader, "rb") as idle, open(writer, "wb"):
            done = subprocess.run([cell.COORDCTL], env=self.env, stdin=idle, capture_output=True, text=True,
                                  timeout=cell.deadline(10), check=False)
        self.assertEqual((done.returncode, done.stdout), (2, ""))
        self.assertIn("Piped commands need endpoints, or -f -", done.stderr)

    def test_without_a_cell_coordctl_says_where_it_looked(self):
        done = self.ctl("--deadline", "1h", "ls", "/")
        self.assertEqual(done.returncode, 2)
        self.assertIn("no cell answers on 127.0.0.1:7400; start one with 'coordd dev'", done.stderr)


class Readme(manual.DevPage):
    """The other tests of pages set COORD_ENDPOINTS, which a reader of the README has not done."""

    PAGE = "../README.md"

    def _options(self):
        return {"env": {"PATH": f"{cell.BIN}:{os.environ['PATH']}", "HOME": str(self.folder)}, "cwd": self.folder}

    def test_its_commands_need_no_variable(self):
        self.assertIn(unshared.MARK, os.environ)
        self.follow("Use it")


if __name__ == "__main__":
    unshared.main()
