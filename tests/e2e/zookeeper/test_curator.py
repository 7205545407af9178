#!/usr/bin/env python3
"""Curator's mutex, leader latch and cache keep their sessions while leaders and relays are killed."""

import os
import subprocess
import unittest

from support import cell, registries, relays

PROGRAM = os.path.join(cell.E2E, "zookeeper/programs/Recipes.java")
JARS = ("curator-client", "curator-framework", "curator-recipes", "guava", "zookeeper", "slf4j-api", "slf4j-nop")


class Curator(unittest.TestCase):
    """The current Curator and ZooKeeper's current client, in the versions of pom.xml."""

    def class_path(self):
        return registries.zookeeper_class_path()

    def check(self):
        """Returns how often each client has reconnected, at least."""
        index = len(self.java.lines())
        self.java.process.stdin.write(b"\n")
        self.java.process.stdin.flush()
        return int(self.java.line(index, seconds=60))

    def test_the_recipes_survive_a_killed_leader_and_a_killed_relay(self):
        path = self.class_path()
        own = self.enterContext(cell.Cell(3))
        three = self.enterContext(relays.serving(own, 3))
        self.java = self.enterContext(cell.Running(
            ["java", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", path,
             PROGRAM, relays.hosts(three)], stdin=subprocess.PIPE))
        self.check()
        for kills in cell.sized([1], [1, 2]):
            own.leader().kill()
            self.assertGreaterEqual(self.check(), kills)
            own.start()
        for relay in three:  # each client loses its own at least once
            relay.kill()
            reconnections = self.check()
            relay.launch()
        self.assertGreaterEqual(reconnections, kills + 1)
        self.java.process.stdin.close()
        self.assertEqual(self.java.wait(60), 0, self.java.complained())


@cell.full_only
class CuratorOfDebian(Curator):
    def class_path(self):
        return ":".join(f"/usr/share/java/{jar}.jar" for jar in JARS)


if __name__ == "__main__":
    cell.main()
