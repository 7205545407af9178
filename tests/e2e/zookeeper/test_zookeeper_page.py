#!/usr/bin/python3
"""Plays docs/add-ons/zookeeper.md, and `coordd dev --zookeeper`."""

import os
import pathlib
import re
import shlex
import signal
import socket

from support import cell, manual, realm, relays
from support.jute import Client


class ZooKeeper(manual.Page):
    PAGE: str = "add-ons/zookeeper.md"

    def test_try_it(self):
        first = cell.free_ports(6)
        self.endpoints = f"127.0.0.1:{first}"
        self.names = {"coordd dev": f"coordd dev --dir D --port {first} --members {cell.sized(1, 5)}",
                      "2181": str(first + 5), "python3": "/usr/bin/python3"}
        self.follow("Try it")
        dev = self.running[""]
        pid, command = re.search(r"ZooKeeper relay at .*, pid (\d+), start it again: (.*)", dev.said()).groups()
        os.kill(int(pid), signal.SIGKILL)
        cell.until(lambda: f"ZooKeeper relay (pid {pid}) died" in dev.said(), 5, "the death is reported")
        self.enterContext(cell.Running(shlex.split(command)))
        cell.until(lambda: relays.word(first + 5, "isro") == "rw", 10, "the relay serves again")
        self.assertEqual(self.enterContext(Client(first + 5)).get("/colour")[0], b"blue")
        dev.process.terminate()
        self.assertEqual(dev.wait(), 0)

    def test_relays_and_the_move(self):
        own = self.scene(cell.Cell(1, options=cell.STEADY))
        port, secret = cell.free_ports(1), "super:my password"
        self.names["a:2181"] = self.names["old.example:2181"] = f"127.0.0.1:{port}"
        self.follow("Run relays")
        relay = self.enterContext(relays.Relay(own, "--super-digest", self.follow("Security").split()[0]))
        root = self.enterContext(Client(relay.port))
        root.auth("digest", secret)
        root.create("/new", b"data", [(0, "world", "anyone")])
        self.assertEqual(root.get("/new")[0], b"data")
        root.delete("/new")
        root.create("/kept", b"data")
        self.follow("Move from ZooKeeper")
        self.assertEqual(own.ok("get", "/moved/kept").strip(), "data")

    def test_sasl(self):
        relays.init(self.scene(cell.Cell(1, options=cell.STEADY)))
        port = cell.free_ports(1)
        self.names["a:2181"] = f"127.0.0.1:{port}"
        self.follow("SASL")
        kafka = realm.log_in(self.enterContext(Client(port)), "kafka", "kafka-secret")
        self.assertEqual(kafka.acl(kafka.create("/own", b"", [(31, "auth", "")])), [(31, "sasl", "kafka")])

    def test_every_option_is_on_the_page(self):
        page = pathlib.Path(cell.ROOT, "docs", self.PAGE).read_text()
        options = set(re.findall(r"(?m)^ +--([a-z-]+)", cell.run([relays.PROGRAM, "help"]).stdout)) - {"deadline"}
        self.assertGreater(len(options), 12)
        self.assertEqual([name for name in options if f"`{name.replace('-', '_')}`" not in page and f"`--{name}" not in page], [])

    def test_dev_serves_the_first_of_several_cells_with_tls_and_stops_its_relay(self):
        first = cell.free_ports(2)
        words = [cell.COORDD, "dev", "--dir", self.folder / "D", "--port", str(first), "--members", "1",
                 "--tls", "--cells", "shop,search", "--zookeeper"]
        self.assertEqual(cell.run([*words, str(first)]).returncode, 2)
        with socket.create_server(("127.0.0.1", first + 1)):
            self.assertEqual(cell.run([*words, str(first + 1)]).returncode, 10)
        dev = self.enterContext(cell.Running([*words, str(first + 1)], env={**os.environ, "COORD_CELL": "other"}))
        cell.until(lambda: "ready" in dev.lines(), 20, "the cell is ready")
        self.enterContext(Client(first + 1)).create("/here", b"shop")

        second = cell.free_ports(1)
        reach = {**os.environ, "COORD_ENDPOINTS": f"127.0.0.1:{first}", "COORD_TLS": str(self.folder / "D/certs/dev")}
        self.enterContext(cell.Running([relays.PROGRAM, "serve", "--init", "--cell", "search", "--anonymous", "1",
                                        "--listen", f"127.0.0.1:{second}"], env=reach))
        cell.until(lambda: relays.word(second, "isro") == "rw", 10, "the second cell is served")
        self.enterContext(Client(second)).create("/here", b"search")
        for name in "shop", "search":
            self.assertEqual(cell.run([cell.COORDCTL, "get", f"/ls/{name}/zk/here"], env=reach).stdout.strip(), name)
        pid = re.search(r"ZooKeeper relay at .*, pid (\d+)", dev.said())[1]
        dev.process.terminate()
        self.assertEqual((dev.wait(), cell.is_alive(pid)), (0, False))


if __name__ == "__main__":
    cell.main()
