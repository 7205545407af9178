#!/usr/bin/python3
"""The Python package and its witness with TLS, named cells and replaced members.

Leases are far longer than the tests wait, so only a witness can end a session in time."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import unittest

from support import cell, machines, package, secure
import coord

HOLDER = """
import json, sys, coord
own = coord.connect(witness=True, ttl=60, timeout=60, **json.loads(sys.argv[1]))
own.lock("/held").acquire()
print(own.name)
for _ in sys.stdin:
    print(own.exists("/held"))
"""


class OtherCells(unittest.TestCase):
    def hold(self, environment_of, **options):
        return self.enterContext(cell.Running([sys.executable, "-c", HOLDER, json.dumps(options)],
                                              stdin=subprocess.PIPE, env=package.environment(environment_of)))

    def assert_gives_way(self, holder, own):
        holder.signal(signal.SIGKILL)
        own.ok("lock", "--wait", "20s", "/held", "--", "true")

    def test_arguments_choose_the_cell_and_the_certificate(self):
        own = self.enterContext(contextlib.closing(machines.Machines("ba", 1, ("--wal-mib", "1"))))
        own.init()
        certs = secure.Certs(own.top)
        operator, alice = str(certs.dir / "member-1"), str(certs.user("alice"))
        own.options += (*secure.REQUIRE, "--tls-dir", operator, "--first-admin", "alice")
        for part in own:
            part.more_environment = {"COORD_TLS": operator}
        own.start()
        holder = self.hold(own["b"], cell="a", tls=alice)
        self.assertEqual(holder.line(), "a")
        self.assert_gives_way(holder, own["a"])
        with coord.connect(own.first.endpoints, tls=alice) as first:
            self.assertEqual((first.name, first.cell_names()), ("b", ["a", "b"]))

    def test_registrations_leave_a_quota_of_watches_to_the_programs(self):
        own = self.enterContext(secure.Secured())
        alice = own.certs.user("alice")
        early, late = (self.enterContext(coord.connect(own.endpoints, tls=alice)) for _ in range(2))
        self.enterContext(early.register("/early"))
        own.ok("quota", "set", "--who", "alice", "watches=2")
        self.enterContext(late.register("/late"))
        with early.watch("/a"), early.watch("/b"):
            self.assertRaises(coord.Quota, early.watch, "/c")
            late.transaction().delete("/early").delete("/late").commit()
            cell.until(lambda: late.exists("/early") and late.exists("/late"), 20, "both are created again")

    def test_registrations_watch_while_half_of_the_quota_is_free(self):
        own = self.enterContext(secure.Secured())
        own.ok("quota", "set", "--who", "alice", "watches=10")
        alice = own.certs.user("alice")
        c, other = (self.enterContext(coord.connect(own.endpoints, tls=alice)) for _ in range(2))
        registrations = [self.enterContext(c.register(f"/r{number}")) for number in range(12)]
        for _ in "in the first session", "in the next, where all begin at once":
            with contextlib.ExitStack() as stack:
                for number in range(5):
                    stack.enter_context(other.watch(f"/w{number}"))
                self.assertRaises(coord.Quota, other.watch, "/more")
            other.exists("/")
            own.ok("session", "kill", str(old := c.session_id))
            cell.until(lambda: c.session_id not in (old, None) and all(each.registered for each in registrations)
                       and c._connection.spare_watches.pollers_count == 7, 20, "all are back")

    def test_the_witness_follows_the_cell_to_other_machines(self):
        own = self.enterContext(cell.Cell(1))
        first, = own.servers
        gone = cell.free_ports(15)  # with these, the holder has as many endpoints as a client takes
        holder = self.hold(own, endpoints=[own.endpoints, *(f"127.0.0.1:{gone + i}" for i in range(15))])
        holder.line()
        own.replace(first)
        first.kill()
        os.write(holder.process.stdin.fileno(), b"\n")
        self.assertEqual(holder.line(1, 30), "True")
        self.assert_gives_way(holder, own)


if __name__ == "__main__":
    cell.main()
