#!/usr/bin/env python3
"""Kafka and Hadoop's elector keep their roles while the cell's leader and each relay are killed, and then fail over."""

import json
import pathlib
import subprocess
import unittest

from support import cell, registries, relays

HERE = pathlib.Path(cell.E2E, "zookeeper")


@cell.full_only
class OnRelays(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(3))
        self.relays = self.enterContext(relays.serving(self.cell, 2))

    def java(self, project, *arguments):
        jars = registries.class_path(project, HERE / project / "pom.xml")
        command = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m", "-cp", jars, *map(str, arguments)]
        return self.enterContext(cell.Running(command, stdin=subprocess.PIPE))

    def faults(self):
        """Yields after each kill. Each client loses its own relay at least once."""
        self.cell.leader().kill()
        yield
        for relay in self.relays:
            relay.kill()
            yield
            relay.launch()
            relay.wait_serving()

    def read(self, path):
        done = cell.run([cell.COORDCTL, "get", relays.ROOT + path], env=self.cell.environment())
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.strip()

    def broker(self, number, address):
        settings = pathlib.Path(self.cell.top, f"broker-{number}.properties")
        settings.write_text(
            f"broker.id={number}\nlisteners=PLAINTEXT://{address}\nlog.dirs={self.cell.top}/broker-{number}\n"
            f"zookeeper.connect={relays.hosts(self.relays)}\nauto.create.topics.enable=false\n"
        )
        return self.java("kafka", "kafka.Kafka", settings)

    def test_kafka_keeps_its_controller_and_its_records(self):
        addresses = [f"127.0.0.1:{cell.free_ports(1)}" for _ in range(2)]
        brokers = [self.broker(number, address) for number, address in enumerate(addresses)]
        for broker in brokers:
            cell.until(lambda: "] started" in broker.complained() or broker.process.poll(), 180, "the broker starts")
            self.assertIsNone(broker.process.poll(), broker.complained())
        client, topics = self.java("kafka", HERE / "kafka/Topics.java", ",".join(addresses)), []

        def use_a_new_topic(replicas):
            topics.append(f"topic-{len(topics)}")
            client.process.stdin.write(f"{topics[-1]} {replicas}\n".encode())
            client.process.stdin.flush()
            self.assertCountEqual(client.line(len(topics) - 1, seconds=120).split(), topics)

        use_a_new_topic(2)
        controller = json.loads(self.read("/controller"))
        for _ in self.faults():
            use_a_new_topic(2)
            self.assertEqual(json.loads(self.read("/controller")), controller)
        brokers[controller["brokerid"]].process.kill()
        use_a_new_topic(1)
        self.assertEqual(json.loads(self.read("/controller"))["brokerid"], 1 - controller["brokerid"])

    def candidate(self, name, role):
        running = self.java("hadoop", HERE / "hadoop/Candidate.java", relays.hosts(self.relays), name)
        self.assertEqual(running.line(seconds=120), role)
        return running

    def test_hadoops_standby_takes_over_only_when_the_active_one_dies(self):
        first, second = self.candidate("first", "active"), self.candidate("second", "standby")

        def settled():
            roles = first.lines()[-1], second.lines()[-1]
            return all("neutral" in each.lines() for each in (first, second)) and roles == ("active", "standby")

        for _ in self.faults():
            self.assertEqual(self.read("/hadoop-ha/test/ActiveStandbyElectorLock"), "first")
            cell.until(settled, 60, "both have reconnected")
        self.assertEqual((set(first.lines()), set(second.lines())), ({"active", "neutral"}, {"standby", "neutral"}))
        first.process.kill()
        cell.until(lambda: second.lines()[-2:] == ["fenced first", "active"], 90, "the standby fences and takes over")


if __name__ == "__main__":
    cell.main()
