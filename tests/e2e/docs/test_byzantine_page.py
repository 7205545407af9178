#!/usr/bin/env python3
"""Plays the commands of docs/add-ons/byzantine.md."""

import contextlib
import os
import shutil
import time

from support import byzantine, cell, manual, secure


class Page(manual.Page):
    PAGE = "add-ons/byzantine.md"

    def use(self, tls):
        os.environ["COORD_TLS"] = str(tls)
        self.addCleanup(os.environ.pop, "COORD_TLS")

    def test_trying_it_out(self):
        port = cell.free_ports(5)
        self.names = {str(7400 + i): str(port + i) for i in range(5)}
        self.follow("Trying it out")
        self.running[""].process.terminate()
        self.assertEqual(self.running[""].wait(), 0)

    def test_five_machines_and_a_liar(self):
        own = self.enterContext(contextlib.closing(byzantine.Byzantine({2: "equivocate"})))
        own.cell_id = "6ba7b8109dad11d180b400c04fd430c8"
        self.endpoints = own.endpoints
        self.names = {f"{name}:7400": server.address for name, server in zip("abcde", own.servers)}
        self.names["a /var/lib/coord"] = own.servers[0].directory
        run = self._run

        def start_the_others_too(step):
            if step.command.startswith("coordd init"):
                for server in own.servers[1:]:
                    server.init(own.cell_id, own.members, "local", "--byzantine")
                    request = own.ok("cert", "request", f"{server.directory}/tls", "-o", "raw").strip()
                    shutil.copy(request, self.folder / f"request-{server.id}.pem")
            if step.command.startswith("coordd serve"):
                self.assertEqual([path.parent.name for path in self.folder.glob("certs/*/key.pem")], ["ca"])
                for server in own.servers[1:]:
                    shutil.copytree(self.folder / f"certs/member-{server.id}", f"{server.directory}/tls", dirs_exist_ok=True)
                    own.launch(server)
            return run(step)
        self._run = start_the_others_too
        self.follow("On five machines")
        self.follow("Checking your key")
        self.use(self.folder / "certs/alice")
        self.follow("Who lies")
        new = own.machine()
        self.names.update({"f:7400": new.address, "f /var/lib/coord": new.directory})
        self.follow("Replacing a machine")
        self.follow("Two or more machines are lost")

    def test_no_step_takes_a_key_or_a_list_from_the_ca(self):
        sent = secure.Certs(str(self.folder), "byzantine").dir
        (self.folder / "certs").symlink_to(sent)
        for folder in sent.glob("member-*"):
            for name in "admitted.txt", "request.pem":
                (folder / name).write_text("of the CA")
        steps = [step for each in manual.steps_by_heading("add-ons/byzantine.md").values() for step in each]
        copies = [step for step in steps if step.machine and step.command.startswith("cp ") and "./certs" in step.command]
        for number, step in enumerate(copies):
            (target := self.folder / f"tls-{number}").mkdir()
            self._script(f"{step.command.rpartition(' ')[0]} {target}")
            self.assertEqual(sorted(os.listdir(target)), ["ca.pem", "cert.pem", "members.pem"], step.command)
        self.assertEqual(len(copies), 3)

    def test_the_check_finds_a_key_of_the_ca(self):
        self.names["a /var/lib/coord"] = str(self.folder)
        self._script("coordctl cert request tls; cp tls/request.pem request-1.pem; coordctl cert request ca; cp ca/* tls")
        with self.assertRaisesRegex(AssertionError, "differ"):
            self.follow("Checking your key")

    def test_a_removed_user_is_still_refused_after_a_restore(self):
        own = self.scene(byzantine.Byzantine())
        (self.folder / "certs").symlink_to(own.certs.dir)
        self.use(own.tls)
        own.admit(own.ok("cert", "pin", own.tls), 1)
        self.names.update({"EPOCH": "$(date +%s)", "local,": f"{own.name},"})
        begun_s = int(time.time())
        cell.until(lambda: int(time.time()) > begun_s, 10, "the second in which the cell began is over")
        self.follow("Backup and restore")
        own.kill_all()
        first = own.server(1)
        shutil.rmtree(first.directory)
        shutil.move(self.folder / "restored", first.directory)
        own.launch(first)
        first.wait_started()

        def is_refused(folder):
            done = own.ctl("--tls-dir", str(folder), "--endpoints", first.address, "--deadline", "2s", "status")
            return "is not admitted" in done.stderr
        bob = own.certs.user("bob")
        cell.until(lambda: is_refused(bob), 30, "bob is refused")
        self.assertFalse(is_refused(own.tls))

    def test_users_are_admitted_and_removed_beside_a_holder(self):
        own = self.scene(byzantine.Byzantine())
        (self.folder / "certs").symlink_to(own.certs.dir)
        shutil.copy(own.certs.dir / "members.pem", self.folder)
        known_to_the_ca = shutil.copytree(own.certs.user("alice", "--operator"), self.folder / "old")
        own.ok("acl", "set", "/held", "carol=lock")
        own.ok("put", "/greeting", "hello")
        self.use(own.certs.user("carol"))
        own.tls = os.environ["COORD_TLS"]
        users = self.folder / "users.txt"
        users.write_text(own.ok("cert", "pin", own.tls))
        holder = self.enterContext(own.begin("lock", "--ttl", "30s", "/held"))
        sequencer, run = holder.line(0, 60), self._run

        def at_each_party(step):
            if step.command.startswith("sed "):  # The file has been saved on Windows meanwhile.
                users.write_text(users.read_text(), newline="\r\n")
            if step.machine != "a":
                return run(step)
            counts = {server: server.said().count("enforcing admitted.txt") for server in own.servers}
            said = "".join(run(step._replace(machine=name)) for name in "abcde")
            if "mv " in step.command:
                cell.until(lambda: all(server.said().count("enforcing admitted.txt") > count for server, count in counts.items()),
                           30, "all have read the file")
            return said
        self._run = at_each_party
        self.follow("Admitting users")
        run(manual.Step("", "coordctl get /greeting --tls-dir alice", ["hello"]))
        run(manual.Step("", f"coordctl get /greeting --tls-dir {known_to_the_ca}", ["...not admitted...", "(exit 69)"]))
        self.assertEqual((own.ok("check", sequencer), holder.process.poll(), holder.complained()), ("held\n", None, ""))


if __name__ == "__main__":
    cell.main()
