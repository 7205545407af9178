#!/usr/bin/env python3
"""The page "Other languages", its examples under faults, and what other tools make of the gateway.

COORD_TEST_SECONDS is the length of the contest of the examples: 180 by default, 600 for a release."""

import contextlib
import http.server
import itertools
import os
import pathlib
import random
import signal
import tempfile
import threading
import time
import unittest

from support import browser, cell, cuts, gateways, manual

EXAMPLES = pathlib.Path(cell.ROOT, "docs/examples/http")
GSON = "/usr/share/java/gson.jar"
TTL_S = 6  # of the examples


def succeed(*command, **environment):
    done = cell.run(command, 120, env={**os.environ, **environment})
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


class Page(manual.Page):
    PAGE = "use/other-languages.md"

    def test_the_commands(self):
        self.scene(cell.Cell(1))
        self.names["127.0.0.1:7470"] = f"127.0.0.1:{cell.free_ports(1)}"
        self.assertIn('"state":"held"', self.follow("Other languages"))
        self.follow("Configuration and watches")
        self.follow("Kept locks")
        self.assertEqual(self.cell.json("locks", "/")["locks"], [])
        self.follow("Register a service")

    def test_the_examples_are_short_and_on_the_page(self):
        for heading, name in ("Go", "standby.go"), ("Java", "Standby.java"), ("JavaScript", "standby.mjs"):
            text = (EXAMPLES / name).read_text()
            self.assertEqual(self.documented(heading, heading.lower()), text)
            self.assertLess(len(text.splitlines()), 60)


class Standby:
    """An example with its gateway, and a proxy between them."""

    def __init__(self, test, name):
        self.gateway = test.enterContext(gateways.Gateway(test.cell))
        port = test.network.proxy(self.gateway.port, lambda: self.gateway.process.pid)
        self.command = [*test.commands[name], f"http://127.0.0.1:{port}", "/lead", name]
        self.test, self.runs = test, []
        self.start()

    def start(self):
        self.runs.append(self.test.enterContext(cell.Running(self.command)))
        self.process = self.runs[-1].process

    def steps(self):
        """(Unix milliseconds, token, pid) of each piece of work."""
        return [(int(line.split()[0]), int(line.split()[-1]), run.process.pid)
                for run in self.runs for line in run.lines()]


@cell.full_only
class Examples(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        built = cls.enterClassContext(tempfile.TemporaryDirectory())
        succeed("go", "build", "-o", built, str(EXAMPLES / "standby.go"))
        succeed("javac", "-cp", GSON, "-d", built, str(EXAMPLES / "Standby.java"))
        cls.commands = {"node": ["node", str(EXAMPLES / "standby.mjs")], "go": [built + "/standby"],
                        "java": ["java", "-cp", f"{built}:{GSON}", "Standby"]}

    def setUp(self):
        self.network = self.enterContext(cuts.Network())
        self.cell = self.enterContext(cuts.ProxiedCell(self.network, 3))
        self.standbys = [Standby(self, name) for name in self.commands]

    def worker(self, other_than=None):
        now = (time.time() * 1000,)
        return cell.until(lambda: next((standby for standby in self.standbys if standby is not other_than
                                        and max(standby.steps(), default=()) > now), None), 30, "somebody works")

    def judge(self):
        steps = sorted(step for standby in self.standbys for step in standby.steps())
        for before, after in itertools.pairwise(steps):
            self.assertTrue(before[1] < after[1] or before[1:] == after[1:], f"two work at once: {before}, {after}")
        print(f"{len(steps)} steps of work with {len({step[1] for step in steps})} tokens")

    def test_a_late_answer_does_not_prolong_the_work(self):
        """Each in turn gets its last answer 2.7 s late, from a gateway that has died meanwhile."""
        self.cell.wait_in_line("/lead", 2)
        for _ in self.standbys:
            standby = self.worker()
            self.network.late, self.network.delay_s = standby.gateway.process.pid, 2.7
            self.network.is_delaying.clear()
            self.assertTrue(self.network.is_delaying.wait(cell.deadline(10)))
            standby.gateway.kill()
            self.worker(other_than=standby)
            standby.gateway.start()
        self.assertTrue(all(standby.steps() for standby in self.standbys))
        self.judge()

    @contextlib.contextmanager
    def fault(self, kind, whom):
        standby = self.worker()
        victim = {"application": standby, "gateway": standby.gateway}.get(whom) or self.cell.leader()
        if kind in ("cut", "late"):
            setattr(self.network, kind, victim.process.pid)
        else:
            victim.process.send_signal(signal.Signals[kind])
        yield
        self.network.cut = self.network.late = 0
        victim.process.send_signal(signal.SIGCONT)
        if kind in ("SIGKILL", "SIGTERM"):
            victim.process.wait(cell.deadline(20))
            (self.cell if whom == "server" else victim).start()

    def test_never_do_two_work_at_once(self):
        chance = random.Random(cell.SEED)
        faults = [*itertools.product(("SIGKILL", "SIGTERM", "SIGSTOP", "cut"), ("application", "gateway", "server")),
                  ("late", "gateway"), ("late", "server")]
        chance.shuffle(faults)
        end = time.monotonic() + int(os.environ.get("COORD_TEST_SECONDS", "180"))
        for fault in itertools.takewhile(lambda _: time.monotonic() < end, itertools.cycle(faults)):
            print(*fault, flush=True)
            self.network.delay_s = chance.uniform(0.5, 4)
            with self.fault(*fault):
                time.sleep(chance.uniform(0.5, 1.7) * TTL_S)
        self.worker()
        self.judge()
        self.assertGreater(sum(bool(standby.steps()) for standby in self.standbys), 1)


@cell.full_only
class OneExample(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(1))
        self.gateway = self.enterContext(gateways.Gateway(self.cell))

    def edited(self, name, old, new, *command):
        text, copy = (EXAMPLES / name).read_text(), pathlib.Path(self.cell.top, name)
        self.assertIn(old, text)
        copy.write_text(text.replace(old, new))
        return self.enterContext(cell.Running([*command, str(copy), self.gateway.url, "/lead", "one"]))

    def test_it_does_not_campaign_again_while_it_exits(self):
        run = self.edited("standby.mjs", "process.exit()", "setTimeout(process.exit, 500)", "node")
        run.line()
        run.process.terminate()
        run.wait(20)
        self.assertIsNone(self.cell.lock("/lead"))

    def test_the_work_ends_although_the_monotonic_clock_stands_still(self):
        run = self.edited("standby.mjs", "performance.now()", "1", "node")
        run.line()
        self.gateway.process.kill()
        cell.until(lambda: self.cell.lock("/lead") is None, 30, "the lock is free")
        free_ms, errors = time.time() * 1000, run.complained().count("\n")
        cell.until(lambda: run.complained().count("\n") > errors + 2, 20, "the example runs on")
        self.assertLess(int(run.lines()[-1].split()[0]), free_ms)

    def test_an_exception_in_the_work_ends_the_program(self):
        run = self.edited("Standby.java", "System.out.println", "throw new ArithmeticException", "java", "-cp", GSON)
        self.assertEqual(run.wait(40), 1)
        self.assertIn("java.lang.ArithmeticException", run.complained())


@cell.full_only
class Tools(unittest.TestCase):
    def test_redocly_accepts_the_openapi_file(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        succeed("npm", "install", "--prefix", top, "--ignore-scripts", "--no-audit", "--no-fund",
                "--no-update-notifier", "@redocly/cli@1.34.5")
        said = succeed("node", top + "/node_modules/.bin/redocly", "lint", str(gateways.SPEC_FILE),
                       REDOCLY_TELEMETRY="off", REDOCLY_SUPPRESS_UPDATE_NOTICE="true", CI="true")
        self.assertNotIn("warning", said)

    def test_a_page_of_another_origin_can_neither_lock_nor_read(self):
        own = self.enterContext(cell.Cell(1))
        g = self.enterContext(gateways.Gateway(own))
        g.ask("PUT", "/v1/nodes/script", b"window.leaked = true").expect(200)
        site = self.enterContext(http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), lambda *request: http.server.SimpleHTTPRequestHandler(*request, directory=own.top)))
        threading.Thread(target=site.serve_forever, daemon=True).start()
        self.addCleanup(site.shutdown)
        page = self.enterContext(browser.Browser())
        page.open(g.url + "/readyz")
        page.shows("ready", "body")  # so the browser reaches the gateway
        page.open(f"http://127.0.0.1:{site.server_port}/")

        def fetch(url, **options):
            return page.value(f"fetch('{url}', {options}).then(answer => answer.text(), () => '')")
        self.assertIn("Directory", fetch("/"))
        for mode in "cors", "no-cors":
            self.assertEqual(fetch(g.url + "/v1/nodes/script", mode=mode), "")
            self.assertEqual(fetch(g.url + "/v1/locks", mode=mode, method="POST", body='{"path":"/page"}'), "")
        self.assertFalse(page.value(
            "new Promise(end => document.body.append(Object.assign(document.createElement('script'), "
            f"{{src: '{g.url}/v1/nodes/script', onload: end, onerror: end}}))).then(() => window.leaked)"))
        g.ask("GET", "/v1/nodes/page").expect(404)


if __name__ == "__main__":
    cell.main()
