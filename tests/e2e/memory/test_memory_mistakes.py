#!/usr/bin/env python3
"""Wrong settings and directories for a memory cell get an error that names the cause."""

import os
import pathlib
import unittest

from support import cell
from support.memory_cell import MemoryCell


def contents(directory):
    return {path: path.read_bytes() for path in pathlib.Path(directory).iterdir()}


class Mistakes(unittest.TestCase):
    def refuses(self, server, arguments, status, words):
        server.start(*arguments)
        self.assertEqual(server.wait(), status, server.said())
        self.assertIn(words, server.said())
        server.process = None

    def test_wrong_settings_are_usage_errors(self):
        c = MemoryCell(1)
        self.addCleanup(c.close)
        seat, identity = ("--seat", "1"), ("--cell", c.cell_id)
        members = ("--members", c.members)
        for arguments, words in (
                (("--memory", *identity, *members), "--memory needs --seat"),
                (("--memory", *seat, *members), "--memory needs --cell"),
                (("--memory", *seat, *identity), "--memory needs --members"),
                (("--memory", "--id", "1", *identity, *members), "give --seat instead"),
                (("--memory", "--seat", "2", *identity, *members), "2 is not among --members"),
                (("--memory", *seat, *identity, "--members", "1=0.0.0.0:1"), "cannot connect"),
                (("--memory", *seat, *identity, "--members",
                  ",".join(f"{n}=h:{n}" for n in range(1, 9))), "at most 7 seats"),
                ((*c.arguments(1), "--wait", "5s"), "cannot be combined"),
                ((*c.arguments(1), "--founding", "never"), "could not begin"),
                ((*c.arguments(1), "--founding", "no"), "expected empty, backup or never"),
                (("--no-wait",), "need --members"),
                ((*seat, *members), "--members needs --cell")):
            self.refuses(c.server(1), arguments, 2, words)
        self.assertFalse(os.path.exists(c.server(1).directory))

    def test_a_directory_of_the_other_kind_is_refused_and_left_alone(self):
        with cell.Cell(1) as disk, MemoryCell(1) as memory:
            for server, arguments, words in (
                    (disk.server(1), memory.arguments(1), "belongs to a cell on disk"),
                    (memory.server(1), (), "belongs to a memory cell")):
                server.stop()
                before = contents(server.directory)
                self.refuses(server, arguments, 15, words)
                self.assertEqual(contents(server.directory), before)

            os.unlink(os.path.join(disk.server(1).directory, "log.db"))
            self.refuses(disk.server(1), memory.arguments(1), 15, "belongs to a cell on disk")
            self.assertTrue(os.path.exists(os.path.join(disk.server(1).directory, "state.db")))

    def test_seats_with_different_cell_ids_say_so(self):
        c = MemoryCell(2)
        self.addCleanup(c.close)
        c.server(1).start(*c.arguments(1))
        c.server(2).start(*(word.replace(c.cell_id, "f" * 32) for word in c.arguments(2)))
        cell.until(lambda: "has another --cell" in c.ctl("--deadline", "500ms", "status").stderr,
                   cell.READY_S, "the cause is named")

    def test_a_seat_that_is_taken_is_refused(self):
        with MemoryCell(3) as c:
            second = c.machine()
            self.addCleanup(second.kill)
            self.refuses(second, c.arguments(2), 10, c.server(2).address)
            self.refuses(second, (*c.arguments(2), "--listen", second.address), 25,
                         "the seat is taken")
            moved = [word.replace(c.server(2).address, second.address) for word in c.arguments(2)]
            second.start(*moved)
            cell.until(lambda: "seat 2 is taken: member 2" in second.said(), cell.READY_S,
                       "the leader refuses")
            self.assertEqual(c.wait_seated(), {1: 1, 2: 2, 3: 3})
            self.assertFalse(os.path.exists(second.directory))

            # It is also the way to replace a machine. If the old one returns, it gives up its data.
            old = c.server(2)
            old.pause()
            cell.until(lambda: c.wait_seated() == {1: 1, 2: 4, 3: 3}, cell.READY_S, "it has the seat")
            old.resume()
            cell.until(lambda: "seat 2 is taken: member 4" in old.said(), cell.READY_S,
                       "the old server is empty")
            self.assertFalse(os.path.exists(os.path.join(old.directory, "log.db")))
            self.assertEqual(old.stop(), 0)
            self.assertIn("seats of a memory cell are fixed", c.ctl("member", "add").stderr)

    def test_seats_that_disagree_on_the_members_found_nothing(self):
        c = MemoryCell(2)
        self.addCleanup(c.close)
        c.boot(c.server(1))
        c.members += f",3={c.machine().address}"
        c.boot(c.server(2))
        cell.until(lambda: "has other --members" in c.server(1).said(), cell.READY_S, "it says why")
        self.assertIn("has other --members", c.ctl("--deadline", "1s", "get", "/").stderr)

    def test_the_certificate_of_another_seat_takes_no_seat(self):
        with MemoryCell(3, tls=True) as c:
            leader = c.leading()
            absent = next(s for s in c.servers if s is not leader)
            c.power_off(absent)
            # With these names the server takes another seat's certificate for its own.
            other = next(s for s in c.servers if s not in (leader, absent))
            names = ",".join(f"{s.id}=coord-member-{other.id if s is absent else s.id}"
                             for s in c.servers)
            arguments = [word.replace(f"/member-{absent.id}", f"/member-{other.id}")
                         for word in c.arguments(absent.id)]
            self.refuses(absent, (*arguments, "--tls-members", names), 25,
                         f"seat {absent.id} needs the certificate of member:{absent.id}")
            self.assertEqual([m["id"] for m in c.listing()["members"]], [1, 2, 3])

    def test_the_end_of_the_ids_is_explained_and_a_new_epoch_starts_them_again(self):
        c = MemoryCell(3)
        c.server(3).id = 65534
        c.members = ",".join(f"{s.id}={s.address}" for s in c.servers)
        with c:
            one, two, last = c.servers
            c.ok("put", "/kept", "1")
            self.assertEqual(c.reboot(one)[1], 65535)
            c.power_off(two)
            c.boot(two)
            cell.until(lambda: "used all member ids up to 65535" in two.said(), cell.READY_S,
                       "the server says why it cannot join")
            last.stop()
            c.power_off(one)
            done = cell.run([cell.COORDD, "recover", "--force", "--no-wait", "--dir", last.directory])
            self.assertEqual(done.returncode, 0, done.stderr)
            c.start()
            self.assertEqual(c.wait_seated(), {1: 1, 2: 2, 65534: 65534})
            self.assertEqual(c.ok("get", "/kept").strip(), "1")


if __name__ == "__main__":
    cell.main()
