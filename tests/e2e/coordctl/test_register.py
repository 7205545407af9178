#!/usr/bin/env python3
"""coordctl register, and the check that it shares with elect."""

import fcntl
import json
import os
import shutil
import signal

from support import cell, health, processes
from support.health import HANGS, LONG_LEASE, QUICK

PATH = "/services/api/one"
SERVICE = ("--", "sh", "-c", "echo $$ >pid; exec sleep 1000")


class Register(health.Case):
    def registered(self, *arguments):
        running = self.begin("register", PATH, "here", *arguments)
        self.await_value(PATH, "here")
        return running

    def test_the_node_follows_the_check(self):
        running = self.begin("register", PATH, "here", *QUICK, "--check", "echo run >>runs; cat state", *SERVICE)
        self.await_message(running, "unhealthy")
        self.assertIsNone(health.value_at(self.cell, PATH))
        for _ in range(2):
            (self.folder / "new").write_text("all\nfine\n")
            (self.folder / "new").rename(self.folder / "state")
            self.await_value(PATH, "here")
            (self.folder / "state").unlink()
            self.await_value(PATH, None)
        self.lines("runs", len(self.lines("runs")) + 3)
        said = running.complained().splitlines()
        self.assertEqual([line.split(": ")[2] for line in said], ["unhealthy", "healthy"] * 2 + ["unhealthy"])
        self.assertRegex(said[1], r"passes: all\\nfine$")
        self.assertRegex(said[2], r"\(exit code 1\): cat: state: ")
        self.assertTrue(cell.is_alive(int(self.lines("pid")[0])))
        self.assertEqual(self.cell.ok("ls", "/services"), "api\n")

    def test_single_failures_write_nothing(self):
        self.registered(*QUICK, "--check", "echo run >>runs; [ $(($(wc -l <runs) % 2)) = 1 ]")
        before = self.cell.json("status")["revision"]
        self.lines("runs", len(self.lines("runs")) + 6)
        self.assertEqual(self.cell.json("status")["revision"], before)

    def test_on_term_the_node_goes_before_the_signal(self):
        script = f"trap 'coordctl get {PATH}; echo $? >found; exit 7' TERM; echo $$ >pid; sleep 1000 & wait"
        running = self.registered(*LONG_LEASE, "--drain", "1h", "--", "sh", "-c", script)
        (pid,) = self.lines("pid")
        running.signal(signal.SIGTERM)
        self.await_value(PATH, None)
        running.signal(signal.SIGTERM)
        cell.stays(lambda: cell.is_alive(int(pid)) and not (self.folder / "found").exists(), 0.5, "CMD has no signal")
        running.signal(signal.SIGINT)
        self.assertEqual((running.wait(), self.lines("found")), (7, ["1"]))

    def test_quit_is_drained_like_term(self):
        script = f"trap 'coordctl get {PATH}; echo $? >found; exit 7' QUIT; echo >up; ulimit -c 0; while :; do sleep 0.05; done"
        running = self.registered(*LONG_LEASE, "--drain", "0s", "--", "sh", "-c", script)
        self.lines("up")
        running.signal(signal.SIGQUIT)
        self.assertEqual((running.wait(), self.lines("found")), (7, ["1"]))

    def test_the_backend_behind_a_start_script_gets_one_term_and_is_awaited(self):
        backend = "trap 'echo term >>said' TERM; echo >up; until [ -e go ]; do sleep 0.05; done"
        running = self.registered("--drain", "0s", "--", "sh", "-c", 'sh -c "$0"; echo returned', backend)
        self.lines("up")
        running.signal(signal.SIGTERM)
        self.lines("said")
        cell.stays(lambda: running.process.poll() is None, 0.5, "coordctl waits")
        (self.folder / "go").touch()
        self.assertEqual((running.wait(), self.lines("said")), (143, ["term"]))

    def test_a_daemon_that_leaves_the_group_during_the_stop_is_not_awaited(self):
        daemon = "echo $$ >pid; until [ -e go ]; do sleep 0.05; done; exec setsid sleep 1000 >/dev/null 2>&1"
        script = """trap 'sh -c "$0" & exit 7' TERM; echo >up; while :; do sleep 0.05; done"""
        running = self.registered("--drain", "0s", "--", "sh", "-c", script, daemon)
        self.lines("up")
        running.signal(signal.SIGTERM)
        (pid,) = map(int, self.lines("pid"))
        self.addCleanup(os.kill, pid, signal.SIGKILL)
        cell.stays(lambda: running.process.poll() is None, 0.5, "coordctl waits")
        (self.folder / "go").touch()
        self.assertEqual((running.wait(), cell.is_alive(pid)), (7, True))

    def test_a_background_process_that_ignores_int_gets_term(self):
        running = self.registered("--drain", "0s", "--", "sh", "-c", "sleep 1000 & echo $! >pid; wait")
        (pid,) = self.lines("pid")
        running.signal(signal.SIGINT)
        self.assertEqual((running.wait(), cell.is_alive(int(pid))), (130, False))

    def test_on_a_terminal_the_command_reads_and_ctrl_c_keeps_the_order(self):
        keyboard, terminal = os.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        script = f"trap '{cell.COORDCTL} get {PATH}; exit $?' INT; read word; echo $word >typed; while :; do sleep 0.05; done"
        command = [
            "setsid",
            "--ctty",
            cell.COORDCTL,
            "register",
            PATH,
            "here",
            "--drain",
            "0s",
            "--",
            "sh",
            "-c",
            script,
        ]
        running = self.enterContext(cell.Running(command, env=self.cell.environment(), cwd=self.folder, stdin=terminal))
        self.await_value(PATH, "here")
        os.write(keyboard, b"hello\n")
        self.assertEqual(self.lines("typed"), ["hello"])
        os.write(keyboard, b"\x03")
        self.assertEqual(running.wait(), 1)

    def test_a_full_or_closed_standard_error_stops_nothing(self):
        reader, writer = os.pipe()
        os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
        command = [cell.COORDCTL, "register", PATH, "here", *QUICK, "--check", "test ! -e sick"]
        process = cell.spawn(command, env=self.cell.environment(), cwd=self.folder, stderr=writer)
        self.addCleanup(processes.kill_with_witnesses, process)
        os.close(writer)
        self.await_value(PATH, "here")
        os.close(reader)
        (self.folder / "sick").touch()
        self.await_value(PATH, None)
        self.assertIsNone(process.poll())

    def test_hup_is_forwarded_and_the_node_stays(self):
        running = self.registered("--", "sh", "-c", "trap 'echo >hup' HUP; echo >up; while :; do sleep 0.05; done")
        self.lines("up")
        running.signal(signal.SIGHUP)
        self.lines("hup")
        self.assertEqual(health.value_at(self.cell, PATH), "here")

    def test_the_end_of_the_command_removes_the_node(self):
        running = self.registered(*LONG_LEASE, "--drain", "1h", *SERVICE)
        os.kill(int(self.lines("pid")[0]), signal.SIGKILL)
        self.assertEqual((running.wait(), health.value_at(self.cell, PATH)), (137, None))

    def test_a_sidecar_ends_with_0(self):
        running = self.registered(*LONG_LEASE, "--drain", "0s")
        running.signal(signal.SIGTERM)
        self.assertEqual((running.wait(), health.value_at(self.cell, PATH)), (0, None))

    def test_a_killed_coordctl_leaves_nothing(self):
        check = f"[ -e hang ] || exit 0; {HANGS}"
        script = "sleep 1000 & echo $! >pid; echo $$ >>pid; wait"
        running = self.registered(*LONG_LEASE, *QUICK, "--check", check, "--", "sh", "-c", script)
        (self.folder / "hang").touch()
        self.lines("hung", 4)
        running.signal(signal.SIGKILL)
        self.await_value(PATH, None)
        self.await_death(self.lines("hung") + self.lines("pid", 2))

    def test_a_hung_check_is_killed_with_its_children_and_delays_no_renewal(self):
        running = self.registered("--ttl", "4s", *QUICK, "--check", f"[ -e hang ] || exit 0; {HANGS}")
        session = health.session_of(self.cell, running)
        (self.folder / "hang").touch()
        self.await_value(PATH, None)
        self.assertIn("(timed out after 2000 ms): stuck", running.complained())
        self.assertFalse(any(cell.is_alive(int(pid)) for pid in self.lines("hung", 8)[:8]))
        self.assertEqual(health.session_of(self.cell, running), session)
        self.assertNotIn("lease", running.complained())

    def test_endless_output_and_a_background_child_do_not_hold_up_a_check(self):
        self.registered("--check", "yes & echo $! >left; seq 100000")
        self.await_death(self.lines("left")[:1])

    def test_a_killed_runner_is_replaced(self):
        running = self.registered(*QUICK, "--check", "echo $PPID >>runners")
        os.kill(int(self.lines("runners")[0]), signal.SIGKILL)
        cell.until(lambda: len(set(self.lines("runners"))) == 2, 10, "another runner has started")
        self.assertNotIn("unhealthy", running.complained())

    def test_it_waits_for_a_live_owner(self):
        first = self.registered(*LONG_LEASE)
        second = self.begin("register", PATH, "there", *SERVICE)
        self.await_message(second, "belongs to another session; waiting")
        self.lines("pid")
        self.assertEqual(health.value_at(self.cell, PATH), "here")
        first.signal(signal.SIGKILL)
        self.await_value(PATH, "there")
        self.await_message(second, ": registered")
        self.assertEqual(len(second.complained().splitlines()), 2)

    def test_it_registers_again_and_the_command_stays(self):
        running = self.registered("--ttl", "2s", *SERVICE)

        def lapse():
            running.signal(signal.SIGSTOP)
            self.await_value(PATH, None)
            running.signal(signal.SIGCONT)

        for disturb in (lambda: self.cell.ok("rm", PATH), lambda: health.kill_session(self.cell, running), lapse):
            before = self.cell.json("stat", PATH)["instance"]
            disturb()
            cell.until(lambda: self.instance() not in (None, before), 10, "the node is back")
        self.assertTrue(cell.is_alive(int(self.lines("pid")[0])))

    def instance(self):
        done = self.cell.ctl("stat", "--json", PATH)
        return json.loads(done.stdout)["instance"] if done.returncode == 0 else None

    def test_it_registers_again_after_a_restore(self):
        self.cell.ok("backup", str(self.folder / "backup"))
        self.registered(*SERVICE)
        watch = self.begin("watch", "--value", PATH)
        watch.line()
        (server,) = self.cell.servers
        server.kill()
        shutil.rmtree(server.directory)
        done = cell.run(
            [
                cell.COORDD,
                "restore",
                "--dir",
                server.directory,
                "--address",
                server.address,
                "--first",
                "--no-wait",
                "--old-stopped",
                str(self.folder / "backup"),
            ]
        )
        self.assertEqual(done.returncode, 0, done.stderr)
        self.cell.start()
        self.await_value(PATH, "here")
        self.assertTrue(cell.is_alive(int(self.lines("pid")[0])))
        cell.until(lambda: "resync" in watch.said() and watch.lines()[-1].endswith("here"), 10, "the watch goes on")

    def test_it_says_once_that_its_cell_was_replaced(self):
        running = self.registered("--ttl", "2s", *SERVICE)
        (server,) = self.cell.servers
        server.kill()
        shutil.rmtree(server.directory)
        self.cell.cell_id = "f" * 32
        self.cell.init()
        self.cell.start()
        cell.until(lambda: "not registered" in running.complained(), 30, "it names the cause")
        self.assertRegex(running.complained(), "not registered: .*cell")
        cell.stays(lambda: running.complained().count("not registered") == 1, 1, "it says so once")
        self.assertTrue(cell.is_alive(int(self.lines("pid")[0])))

    def test_the_command_starts_and_stops_without_a_cell(self):
        self.cell.kill_all()
        stopped = self.begin(
            "register", "/other", "here", "--drain", "0s", "--", "sh", "-c", "echo >up; exec sleep 1000"
        )
        waiting = self.begin("register", PATH, "here", "--deadline", "200ms", *SERVICE)
        self.lines("up")
        stopped.signal(signal.SIGTERM)
        self.assertEqual(stopped.wait(), 143)
        self.await_message(waiting, "retrying")
        self.cell.start()
        self.await_value(PATH, "here")

    def test_mistakes_are_refused_before_the_command_starts(self):
        for arguments in (["relative", "v", "--check", "false"], ["/a//b", "v"], [PATH], [PATH, "v", *QUICK]):
            self.assertEqual(self.begin("register", *arguments, "--", "touch", "ran").wait(), 2, arguments)
        self.assertFalse((self.folder / "ran").exists())
        self.assertEqual(self.begin("register", PATH, "v", "--", "/no/such/program").wait(), 127)


if __name__ == "__main__":
    cell.main()
