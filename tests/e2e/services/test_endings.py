#!/usr/bin/python3
"""However a program ends, in any language, no rival gets a lock while its work uses the time that it was promised.

Each program of the folder `endings` holds PATH/lock and leads PATH/lead, outside its main function. Each of the two
works asks once how long it is safe. It then ignores all warnings, and prints its name and the time until that promise
ends. A line on standard input or a signal begins the ending. Other cleanup then keeps the process alive for a while."""

import concurrent.futures
import contextlib
import signal
import subprocess
import sys

from support import cell, clients, gateways, package

PROGRAMS = clients.ROOT / "tests/e2e/services/endings"
ENDINGS = {"close": None, "return": None, "error": None, "ctrl-c": signal.SIGINT, "term": signal.SIGTERM}
WORKS = "lock", "lead"


class Endings(package.WithCell):
    def play(self, language, ending):
        path = f"/{language}/{ending}"
        command = ["env", "--default-signal=INT", *self.commands[language], ending, path]
        with contextlib.ExitStack() as stack:
            program = stack.enter_context(cell.Running(command, stdin=subprocess.PIPE, env=self.environment))

            def times(work):
                return [int(line.split()[1]) for line in program.lines() if line.startswith(work)]

            program.line(0, 60)
            cell.until(lambda: all(map(times, WORKS)), 30, "both works run")
            rivals = [
                stack.enter_context(self.cell.begin("lock", f"{path}/{work}", "--", "date", "+%s%3N")) for work in WORKS
            ]
            if ENDINGS[ending]:
                program.signal(ENDINGS[ending])
            else:
                program.process.stdin.write(b"\n")
                program.process.stdin.flush()
            program.wait(30)
            for work, rival in zip(WORKS, rivals):
                self.assertGreaterEqual(int(rival.line(0, 30)), max(times(work)), f"a rival ran beside the {work}")
                self.assertEqual(rival.wait(), 0)

    def test_no_ending_breaks_a_promised_time_or_hangs(self):
        top = self.cell.top
        clients.succeed("go", "build", "-ldflags=-s -w", "-o", f"{top}/ending", cwd=PROGRAMS)
        sources = "-sourcepath", clients.ROOT / "libcoord/java/src/main/java", PROGRAMS / "Ending.java"
        clients.succeed("javac", "-J-XX:TieredStopAtLevel=1", "-cp", clients.GSON, "-d", f"{top}/classes", *sources)
        self.commands = {
            "threads": [sys.executable, PROGRAMS / "ending.py", "threads"],
            "tasks": [sys.executable, PROGRAMS / "ending.py", "tasks"],
            "go": [f"{top}/ending"],
            "java": ["java", *clients.SHORT_LIVED_JVM, "-cp", f"{top}/classes:{clients.GSON}", "Ending"],
            "js": ["node", PROGRAMS / "ending.mjs"],
        }
        gateway = self.enterContext(gateways.Gateway(self.cell))
        self.environment = {**package.environment(self.cell), "COORD_GATEWAY": gateway.url}
        rows = [(language, ending) for ending in ENDINGS for language in self.commands]
        with concurrent.futures.ThreadPoolExecutor(13) as pool:
            for row, outcome in [(row, pool.submit(self.play, *row)) for row in rows]:
                with self.subTest(row):
                    outcome.result()


if __name__ == "__main__":
    cell.main()
