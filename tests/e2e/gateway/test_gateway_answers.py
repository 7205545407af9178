#!/usr/bin/python3
"""What the gateway tells about losses and holders, what a client that leaves takes along, and HTTP's rules."""

import contextlib
import http.client
import pathlib
import re
import shlex
import select
import signal
import socket
import tempfile
import time
import unittest

import yaml
from support import cell, cuts, gateways, manual, processes
from support.gateways import Case

OTHER_ADDRESS = "127.0.0.2"


def raw(port, request):
    """All that the gateway sends until it closes the connection."""
    with socket.create_connection(("127.0.0.1", port), cell.deadline(10)) as link, link.makefile("rb") as answer:
        link.sendall(request.encode())
        return answer.read()


class Leavers(Case):
    def test_a_client_that_leaves_before_its_first_answer_leaves_the_queue(self):
        kinds: list[dict[str, object]] = [{}, {"shared": True}, {"value": "me"}, {"limit": 1}]
        for number, kind in enumerate(kinds):
            path = f"/left/{number}"
            held = self.g.hold(path, **({"limit": 1} if "limit" in kind else {}))
            for _ in range(5):
                self.g.send("POST", "/v1/locks", {"path": path, "ttl_ms": 60000, **kind}).link.close()
            last = self.g.claim(path, **kind).expect(202)
            self.g.release(held)
            self.assertLess(self.g.reach(last, "held").sent, held.sent + 50)

    def test_a_free_lock_is_not_taken_for_a_client_that_has_left(self):
        with gateways.Gateway(self.cell) as g:
            processes.pause(g.process.pid)
            g.send("POST", "/v1/locks", {"path": "/free/claim", "ttl_ms": 60000}).link.close()
            g.send("POST", "/v1/kept", {"path": "/free/kept", "keep_ms": 600000}).link.close()
            g.running.signal(signal.SIGCONT)
            g.release(g.hold("/free/later"))
            cell.until(lambda: not self.cell.json("locks", "/free")["locks"], 10, "nothing is held")

    def test_a_kept_lock_is_given_back_if_its_client_leaves_at_the_last_moment(self):
        with cuts.Network() as network, cuts.ProxiedCell(network, 1) as own, gateways.Gateway(own) as g:
            def holders():
                locks = own.json("--endpoints", own.servers[0].address, "locks", "/given")["locks"]
                return locks[0]["holders"] if locks else []
            network.late, network.delay_s = own.servers[0].pid, 0.3
            request = g.send("POST", "/v1/kept", {"path": "/given", "keep_ms": 600000})
            cell.until(lambda: any(holder["kept"] for holder in holders()), 20, "the cell keeps the lock")
            is_answered = select.select([request.link.sock], [], [], 0)[0]
            request.link.close()
            network.late = 0
            if is_answered:
                self.skipTest("this machine was too slow to leave before the answer")
            cell.until(lambda: holders() == [], 20, "the gateway gives the lock back")

    def test_a_client_that_only_ends_its_sending_side_gets_its_answer(self):
        for route, body, status in (("locks", {"path": "/half/claim"}, 200), ("locks", {"path": "/half/claim"}, 202),
                                    ("kept", {"path": "/half/kept", "keep_ms": 60000}, 200)):
            request = self.g.send("POST", f"/v1/{route}", body)
            request.link.sock.shutdown(socket.SHUT_WR)
            request.wait().expect(status)

    def test_a_client_can_ask_for_its_id_at_once(self):
        self.g.hold("/soon")
        waits = []
        for _ in range(5):
            sent = self.g.ask("POST", "/v1/locks", {"path": "/soon"}, Prefer="respond-async").expect(202).sent
            waits.append(time.monotonic() - sent)
        self.assertLess(min(waits), 1)


class Reasons(Case):
    def lost(self, g, claim, reason, path):
        for answer in g.reach(claim, "lost"), g.renew(claim):
            self.assertEqual(answer.expect(410)["reason"], reason)
        self.assertRegex(g.running.complained(), rf"{path} is lost \({reason}\)")
        self.assertNotIn(claim["id"], g.running.complained())

    def test_the_answer_and_the_log_name_the_reason_of_a_loss(self):
        g = self.enterContext(gateways.Gateway(self.cell))
        forced, late, stopped = g.hold("/forced"), g.hold("/late", ttl_ms=2000), g.hold("/stopped")
        self.enterContext(self.cell.begin("unlock", "--force", "/forced"))
        self.lost(g, forced, "revoked", "/forced")
        g.release(forced).expect(204)
        self.assertEqual(g.release(forced).expect(410)["reason"], "revoked")
        cell.until(lambda: not self.cell.lock("/late"), 10, "the claim has ended")
        self.lost(g, g.renew(late), "expired", "/late")
        released = g.hold("/released")
        g.release(released)
        self.assertEqual(g.renew(released)["reason"], "released")
        self.assertNotIn("released", g.running.complained())
        self.assertEqual(g.ask("POST", "/v1/locks/" + "0" * 32)["reason"], "unknown")
        self.assertIn("(unknown)", g.running.complained())
        g.process.terminate()
        self.lost(g, stopped, "stopping", "/stopped")

    def test_a_waiter_learns_that_its_session_was_killed(self):
        self.g.hold("/killed")
        waiter = self.g.claim("/killed", ttl_ms=8000).expect(202)
        self.cell.wait_in_line("/killed")
        self.enterContext(self.cell.begin("session", "kill", str(self.cell.lock("/killed")["waiters"][0]["session"])))
        self.lost(self.g, waiter, "session_ended", "/killed")

    def test_the_log_is_bounded(self):
        with gateways.Gateway(self.cell) as g:
            began = time.monotonic()
            for _ in range(300):
                g.ask("POST", "/v1/locks/1").expect(410)
            self.assertLessEqual(g.running.complained().count("(unknown)"), 20 * (time.monotonic() - began + 2))


class Holders(Case):
    def test_a_refusal_names_the_holder_and_a_kept_lock_can_be_found(self):
        g, wish = self.g, {"path": "/deploy", "keep_ms": 600000}
        self.assertEqual(g.ask("GET", "/v1/holders/deploy").expect(200)["holders"], [])
        kept = g.ask("POST", "/v1/kept", dict(wish, note="release 7")).expect(200)
        g.hold("/deploy/below")
        for refused in (g.claim("/ls/test/deploy", **{"try": True}), g.ask("POST", "/v1/kept", wish),
                        g.ask("POST", "/v1/kept", dict(wish, wait_ms=50))):
            self.assertIn("release 7", refused.expect(409)["text"])
            self.assertEqual([holder["note"] for holder in refused["holders"]], ["release 7"])
        self.cell.wait_in_line("/deploy", 0)
        g.claim("/deploy", shared=True).expect(202)
        self.cell.wait_in_line("/deploy")
        listing = g.ask("GET", "/v1/holders/deploy")
        self.assertEqual([(one["sequencer"], one["token"]) for one in listing["holders"]],
                         [(kept["sequencer"], kept["token"])])
        self.assertEqual([(one["pid"], one["mode"]) for one in listing["waiters"]], [(g.process.pid, "shared")])

    def test_the_permits_are_the_holders_of_a_semaphore(self):
        tokens = {self.g.hold("/pool", limit=2)["token"] for _ in range(2)}
        refused = self.g.claim("/pool", limit=2, **{"try": True}).expect(409)
        self.assertIn(f"pid {self.g.process.pid}", refused["text"])
        for answer in refused, self.g.ask("GET", "/v1/holders/pool"):
            self.assertEqual({holder["token"] for holder in answer["holders"]}, tokens)

    def test_a_watcher_of_children_learns_that_an_instance_has_died(self):
        with gateways.Gateway(self.cell) as doomed:
            doomed.hold("/services/a", value="a:80", ttl_ms=4000)
            self.g.hold("/services/b", value="b:80")
            listing = self.g.ask("GET", "/v1/children/services")
            self.assertEqual([child["held"] for child in listing["children"]], [True, True])
            watcher = self.g.send("GET", "/v1/children/services?wait_ms=50000", If_None_Match=listing.tag)
        self.assertEqual([(child["held"], child["content"]) for child in watcher.wait()["children"]],
                         [(False, ""), (True, "b:80")])
        self.assertLess(time.monotonic() - watcher.sent, 49)

    def test_a_registered_instance_is_held_and_a_setting_is_not(self):
        self.cell.ok("put", "--parents", "/mixed/setting", "1")
        self.enterContext(self.cell.begin("register", "/mixed/instance", "a:80", "--check", "true"))
        cell.until(lambda: "instance" in self.cell.ok("ls", "/mixed"), 20, "it has registered")
        children = self.g.ask("GET", "/v1/children/mixed")["children"]
        self.assertEqual({child["name"]: child["held"] for child in children}, {"instance": True, "setting": False})

    def test_a_kept_lock_pauses_a_semaphore_at_once_and_a_plain_one_waits(self):
        self.g.hold("/paused", limit=2)
        self.assertIn("permit", self.g.claim("/paused", **{"try": True}).expect(409)["text"])
        self.g.ask("POST", "/v1/kept", {"path": "/paused", "keep_ms": 60000}).expect(200)
        self.g.claim("/paused", limit=2, **{"try": True}).expect(409)


class Http(Case):
    def test_a_304_has_neither_a_length_nor_a_body(self):
        for target in "/v1/nodes/ready", "/v1/nodes/none", "/v1/children/", "/v1/leaders/none":
            answer = raw(self.g.port, f"GET {target} HTTP/1.1\r\nHost: localhost\r\n"
                                      f"If-None-Match: {self.g.ask('GET', target).tag}\r\n\r\n")
            self.assertRegex(answer, rb"\AHTTP/1.1 304 .*\r\n(?:.+\r\n)+\r\n\Z")
            self.assertNotRegex(answer, rb"Content-Length|Transfer-Encoding")

    def test_an_absolute_target_overrides_the_host(self):
        def ask(target, host):
            return raw(self.g.port, f"GET {target} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n")
        self.assertRegex(ask(f"HTTP://localhost:{self.g.port}/v1/nodes/ready?wait_ms=1", "app.example"), rb"(?s)200 OK.*\n1\Z")
        self.assertIn(b" 403 ", ask("http://app.example/v1/nodes/ready", "localhost"))
        self.assertIn(b" 404 ", ask("http://localhost", "localhost"))

    def test_the_advice_for_too_many_children_can_be_followed(self):
        for name in range(9):
            self.g.ask("PUT", f"/v1/nodes/heavy/{name}", bytes(256 << 10)).expect(200)
        text = self.g.ask("GET", "/v1/children/heavy").expect(413)["text"]
        self.assertNotIn("pages", text)
        self.assertEqual(len(self.cell.ok(*re.findall(r"'coordctl (\w+)'", text), "/heavy").split()), 9)

    @cell.full_only
    def test_an_idle_connection_outlasts_the_pool_of_go(self):
        link = http.client.HTTPConnection("127.0.0.1", self.g.port)
        self.addCleanup(link.close)
        for pause_s in 0, 121:
            time.sleep(pause_s)
            link.request("GET", "/readyz")
            self.assertIn(b"ready", link.getresponse().read())

    def test_generators_can_use_the_openapi_file(self):
        parts = gateways.SPEC["components"]
        names = [name.replace("_", "").lower() for kind in ("schemas", "parameters", "responses") for name in parts[kind]]
        self.assertEqual(len(names), len(set(names)), "oapi-codegen makes a type of each name")
        for name, schema in parts["schemas"].items():
            self.assertEqual("additionalProperties" in schema, name.endswith("Request"), name)
            self.assertFalse([field for field in schema.get("properties", {}).values() if "default" in field], name)


class Deployments(unittest.TestCase):
    def status(self, port, target, **headers):
        """As from a published port or a kubelet: not to 127.0.0.1, and with a foreign Host."""
        with contextlib.closing(http.client.HTTPConnection(OTHER_ADDRESS, port, cell.deadline(10))) as link:
            link.request("GET", target, headers={"Host": "10.1.2.3", **headers})
            return link.getresponse().status

    def test_a_development_cell_on_all_addresses_prints_a_lasting_token(self):
        port, top = cell.free_ports(2), self.enterContext(tempfile.TemporaryDirectory())
        tokens = set()
        for _ in range(2):
            with cell.Running([cell.COORDD, "dev", "--dir", top, "--members", "1", "--port", str(port),
                               "--all-addresses", "--http", str(port + 1)]) as dev:
                cell.until(lambda: "ready" in dev.lines(), 30, "it is ready")
                token, = re.findall(r"http token: (\w{32})", dev.said())
                tokens |= {token, pathlib.Path(top, "http/token").read_text()}
                self.assertEqual(self.status(port + 1, "/v1/children/"), 401)
                self.assertEqual(self.status(port + 1, "/v1/children/", Authorization="Bearer " + token), 200)
                gateways.Client(port + 1).ask("GET", "/v1/children/").expect(200)
            pathlib.Path(top, "http/token").chmod(0o644)  # the next start closes it again
        self.assertEqual(len(tokens), 1)

    def test_the_pages_sidecar_is_native_and_answers_its_probe(self):
        block, = (block for block in manual.blocks("use/other-languages.md") if block.language == "yaml")
        sidecar, = yaml.safe_load(block.text)["spec"]["template"]["spec"]["initContainers"]
        self.assertEqual(sidecar["restartPolicy"], "Always")
        own, port, probe = self.enterContext(cell.Cell(1)), cell.free_ports(1), sidecar["startupProbe"]["httpGet"]
        self.assertTrue(sidecar["volumeMounts"][0]["readOnly"])  # in place of which this file is private
        pathlib.Path(own.top, "token").touch(0o600)
        pathlib.Path(own.top, "token").write_text("secret")
        command = shlex.join(sidecar["command"][1:] + sidecar["args"]).replace(f":{probe['port']}", f":{port}")
        self.assertIn("--state-dir " + sidecar["volumeMounts"][1]["mountPath"], command)
        for mount in sidecar["volumeMounts"]:
            command = command.replace(mount["mountPath"], own.top)
        with own.begin(*shlex.split(command)) as gateway:
            gateway.line()
            cell.until(lambda: self.status(port, probe["path"]) == 200, 20, "the probe succeeds")
            self.assertEqual(self.status(port, "/v1/children/"), 401)
            self.assertEqual(self.status(port, "/v1/children/", Authorization="Bearer secret"), 200)
            if not pathlib.Path("/proc/net/if_inet6").read_text():
                self.skipTest("this machine has no IPv6 address")
            with contextlib.closing(http.client.HTTPConnection("::1", port)) as kubelet:
                kubelet.request("GET", probe["path"], headers={"Host": f"[2001:db8::7]:{port}"})
                self.assertEqual(kubelet.getresponse().status, 200)


class Bodies(Case):
    def test_a_write_whose_body_or_condition_is_in_doubt_changes_nothing(self):
        def put(headers, body):
            head = "PUT /v1/nodes/doubt HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
            return raw(self.g.port, head + "".join(line + "\r\n" for line in headers) + "\r\n" + body).decode()

        tag = self.g.ask("PUT", "/v1/nodes/doubt", b"old").tag
        length, chunked, chunks = "Content-Length: 3", "Transfer-Encoding: chunked", "3\r\nnew\r\n0\r\n\r\n"
        for named, body, *headers in (
            ("Content-Length", ""),
            ("Content-Length", "new"),
            ("Content-Encoding", "new", length, "content-encoding: gzip"),
            ("Content-Encoding", "new", length, "Content-Encoding: identity", "Content-Encoding: br"),
            ("Content-Encoding", "new", length, "Content-Encoding:\r\n gzip"),
            ("Transfer-Encoding", chunks, "Transfer-Encoding: gzip, chunked"),
            ("one length", "new", "Content-Length: 0", length),
            ("one length", chunks, length, chunked),
            ("If-Match", "new", length, 'If-Match:\r\n "1"'),
            ("If-Match", "new", "If-Match:\r\n\t1", length),
            ("If-Match", "new", length, 'Accept: a\r\n If-Match:"1"'),
            ("If-None-Match", "new", length, "If-None-Match:\r\n *"),
        ):
            with self.subTest(headers=headers):
                self.assertRegex(put(headers, body), f"(?s)^HTTP/1.1 400 .*{named}")
                self.assertEqual(self.g.ask("GET", "/v1/nodes/doubt").tag, tag)
        for stored, body, *headers in (
            (b"new", chunks, chunked),
            (b"", "", "Content-Length: 0"),
            (b"new", "new", length, "Content-Encoding: identity"),
        ):
            self.assertRegex(put(headers, body), "^HTTP/1.1 200 ")
            self.assertEqual(self.g.ask("GET", "/v1/nodes/doubt").body, stored)
        self.g.ask("GET", "/v1/nodes/doubt", **{"Content-Encoding": "gzip"}).expect(200)  # it has no body


if __name__ == "__main__":
    cell.main()
