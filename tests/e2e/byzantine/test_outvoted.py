#!/usr/bin/env python3
"""A client names the member whose answers the others outvote, and no honest one."""

import json
import re
import subprocess
import unittest

from support import byzantine, cell, gateways, release


class Outvoted(unittest.TestCase):
    def examine(self, deadline="30s"):
        """Returns the members that doctor names, and all that it says."""
        done = self.cell.ctl("--deadline", deadline, "doctor", "-o", "json")
        named = [each["member"] for each in json.loads(done.stdout)["findings"] if each["check"] == "outvoted"]
        self.assertFalse(named and done.returncode == 0)
        return named, done.stdout

    def start_observer(self):
        self.observer = self.enterContext(
            cell.Running([f"{cell.HELPERS}/observe"], env=self.cell.environment(), stdin=subprocess.PIPE)
        )

    def observe(self):
        count = len(self.observer.lines())
        self.observer.process.stdin.write(b"\n")
        self.observer.process.stdin.flush()
        return self.observer.line(count, 120)

    def test_doctor_and_errors_name_the_liar_until_it_is_replaced(self):
        own = self.cell = self.enterContext(byzantine.Byzantine({3: "false-report"}))
        cell.until(lambda: self.examine()[0] == [3], 60, "doctor names the liar")
        own.server(5).stop()
        observation = "member 3 was outvoted (this client's observation, not a proof)"
        cell.until(lambda: observation in own.ctl("--deadline", "2s", "get", "/ready").stderr, 60, "the error names it")
        named, said = cell.until(lambda: (found := self.examine("2s"))[0] and found, 60, "doctor still names it")
        self.assertEqual((named, "overload" in said), ([3], False), said)

        own.start()
        self.start_observer()
        cell.until(lambda: self.observe() == "outvoted: 3", 60, "a lasting client names it")
        own.server(3).kill()
        own.certs.ok("renew", "member-3", "--new-key")
        new, folder = own.machine(), own.certs.dir / "member-3"
        words = "replace", "3", "--cert", f"{folder}/cert.pem", "--address", new.address
        own.retired.append(new)
        new.join(own.invite(*words), *byzantine.SMALL, "--tls-dir", str(folder))
        own.ok("--deadline", "60s", "member", *words)
        cell.until(lambda: self.observe() == "outvoted:", 30, "the successor is not blamed")

    def test_coordctl_and_the_gateway_warn_once_of_a_liar_while_the_cell_serves(self):
        own = self.enterContext(byzantine.Byzantine({3: "false-report"}))
        gateway = self.enterContext(gateways.Gateway(own))
        watcher = self.enterContext(own.begin("--deadline", "60s", "watch", "/ready"))

        def write_and_list_warnings():
            own.ok("--deadline", "60s", "put", "/ready", "again")
            self.assertEqual(gateway.ask("GET", "/v1/nodes/ready").status, 200)
            said = watcher.complained(), gateway.running.complained()
            return [re.findall(r"warning: member (\d) was outvoted", each) for each in said]

        cell.until(lambda: all(write_and_list_warnings()), 60, "both warn")
        for _ in range(5):
            self.assertEqual(write_and_list_warnings(), [["3"], ["3"]])

    def test_nobody_is_named_in_an_upgrade(self):
        release.LAST.build()
        own = self.cell = self.enterContext(byzantine.Byzantine(program=release.LAST.coordd))
        own.program = cell.COORDD
        self.start_observer()
        self.observe()
        for server in own.servers:
            server.stop()
            own.ok("--deadline", "60s", "put", "/missed", str(server.id))
            own.start()
            self.assertEqual(self.examine()[0], [])
            self.assertEqual(self.observe(), "outvoted:")


if __name__ == "__main__":
    cell.main()
