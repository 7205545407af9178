#!/usr/bin/env python3
"""More clients than the servers have file descriptors for. They say so, and take clients again
once there is room; and with none left at all a server still gives its state to a member."""

import contextlib
import os
import resource
import socket
import stat
import unittest

from support import cell

SETTINGS = (*cell.STEADY, "--checkpoint-slots", "60", "--log-keep-slots", "30")
FILES = 160
FOR_CLIENTS = FILES - FILES // 4
# What a client of gRPC says first: one that says nothing is soon forgotten.
HELLO = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
AT_ONCE = 20


class Descriptors(unittest.TestCase):
    def few_files(self, top):
        """coordd, as if under `ulimit -n`."""
        path = os.path.join(top, "coordd-few-files")
        with open(path, "w", encoding="ascii") as file:
            file.write(f"#!/bin/sh\nulimit -n {FILES}\nexec {cell.COORDD} \"$@\"\n")
        os.chmod(path, stat.S_IRWXU)
        return path

    def crowd(self, server):
        """Clients that do nothing, until the server takes no more."""
        clients = []

        def is_full():
            for _ in range(AT_ONCE):
                client = self.enterContext(socket.create_connection(("127.0.0.1", server.port), 5))
                with contextlib.suppress(ConnectionError):
                    client.sendall(HELLO)
                clients.append(client)
            return len(os.listdir(f"/proc/{server.pid}/fd")) >= FOR_CLIENTS
        cell.until(is_full, 10, f"member {server.id} has no descriptor for clients left")
        cell.until(lambda: "new connections are refused" in server.said(), 5, "it says so")
        return clients

    def answers(self, server):
        with socket.create_connection(("127.0.0.1", server.port), 5) as client:
            client.settimeout(5)
            try:
                client.sendall(HELLO)
                return len(client.recv(9)) > 0
            except OSError:
                return False

    def test_who_has_room_again_takes_clients_again(self):
        own = self.enterContext(cell.Cell(members=1))
        own.kill_all()
        own.program = self.few_files(own.top)
        own.start()
        server = own.servers[0]
        clients = self.crowd(server)
        self.assertFalse(self.answers(server))
        for client in clients:
            client.close()
        cell.until(lambda: self.answers(server), 10, "it takes clients again")

    def test_who_has_none_left_still_sends_its_state(self):
        own = self.enterContext(cell.Cell(options=SETTINGS))
        own.kill_all()
        own.program = self.few_files(own.top)
        own.start()
        # Higher ids close their link to a paused member, and cannot dial without descriptors.
        away = own.followers()[-1]
        away.pause()
        own.write("/w", 300)
        others = [server for server in own.servers if server is not away]
        for server in others:
            self.crowd(server)
            used = len(os.listdir(f"/proc/{server.pid}/fd"))
            resource.prlimit(server.pid, resource.RLIMIT_NOFILE, (used, FILES))
        away.resume()
        cell.until(lambda: "took the state of another member" in away.said(), 15,
                   "it has the state of another")
        self.assertEqual([s.id for s in others if not s.is_running()], [], others[0].said()[-500:])

    def limited_cell(self, members):
        own = self.enterContext(cell.Cell(members=members, options=cell.STEADY))
        resource.prlimit(own.servers[0].pid, resource.RLIMIT_NOFILE, (FILES, FILES))
        return own.servers

    def test_a_member_links_to_a_server_that_refuses_clients(self):
        full, other = self.limited_cell(2)
        other.kill()
        cell.until(lambda: "state=down" in full.said(), 10, "the link is down")
        self.crowd(full)
        before = len(full.said())
        other.start()
        cell.until(lambda: "state=up" in full.said()[before:], 10, "the member links")
        self.assertFalse(self.answers(full))

    def test_silent_connections_do_not_keep_a_client_out(self):
        server, = self.limited_cell(1)
        for _ in range(FILES):
            self.enterContext(socket.create_connection(("127.0.0.1", server.port), 30))
        self.assertTrue(self.answers(server))


if __name__ == "__main__":
    cell.main()
