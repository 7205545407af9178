#!/usr/bin/python3
"""Quotas, rate limits and the audit log, with a real server."""

import os
import pathlib
import re
import signal
import time
import unittest

import grpc

from support import cell

# Packed ExecuteRequests, and the starts of packed Answers.
GET_ROOT = b"\x0a\x05\x0a\x03\x0a\x01/"
PUT_A = b"\x12\x06\x12\x04\x0a\x02/a"
JOIN_WITH_BAD_TOKEN = b"\x22\x26\x52\x24\x0a\x10" + b"c" * 16 + b"\x22\x10" + b"s" * 16
PERMISSION, THROTTLED = b"\x08\x0e", b"\x08\x10"


class WithServer(unittest.TestCase):
    def setUp(self) -> None:
        self.cell = self.enterContext(cell.Cell(1, options=("--audit", "all")))
        self.server = self.cell.servers[0]
        self.log = pathlib.Path(self.server.directory, "audit.log")
        # The library does not replace this address with the UNIX socket, where we are an operator.
        self.tcp = ("--endpoints", f"[::ffff:127.0.0.1]:{self.server.port}")
        channel = self.enterContext(
            grpc.insecure_channel(self.server.address, [("grpc.enable_http_proxy", 0)]))
        self.execute = channel.unary_unary("/coord.v1.Coord/Execute")

    def refused(self, code: int, text: str, *arguments: str) -> None:
        done = self.cell.ctl(*arguments)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(text, done.stderr)

    def logged(self, pattern: str) -> None:
        cell.until(lambda: self.log.is_file() and re.search(
            rf"(?m)^\d{{4}}-\S+Z {pattern}$", self.log.read_text()), 30, f"{pattern} is logged")


class Quotas(WithServer):
    def test_a_full_subtree_refuses_a_node_and_takes_a_deletion(self) -> None:
        self.cell.ok("quota", "set", "/shop", "nodes=3")
        self.cell.ok("quota", "set", "/shop", "bytes=1KiB")
        self.cell.ok("put", "-p", "/shop/a/b", "12345")
        self.refused(1, "the quota of /shop is nodes=3", "put", "/shop/c", "x")
        self.refused(1, "the quota of /shop is bytes=1024", "put", "/shop/a", "x" * 1020)
        self.cell.ok("rm", "/shop/a/b")
        self.cell.ok("put", "/shop/c", "x")
        self.assertRegex(self.cell.ok("quota", "ls"), r"/shop +bytes +1 +1KiB")

        backup = os.path.join(self.cell.top, "backup")
        self.cell.ok("backup", backup)
        self.logged(r"backup who=\S+")
        self.server.stop()
        self.server.directory += "-restored"
        done = cell.run([cell.COORDD, "restore", "--dir", self.server.directory, "--address",
                         self.server.address, "--first", "--no-wait", backup])
        self.assertEqual(done.returncode, 0, done.stderr)
        self.cell.start()
        self.assertEqual(self.cell.json("quota", "get", "/shop/c")["quotas"],
                         [{"path": "/shop", "limits": {"nodes": 3, "bytes": 1024},
                           "used": {"nodes": 3, "bytes": 1}}])
        self.cell.ok("quota", "rm", "/shop")
        self.cell.ok("put", "/shop/d", "x")
        self.refused(1, "no such quota", "quota", "rm", "/shop")

    def test_bad_input_changes_nothing(self) -> None:
        for limit in ("nodes", "nodes=", "nodes=-1", "nodes=1K", "bytes=99999999999GiB", "rate=1"):
            self.refused(2, f"'{limit}'", "quota", "set", "/a", limit)
        self.refused(2, "twice", "quota", "set", "/a", "nodes=1", "nodes=2")
        self.refused(2, "either PATH or --who", "quota", "rm")
        for who in ("", "a*b", "member:1", "\udcff"):
            self.refused(2, "who: ", "quota", "set", "--who", who, "rate=1")
        self.assertEqual(self.cell.json("quota", "ls")["quotas"], [])

    def test_a_throttled_client_keeps_its_lock(self) -> None:
        ttl_s = 6
        holder = self.enterContext(self.cell.begin(*self.tcp, "lock", "--ttl", f"{ttl_s}s", "/l"))
        holder.line()
        self.cell.ok("quota", "set", "--who", "anonymous", "rate=1")
        end = time.monotonic() + ttl_s + 1
        cell.until(lambda: self.execute(GET_ROOT, 30).startswith(THROTTLED) and
                   time.monotonic() > end, 60, "the client is still throttled after a lease")
        self.cell.ok("--deadline", "25s", "quota", "set", "--who", "anonymous", "rate=none",
                     "sessions=1")
        self.refused(1, "the quota of anonymous is sessions=1", *self.tcp, "put", "/a", "x")
        holder.signal(signal.SIGTERM)
        self.assertEqual(holder.wait(), 0)  # 76 if it had lost the lock


class Audit(WithServer):
    def test_the_audit_log_names_who_did_what(self) -> None:
        with self.cell.begin("lock", '/a "b"') as holder:
            holder.line()
            self.cell.ok(*self.tcp, "unlock", "--force", '/a "b"')
        self.logged(r'force-unlock who=anonymous path="/a \\"b\\"" session=\d+ owner=\S+')
        self.cell.ok("quota", "set", "--who", "shop/*", "rate=5")
        self.logged(r"set-quota who=\S+ for=shop/\* rate=5")
        self.cell.invite("add", "--zone", "b")
        self.logged(r"member-add who=\S+ invited=2 zone=b")
        self.cell.ok("put", "/key", "confidential")
        self.logged(r"write who=\S+ op=put path=/key .*revision=\d+")
        self.assertNotIn("confidential", self.log.read_text())
        self.assertEqual(self.log.stat().st_mode & 0o777, 0o600)

    def test_a_thousand_equal_denials_are_counted(self) -> None:
        denials = {GET_ROOT: "op=get path=/ list=/", PUT_A: "op=put path=/a list=/",
                   JOIN_WITH_BAD_TOKEN: "op=join"}
        self.cell.ok("acl", "set", "/", "alice=admin")
        began = time.monotonic()
        for request in [*denials] * 1000:
            cell.until(lambda: self.execute(request, 30).startswith(PERMISSION), 30,
                       "the request is denied")
        self.server.stop()  # writes the count of the last minute
        for entry in denials.values():
            times = re.findall(rf"denied who=anonymous {entry} times=(\d+)", self.log.read_text())
            self.assertEqual(sum(map(int, times)), 1000, entry)
            self.assertLessEqual(len(times), 2 + (time.monotonic() - began) // 60, entry)

    def is_rotated(self) -> bool:
        try:
            return 0 < self.log.stat().st_size < 1 << 20
        except FileNotFoundError:
            return False

    def test_denials_do_not_rotate_administrative_entries_away(self) -> None:
        with self.cell.begin("lock", "/a") as holder:
            holder.line()
            self.cell.ok(*self.tcp, "unlock", "--force", "/a")
        self.cell.ok("unlock", self.cell.ok("lock", "--keep", "1h", "/kept").strip())
        with self.cell.begin("lock", "/own") as holder:
            holder.line()
            self.cell.ok("session", "kill", str(self.cell.lock("/own")["holders"][0]["session"]))
        self.cell.ok("acl", "set", "/", "alice=admin")
        self.logged(r"set-acl .*")
        for i in range(4):
            os.truncate(self.log, 16 << 20)  # stands for minutes of denials
            self.assertIn("anonymous", self.cell.ctl(*self.tcp, "get", f"/denied-{i}").stderr)
            cell.until(self.is_rotated, 30, "the log is rotated")
        for kept in self.log.parent.glob("audit.log*"):
            self.assertNotIn(b"force-unlock", kept.read_bytes())
        admin = self.log.with_name("audit-admin.log")
        events = [line.split()[1] for line in admin.read_text().splitlines()]
        self.assertEqual([e for e in events if e != "cell"], ["force-unlock", "set-acl"])
        self.assertEqual(admin.stat().st_mode & 0o777, 0o600)

    def test_entries_wait_while_the_log_cannot_be_written(self) -> None:
        broken = self.log.with_name("broken")
        broken.symlink_to("missing/file")
        broken.replace(self.log)
        self.cell.ok("quota", "set", "/a", "nodes=1")
        cell.until(lambda: "warning audit" in self.server.said(), 30, "the server warns")
        self.cell.ok("quota", "rm", "/a")
        self.log.unlink()
        self.logged(r"set-quota .* nodes=1\n(.*\n)*.* set-quota .* nodes=none bytes=none")


if __name__ == "__main__":
    cell.main()
