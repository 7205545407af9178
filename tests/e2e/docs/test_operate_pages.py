#!/usr/bin/env python3
"""Plays those commands under docs/operate that no test of their feature plays."""

import contextlib
import shutil

import cell
import manual


class Setup(manual.Page):
    PAGE = "operate/setup.md"

    def test_one_machine(self):
        self.names = {"--port 7400": f"--port {cell.free_ports(5)}"}
        self.follow("On one machine")
        self.running[""].process.terminate()
        self.assertEqual(self.running[""].wait(), 0)

    def test_five_machines(self):
        own = self.cell = self.enterContext(contextlib.closing(cell.Cell(
            cell_id="6ba7b8109dad11d180b400c04fd430c8", name="prod")))
        self.names = {f"{name}.example:7400": server.address for name, server in zip("abcde", own.servers)}
        self.names["/var/lib/coord"] = own.servers[0].directory
        self.follow("On five machines")
        for server in own.servers[1:]:
            server.init(own.cell_id, own.members, own.name)
            server.start()
        own.wait_ready()


class Security(manual.Page):
    PAGE = "operate/security.md"

    def test_access_lists(self):
        own = self.cell = self.enterContext(contextlib.closing(cell.Cell(1)))
        server, certs = own.servers[0], str(self.folder / "certs")
        own.init()
        own.ok("cert", "new", certs, "--members", "1")
        for name in ("alice", "carol"):
            own.ok("cert", "user", certs, name)
        shutil.copytree(certs + "/member-1", server.directory + "/tls")
        server.start("--tls", "require")
        self.names = {"a /var/lib/coord": server.directory, "a:7400": server.address}
        self.follow("Access lists")
        self.follow("Which entry decides")
        self.assertIn("alice: admin", own.ok("--tls-dir", certs + "/alice", "acl", "get", "/", "alice"))
        self.follow("Several teams")
        self.assertIn("auditor: read", own.ok("--tls-dir", certs + "/carol", "acl", "get", "/search", "auditor"))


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
        self.follow("The web console")
        own.servers[2].kill()
        own.ok("put", "/served", "1")
        self.follow("Doctor")


class Backups(manual.Page):
    PAGE = "operate/backup.md"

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
