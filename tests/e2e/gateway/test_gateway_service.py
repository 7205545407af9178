#!/usr/bin/env python3
"""The gateway as a service: it notifies systemd, and needs neither a reader of its log nor room for its state."""

import configparser
import fcntl
import os
import pathlib
import resource
import socket
import subprocess
import tempfile
import unittest

from support import cell, gateways, small_disk

NO_SMALL_DISKS = small_disk.be_apart()
UNKNOWN_ID = "/v1/locks/" + "0" * 32  # the gateway logs each request for it


class Service(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(cell.Cell(1))

    def setUp(self):
        self.g = gateways.Client(cell.free_ports(1))
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=self.cell.top))
        self.manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.manager.bind(f"{self.folder}.notify")
        self.manager.settimeout(cell.deadline(20))

    def spawn(self, *options, **how):
        process = cell.spawn([cell.COORDCTL, "gateway", "--listen", f"127.0.0.1:{self.g.port}", "--no-token", *options],
                             stdin=subprocess.DEVNULL, env={**self.cell.environment(), "NOTIFY_SOCKET": f"{self.folder}.notify"},
                             **{"stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE, **how})
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def start(self, *options, **how):
        process = self.spawn(*options, **how)
        self.assertEqual(self.manager.recv(100), b"READY=1")
        return process


class Notification(Service):
    def test_the_unit_waits_for_it(self):
        unit = configparser.ConfigParser(interpolation=None)
        unit.read(pathlib.Path(cell.ROOT, "tools/gateway/coord-gateway@.service"))
        self.assertEqual(unit["Service"]["Type"], "notify")

    def test_the_first_request_after_it_is_served(self):
        self.start("--state-dir", str(self.folder))
        self.g.claim("/first", **{"try": True}).expect(200)

    def test_it_does_not_wait_for_the_cell(self):
        self.start("--endpoints", f"127.0.0.1:{cell.free_ports(1)}")
        self.g.ask("GET", "/readyz").expect(503)

    def test_a_failed_start_sends_none(self):
        with socket.create_server(("127.0.0.1", self.g.port)):
            process = self.spawn()
            self.assertEqual(process.wait(cell.deadline(20)), 1)
        self.assertIn(b"cannot listen", process.stderr.read())
        self.manager.setblocking(False)
        self.assertRaises(BlockingIOError, self.manager.recv, 100)


class UnreadLog(Service):
    def setUp(self):
        """Both of the gateway's streams lead to a pipe that is full."""
        super().setUp()
        self.reader, writer = os.pipe()
        self.addCleanup(os.close, self.reader)
        self.addCleanup(os.close, writer)
        os.write(writer, b"x" * fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096))
        os.set_blocking(self.reader, False)
        self.process = self.start(stdout=writer, stderr=writer)

    def test_a_holder_keeps_its_lock_and_the_log_names_its_gap(self):
        held = self.g.hold("/held")
        own_pipe = os.open(f"/proc/{self.process.pid}/fd/2", os.O_WRONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, own_pipe)
        # The relay thread takes bytes from the gateway's own buffer once, and then blocks. If it
        # runs late, it makes room for one of these two lines.
        for _ in range(2):
            with self.assertRaises(BlockingIOError):
                while True:
                    os.write(own_pipe, b"x" * 64)
            self.g.ask("POST", UNKNOWN_ID).expect(410)
            self.g.renew(held).expect(200)

        said = bytearray()

        def names_gap():
            try:
                while True:
                    said.extend(os.read(self.reader, 1 << 16))
            except BlockingIOError:
                return b"the log omits lines" in said
        cell.until(names_gap, 20, "the log names its gap")
        self.assertIn(self.g.url.encode(), said)

    def test_the_gateway_still_ends(self):
        self.g.ask("POST", UNKNOWN_ID).expect(410)
        self.process.terminate()
        self.assertEqual(self.process.wait(cell.deadline(20)), 0)


class FullFolder(Service):
    def serves_without_state(self, folder, **how):
        process = self.start("--state-dir", str(folder), **how)
        held = self.g.hold("/" + self._testMethodName)
        self.assertIsNone(held.headers["Coord-Resumes"])
        process.terminate()
        self.assertEqual(self.g.reach(held, "lost")["reason"], "stopping")
        self.g.release(held)
        self.assertEqual(process.wait(cell.deadline(20)), 0)
        self.assertIn(b"so the next restart ends all claims", process.stderr.read())

    def mount(self, options):
        cell.run(["mount", "-t", "tmpfs", "-o", options, "tmpfs", self.folder], check=True)
        self.addCleanup(small_disk.unmount, str(self.folder))

    def test_a_limit_on_the_size_of_files(self):
        self.serves_without_state(self.folder, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0)))

    @unittest.skipIf(NO_SMALL_DISKS, NO_SMALL_DISKS)
    def test_no_free_block(self):
        self.mount("size=4k")
        (self.folder / "foreign").write_bytes(b"x" * os.statvfs(self.folder).f_bsize)
        self.serves_without_state(self.folder)

    @unittest.skipIf(NO_SMALL_DISKS, NO_SMALL_DISKS)
    def test_no_inode_for_the_file_or_the_folder(self):
        self.mount("nr_inodes=1")
        for folder in self.folder, self.folder / "state":
            self.serves_without_state(folder)

    def test_a_wrong_path_is_still_refused(self):
        self.assertEqual(self.spawn("--state-dir", str(self.folder / "no/such")).wait(cell.deadline(20)), 1)


if __name__ == "__main__":
    cell.main()
