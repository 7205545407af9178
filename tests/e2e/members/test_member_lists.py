#!/usr/bin/env python3
"""A mistake at `coordd init` is reported, can be corrected, and costs no member."""

import shutil
import unittest

from support import cell

LOCKED, MISMATCH = 14, 15


class MemberLists(unittest.TestCase):
    def setUp(self):
        self.cell = cell.Cell(members=3)
        self.addCleanup(self.cell.close)
        self.one, self.two, self.three = self.cell.servers
        self.unused = f"127.0.0.1:{cell.free_ports(1)}"
        # Harmless to the links of member 2, which does not dial member 3.
        self.typo = self.cell.members.replace(self.three.address, self.unused)

    def init(self, members_of_two, name_of_two="test"):
        self.one.init(cell.CELL_ID, self.cell.members)
        self.two.init(cell.CELL_ID, members_of_two, name_of_two)
        self.three.init(cell.CELL_ID, self.cell.members)

    def set_addresses(self, server, members):
        return cell.run([cell.COORDD, "set-addresses", "--dir", server.directory, "--members",
                         members]).returncode

    def expect_two_votes(self):
        """Member 2 is needed for the majority."""
        self.one.kill()
        cell.until(lambda: self.cell.ctl("put", "/a", "1").returncode == 0, 20, "2 and 3 commit")

    def test_each_mistake_is_named_and_a_new_init_corrects_it(self):
        right = self.cell.members
        for server in (self.one, self.three):
            server.init(cell.CELL_ID, right)
            server.start()
        for members, name, message in (
                (self.typo, "test", f"member 2 has 3={self.unused}"),
                (f"{right},4={self.unused}", "test", "member 2 has ids 1,2,3,4"),
                (right.replace(",3=", ",33="), "test", "member 2 has ids 1,2,33"),
                (right, "tset", "member 2 has 'tset'")):
            self.two.init(cell.CELL_ID, members, name)
            self.two.start()
            cell.until(lambda m=message: all(m in s.said() for s in self.cell.servers), 10, message)
            self.two.kill()
            shutil.rmtree(self.two.directory)
        self.two.init(cell.CELL_ID, right)
        self.cell.start()
        self.expect_two_votes()

    def test_an_impossible_host_is_refused(self):
        for host in ("127.0.127.0.0.1", "127.0.0.256", "127.0..1", "a..test", ".test"):
            done = cell.run([cell.COORDD, "init", "--dir", self.one.directory, "--id", "1",
                             "--cell", cell.CELL_ID, "--members", f"1={host}:7400"])
            self.assertEqual(done.returncode, 2)
            self.assertIn(f"'{host}' is not a valid", done.stderr)
        self.one.init(cell.CELL_ID, "1=127.1:7400,2=2.test.:7400,3=[::1]:7400")

    def test_equivalent_spellings_agree(self):
        self.init(self.cell.members.replace("1=127.0.0.1", "1=LocalHost"))
        self.cell.start()
        self.assertNotIn("differ", self.two.said())

    def test_a_founded_cell_does_not_compare(self):
        self.init(self.typo)
        self.two.start("--compare-members", "0")
        self.cell.start()
        self.cell.kill_all()
        self.cell.start()
        self.expect_two_votes()
        self.assertNotIn("differ", self.two.said())

    def test_set_addresses_corrects_a_founded_cell(self):
        for server in self.cell.servers:
            server.init(cell.CELL_ID, self.typo)
        self.cell.endpoints += "," + self.unused
        self.cell.start()
        self.cell.ok("put", "/before", "kept")
        self.assertEqual(self.set_addresses(self.one, self.cell.members), LOCKED)
        self.cell.kill_all()
        for server in self.cell.servers:
            self.assertEqual(self.set_addresses(server, self.cell.members), 0)
        for other_ids in (f"2={self.two.address}", self.typo.replace(",3=", ",4=")):
            self.assertEqual(self.set_addresses(self.two, other_ids), MISMATCH)
        self.cell.start()
        self.expect_two_votes()
        self.assertIn(f"bound={self.three.address}", self.three.said())
        self.assertEqual(self.cell.ok("get", "/before", "-o", "raw"), "kept")


if __name__ == "__main__":
    cell.main()
