#!/usr/bin/env python3
"""The gateway's state file carries its claims through an upgrade from release 0.7 or later, and back. The file is valid for one boot,
so the test cannot use a stored copy."""

import signal
import unittest
from unittest import mock

from support import cell, gateways, release

KINDS = {}, {"shared": True}, {"limit": 2}, {"transient": True}, {"value": "me"}, {"delay_ms": 60000}


class StateFileOf07(unittest.TestCase):
    OLD = release.V0_7

    def test_every_kind_of_claim_keeps_its_id_and_token(self):
        self.OLD.build("coordctl", "coord-gateway")
        own = self.enterContext(cell.Cell(1))
        gateway = gateways.Resuming(own)
        with mock.patch.object(cell, "COORDCTL", self.OLD.coordctl):
            self.enterContext(gateway)
        claims = [gateway.hold(f"/claims/{number}", **kind) for number, kind in enumerate(KINDS)]
        for how in signal.SIGTERM, signal.SIGKILL:
            for program in cell.COORDCTL, self.OLD.coordctl:
                gateway.stop(how)
                with mock.patch.object(cell, "COORDCTL", program):
                    gateway.start()
                for claim in claims:
                    self.assertEqual(gateway.reach(gateway.renew(claim), "held")["sequencer"], claim["sequencer"], (how, program))
                claims.append(gateway.hold(f"/claims/{len(claims)}"))


class StateFileOf08(StateFileOf07):
    OLD = release.V0_8


class StateFileOf09(StateFileOf07):
    OLD = release.V0_9


if __name__ == "__main__":
    cell.main()
