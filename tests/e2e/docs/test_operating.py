#!/usr/bin/env python3
"""Causes each symptom of docs/operating.md and runs its commands; likewise placement.md, compatibility.md, init.md."""

from support import cell, hosts, manual

HELD = ("--level-after", "never")


def lose_member_3(own):
    own.server(3).kill()
    cell.until(lambda: [m["alive"] for m in own.listed().values()] == [True, True, False], 10,
               "the leader misses member 3")


class Failures(hosts.Hosts):
    PAGE = "operating.md"

    def test_servers_are_down(self):
        self.set_up()
        self.sh("coordctl put -p /app/config colour=blue")
        self.kill("c")
        self.follow("A server is down")
        self.follow("The cell is slow")
        self.follow("The states differ")
        self.wait_tolerates(1)
        self.kill("b")
        self.kill("c")
        self.follow("There is no leader")


class Operating(manual.Page):
    PAGE = "operating.md"

    def test_a_machine_is_lost_during_an_upgrade(self):
        lose_member_3(self.scene(cell.Cell(3, options=HELD)))
        self.follow("The feature level is too low")

    def test_symptoms_that_need_only_one_server(self):
        own = self.scene(cell.Cell(1, options=("--state-mib", "1")))
        self.follow("No server answers")
        self.follow("A server does not start")
        with own.begin("lock", "/app/lock") as holder:
            holder.line()
            self.follow("A lock is stuck")
        cell.until(lambda: own.ctl("create", "-ps", "/app/old/n", "x" * 100000).returncode == 1, 10,
                   "the state is full")
        self.follow("Writes fail with NO_SPACE")


class Placement(manual.Page):
    PAGE = "operate/placement.md"

    def test_zones(self):
        own = self.scene(cell.Cell(5))
        self.follow("Zones and regions")
        self.assertEqual([m["zone"] for m in own.listed().values()], ["east", "east", "west", "west", "north"])


class Upgrade(manual.Page):
    PAGE = "reference/compatibility.md"

    def test_the_level_is_held_and_raised(self):
        self.scene(cell.Cell(3, options=HELD))
        self.follow("Holding the level")


class Init(manual.Page):
    PAGE = "add-ons/init.md"

    def test_a_new_cell(self):
        own = self.cell = cell.Cell(3, cell_id="6ba7b8109dad11d180b400c04fd430c8", name="prod")
        self.addCleanup(own.close)
        self.names = {f"{name}:7400": server.address for name, server in zip("abc", own.servers)}
        self.names["/var/lib/coord"] = own.servers[0].directory
        self.follow("Found a cell")
        for server in own.servers[1:]:
            server.init(own.cell_id, own.members, own.name)
            server.start()
        own.wait_ready()

    def test_a_machine_is_lost(self):
        lose_member_3(self.scene(cell.Cell(3)))
        self.follow("Replace a lost machine")

    def test_planned_changes(self):
        own = self.scene(cell.Cell(3))
        self.follow("Grow a cell")
        cell.until(lambda: all(m["ready"] for m in own.listed().values()), 10, "all are ready")
        self.follow("Shrink a cell")
        self.follow("Replace a running machine")
        own.server(2).stop()
        self.follow("Change an address")
        self.follow("Spares that take over")


if __name__ == "__main__":
    cell.main()
