#!/usr/bin/env python3
"""The interactive shell on a pseudo-terminal, and its scripts."""

import os
import signal
import subprocess
import termios
import time
from pathlib import Path

from support import cell
from support.processes import children
from interactive import CTRL_C, PATIENT, PROMPT, UP, Base, Terminal


def has_ended(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes() == b""
    except OSError:
        return True


class Interactive(Base):
    def test_tab_completes_live_names_with_any_characters(self):
        names = ["a two words", "b$(touch ran)", "c`touch ran`", "d'q\"\\n", "e é日本 | x &"]
        t = Terminal(self)
        t.run("mkdir names")
        t.run("cd --deadline 60s nam\t")
        self.assertEqual(t.run("pw\t"), "/names")
        for name in names:
            self.own.ok("put", f"/names/{name}", f"of {name}")
            for start in ("", "'/names/", '"../names/'):
                self.assertEqual(t.run(f"get --dead\t60s {start}{name[0]}\t"), f"of {name}")
        self.assertEqual(t.run("get --deadline 60s 'e é日\t"), f"of {names[-1]}")
        t.expect(r"a two words +b\$.*test:/names \[safe\]> get", "get --deadline 60s \t")
        self.assertFalse((self.top / "ran").exists())

    def test_the_command_shell_starts_it_once(self):
        t = Terminal(self, "shell")
        self.assertIn("the shell is already running", t.run("shell"))
        self.assertEqual(t.run("pwd"), "/")
        self.assertEqual(t.leave(), 0)

    def test_a_pasted_tab_stays_in_a_quoted_value(self):
        t = Terminal(self)
        t.run("put /pasted 'a\tb'")
        self.assertIn("a\tb", self.own.ok("get", "/pasted"))

    def test_a_line_that_is_not_utf8_must_be_corrected(self):
        t = Terminal(self)
        os.write(t.master, b"put /latin 20\xb0")
        self.assertIn("not UTF-8", t.expect("not UTF-8|generation", "\r"))
        t.expect("generation", "\x7f°\r")
        self.assertIn("20°", self.own.ok("get", "/latin"))

    def test_history_outlives_the_shell_without_values(self):
        saved = self.top / ".coordctl_history"
        saved.write_text("pwd\n" * 3000)
        t = Terminal(self)
        self.assertEqual(saved.read_text(), "pwd\n" * 2000)
        saved.unlink()
        for line in ("put /password hunter2", "ptu /password hunter2", "get /password"):
            t.run(line)
        self.assertEqual(t.leave(), 0)
        self.assertEqual(saved.read_text(), "put /password \nget /password\n")
        self.assertEqual(saved.stat().st_mode & 0o777, 0o600)
        self.assertEqual(Terminal(self).run(UP), "hunter2")

    def test_ctrl_c_cancels_the_command_and_keeps_the_locks(self):
        other, t = Terminal(self), Terminal(self)
        other.run("lock /busy")
        sequencer = t.run("lock /mine")
        for keys, sign in (("put /mine half", "half"), ("lock /busy\r", "waiting for session"),
                           ("watch /mine\r", "present"), ("leader --follow /mine\r", "\n.+\n"),
                           ("put /mine <<END\rhalf\r", "half\n> ")):
            t.expect(sign, keys)
            t.expect(r"\n[^\n]*1 lock" + PROMPT, CTRL_C)
        self.assertEqual(t.run("get /mine"), "")
        self.assertIn("already holds", t.run("lock mine"))
        self.own.ok("check", sequencer)
        self.assertIn("does not hold", t.run("unlock /busy"))
        self.assertEqual(t.run("unlock mine"), "")
        self.assertIsNone(self.own.lock("/mine"))
        other.process.terminate()
        self.assertEqual(other.process.wait(60), 128 + signal.SIGTERM)
        self.assertEqual(termios.tcgetattr(other.slave), other.modes)
        cell.until(lambda: self.own.lock("/busy") is None, 30, "no holder and no waiter")

    def test_ctrl_c_cancels_the_whole_line_of_a_filter(self):
        t = Terminal(self)
        t.expect("\nruns\n", "pwd | (echo runs; exec sleep 600); touch went-on\r")
        t.expect(PROMPT, CTRL_C)
        self.assertFalse((self.top / "went-on").exists())

    def test_news_appears_above_the_line_being_typed(self):
        t = Terminal(self)
        t.run("lock /revoked")
        t.run("watch --value /news &")
        t.expect("job", "job")
        self.own.ok("put", "/news", "red\x1b[31m")
        t.expect(r"created +/news.*red\\x1b\[31m\n.*1 lock\]> job")
        self.own.ok("unlock", "--force", "/revoked")
        t.expect(r"/revoked: lock lost.*\[safe\]> job")
        self.assertEqual(t.run("s"), "[1] watch --value /news &")
        t.expect("\n.*is-present\n.*" + PROMPT, "watch news --exec 'echo is-$COORD_EVENT_KIND' &\r")
        self.assertEqual([t.run(line) for line in ("kill %1", "kill 2", "jobs")], [""] * 3)

    def test_an_expired_session_is_replaced(self):
        t = Terminal(self, "--ttl", "15s")  # it learns of the kill at its next renewal
        for line in ("elect /post --value me", "create -e /alive", "watch /after &"):
            t.run(line)
        self.own.ok("session", "kill", str(self.own.lock("/post")["holders"][0]["session"]))
        t.expect(r"/post: lock lost.*a new session.*absent +/after.*\[safe\]> ")
        self.assertIn("no such node", t.run("get /alive"))
        t.expect("created +/after", "put /after 1\r")

    def test_the_prompt_shows_jeopardy_while_the_cell_is_down(self):
        t = Terminal(self, "--ttl", "2s")
        self.own.server(1).pause()
        try:
            t.expect(r"\[jeopardy\]> ")
            t.expect("typed-on.*\n", "get /typed-on\t\r")
            t.expect(PROMPT, CTRL_C)
            t.expect("\n/\n", "pwd\r")
        finally:
            self.own.server(1).resume()
        t.expect(r"\[safe\]> ")
        self.own.wait_ready()

    def test_a_lost_lock_names_the_jobs_that_go_on(self):
        t = Terminal(self)
        for line, sign in (("lock /job-1 &", "started"), ("lock /mine", "1 lock"),
                           ("lock /job-2 &", "started")):
            t.expect(sign, line + "\r")
        self.own.ok("unlock", "--force", "/mine")
        self.assertNotIn("job 1", t.expect(r"lock lost.*job 2 \(lock\) goes on; 'kill 2'"))
        self.assertEqual(t.leave(), 0)

    def test_colours_and_the_pager(self):
        self.assertIn("\x1b[32m[safe]", Terminal(self, NO_COLOR="").greeting)
        self.own.ok("put", "/long", "a\x1b\n" * 30)
        t = Terminal(self)
        self.assertNotIn("\x1b", t.greeting)
        self.assertEqual(t.run("get long").split(), [r"paged:a\x1b"] * 30)
        self.assertEqual(t.run("get long | wc -l").strip(), "30")
        self.assertIn("paged:Shell commands:", t.run("help"))
        self.assertIn("a\\x1b\n" * 29, Terminal(self, COORD_PAGER="./missing").run("get long"))


class Scripts(Base):
    def script(self, text: str) -> subprocess.CompletedProcess[str]:
        return self.own.ctl(*PATIENT, input=text, cwd=self.top)

    def test_a_script_stops_at_the_first_error(self):
        for line, code in (("cd /missing", 1), ("get 'a", 2), ("lock /l -- sh -c 'exit 7'", 7),
                           ("put /never", 1), ("pwd > /dev/full", 1), ("pwd\0", 2)):
            done = self.script(f"# comment\n\npwd\n{line}\nput /never 1\n")
            self.assertEqual((done.returncode, done.stdout), (code, "/\n"), line)
            self.assertIn("standard input: line 4: ", done.stderr)
        self.assertEqual(self.script("lock /l -- false &\nwait\nput /never 1").returncode, 1)
        self.assertEqual(self.script("exit 9\nput /never 1").returncode, 9)
        self.assertEqual(self.own.ctl("get", "/never").returncode, 1)

    def test_habits_from_other_tools_get_advice(self) -> None:
        for line, advice in (("coordctl ls", "the word after it"), ("\\q", "'exit'"),
                             ("clear", "Ctrl-L"), ("ls; pwd", "one command"), ("ls|wc", "a blank"),
                             ("find / -name x", "write --name")):
            done = self.script(line)
            self.assertEqual(done.returncode, 2, line)
            self.assertIn(advice, done.stderr)

    def test_a_missing_name_or_value_changes_nothing(self):
        self.own.ok("put", "-p", "/app/colour", "red")
        for line, text in (("put /app/colour #fff", "give a VALUE"), ("rm -r /app/", "empty"),
                           ("put app//colour x", "empty"), ("mv app/ gone", "empty")):
            (self.top / "s").write_text(line)
            self.assertIn(text, self.own.ctl("-f", str(self.top / "s"), input="").stderr)
        self.assertEqual(self.script("ls /app\nget /app/colour").stdout, "colour\nred\n")

    def test_empty_input_is_a_usage_error(self):
        for done in (self.own.ctl(), self.script("")):
            self.assertEqual((done.returncode, done.stderr[:6]), (2, "Usage:"))
        self.assertEqual(self.own.ctl("-f", "/dev/null").returncode, 0)
        self.assertEqual(self.own.ctl("-f", "/dev/null", "status").returncode, 2)

    def test_the_command_shell_reads_a_pipe_as_f_does(self):
        for text, code in (("", 0), ("echo a\npwd\n", 0), ("get /none\necho b\n", 1), ("put /no-value\n", 1)):
            named, with_f = (self.own.ctl(*words, input=text) for words in (["shell"], ["-f", "-"]))
            self.assertEqual((named.returncode, named.stdout, named.stderr), (code, with_f.stdout, with_f.stderr))
        (self.top / "s").write_text("put /from-file 1")
        self.assertIn('"path"', self.own.ok("shell", "--json", "--ttl", "30s", "-f", str(self.top / "s")))
        self.assertEqual(self.own.ctl("shell", "status").returncode, 2)

    def test_files_are_read_as_editors_save_them(self):
        for mark in ("", "\ufeff"):
            (self.top / "s").write_bytes(f"{mark}echo é😀\r\npwd".encode())
            self.assertEqual(self.own.ok("-f", str(self.top / "s")), "é😀\n/\n")

    def test_redirections(self):
        done = self.script("mkdir /r\ncd r\ntxn -f - <<'END' > log\nput /r/a x\nEND\nget a > f\n"
                           "get a >> f\nput b < f >> log\nget b | tr x y\nls\ncd -\npwd\n")
        self.assertEqual((done.stdout, done.stderr), ("y\ny\na\nb\n/\n", ""))

    def test_blanks_around_an_end_mark_are_named_and_store_nothing(self):
        for rest, why in (("END \nput /here2 <<END\nb\nEND\n", "line 2 of the text .* blanks"),
                          ("END\t\n", "line 2 of the text .* blanks"), ("  END\n", "indented")):
            done = self.script(f"put /here <<END\na\n{rest}")
            self.assertEqual(done.returncode, 2, rest)
            self.assertRegex(done.stderr, why)
        self.assertEqual(self.own.ctl("get", "/here").returncode, 1)
        self.assertEqual(self.script("put /here <<END\n END\nEND;\nEND\n").returncode, 0)
        self.assertEqual(self.own.ok("get", "/here", "-o", "raw"), " END\nEND;\n")

    def test_a_script_starts_no_program_under_its_lock(self):
        programs = ("pwd | touch ran", "lock /inner -- touch ran", "lock /inner -- touch ran &", "edit /outer",
                    "register /instance here -- touch ran", "register /instance here --check 'touch ran' &",
                    "watch /outer --exec 'touch ran' > ran", "watch /outer --once --render f --check 'touch ran'")
        for text in (*(f"lock /outer\n{line}\n" for line in programs), "lock /outer | touch ran\n",
                     "elect /outer --value me\npwd | touch ran\n"):
            done = self.script(text)
            self.assertEqual((done.returncode, "lock PATH -- CMD" in done.stderr), (2, True), text)
            self.assertFalse((self.top / "ran").exists(), text)
        done = self.script("pwd | cat\nlock /outer > f\nunlock /outer\nlock /outer /inner -- echo ran\n"
                           "lock --keep 1s /kept | wc -l\n")
        self.assertEqual((done.returncode, done.stdout), (0, "/\nran\n1\n"), done.stderr)

    def check_stopped(self, script: subprocess.Popen[bytes], pid: int, code: int) -> None:
        self.addCleanup(lambda: None if has_ended(pid) else os.kill(pid, signal.SIGKILL))
        self.assertEqual(script.wait(30), code)  # less than the grace period
        cell.until(lambda: has_ended(pid), 30, "the script's processes have ended")
        self.assertFalse((self.top / "went-on").exists())

    def start_job(self, text: str, ttl: str = "2s") -> tuple[subprocess.Popen[bytes], int]:
        """Runs a script with a short lease. Returns it once it has one child process and the file
        `ready` has content, and the pid of that child."""
        ready = self.top / "ready"
        self.own.ok("put", "/job", "content")
        (self.top / "s").write_text(text)
        while True:  # the lease may lapse first
            ready.unlink(missing_ok=True)
            with open(self.top / "log", "wb") as log:
                script = cell.spawn([cell.COORDCTL, *PATIENT, "--ttl", ttl, "-f", "s"], cwd=self.top,
                                    env=self.own.environment(), stdout=subprocess.DEVNULL, stderr=log)
            self.addCleanup(script.wait)
            self.addCleanup(script.terminate)
            cell.until(lambda: ready.exists() and ready.read_text() or script.poll(), 60, "the job runs")
            started = children(script.pid) if script.poll() is None else []
            if started:
                return script, started[0]
            self.assertIn(script.wait(), (75, 76))

    def test_a_filter_ends_with_its_script(self):
        (self.top / "work").write_text("sleep 600 & echo $! > ready; wait\n")
        script, _ = self.start_job("pwd | sh work; touch went-on\n", "60s")
        script.terminate()
        self.check_stopped(script, int((self.top / "ready").read_text()), 128 + signal.SIGTERM)

    def test_jeopardy_stops_a_process_under_a_lock(self):
        script, pid = self.start_job("lock /doubtful\nwatch /job --ttl 60s --render ready\n")
        self.addCleanup(self.own.wait_ready)
        self.addCleanup(self.own.server(1).resume)
        self.own.server(1).pause()
        self.check_stopped(script, pid, 76)

    def test_jeopardy_stops_a_job_under_a_lock(self):
        self.own.ok("lock", "--keep", "1h", "/taken")
        for number, last in enumerate(("wait", "lock /taken")):  # the second waits in a call
            script, pid = self.start_job(f"lock /outer{number}\nwatch /job --ttl 60s --render ready &\n{last}\n")
            self.own.server(1).pause()
            try:
                self.check_stopped(script, pid, 76)
            finally:
                self.own.server(1).resume()
                self.own.wait_ready()

    def test_jeopardy_stops_a_job_while_the_script_waits_in_an_unlock(self):
        os.mkfifo(self.top / "go")
        script, pid = self.start_job("lock /first\nlock /second\nwatch /job --ttl 60s --render ready &\n"
                                     "pwd < go\nunlock /second\nwait\n")
        self.own.server(1).pause()
        try:
            paused = time.monotonic()
            self.addCleanup(os.close, os.open(self.top / "go", os.O_RDWR))
            cell.until(lambda: has_ended(pid), 30, "the job has ended")
            self.assertLess(time.monotonic() - paused, 40)  # the grace period is 45 s
        finally:
            self.own.server(1).resume()
            self.own.wait_ready()
        self.check_stopped(script, pid, 76)

    def test_jeopardy_spares_a_script_whose_job_has_ended(self):
        said = (self.top / "log").read_text
        while True:  # the lease may lapse first
            script, pid = self.start_job("lock /long\nwatch /job --ttl 60s --render ready &\nwatch /long\n")
            os.kill(pid, signal.SIGTERM)
            cell.until(lambda p=pid: has_ended(p), 60, "the job has ended")  # type: ignore[misc]
            if "jeopardy" not in said():
                break
            script.terminate()
            script.wait()
        self.addCleanup(self.own.wait_ready)
        self.addCleanup(self.own.server(1).resume)
        self.own.server(1).pause()
        cell.until(lambda: "jeopardy" in said(), 60, "the lease has ended")
        cell.stays(lambda: "stopping the jobs" not in said(), 1, "the script goes on")

    def test_jeopardy_spares_a_job_from_before_the_lock(self):
        script, pid = self.start_job("watch /job --ttl 60s --exec 'exec sleep 600' &\n"
                                     "lock /later\npwd > ready\nwait\n")
        self.addCleanup(self.own.wait_ready)
        self.addCleanup(self.own.server(1).resume)
        self.own.server(1).pause()
        cell.stays(lambda: script.poll() is None and not has_ended(pid), 3, "it runs")

    def test_a_slow_job_does_not_delay_the_end_of_the_others(self):
        (self.top / "slow").write_text("trap '' TERM; touch deaf\n"
                                       "until [ -e told ]; do sleep 0.1; done; touch outlived\n")
        (self.top / "quick").write_text("trap 'touch told; exit' TERM; touch ready\n"
                                        "while :; do sleep 0.1; done\n")
        done = self.script("lock /slow-job -- sh slow &\nlock /quick-job -- sh quick &\n"
                           "pwd | until [ -e deaf -a -e ready ]; do sleep 0.1; done\n")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertTrue((self.top / "outlived").exists())

    def test_no_command_starts_if_the_lock_is_lost_while_its_input_arrives(self):
        fifo, log = self.top / "fifo", self.top / "log"
        os.mkfifo(fifo)
        (self.top / "s").write_text(f"lock /slow\necho started < {fifo} > {log}\n")
        with self.own.begin(*PATIENT, "-f", str(self.top / "s")) as script:
            cell.until(lambda: "/slow" in self.own.ok("locks"), 60, "the lock is held")
            self.own.ok("unlock", "--force", "/slow")
            self.addCleanup(os.close, os.open(fifo, os.O_RDWR))
            self.assertIn(script.wait(), (75, 76))
        self.assertFalse(log.exists())

    def test_the_loss_of_a_lock_stops_a_script(self):
        (self.top / "s").write_text("lock /guard\nlock /inner\nsleep 10m\nput /unguarded 1\n")
        with self.own.begin(*PATIENT, "-f", str(self.top / "s")) as script:
            cell.until(lambda: "/inner" in self.own.ok("locks"), 60, "the command runs")
            self.own.ok("unlock", "--force", "/guard")
            self.assertEqual(script.wait(), 76)
            self.assertRegex(script.complained(), "(?s)/guard: lock lost.*s: line [23]: ")
        self.assertEqual(self.own.ctl("get", "/unguarded").returncode, 1)


if __name__ == "__main__":
    cell.main()
