#!/usr/bin/python3
"""watch --render beside other users and mounts: rights of files, and commands of others."""

import contextlib
import os
import pathlib
import signal
import struct
import tempfile
import unittest

from support import cell, small_disk

own = cell.Cell(1, options=cell.STEADY)
NO_MOUNTS = small_disk.be_apart()
NO_ROOT = os.geteuid() != 0
WAIT_S = 60
ACCESS_LIST = "system.posix_acl_access"


def setUpModule():
    unittest.enterModuleContext(own)
    os.umask(0o022)


def put(top, **values):
    for name, value in values.items():
        own.ok("put", "-p", f"{top}/{name.replace('_', '/')}", value)


def rights(path):
    found = path.stat()
    listed = os.getxattr(path, ACCESS_LIST) if ACCESS_LIST in os.listxattr(path) else None
    return found.st_mode & 0o7777, found.st_uid, found.st_gid, listed


class Rights(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.out = self.top / "out"

    def once(self, *words, code=0):
        done = own.ctl("watch", "--render", "out", "--once", *words, cwd=self.top)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def files(self):
        return {str(p.relative_to(self.out)): p.read_text() for p in self.out.rglob("*")
                if p.is_file() and p.name != ".coordctl-files"}

    def mount(self, *words):
        cell.run(["mount", *words], check=True)
        self.addCleanup(cell.run, ["umount", "-l", words[-1]])

    def test_new_names_inherit_from_their_own_directory(self):
        keys = self.out / "keys"
        keys.mkdir(parents=True)
        if not NO_ROOT:
            os.chown(keys, -1, 4321)
        keys.chmod(0o2755)
        # user::rwx, user:1234:r-x, group::---, mask::r-x, other::---
        entries = ((1, 7, -1), (2, 5, 1234), (4, 0, -1), (16, 5, -1), (32, 0, -1))
        with contextlib.suppress(OSError):  # the group is still tested without such lists
            os.setxattr(keys, "system.posix_acl_default",
                        struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *e) for e in entries))
        (keys / "file").touch()
        (keys / "directory").mkdir()
        for name, options in (("a", ()), ("b", ("--check", "true"))):
            put("/inherit", **{f"keys_{name}": "1", f"keys_{name}s_deep": "2"})
            self.once("-r", "/inherit", *options)
            self.assertEqual(rights(keys / name), rights(keys / "file"))
            self.assertEqual(rights(keys / f"{name}s/deep"), rights(keys / "file"))
            self.assertEqual(rights(keys / f"{name}s"), rights(keys / "directory"))

    def test_mode_and_owner_are_given_to_files_and_new_directories(self):
        user, group = (os.getuid(), os.getgid()) if NO_ROOT else (1234, 4321)
        options = ("--mode", "660", "--owner", f"{user}:{group}")
        put("/given", a="1", d_b="2")
        self.once("/given/a", *options)
        self.assertEqual(rights(self.out), (0o660, user, group, None))
        self.out.unlink()
        self.once("-r", "/given", *options)
        for name, mode in (("", 0o770), ("a", 0o660), ("d", 0o770), ("d/b", 0o660)):
            self.assertEqual(rights(self.out / name), (mode, user, group, None), name)
        put("/given", a="3", c="4")
        self.once("-r", "/given", "--mode=0400", f"--owner=:{group}")
        self.assertEqual(rights(self.out / "a"), (0o400, user, group, None))
        self.assertEqual(rights(self.out / "c"), (0o400, os.getuid(), group, None))
        for bad in ("--mode=u+r", "--mode=648", "--mode=4755", "--mode=", "--owner=no such user",
                    "--owner=root:", "--owner=", "--owner=4294967295"):
            self.assertIn(bad.split("=", maxsplit=1)[0], self.once("/given/a", bad, code=2))

    def test_mode_and_owner_hold_for_files_that_exist(self):
        user, group = (os.getuid(), os.getgid()) if NO_ROOT else (1234, 4321)
        put("/secret", a="new")
        (self.top / "template").write_text("{{/secret/a}}")
        forms = (self.out, ["/secret/a"]), (self.out, ["--template=template"]), (self.out / "a", ["-r", "/secret"])
        for file, source in forms:
            file.parent.mkdir(exist_ok=True)
            for old in "old", "new":
                file.write_text(old)
                self.once(*source, "--mode=600", f"--owner={user}", "--check", 'test -z "$(find "$1" -type f -perm /077)"')
                self.assertEqual((file.read_text(), *rights(file)), ("new", 0o600, user, os.getgid(), None))
                self.once(*source, f"--owner=:{group}")
                self.assertEqual(rights(file), (0o600, user, group, None))
                inode = file.stat().st_ino
                self.once(*source, "--mode=600", f"--owner={user}:{group}", "--exec=false")
                self.assertEqual(file.stat().st_ino, inode)
                file.unlink()

    def test_a_given_mode_limits_the_access_list_that_a_file_keeps(self):
        def listed(mask, others):
            entries = ((1, 6, -1), (2, 4, 1234), (4, 4, -1), (16, mask, -1), (32, others, -1))
            return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *e) for e in entries)

        self.out.write_text("old")
        try:
            os.setxattr(self.out, ACCESS_LIST, listed(4, 4))
        except OSError as error:
            self.skipTest(f"no access control lists: {error}")
        for value, options, wanted in ("1", (), listed(4, 4)), ("2", ("--mode=600",), listed(0, 0)):
            put("/listed", a=value)
            self.once("/listed/a", *options)
            self.assertEqual(rights(self.out)[3], wanted)

    def test_an_obstacle_is_found_before_the_first_change(self):
        put("/blocked", a="1", z_x="1")
        self.once("-r", "/blocked")
        (self.out / "z/mine").write_text("mine")
        own.ok("txn", "-f", "-", input="put /blocked/a 2\ndelete /blocked/z/x\nput /blocked/z file\n")
        self.assertIn("z: it has other files", self.once("-r", "/blocked", code=1))
        self.assertEqual(self.files(), {"a": "1", "z/x": "1", "z/mine": "mine"})
        (self.out / "z/mine").unlink()
        (self.out / "z/.coordctl-new").mkdir()  # as after a kill
        (self.out / "z/.coordctl-new/x").touch()
        self.once("-r", "/blocked")
        self.assertEqual(self.files(), {"a": "2", "z": "file"})

    @unittest.skipIf(NO_MOUNTS, NO_MOUNTS)
    def test_a_mounted_directory_is_rendered_whole_or_not_at_all(self):
        (self.out / "m").mkdir(parents=True)
        self.mount("-t", "tmpfs", "-o", "size=64k", "tmpfs", self.out / "m")
        put("/mounted", a="1", m_x="1", m_d_y="1", z="1")
        self.once("-r", "/mounted", "--check", 'test -e "$1/m/d/y"')
        first = {"a": "1", "m/x": "1", "m/d/y": "1", "z": "1"}
        self.assertEqual(self.files(), first)
        put("/mounted", a="2", m_x="x" * 100000)
        self.assertIn("m/x: No space left", self.once("-r", "/mounted", code=1))
        own.ok("rm", "-r", "/mounted/m")
        cell.run(["mount", "-o", "remount,ro", self.out / "m"], check=True)
        self.assertIn("Read-only", self.once("-r", "/mounted", code=1))
        self.assertEqual(self.files(), first)
        cell.run(["mount", "-o", "remount,rw", self.out / "m"], check=True)
        self.once("-r", "/mounted")
        self.assertEqual(self.files(), {"a": "2", "z": "1"})

    @unittest.skipIf(NO_MOUNTS, NO_MOUNTS)
    def test_a_mounted_file_keeps_the_whole_last_version(self):
        put("/bound", a="1", z="1")
        self.once("-r", "/bound")
        self.mount("--bind", self.out / "z", self.out / "z")
        for change in ("put /bound/z 2", "delete /bound/z"):
            own.ok("txn", "-f", "-", input=f"put /bound/a 2\n{change}\n")
            self.assertIn("z: it is a mount point", self.once("-r", "/bound", "--exec=true", code=1))
            self.assertEqual(self.files(), {"a": "1", "z": "1"})

    def end_strays(self):
        for pid in (self.top / "pids").read_text().split():
            os.kill(int(pid), signal.SIGKILL)

    @unittest.skipIf(NO_ROOT, "needs root")
    def test_a_reload_that_cannot_be_killed_stops_neither_updates_nor_the_exit(self):
        (self.top / "pids").touch()
        reload = "exec setpriv --reuid 65534 sh -c 'echo $$; exec sleep 999' >> pids"
        self.addCleanup(self.end_strays)
        for timeout in ("1s", "1h"):
            put("/stray", a=timeout)
            before = (self.top / "pids").read_text()
            with cell.Running(["setpriv", "--bounding-set=-kill", "--inh-caps=-kill", cell.COORDCTL,
                               "watch", "--render=out", "/stray/a", "--timeout", timeout,
                               "--exec", reload], env=own.environment(), cwd=self.top) as running:
                cell.until(lambda: (self.top / "pids").read_text() != before, WAIT_S, "the reload")
                if timeout == "1s":
                    put("/stray", a="later")
                    cell.until(lambda: self.out.read_text() == "later", WAIT_S, "the update")
                    self.assertIn("left running", running.complained())
                    self.assertIn("not reloaded", running.complained())
                running.signal(signal.SIGTERM)
                self.assertEqual(running.wait(), 0)

    @unittest.skipIf(NO_ROOT, "needs root")
    def test_no_check_starts_while_too_many_earlier_ones_cannot_be_killed(self):
        (self.top / "pids").touch()
        check = ("setpriv --reuid 65534 sh -c 'echo $$; exec sleep 999' >>pids & "
                 "until grep -qx $! pids; do sleep 0.01; done")
        self.addCleanup(self.end_strays)
        put("/strays", a="0")
        with cell.Running(["setpriv", "--bounding-set=-kill", "--inh-caps=-kill", cell.COORDCTL, "watch", "--render=out",
                           "/strays/a", "--settle=0", "--check", check], env=own.environment(), cwd=self.top) as running:
            for count in range(1, 9):
                running.line(count - 1, WAIT_S)
                put("/strays", a=str(count))
            cell.until(lambda: "8 earlier ones" in running.complained(), WAIT_S, "the refusal")
            self.assertEqual(self.out.read_text(), "7")


if __name__ == "__main__":
    cell.main()
