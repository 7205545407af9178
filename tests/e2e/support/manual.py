"""Runs the commands of a page under docs/, and compares their output with the page.

A ```console block has commands after `$ ` or `MACHINE$ `, each followed by its output:

- The expected lines must appear in this order on standard output or error; others may lie between.
- `...` matches any text, and a run of blanks any other.
- A last line `(exit N)` gives the exit status, which is otherwise 0. With `(keeps running)` the
  command continues in the background until the test ends.
- A join token in a command stands for the last one that was printed.

A subclass of Page names its page in PAGE. Each test sets a scene and calls follow(HEADING).
`names` maps the page's addresses and paths to real ones. In a command that runs on a machine,
the key "MACHINE TEXT" applies too. A heading that has commands but no test fails the page.
"""

import collections
import inspect
import os
import re
import shlex
import unittest

import cell

Step = collections.namedtuple("Step", "machine command output")
TOKEN = re.compile(r"coord1\.\d+\.\S+")
# Commands that change nothing are repeated until the cell has settled.
LOOKS = re.compile(r"coordctl (status|hash|member ls|level$|locks|session ls|get)")


def steps_by_heading(page):
    steps, heading, fence = collections.defaultdict(list), "", None
    with open(os.path.join(cell.ROOT, "docs", page), encoding="utf-8") as file:
        lines = file.read().replace("\\\n", "").splitlines()
    for line in lines:
        if line.startswith("```"):
            fence = line[3:] if fence is None else None
        elif fence is None and line.startswith("#"):
            heading = line.lstrip("# ")
        elif fence == "console" and (prompt := re.match(r"(\w*)\$ (.*)", line)):
            steps[heading].append(Step(prompt[1], prompt[2], []))
        elif fence == "console" and line.strip():
            steps[heading][-1].output.append(line)
    return dict(steps)


def shows(output, expected):
    lines = (" ".join(line.split()) for line in output.splitlines())
    patterns = (".*".join(map(re.escape, " ".join(want.split()).split("..."))) for want in expected)
    return all(any(re.fullmatch(pattern, line) for line in lines) for pattern in patterns)


class Page(unittest.TestCase):
    PAGE = None

    def setUp(self):
        self.cell, self.names, self.token = None, {}, None

    def scene(self, own):
        """Starts a Cell. Its servers are the machines a, b, c ...; the rest up to g are empty."""
        self.cell = self.enterContext(own)
        for i, name in enumerate("abcdefg"):
            server = own.servers[i] if i < len(own.servers) else own.machine()
            self.names[f"{name}:7400"] = server.address
            self.names[f"{name} /var/lib/coord"] = server.directory
        return own

    def _real(self, text, machine):
        names = {key.removeprefix(machine + " "): value for key, value in self.names.items()}
        pattern = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
        return re.sub(pattern, lambda found: names[found[0]], text) if names else text

    def _run(self, step):
        command = TOKEN.sub(lambda _: shlex.quote(self.token), self._real(step.command, step.machine))
        expected = [self._real(line, step.machine) for line in step.output]
        ending = expected and re.fullmatch(r"\((?:exit (\d+)|keeps running)\)", expected[-1])
        if ending:
            expected.pop()
        environment = self.cell.environment() if self.cell else dict(os.environ)
        environment["PATH"] = cell.BIN + ":" + environment["PATH"]
        running, output = None, ""
        if ending and not ending[1]:
            running = self.enterContext(cell.Running(["sh", "-c", f"exec 2>&1 {command}"],
                                                     env=environment))

        def attempt():
            nonlocal output
            if running:
                output = running.said()
                return shows(output, expected)
            done = cell.run(["sh", "-c", f"exec 2>&1; {command}"], env=environment)
            output = f"{done.stdout}(exit {done.returncode})"
            return shows(done.stdout, expected) and done.returncode == int(ending[1] if ending else 0)

        try:
            self.assertTrue(cell.until(attempt, 10, command) if running or LOOKS.match(command)
                            else attempt())
        except AssertionError:
            raise AssertionError("\n".join([f"$ {command}", output, f"but {self.PAGE} shows:",
                                            *step.output])) from None
        self.token = (TOKEN.findall(output) or [self.token])[-1]

    def follow(self, heading):
        for step in steps_by_heading(self.PAGE)[heading]:
            self._run(step)

    def test_every_section_with_commands_is_followed(self):
        source = inspect.getsource(type(self))
        self.assertEqual([heading for heading in steps_by_heading(self.PAGE)
                          if f'follow("{heading}")' not in source], [])
