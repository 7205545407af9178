#!/usr/bin/env python3
"""Causes each symptom of docs/operating.md and runs its commands; likewise docs/operate/members.md."""

import cell
import manual

HELD = ("--level-after", "never")


class Operating(manual.Page):
    PAGE = "operating.md"

    def lose_member_3(self, *options):
        own = self.scene(cell.Cell(3, options=options))
        own.server(3).kill()
        cell.until(lambda: [m["alive"] for m in own.listed().values()] == [True, True, False], 10,
                   "the leader misses member 3")

    def test_a_server_is_down(self):
        self.lose_member_3()
        self.follow("A server is down")
        self.follow("The cell is slow")
        self.follow("The states differ")

    def test_a_machine_is_lost(self):
        self.lose_member_3()
        self.follow("A machine or its disk is lost")

    def test_a_machine_is_lost_during_an_upgrade(self):
        self.lose_member_3(*HELD)
        self.follow("The feature level is too low")
        self.cell.invite("replace", "3")
        self.follow("A change of members does not finish")

    def test_a_majority_is_down(self):
        own = self.scene(cell.Cell(3))
        own.ok("put", "-p", "/app/config", "colour=blue")
        own.wait_agree()
        own.server(2).kill()
        own.server(3).kill()
        self.follow("There is no leader")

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


class Members(manual.Page):
    PAGE = "operate/members.md"

    def test_planned_changes(self):
        own = self.scene(cell.Cell(3, options=HELD))
        self.follow("Rolling upgrade")
        self.follow("Grow a cell")
        cell.until(lambda: all(m["ready"] for m in own.listed().values()), 10, "all are ready")
        self.follow("Shrink a cell")
        self.follow("Replace a running machine")
        own.server(2).stop()
        self.follow("Change an address")
        self.follow("Spares, zones and the preferred leader")


if __name__ == "__main__":
    cell.main()
