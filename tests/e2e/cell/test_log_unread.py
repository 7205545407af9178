#!/usr/bin/env python3
"""Servers whose standard error leads to a pipe that nobody reads, and hangups."""

import fcntl
import os
import signal
import subprocess
import unittest

from support import cell, processes

PIPE_BYTES = 4096


class Unread(unittest.TestCase):
    def setUp(self):
        """A pipe without room: whoever writes there waits until somebody reads."""
        self.reader, self.writer = os.pipe()
        self.addCleanup(os.close, self.reader)
        self.addCleanup(os.close, self.writer)
        os.write(self.writer, b"x" * fcntl.fcntl(self.writer, fcntl.F_SETPIPE_SZ, PIPE_BYTES))

    def spawn(self, *arguments):
        process = cell.spawn([cell.COORDD, *arguments], stdin=subprocess.DEVNULL,
                             stdout=self.writer, stderr=self.writer)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def read_until(self, words):
        said = b""

        def is_there():
            nonlocal said
            said += os.read(self.reader, 1 << 16)
            return words in said
        cell.until(is_there, 10, f"{words} is read")

    def test_a_server_goes_on_and_tells_it_later(self):
        own = cell.Cell(members=1)
        self.addCleanup(own.close)
        own.init()
        own.servers[0].process = self.spawn("serve", "--dir", own.servers[0].directory)
        own.wait_ready()
        self.read_until(b" info started ")
        self.assertEqual(own.servers[0].stop(), 0)
        self.read_until(b" info stopping ")

    def test_a_stuck_reader_does_not_keep_a_server_from_ending(self):
        own = cell.Cell(members=1)
        self.addCleanup(own.close)
        own.init()
        own.servers[0].process = self.spawn("serve", "--dir", own.servers[0].directory)
        own.wait_ready()
        self.assertEqual(own.servers[0].stop(), 0)

    def test_a_cell_for_trying_out_goes_on(self):
        own = cell.Cell(members=1)
        self.addCleanup(own.close)
        process = self.spawn("dev", "--dir", os.path.join(own.top, "dev"), "--members", "1",
                             "--port", str(own.servers[0].port))
        own.wait_ready()
        process.terminate()
        self.assertEqual(process.wait(30), 0)


class StarvedRelay(unittest.TestCase):
    def test_a_test_reads_every_line_that_was_logged_before_an_answer(self):
        with cell.Cell(members=1) as own:
            server = own.servers[0]
            relay, = processes.threads_named(server.pid, "relay")
            spinner = cell.spawn(["sh", "-c", "while :; do :; done"])
            self.addCleanup(spinner.wait)
            self.addCleanup(spinner.kill)
            for thread in relay, spinner.pid:
                os.sched_setaffinity(thread, {min(os.sched_getaffinity(0))})
            os.sched_setscheduler(relay, os.SCHED_IDLE, os.sched_param(0))
            before = server.said().count("what=opened")
            for puts in range(1, 4):
                own.ok("put", "/a", "1")
                self.assertGreaterEqual(server.said().count("what=opened"), before + puts)


class Hangup(unittest.TestCase):
    def test_it_ends_no_server(self):
        with cell.Cell(members=1) as own:
            server = own.servers[0]
            server.process.send_signal(signal.SIGHUP)
            own.ok("put", "/after", "1")
            self.assertEqual(server.stop(), 0)


if __name__ == "__main__":
    cell.main()
