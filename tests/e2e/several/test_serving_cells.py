#!/usr/bin/env python3
"""The operator's side of several cells: settings, members, TLS and `coordd dev`."""

import contextlib
import os
import pathlib
import unittest

from support import cell, machines, secure

SMALL = ("--wal-mib", "1")


def contents(top):
    return {path: path.read_bytes() for path in pathlib.Path(top).rglob("*") if path.is_file()}


class Serving(unittest.TestCase):
    def machines(self, names, count=1, options=SMALL):
        own = self.enterContext(contextlib.closing(machines.Machines(names, count, options)))
        own.init()
        return own

    def test_mistakes_stop_the_start_and_change_nothing(self):
        own = self.machines("ab")
        a, b = (part.servers[0] for part in own)

        def other(folder, cell_id, name):
            server = cell.Server(1, 0, os.path.join(own.top, folder))
            server.init(cell_id, own.first.members, name)
            return server.directory

        def refused(code, text, *directories):
            done = cell.run([cell.COORDD, "serve", *SMALL, "--default-cell=a", *(f"--dir={d}" for d in directories)])
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertIn(text, done.stderr)

        same_name, same_id = other("name", "1" * 32, "a"), other("id", own["a"].cell_id, "c")
        local = other("local", "3" * 32, "local")
        before = contents(own.top)
        refused(2, "the cell named local must be the default_cell", a.directory, local)
        refused(2, "two directories hold cells with the same name", a.directory, b.directory, same_name)
        refused(2, "two directories hold cells with the same name", a.directory, a.directory)
        refused(2, "two directories hold cells with the same id", a.directory, same_id)
        refused(2, "at most 32 cells", *[a.directory] * 33)
        self.assertEqual(contents(own.top), before)
        pathlib.Path(b.directory, "coordd.conf").write_text("tls = require\n")
        refused(2, "coordd.conf:1: tls holds for all cells of the process", a.directory, b.directory)

    def test_defaults_are_divided_and_a_file_overrides_them_for_its_cell(self):
        own = self.machines("abcd")
        pathlib.Path(own["b"].servers[0].directory, "coordd.conf").write_text("state_mib = 5\n")
        own.start()
        self.assertEqual([own[name].json("status")["state_bytes_max"] >> 20 for name in "cb"], [32, 5])
        self.assertGreater(own["a"].json("status")["state_bytes_max"] >> 20, 32)
        self.assertLessEqual(os.path.getsize(os.path.join(own["a"].servers[0].directory, "reserve")), 16 << 20)
        for name in "abcd":
            self.assertIn(f" info started cell={name} member=1 cell_id={own[name].cell_id} ",
                          own.first.servers[0].said())
        self.assertEqual(own.first.servers[0].stop(), 0)

    def test_a_new_machine_joins_each_cell_and_serves_them_together(self):
        own = self.machines("ab")
        own.start()
        port = cell.free_ports(1)
        for part in own:
            server = cell.Server(0, port, os.path.join(part.top, "2"))
            server.join(part.invite("add"), "--no-serve", *SMALL)
            self.assertEqual(server.wait(), 0, server.said())
            part.servers.append(server)
        own.launch(1)
        for part in own:
            cell.until(lambda: part.listed()[2]["ready"], 20, "the new member has caught up")
        own["b"].ok("member", "remove", "2")
        self.assertEqual((list(own["a"].listed()), list(own["b"].listed())), ([1, 2], [1]))

    def test_one_certificate_serves_all_cells_and_each_has_its_access_lists(self):
        own = self.machines("ab", 2, (*SMALL, *secure.REQUIRE))
        certs = secure.Certs(own.top, "1,2")
        alice, bob = str(certs.user("alice")), str(certs.user("bob"))
        for server in own.first.servers:
            certs.install(server.id, server.directory)
        for part in own:
            part.more_environment = {"COORD_TLS": str(certs.dir / "member-1")}
        own.start()
        own["a"].ok("acl", "set", "/", "alice=admin")
        own["b"].ok("acl", "set", "/", "bob=admin")

        def writes(user, name):
            return own[name].ctl("--tls-dir", user, "put", "/x", "1").returncode == 0
        self.assertEqual([writes(user, name) for user in (alice, bob) for name in "ab"], [True, False, False, True])

        # The list reaches the other machine through the cells, and the second cell keeps it too.
        certs.ok("revoke", "bob")
        crl = pathlib.Path(own.first.servers[0].directory, "tls/crl.pem")
        crl.write_bytes((certs.dir / "crl.pem").read_bytes())
        for part in own:
            cell.until(lambda: [m["revoked_count"] for m in part.json("status")["members"]] == [1, 1], 20,
                       "both machines have the list")
        self.assertFalse(writes(bob, "b"))
        own["b"].ok("put", "/later", "1")
        own["b"].wait_agree()
        own.first.kill_all()
        crl.unlink()
        for server in own["b"].servers:
            server.start(*own.options, "--tls-dir", os.path.join(own.first.servers[server.id - 1].directory, "tls"))
        own["b"].wait_ready()
        self.assertIn("revoked", own["b"].ctl("--tls-dir", bob, "get", "/x").stderr)

    def test_coordd_dev(self):
        own = self.enterContext(contextlib.closing(cell.Cell(1)))
        dev = [cell.COORDD, "dev", "--dir", own.top, "--port", str(own.servers[0].port), "--members", "1"]
        for cells in ("a,a", "a,,b", "a/b", ",".join(f"c{i}" for i in range(33))):
            self.assertEqual(cell.run([*dev, "--cells", cells]).returncode, 2, cells)
        for more, command in ((("--cells", "a,b"), ("put", "/ls/b/x", "1")), ((), ("get", "/ls/b/x"))):
            with cell.Running([*dev, *more]) as running:
                cell.until(lambda: "ready" in running.lines(), cell.READY_S, "it is ready")
                self.assertIn("cells: a,b", running.lines())
                own.ok(*command)
                self.assertEqual(own.ctl("get", "/x").returncode, 1)
                running.process.terminate()
                self.assertEqual(running.wait(), 0)
        done = cell.run([*dev, "--cells", "a,c"])
        self.assertEqual(done.returncode, 15)
        self.assertIn("holds the cells a,b", done.stderr)


if __name__ == "__main__":
    cell.main()
