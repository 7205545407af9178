#!/usr/bin/env python3
"""What a server tells systemd, and the settings file that the unit reads."""

import os
import pathlib
import re
import socket
import unittest

from support import cell, secure


class Notify(unittest.TestCase):
    def setUp(self):
        self.cell = cell.Cell(3)
        self.addCleanup(self.cell.close)
        self.cell.init()
        self.server = self.cell.server(1)

    def serve(self, name, *options):
        return self.enterContext(cell.Running([cell.COORDD, "serve", "--dir", self.server.directory, *options],
                                              env={**os.environ, "NOTIFY_SOCKET": name}))

    def manager(self, name):
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(name.replace("@", "\0"))
        manager.settimeout(cell.deadline(10))
        return manager

    def test_it_is_ready_when_it_listens_even_without_a_majority(self):
        for name in (f"{self.cell.top}/notify", f"@coord-test-notify-{os.getpid()}"):
            manager, running = self.manager(name), self.serve(name)
            self.assertEqual(manager.recv(100), b"READY=1")
            socket.create_connection(("127.0.0.1", self.server.port)).close()
            running.process.terminate()
            self.assertEqual((manager.recv(100), running.wait()), (b"STOPPING=1", 0))

    def test_a_failed_start_is_never_ready(self):
        manager = self.manager(f"{self.cell.top}/notify")
        with socket.create_server(("127.0.0.1", self.server.port)):
            self.assertEqual(self.serve(f"{self.cell.top}/notify").wait(), 10)
        manager.setblocking(False)
        self.assertRaises(BlockingIOError, manager.recv, 100)

    def test_an_unusable_socket_only_causes_a_warning(self):
        running = self.serve("/" + "x" * 200)
        cell.until(lambda: " warning notify " in running.complained(), 10, "it warns")
        running.process.terminate()
        self.assertEqual(running.wait(), 0)

    def test_every_example_of_the_settings_file_works(self):
        text, count = re.subn(r"(?m)^#(?=\w+ =)", "", pathlib.Path(cell.ROOT, "coordd/coordd.conf").read_text())
        self.assertGreater(count, 10)
        for old, new in (("0.0.0.0:7400", self.server.address), ("0.0.0.0:7480", f"127.0.0.1:{cell.free_ports(1)}"),
                         ("/var/lib/coord", self.server.directory), ("/var/backups", self.cell.top)):
            text = text.replace(old, new)
        pathlib.Path(self.cell.top, "conf").write_text(text)
        secure.Certs(self.cell.top).install(1, self.server.directory)
        self.server.start("--config", f"{self.cell.top}/conf")
        self.server.wait_started()


if __name__ == "__main__":
    cell.main()
