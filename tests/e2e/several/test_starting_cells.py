#!/usr/bin/env python3
"""One cell is added, stopped, restored or lost, and its process goes on."""

import contextlib
import http.client
import json
import pathlib
import shutil
import unittest

from support import cell, machines, secure


class Starting(unittest.TestCase):
    def start(self, count=1, tls=False):
        own = self.own = self.enterContext(contextlib.closing(
            machines.Machines("ab", count, ("--wal-mib", "1"))))
        self.folder = pathlib.Path(own.top, "cells")
        self.folder.mkdir()
        if count == 1:
            own.options += ("--cells-dir", str(self.folder))
        if tls:
            self.tls = str(secure.Certs(own.top).dir / "member-1")
            own.options += (*secure.REQUIRE, "--tls-dir", self.tls)
            for part in own:
                part.more_environment = {"COORD_TLS": self.tls}
        own.init()
        own.start()
        for part in own:
            part.ok("put", "/who", part.name)
        self.a, self.b = own
        self.server, self.dir = self.a.servers[0], self.b.servers[0].directory

    def coordd(self, *words, code=0):
        done = cell.run([cell.COORDD, *map(str, words)])
        self.assertEqual(done.returncode, code, done.stderr + self.server.said())
        return done.stderr

    def roles(self):
        return {c["name"]: c["servers"][0]["role"] for c in self.a.json("cell", "ls")["cells"]}

    def relaunch(self):
        self.own.launch(0)
        self.a.wait_ready()

    def test_a_stopped_cell_stays_so_until_it_is_started_with_new_settings(self):
        self.start()
        self.coordd("cell", "stop", "--dir", self.dir)
        self.assertEqual(self.server.stop(), 0)
        self.relaunch()
        self.assertEqual(self.roles(), {"a": "leader", "b": "down"})
        for setting, code in (("wrong", 2), ("5", 0)):
            pathlib.Path(self.dir, "coordd.conf").write_text(f"state_mib = {setting}\n")
            self.coordd("cell", "start", "--dir", self.dir, code=code)
        self.assertEqual(self.b.ok("get", "/who"), "b\n")
        self.assertEqual(self.b.json("status")["state_bytes_max"], 5 << 20)
        self.assertEqual(self.server.stop(), 0)

    def test_cells_come_and_go_in_cells_dir(self):
        self.start()
        self.coordd("init", "--no-wait", "--dir", self.folder / "c", "--id", 1, "--cell", "c" * 32, "--name", "c",
                    "--members", self.a.members)
        (self.folder / "m").mkdir()
        (self.folder / "m/coordd.conf").write_text(
            f"memory = 1\nname = m\ncell = {'d' * 32}\nseat = 1\nno_wait = 1\nmembers = {self.a.members}\n")
        self.coordd("cell", "start", "--dir", self.folder / "m")
        everything = dict.fromkeys("abcm", "leader")
        cell.until(lambda: self.roles() == everything, 30, "the new cells serve")
        self.assertEqual(self.server.stop(), 0)
        self.relaunch()
        cell.until(lambda: self.roles() == everything, 30, "they serve after a restart")
        for name in "cm":
            self.coordd("cell", "remove", "--dir", self.folder / name)
        cell.until(lambda: list(self.roles()) == ["a", "b"], 30, "they are gone")

    def test_a_restore_is_refused_until_no_machine_runs_the_old_cell(self):
        self.start(2)
        self.b.ok("backup", str(self.folder / "b.backup"))
        restore = ("restore", "--dir", self.dir, "--address", self.server.address, "--first", "--no-wait",
                   self.folder / "b.backup")
        with self.a.begin("lock", "/held") as holder:
            holder.line()
            self.coordd("cell", "stop", "--dir", self.dir)
            self.coordd("recover", "--force", "--dir", self.dir, code=25)
            self.coordd("cell", "remove", "--dir", self.dir)
            self.assertIn(self.b.servers[1].address + " still runs", self.coordd(*restore, code=25))
            self.coordd("cell", "stop", "--dir", self.b.servers[1].directory)
            self.assertIn("still has", self.coordd(*restore, code=25))
            self.coordd("cell", "remove", "--dir", self.b.servers[1].directory)
            self.coordd(*restore)
            cell.until(lambda: self.b.ctl("get", "/who").stdout == "b\n", 30, "the restored cell serves")
            self.assertIsNone(holder.process.poll())

    def test_a_stopped_default_cell_holds_a_restore_up_and_tells_its_epoch(self):
        self.start(2)
        first, second = self.a.servers
        self.a.ok("backup", str(self.folder / "a.backup"))
        self.coordd("cell", "remove", "--dir", first.directory)
        self.coordd("cell", "stop", "--dir", second.directory)
        restore = ("restore", "--dir", first.directory, "--address", first.address, "--first", "--no-wait",
                   self.folder / "a.backup")
        self.assertIn("still has", self.coordd(*restore, code=25))
        self.coordd(*restore, "--old-stopped")
        cell.until(lambda: self.a.ctl("get", "/who").stdout == "a\n", 30, "the restored cell serves")
        self.coordd("cell", "stop", "--dir", first.directory)
        self.server.stop()
        self.own.launch(0).wait_started()
        cell.run([cell.COORDD, "cell", "start", "--dir", second.directory])
        cell.until(lambda: "the member was removed" in self.b.ok("cell", "ls"), 30, "the old member ends")

    def test_a_restore_asks_with_the_certificate(self):
        self.start(tls=True)
        self.b.ok("backup", str(self.folder / "b.backup"))
        restore = ("restore", "--dir", self.folder / "new", "--address", self.server.address, "--first",
                   "--no-wait", "--seat", 1, self.folder / "b.backup")
        self.assertIn("--tls-dir", self.coordd(*restore, code=25))
        self.assertIn("still runs", self.coordd(*restore, "--tls-dir", self.tls, code=25))
        self.coordd("cell", "stop", "--dir", self.dir)
        self.coordd(*restore, "--tls-dir", self.tls)
        cell.until(lambda: self.b.ctl("get", "/who").stdout == "b\n", 30, "the restored cell serves")
        self.coordd("cell", "start", "--dir", self.dir, code=2)

    def test_a_restore_finds_the_certificate_in_its_directory(self):
        self.start(tls=True)
        self.b.ok("backup", str(self.folder / "b.backup"))
        new = pathlib.Path(self.own.top, "new")
        restore = ("restore", "--dir", new, "--address", self.server.address, "--first", "--seat", 1, self.folder / "b.backup")
        for folder, cause in (secure.Certs(self.own.top).dir / "member-1", "--tls-dir"), (self.tls, "still runs"):
            shutil.copytree(str(folder), new / "tls", dirs_exist_ok=True)
            self.assertIn(cause, self.coordd(*restore, code=25))
        self.coordd("cell", "remove", "--dir", self.dir)
        self.coordd(*restore)

    def test_only_the_setting_changes_the_default_cell(self):
        self.start()
        self.server.stop()
        pathlib.Path(self.dir, "coordd.conf").write_text("state_mib = 5\n")
        self.a.more_environment = {"COORD_CELL": ""}
        for options, answer in ((("--dir", self.server.directory), "a\n"), ((), ""), (("--default-cell", "b"), "b\n")):
            self.b.servers[0].start(*options)
            self.b.wait_ready()
            done = self.a.ctl("--deadline", "30s" if answer else "1s", "get", "/who")
            self.assertEqual(done.stdout, answer, done.stderr)
            self.assertEqual(self.b.json("status")["state_bytes_max"], 5 << 20)
            self.b.servers[0].stop()

    def test_a_first_start_with_several_cells_needs_the_default_cell(self):
        self.start()
        self.server.stop()
        dirs = pathlib.Path(self.server.directory), pathlib.Path(self.dir)
        self.coordd("check", "--dir", dirs[1], "--dir", dirs[0])
        for folder in dirs:
            (folder / "default-cell").unlink()
        (self.folder / "b").symlink_to(self.dir)
        for words in ("--dir", dirs[1]), ("--cells-dir", self.folder):
            for command in "check", "serve":
                self.assertIn("needs the setting default_cell", self.coordd(command, "--dir", dirs[0], *words, code=2))
            self.coordd("check", "--dir", dirs[0], *words, "--default-cell", "a")
        self.assertFalse(any((folder / "default-cell").exists() for folder in dirs))

    def test_a_lost_disk_or_a_moved_member_keeps_only_its_cell_down(self):
        self.start()
        self.server.stop()
        shutil.move(self.dir, self.dir + ".away")
        self.coordd("init", "--no-wait", "--dir", self.folder / "c", "--id", 1, "--cell", "c" * 32, "--name", "c",
                    "--members", f"1=127.0.0.1:{cell.free_ports(1)}")
        self.relaunch()
        self.assertIn("its directory is empty or missing", self.server.said())
        shutil.move(self.dir + ".away", self.dir)
        self.b.wait_ready()
        self.assertEqual(self.roles(), {"a": "leader", "b": "leader", "c": "down"})

    def test_readiness_ignores_a_cell_that_is_being_added_but_not_a_stopped_one(self):
        self.start()
        self.server.stop()
        port = cell.free_ports(2)
        self.own.options += ("--metrics-listen", f"127.0.0.1:{port}")
        self.relaunch()
        self.coordd("init", "--no-wait", "--dir", self.folder / "c", "--id", 1, "--cell", "c" * 32, "--name", "c",
                    "--members", f"{self.a.members},2=127.0.0.1:{port + 1}")
        self.coordd("cell", "start", "--dir", self.folder / "c")

        def status(query=""):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
                connection.request("GET", "/readyz" + query)
                return connection.getresponse().status
        cell.until(lambda: status() == 200, 20, "the server is ready")
        self.assertEqual(status("?cell=c"), 503)
        self.coordd("cell", "stop", "--dir", self.dir)
        self.assertEqual(status(), 503)

    def test_a_default_limit_below_the_state_is_refused(self):
        self.start()
        settings = pathlib.Path(self.dir, "coordd.conf")
        settings.write_text("state_mib = 64\n")
        for action in ("stop", "start"):
            self.coordd("cell", action, "--dir", self.dir)
        self.b.ok("import", "-", seconds=60, input="".join(
            json.dumps({"path": f"/{n}", "content": "x" * 250000}) + "\n" for n in range(180)))
        settings.unlink()
        self.coordd("cell", "stop", "--dir", self.dir)
        self.coordd("cell", "start", "--dir", self.dir, code=1)
        self.assertIn("holds more than its limit", self.server.said())


if __name__ == "__main__":
    cell.main()
