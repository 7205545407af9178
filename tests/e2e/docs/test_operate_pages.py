#!/usr/bin/env python3
"""Plays those commands under docs/operate that no test of their feature plays."""

import contextlib

from support import cell, hosts, manual


class Setup(manual.Page):
    PAGE = "operate/setup.md"

    def test_one_machine(self):
        self.names = {"--port 7400": f"--port {cell.free_ports(5)}"}
        self.follow("On one machine")
        self.running[""].process.terminate()
        self.assertEqual(self.running[""].wait(), 0)


class FiveMachines(hosts.Hosts):
    PAGE = "operate/setup.md"

    def test_a_secured_cell_with_backups_survives_a_lost_disk(self):
        self.follow("On five machines")
        self.on_each("abcde", self.documented("Start each server", "console"))
        self.follow("Found the cell")
        self.sh("coordctl put /greeting hello")
        self.sh("env -u COORD_TLS coordctl --deadline 2s get /greeting", "...wants TLS...", "(exit 69)")
        self.kill("b")
        self.sh("rm -r /var/lib/coord; systemctl start coordd", on="b")
        self.sh("coordctl member ls", "6 voter b:7400 ...seat 2...")
        self.wait_tolerates(2)
        self.sh("coordctl get /greeting", "hello")
        cell.until(lambda: list(self.folder.glob("?/backups/prod*")), 30, "there is a backup")

    def test_a_second_setup_keeps_the_cell_and_refuses_mistakes(self):
        def files():
            return {path: path.read_bytes() for path in self.folder.glob("prod/**/*.*")}
        self.sh("coordctl setup prod x y:1 [::1]; printf 'lease_ms = 999' >>prod/coordd.conf; coordctl setup prod x y:1 [::1]")
        self.sh("cat prod/member-2/coordd.conf", "lease_ms = 999", "members = 1=x:7400,2=y:1,3=[::1]:7400", "listen = 0.0.0.0:1")
        before = files()
        for words, said, code in (("x y:1 [::1]", "/etc/coord", 0), ("y:1 x z", "keep the order", 1), ("x y", "7 hosts", 2),
                                  ("x X z", "twice", 2), ("x,y,z", "one HOST", 2), ("'x\ntls=off'", "one HOST", 2),
                                  ("x --name other", "another name", 1), ("x --name 'a b'", "--name", 2)):
            self.sh(f"coordctl setup prod {words}", f"...{said}...", f"(exit {code})")
            self.assertEqual(files(), before, words)
        for words in "renew prod member-1", "revoke prod admin":
            self.sh(f"coordctl cert {words}", ".../etc/coord...")


class Settings(hosts.Hosts):
    PAGE = "operate/routine.md"

    def setUp(self):
        super().setUp()
        self.sh("coordctl setup prod --name prod x y z")
        self.shared = self.folder / "prod/coordd.conf"
        self.first = self.shared.read_text()

    def test_setup_and_the_check_refuse_what_the_server_refuses(self):
        handed_out = (self.folder / "prod/member-3/coordd.conf").read_text()
        for line, said in (("lease_ms = soon", ":10: lease_ms: expected a number"), ("leese_ms = 500", "unknown key"),
                           ("tls = off", "given twice"), ("id = 1", "give --seat instead"), ("memory = 1", "could not begin"),
                           ("audit = some", "expected admin or all"), ("tls_members = x", "expected ID=DNS-NAME"),
                           ("members = 1=x:1", "members"), ("SEAT=2", "(?i)seat"),
                           ("a\0b", "is not UTF-8 text")):
            self.shared.write_text(f"{self.first}{line}\n")
            self.assertRegex(self.sh("coordctl setup prod x y z", "(exit 1)"), said)
            self.assertEqual((self.folder / "prod/member-3/coordd.conf").read_text(), handed_out)
            (self.folder / "by-hand.conf").write_text(handed_out.replace(self.first, self.shared.read_text()))
            for command in "check", "serve --dir data --config":
                self.assertRegex(self.sh(f"coordd {command} by-hand.conf", "(exit 2)"), said)
        for text, said in ((self.first.replace("cell =", "#"), "needs --cell"), (self.first + "heartbeat_ms = 176", "half of the lease"),
                           (self.first.replace("7480", "7400"), "use that port"), (self.first + "tls_members = 1=x,2=y", "seat 3 has no name")):
            self.shared.write_text(text)
            self.sh("coordctl setup prod x y z", f"...{said}...", "(exit 1)")

    def test_setup_reads_its_files_as_the_server_does(self):
        text = self.first.replace("name = prod", ' Name="prod" # ours') + "  LISTEN = '10.0.0.1:7400'\n"
        for encoding in "utf-8", "utf-8-sig":
            self.shared.write_text(text, encoding, newline="\r\n")
            self.sh("coordctl setup prod --name prod x y z")
            self.sh("coordd check prod/member-2/coordd.conf", "prod/member-2/coordd.conf: the settings are valid")
        (self.folder / "prod/member-1/coordd.conf").write_bytes(b'wrong\r\nmembers="1 = x:7400, 2=y:7400,3=z:7400"\r\n')
        self.sh("coordctl setup prod x w y", "...y:7400 has seat 2; keep the order...", "(exit 1)")


class Security(hosts.Hosts):
    PAGE = "operate/security.md"

    def test_users_access_lists_and_certificates(self):
        self.set_up("a")
        self.follow("Securing a cell")
        self.follow("Access lists")
        self.sh("coordctl --tls-dir prod/admin acl get / admin", "admin: admin...")
        self.sh("coordctl --tls-dir prod/member-1 acl set / known=read")  # locks all admins out
        self.follow("Which entry decides")
        self.sh("coordctl --tls-dir prod/admin acl get / admin", "admin: admin...")
        self.follow("Several teams")
        self.sh("coordctl --tls-dir prod/admin acl get /search auditor", "auditor: read...")
        self.sh("coordctl --tls-dir prod/admin acl get /search payments", "payments: none...")
        self.follow("Renewing and revoking")


class Quotas(manual.Page):
    PAGE = "operate/quotas.md"

    def test_quotas(self):
        own = self.scene(cell.Cell(1))
        self.assertRegex(self.follow("Quotas"), r"/shop +nodes +\d+ +10000")
        self.assertNotIn("/shop", own.ok("quota", "ls"))


class Watching(manual.Page):
    PAGE = "operate/monitoring.md"

    def test_top_console_and_doctor(self):
        own = self.scene(cell.Cell(3, options=cell.STEADY))
        self.follow("Top")
        self.follow("Is my cell fast enough?")
        self.follow("The web console")
        own.servers[2].kill()
        own.ok("put", "/served", "1")
        self.follow("Doctor")


class RestoreWithoutSeats(manual.Page):
    PAGE = "add-ons/init.md"

    def test_a_secured_cell(self):
        with cell.Cell(3, options=cell.STEADY) as old:
            old.ok("cert", "new", str(self.folder / "certs"), "--members", "1,2,3")
            old.ok("backup", str(self.folder / "prod.backup"))
        own = self.cell = self.enterContext(contextlib.closing(cell.Cell(1)))
        server = own.servers[0]
        cell.run([cell.COORDD, "restore", "--dir", server.directory, "--address", server.address,
                  "--first", "--no-wait", self.folder / "prod.backup"], check=True)
        self.names = {"/var/lib/coord": server.directory}
        self.follow("A secured cell")
        self.assertEqual(own.ok("--tls-dir", str(self.folder / "certs/member-4"), "get", "/ready"), "1\n")
        self.assertIn("wants TLS", own.ctl("--deadline", "2s", "get", "/ready").stderr)


if __name__ == "__main__":
    cell.main()
