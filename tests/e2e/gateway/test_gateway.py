#!/usr/bin/env python3
"""The routes of the HTTP gateway, its refusals, and the kinds of cell that it serves."""

import json
import os
import pathlib
import socket
import tempfile
import time
import unittest
from urllib.parse import quote

from support import byzantine, cell, gateways, machines, secure
from support.gateways import Case


class Locks(Case):
    def test_waiters_are_served_in_order_and_tokens_rise(self):
        g, first = self.g, self.g.hold("/order/é")
        self.assertTrue(0 < first["safe_ms"] <= 60000 * 7 / 8)
        self.assertEqual(g.claim("/order/é/", **{"try": True}).expect(409)["error"], "LOCK_HELD")
        waiters = []
        for count in 1, 2, 3:
            waiters.append(g.claim("/order/é").expect(202))
            self.cell.wait_in_line("/order/é", count)
        g.release(waiters[0]).expect(204)
        g.send("POST", f"/v1/locks/{waiters[1]['id']}?seen=waiting").link.close()
        check = "/v1/check?sequencer=" + quote(first["sequencer"])
        g.ask("GET", check).expect(200)
        g.release(first).expect(204)
        self.assertGreater(g.reach(waiters[1], "held")["token"], first["token"])
        self.assertEqual(g.renew(waiters[2]).expect(202)["safe_ms"], 0)
        g.ask("GET", check).expect(409)
        g.renew(first).expect(410)
        g.release(first).expect(410)

    def test_shared_locks_semaphores_and_transient_nodes(self):
        for path, kind, third in ("/shared", {"shared": True}, {}), ("/permits", {"limit": 2}, {"limit": 2}):
            held = [self.g.hold(path, transient=True, **kind) for _ in range(2)]  # type: ignore[arg-type]  # mypy takes mixed dicts for objects
            self.g.claim(path, **third, **{"try": True}).expect(409)  # type: ignore[arg-type]  # mypy takes mixed dicts for objects
            for claim in held:
                self.g.release(claim).expect(204)
            cell.until(lambda: self.g.ask("GET", "/v1/nodes" + path).status == 404, 10, "the node goes")

    def test_an_election_is_watched(self):
        g, target = self.g, "/v1/leaders/vote?wait_ms=50000"
        watcher = g.send("GET", target, If_None_Match=g.ask("GET", target).expect(404).tag)
        first = g.hold("/vote", value="a\r\nX: 1")
        self.assertEqual((watcher.wait()["value"], watcher["token"]), ("a\r\nX: 1", first["token"]))
        watcher = g.send("GET", target, If_None_Match=watcher.tag)
        second = g.claim("/vote", value="b").expect(202)
        self.cell.wait_in_line("/vote")
        g.release(first)
        self.assertEqual(watcher.wait()["value"], "b")
        watcher = g.send("GET", target, If_None_Match=watcher.tag)
        g.release(second)
        watcher.wait().expect(404)
        self.assertEqual(g.ask("GET", "/v1/nodes/vote").body, b"")
        self.assertLess(time.monotonic() - first.sent, 49)

    def test_a_newer_request_has_the_older_one_answered(self):
        claim = self.g.hold("/newer")
        older = self.g.send("POST", f"/v1/locks/{claim['id']}?seen=held")
        self.g.ask("GET", "/readyz")
        self.g.renew(claim).expect(200)
        self.g.release(claim)
        older.wait().expect(200)

    def test_brief_claims_inherit_nothing_and_leave_no_session(self):
        old = self.g.hold("/brief", ttl_ms=59000)
        for kind in [{"value": "me"}, {}, {"shared": True}, {"limit": 1}] * 3:
            self.g.release(old).expect(204)
            new = self.g.hold("/brief", ttl_ms=59000, **kind)  # type: ignore[arg-type]  # mypy takes mixed dicts for objects
            self.g.release(old).expect(410)
            self.assertGreater(self.g.renew(new).expect(200)["token"], old["token"])
            old = new
        self.g.release(old)
        cell.until(lambda: all(session["ttl_ms"] != 59000 for session in self.cell.json("session", "ls")["sessions"]),
                   10, "the sessions end")

    def test_a_kept_lock(self):
        g, wish = self.g, {"path": "/kept/a b+c", "keep_ms": 600000, "note": "freeze"}
        target = "/v1/kept?sequencer=" + quote(g.ask("POST", "/v1/kept", wish).expect(200)["sequencer"])
        for wait_ms in 0, 100:
            g.ask("POST", "/v1/kept", dict(wish, wait_ms=wait_ms)).expect(409)
        self.cell.wait_in_line(wish["path"], 0)
        leaving = g.send("POST", "/v1/kept", dict(wish, wait_ms=50000))
        self.cell.wait_in_line(wish["path"])
        leaving.link.close()
        self.cell.wait_in_line(wish["path"], 0)
        self.assertLess(time.monotonic() - leaving.sent, 49)
        g.ask("POST", target).expect(200)
        g.ask("POST", target, {"keep_ms": 900000, "note": "longer"}).expect(200)
        self.assertIn("longer", json.dumps(self.cell.lock(wish["path"])))
        g.ask("DELETE", target).expect(204)
        g.ask("POST", target).expect(409)
        self.assertIsNone(self.cell.lock(wish["path"]))


class Nodes(Case):
    def test_writes_and_their_conditions(self):
        ask, target, content = self.g.ask, "/v1/nodes/deep/node", bytes(range(256)) * 1024
        ask("PUT", target, b"", If_Match="*").expect(412)
        absent = ask("GET", target).expect(404).tag
        tag = ask("PUT", target, content, If_Match=absent).expect(200).tag
        self.assertEqual(tag, f'"{self.cell.json("stat", "/deep/node")["content_generation"]}"')
        claim = self.g.hold("/fence")
        fenced = f"{target}?if_seq={claim['sequencer']}"
        latest = ask("PUT", fenced, content, If_Match=tag).expect(200).tag
        self.g.release(claim)
        cell.until(lambda: not self.cell.lock("/fence"), 10, "the release")
        for method in "PUT", "DELETE":
            ask(method, target, If_Match=tag).expect(412)
            ask(method, fenced).expect(409)
        ask("PUT", target, If_None_Match="*").expect(412)
        ask("PUT", target, If_Match=absent).expect(412)
        self.assertEqual(ask("GET", target, If_None_Match=tag).body, content)
        ask("GET", target, If_None_Match=f'"x", W/{latest}').expect(304)
        self.assertIn("content_base64", ask("GET", "/v1/children/deep")["children"][0])
        ask("DELETE", "/v1/nodes/deep").expect(409)
        ask("DELETE", target, If_Match=latest).expect(204)
        ask("DELETE", target).expect(404)

    def test_a_watcher_gets_each_kind_of_change(self):
        targets, began = ("/v1/nodes/w/a", "/v1/children/w"), time.monotonic()
        for method, body in ("PUT", b"1"), ("PUT", b"2"), ("DELETE", None):
            watchers = []
            for target in targets:
                tag = self.g.ask("GET", target).tag
                watchers.append(self.g.send("GET", target + "?wait_ms=50000", If_None_Match=tag))
                self.g.ask("PUT", "/v1/nodes/unrelated")
                quiet = self.g.ask("GET", target + "?wait_ms=50", If_None_Match=tag).expect(304)
                self.assertGreater(time.monotonic() - quiet.sent, 0.045)
            self.g.ask(method, targets[0], body)
            node, parent = (watcher.wait() for watcher in watchers)
            self.assertEqual(node.body if node.status == 200 else None, body)
            self.assertEqual([child["content"].encode() for child in parent["children"]], [body] if body else [])
        self.assertLess(time.monotonic() - began, 49)

    def test_requests_as_people_type_them(self):
        with socket.create_connection(("127.0.0.1", self.g.port), cell.deadline(10)) as link:
            link.sendall("PUT /v1/nodes/größe+1%20%25/ HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n"
                         "Content-Length: 3\r\n\r\n".encode())
            self.assertIn(b"100 Continue", link.recv(1000))
            link.sendall(b"a=b")
            self.assertIn(b"200 OK", link.recv(1000))
        for path in quote("größe+1 %"), quote("/größe+1 %", safe=""), quote("ls/test/größe+1 %"):
            self.assertEqual(self.g.ask("GET", "/v1/nodes/" + path).body, b"a=b")
        self.assertIn("größe+1 %", [child["name"] for child in self.g.ask("GET", "/v1/children/")["children"]])
        self.g.ask("POST", "/v1/locks/", iter([b'{"path":"/chunks",', b'"try":true}'])).expect(200)
        self.assertEqual(self.g.ask("GET", "/openapi.json").body, gateways.SPEC_FILE.read_bytes())


class Refusals(Case):
    def test_bad_input_is_named_and_changes_nothing(self):
        def refused(name, *request, **headers):
            with self.subTest(request=request):
                answer = self.g.ask(*request, **headers)
                self.assertIn(answer.status, (400, 413), answer)
                self.assertIn(name, answer["text"])
        for name, values in {"path": ["", "bad", "/bad//a", "/bad/..", "/bad\0x", 1, None, "/" + "x" * 9000,
                                      "/ls/other/bad"],
                             "ttl_ms": [1999, 60001, "3000", 2000.5, -1, 1e99], "limit": [0, 1001, True],
                             "delay_ms": [-1, 60001], "try": [1, "true"], "value": [{}, "\0"], "ttl": [1]}.items():
            for value in values:  # type: ignore[attr-defined]  # mypy takes mixed lists for objects
                refused(name, "POST", "/v1/locks", {"path": "/bad", name: value})
        for name, body in [("path", b""), ("body", b"path=/bad"), ("body", b"[]"), ("body", b'{"path":"/bad"}x'),
                           ("path", b'{"path":"/bad","path":"/b"}'), ("path", b'{"path":"/bad\\uZZZZ"}'),
                           ("body", b"[" * 5000), ("shared", {"path": "/bad", "value": "", "shared": True})]:
            refused(name, "POST", "/v1/locks", body)
        refused("keep_ms", "POST", "/v1/kept", {"path": "/bad"})
        refused("note", "POST", "/v1/kept", {"path": "/bad", "keep_ms": 9000, "note": "x" * 257})
        for name, rest in ("path", "%00x"), ("path", "%f"), ("path", "%ff"), ("if_seq", "?if_seq="), ("if", "?if=1"):
            refused(name, "PUT", "/v1/nodes/bad" + rest)
        for tag in "", '"x"', '"1", "2"':
            refused("If-Match", "PUT", "/v1/nodes/bad", If_Match=tag)
        refused("If-None-Match", "PUT", "/v1/nodes/bad", If_None_Match='"1"')
        refused("wait_ms", "GET", "/v1/nodes/bad?wait_ms=50001")
        refused("seen", "POST", "/v1/locks/1?seen=leading")
        refused("sequencer", "GET", "/v1/check")
        refused("seen: belongs in the query", "POST", "/v1/locks/1", {"seen": "held"})
        refused("path: belongs in the JSON body", "POST", "/v1/locks?path=/bad")
        refused("id:", "POST", "/v1/locks/jobs/report")
        refused("id:", "DELETE", f"/v1/locks/%22{'0' * 32}%22")
        refused("Content-Range", "PUT", "/v1/nodes/bad", b"y", Content_Range="bytes 1-1/2")
        self.g.ask("GET", "/v2").expect(404)
        self.assertEqual(self.g.ask("POST", "/v1/nodes/bad").expect(405).headers["Allow"], "GET, PUT, DELETE")
        self.assertNotIn("Planted", self.g.ask("POST", "/v1/locks/%0D%0APlanted:%201").headers)
        self.assertEqual(self.cell.ok("ls", "/").split(), ["ready"])

    def test_browsers_and_wrong_tokens(self):
        target = "/v1/nodes/ready"
        for header in {"Origin": "null"}, {"Origin": self.g.url}, {"Host": "localhost.example"}:
            self.g.ask("GET", target, **header).expect(403)
        self.g.ask("GET", target, Sec_Fetch_Mode="cors", Host="[::1]").expect(200)
        (file := pathlib.Path(self.cell.top, "token")).touch(0o600)
        file.write_text("secret\n")
        with gateways.Gateway(self.cell, "--token-file", str(file)) as g:
            g.ask("GET", target).expect(401)
            for wrong in "Bearer ", "Bearer secre", "Bearer secreT", "Bearer secrets", "secret":
                g.ask("GET", target, Authorization=wrong).expect(401)
            g.ask("GET", target, Authorization="Bearer secret", Host="app.example").expect(200)
            g.ask("GET", target, Authorization="Bearer secret", Origin="null").expect(403)

    def test_unsafe_options(self):
        for named, *options in [("--token-file", "127.0.0.1:0"), ("--allow-remote", "0.0.0.0:0", "--no-token"),
                                ("--token-file", "127.0.0.1:0", "--token-file", "/dev/null"),
                                ("--listen", "127.0.0.1:65536", "--no-token")]:
            done = self.cell.ctl("gateway", "--listen", *options)
            self.assertEqual(done.returncode, 2)
            self.assertIn(named, done.stderr)

    def test_an_invisible_character_in_the_token_file_is_named(self):
        file = pathlib.Path(self.cell.top, "copied-token")
        file.touch(0o600)
        for content, name in ("\ufeffsecret\r\n", "a byte order mark"), ("sec\u200bret", "a zero-width space"), ("secret\xa0\n", "a no-break space"):
            file.write_text(content, "utf-8")
            done = self.cell.ctl("gateway", "--listen", "127.0.0.1:0", "--token-file", str(file))
            self.assertEqual(done.returncode, 2)
            self.assertIn("contains " + name, done.stderr)

    def test_a_unix_socket_is_private_and_replaces_only_a_dead_one(self):
        path = self.cell.top + "/socket"
        for _ in range(2):
            with self.cell.begin("gateway", "--listen", "unix:" + path) as running:
                self.assertEqual(running.line(), "unix:" + path)
                self.assertEqual(os.stat(path).st_mode & 0o777, 0o600)
                self.assertEqual(self.cell.ctl("gateway", "--listen", "unix:" + path).returncode, 1)
                done = cell.run(["curl", "--noproxy", "*", "--unix-socket", path, "http://localhost/v1/nodes/ready"])
                self.assertEqual(done.stdout, "1")


class Cells(unittest.TestCase):
    def serves(self, g):
        watcher = g.send("GET", "/v1/leaders/app/lead?wait_ms=50000", If_None_Match='"0"')
        claim = g.hold("/app/lead", value="me")
        self.assertEqual(watcher.wait()["value"], "me")
        g.ask("PUT", "/v1/nodes/app/x?if_seq=" + claim["sequencer"], b"1").expect(200)
        self.assertEqual(len(g.ask("GET", "/v1/children/app")["children"]), 2)
        g.release(claim).expect(204)
        g.release(g.hold("/app/lead")).expect(204)
        g.ask("POST", "/v1/kept", {"path": "/app/lead", "keep_ms": 9000, "wait_ms": 30000}).expect(200)

    def test_tls_and_byzantine_cells(self):
        for kind in secure.Secured, byzantine.Byzantine:
            with self.subTest(kind.__name__), kind() as own, gateways.Gateway(own) as g:
                self.serves(g)

    def test_one_of_several_cells(self):
        with machines.Machines(["red", "blue"], 1) as both:
            red, blue = both
            with gateways.Gateway(red, "--no-token", "--cell", "blue") as g:
                self.serves(g)
            self.assertEqual([own.ctl("get", "/app/x").returncode == 0 for own in (red, blue)], [False, True])

    def test_a_development_cell(self):
        port, top = cell.free_ports(3), self.enterContext(tempfile.TemporaryDirectory())
        command = [cell.COORDD, "dev", "--dir", top + "/cell", "--members", "1", "--port", str(port), "--tls",
                   "--zookeeper", str(port + 1), "--http"]
        self.assertEqual(cell.run([*command, str(port + 1)]).returncode, 2)
        with cell.Running([*command, str(port + 2)]) as dev:
            cell.until(lambda: "ready" in dev.lines(), 30, "it is ready")
            self.serves(gateways.Client(port + 2))
            dev.process.terminate()
            self.assertEqual(dev.wait(), 0)


if __name__ == "__main__":
    cell.main()
