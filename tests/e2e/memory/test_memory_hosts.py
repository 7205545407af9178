#!/usr/bin/env python3
"""Memory cells in `coordd dev`, and beside a cell on disk in one process."""

import os
import pathlib
import re
import shutil
import signal
import tempfile
import unittest

from support import cell
from support.memory_cell import MemoryCell


class Dev(unittest.TestCase):
    def setUp(self):
        self.top = self.enterContext(tempfile.TemporaryDirectory(prefix="coord-dev-"))
        self.port = cell.free_ports(3)
        self.environment = {**os.environ, "COORD_ENDPOINTS": f"127.0.0.1:{self.port}"}
        self.command = [cell.COORDD, "dev", "--dir", self.top, "--port", str(self.port),
                        "--members", "3"]

    def start(self, *arguments):
        dev = self.enterContext(cell.Running([*self.command, "--memory", *arguments]))
        cell.until(lambda: "ready" in dev.lines(), cell.READY_S, "dev is ready")
        return dev

    def ctl(self, *arguments):
        return cell.run([cell.COORDCTL, *arguments], env=self.environment)

    def test_a_member_reboots_with_the_printed_command_and_each_start_is_empty(self):
        dev = self.start("--tls")
        self.environment["COORD_TLS"] = f"{self.top}/certs/dev"
        self.assertEqual(self.ctl("put", "/x", "1").returncode, 0)
        pid, command = re.search(r"member 3 .* pid (\d+), start it again: (.*)", dev.said()).groups()
        os.kill(int(pid), signal.SIGKILL)
        cell.until(lambda: not cell.is_alive(int(pid)), cell.READY_S, "it is gone")
        os.unlink(f"{self.top}/3/log.db")
        with cell.Running(["sh", "-c", f"exec {command}"]) as rebooted:
            cell.until(lambda: re.search(r"(?m)^4 +voter .* seat 3", self.ctl("member", "ls").stdout),
                       cell.READY_S, "it votes again")
            rebooted.signal(signal.SIGTERM)
            self.assertEqual(rebooted.wait(), 0)
        dev.signal(signal.SIGTERM)
        self.assertEqual(dev.wait(), 0)

        refused = cell.run(self.command)
        self.assertEqual(refused.returncode, 15)
        self.assertIn("holds a memory cell", refused.stderr)
        self.start()
        self.assertEqual(self.ctl("get", "/x").returncode, 1)

    def test_several_memory_cells_share_the_members(self):
        self.start("--cells", "red,blue")
        self.assertEqual(self.ctl("put", "/ls/blue/x", "1").returncode, 0)
        self.assertEqual(self.ctl("get", "/ls/red/x").returncode, 1)


class Mixed(MemoryCell):
    """Each process serves the memory cell `test` and the cell `disk`."""

    def init(self):
        for server in self.servers:
            cell.Server(server.id, server.port, server.directory + "-disk").init(
                "ff" * 16, self.members, "disk")

    def boot(self, *servers):
        for server in servers:
            os.makedirs(server.directory, exist_ok=True)
            pathlib.Path(server.directory, "coordd.conf").write_text(
                f"memory = 1\nno_wait = 1\nseat = {server.id}\ncell = {self.cell_id}\n"
                f"name = {self.name}\nmembers = {self.members}\n")
            server.start("--dir", server.directory + "-disk", "--default-cell", self.name)


class BesideADisk(unittest.TestCase):
    def test_the_cell_on_disk_serves_while_the_memory_cell_waits(self):
        with Mixed(3) as c:
            c.ok("put", "/ls/disk/x", "disk")
            c.ok("put", "/x", "memory")
            self.assertEqual(c.reboot(c.server(2)), {1: 1, 2: 4, 3: 3})
            self.assertEqual(c.ok("get", "/x").strip(), "memory")

            c.power_off(*c.servers)
            c.boot(c.server(1), c.server(2))
            self.assertEqual(c.ok("get", "/ls/disk/x").strip(), "disk")
            cell.until(lambda: re.search(r"waiting cell=test .*seat 3", c.server(1).said()),
                       cell.READY_S, "the log names the cell and the seat")
            c.start()
            self.assertEqual(c.ctl("get", "/x").returncode, 1)

            # A second memory cell of the same name is refused before anything is written.
            c.server(1).stop()
            twin = os.path.join(c.top, "twin")
            os.mkdir(twin)
            shutil.copy(os.path.join(c.server(1).directory, "coordd.conf"), twin)
            c.server(1).start("--dir", twin)
            self.assertEqual(c.server(1).wait(), 2)
            self.assertEqual(os.listdir(twin), ["coordd.conf"])
            c.server(1).process = None


if __name__ == "__main__":
    cell.main()
