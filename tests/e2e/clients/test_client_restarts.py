#!/usr/bin/env python3
"""In each language, 100 callers and a leader run through restarts of the gateway, by TERM and by KILL."""

import collections
import itertools
import signal
import tempfile
import unittest

from support import cell, clients, gateways

CALLERS, ORDERS = 100, 50
RESTARTS = cell.sized(2, 10)
# A busy machine may take seconds for a restart. The full run has the default.
TERMS = {"ttl_ms": cell.sized(30000, 12000), "wait_ms": 60000}


class Restarts(unittest.TestCase):
    def survives(self, kind):
        language = kind(self.enterContext(tempfile.TemporaryDirectory()))
        g = self.enterContext(gateways.Resuming(self.enterContext(cell.Cell(cell.sized(1, 3)))))
        driver = self.enterContext(clients.Driver(language.command, g.url))
        leader = driver.call("lead", "/leader", value="me", **TERMS)
        token = leader.event("granted")["token"]
        callers = [driver.call("serve", f"/orders/{number % ORDERS}", **TERMS) for number in range(CALLERS)]

        def served():
            events = driver.events()
            self.assertEqual([event for event in events if event["event"] in ("done", "warned")], [])
            return collections.Counter(event["id"] for event in events if event["event"] == "served")

        def serves_on():
            before = served()
            cell.until(lambda: len(served() - before) >= CALLERS * 0.8, 60, "most callers are served again")
        serves_on()
        for how in itertools.islice(itertools.cycle((signal.SIGTERM, signal.SIGKILL)), RESTARTS):
            g.stop(how)
            g.start()
            serves_on()
        print(f"{language.name}: {served().total()} requests through {RESTARTS} restarts")
        for call in [call.order("return") for call in callers]:
            call.result(60)
        self.assertEqual((leader.look()["reason"], g.ask("GET", "/v1/leaders/leader")["token"]), (None, token))
        leader.order("return").result()

    def test_go(self):
        self.survives(clients.Go)

    def test_java(self):
        self.survives(clients.Java)

    def test_javascript(self):
        self.survives(clients.JavaScript)


if __name__ == "__main__":
    cell.main()
