#!/usr/bin/python3
"""A command that stops half way says what it has done, and a file that is too large is refused unread."""

import json
import os
import resource
import signal
import tempfile
import unittest

from support import cell

GIB = 1 << 30


class Messages(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(1))

    def test_rm_counts_the_nodes_that_it_has_deleted(self):
        def count():
            return len(self.cell.ok("ls", "-o", "raw", "/tree").splitlines())

        self.cell.ok(input="".join(f"mkdir -p /tree/{number:03}\n" for number in range(150)))
        self.cell.ok("acl", "set", "/tree/140", "anyone=read")
        stranger = f"--endpoints=[::ffff:127.0.0.1]:{self.cell.servers[0].port}"  # no operator
        done = self.cell.ctl(stranger, "rm", "-r", "/tree")
        self.assertIn(f"has already deleted {150 - count()} nodes", done.stderr)
        again = self.cell.ctl(stranger, "rm", "-r", "/tree/140")
        self.assertEqual((again.returncode, "already deleted" in again.stderr), (done.returncode, False))

    def test_a_failed_wait_says_that_the_lock_is_already_taken(self):
        for path in "/forced", "/killed":
            holder = self.enterContext(self.cell.begin("lock", "--ttl=60s", path))
            holder.line()
            holder.signal(signal.SIGSTOP)
        session = str(self.cell.lock("/killed")["holders"][0]["session"])
        commands = {"revoked": ("unlock", "--force", "/forced"), "killed": ("session", "kill", session)}
        runs = {word: self.enterContext(self.cell.begin("--deadline=4s", *words)) for word, words in commands.items()}
        cell.until(lambda: self.cell.lock("/forced")["holders"][0]["revoking"], 20, "the lock is revoked")
        cell.until(lambda: any(one["killed"] for one in self.cell.json("session", "ls")["sessions"]), 20, "the kill")
        self.cell.ok("put", "/later", "1")  # its answer follows those of the two commands
        self.cell.kill_all()
        for word, run in runs.items():
            self.assertNotEqual(run.wait(30), 0)
            self.assertIn(f"already {word}", run.complained())

    def test_a_paused_holder_names_no_failure_of_the_cell(self):
        for command in (), ("--", "sh", "-c", "echo; exec sleep 600"):
            holder = self.enterContext(self.cell.begin("lock", "--ttl=4s", "/paused", *command))
            holder.line()
            holder.signal(signal.SIGSTOP)
            self.cell.ok("lock", "/paused", "--", "true")
            holder.signal(signal.SIGCONT)
            self.assertNotEqual(holder.wait(30), 0)
            self.assertRegex(holder.complained(), "(?m)lost: the cell did not renew our lease in time$")

    def test_a_holder_of_a_dead_cell_names_the_failure(self):
        holder = self.enterContext(self.cell.begin("lock", "--ttl=6s", "/dead"))
        holder.line()
        self.cell.servers[0].kill()
        self.assertNotEqual(holder.wait(30), 0)
        self.assertRegex(holder.complained(), "did not renew our lease in time: .*refused")

    def test_a_large_file_is_refused_by_its_size(self):
        def limit_memory():
            resource.setrlimit(resource.RLIMIT_AS, (GIB, GIB))

        file = self.enterContext(tempfile.NamedTemporaryFile())
        file.truncate(3 * GIB)
        for line in f"import {file.name}", "import", "diff /ready -", "txn -f -", "put /a", "create /a -":
            with self.subTest(line):
                done = self.cell.ctl(*line.split(), stdin=file, preexec_fn=limit_memory)
                self.assertIn("the limit is", done.stderr)
                self.assertEqual((done.returncode > 0, os.lseek(file.fileno(), 0, os.SEEK_CUR)), (True, 0))

    def test_only_the_unread_part_of_a_file_counts(self):
        file = self.enterContext(tempfile.TemporaryFile(buffering=0))
        os.pwrite(file.fileno(), b"end", file.seek(GIB))
        self.cell.ok("put", "/a", stdin=file)
        self.assertEqual(self.cell.ok("get", "/a"), "end\n")

    def test_the_example_of_put_stores_json_in_the_shell(self):
        example = self.cell.ok(input="help put\n").partition("Example:\n")[2].splitlines()[0]
        self.cell.ok(input=example.strip().removeprefix("coordctl ") + "\n")
        self.assertEqual(json.loads(self.cell.ok("get", "/app/config")), {"colour": "blue"})


if __name__ == "__main__":
    cell.main()
