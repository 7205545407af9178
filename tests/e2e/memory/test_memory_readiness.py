#!/usr/bin/env python3
"""A rolling reboot that waits for /readyz keeps the majority of a memory cell."""

import contextlib
import http.client
import unittest

from support import cell
from support.memory_cell import MemoryCell


def readiness(port):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=20)) as connection:
        connection.request("GET", "/readyz")
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


class Readiness(unittest.TestCase):
    def test_a_seat_is_not_ready_before_it_votes(self):
        c = MemoryCell(3)
        port = cell.free_ports(1)
        c.own_options[2] = ("--metrics-listen", f"127.0.0.1:{port}")
        with c:
            survivor, second, third = c.servers
            c.power_off(second, third)
            survivor.stop()
            done = cell.run([cell.COORDD, "recover", "--force", "--no-wait", "--dir", survivor.directory])
            self.assertEqual(done.returncode, 0, done.stderr)
            c.boot(survivor, second)
            cell.until(lambda: any(m["seat"] == 2 and m["ready"] for m in c.listing()["members"]),
                       cell.READY_S, "seat 2 has caught up")
            self.assertEqual(readiness(port), (503, f"cell {c.name}: it does not vote yet\n"), c.listing())
            c.boot(third)
            cell.until(lambda: readiness(port)[0] == 200, cell.READY_S, "seat 2 votes")


if __name__ == "__main__":
    cell.main()
