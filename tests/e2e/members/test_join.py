#!/usr/bin/env python3
"""`coordd join` and the server's side of changing members. test_members.py has the commands."""

import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import unittest

from support import cell, small_disk

NO_SMALL_DISK = small_disk.be_apart()


def files(directory):
    return {path.name: path.read_bytes() for path in pathlib.Path(directory).iterdir()}


def via(token, *addresses):
    return token.split("@")[0] + "@" + ",".join(addresses)


def wait_ready(own, server):
    server.wait_started()
    cell.until(lambda: own.listed()[server.id]["ready"], 30, f"member {server.id} has caught up")


class OneVoter(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(1))
        self.token = self.cell.invite("add")
        self.new = self.cell.machine()
        self.addCleanup(self.new.kill)

    def refused(self, status, text, *options, token=None, directory=None, address=None):
        done = cell.run([cell.COORDD, "join", token or self.token, *options,
                         "--dir", directory or self.new.directory + "/below",
                         "--address", address or self.new.address])
        self.assertEqual(done.returncode, status, done.stderr)
        self.assertIn(text, done.stderr)
        self.assertNotIn(self.token.split("@")[0], done.stderr)
        if directory is None:
            self.assertFalse(os.path.exists(self.new.directory))

    def join(self, *options):
        self.new.join(self.token, *options)
        wait_ready(self.cell, self.new)

    def test_a_failure_leaves_no_files_and_does_not_use_the_token(self):
        self.refused(2, "mistyped", token=self.token[:20] + self.token[21:])
        self.refused(2, "HOST:PORT", token=via(self.token, "127.0.0.1"))
        self.refused(2, "HOST:PORT", address="127.0.0.1")
        self.refused(2, "--listen", address=f"0.0.0.0:{self.new.port}")
        self.refused(2, "another member", "--id", "9")
        self.refused(2, "never, or a duration", "--level-after", "soon")
        self.refused(26, "refused", "--timeout", "500ms", token=via(self.token, self.new.address))
        self.refused(25, "member 1", "--listen", self.new.address, address=self.cell.endpoints)
        with socket.create_server(("127.0.0.1", self.new.port)):
            self.refused(10, str(self.new.port))
        with cell.Cell(1) as twin:  # the same cell id, and another secret
            self.refused(25, "token is wrong", token=via(twin.invite("add"), self.cell.endpoints))
            twin.kill_all()
            used = twin.servers[0].directory
            before = files(used)
            self.refused(18, "member 1", directory=used)
            self.assertEqual(files(used), before)
        self.assertEqual(self.cell.listed()[2]["role"], "invited")
        self.join()

    @unittest.skipIf(NO_SMALL_DISK, NO_SMALL_DISK)
    def test_a_full_disk_does_not_use_the_token(self):
        disk = os.path.join(self.cell.top, "disk")
        os.mkdir(disk)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", disk], check=True)
        self.addCleanup(subprocess.check_call, ["umount", disk])
        self.refused(17, "No space", directory=disk)
        self.assertEqual(files(disk), {})
        self.join()

    def test_the_directory_is_served_again_and_the_token_fits_no_other(self):
        self.join()
        self.assertEqual(self.new.stop(), 0)
        self.cell.kill_all()
        self.new.join(self.token)
        self.new.wait_started()  # without asking the cell
        self.new.kill()
        self.cell.start()
        self.new.start()
        wait_ready(self.cell, self.new)
        self.new.kill()
        for database in pathlib.Path(self.new.directory).glob("*.db*"):
            database.unlink()
        self.refused(25, "already used", directory=self.new.directory)

    def test_it_goes_on_after_a_failure_before_and_after_the_token_is_bound(self):
        self.cell.kill_all()
        self.new.join(self.token)
        cell.until(lambda: "retrying" in self.new.said(), 20, "it waits for the cell")
        self.new.kill()
        obstacle = os.path.join(self.new.directory, "log.db.new")
        os.mkdir(obstacle)
        self.new.join(self.token)
        self.cell.start()
        self.assertEqual(self.new.wait(), 16)
        self.assertEqual(self.cell.listed()[2]["role"], "learner")
        os.rmdir(obstacle)
        self.join()

    def test_a_founder_that_is_unreachable_at_its_listed_address_calls_back(self):
        self.cell.kill_all()
        self.cell.endpoints = self.cell.machine().address
        self.cell.servers[0].start("--listen", self.cell.endpoints)
        self.new.join(via(self.token, self.cell.endpoints))
        cell.until(lambda: "link peer=1 state=up" in self.new.said(), 20, "the founder calls")

    def test_the_token_and_the_state_of_an_earlier_epoch_are_refused(self):
        founder = self.cell.servers[0]
        self.join()  # makes the founder save its state
        self.new.kill()
        founder.kill()
        old = files(founder.directory)
        done = cell.run([cell.COORDD, "recover", "--force", "--no-wait", "--dir", founder.directory])
        self.assertEqual(done.returncode, 0, done.stderr)
        self.cell.start()
        self.refused(25, "epoch 1", directory=self.new.directory + "-empty")
        founder.kill()
        for name in ("state.db", "state.db-wal"):
            pathlib.Path(founder.directory, name).write_bytes(old[name])
        done = cell.run([cell.COORDD, "serve", "--dir", founder.directory])
        self.assertEqual(done.returncode, 13, done.stderr)

    def test_a_slow_transfer_reports_its_progress(self):
        filled = cell.run([os.path.join(cell.HELPERS, "filler"), "make", "/n", "2000", "1000"],
                          env=self.cell.environment())
        self.assertEqual(filled.returncode, 0, filled.stderr)
        founder, port = self.cell.servers[0], cell.free_ports(1)
        founder.kill()
        founder.start("--listen", f"127.0.0.1:{port}")
        with cell.Running([sys.executable, os.path.join(cell.HERE, "narrow.py"),
                           f"{founder.port}:{port}"], stdin=subprocess.PIPE) as proxy:
            proxy.line()
            proxy.process.stdin.write(b"800000 0\n")
            proxy.process.stdin.flush()
            self.new.join(self.token)
            cell.until(lambda: "percent=100" in self.new.said(), 30, "the transfer is complete")
        percents = re.findall(r"^progress task=transfer done=\d+ total=\d+ unit=bytes percent=(\d+)$",
                              self.new.said(), re.M)
        self.assertLess(int(percents[0]), 100)


class ThreeVoters(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(3, options=cell.STEADY))

    def test_a_newcomer_takes_the_address_and_the_lowest_id_learns_of_its_removal(self):
        old = self.cell.servers[0]
        old.kill()
        self.cell.retire(old)
        token = self.cell.invite("replace", "1", "--force")
        new = cell.Server(0, old.port, old.directory + "-new")
        new.join(via(token, old.address, f"localhost:{self.cell.followers()[0].port}"))
        self.cell.servers.append(new)
        cell.until(lambda: list(self.cell.listed()) == [2, 3, 4], 30, "member 4 has replaced 1")
        self.cell.wait_agree()
        for server in self.cell.servers:
            self.assertNotIn(" error ", server.said())
        old.start("--listen", self.cell.machine().address)
        self.assertEqual(old.wait(), 20)
        self.cell.kill_all()
        old.start()
        self.assertEqual(old.wait(), 20)
        self.assertIn("was removed from the cell", old.said().splitlines()[-1])

    def test_set_addresses_moves_a_whole_cell_with_a_member_that_joined(self):
        old = self.cell.servers[2]
        self.cell.replace(old)
        self.assertEqual(old.wait(), 20)
        self.cell.wait_agree()
        for server in self.cell.servers:
            self.assertEqual(server.stop(), 0)
            server.address = self.cell.machine().address
        addresses = {s.id: s.address for s in self.cell.servers}
        self.cell.endpoints = ",".join(addresses.values())
        for server in self.cell.servers:
            done = cell.run([cell.COORDD, "set-addresses", "--dir", server.directory, "--members",
                             ",".join(f"{number}={at}" for number, at in addresses.items())])
            self.assertEqual(done.returncode, 0, done.stderr)
        self.cell.start()
        addresses[5] = self.cell.add().address  # a new list keeps them
        self.cell.wait_agree()
        self.assertEqual({i: m["address"] for i, m in self.cell.listed().items()}, addresses)


class Dev(unittest.TestCase):
    def test_it_starts_the_current_members(self):
        own = cell.Cell(1)
        self.addCleanup(own.close)
        old, new = own.servers[0], own.machine()
        self.addCleanup(new.kill)
        new.directory = os.path.join(own.top, "2")
        dev = [cell.COORDD, "dev", "--dir", own.top, "--port", str(old.port), "--members", "1"]
        with cell.Running(dev) as running:
            own.wait_ready()
            new.join(own.invite("replace", "1", "--force"))
            cell.until(lambda: "was removed" in running.said(), 30, "member 1 is removed")
        self.assertEqual(new.stop(), 0)
        shutil.rmtree(old.directory)
        own.endpoints = new.address
        with cell.Running(dev) as running:
            cell.until(lambda: "ready" in running.lines(), 30, "the cell is ready")
            self.assertEqual(running.line(), "endpoints: " + new.address)
            self.assertEqual(own.ok("get", "/ready", "-o", "raw"), "1")
        self.assertFalse(os.path.exists(old.directory))


if __name__ == "__main__":
    cell.main()
