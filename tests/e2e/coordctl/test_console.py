#!/usr/bin/env python3
"""coordctl console over HTTP: who may ask, and what is answered. test_console_page.py has the page."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import types
import unittest
import urllib.parse
from unittest import mock

from support import cell, distance, metrics, secure


class Console:
    def __init__(self, test, own, *options):
        self.running = test.enterContext(own.begin("console", *options))
        self.address = urllib.parse.urlsplit(self.running.line())

    def request(self, name, method="GET", body=None, headers=None, prefix=None):
        with contextlib.closing(http.client.HTTPConnection(self.address.netloc, timeout=cell.deadline(30))) as link:
            link.request(method, (self.address.path if prefix is None else prefix) + name, body, headers or {})
            answer = link.getresponse()
            return answer.status, answer.read().decode(), answer.headers

    def api(self, route, body=None, status=200, **query):
        got, text, headers = self.request(f"api/{route}?{urllib.parse.urlencode(query)}",
                                          "GET" if body is None else "POST", body)
        if got != status:
            raise AssertionError(f"{route} {query}: {got}, not {status}: {text}")
        return json.loads(text) if headers["Content-Type"] == "application/json" else text


class Http(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1, options=cell.STEADY))

    def test_it_and_top_count_the_waiters_that_a_listing_leaves_out(self):
        own = self.enterContext(cell.Cell(1, options=cell.STEADY))
        own.ok("put", "/crowd", "")
        self.enterContext(cell.Running([os.path.join(cell.HELPERS, "crowd"), "waiters", "1", "5", "1000", "60000"],
                                       stdin=subprocess.PIPE, env=own.environment())).line(0, 60)
        console = Console(self, own)
        cell.until(lambda: console.api("node", path="/crowd/lock")["lock_waiters_count"] == 4999, 60, "all wait")
        pulse = console.api("pulse")["pulse"]
        self.assertEqual(pulse["waiters_count"], 4999)
        for lock, in (pulse["contended_locks"], console.api("locks", path="/")["locks"],
                      console.api("node", path="/crowd/lock")["locks"]):
            self.assertEqual((lock["holders_count"], lock["waiters_count"]), (1, 4999))
        self.assertRegex(own.ok("top", "-n", "1", "--interval", "100ms"),
                         r"(?s)waiting 4999\n.*/crowd/lock +\S+ +4999 .* \+4996\n")
        screen, terminal = (self.enterContext(open(fd, "rb", 0)) for fd in os.openpty())

        def names_the_queue():
            cell.spawn([cell.COORDCTL, "lock", "--wait", "1500ms", "/crowd/lock"], stdin=subprocess.DEVNULL,
                       stderr=terminal, env=own.environment()).wait()
            return re.search(rb"; (4999|5000) in the queue", screen.read(4096))
        cell.until(names_the_queue, 30, "a further waiter is told the whole number")

    def test_it_needs_the_token_its_own_host_and_no_foreign_origin(self):
        console, other = Console(self, self.cell, "--write"), Console(self, self.cell)
        port, token = console.address.port, console.address.path
        self.assertRegex(console.address.geturl(), r"^http://127\.0\.0\.1:\d+/[0-9a-f]{32}/$")
        for name in "", "app.js", "api/pulse":
            self.assertEqual(console.request(name, headers={"Host": f"localhost:{port}"})[0], 200)
            for prefix in "/", other.address.path, token[:-2] + "/", token[:-1] + "0/":
                self.assertEqual(console.request(name, prefix=prefix)[0], 403, prefix)
            for host in "", f"shop.example:{port}", f"127.0.0.1.example:{port}", f"127.0.0.1:{port}0":
                self.assertEqual(console.request(name, headers={"Host": host})[0], 403, host)
        put = "api/put?path=/origin&generation=0", "POST", b"x"
        for origin in "null", "http://shop.example", f"http://{other.address.netloc}":
            self.assertEqual(console.request(*put, {"Origin": origin})[0], 403, origin)
        self.assertEqual(console.request(put[0])[0], 405)
        self.assertEqual(console.request(*put, {"Origin": f"http://127.0.0.1:{port}"})[0], 200)
        self.assertNotIn(token.strip("/"), pathlib.Path(f"/proc/{console.running.process.pid}/cmdline").read_text())
        with socket.create_server(("127.0.0.2", port)):  # it would be taken if the console had all addresses
            pass

    def test_the_page_names_only_its_own_files(self):
        console = Console(self, self.cell)
        for source in pathlib.Path(cell.ROOT, "tools/console/page").iterdir():
            status, text, headers = console.request(source.name)
            self.assertEqual((status, text), (200, source.read_text(encoding="utf-8")))
            self.assertIn("default-src 'none'", headers["Content-Security-Policy"])
            self.assertLessEqual(set(re.findall(r"https?://[^\"]+", text)), {"http://www.w3.org/2000/svg"})
        self.assertEqual(console.request("../CMakeLists.txt")[0], 404)

    def test_it_is_read_only_by_default(self):
        self.cell.ok("put", "/fixed", "old")
        console = Console(self, self.cell)
        generation = console.api("node", path="/fixed")["content_generation"]
        for route in "put", "delete", "revoke", "revert":
            self.assertIn("read-only", console.api(route, b"new", 403, path="/fixed", generation=generation))
        self.assertEqual(self.cell.ok("get", "/fixed"), "old\n")
        self.assertFalse(console.api("pulse")["writable"])

    def test_a_write_replaces_only_what_was_seen(self):
        console, path = Console(self, self.cell, "--write"), "/w/a +&%#?é"
        console.api("put", b"one", path=path, generation=0)
        seen = console.api("node", path=path)["content_generation"]
        console.api("put", b"\0\xff", path=path, generation=seen)
        for route, generation in ("put", 0), ("put", seen), ("delete", seen):
            console.api(route, b"lost", 409, path=path, generation=generation)
        node = console.api("node", path=path)
        self.assertEqual(node["content_base64"], "AP8=")
        generation = node["content_generation"]
        console.api("delete", b"", 400, path=path + "\0x", generation=generation)
        console.api("delete", b"", 400, path=path, generation=0)
        console.api("put", b"x" * (2 ** 20 + 1), 413, path=path, generation=generation)
        console.api("delete", b"", path=path, generation=generation)
        self.assertEqual(console.api("node", status=404, path=path)["error"], "NO_NODE")
        self.assertIn("path", console.api("node", status=400, path="relative")["text"])

    def test_plain_locks_cost_the_list_of_elections_no_request(self):
        own = self.enterContext(metrics.Plain(1, options=cell.STEADY))
        console = Console(self, own)
        groups = [[f"/crowd/{group}-{n}" for n in range(40)] for group in range(10)]
        holders = [own.begin("lock", *paths, "--", "sh", "-c", "echo held; exec sleep 600") for paths in groups]
        for holder in [self.enterContext(each) for each in (*holders, own.begin("elect", "/crowd/z", "--value", "v"))]:
            holder.line()

        def reads():
            return metrics.scrape(own.servers[0])['coord_requests_total{kind="read"}']
        before = reads()
        page = console.api("elections", path="/")
        self.assertIn(reads() - before, range(1, 6))
        self.assertEqual(([(l["path"], l["content"]) for l in page["locks"]], page["next"]), ([("/crowd/z", "v")], ""))

    def test_elections_come_in_pages(self):
        console, paths = Console(self, self.cell), [f"/posts/{n:02}" for n in range(52)]
        for leader in [self.enterContext(self.cell.begin("elect", path, "--value", path)) for path in paths]:
            leader.line()
        first = console.api("elections", path="/posts")
        rest = console.api("elections", path="/posts", after=first["next"])
        self.assertEqual([l["content"] for l in first["locks"] + rest["locks"]], paths)
        self.assertEqual((len(first["locks"]), rest["next"]), (50, ""))

    def test_candidates_behind_a_plain_holder_are_an_election_without_a_leader(self):
        console = Console(self, self.cell)
        for path, waiter in ("/blocked/lock", ["lock"]), ("/blocked/post", ["elect", "--value", "v"]):
            self.enterContext(self.cell.begin("lock", path)).line()
            self.enterContext(self.cell.begin(*waiter, path))
            self.cell.wait_in_line(path)
        self.assertEqual([(l["path"], "content" in l) for l in console.api("elections", path="/blocked")["locks"]],
                         [("/blocked/post", False)])

    def test_an_election_stays_listed_if_its_leader_dies_before_the_console_asks_for_it(self):
        own, path = self.enterContext(distance.DistantCell(0)), "/race/post"
        campaign = "elect", path, "--value", "v", "--delay", "60s"
        leader = self.enterContext(own.begin(*campaign))
        leader.line()
        self.enterContext(own.begin(*campaign))
        own.wait_in_line(path)
        living, carry = [leader], own.distance.carry

        def carry_after_the_death(source, *rest):
            def recv(size):  # the listing asks for the folder, so this is the question who leads
                data = source.recv(size)
                if living and source.getsockname()[1] == own.servers[0].port and path.encode() in data:
                    living.pop().signal(signal.SIGKILL)
                    cell.until(lambda: not own.lock(path)["holders"], 30, "the leader has gone")
                return data
            carry(types.SimpleNamespace(recv=recv), *rest)
        self.enterContext(mock.patch.object(own.distance, "carry", carry_after_the_death))
        locks = Console(self, own, "--deadline", "1m").api("elections", path="/race")["locks"]
        self.assertEqual(([(l["path"], l["waiters_count"], "content" in l) for l in locks], living), ([(path, 1, False)], []))

    def test_locks_elections_and_sessions(self):
        console = Console(self, self.cell, "--write")
        holder = self.enterContext(self.cell.begin("lock", "/held/job"))
        sequencer = holder.line()
        self.enterContext(self.cell.begin("elect", "/held/boss", "--value", "b:80")).line()
        waiter = self.enterContext(self.cell.begin("lock", "/held/job"))
        lock, = cell.until(lambda: [l for l in console.api("locks", path="/held")["locks"] if l["waiters"]], 20, "it waits")
        self.assertEqual([c["pid"] for c in lock["holders"] + lock["waiters"]], [holder.process.pid, waiter.process.pid])
        self.assertEqual(console.api("node", path="/held/job")["locks"][0]["sequencer"], lock["sequencer"])
        self.assertEqual([(l["path"], l["content"]) for l in console.api("elections", path="/held")["locks"]],
                         [("/held/boss", "b:80")])
        self.assertIn(waiter.process.pid, [s["pid"] for s in console.api("sessions")["sessions"]])
        self.assertIn(lock["sequencer"], sequencer)
        console.api("revoke", lock["sequencer"].encode())
        self.assertEqual(holder.wait(), 76)
        waiter.line()
        console.api("revoke", lock["sequencer"].encode(), 409)

    def test_children_come_in_pages_and_changes_after_a_revision(self):
        names = [f"n{i:03}" for i in range(250)]
        self.cell.ok("import", input="".join(json.dumps({"path": f"/many/{n}", "content": ""}) + "\n" for n in names))
        console = Console(self, self.cell)
        first = console.api("children", path="/many")
        rest = console.api("children", path="/many", after=first["children"][-1]["name"])
        self.assertEqual([c["name"] for c in first["children"] + rest["children"]], names)
        self.assertEqual((first["more"], rest["more"]), (True, False))
        before_n100 = "n10.\U0010ffff"  # as the page's search sends it
        self.assertEqual(console.api("children", path="/many", after=before_n100)["children"][0]["name"], "n100")
        revision = console.api("pulse")["pulse"]["status"]["revision"]
        self.cell.ok(input="put /many/n001 x\nput /elsewhere x\nrm /many/n002\n")
        changes = console.api("changes", path="/many", after=revision)
        self.assertEqual([(e["event"], e["path"]) for e in changes["events"]],
                         [("content", "/many/n001"), ("deleted", "/many/n002")])
        self.assertEqual(console.api("changes", path="/many", after=changes["revision"])["events"], [])

    def test_after_a_flood_the_newest_changes_are_shown(self):
        console = Console(self, self.cell)
        self.cell.ok("import", input="".join(json.dumps({"path": f"/flood/{i}", "content": ""}) + "\n" for i in range(6000)))
        self.cell.ok("put", "/newest", "")
        changes = console.api("changes", path="/", after=0)
        self.assertEqual((changes["events"][-1]["path"], changes["skipped"]), ("/newest", True))

    def test_the_past_comes_in_pages_with_cut_values(self):
        console, paths = Console(self, self.cell, "--write"), [f"/past/n{i:03}" for i in range(250)]
        self.cell.ok("import", input="".join(json.dumps({"path": path, "content": "x" + "é" * 200}) + "\n" for path in paths))
        first = console.api("past", path="/past")
        rest = console.api("past", path="/past", after=first["next"])
        self.assertEqual([c["path"] for c in first["changes"] + rest["changes"]], [*reversed(paths), "/past"])
        self.assertEqual((len(first["changes"]), rest["next"]), (200, 0))
        newest = first["changes"][0]
        self.assertEqual((newest["after"]["content"], newest["after"]["cut"]), ("x" + "é" * 99, True))
        console.api("past", status=400, path="/past", after="x")
        for revision in "", 0, newest["revision"]:  # the node did not exist before the last one
            console.api("revert", b"", 400, path=newest["path"], after=revision, generation=newest["revision"])

    def test_start_and_end(self):
        port = cell.free_ports(1)
        console = Console(self, self.cell, "--port", str(port))
        done = self.cell.ctl("console", "--port", str(port))
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"cannot listen on 127.0.0.1:{port}", done.stderr)
        console.running.signal(signal.SIGTERM)
        self.assertEqual(console.running.wait(), 0)
        self.assertEqual(self.cell.ctl("console", "--endpoints", f"127.0.0.1:{port}", "--deadline", "200ms").returncode, 69)
        self.assertEqual(self.cell.ctl("console", "--port", "65536").returncode, 2)
        self.assertNotIn("microhttpd", cell.run(["ldd", cell.COORDCTL]).stdout)


class Rights(unittest.TestCase):
    def test_it_has_the_rights_of_who_started_it(self):
        own = self.enterContext(contextlib.closing(cell.Cell(1)))
        server, certs = own.servers[0], secure.Certs(own.top)
        own.init()
        certs.install(1, server.directory)
        server.start(*secure.REQUIRE, *cell.STEADY)
        server.wait_started()
        own.ok("--tls-dir", str(certs.dir / "member-1"),
               input="put /secret 1\nput /open 1\nacl set / known=read\nacl set /secret alice=read\n")
        console = Console(self, own, "--write", "--tls-dir", str(certs.user("bob")))
        self.assertEqual([c["name"] for c in console.api("children", path="/")["children"]], ["open"])
        self.assertEqual(console.api("node", status=403, path="/secret")["error"], "PERMISSION")
        self.assertNotIn("error", Console(self, own, "--tls-dir", str(certs.user("eve")), "/secret").api("ping"))
        self.assertNotIn("secret", json.dumps(console.api("changes", path="/", after=0)))
        own.ok("--tls-dir", str(certs.dir / "member-1"), input="put /secret 2\nput /open 2\n")
        self.assertEqual([(c["kind"], c["path"]) for c in console.api("past", path="/")["changes"] if c["path"] != "/"],
                         [("wrote", "/open")])
        console.api("earlier", status=403, path="/secret", after=console.api("changes", path="/", after=0)["revision"])
        self.assertIn("bob", console.api("put", b"x", 403, path="/new", generation=0)["text"])


if __name__ == "__main__":
    cell.main()
