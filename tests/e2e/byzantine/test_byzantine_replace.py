#!/usr/bin/env python3
"""Machines of a Byzantine cell are replaced while it serves."""

import pathlib
import shutil
import subprocess
import unittest

from support import byzantine, cell, release

LONG_S = 180


class Replacing(byzantine.Byzantine):
    def new_key(self, number):
        """The folder of a new machine. The CA's own copy changes with the next new key."""
        self.certs.ok("renew", f"member-{number}", "--new-key")
        folder = pathlib.Path(self.top, f"key-{len(self.retired)}")
        return shutil.copytree(self.certs.dir / f"member-{number}", folder, dirs_exist_ok=True)

    def replace(self, old):
        folder, new = self.new_key(old.id), self.machine()
        with self.begin("--deadline", f"{LONG_S}s", "member", "replace", str(old.id), "--cert",
                        f"{folder}/cert.pem", "--address", new.address, "--wait", f"{LONG_S}s",
                        "-o", "raw") as command:
            new.join(command.line(0, LONG_S), *self.options, "--tls-dir", str(folder))
            self.servers.append(new)
            if command.wait(2 * LONG_S) != 0:
                self.show_logs()
                raise AssertionError(f"member replace: {command.complained()}")
        self.retire(old)
        return new

    def term(self):
        return int(self.json("status")["byzantine"]["term"])


class Replace(unittest.TestCase):
    def hold(self, own, path):
        """A holder that knows only the founders' addresses."""
        holder = self.enterContext(own.begin("--deadline", f"{LONG_S}s", "lock", "--ttl", "60s", path, "--", "sh", "-c",
                                             "echo $COORD_LOCK_SEQUENCER; exec cat",
                                             stdin=subprocess.PIPE))
        return holder, holder.line(0, LONG_S)

    def release(self, own, holder, sequencer):
        own.ok("--deadline", f"{LONG_S}s", "check", sequencer)
        holder.process.stdin.close()
        self.assertEqual(holder.wait(LONG_S), 0, holder.complained())

    def test_a_machine_is_replaced_while_two_members_run_the_last_release(self):
        release.LAST.build()
        own = self.enterContext(Replacing(program=release.LAST.coordd))
        own.program = cell.COORDD
        for server in own.servers[:3]:
            server.stop()
            own.start()
        new = own.replace(own.server(1))
        own.ok("--deadline", f"{LONG_S}s", "put", "/after", "1")
        self.assertEqual(own.term(), 2)
        self.assertEqual(new.stop(), 0)
        new.start(*own.options, "--tls-dir", f"{own.top}/key-0", program=release.LAST.coordd)
        new.wait_started()  # the new machine can go back too

    def test_the_liar_is_replaced_and_its_successor_is_needed(self):
        own = self.enterContext(Replacing({2: "equivocate"}))
        holder, sequencer = self.hold(own, "/held")
        liar = own.server(2)
        new = own.replace(liar)
        cell.until(lambda: "wrong key" in liar.said() or "is replaced" in liar.said(), LONG_S,
                   "the old machine is out")
        self.assertEqual(own.term(), 2)
        founders = ",".join(server.address for server in (liar, *own.servers[:-1]))
        cell.until(lambda: f" {new.pid} " in own.ctl("--endpoints", founders, "status").stdout, 30,
                   "the status shows the new machine, although the old one answers")
        self.assertIn(f" member-replace who=operator:root id=2 address={new.address}",
                      pathlib.Path(own.server(1).directory, "audit.log").read_text())
        liar.kill()
        own.server(5).kill()
        self.release(own, holder, sequencer)

        # The key of member 5 with a new directory.
        wiped = own.server(5)
        shutil.rmtree(wiped.directory)
        wiped.init(own.cell_id, own.members, own.name, "--byzantine")
        own.certs.install(5, wiped.directory)
        own.launch(wiped)
        self.assertNotEqual(wiped.wait(LONG_S), 0)
        self.assertIn("knows this key with another data directory", wiped.said())
        own.retire(wiped)

        # Member 5 is down, so only it can be replaced.
        folder, spare = own.new_key(1), own.machine()
        order = ["member", "replace", "1", "--cert", f"{folder}/cert.pem", "--address", spare.address]
        self.assertIn("is the address of member 3", own.ctl(*order[:-1], own.server(3).address, "--no-wait").stderr)
        spare.join(own.ok(*order, "-o", "raw").strip(), *own.options, "--tls-dir", str(folder))
        own.retired.append(spare)
        cell.until(lambda: "wrong key" in own.server(3).said().split("new term")[-1], LONG_S,
                   "a key that is not admitted is refused")
        cell.until(lambda: "member 5 is down" in own.ctl("--deadline", "1s", *order).stderr, LONG_S,
                   "the missing witness is named")
        own.ok("--deadline", f"{LONG_S}s", "acl", "set", "/", "ann=admin")
        own.tls = str(own.certs.user("ann"))
        self.assertIn("only an operator", own.ctl("--deadline", f"{LONG_S}s", *order).stderr)
        self.assertEqual(own.term(), 2)

    def test_wrong_arguments_are_named(self):
        own = Replacing()
        self.addCleanup(own.close)
        cert = f"{own.certs.dir}/member-3/cert.pem"
        for arguments, text in (
                (["3", "--cert", cert], "need each other"),
                (["2", "--cert", cert, "--address", own.servers[0].address], "not the certificate of"),
                (["3", "--cert", f"{own.top}/none", "--address", own.servers[0].address], "none"),
                (["3", "--cert", cert, "--address", "nowhere"], "HOST:PORT")):
            done = own.ctl("member", "replace", *arguments)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(text, done.stderr)

    @cell.full_only
    def test_all_five_are_replaced_under_load_and_no_session_ends(self):
        own = self.enterContext(Replacing({2: "equivocate"}, ("--checkpoint-slots", "50",
                                                              "--log-keep-slots", "50")))
        holder, sequencer = self.hold(own, "/held")
        load = self.enterContext(cell.Running([byzantine.CONTEND, "5", "0"], env=own.environment(),
                                              stdin=subprocess.PIPE))

        def counter():
            return int(own.ctl("get", "/contended/counter", "-o", "raw").stdout or 0)
        for number in (1, 3, 2, 4, 5):
            before, old = counter(), own.server(number)
            cell.until(lambda: counter() >= before + 20, LONG_S, f"load before {number}")
            if number == 4:
                old.kill()
            own.replace(old)
            old.kill()
        self.assertEqual(own.term(), 6)
        load.process.stdin.close()
        self.assertEqual(load.wait(LONG_S), 0, load.complained())
        self.release(own, holder, sequencer)


if __name__ == "__main__":
    cell.main()
