#!/usr/bin/env python3
"""The gateway's state file carries its claims through an upgrade from release 0.7 or later, and back to the last release."""

import contextlib
import json
import pathlib
import signal
import unittest
from unittest import mock

from support import cell, gateways, release
import records

BOOT_ID = pathlib.Path("/proc/sys/kernel/random/boot_id")
HEADER_BYTES = 128


def put_in_place(stored, file):
    """A state file is valid for one boot and one inode, which end its header. All else stays as the release wrote it."""
    file.parent.mkdir(0o700)
    file.touch(0o600)
    form = stored[:HEADER_BYTES].decode().rsplit(" ", 3)[0]
    header = f"{form} {BOOT_ID.read_text().strip()} {file.stat().st_dev} {file.stat().st_ino}\n"
    file.write_bytes(header.encode().ljust(HEADER_BYTES, b"\0") + stored[HEADER_BYTES:])


class Stored(unittest.TestCase):
    def test_every_kind_of_claim_is_resumed_with_its_id_and_token(self):
        ports = release.STORED_PORTS["gateway"]
        cell.until(lambda: cell.reserve(ports), 60, "nobody else plays this")
        for old in release.ALL[release.ALL.index(release.V0_7):]:
            with self.subTest(old.version):
                self.resume(release.unpack(self, old, records.gateway_archive(old)), ports.start)

    def resume(self, top, port):
        claims = json.loads((top / "claims.json").read_bytes())
        self.assertEqual(len(claims), len(records.CLAIMS))
        with contextlib.closing(cell.Cell(1, top=str(top / "cell"), port=port)) as own:
            own.start()
            gateway = gateways.Resuming(own)
            put_in_place((top / gateway.file.name).read_bytes(), gateway.file)
            with gateway:
                for claim in claims:
                    self.assertEqual(gateway.reach(gateway.renew(claim), "held")["sequencer"], claim["sequencer"])
                    self.assertEqual(own.ok("check", claim["sequencer"]), "held\n")
                    gateway.release(claim)
                cell.until(lambda: not any(lock["holders"] for lock in own.json("locks")["locks"]), 20, "all are released")


class LastRelease(unittest.TestCase):
    OLD = release.LAST

    def test_every_kind_of_claim_keeps_its_id_and_token(self):
        self.OLD.build()
        own = self.enterContext(cell.Cell(1))
        gateway = gateways.Resuming(own)
        with mock.patch.object(cell, "COORDCTL", self.OLD.coordctl):
            self.enterContext(gateway)
        claims = [gateway.hold(f"/claims/{number}", **kind) for number, kind in enumerate(records.CLAIMS)]
        for how in signal.SIGTERM, signal.SIGKILL:
            for program in cell.COORDCTL, self.OLD.coordctl:
                gateway.stop(how)
                with mock.patch.object(cell, "COORDCTL", program):
                    gateway.start()
                for claim in claims:
                    self.assertEqual(gateway.reach(gateway.renew(claim), "held")["sequencer"], claim["sequencer"], (how, program))
                claims.append(gateway.hold(f"/claims/{len(claims)}"))


if __name__ == "__main__":
    cell.main()
