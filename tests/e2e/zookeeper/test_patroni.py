#!/usr/bin/python3
"""Debian's Patroni keeps its state in a cell, through its ZooKeeper driver."""

import contextlib
import glob
import json
import os
import shutil
import signal
import tempfile
import unittest

import psycopg2

from support import cell, jute, relays

TTL_S = 20
START_S = 60


class Database:
    """One Patroni with its PostgreSQL."""

    def __init__(self, name, top, hosts):
        self.name, self.data = name, os.path.join(top, name)
        self.port = cell.free_ports(2)
        address, rest = f"127.0.0.1:{self.port}", f"127.0.0.1:{self.port + 1}"
        settings = {
            "scope": "test", "name": name, "zookeeper": {"hosts": hosts}, "watchdog": {"mode": "off"},
            "restapi": {"listen": rest, "connect_address": rest},
            "bootstrap": {"dcs": {"ttl": TTL_S, "loop_wait": 2, "retry_timeout": 8},
                          "initdb": ["no-sync", {"auth": "trust"}]},
            "postgresql": {"listen": address, "connect_address": address, "data_dir": self.data,
                           "bin_dir": max(glob.glob("/usr/lib/postgresql/*/bin")), "pgpass": self.data + ".pgpass",
                           "authentication": {"superuser": {"username": "test"}, "replication": {"username": "copier"}},
                           "parameters": {"unix_socket_directories": top, "fsync": "off"}}}
        with open(self.data + ".yml", "w", encoding="utf-8") as file:
            json.dump(settings, file)
        # PostgreSQL refuses to run as root.
        user = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig=KILL"]
        self.patroni = cell.Running([*user * (os.geteuid() == 0), "patroni", file.name], cwd=top,
                                    env={**os.environ, "HOME": top})

    def ask(self, statement):
        """The first row; None if the server does not answer or refuses."""
        with contextlib.suppress(psycopg2.Error), contextlib.closing(
                psycopg2.connect(host="127.0.0.1", port=self.port, user="test", dbname="postgres")) as connection:
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute(statement)
            return cursor.fetchone()
        return None

    def kill(self):
        """As if its machine died."""
        self.patroni.signal(signal.SIGKILL)
        self.patroni.wait()
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            with open(f"{self.data}/postmaster.pid", encoding="utf-8") as file:
                pid = int(file.readline())
            os.kill(pid, signal.SIGQUIT)
            cell.until(lambda: not cell.is_alive(pid), 10, "PostgreSQL has ended")


@cell.full_only
class Patroni(unittest.TestCase):
    def start(self, name):
        database = Database(name, self.top, [relay.address for relay in self.relays])
        self.enterContext(database.patroni)
        self.addCleanup(database.kill)
        return database

    def until(self, database, statement, row):
        try:
            cell.until(lambda: database.ask(statement) == row, START_S, f"{statement} gives {row} at {database.name}")
        except AssertionError as error:
            raise AssertionError(f"{error}: {database.patroni.complained()[-3000:]}") from None

    def leader_key(self):
        with jute.Client(self.relays[-1].port) as client:
            name, stat = client.get("/service/test/leader")
            return name.decode(), stat.czxid

    def test_a_killed_cell_leader_demotes_nobody_and_a_killed_primary_is_replaced(self):
        own = self.enterContext(cell.Cell(3))
        self.relays = self.enterContext(relays.serving(own, 3))
        self.top = self.enterContext(tempfile.TemporaryDirectory(prefix="coord-patroni-"))
        if os.geteuid() == 0:
            shutil.chown(self.top, "nobody")
        first = self.start("first")
        self.until(first, "CREATE TABLE IF NOT EXISTS notes AS SELECT 1 AS n; SELECT n FROM notes", (1,))
        second = self.start("second")
        self.until(second, "SELECT pg_is_in_recovery(), n FROM notes", (True, 1))
        key, started = self.leader_key(), first.ask("SELECT pg_postmaster_start_time()")
        self.assertEqual(key[0], "first")

        def keep_their_roles():
            return (first.ask("SELECT pg_is_in_recovery(), pg_postmaster_start_time()") == (False, *started)
                    and second.ask("SELECT pg_is_in_recovery()") == (True,))
        own.leader().kill()
        cell.stays(keep_their_roles, 5, "both keep their roles")
        own.start()
        for victim in (own.leader(), *self.relays[:2]):
            victim.kill()
        cell.stays(keep_their_roles, TTL_S + 5, "both keep their roles for longer than a session lasts")
        self.assertEqual(self.leader_key(), key)
        self.assertNotIn("demot", first.patroni.complained().lower())

        first.kill()
        self.until(second, "INSERT INTO notes VALUES (2); SELECT sum(n) FROM notes", (3,))
        self.assertEqual(self.leader_key()[0], "second")
        self.assertGreater(self.leader_key()[1], key[1])


if __name__ == "__main__":
    cell.main()
