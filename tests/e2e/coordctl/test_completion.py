#!/usr/bin/env python3
"""Tab completion in real shells on a pseudo-terminal, and the man pages."""

import os
import pty
import re
import select
import tempfile
import unittest
from pathlib import Path

from support import cell

NAMES = ["a two words", "b$(touch ran)", "c`touch ran`", "d'q\"\\!x", "e:k=v", "f*[é];&", "g'"]

# Completes with the real program, and records the last argument of any other call.
WRAPPER = f"""#!/bin/sh
if [ "$1" = __complete ]; then shift; exec '{cell.COORDCTL}' __complete --deadline 30s "$@"; fi
for last; do :; done
printf '%s\\n' "$last" >> typed
"""


class Completion(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(members=1, options=cell.STEADY))
        for name in NAMES:
            cls.cell.ok("put", "-p", f"/names/{name}", "")

    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def check_shell(self, command: list[str], setup: str = "") -> None:
        get = f"--endpoints {self.cell.endpoints} get "
        cases = {"step-\t": "step-down", "session k\t": "kill", "watch --ren\t": "--render",
                 "watch --quote sh\t": "shell", "ls --output=j\t": "--output=json",
                 "backup loc\t": "local file", "watch --render=loc\t": "--render=local file",
                 get + "/nam\t/e:k\t": "/names/e:k=v", get + "/names/a\\ t\t": "/names/a two words"}
        cases |= {f"{get}{quote}/names/{name[0]}\t": f"/names/{name}"
                  for name in NAMES for quote in ("", "'", '"')}
        (self.top / "coordctl").write_text(WRAPPER)
        (self.top / "coordctl").chmod(0o755)
        (self.top / "local file").touch()
        (self.top / "fish/generated_completions").mkdir(parents=True)  # or fish parses all manuals
        typed = self.top / "typed"
        typed.touch()
        master, slave = pty.openpty()
        self.addCleanup(os.close, master)
        self.addCleanup(os.close, slave)
        shell = cell.spawn(["setsid", "-c", *command], stdin=slave, stdout=slave, stderr=slave,
                           cwd=self.top,
                           env={"PATH": f"{self.top}:{os.environ['PATH']}", "HOME": self.top,
                                "COORD_ENDPOINTS": "",
                                "XDG_DATA_HOME": self.top, "TERM": "xterm", "LANG": "C.UTF-8"})
        self.addCleanup(shell.wait)
        self.addCleanup(shell.kill)

        def recorded() -> bool:
            while select.select([master], [], [], 0)[0]:
                os.read(master, 65536)
            return typed.read_text().endswith("\n")

        os.write(master, f"{setup}source '{cell.ROOT}/tools/coordctl/completion.{command[0]}'\n".encode())
        for keys, expected in {"ready": "ready", **cases}.items():
            typed.write_text("")
            os.write(master, f"coordctl {keys}\n".encode())
            cell.until(recorded, 30, repr(keys))
            self.assertEqual(typed.read_text(), expected + "\n", keys)
        self.assertFalse((self.top / "ran").exists())

    def test_bash(self):
        self.check_shell(["bash", "--norc"])

    def test_zsh(self):
        self.check_shell(["zsh", "-f"], "autoload compinit; compinit -uD; ")

    def test_fish(self):
        self.check_shell(["fish", "--no-config"], "set fish_autosuggestion_enabled 0; ")

    def test_an_absent_cell_gives_no_paths_and_no_message(self):
        done = self.cell.ctl("__complete", f"--endpoints=unix:{self.top}/none", "get", "/")
        self.assertEqual((done.stdout, done.stderr), ("words\n", ""))

    def test_the_shells_complete_the_relays_commands_and_options(self):
        folder = os.path.join(cell.ROOT, "tools/zookeeper")
        bash = 'source completion.bash; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _coord_zookeeper "$1"; echo "${COMPREPLY[@]}"'
        zsh = 'words=("$@"); CURRENT=$#; PREFIX=$words[-1]; compadd() { print -r -- ${(M)@:#$PREFIX*} }; source ./completion.zsh'
        fish = 'source completion.fish; complete -C "$argv"'
        environment = {**os.environ, "PATH": f"{cell.BIN}:{os.environ['PATH']}", "HOME": str(self.top)}
        for typed, offered in (["i"], ["import", "init"]), (["serve", "--client"], ["--client-auth", "--client-tls"]):
            for shell in ["bash", "-c", bash, "-"], ["zsh", "-fc", zsh, "-"], ["fish", "-c", fish, "--"]:
                done = cell.run([*shell, "coord-zookeeper", *typed], cwd=folder, env=environment)
                self.assertEqual(sorted(done.stdout.split()), offered, (shell[0], done.stderr))

    def test_man_pages_have_the_whole_help(self):
        cell.run([f"{cell.ROOT}/tools/man/generate", cell.BIN, self.top], 120, check=True)
        commands = [line for topic in self.cell.ok("--help").split(" commands:\n")[1:]
                    for line in topic.split("\n\n")[0].splitlines()]
        self.assertEqual(len(os.listdir(self.top)), len(commands) + 3)  # and the three programs
        for page in ("coordd", "coordctl", "coordctl-watch", "coordctl-txn", "coordctl-member-add"):
            program, *words = page.split("-")
            shown = cell.run(["groff", "-man", "-ww", "-Tutf8", "-P-cbou", self.top / f"{page}.1"])
            self.assertEqual(shown.stderr, "")
            text = cell.run([f"{cell.BIN}/{program}", "help", *words], check=True).stdout
            text = re.sub(r"(?m)^([Uu]sage:|Exit codes:|[A-Z][a-z ]+:$)", "", text)
            for line in text.splitlines():
                self.assertIn("".join(line.split()), "".join(shown.stdout.split()))


if __name__ == "__main__":
    cell.main()
