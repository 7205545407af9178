#!/usr/bin/env python3
"""Plays the commands of the pages on several cells and on memory cells."""

import contextlib
import os

import cell
import machines
import manual

IDS = {"shop": "6ba7b8109dad11d180b400c04fd430c8", "search": "7d444840a9dc11d1b2455ffdce74fad2"}


class Cells(manual.Page):
    PAGE = "operate/cells.md"

    def test_trying_it_out(self):
        port = cell.free_ports(5)
        self.endpoints = f"127.0.0.1:{port}"
        self.names = {"coordd dev": f"coordd dev --dir D --port {port} --members {cell.sized(1, 5)}"}
        self.follow("Trying it out")
        self.follow("Choosing a cell")
        self.running[""].process.terminate()
        self.assertEqual(self.running[""].wait(), 0)

    def test_five_machines(self):
        own = self.enterContext(contextlib.closing(machines.Machines(list(IDS), 5, ("--wal-mib", "1"))))
        self.endpoints = own.first.endpoints
        self.names = {f"{name}:7400": server.address for name, server in zip("abcde", own.first.servers)}
        self.names["f:7400"] = f"127.0.0.1:{cell.free_ports(1)}"
        for part in own:
            part.cell_id = IDS[part.name]
            self.names[f"a /srv/{part.name}"] = part.servers[0].directory
            self.names[f"f /srv/{part.name}"] = os.path.join(part.top, "6")
            for server in part.servers[1:]:
                server.init(part.cell_id, part.members, part.name)
        for index in range(1, 5):
            own.launch(index)
        self.follow("A cell for each team on the same five machines")
        for part in own:
            part.wait_ready()
        self.follow("Members and backups")
        for part in own:
            cell.until(lambda: part.listed()[6]["ready"], 20, "the new member has caught up")
        for server in own["search"].servers[1:]:
            self.assertEqual(cell.run([cell.COORDD, "cell", "remove", "--dir", server.directory]).returncode, 0)
        self.follow("Restoring one cell")
        cell.until(lambda: own["search"].ctl("member", "ls").returncode == 0, 20, "the restored cell runs")


class ThreeMachines(manual.Page):
    def name_machines(self, directory):
        port = cell.free_ports(3)
        for index, name in enumerate("abc"):
            self.names[f"{name}:7400"] = f"127.0.0.1:{port + index}"
            self.names[f"{name} {directory}"] = str(self.folder / name)
        self.endpoints = ",".join(self.names[f"{name}:7400"] for name in "abc")


class Memory(ThreeMachines):
    PAGE = "operate/memory.md"

    def test_machines_without_disks(self):
        self.name_machines("/run/coord")
        self.follow("Memory cells")


class Seats(ThreeMachines):
    PAGE = "operate/seats.md"

    def test_a_cell_that_runs_itself(self):
        self.name_machines("/var/lib/coord")
        self.follow("Form a cell")
        self.follow("Replace a disk")


if __name__ == "__main__":
    cell.main()
