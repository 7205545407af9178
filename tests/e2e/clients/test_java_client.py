#!/usr/bin/env python3
"""The scenarios for the client in Java."""

import scenarios
from support import cell, clients


class Java(scenarios.Suite):
    LANGUAGE = clients.Java

    def test_a_unix_socket_is_refused(self):
        self.refuses(self.start("unix:/socket"), "/a", "INVALID", "UNIX socket")


if __name__ == "__main__":
    cell.main()
