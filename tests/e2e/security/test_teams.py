#!/usr/bin/python3
"""Teams with certificates share a real server. The test is an operator on the UNIX socket."""

import contextlib
import json
import tempfile
import unittest

import grpc

from support import cell, secure

HEALTH = "/grpc.health.v1.Health/Watch"
GET_ROOT = b"\x0a\x05\x0a\x03\x0a\x01/"  # a packed ExecuteRequest
CONNECTIONS, HEALTH_CALLS = 24, 1024


class Teams(unittest.TestCase):
    def setUp(self):
        certs = secure.Certs(self.enterContext(tempfile.TemporaryDirectory()))
        self.folders = {name: certs.user(name) for name in ("search", "payments")}
        self.cell = self.enterContext(cell.Cell(1, options=(
            *cell.STEADY, "--tls", "allow", "--tls-dir", str(certs.dir / "member-1"),
            "--connections", str(CONNECTIONS))))

    def words(self, team, command):
        return ("--tls-dir", str(self.folders[team]), *command.split())

    def ok(self, team, command):
        return self.cell.ok(*self.words(team, command)).strip()

    def refused(self, team, command, code, text):
        done = self.cell.ctl(*self.words(team, command))
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(text, done.stderr)

    def used(self, team):
        return self.cell.json("quota", "get", "--who", team)["quotas"][0]["used"]

    def channel(self, team):
        """A connection of its own. Without a team it has no TLS."""
        address = self.cell.servers[0].address
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
        if team is None:
            return grpc.insecure_channel(address, options)
        pems = ((self.folders[team] / f"{name}.pem").read_bytes() for name in ("ca", "key", "cert"))
        return grpc.secure_channel(address, grpc.ssl_channel_credentials(*pems),
                                   [*options, ("grpc.ssl_target_name_override", "coord-member")])

    def connect_all(self, stack, team):
        """Returns how many connections the team got, and why it got no more."""
        for count in range(CONNECTIONS + 1):
            try:
                stack.enter_context(self.channel(team)).unary_unary(
                    "/coord.v1.Coord/Execute")(GET_ROOT, 30)
            except grpc.RpcError as error:
                return count, error.details()
        self.fail("no connection was refused")

    def test_only_a_member_can_report_a_later_epoch(self):
        report = b"\x09" + b"\1" * 8 + b"\x19" + b"\1" * 8 + b"\x28\x02\x38\x04\x60\x01"  # epoch 2 has served
        self.folders["member"] = self.folders["search"].parent / "member-1"
        for caller in None, "search", "member":
            self.cell.ok("put", "/alive", "1")
            with self.channel(caller) as channel, contextlib.suppress(*[grpc.RpcError] * (caller == "member")):
                channel.unary_unary("/coord.v1.Replica/Seat")(
                    bytes([10, len(report)]) + report, metadata=[("coord-cell", cell.CELL_ID)], timeout=30)
        self.assertEqual(self.cell.servers[0].wait(), cell.REMOVED)

    def test_leaked_connections_leave_room_for_others(self):
        for team in ("search", None):
            with self.subTest(team), contextlib.ExitStack() as stack:
                count, why = self.connect_all(stack, team)
                self.assertIn(f"{team or 'anonymous'} has used up its share", why)
                self.assertLessEqual(count, CONNECTIONS * 3 // 4)
                self.ok("payments", "put /a 1")

    def test_a_quota_limits_connections(self):
        self.cell.ok("quota", "set", "--who", "s*", "connections=3")

        def is_limited():
            with contextlib.ExitStack() as stack:
                return self.connect_all(stack, "search") == (
                    3, "too many connections: the quota of search is connections=3") and \
                    self.used("search")["connections"] == 3
        cell.until(is_limited, 30, "the quota has reached the listener")
        self.cell.ok("quota", "rm", "--who", "s*")
        self.assertEqual(self.cell.json("quota", "ls")["quotas"], [])

    def test_open_calls_leave_room_for_others(self):
        def is_served(call):
            with contextlib.suppress(grpc.RpcError):
                return next(call) is not None
            return False

        watch = self.enterContext(self.channel("search")).unary_stream(HEALTH)
        calls = [watch(b"") for _ in range(HEALTH_CALLS)]
        served = list(filter(is_served, calls))
        self.assertEqual(len(served), HEALTH_CALLS * 3 // 4)
        other = self.enterContext(self.channel("payments")).unary_stream(HEALTH)
        self.assertTrue(is_served(other(b"")))
        served[0].cancel()
        cell.until(lambda: is_served(watch(b"")), 30, "the place is free again")

    def test_a_team_at_its_session_quota_looks_after_what_it_has(self):
        sequencer = self.ok("search", "lock --keep 1h /freeze")
        holder = self.enterContext(self.cell.begin(*self.words("search", "lock /leaked")))
        holder.line()
        self.cell.ok("quota", "set", "--who", "search", "sessions=1", "memory=1MiB")
        self.refused("search", "put /a 1", 1, "the quota of search is sessions=1")

        self.assertRegex(self.ok("search", "quota get --who search"),
                         r"(?s)sessions +2 +1\n.*memory +[1-9]\d* +1MiB")
        sessions = json.loads(self.ok("search", "session ls --json"))["sessions"]
        [leaked] = [s["session"] for s in sessions if s["locks_count"] and not s["kept"]]
        self.ok("search", f"session kill {leaked}")
        self.ok("search", f"lock --renew {sequencer} --note renewed")
        self.assertIn("renewed", self.ok("search", "locks /freeze"))
        self.ok("search", f"unlock {sequencer}")
        self.assertEqual(self.cell.ctl("check", sequencer).returncode, 1)
        self.ok("search", "put /a 1")

    def test_the_limits_of_waits_and_lists_are_shown_and_named(self):
        self.cell.ok("quota", "set", "--who", "search", "waits=1")
        self.cell.ok("lock", "--keep", "1h", "/l")
        self.enterContext(self.cell.begin(*self.words("search", "lock /l")))
        cell.until(lambda: self.used("search")["waits"] == 1, 30, "the first request waits")
        self.refused("search", "lock /l", 1, "the quota of search is waits=1")

        self.cell.ok("acl", "set", "/search", "search=admin")
        self.cell.ok("quota", "set", "/search", "lists=1")
        self.refused("search", "acl set /search/a known=read", 1, "quota of /search is lists=1")
        [quota] = self.cell.json("quota", "get", "/search")["quotas"]
        self.assertEqual((quota["limits"], quota["used"]["lists"]), ({"lists": 1}, 1))


if __name__ == "__main__":
    cell.main()
