"""Runs the commands of a page under docs/, and compares their output with the page.

A ```console block has commands after `$ ` or `MACHINE$ `, each followed by its output:

- The expected lines must appear in this order on standard output or error; others may lie between.
- `...` matches any text, and a run of blanks any other.
- A last line `(exit N)` gives the exit status, which is otherwise 0. With `(keeps running)` the
  command continues in the background until the test ends, or until `^C` on the same machine.
  The lines after `^C` are what it has printed by then.
- A join token in a command stands for the last one that was printed.

A ```sh block runs as one script, in which every command must succeed.

A subclass of Page names its page in PAGE. Each test sets a scene and calls follow(HEADING).
Commands run in the empty `folder`, and programs in its bin/ come first. `names` maps the page's
addresses and paths to real ones. In a command that runs on a machine, the key "MACHINE TEXT"
applies too. tools/dev/commands fails for a heading that has commands but no test.
"""

import collections
import os
import pathlib
import re
import shlex
import signal
import sys
import tempfile
import unittest

from support import cell

sys.path.append(os.path.join(cell.ROOT, "tools/dev"))
import pages

Step = collections.namedtuple("Step", "machine command output")
TOKEN = re.compile(r"coord1\.\d+\.\S+")
# Commands that change nothing, or nothing if they fail, are repeated until the cell has settled.
LOOKS = re.compile(r"coordctl (status|hash|member ls|level$|locks|leader|session ls|get)|cat |kill ")


def blocks(page, heading=None):
    text = pathlib.Path(cell.ROOT, "docs", page).read_text(encoding="utf-8")
    return [block for block in pages.blocks(text) if heading in (None, block.heading)]


def steps(block):
    found = []
    for line in block.text.replace("\\\n", "").splitlines():
        if prompt := re.match(r"(\w*)\$ (.*)", line):
            found.append(Step(prompt[1], prompt[2], []))
        elif line.strip():
            found[-1].output.append(line)
    return found


def steps_by_heading(page):
    found = collections.defaultdict(list)
    for block in blocks(page):
        if block.language == "console":
            found[block.heading] += steps(block)
    return dict(found)


def shows(output, expected):
    lines = (" ".join(line.split()) for line in output.splitlines())
    patterns = (".*".join(map(re.escape, " ".join(want.split()).split("..."))) for want in expected)
    return all(any(re.fullmatch(pattern, line) for line in lines) for pattern in patterns)


class Page(unittest.TestCase):
    PAGE = None

    def setUp(self):
        self.cell, self.names, self.token, self.running = None, {}, None, {}
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coord-page-")))
        # Without a cell, clients get a port that is reserved and closed, never the default one.
        self.endpoints = f"127.0.0.1:{cell.free_ports(1)}"

    def scene(self, own):
        """Starts a Cell. Its servers are the machines a, b, c ...; the rest up to g are empty."""
        self.cell = self.enterContext(own)
        for i, name in enumerate("abcdefg"):
            server = own.servers[i] if i < len(own.servers) else own.machine()
            self.names[f"{name}:7400"] = server.address
            self.names[f"{name} /var/lib/coord"] = server.directory
        return own

    def program(self, name, script):
        """Puts a shell script in the place of a program that is not Coord's, such as systemctl."""
        path = self.folder / "bin" / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)

    def documented(self, heading, language):
        """The text of the one block in that language, for a test that runs it in its own way."""
        (block,) = [block for block in blocks(self.PAGE, heading) if block.language == language]
        return block.text

    def _real(self, text, machine):
        names = {key.removeprefix(machine + " "): value for key, value in self.names.items()}
        names = {key: value for key, value in names.items() if not re.match("[a-g] ", key)}  # of other machines
        pattern = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
        return re.sub(pattern, lambda found: names[found[0]], text) if names else text

    def _options(self):
        environment = {**os.environ, "PATH": f"{self.folder}/bin:{cell.BIN}:{os.environ['PATH']}",
                       "COORD_ENDPOINTS": self.cell.endpoints if self.cell else self.endpoints}
        return {"env": environment, "cwd": self.folder}

    def _run(self, step):
        if step.command == "^C":
            running = self.running.pop(step.machine)
            cell.until(lambda: shows(running.said(), step.output), 10, step)
            running.signal(signal.SIGINT)
            running.wait()
            return ""
        command = TOKEN.sub(lambda _: shlex.quote(self.token), self._real(step.command, step.machine))
        expected = [self._real(line, step.machine) for line in step.output]
        ending = expected and re.fullmatch(r"\((?:exit (\d+)|keeps running)\)", expected[-1])
        if ending:
            expected.pop()
        running, output = None, ""
        if ending and not ending[1]:
            running = self.running[step.machine] = self.enterContext(
                cell.Running(["sh", "-c", f"exec 2>&1 env {command}"], **self._options()))

        def attempt():
            nonlocal output
            if running:
                output = running.said()
                return shows(output, expected)
            done = cell.run(["sh", "-c", f"exec 2>&1; {command}"], **self._options())
            output = f"{done.stdout}(exit {done.returncode})"
            return shows(done.stdout, expected) and done.returncode == int(ending[1] if ending else 0)

        try:
            self.assertTrue(cell.until(attempt, 10, command) if running or LOOKS.match(command)
                            else attempt())
        except AssertionError:
            raise AssertionError("\n".join([f"$ {command}", output, f"but {self.PAGE} shows:",
                                            *step.output])) from None
        self.token = (TOKEN.findall(output) or [self.token])[-1]
        return output

    def _script(self, text):
        done = cell.run(["bash", "-euo", "pipefail", "-c", self._real(text, "")], 60, **self._options())
        self.assertEqual(done.returncode, 0, text + done.stdout + done.stderr)
        return done.stdout

    def follow(self, heading):
        """Plays the blocks under the heading, and returns what they printed."""
        printed = []
        for block in blocks(self.PAGE, heading):
            if block.note.startswith("not played:"):
                continue
            if block.language == "console":
                printed += map(self._run, steps(block))
            elif block.language == "sh":
                printed.append(self._script(block.text))
        self.assertTrue(printed, f'{self.PAGE} has no commands under "{heading}"')
        return "\n".join(printed)


class DevPage(Page):
    """A page that starts `coordd dev`. TERM makes that command stop its members before it ends."""

    def tearDown(self) -> None:
        for running in self.running.values():
            running.process.terminate()
            running.wait()
