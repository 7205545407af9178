#!/usr/bin/python3
"""Every way to follow a node or a folder, through every event that could leave its copy wrong in silence.

Each test is one event, and all ways go through it side by side. Afterwards, what the user last got equals the cell's
state, or the user has been told. No report shows a state that the cell never had."""

import contextlib
import itertools
import signal
import threading
import unittest

from support import cell, followers, secure
from support.followers import FOLDER, NODE

NUMBERS = itertools.count()


class Followers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(secure.Secured())
        cls.cell.ok("acl", "set", "/", "known=write")
        cls.cell.ok("mkdir", "-p", FOLDER)
        cls.cell.ok("put", NODE, "first")
        cls.states = {"node": ["first"], "folder": [""]}
        cls.fleet = cls.enterClassContext(followers.Fleet(cls.cell, str(cls.cell.certs.user("alice"))))
        cls.fleet.add_libraries()
        cls.fleet.add_coordctl()
        cls.fleet.add_gateway_clients()

    def setUp(self):
        self.change()
        self.all_recover()
        self.first_state = {subject: len(states) - 1 for subject, states in self.states.items()}
        self.first_report = {follower: len(follower.reports()) - 1 for follower in self.fleet.followers}

    def tearDown(self):
        """Once a further change has arrived, so have all reports before it."""
        self.change()
        self.all_recover()
        for follower, first in self.first_report.items():
            states = self.states[follower.subject][self.first_state[follower.subject] :]
            with self.subTest(follower.name):
                self.assertLessEqual(set(follower.reports()[first:]), set(states))

    # ---- Changes ----

    def expect(self, **states):
        for subject, state in states.items():
            self.states[subject].append(state)

    def txn(self, *lines):
        self.cell.ok("txn", "-f", "-", input="".join(line + "\n" for line in lines))

    def change(self, *before):
        """One transaction gives the node and both children a new value."""
        value = f"v{next(NUMBERS)}"
        self.txn(*before, *(f"put {path} {value}" for path in (NODE, FOLDER + "/a", FOLDER + "/b")))
        self.expect(node=value, folder=f"a={value} b={value}")
        return value

    @contextlib.contextmanager
    def suspended(self):
        running = [client for client in self.fleet.clients if client.process.poll() is None]
        try:
            for client in running:
                client.signal(signal.SIGSTOP)
            yield {client.process.pid for client in running}
        finally:
            for client in running:
                client.signal(signal.SIGCONT)

    # ---- What must hold ----

    def is_equal(self, follower):
        return follower.reports()[-1:] == self.states[follower.subject][-1:]

    def await_all(self, holds):
        wrong = list(self.fleet.followers)

        def look():
            wrong[:] = [follower for follower in wrong if not holds(follower)]
            return not wrong

        with contextlib.suppress(AssertionError):
            cell.until(look, 20, "all", pause_s=0.1)
        last = {subject: states[-1] for subject, states in self.states.items()}
        self.assertEqual({f.name: f.reports()[-3:] for f in wrong if not holds(f)}, {}, f"the cell has {last}")

    def all_are_equal(self):
        self.await_all(self.is_equal)

    def all_are_equal_or_told(self):
        self.await_all(lambda follower: self.is_equal(follower) or follower.is_told())

    def has_recovered(self, follower):
        follower.rearm()
        return self.is_equal(follower) and not follower.is_told()

    def all_recover(self):
        self.await_all(self.has_recovered)

    # ---- The events ----

    def test_overtaken_writes(self):
        for _ in range(10):
            self.change(f"put {NODE} overtaken", f'put {NODE} ""', f"put {FOLDER}/a overtaken")
        self.all_are_equal()

    def test_a_lock(self):
        for path in NODE, FOLDER, FOLDER + "/a":
            with self.cell.begin("lock", path) as holder:
                holder.line()
                self.change()
                self.all_are_equal()
                holder.signal(signal.SIGTERM)
                holder.wait()
        self.all_are_equal()

    def test_a_deletion_and_a_new_node(self):
        deletions = [f"delete {path}" for path in (NODE, FOLDER + "/a", FOLDER + "/b", FOLDER)]
        self.txn(*deletions)
        self.expect(node="missing", folder="")
        self.all_are_equal_or_told()
        self.change(f'put {FOLDER} ""')
        self.all_are_equal()
        self.change(*deletions, f'put {FOLDER} ""')
        self.all_are_equal()

    def test_a_transaction(self):
        for _ in range(5):
            value = self.change()
            self.txn(f"delete {FOLDER}/a", f"create {FOLDER}/c {value}")
            self.expect(folder=f"b={value} c={value}")
            self.all_are_equal()
            self.change(f"delete {FOLDER}/c")
        self.all_are_equal()

    def test_a_changed_access_list(self):
        for hidden in "/app", FOLDER + "/a":
            self.cell.ok("acl", "set", hidden, "bob=read")
            if hidden != "/app":
                self.expect(folder=self.states["folder"][-1].split()[1])
            value = self.change()
            if hidden != "/app":
                self.expect(folder=f"b={value}")
            self.all_are_equal_or_told()
            self.cell.ok("acl", "rm", hidden)
            self.expect(folder=f"a={value} b={value}")
            self.all_recover()

    def test_a_resync(self):
        """The followers come back to a leader whose history no longer has the change."""
        deep = "/history/" + "/".join(["x" * 250] * 3)
        self.cell.ok("mkdir", "-p", deep)
        with self.suspended():
            self.cell.kill_all()
            self.cell.start()
            self.change()
            for _ in range(40):  # more than 4 MiB of events
                self.txn(*(f"put {deep}/{number:0200} 1" for number in range(120)))
        self.all_are_equal_or_told()
        self.all_recover()

    def test_an_expiry(self):
        def with_sessions():
            return {session["pid"] for session in self.cell.json("session", "ls")["sessions"]}

        with self.suspended() as pids:
            self.assertLessEqual(pids, with_sessions())
            cell.until(lambda: not pids & with_sessions(), 30, "all have expired", pause_s=0.5)
            self.change()
        self.all_are_equal_or_told()
        self.all_recover()

    def test_a_restore(self):
        """The values go back, and a child disappears without a deletion."""
        server, backup = self.cell.servers[0], self.cell.top + "/backup"
        saved = {subject: states[-1] for subject, states in self.states.items()}
        self.cell.ok("backup", backup)
        value = self.change()
        self.cell.ok("put", FOLDER + "/c", value)
        self.expect(folder=f"a={value} b={value} c={value}")
        self.all_are_equal()
        server.kill()
        server.id, server.directory = server.id + 1, backup + "-restored"
        options = "--dir", server.directory, "--address", server.address, "--first", "--no-wait", "--trust-clock"
        cell.run([cell.COORDD, "restore", *options, backup], check=True)
        self.cell.certs.ok("member", str(server.id))
        self.cell.certs.install(server.id, server.directory)
        self.cell.tls = server.directory + "/tls"
        self.cell.start()
        self.expect(**saved)
        self.all_are_equal_or_told()
        # --render keeps the child's file until the node is really deleted.
        self.await_all(lambda follower: follower.name == "the folder of --render" or self.has_recovered(follower))
        self.txn(f"create {FOLDER}/c {value}", f"delete {FOLDER}/c")
        self.all_recover()

    def test_a_throttled_client(self):
        """The programs and the gateway write above their quota. A resync makes every follower read."""

        def flood_gateway():
            while self.fleet.flood_file.exists():
                self.fleet.gateway.ask("PUT", "/v1/nodes/flood", b"")

        with contextlib.ExitStack() as stack:
            self.fleet.flood_file.touch()
            (flooder := threading.Thread(target=flood_gateway)).start()
            stack.callback(flooder.join)
            stack.callback(self.fleet.flood_file.unlink)
            self.cell.ok("quota", "set", "--who", "alice", "rate=2")
            stack.callback(self.cell.ok, "quota", "rm", "--who", "alice")
            self.cell.ok("acl", "set", "/app", "known=read")
            self.change()
            self.all_are_equal_or_told()
        self.all_recover()


if __name__ == "__main__":
    cell.main()
