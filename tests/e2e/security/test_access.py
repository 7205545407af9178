#!/usr/bin/python3
"""Access lists with a real server. The test is an operator on the UNIX socket; alice uses TLS."""

import concurrent.futures
import functools
import pathlib
import re
import signal
import tempfile
import unittest

from support import cell, secure
from support.examples import build_program

WAIT_S = 30
STORE_ENTRY = """#include <coord/acl.h>
int main(int argc, char **argv)
{
    coord_client *client;
    coord_session *session;
    coord_acl_entry entry = {argv[argc - 1], COORD_RIGHT_WRITE};
    return coord_client_open(NULL, NULL, &client) || coord_session_open(client, NULL, &session) ||
           coord_acl_set(session, "/shop", &entry, 1, 0, 30000);
}
"""


class Access(unittest.TestCase):
    def setUp(self) -> None:
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        certs = secure.Certs(str(self.top))
        self.alice = ("--tls-dir", str(certs.user("alice")))
        options = (*cell.STEADY, "--tls", "allow", "--tls-dir", str(certs.dir / "member-1"))
        self.cell = self.enterContext(cell.Cell(1, options=options))
        self.server = self.cell.servers[0]
        self.cell.ok("put", "-p", "/shop/stock", "1")

    def give(self, path: str, right: str) -> None:
        self.cell.ok("acl", "set", path, f"anyone={right}")

    def denied(self, command: str) -> str:
        done = self.cell.ctl(*self.alice, *command.split(), cwd=self.top)
        self.assertEqual(done.returncode, 1, f"{command}: {done.stderr}")
        self.assertIn("permission denied: alice ", done.stderr)
        return str(done.stderr)

    def test_lists_are_set_explained_and_removed(self) -> None:
        self.assertIn("not an operator", self.denied("acl set / anyone=admin"))
        self.cell.ok("acl", "set", "/shop", "shop/*=write", "known=read", "a=b=lock")
        for entry in ("alice", "alice=own", "=read", "a*b=read", "a\nb=read", "known=none"):
            self.assertEqual(self.cell.ctl("acl", "set", "/shop", "known=lock", entry).returncode, 2)
        self.assertEqual(self.cell.ok("acl", "get", "/shop/stock", "alice").strip(),
                         "alice: read, by known=read in the list of /shop")
        self.assertRegex(self.cell.ok("acl", "get", "/shop"),
                         r"(?s)shop/\*=write.*member:1: admin, as an operator")
        [shop] = self.cell.json("acl", "ls")["lists"]
        self.assertEqual(shop["entries"][2], {"who": "a=b", "right": "lock"})
        self.assertEqual(self.cell.ctl("acl", "rm", "/shop", "--if-rev", "1").returncode, 1)
        self.cell.ok("acl", "rm", "/shop", "--if-rev", str(shop["revision"]))
        self.assertEqual(self.cell.ctl("acl", "rm", "/shop").returncode, 1)
        self.assertIn("no access list", self.cell.ok("acl", "ls"))
        self.cell.ok("acl", "set", "/long", *(f"u{i}=read" for i in range(256)))
        log = pathlib.Path(self.server.directory, "audit.log")
        cell.until(lambda: log.is_file() and "read=u255\n" in log.read_text(), WAIT_S, "the audit")
        self.assertIn("denied who=alice op=set_acl path=/", log.read_text())

    def test_a_name_with_an_invisible_character_is_refused(self) -> None:
        self.cell.ok("acl", "set", "/shop", "alice=read")
        for name, culprit in (("\ufeffalice", "a byte order mark"), ("al\u200bice", "a zero-width space"),
                              ("shop/\u00ad*", "a soft hyphen"), ("alice\u00a0", "a no-break space")):
            for words in ("acl", "set", "/shop", "bob=read", f"{name}=write"), ("quota", "set", "--who", name, "sessions=1"):
                done = self.cell.ctl(*words)
                self.assertEqual(done.returncode, 2, done)
                self.assertIn("contains " + culprit, done.stderr)
        self.assertEqual(self.cell.json("acl", "ls")["lists"][0]["entries"], [{"who": "alice", "right": "read"}])
        self.assertEqual(self.cell.json("quota", "ls")["quotas"], [])
        self.cell.ok("acl", "set", "/shop", "Jos\u00e9\u00a0Luis=read", "\u0e01\u200b\u0e02=read")

    def test_such_a_name_that_is_stored_can_be_removed(self) -> None:
        (source := self.top / "store.c").write_text(STORE_ENTRY)
        cell.run([build_program(str(source), str(self.top / "store")), "\ufeffalice"], env=self.cell.environment(), check=True)
        self.assertEqual(self.cell.json("acl", "ls")["lists"][0]["entries"], [{"who": "\ufeffalice", "right": "write"}])
        self.assertRegex(self.cell.ctl("acl", "set", "/shop", "alice=write").stderr, "removed .*byte order mark")
        self.cell.ok(*self.alice, "put", "/shop/stock", "2")

    def stopped_holder(self) -> str:
        """The id of a session that holds /shop and does not let go. Alice may force it."""
        self.cell.ok("acl", "set", "/", "alice=admin")
        self.cell.ok("acl", "set", "/shop/stock", "alice=read")
        holder = self.enterContext(self.cell.begin("lock", "--ttl", "60s", "/shop"))
        holder.line()
        holder.signal(signal.SIGSTOP)
        return str(self.cell.lock("/shop")["holders"][0]["session"])

    def test_a_kill_does_not_take_a_hidden_session_for_ended(self) -> None:
        session = self.stopped_holder()
        with self.cell.begin(*self.alice, "session", "kill", session, "--wait", "3s") as kill:
            cell.until(lambda: "killed" in self.cell.ok("session", "ls"), WAIT_S, "the kill")
            self.cell.ok("acl", "set", "/", "alice=read")
            self.assertEqual(kill.wait(), 1, kill.said())
            self.assertIn("has not ended yet", kill.complained())

    def test_a_forced_unlock_does_not_take_a_hidden_lock_for_free(self) -> None:
        self.stopped_holder()
        with self.cell.begin(*self.alice, "unlock", "--force", "/shop") as force:
            cell.until(lambda: "revoking" in self.cell.ok("locks"), WAIT_S, "the revocation")
            self.cell.ok("acl", "set", "/", "alice=none")
            self.assertEqual(force.wait(), 1, force.said())
            self.assertIn("permission denied", force.complained())

    def test_set_names_removed_entries_and_a_lockout(self) -> None:
        def said(*words: str) -> str:
            done = self.cell.ctl(*self.alice, "acl", *words)
            self.assertEqual((done.returncode, done.stdout), (0, ""), done.stderr)
            return str(done.stderr)

        self.cell.ok("acl", "set", "/", "alice=admin", "known=read")
        self.assertEqual(said("set", "/shop", "bob=read", "carol=lock"),
                         "coordctl: /shop: known loses the right read, and now has none\n")
        self.assertEqual(said("set", "/ls/local/shop", "bob=write"),
                         "coordctl: /ls/local/shop: removed carol=lock\n")
        self.assertEqual(said("rm", "/shop"), "")
        self.assertRegex(said("set", "/", "bob=read"),
                         r"(?s)removed alice=admin.*removed known=read.*you \(alice\) now have none")

    def entries(self, path: str) -> set[str]:
        return {f"{e['who']}={e['right']}" for e in self.cell.json("acl", "get", path)["lists"][0]["entries"]}

    def test_set_names_everybody_who_loses_a_right(self) -> None:
        def losers(path: str, *entries: str) -> list[str]:
            return sorted(re.findall(r"(\S+) loses", self.cell.ctl("acl", "set", path, *entries).stderr))

        self.assertEqual(losers("/", "boss=admin", "team/*=write", "ann=write", "known=read"), ["anyone"])
        self.assertEqual(losers("/a", "bob=write"), ["ann", "known", "team/*"])
        self.assertEqual(losers("/b", "known=write"), [])
        self.assertEqual(losers("/b", "known=write", "bob=read"), ["bob"])
        self.assertEqual(losers("/b", "known=lock", "bob=read"), ["known"])

    def test_grant_changes_only_its_entries(self) -> None:
        self.cell.ok("acl", "grant", "/", "team/*=write", "known=read")
        self.assertEqual(self.cell.ctl("acl", "grant", "/shop", "alice=write").stderr, "")
        self.assertIn("team/* loses", self.cell.ctl("acl", "grant", "/shop", "team/*=lock", "bob=none").stderr)
        self.assertEqual(self.entries("/"), {"team/*=write", "known=read"})
        self.assertIn("needs admin", self.denied("acl grant /shop alice=admin"))
        for words in ("--if-rev=1", "bob=read"), ("bob=read", "bob=write"), ("bob",):
            self.assertNotEqual(self.cell.ctl("acl", "grant", "/shop", *words).returncode, 0)
        self.assertEqual(self.entries("/shop"), {"team/*=lock", "known=read", "alice=write", "bob=none"})

    def test_simultaneous_grants_all_count(self) -> None:
        self.cell.ok("acl", "set", "/", "known=read")
        wanted = [f"user{number}=write" for number in range(8)]
        for path in (f"/new{number}" for number in range(cell.sized(5, 50))):
            with concurrent.futures.ThreadPoolExecutor(len(wanted)) as pool:
                list(pool.map(functools.partial(self.cell.ok, "acl", "grant", path), wanted))
            self.assertEqual(self.entries(path), {"known=read", *wanted})

    def test_each_right_opens_its_commands(self) -> None:
        self.give("/shop", "none")
        for command in ("get", "get --stale", "stat", "ls", "watch", "locks", "leader", "acl get",
                        "quota get"):
            self.assertEqual(self.denied(f"{command} /shop/stock"),
                             self.denied(f"{command} /shop/gone").replace("gone", "stock"))
        self.give("/shop", "read")
        self.assertEqual(self.denied("put /shop/stock 9"),
                         "coordctl: /shop/stock: permission denied: alice has read, "
                         "this needs write (list of /shop)\n")
        self.denied("lock /shop/stock -- true")
        self.give("/shop", "lock")
        self.cell.ok(*self.alice, "lock", "/shop/new/job", "--", "true")
        self.denied("elect /shop/stock --value me -- true")
        self.give("/shop", "write")
        self.cell.ok(*self.alice, "elect", "/shop/stock", "--value", "me", "--", "true")
        self.enterContext(self.cell.begin("lock", "/shop/stock")).line(seconds=WAIT_S)
        self.denied("unlock --force /shop/stock")
        self.give("/shop", "admin")
        self.cell.ok(*self.alice, "unlock", "--force", "/shop/stock")

    def test_a_refused_lock_names_the_right_that_is_enough(self) -> None:
        for command in ("lock /shop/a -- true", "lock --once-at @daily /shop/b -- true", "lock --once-per 1d /shop/c -- true",
                        "elect /shop/d --value me -- true", "elect /shop/e --value me --check true -- true"):
            for right in "none", "read":
                self.give("/shop", right)
                self.give("/shop", self.denied(command).partition("this needs ")[2].split()[0])
                self.cell.ok(*self.alice, *command.split())

    def test_the_cell_is_run_by_admins_of_the_root(self) -> None:
        self.give("/shop", "admin")
        for command in ("backup file", "step-down", "member add", "level hold", "session kill 1",
                        "quota get --who bob"):
            self.denied(command)
        self.assertEqual(list(self.top.glob("*file*")), [])
        self.cell.ok(*self.alice, "status")
        self.give("/", "none")
        self.assertIn("this needs admin", self.denied("backup file"))
        self.give("/", "admin")
        self.cell.ok(*self.alice, "backup", "file", cwd=self.top)

    def test_rm_ends_at_an_unreadable_child(self) -> None:
        self.give("/shop/stock", "none")
        done = self.cell.ctl(*self.alice, "rm", "-r", "/shop")
        self.assertEqual(done.returncode, 1)
        self.assertIn("/shop: the node has children that you may not read", done.stderr)

    def test_followers_end_when_they_lose_their_right(self) -> None:
        followers = [self.enterContext(self.cell.begin(*self.alice, *command, "/shop/stock"))
                     for command in (["watch"], ["leader", "--follow"])]
        for follower in followers:
            follower.line(seconds=WAIT_S)
        self.give("/shop", "none")
        for follower in followers:
            self.assertEqual(follower.wait(WAIT_S), 1)
            self.assertIn("permission denied", follower.complained())


if __name__ == "__main__":
    cell.main()
