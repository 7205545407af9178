#!/usr/bin/python3
"""Pipes, descriptors, devices, links and - in the commands that write or read a file.

A private link stands in for /dev/stdout, so that a fault cannot replace an entry of /dev."""

import fcntl
import json
import os
import pathlib
import pty
import signal
import socket
import stat
import subprocess
import tempfile
import unittest

from support import cell

own = cell.Cell(1, options=cell.STEADY)
WAIT_S = 60
LINE = b'{"path":"/a","content":"one"}\n'
# Each command without its last word, and how its output starts.
WRITERS = ((("export", "/a"), LINE), (("watch", "/a", "--once", "--render"), b"one"),
           (("backup",), b"SQLite format 3"))


def setUpModule():
    unittest.enterModuleContext(own)
    own.ok("put", "/a", "one")


class Streams(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.top / "stdout").symlink_to("/proc/self/fd/1")
        (self.top / "stdin").symlink_to("/proc/self/fd/0")

    def start(self, *words, **options):
        process = self.enterContext(cell.spawn(
            [cell.COORDCTL, *words], cwd=self.top, stderr=subprocess.PIPE,
            env={**own.environment(), "TMPDIR": str(self.top)},
            **{"stdout": subprocess.PIPE, **options}))
        self.addCleanup(process.kill)
        return process

    def ends(self, process, code=0):
        out, err = process.communicate(timeout=cell.deadline(WAIT_S))
        self.assertEqual(process.returncode, code, err)
        return out, err

    def is_whole(self, data, start):
        if not start.startswith(b"SQLite"):
            self.assertEqual(data, start)
            return
        with tempfile.NamedTemporaryFile() as copy:
            pathlib.Path(copy.name).write_bytes(data)
            self.assertEqual(cell.run([cell.COORDD, "verify", copy.name]).returncode, 0)

    def test_standard_output_gets_only_the_data(self):
        for words, start in WRITERS:
            for name in ("-", "stdout"):
                self.is_whole(self.ends(self.start(*words, name))[0], start)
        self.assertEqual(sorted(os.listdir(self.top)), ["stdin", "stdout"])
        self.assertIn("revision", json.loads(self.ends(self.start("backup", "--json", "-"))[1]))

    def test_a_descriptor_keeps_its_content_and_position(self):
        for words, start in WRITERS:
            with tempfile.TemporaryFile(buffering=0) as file:  # it has no name, and does not append
                file.write(b"head")
                self.ends(self.start(*words, "stdout", stdout=file))
                middle = file.tell()
                out, _ = self.ends(self.start(*words, f"/dev/fd/{file.fileno()}",
                                              pass_fds=[file.fileno()]))
                self.assertIn(b"revision", out)
                file.seek(0)
                self.assertEqual(file.read(4), b"head")
                self.is_whole(file.read(middle - 4), start)
                self.is_whole(file.read(), start)
            self.assertTrue((self.top / "stdout").is_symlink())

    def test_a_descriptor_that_was_not_passed_is_refused(self):
        for number in range(3, 12):
            _, err = self.ends(self.start("export", "/a", f"/dev/fd/{number}"), 1)
            self.assertIn(b"Bad file descriptor", err)
        self.ends(self.start("watch", "/a", "--render", "/dev/fd/77"), 1)

    def test_a_named_pipe_stays_one(self):
        os.mkfifo(self.top / "pipe")
        for words, start in WRITERS:
            writer = self.start(*words, "pipe")
            self.is_whole(cell.run(["cat", self.top / "pipe"], text=False).stdout, start)
            self.ends(writer)
        self.assertTrue((self.top / "pipe").is_fifo())

    def test_a_link_to_a_missing_file_creates_it(self):
        (self.top / "link").symlink_to("real")
        (self.top / "loop").symlink_to("loop")
        for words, start in WRITERS:
            self.ends(self.start(*words, "link"))
            self.is_whole((self.top / "real").read_bytes(), start)
            (self.top / "real").unlink()
            self.ends(self.start(*words, "loop"), 1)
            self.assertTrue((self.top / "loop").is_symlink())

    def test_a_terminal_gets_text_but_no_backup(self):
        master, slave = pty.openpty()
        self.addCleanup(os.close, master)
        self.addCleanup(os.close, slave)
        self.ends(self.start("export", "/a", os.ttyname(slave)))
        self.assertIn(b'"one"', os.read(master, 999))
        self.assertIn(b"terminal", self.ends(self.start("backup", "-", stdout=slave), 2)[1])

    def test_a_full_device_is_an_error(self):
        try:
            os.mknod(self.top / "full", stat.S_IFCHR | 0o600, os.stat("/dev/full").st_rdev)
            (self.top / "full").open("wb").close()
        except PermissionError:
            self.skipTest("no device can be created here")
        for words, _ in WRITERS:
            self.assertIn(b"No space left", self.ends(self.start(*words, "full"), 1)[1])
        self.assertTrue((self.top / "full").is_char_device())

    def test_a_non_blocking_pipe_gets_a_whole_backup(self):
        reader, writer = os.pipe2(os.O_CLOEXEC)
        fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096)
        os.set_blocking(writer, False)
        process = self.start("backup", "-", stdout=writer)
        os.close(writer)
        with open(reader, "rb") as pipe:
            self.is_whole(pipe.read(), b"SQLite")
        self.ends(process)

    def test_the_server_reads_a_backup_from_a_pipe(self):
        def coordd(given, *words):
            return cell.run([cell.COORDD, *words], input=given, text=False, cwd=self.top,
                            env={**os.environ, "TMPDIR": str(self.top)})

        backup = self.ends(self.start("backup", "-"))[0]
        for name in ("-", "stdin"):
            self.assertIn(b"whole", coordd(backup, "verify", name).stdout)
        for given, cause in ((backup[:-1], b"cut off"), (b"", b"empty"), (b"x" * 99999, b"not a Coord")):
            done = coordd(given, "verify", "-")
            self.assertEqual(done.returncode, 13)
            self.assertIn(cause, done.stderr)
        done = coordd(backup, "restore", "--dir", "new", "--address", own.servers[0].address, "--first",
                      "--no-wait", "-")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(coordd(b"", "verify", "new").returncode, 0)
        self.assertEqual(sorted(os.listdir(self.top)), ["new", "stdin", "stdout"])

    def test_input_may_be_a_socket(self):
        for words, given, said in ((("import",), LINE, b"1 unchanged"), (("diff", "/a"), b"one", b""),
                                   (("txn", "-f"), b"put /b 1\n", b"revision"),
                                   (("watch", "--once", "--render=-", "--template"), b"<{{/a}}>", b"<one>")):
            for name in ("-", "stdin"):
                ours, theirs = socket.socketpair()
                with ours, theirs:
                    ours.sendall(given)
                    ours.shutdown(socket.SHUT_WR)
                    self.assertIn(said, self.ends(self.start(*words, name, stdin=theirs))[0])

    def test_a_stream_gets_each_checked_version_until_its_reader_leaves(self):
        own.ok("put", "/flow", "1\n")
        process = self.start("watch", "--render", "-", "/flow", "--settle", "0", "--check",
                             '! grep bad "$1"', "--exec", "echo reloaded")
        self.assertEqual(process.stdout.readline(), b"1\n")
        self.assertEqual(process.stderr.readline(), b"reloaded\n")
        own.ok("put", "/flow", "bad")
        self.assertEqual(process.stderr.readline(), b"bad\n")
        for value in ("1\n", "2\n"):
            own.ok("put", "/flow", value)
        self.assertEqual(process.stdout.readline(), b"2\n")
        process.stdout.close()
        own.ok("put", "/flow", "3\n")
        self.assertEqual(process.wait(cell.deadline(WAIT_S)), 1)
        self.assertIn(b"needs a folder", self.ends(self.start("watch", "-r", "/a", "--render=-"), 2)[1])

    def test_a_signal_ends_the_wait_for_a_reader(self):
        os.mkfifo(self.top / "pipe")
        own.ok("put", "/large", "-", input="x" * 200000)
        for options, code in (((), 0), (("--once",), -signal.SIGTERM)):
            process = self.start("watch", "/large", "--render", "pipe", *options)
            with open(self.top / "pipe", "rb", buffering=0) as pipe:
                pipe.read(1)
                process.terminate()
                self.ends(process, code)


if __name__ == "__main__":
    cell.main()
