#!/usr/bin/env python3
"""How servers resolve names and bind addresses. The tests run in their own network and mount
namespaces, with their own /etc/hosts and a DNS server that never answers."""

import os
import pathlib
import socket
import subprocess
import unittest

from support import cell, memory_cell, unshared

PORT_TAKEN, NO_ADDRESS = 10, 22
PORT = 7400
RETRIES_S = 3
HOSTS = "127.0.0.11 alpha\n127.0.0.12 beta\n"


class Names(unittest.TestCase):
    def setUp(self):
        self.assertIn(unshared.MARK, os.environ)
        self.cell = cell.Cell(members=2, port=PORT)
        self.addCleanup(self.cell.close)
        self.cell.members = f"1=alpha:{PORT},2=beta:{PORT}"
        self.cell.init()
        self.alpha, self.beta = self.cell.servers
        self.hosts = self.mount("hosts", HOSTS)
        self.mount("nsswitch.conf", "hosts: files dns\n")
        self.mount("resolv.conf", "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n")
        self.dns = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        self.dns.bind(("127.0.0.1", 53))

    def mount(self, name, text):
        path = pathlib.Path(self.cell.top, name)
        path.write_text(text)
        subprocess.run(["mount", "--bind", path, "/etc/" + name], check=True)
        self.addCleanup(subprocess.check_call, ["umount", "--lazy", "/etc/" + name])
        return path

    def add_address(self, address):
        subprocess.run(["ip", "address", "add", address, "dev", "lo"], check=True)

    def wait_for(self, server, text, offset=0):
        cell.until(lambda: text in server.said()[offset:], 10, f"member {server.id} logs {text}")

    def link(self, *options_of_alpha):
        """Starts alpha, and waits until beta has dialled it."""
        offset = len(self.alpha.said()) if self.alpha.process else 0
        self.alpha.start(*options_of_alpha)
        if not self.beta.is_running():
            self.beta.start()
        self.wait_for(self.alpha, "link peer=2 state=up", offset)
        self.wait_for(self.beta, "link peer=1 state=up")

    def expect_failure(self, status, text):
        done = cell.run([cell.COORDD, "serve", "--dir", self.alpha.directory, "--tls", "off"], 10)
        self.assertEqual(done.returncode, status, done)
        self.assertIn(text, done.stderr)

    def test_names_in_hosts_need_no_dns(self):
        self.link()
        self.assertRaises(BlockingIOError, self.dns.recv, 512, socket.MSG_DONTWAIT)

    def test_a_hanging_lookup_blocks_neither_the_last_address_nor_shutdown(self):
        self.link()
        self.hosts.write_text("")
        self.alpha.kill()
        self.dns.settimeout(60)
        self.assertIn(b"alpha", self.dns.recv(512))
        self.link("--listen", f"127.0.0.11:{PORT}")
        self.assertEqual(self.beta.stop(), 0)

    def test_a_member_is_found_after_its_name_fails_and_moves(self):
        self.dns.close()
        self.link()
        self.hosts.write_text("")
        self.alpha.kill()
        self.wait_for(self.beta, f"cannot resolve alpha:{PORT}")
        self.hosts.write_text("127.0.0.21 alpha\n")
        self.link()
        self.assertEqual(self.beta.said().count("cannot resolve"), 1)

    def test_a_retired_machine_with_the_name_of_its_successor_gets_no_seat(self):
        self.dns.close()
        self.hosts.write_text(HOSTS + "127.0.0.13 gamma\n")
        c = memory_cell.DiskCell(3)
        for server, name in zip(c.servers, ("alpha", "beta", "gamma")):
            server.address = f"{name}:{PORT}"
        c.endpoints = ",".join(server.address for server in c.servers)
        with c:
            gamma = c.server(3)
            if c.leading() is not c.server(1):
                c.move_leader(1)
            self.assertEqual(c.reboot(gamma)[3], 4)  # so the leader has reached seat 3 at its old address
            self.hosts.write_text(HOSTS + "127.0.0.23 gamma\n")
            for number in 2, 1:  # a new term, after the shortest of breaks
                c.move_leader(number)
            c.power_off(gamma)
            gamma.start(*c.arguments(3), "--listen", f"127.0.0.13:{PORT}")
            memory_cell.says(gamma, "gives seat 3 to gamma")
            # The first refusal can come before the leader has asked anybody, so the later ones count too.
            cell.stays(lambda: all(member["id"] != 5 for member in c.listing()["members"]), RETRIES_S,
                       "the retired machine is no member")
            self.assertEqual(c.reboot(gamma)[3], 5)

    def test_every_address_of_a_name_is_dialled(self):
        self.hosts.write_text(HOSTS + "127.0.0.21 alpha\n")
        for address in ("127.0.0.21", "127.0.0.11"):
            self.link("--listen", f"{address}:{PORT}")
            self.alpha.kill()

    def test_every_address_is_bound_or_none(self):
        self.hosts.write_text("::1 alpha\n" + HOSTS + HOSTS)
        with socket.create_server(("127.0.0.11", PORT)):
            self.expect_failure(PORT_TAKEN, f"alpha:{PORT}")
        self.link()
        self.assertRegex(self.alpha.said(), rf"started .* bound=\S*127.0.0.11:{PORT}")

    def test_a_name_for_loopback_gets_a_warning(self):
        self.hosts.write_text("127.0.1.1 alpha\n")
        self.alpha.start()
        self.wait_for(self.alpha, " started ")
        self.assertRegex(self.alpha.said(), "warning listen .*127.0.1.1.*only to loopback")

    def test_a_server_whose_address_is_gone_names_the_mend_and_its_danger(self):
        self.hosts.write_text("192.0.2.1 alpha\n")
        self.expect_failure(NO_ADDRESS, "`coordd set-addresses` on each, but never on copies")

    def test_addresses_that_appear_late(self):
        self.dns.close()
        self.hosts.write_text("")
        self.expect_failure(NO_ADDRESS, "cannot resolve the name")
        self.hosts.write_text("192.0.2.1 alpha\n192.0.2.2 alpha\n")
        self.expect_failure(NO_ADDRESS, "no interface")
        self.add_address("192.0.2.1/32")
        self.alpha.start("--tls", "off")
        self.wait_for(self.alpha, f"absent=192.0.2.2:{PORT}")
        self.add_address("192.0.2.2/32")
        socket.create_connection(("192.0.2.2", PORT), 30).close()
        self.assertNotIn("loopback", self.alpha.said())


if __name__ == "__main__":
    unshared.main("--mount", RESOLV_MULTI="on")
