#!/usr/bin/env python3
"""TLS among other people's tools: their CAs and revocation lists, a machine's openssl.cnf, and a
program that uses OpenSSL itself."""

import os
import unittest

import cell
from secure import Secured


class Surroundings(unittest.TestCase):
    def test_a_program_that_uses_openssl_exits_with_an_open_client(self) -> None:
        own, program = self.enterContext(Secured()), os.path.join(cell.HELPERS, "exiting")
        # Nothing can be given back to OpenSSL after its cleanup.
        environment = {**own.environment(), "LSAN_OPTIONS": "detect_leaks=0"}
        for microseconds in range(0, 4000, cell.sized(25, 4)):
            self.assertEqual(cell.run([program, str(microseconds)], env=environment).returncode, 0)
        self.assertRegex(cell.run([program], env=environment).stdout, "closed\n.*the process is exiting")


if __name__ == "__main__":
    cell.main()
