#!/usr/bin/env python3
"""Five real servers of a Byzantine cell, beside a member that lies (tests/system/liar/README.md)."""

import json
import pathlib
import re
import signal
import unittest
from typing import Any

from support import byzantine, cell
from support.metrics import scrape

# These leave two signed statements that contradict each other, or a signed invalid block.
PROVABLE = {"equivocate", "two-blocks", "two-new-views", "invalid-block", "stale-high"}
# These sign two blocks only at some moments.
MAY_BE_PROVEN = PROVABLE | {"twins", "false-time"}


class Watched(byzantine.Byzantine):
    def launch(self, server, *options):
        server.metrics = cell.free_ports(1)
        super().launch(server, *options, "--metrics-listen", f"127.0.0.1:{server.metrics}")

    def ctl(self, *arguments, **options):
        patience = () if "--deadline" in arguments else ("--deadline", "60s")
        return super().ctl(*patience, *arguments, **options)

    def begin(self, *arguments, **options):
        return super().begin("--deadline", "60s", *arguments, **options)

    def honest(self):
        return [server for server in self.servers if server.id not in self.liars]

    def accused(self):
        """For each honest member, those against whom it has proof."""
        pages = [scrape(server) for server in self.honest()]
        return [{number for number in range(1, 6) if page[f'coord_byzantine_peer_lied{{peer="{number}"}}']}
                for page in pages]

    def view(self):
        return min(scrape(server)["coord_byzantine_view"] for server in self.honest())


class Checks(unittest.TestCase):
    cell: Any  # each subclass starts its own kind

    def hold(self, *arguments):
        holder = self.enterContext(self.cell.begin(*arguments))
        return holder, holder.line(seconds=60)

    def queue(self, path):
        waiter = self.enterContext(self.cell.begin("lock", path))
        self.cell.wait_in_line(path)
        return waiter

    def check_passed_on(self, old, waiter):
        new = waiter.line(seconds=60)
        self.assertEqual(self.cell.ctl("check", old).returncode, 1)
        self.cell.ok("check", new)
        waiter.signal(signal.SIGTERM)
        self.assertEqual(waiter.wait(), 0, waiter.complained())

    def check_dead_holder(self):
        holder, sequencer = self.hold("lock", "--ttl", "4s", "/dead")
        holder.process.kill()
        self.check_passed_on(sequencer, self.enterContext(self.cell.begin("lock", "/dead")))

    def check_revoked_holder(self):
        holder, sequencer = self.hold("lock", "--ttl", "60s", "/revoked")
        waiter = self.queue("/revoked")
        self.cell.ok("check", sequencer)
        self.assertEqual(waiter.said(), "")
        self.cell.ok("unlock", "--force", "/revoked")
        self.assertEqual(holder.wait(), 76)
        self.check_passed_on(sequencer, waiter)

    def check_accusations(self, number, lies):
        def proven():
            return all(number in accused for accused in self.cell.accused())
        if lies & PROVABLE:
            cell.until(proven, 20, f"every honest member has proof against member {number}")
        allowed = {number} if lies & MAY_BE_PROVEN else set()
        self.assertEqual(set().union(*self.cell.accused()) - allowed, set())
        self.assertEqual(self.cell.ctl("get", "/forged").returncode, 1)


class Features(Checks):
    """The first leader tells many lies at once."""

    LIES = {"equivocate", "slander", "over-at-once", "false-report", "false-status"}

    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(Watched({byzantine.FIRST_LEADER: " ".join(cls.LIES)}))

    def test_contenders_are_never_two_inside_and_each_event_comes_once(self):
        self.cell.contend(cell.sized(8, 50), 1)
        self.assertEqual(self.cell.told(byzantine.FIRST_LEADER), self.LIES)
        self.check_accusations(byzantine.FIRST_LEADER, self.LIES)

    def test_a_dead_holder_gives_way(self):
        self.check_dead_holder()

    def test_a_revoked_holder_gives_way(self):
        self.check_revoked_holder()

    def test_an_election_passes_to_the_next_candidate(self):
        first, _ = self.hold("elect", "--ttl", "60s", "/elected", "--value", "one")
        second = self.enterContext(self.cell.begin("elect", "--ttl", "60s", "/elected", "--value", "two"))
        self.cell.wait_in_line("/elected")
        self.assertEqual(self.cell.ok("leader", "/elected", "-o", "raw").strip(), "one")
        first.signal(signal.SIGTERM)
        second.line(seconds=60)
        self.assertEqual(self.cell.ok("leader", "/elected", "-o", "raw").strip(), "two")

    def test_a_transaction_is_all_or_nothing_and_a_watch_replays_it(self):
        self.cell.ok("txn", "-f", "-", input="put /txn/a 1 --parents\nput /txn/b 2\n")
        failed = self.cell.ctl("txn", "-f", "-", input="put /txn/a 3\ncreate /txn/b\n")
        self.assertEqual((failed.returncode, self.cell.ok("get", "/txn/a").strip()), (1, "1"))
        revision = self.cell.json("stat", "/txn/a")["modified_revision"]
        self.cell.ok("txn", "-f", "-", input="delete /txn/a\nput /txn/b 4\n")
        with self.cell.begin("watch", "-r", "--from", str(revision), "/txn", "-o", "json") as watcher:
            events = [json.loads(watcher.line(i, 60)) for i in range(2)]
        self.assertEqual([(e["event"], e["path"]) for e in events],
                         [("deleted", "/txn/a"), ("content", "/txn/b")])

    def test_a_kept_lock_outlives_its_client_and_ends_on_time(self):
        long = self.cell.ok("lock", "--keep", "1h", "/kept/long").strip()
        short = self.cell.ok("lock", "--keep", "1s", "/kept/short").strip()
        self.cell.ok("lock", "/kept/short", "--", "true")
        self.assertEqual(self.cell.ctl("check", short).returncode, 1)
        self.assertEqual(self.cell.ctl("lock", "--try", "/kept/long", "--", "true").returncode, 75)
        self.cell.ok("unlock", long)
        self.assertIsNone(self.cell.lock("/kept/long"))

    def test_access_lists_hold_for_the_principal_of_the_connection(self):
        alice = ("--tls-dir", str(self.cell.certs.user("alice")))
        self.cell.ok("put", "--parents", "/team/plan", "secret")
        self.assertIn("alice has none", self.cell.ctl(*alice, "acl", "set", "/team", "alice=admin").stderr)
        self.cell.ok("acl", "set", "/team", "alice=read")
        self.assertEqual(self.cell.ok(*alice, "get", "/team/plan").strip(), "secret")
        denied = self.cell.ctl(*alice, "put", "/team/plan", "mine")
        self.assertEqual(denied.returncode, 1)
        self.assertIn("alice", denied.stderr)
        self.cell.ok("acl", "rm", "/team")

    def test_the_shell_runs_a_script(self):
        said = self.cell.ok(input="put --parents /shell/x hello\nlock /shell/x\nget /shell/x\n"
                                  "unlock /shell/x\nls /shell\n").split()
        self.assertEqual([word for word in said if word in ("hello", "x")], ["hello", "x"])

    def test_a_members_certificate_gets_the_status_and_nothing_else(self):
        member = ("--tls-dir", str(self.cell.certs.dir / "member-2"))

        def is_refused():
            logs = (pathlib.Path(server.directory, "audit.log") for server in self.cell.servers)
            return any(log.exists() and re.search("member:2.*may only ask for the status", log.read_text())
                       for log in logs)
        with self.cell.begin(*member, "put", "/by-member", "1"):
            cell.until(is_refused, 30, "the refusal is in an audit log")
        self.assertEqual(self.cell.ctl("get", "/by-member").returncode, 1)
        self.assertEqual(len(self.cell.json(*member, "status")["members"]), 5)

    def test_what_such_a_cell_lacks_is_refused_by_name(self):
        for command in (["member", "add", "--no-wait"], ["member", "remove", "3"], ["level", "raise", "--without", "3"],
                        ["quota", "set", "--who", "alice", "rate=5"],
                        ["quota", "set", "--who", "alice", "watches=5"]):
            done = self.cell.ctl(*command)
            self.assertNotEqual(done.returncode, 0, command)
            self.assertIn("Byzantine", done.stderr, command)


@cell.full_only
class EachLie(Checks):
    """The liar leads first, then follows, and then leads again."""

    def check(self, kind):
        number = byzantine.FIRST_LEADER
        self.cell = self.enterContext(Watched({number: kind}))
        holder, sequencer = self.hold("lock", "--ttl", "60s", "/alive")
        self.cell.contend(50, 1)
        self.check_dead_holder()
        self.check_revoked_holder()
        while (view := self.cell.view()) < 6:
            self.cell.ctl("step-down")
            cell.until(lambda: self.cell.view() > view, 20, "the view changes")
            self.cell.contend(3, 1)
        self.assertIsNone(holder.process.poll(), holder.complained())
        self.cell.ok("check", sequencer)
        self.assertEqual(self.cell.told(number), {kind})
        self.check_accusations(number, {kind})


# The others are told only to a member or client that fetches a state, and have their own tests.
for _kind in set(byzantine.kinds()) - {"false-root", "false-state", "false-backup"}:
    setattr(EachLie, "test_" + _kind.replace("-", "_"), lambda self, kind=_kind: self.check(kind))


@cell.full_only
class Collusion(unittest.TestCase):
    def read_beside(self, liars):
        own = self.enterContext(byzantine.Byzantine())
        own.ok("put", "/x", "the truth")
        own.kill_all()
        own.liars = dict.fromkeys(liars, "false-report")
        for server in own.servers:
            own.launch(server)
        for server in own.servers:
            server.wait_started()
        return own

    def test_two_liars_can_stop_a_read_but_not_change_it(self):
        own = self.read_beside([2, 4])
        done = own.ctl("--deadline", "5s", "get", "/x")
        self.assertIn((done.returncode, done.stdout.strip()), [(69, ""), (0, "the truth")])
        self.assertEqual((own.told(2), own.told(4)), ({"false-report"},) * 2)

    def test_as_a_control_four_liars_are_believed(self):
        own = self.read_beside([1, 2, 3, 4])
        self.assertEqual(own.ok("--deadline", "20s", "get", "/x").strip(), "a lie")


if __name__ == "__main__":
    cell.main()
