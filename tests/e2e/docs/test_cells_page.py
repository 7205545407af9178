#!/usr/bin/env python3
"""Plays the commands of the pages on several cells and on memory cells."""

from support import cell, hosts, manual


class Cells(manual.Page):
    PAGE = "add-ons/cells.md"

    def test_trying_it_out(self):
        port = cell.free_ports(5)
        self.endpoints = f"127.0.0.1:{port}"
        self.names = {"coordd dev": f"coordd dev --dir D --port {port} --members {cell.sized(1, 5)}"}
        self.follow("Trying it out")
        self.follow("Choosing a cell")
        self.running[""].process.terminate()
        self.assertEqual(self.running[""].wait(), 0)


class Teams(hosts.Hosts):
    PAGE = "add-ons/cells.md"

    def test_a_cell_is_added_and_restored(self):
        self.set_up()
        for host in "abc":
            self.sh("mkdir /var/lib/coord/cells; echo cells_dir = /var/lib/coord/cells >>/etc/coord/coordd.conf; "
                    "systemctl stop coordd; systemctl start coordd", on=host)
            self.wait_tolerates(1)
        self.on_each("abc", self.documented("A cell for each team on the same five machines", "console"))
        self.follow("Found it")
        self.sh("coordctl --cell search backup search.backup")
        self.on_each("bc", "coordd cell remove --dir /var/lib/coord/cells/search")
        self.follow("Restoring one cell")
        self.on_each("bc", "coordd cell start --dir /var/lib/coord/cells/search")
        self.sh("coordctl member ls --cell search", *["... voter ..."] * 3)


class ThreeMachines(manual.Page):
    def name_machines(self, directory):
        port = cell.free_ports(3)
        for index, name in enumerate("abc"):
            self.names[f"{name}:7400"] = f"127.0.0.1:{port + index}"
            self.names[f"{name} {directory}"] = str(self.folder / name)
        self.endpoints = ",".join(self.names[f"{name}:7400"] for name in "abc")


class Memory(ThreeMachines):
    PAGE = "add-ons/memory.md"

    def test_machines_without_disks(self):
        self.name_machines("/run/coord")
        self.follow("Memory cells")


if __name__ == "__main__":
    cell.main()
