#!/usr/bin/env python3
"""coordctl top: what it shows, to whom, and what it does to a terminal."""

import contextlib
import fcntl
import json
import os
import pty
import re
import select
import struct
import subprocess
import termios
import unicodedata
import unittest

from support import cell, secure

CHANGER = os.path.join(cell.HELPERS, "changer")
ONCE = "top", "-n", "1", "--interval", "200ms"


def paths(entries):
    return [entry["path"] for entry in entries]


class Terminal:
    def __init__(self, test, rows, columns):
        self.test, self.rows, self.columns, self.said = test, rows, columns, bytearray()
        self.master, self.slave = pty.openpty()
        test.addCleanup(os.close, self.master)
        test.addCleanup(os.close, self.slave)
        fcntl.ioctl(self.slave, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def start(self, launcher, *operands, stdin):
        top = cell.spawn([*launcher, cell.COORDCTL, "top", "--interval", "100ms", *operands], stdin=stdin,
                         stdout=self.slave, env={**self.test.cell.environment(), "TERM": "xterm"})
        self.test.addCleanup(top.wait)
        self.test.addCleanup(top.kill)
        return top

    def wait_for(self, text):
        def shows():
            while select.select([self.master], [], [], 0)[0]:
                self.said.extend(os.read(self.master, 65536))
            return text.encode() in self.said
        cell.until(shows, 20, f"the terminal shows {text!r}")

    def check_bounds(self):
        for row, line in re.findall(r"\033\[(\d+)H(?:\033\[7m)?([^\033]*)", self.said.decode(errors="ignore")):
            self.test.assertLessEqual(int(row), self.rows)
            self.test.assertLess(sum(1 + (unicodedata.east_asian_width(c) == "W") for c in line), self.columns)


class Top(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1, options=cell.STEADY))

    def frame(self, is_wanted, what):
        def look():
            frame = self.cell.json(*ONCE)
            return is_wanted(frame) and frame
        return cell.until(look, 20, what)

    def test_a_writer_shows_in_rates_sessions_paths_and_slow_writes(self):
        self.cell.ok("put", "/hot", "")
        with cell.Running([CHANGER, "9999999", "10000", "/hot"], env=self.cell.environment()) as writer:
            frame = self.frame(lambda f: f["rates"]["writes_per_s"] > 5 and f["busiest_paths"]
                               and any("pid" in s for s in f["busiest_sessions"][:1]), "writes")
            self.assertEqual(frame["busiest_paths"][0]["path"], "/hot")
            self.assertEqual(frame["busiest_sessions"][0]["pid"], writer.process.pid)
            self.assertLess(frame["rates"]["writes_per_s"], 1000)
            frame = self.frame(lambda f: f["rates"]["write_p50_us"] and "/hot" in paths(f["slowest_writes"]), "latencies")
        self.assertLessEqual(frame["rates"]["write_p50_us"], frame["rates"]["write_max_us"])
        times = [w["total_us"] for w in frame["slowest_writes"]]
        self.assertEqual(times, sorted(times, reverse=True))
        self.assertLessEqual(len(times), 10)

    def test_the_most_contended_lock_is_first_and_names_who_waits(self):
        waiters = []
        for path, count in ("/queue/a", 1), ("/queue/b", 2), ("/queue/c", 0):
            self.enterContext(self.cell.begin("lock", path)).line()
            waiters = waiters + [self.enterContext(self.cell.begin("lock", path)) for _ in range(count)]
        frame = self.frame(lambda f: f["waiters_count"] == 3, "all wait")
        self.assertEqual(paths(frame["contended_locks"]), ["/queue/b", "/queue/a"])
        self.assertRegex(self.cell.ok(*ONCE), rf"(?m)^/queue/a +\S+ +1 .*:{waiters[0].process.pid}$")
        self.assertNotIn("\n/queue/b", self.cell.ok(*ONCE, "/queue/a"))

    def test_it_opens_no_session_and_does_not_count_itself(self):
        own = self.enterContext(cell.Cell(1, options=cell.STEADY))
        frame = own.json(*ONCE)
        self.assertEqual(frame["status"]["members"][0]["sessions_count"], 0)
        self.assertEqual((frame["rates"]["reads_per_s"], frame["rates"]["writes_per_s"]), (0, 0))

    def test_top_and_the_console_refuse_a_malformed_path(self):
        for command in ONCE, ["console"]:
            for path in "relative", "/trailing/":
                done = self.cell.ctl(*command, path)
                self.assertEqual((done.returncode, done.stdout), (2, ""), done.stderr)
                self.assertIn(path, done.stderr)

    def test_a_terminal_is_filled_and_restored(self):
        for launcher in ["setsid", "-c"], ["setsid"]:  # with and without job control
            terminal = Terminal(self, 12, 50)
            modes = termios.tcgetattr(terminal.slave)
            top = terminal.start(launcher, stdin=terminal.slave)
            terminal.wait_for("write latency")
            os.write(terminal.master, b"q")
            terminal.wait_for("\033[?1049l")  # the old screen
            self.assertEqual(top.wait(cell.deadline(10)), 0)
            self.assertEqual(termios.tcgetattr(terminal.slave), modes)
            terminal.check_bounds()

    def test_the_size_is_that_of_the_output(self):
        terminal = Terminal(self, 5, 40)
        terminal.start([], stdin=subprocess.DEVNULL)
        terminal.wait_for("write latency")
        terminal.check_bounds()

    def test_a_long_path_of_wide_characters_leaves_room_for_the_waiters(self):
        self.cell = self.enterContext(cell.Cell(1, options=cell.STEADY))
        path = "/long/" + "\u9375" * 80 + "/end"
        self.enterContext(self.cell.begin("lock", "--no-witness", path)).line()
        self.enterContext(self.cell.begin("lock", "--no-witness", path))
        self.cell.wait_in_line(path)
        terminal = Terminal(self, 40, 140)
        terminal.start([], "/long", stdin=terminal.slave)
        terminal.wait_for("WAITERS")
        terminal.wait_for("\u9375/end  ")
        terminal.wait_for("/long/\u9375")  # among the slowest writes
        terminal.check_bounds()
        self.assertIn(f"\n{path} ", self.cell.ok(*ONCE, "/long"))


class Rights(unittest.TestCase):
    def test_access_lists_hide_paths_sessions_and_writes(self):
        own = self.enterContext(contextlib.closing(cell.Cell(1)))
        server, certs = own.servers[0], secure.Certs(own.top)
        own.init()
        certs.install(1, server.directory)
        server.start(*secure.REQUIRE, *cell.STEADY)
        server.wait_started()
        operator, alice, bob = (("--tls-dir", str(folder)) for folder in
                                (certs.dir / "member-1", certs.user("alice"), certs.user("bob")))
        own.ok(*operator, input="acl set / known=write\nacl set /secret alice=write\n")

        def look():
            """Samples fade within seconds. The operator asks last, so the others were in time."""
            own.ok(*operator, *ONCE)  # starts the sampling
            own.ok(*alice, input="put /secret 1\n" * 30)
            own.ok(*bob, input="put /open 1\n" * 30)
            frames = [json.loads(own.ok(*who, *ONCE, "--json")) for who in (bob, alice, operator)]
            return sorted(paths(frames[2]["busiest_paths"])) == ["/open", "/secret"] and frames
        his, hers, everything = cell.until(look, 60, "the operator sees both paths")
        self.assertIn("/secret", paths(hers["busiest_paths"]))
        self.assertEqual(paths(his["busiest_paths"]), ["/open"])
        sessions = [{s["session"] for s in f["busiest_sessions"]} for f in (his, hers)]
        self.assertTrue(all(sessions) and sessions[0].isdisjoint(sessions[1]), sessions)
        self.assertEqual(len(everything["slowest_writes"]), 10)
        self.assertLessEqual(len(hers["slowest_writes"]) + len(his["slowest_writes"]), 10)
        self.assertNotIn("secret", json.dumps(his))


if __name__ == "__main__":
    cell.main()
