#!/usr/bin/env python3
"""Coord's own clients in a ZooKeeper tree."""

import json
import pathlib
import re
import time
import unittest

from support import cell, jute, relays
from support.metrics import scrape

METRICS = cell.free_ports(1)
own = cell.Cell(1, options=(*cell.STEADY, "--audit", "all", "--metrics-listen", f"127.0.0.1:{METRICS}"))
relay = relays.Relay(own, "--init")


def setUpModule():
    unittest.enterModuleContext(own)
    unittest.enterModuleContext(relay)


class Native(unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(jute.Client(relay.port))

    def test_stat_shows_the_version_and_the_acl_without_its_hash(self):
        self.client.auth("digest", "ann:secret")
        self.client.create("/private", b"a", [(jute.ALL, "auth", ""), (1, "ip", "10.0.0.0/8")])
        self.client.set("/private", b"b")
        own.ok("put", "/zk/private", "c")
        self.assertEqual(self.client.get("/private")[0], b"c")
        shown = own.json("stat", "/zk/private")["zookeeper"]
        self.assertEqual(shown["version"], 2)
        self.assertEqual(shown["acl"], [{"scheme": "digest", "id": "ann:x", "perms": "cdrwa"},
                                        {"scheme": "ip", "id": "10.0.0.0/8", "perms": "r"}])
        self.assertRegex(own.ok("stat", "--quorum", "/zk/private"),
                         r"zookeeper version +2 .*\nzookeeper acl +digest:ann:x:cdrwa\n")
        self.assertNotIn("zookeeper", own.json("stat", "--stale", "/zk/private"))
        self.assertNotIn("zookeeper", own.json("stat", "/"))

    def test_a_watch_with_a_command_goes_on_after_a_long_name(self):
        for option in "-r", "--children":
            self.client.create(top := "/providers" + option)
            with own.begin("watch", option, "--value", "/zk" + top, "--exec", 'echo "$COORD_EVENT_PATH"') as watch:
                watch.line()
                self.client.create(f"{top}/{'n' * 300}")
                self.client.create(f"{top}/next")
                cell.until(lambda: "/next" in watch.said() or watch.process.poll() is not None, 20, "the next node")
                self.assertIn("/next", watch.said(), watch.complained())

    def test_a_lock_is_refused(self):
        self.client.create("/lock")
        done = own.ctl("lock", "/zk/lock", "--", "true")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("ZooKeeper", done.stderr)

    def test_a_transaction_counts_versions_as_a_multi_does(self):
        own.ok("txn", "-f", "-", input="create /zk/once a\ncreate /zk/thrice a\nput /zk/thrice b\nput /zk/thrice c\n")
        self.assertEqual([self.client.get(path)[1].version for path in ("/once", "/thrice")], [0, 2])

    def test_a_name_that_zookeepers_clients_cannot_use_is_refused(self):
        self.client.create("/names")
        for command in (("put", "/zk/names/\U0001f600", "1"), ("create", "-s", "/zk/names/\ue000"),
                        ("put", "--parents", "/zk/names/\ufffd/a", "1")):
            done = own.ctl(*command)
            self.assertEqual(done.returncode, 2, command)
            self.assertIn("ZooKeeper forbids", done.stderr)
        own.ok("put", "/zk/names/\u00e9", "1")
        self.assertEqual(self.client.children("/names"), ["\u00e9"])
        relays.init(own, "/\U0001f600")  # the root is no part of a client's paths
        own.ok("put", "/\U0001f600/a", "1")

    def test_no_node_loses_its_acl_unnoticed(self):
        self.client.auth("digest", "ann:secret")
        self.client.create("/hers", b"secret", [(jute.ALL, "auth", "")])
        relays.init(own, "/above/tree")
        for source, named in (("/zk/hers", "/zk/hers"), ("/above", "/above/tree")):
            done = own.ctl("mv", source, "/zk/moved")
            self.assertEqual(done.returncode, 1)
            self.assertIn(f"{named}: a node of a ZooKeeper tree would lose its ACL", done.stderr)
        done = own.ctl("cp", "/zk/hers", "/zk/open")
        self.assertEqual(done.returncode, 1)
        self.assertIn("/zk/hers: world:anyone would gain the right to read", done.stderr)
        done = own.ctl("cp", "/zk/hers", "/copied")
        self.assertEqual(done.returncode, 0)
        self.assertIn("warning: /zk/hers: ZooKeeper's ACLs and versions are not copied", done.stderr)
        own.ok("mv", "/copied", "/zk/moved")

    def test_an_export_with_a_node_above_the_native_limit_warns_and_can_be_compared(self):
        self.client.create("/big", b"x" * 262145)
        self.client.create("/big/small", b"1")
        done = own.ctl("export", "/zk/big")
        self.assertEqual(done.returncode, 0)
        self.assertIn("warning: /zk/big has 262145 bytes", done.stderr)
        own.ok("diff", "/zk/big", "-", input=done.stdout)
        self.client.delete("/big/small")
        self.assertEqual(own.json("import", input=done.stdout)["created"], 1)
        for options in ((), ("--dry-run",)):
            refused = own.ctl("import", *options, "-", "/elsewhere", input=done.stdout)
            self.assertEqual(refused.returncode, 2)
            self.assertIn("/elsewhere: the content has 262145 bytes; the limit is 262144", refused.stderr)
        self.assertEqual(own.ctl("stat", "/elsewhere").returncode, 1)

    def test_a_refused_lock_creates_no_node(self):
        before, path = self.client.get("/"), "/zk/missing/a"
        for words, typed in ((("lock", path, "--", "true"), None), (("lock", "--try", path, "--", "true"), None),
                             (("lock", "--keep", "1m", path), None), (("lock", "--limit", "2", path, "--", "true"), None),
                             (("lock", path, "/zk/missing/b", "--", "true"), None),
                             (("elect", path, "--value", "me", "--", "true"), None),
                             ((), f"lock {path}\n"), ((), f"elect {path} --value me\n")):
            done = own.ctl(*words, input=typed)
            self.assertIn("a node of a ZooKeeper tree cannot be locked", done.stderr, (words, typed))
            self.assertEqual((done.returncode, self.client.get("/")), (1, before), (words, typed))

    def test_rm_deletes_many_nodes_of_a_tree_in_few_writes_and_nothing_else(self):
        paths = ["/large", "/larger", *(f"/large/{i}" for i in range(1100)),
                 *(f"/large/{i}/{rest}" for i in range(50) for rest in ("a", "a/b"))]
        self.client.call(jute.MULTI, b"".join(
            jute.number(jute.CREATE) + b"\0" + jute.number(-1) + jute.sized(path) + jute.sized(b"")
            + jute.acl_of(jute.OPEN) + jute.number(0) for path in paths) + jute.number(-1) + b"\1" + jute.number(-1))
        before = self.client.get("/large")[1].czxid
        own.ok("rm", "-r", "/zk/large")
        self.assertEqual([name for name in self.client.children("/") if name.startswith("large")], ["larger"])
        self.assertEqual(self.client.get("/")[1].pzxid - before, 10 + 1)  # 128 in a transaction, and the top

    def test_rm_of_a_trees_parent_deletes_nothing_beside_a_locked_node(self):
        relays.init(own, "/both/a")
        own.ok("put", "/both/a/node", "1")
        own.ok("put", "/both/0", "1")
        with own.begin("lock", "--ttl", "60s", "/both/0") as holder:
            holder.line()
            done = own.ctl("rm", "-r", "/both")
            self.assertEqual(done.returncode, 1)
            self.assertIn("/both/0", done.stderr)
            self.assertEqual(own.ok("ls", "/both").split(), ["0", "a"])
            holder.process.terminate()
            holder.wait()
        own.ok("rm", "-r", "/both")

    def test_top_shows_the_sessions_and_paths_of_zookeepers_clients(self):
        self.client.create("/hot")

        def is_shown():
            with own.begin("top", "-n", "1", "--interval", "200ms", "--json") as top:
                while top.process.poll() is None:
                    self.client.set("/hot", b"")
                    time.sleep(0.005)  # a rate, not a wait
                frame = json.loads(top.line())
            return ("/zk/hot" in [entry["path"] for entry in frame["busiest_paths"]]
                    and self.client.session in [entry["session"] for entry in frame["busiest_sessions"]]) and frame
        slowest = cell.until(is_shown, 20, "top shows the writer")["slowest_writes"]
        for write in (write for write in slowest if write["op"] == "zookeeper_write"):
            self.assertTrue(write["session"] and write["path"].startswith("/zk"), write)

    def test_the_leaders_metrics_count_their_watches(self):
        own.servers[0].metrics = METRICS
        self.client.get("/", watch=True)
        cell.until(lambda: scrape(own.servers[0])["coord_watches"] == 1, 10, "the watch counts")
        self.client.close()
        cell.until(lambda: scrape(own.servers[0])["coord_watches"] == 0, 10, "it has gone with its connection")

    def test_the_audit_log_names_a_write_by_its_final_path_without_its_data(self):
        log = pathlib.Path(own.servers[0].directory, "audit.log")
        path = self.client.create("/audited-", b"confidential", flags=jute.SEQUENTIAL)
        entry = rf"write who=\S+ op=zookeeper_create tree=/zk path={path} session={self.client.session} revision=\d+"
        cell.until(lambda: log.is_file() and re.search(entry, log.read_text()), 30, "the write is logged")
        self.assertNotIn("confidential", log.read_text())


if __name__ == "__main__":
    cell.main()
