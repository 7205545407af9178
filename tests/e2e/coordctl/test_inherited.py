#!/usr/bin/env python3
"""coordctl and coordd where what they are started with is not as usual: signals that are ignored,
streams that are closed or lead to a full disk, namespaces that let nobody in."""

import os
import shutil
import signal
import subprocess
import unittest

from support import cell


class Inherited(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(options=cell.STEADY, members=1))

    def begin(self, wrapper, *arguments, **options):
        return self.enterContext(cell.Running([*wrapper, cell.COORDCTL, *arguments],
                                              env=self.cell.environment(), **options))

    def test_the_code_of_a_command_is_known_where_ended_children_are_ignored(self):
        ignoring = ("env", "--ignore-signal=CHLD")
        running = self.begin(ignoring, "lock", "/chld", "--", "sh", "-c", "exit 3")
        self.assertEqual(running.wait(10), 3)
        running = self.begin(ignoring, "watch", "/chld", "--exec", "exit 5")
        self.assertEqual(running.wait(10), 5)

    def test_nohup_keeps_what_holds_or_follows(self):
        """Likewise a script, from INT, what it runs in the background. TERM ends it."""
        for number, name in ((signal.SIGHUP, "HUP"), (signal.SIGINT, "INT")):
            for command in (["lock", "/n/lock"], ["elect", "/n/elect", "--value", "v"],
                            ["create", "-e", "-p", "/n/node"], ["watch", "/n"],
                            ["leader", "--follow", "/n/none"]):
                with self.subTest(command, signal=name):
                    running = self.begin(("env", f"--ignore-signal={name}"), *command)
                    running.line(0)
                    running.signal(number)
                    with self.assertRaises(subprocess.TimeoutExpired):
                        running.process.wait(0.3)
                    running.signal(signal.SIGTERM)
                    self.assertEqual(running.wait(10), 0)

    def test_nohup_keeps_the_command_under_a_lock(self):
        running = self.begin(("env", "--ignore-signal=HUP"), "lock", "/n/cmd", "--", "sh", "-c",
                             "echo up; kill -HUP $$; kill -HUP $PPID; read -r go; echo on",
                             stdin=subprocess.PIPE)
        running.line(0)
        running.signal(signal.SIGHUP)
        running.process.stdin.close()
        self.assertEqual(running.line(1), "on")
        self.assertEqual(running.wait(10), 0)

    def test_nohup_keeps_a_cell_for_trying_out(self):
        directory = os.path.join(self.cell.top, "dev")
        port = str(cell.free_ports(1))
        with cell.Running(["env", "--ignore-signal=HUP,CHLD", cell.COORDD, "dev", "--dir",
                           directory, "--port", port, "--members", "1"]) as running:
            cell.until(lambda: "ready" in running.lines(), 20, "it serves")
            running.signal(signal.SIGHUP)
            with self.assertRaises(subprocess.TimeoutExpired):
                running.process.wait(0.3)
            running.signal(signal.SIGTERM)
            self.assertEqual(running.wait(20), 0)

    def test_what_was_closed_is_no_connection(self):
        """Else what is said goes to the cell."""
        for closed, number in (("<&-", 0), (">&-", 1), ("2>&-", 2)):
            with self.subTest(closed):
                running = self.begin(("sh", "-c", f'exec "$0" "$@" {closed}'), "lock", "/closed")
                cell.until(lambda: self.cell.lock("/closed"), 10, "it is held")
                target = os.readlink(f"/proc/{running.process.pid}/fd/{number}")
                self.assertEqual(target, "/dev/null")
                running.signal(signal.SIGTERM)
                self.assertEqual(running.wait(10), 0)

    def test_who_cannot_tell_of_what_is_held_holds_nothing(self):
        """Who waits for the sequencer would wait for ever, and so would all others for the lock."""
        for command in (["lock", "/full"], ["elect", "/full", "--value", "v"],
                        ["create", "--ephemeral", "/full-node"]):
            with self.subTest(command), open("/dev/full", "wb") as full:
                done = subprocess.run([cell.COORDCTL, *command], stdout=full, check=False,
                                      stderr=subprocess.PIPE, env=self.cell.environment(),
                                      timeout=cell.deadline(10))
                self.assertEqual(done.returncode, 1)
                self.assertIn(b"standard output cannot be written", done.stderr)
        reader, writer = os.pipe()
        os.close(reader)
        done = subprocess.run([cell.COORDCTL, "lock", "/full"], stdout=writer, check=False,
                              stderr=subprocess.DEVNULL, env=self.cell.environment(),
                              timeout=cell.deadline(10))
        os.close(writer)
        self.assertEqual(done.returncode, 1)
        self.assertIsNone(self.cell.lock("/full"))
        self.assertEqual(self.cell.ctl("stat", "/full-node").returncode, 1)

    @unittest.skipUnless(os.getuid() == 0, "needs another user")
    def test_where_nobody_may_be_mapped_the_command_runs_without_a_namespace(self):
        """The kernel gives a user namespace, but lets nobody into it: as where AppArmor restricts
        them (Ubuntu 24.04), and here because the program may not be read."""
        program = os.path.join(self.cell.top, "coordctl")
        shutil.copy(cell.COORDCTL, program)
        os.chmod(program, 0o711)
        os.chmod(self.cell.top, 0o755)
        with cell.Running(["setpriv", "--reuid", "1234", "--regid", "1234", "--clear-groups",
                           program, "lock", "--contain", "/contain", "--", "sh", "-c",
                           "echo $(id -u) $$; while :; do sleep 0.1; done"],
                          env=self.cell.environment()) as running:
            user, pid = running.line(0).split()
            self.assertEqual(user, "1234")
            self.assertNotEqual(pid, "1")
            running.signal(signal.SIGTERM)
            self.assertEqual(running.wait(10), 128 + signal.SIGTERM)
            self.assertIn("no PID namespace", running.complained())


if __name__ == "__main__":
    cell.main()
