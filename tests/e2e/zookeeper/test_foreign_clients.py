#!/usr/bin/python3
"""ZooKeeper's own clients and those of Go, Node.js and OpenStack run on a cell unchanged."""

import os
import sys
import unittest

from support import cell, jute, registries, relays

PROGRAMS = os.path.join(cell.E2E, "zookeeper/programs")
BUILD_S = 120
OUTPUT = """made /app/n-0000000000
read one, version 0, children 1
event 3
stale write refused: 1
transaction made version 2
"""
SHELL = """create /app one
create -e -s /app/n-
get -w /app
set -v 0 /app two
set -v 0 /app bad
set /app three
addauth digest alice:secret
create /app/private "" auth::cdrwa
getAcl /app/private
create -c /box
create -t 600000 /box/brief
ls -R /box
getAllChildrenNumber /app
deleteall /box
stat /box
quit
"""


@cell.full_only
class ForeignClients(unittest.TestCase):
    def setUp(self):
        self.cell = self.enterContext(cell.Cell(3, options=cell.STEADY))
        self.relays = self.enterContext(relays.serving(self.cell, 2))
        self.hosts = relays.hosts(self.relays)
        self.built = os.path.join(self.cell.top, "client")

    def succeed(self, *command, seconds=BUILD_S, **environment):
        done = cell.run(command, seconds, env={**os.environ, **environment})
        self.assertEqual(done.returncode, 0, done.stdout[-4000:] + done.stderr[-4000:])
        return done.stdout

    def check_what_is_left(self):
        self.assertEqual(self.cell.ok("get", relays.ROOT + "/app").strip(), "three")
        with jute.Client(self.relays[0].port) as stranger:
            cell.until(lambda: stranger.children("/app") == ["private"], 5, "the ephemeral node is gone")
            with self.assertRaises(jute.Refused) as refusal:
                stranger.get("/app/private")
            self.assertEqual(refusal.exception.args, (jute.NO_AUTH,))

    def check_program(self, *command, **environment):
        self.assertEqual(self.succeed(*command, self.hosts, seconds=cell.CALL_S, **environment), OUTPUT)
        self.check_what_is_left()

    def test_the_c_library(self):
        self.succeed("cc", "-Wall", "-Werror", "-o", self.built, f"{PROGRAMS}/client.c", "-lzookeeper_mt")
        self.check_program(self.built)

    def test_go_zookeeper(self):
        self.succeed("go", "build", "-o", self.built, f"{PROGRAMS}/client.go", GO111MODULE="off", GOFLAGS="",
                     GOPATH="/usr/share/gocode", GOCACHE=self.built + ".cache")
        self.check_program(self.built)

    def test_node_zookeeper_client(self):
        self.succeed("npm", "install", "--prefix", self.built, "--ignore-scripts", "--no-audit", "--no-fund",
                     "--no-update-notifier", "node-zookeeper-client@1.1.3")
        self.check_program("node", f"{PROGRAMS}/client.js", NODE_PATH=f"{self.built}/node_modules")

    def test_zkcli(self):
        self.check_shell("/usr/share/zookeeper/bin/zkCli.sh")

    def test_the_current_zkcli(self):
        path = registries.zookeeper_class_path()
        self.check_shell("java", "-XX:TieredStopAtLevel=1", "-cp", path, "org.apache.zookeeper.ZooKeeperMain")

    def check_shell(self, *command):
        done = cell.run([*command, "-server", self.hosts], BUILD_S, input=SHELL, cwd=self.cell.top)
        said = [line.partition(" zxid: ")[0] for line in (done.stdout + done.stderr).splitlines()]
        for line in ("Created /app/n-0000000000", "one", "version No is not valid : /app", ": cdrwa", "/box/brief", "2",
                     "WatchedEvent state:SyncConnected type:NodeDataChanged path:/app", "Node does not exist: /box"):
            self.assertIn(line, said)
        self.check_what_is_left()

    def test_tooz_passes_the_tests_that_it_passes_against_zookeeper(self):
        said = self.succeed(sys.executable, "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider", "--disable-warnings",
                            "--pyargs", "tooz.tests.test_coordination", "-k", "not bad_host", "--rootdir", self.cell.top,
                            TOOZ_TEST_URL=f"kazoo://{self.relays[0].address}?timeout=5")
        print(said.splitlines()[-1])
        self.assertIn("67 passed, 8 skipped", said)


if __name__ == "__main__":
    cell.main()
