#!/usr/bin/python3
"""PostgreSQL under `coordctl elect` acknowledges no commit after the next grant.

Each backend has a session of its own. One client commits throughout. Another is in a long statement, so its backend does
not notice the death of the postmaster; that statement ends once the successor has started."""

import concurrent.futures
import contextlib
import itertools
import os
import shlex
import signal
import time
import unittest

import psycopg2

from support import cell, narrow, postgres
from support.processes import children

LONG_STATEMENT = "DO $$ BEGIN WHILE pg_stat_file(%s, true) IS NULL LOOP END LOOP; INSERT INTO t VALUES (0); END $$"


def commit_all(connection, statements):
    """The times of the acknowledgements."""
    times = []
    with contextlib.suppress(psycopg2.DatabaseError):
        for statement in statements:
            connection.cursor().execute(statement)
            times.append(time.time())
            time.sleep(0.005)
    return times


def kill_postmaster(primary):
    """It runs under one wrapper."""
    guardian, = children(primary.process.pid)
    os.kill(children(children(guardian)[0])[0], signal.SIGKILL)


class Primary(unittest.TestCase):
    def connect(self):
        connection = psycopg2.connect(self.dsn)
        connection.autocommit = True
        self.addCleanup(connection.close)
        return connection

    def fail_over(self, name, disturb):
        primary = self.enterContext(self.cell.begin("elect", "--ttl", "5s", "/primary", "--value", "old", "--", *self.command))
        cell.until(lambda: "ready to accept" in primary.complained(), 30, "PostgreSQL has started")
        control = self.connect().cursor()
        control.execute("DROP TABLE IF EXISTS t; CREATE TABLE t (n int); SHOW data_directory")
        started = f"{control.fetchone()[0]}/{name}"

        def both_work():
            control.execute("SELECT FROM t, pg_stat_activity WHERE query LIKE 'DO %' LIMIT 1")
            return control.rowcount > 0
        busy, slow = self.connect(), self.connect()
        backends = [c.get_backend_pid() for c in (busy, slow)]
        inserts = itertools.takewhile(lambda _: not os.path.exists(started), itertools.repeat("INSERT INTO t VALUES (1)"))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            clients = [pool.submit(commit_all, busy, inserts),
                       pool.submit(commit_all, slow, [control.mogrify(LONG_STATEMENT, [started])])]
            try:
                cell.until(both_work, 20, "both clients work")
                successor = self.enterContext(self.cell.begin(
                    "elect", "--endpoints", self.cell.servers[0].listen, "/primary", "--value", "new", "--", "date", "+%s.%N"))
                self.cell.wait_in_line("/primary")
                self.assertFalse(any(client.done() for client in clients))
                disturb(primary)
                granted = float(successor.line())
                survivors = list(filter(cell.is_alive, backends))
            finally:
                os.mkdir(started)
        self.assertEqual(clients[1].result(), [])
        self.assertLess(clients[0].result()[-1], granted)
        self.assertEqual(survivors, [])

    def test_no_commit_is_acknowledged_after_the_next_grant(self):
        self.cell = self.enterContext(narrow.NarrowCell(1))  # only the successor bypasses its proxy
        self.command, self.dsn = postgres.prepare(self)
        for name, disturb in (("resign", lambda _: self.cell.ok("resign", "/primary")),
                              ("kill", lambda primary: primary.signal(signal.SIGKILL)),
                              ("stop", lambda primary: primary.signal(signal.SIGSTOP)),
                              ("cut", lambda _: self.cell.proxies.signal(signal.SIGSTOP))):
            with self.subTest(name):
                self.fail_over(name, disturb)

    def test_nor_if_the_postmaster_is_killed_under_a_wrapper(self):
        self.cell = self.enterContext(narrow.NarrowCell(1))
        command, self.dsn = postgres.prepare(self)
        self.command = ["sh", "-c", '"$@"; exit $?', "sh", *command]  # like runuser and su
        self.fail_over("wrapped", kill_postmaster)

    @unittest.skipUnless(os.geteuid() == 0, "su needs root")
    def test_nor_under_su(self):
        self.cell = self.enterContext(narrow.NarrowCell(1))
        command, self.dsn = postgres.prepare(self)
        self.command = ["su", "-c", "exec " + shlex.join(command)]
        self.fail_over("crash", kill_postmaster)
        self.fail_over("resign", lambda _: self.cell.ok("resign", "/primary"))


if __name__ == "__main__":
    cell.main()
