#!/usr/bin/python3
"""What many requests that wait for large folders cost a gateway."""

import json
import os
import pathlib
import re
import select
import socket
import unittest

from support import cell, gateways, package, secure

import coord

assert package.SITE
MIB = 1 << 20


def peak_bytes(gateway):
    text = pathlib.Path(f"/proc/{gateway.process.pid}/status").read_text()
    return 1024 * int(re.search(r"VmHWM:\s+(\d+)", text)[1])


def cpu_s(gateway):
    fields = pathlib.Path(f"/proc/{gateway.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def wait_for(gateway, folder, count):
    """Returns requests that wait for a change of the folder, of which the gateway has a copy."""
    target = f"/v1/children{folder}?wait_ms="
    tag = gateway.ask("GET", target + "1").expect(200).tag
    requests = [gateway.send("GET", target + "50000", If_None_Match=tag) for _ in range(count)]
    gateway.ask("GET", target + "1", If_None_Match=tag).expect(304)
    return requests


class Crowds(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(1, options=cell.STEADY))
        self.c = self.enterContext(coord.connect(self.cell.endpoints, ttl=60, timeout=cell.deadline(30)))
        self.g = self.enterContext(gateways.Gateway(self.cell, "--no-token", "--deadline", "60s"))

    def body_of(self, request):
        self.addCleanup(request.link.close)
        answer = request.link.getresponse()
        self.assertEqual(answer.status, 200)
        return answer.read()

    def fill_with_large_values(self):
        for name in "abcdefgh":
            self.c.set(f"/f/{name}", name * 250000, parents=True)

    def test_an_answer_is_built_once_for_all_that_wait(self):
        for first in range(0, 9000, 125):
            with self.c.transaction() as transaction:
                for number in range(first, first + 125):
                    transaction.create(f"/f/{number}", "10.1.2.3:8080", parents=True)
        before = cpu_s(self.g)
        for _ in range(10):
            self.body_of(self.g.send("GET", "/v1/children/f"))
        ten_reads_s = cpu_s(self.g) - before
        waiting = wait_for(self.g, "/f", 80)
        before = cpu_s(self.g)
        self.c.set("/f/0", "changed")
        (body,) = set(map(self.body_of, waiting))
        self.assertLess(cpu_s(self.g) - before, 2 * ten_reads_s)
        self.assertEqual(body, self.g.ask("GET", "/v1/children/f").body)

    def test_a_shared_answer_has_the_revision_of_each_requests_own_read(self):
        self.c.set("/f/a", "1", parents=True)
        for number in range(3):
            revision = self.c.set("/elsewhere", str(number)).content_generation
            self.assertGreaterEqual(self.g.ask("GET", "/v1/children/f?wait_ms=1")["revision"], revision)

    def test_answers_that_nobody_has_read_yet_share_the_buffers_and_give_them_back(self):
        self.fill_with_large_values()
        self.c.set("/f/a", "\1" * 250000)  # JSON takes six bytes for each, so no socket takes the answer whole
        self.c.set("/f/b", "\1" * 250000)
        for number in range(16):  # together, they exceed the buffers
            waiting = wait_for(self.g, "/f", 1 if number else 40)
            self.c.set("/f/small", str(number))
            for request in waiting:
                self.assertTrue(select.select([request.link.sock], [], [], cell.deadline(30))[0])
            (body,) = set(map(self.body_of, waiting))
            self.assertEqual(json.loads(body)["children"][-1]["content"], str(number))

    def test_a_renewal_is_served_between_the_answers(self):
        self.fill_with_large_values()
        claim, waiting = self.g.hold("/lock"), wait_for(self.g, "/f", 200)
        arrivals = self.enterContext(select.epoll())  # it reports sockets in the order of their input
        for request in waiting:
            self.addCleanup(request.link.close)
            arrivals.register(request.link.sock, select.EPOLLIN | select.EPOLLONESHOT)
        # The gateway reads a connection's next request when it has sent the answer to the one before.
        holder = self.enterContext(socket.create_connection(("127.0.0.1", self.g.port), cell.deadline(30)))
        host = "HTTP/1.1\r\nHost: localhost\r\n"
        holder.sendall(
            f'GET /v1/nodes/f/small?wait_ms=50000 {host}If-None-Match: {self.g.ask("GET", "/v1/nodes/f/small").tag}\r\n\r\n'
            f"POST /v1/locks/{claim['id']} {host}Content-Length: 0\r\nConnection: close\r\n\r\n".encode()
        )
        self.g.ask("GET", "/v1/nodes/f/small?wait_ms=1").expect(404)
        arrivals.register(holder, select.EPOLLRDHUP | select.EPOLLONESHOT)
        self.c.set("/f/small", "")
        order = []
        while len(order) <= len(waiting):
            self.assertTrue(ready := arrivals.poll(cell.deadline(30)))
            order += [descriptor for descriptor, _ in ready]
        self.assertLess(order.index(holder.fileno()), len(waiting) // 2)
        self.assertIn(b'"state":"held"', b"".join(iter(lambda: holder.recv(4096), b"")))


@cell.full_only
class Memory(unittest.TestCase):
    def test_changes_that_wait_for_a_throttled_read_count_as_copies(self):
        own = self.enterContext(secure.Secured())
        own.ok("acl", "set", "/", "known=write")
        c = self.enterContext(
            coord.connect(own.endpoints, tls=str(own.certs.user("writer")), timeout=cell.deadline(30))
        )
        options = "--no-token", "--deadline", "60s", "--tls-dir", str(own.certs.user("web"))
        gateway, name = self.enterContext(gateways.Gateway(own, *options)), "n" * 255
        folders = [f"/{number}" for number in range(192)]

        def change_all(value):
            for part in folders[:96], folders[96:]:
                with c.transaction() as transaction:
                    for folder in part:
                        transaction.set(f"{folder}/{name}", value, parents=True)

        change_all("")
        waiting = [request for folder in folders for request in wait_for(gateway, folder, 1)]
        before = peak_bytes(gateway)
        own.ok("quota", "set", "--who", "web", "rate=1")
        for _ in range(1000):  # a copy queues so many, and the cell withholds no value of this size
            change_all("x" * 128)
        self.assertLess(peak_bytes(gateway) - before, 85 * MIB)
        own.ok("quota", "set", "--who", "web", "rate=1000")
        for request in waiting:
            self.assertEqual(request.wait().expect(200)["children"][0]["content"], "x" * 128)


if __name__ == "__main__":
    cell.main()
