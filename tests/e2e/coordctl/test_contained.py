#!/usr/bin/env python3
"""coordctl inside a command with --contain, where /proc lists other pids than kill uses."""

import os
import signal
import subprocess
import tempfile

from support import cell
from guarded import WithCell

# A pidfile that is a minute older than its process, and then a current one.
RELOAD = """
sleep 1000 & echo $! > pid
touch -d '1 minute ago' pid
"$@" --signal=URG >&2; echo $?
touch pid; rm out
"$@" --signal=USR2 >&2 && wait $!; echo $?
"""


class Contained(WithCell):
    def begin(self, *command, **options):
        running = self.enterContext(self.cell.begin(
            "lock", "--contain", "--ttl", "60s", "/" + self.id(), "--", "sh", "-c",
            'echo $PPID; exec "$@"', "sh", *command, **options))
        if int(running.line(0)) != 1:
            self.skipTest("no PID namespace to be had")
        return running

    def test_the_age_of_the_process_in_a_pidfile_is_checked(self):
        self.cell.ok("put", "/value", "1")
        top = self.enterContext(tempfile.TemporaryDirectory())
        running = self.begin("sh", "-c", RELOAD, "sh", cell.COORDCTL, "watch", "--render", "out",
                             "--once", "/value", "--pidfile=pid", cwd=top)
        self.assertEqual(running.wait(10), 0)
        self.assertIn("is stale", running.complained())
        self.assertEqual([int(running.line(i)) for i in (1, 2)], [1, 128 + signal.SIGUSR2])

    def test_the_shell_passes_a_signal_on_to_the_programs_of_a_filter(self):
        """Only the shell gets TERM. The outer sh keeps the namespace until the shell has ended."""
        script = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "script")
        with open(script, "w", encoding="ascii") as file:
            file.write("echo | sh -c 'trap \"echo told; exit\" TERM; echo runs; "
                       "while :; do sleep 0.1; done'\n")
        running = self.begin("sh", "-c", '"$@" & read none; kill $!; wait $!', "sh",
                             cell.COORDCTL, "-f", script, stdin=subprocess.PIPE)
        self.assertEqual(running.line(1), "runs")
        running.process.stdin.close()
        self.assertEqual(running.wait(10), 128 + signal.SIGTERM)
        self.assertEqual(running.line(2), "told")


if __name__ == "__main__":
    cell.main()
