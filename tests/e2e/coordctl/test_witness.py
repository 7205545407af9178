#!/usr/bin/env python3
"""A lock passes on as soon as its holder's process is dead, and never before.

Leases are far longer than the tests wait, so only a witness can end a session in time."""

import os
import signal
import tempfile
import unittest

from support import cell, secure
from guarded import Command, WithCell, now_ns
from lock_holders import LONG, Holders, witnesses


class Coordctl(Holders, WithCell):
    def test_a_killed_holder_gives_way_at_once(self):
        holder = self.hold("/plain")
        with self.cell.begin("lock", "/plain") as second:
            self.cell.wait_in_line("/plain")
            holder.signal(signal.SIGKILL)
            second.line()

    def test_a_killed_leader_gives_way_at_once(self):
        self.hold("/led", "--value", "a", command="elect").signal(signal.SIGKILL)
        self.cell.ok("elect", "--wait", "20s", "/led", "--value", "b", "--", "true")

    def test_a_killed_waiter_leaves_the_queue(self):
        self.hold("/queue")
        with self.cell.begin("lock", *LONG, "/queue", "--", "true") as waiter:
            self.cell.wait_in_line("/queue")
            waiter.signal(signal.SIGKILL)
            self.cell.wait_in_line("/queue", 0)

    def test_the_command_is_dead_first(self):
        for number, options in enumerate((LONG, (*LONG, "--contain"))):
            with self.subTest(options):
                c = Command(self, f"/group{number}", "one-deaf", "two-deaf", options=options)
                c.running.signal(signal.SIGKILL)
                c.check_order()

    def test_it_waits_for_a_stopped_guardian(self):
        c = Command(self, "/late", "one", options=LONG)
        cell.processes.pause(c.guardian)
        c.running.signal(signal.SIGKILL)
        try:
            self.assert_stays_held("/late")
        finally:
            os.kill(c.guardian, signal.SIGCONT)
        c.check_order()

    def test_without_the_guardians_word_the_lease_decides(self):
        c = Command(self, "/unproven", "one", options=LONG)
        cell.processes.pause(c.pid)
        os.kill(c.guardian, signal.SIGKILL)
        self.kill_and_await_its_witness(c.running)
        self.assert_stays_held("/unproven")

    def test_a_stopped_holder_is_not_dead(self):
        cell.processes.pause(self.hold("/stopped").process.pid)
        self.assert_stays_held("/stopped")

    def test_the_lock_delay_applies(self):
        holder = self.hold("/delayed", "--delay", "1s")
        began = now_ns()
        holder.signal(signal.SIGKILL)
        self.assert_passes_on("/delayed")
        self.assertGreater(now_ns() - began, 1e9)

    def test_a_flag_turns_it_off(self):
        holder = self.hold("/off", "--no-witness")
        self.assertEqual(witnesses(holder.process.pid), [])
        holder.signal(signal.SIGKILL)
        self.assert_stays_held("/off")

    def test_it_outlives_the_term_that_a_service_manager_sends_to_all(self):
        holder = self.hold("/unit")
        os.kill(witnesses(holder.process.pid)[0], signal.SIGTERM)
        holder.signal(signal.SIGKILL)
        self.assert_passes_on("/unit")

    def test_its_argument_is_not_for_users(self):
        done = self.cell.ctl("--coord-witness", "0", "1")
        self.assertEqual(done.returncode, 126)
        self.assertIn("for internal use", done.stderr)


class Programs(Holders, WithCell):
    def test_an_exit_without_a_close_ends_the_session(self):
        program = self.program("/exits")
        program.line()
        self.tell(program, "exit")
        self.assert_passes_on("/exits")

    def test_the_witness_shows_no_secret_and_keeps_no_descriptor(self):
        program = self.program("/secret")
        secret = program.line().split()[1]
        witness, = witnesses(program.process.pid)
        for name in ("cmdline", "environ"):
            with open(f"/proc/{witness}/{name}", "rb") as file:
                shown = file.read()
            self.assertNotIn(secret.encode(), shown)
            self.assertNotIn(bytes.fromhex(secret), shown)
        cell.until(lambda: os.readlink(f"/proc/{witness}/cwd") == "/", 10, "it has started")
        self.assertEqual(len(os.listdir(f"/proc/{witness}/fd")), 5)
        self.assertEqual(os.readlink(f"/proc/{witness}/fd/1"), "/dev/null")

    def test_only_the_end_of_the_whole_process_counts(self):
        for what in ("exec", "fork", "end-main-thread"):
            with self.subTest(what):
                program = self.program("/" + what)
                program.line()
                self.tell(program, what)
                self.assertEqual(program.line(1), "done")
                self.assert_stays_held("/" + what)
                program.signal(signal.SIGKILL)
                self.assert_passes_on("/" + what)

    def test_a_close_leaves_no_process(self):
        program = self.program("/closed")
        program.line()
        witness, = witnesses(program.process.pid)
        self.tell(program, "close")
        self.assertEqual(program.line(1), "done")
        self.assertFalse(os.path.exists(f"/proc/{witness}"))

    def test_a_session_that_another_process_attached_stays(self):
        first = self.program("/resumed")
        named = first.line()
        cell.processes.pause(first.process.pid)
        second = self.program("/resumed", *named.split())
        self.assertEqual(second.line(), named)
        self.assertEqual(witnesses(second.process.pid), [])
        self.kill_and_await_its_witness(first)
        self.assert_stays_held("/resumed")

    def test_a_missing_program_is_an_error(self):
        program = self.program("/missing", COORD_WITNESS_PROGRAM="/no/such/program")
        self.assertRegex(program.line(), "^UNSUPPORTED: cannot start coord-witness: No such file")


class OtherCells(Holders, unittest.TestCase):
    def test_it_finds_the_next_leader(self):
        self.cell = self.enterContext(cell.Cell(members=3))
        holder = self.hold("/both")
        self.cell.leader().kill()
        holder.signal(signal.SIGKILL)
        self.assert_passes_on("/both")

    def test_it_uses_the_holders_certificate(self):
        self.cell = self.enterContext(secure.Secured())
        folder = self.cell.environment()["COORD_TLS"]
        link = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "tls")
        os.symlink(folder, link)
        with cell.Running([cell.COORDCTL, "--tls-dir", "tls", "lock", *LONG, "/tls"],
                          cwd=os.path.dirname(link), env=self.cell.environment()) as holder:
            holder.line()
            holder.signal(signal.SIGKILL)
        self.assert_passes_on("/tls")


if __name__ == "__main__":
    cell.main()
