#!/usr/bin/env python3
"""coordctl backup, coordd verify and scheduled backups, with real servers."""

import contextlib
import ctypes
import os
import pathlib
import re
import select
import signal
import socket
import socketserver
import sqlite3
import threading
import time
import unittest
from unittest import mock

from support import cell, manual, small_disk, wire
from support.forwarding import Forwarder
from support.saved_state import mark

MISSING, LATER, CORRUPT, LOCKED, UNREACHABLE = 11, 12, 13, 14, 69
INVALID, THROTTLED, UNAVAILABLE = 1, 16, 22
NO_MOUNTS = small_disk.be_apart()


def nodes(path):
    with contextlib.closing(sqlite3.connect(path)) as db:
        return dict(db.execute("SELECT path, CAST(content AS BLOB) FROM node"))


def about(path, column):
    with contextlib.closing(sqlite3.connect(path)) as db:
        return db.execute(f"SELECT {column} FROM backup").fetchone()[0]


def contents(folder):
    return {path.name: path.read_bytes() for path in pathlib.Path(folder).iterdir()}


def request(server, download, min_revision=0, offset=0, close=0, min_slot=0):
    """One BackupRequest: the status, and the fields of the BackupPiece."""
    body = wire.message((1, download), (2, min_revision), (3, offset), (4, close),
                        (5, min_slot))
    reply = wire.call(server.address, "/coord.v1.Coord/Execute", wire.message((5, body)))
    answer = reply.messages[0]
    return wire.answer_status(answer), wire.fields(wire.fields(answer).get(20, [b""])[0])


class Proxy(socketserver.ThreadingTCPServer):
    """Forwards to a server, and passes its bytes through `midway` after the first piece."""
    daemon_threads = True

    def __init__(self, server, midway):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.target, self.midway = server, midway
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def finish_request(self, client, _):
        passed = 0
        with contextlib.suppress(OSError), \
                socket.create_connection(("127.0.0.1", self.target.port)) as server:
            while True:
                source = select.select([client, server], [], [])[0][0]
                data = source.recv(65536)
                if not data:
                    return
                passed += len(data)
                if source is server and passed > 400_000:
                    data = self.midway(self.target, data)
                (client if source is server else server).sendall(data)


class Case(unittest.TestCase):
    def begin(self, members, kind=cell.Cell, **more):
        self.cell = self.enterContext(kind(members=members, name="prod", **more))
        self.server = self.cell.servers[0]
        self.folder = pathlib.Path(self.cell.top, "backups")
        self.folder.mkdir()
        self.file = self.folder / "prod.backup"

    def fill(self):
        for i in range(5):
            self.cell.ok("put", f"/big{i}", "-", input="x" * 250_000)

    def verify(self, path, status=0, text="whole"):
        done = cell.run([cell.COORDD, "verify", path])
        self.assertEqual(done.returncode, status, done.stderr)
        self.assertIn(text, done.stderr if status else done.stdout)

    def back_up(self, *options):
        result = self.cell.json("backup", str(self.file), *options)
        self.verify(self.file, text=f"epoch {result['epoch']}, revision {result['revision']} of")
        return result

    def refused(self, status, text, *options):
        self.file.write_bytes(b"old")
        done = self.cell.ctl("backup", self.file, *options)
        self.assertEqual(done.returncode, status, done.stderr)
        self.assertIn(text, done.stderr)
        self.assertEqual(contents(self.folder), {self.file.name: b"old"})

    def through_proxies(self, midway):
        proxies = [self.enterContext(Proxy(server, midway)) for server in self.cell.servers]
        for proxy in proxies:
            self.addCleanup(proxy.shutdown)
        return "--endpoints=" + ",".join(f"127.0.0.1:{p.server_address[1]}" for p in proxies)

    def shrink_folder(self):
        cell.run(["mount", "-t", "tmpfs", "-o", "size=512k", "tmpfs", self.folder], check=True)
        self.addCleanup(cell.run, ["umount", "-l", self.folder])


class Download(Case):
    def test_a_backup_under_load_has_every_acknowledged_write(self):
        self.begin(3, options=cell.STEADY)
        leader = self.cell.leader()
        with cell.Writer(self.cell, "/w") as writer:
            for _ in range(3):
                writer.line(len(writer.lines()) + 20)
                acknowledged = {f"/w/{number}" for number in writer.acknowledged()}
                result = self.back_up("--endpoints", leader.address)
                self.assertLessEqual(acknowledged, set(nodes(self.file)))
                self.assertNotEqual(result["member"], leader.id)
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)
        self.assertEqual(self.file.stat().st_size, result["bytes"])

    def test_a_member_waits_until_it_has_the_requested_revision(self):
        self.begin(1)
        wanted = self.back_up()["revision"] + 1
        cell.stays(lambda: request(self.server, 7, wanted) == (0, {}), 0.3, "nothing is prepared")
        self.assertEqual(request(self.server, 8)[0], THROTTLED)
        self.cell.ok("put", "/late", "1")
        revision = cell.until(lambda: request(self.server, 7, wanted)[1].get(7), 20, "it is ready")
        self.assertGreaterEqual(revision[0], wanted)
        for offset in 1, 2**63:
            self.assertEqual(request(self.server, 7, offset=offset)[0], INVALID)
        self.assertEqual(request(self.server, 0)[0], INVALID)
        self.assertEqual(request(self.server, 8, offset=4096)[0], UNAVAILABLE)

    def test_a_member_waits_until_it_has_the_requested_slot(self):
        self.begin(1)
        self.back_up()
        wanted = about(self.file, "slot") + 1
        cell.stays(lambda: request(self.server, 7, min_slot=wanted) == (0, {}), 0.3,
                   "nothing is prepared")
        self.cell.ok("quota", "set", "/shop", "nodes=10")
        cell.until(lambda: request(self.server, 7, min_slot=wanted)[1].get(7), 20, "it is ready")

    def test_the_view_has_exact_paths_and_contents(self):
        self.begin(1)
        values = {"/ä b/it's": "ünï\n".encode(), "/ä b/binary": bytes(range(256))}
        for path, value in values.items():
            self.cell.ok("put", "--parents", path, "-", input=value, text=False)
        self.back_up()
        self.assertEqual(nodes(self.file), {"/": b"", "/ready": b"1", "/ä b": b"", **values})

    def test_the_file_is_not_much_larger_than_the_data(self):
        self.begin(1)
        cell.run([cell.HELPERS + "/filler", "make", "/n", "1000", "1024"],
                 env=self.cell.environment(), check=True)
        self.assertLess(self.back_up()["bytes"], 2 * 1000 * 1024)

    def test_a_second_download_waits_and_reports_progress(self):
        self.begin(1)
        request(self.server, 7)
        with self.cell.begin("backup", self.file) as second:
            cell.until(lambda: request(self.server, 7) and second.complained(), 20, "progress")
            request(self.server, 7, close=1)
            self.assertEqual(second.wait(), 0)
            self.assertRegex(second.complained(), r"\A(progress task=.*\n)+\Z")
            self.assertIn("percent=100", second.complained())

    def test_without_a_leader_only_a_stale_backup_works_and_never_a_quarantined_one(self):
        self.begin(3)
        source = self.cell.servers[self.back_up()["member"] - 1]
        self.cell.kill_all()
        source.start()
        source.wait_started()
        self.refused(UNREACHABLE, "no leader", "--deadline", "1s")
        self.back_up("--stale")
        self.assertIn("/ready", nodes(self.file))
        source.stop()
        mark(source.directory)
        self.verify(source.directory, CORRUPT, "quarantined")
        source.start()
        source.wait_started()
        self.refused(UNREACHABLE, "quarantined", "--stale")

    def test_another_member_takes_over_when_the_source_is_killed(self):
        def kill_the_first(server, data):
            if all(s.is_running() for s in self.cell.servers):
                server.kill()
            return data
        self.begin(3)
        self.fill()
        self.back_up(self.through_proxies(kill_the_first))
        self.assertEqual(sum(s.is_running() for s in self.cell.servers), 2)

    def test_a_pipe_gets_nothing_of_a_download_that_starts_again(self):
        self.begin(3)
        self.fill()
        first = threading.Lock()

        def spoil_the_first(_, data):
            if b"x" * 99 in data and first.acquire(blocking=False):
                return data.replace(b"x" * 99, b"y" * 99)
            return data

        self.file.write_bytes(self.cell.ok("backup", "-", self.through_proxies(spoil_the_first),
                                           text=False))
        self.assertTrue(first.locked())
        self.verify(self.file)

    def test_a_failed_download_leaves_the_existing_file(self):
        self.begin(1)
        self.fill()
        self.refused(UNREACHABLE, "checksum",
                     self.through_proxies(lambda _, data: data.replace(b"x" * 99, b"y" * 99)))
        self.refused(UNREACHABLE, "backup failed",
                     self.through_proxies(lambda server, data: server.kill() or data))
        self.assertNotIn("backup.partial", os.listdir(self.server.directory))

    def test_ctrl_c_leaves_the_existing_file(self):
        self.begin(1)
        self.fill()
        self.file.write_bytes(b"old")
        with self.cell.begin("backup", self.file, self.through_proxies(lambda *_: b""),
                             preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as run:
            cell.until(lambda: sum(map(len, contents(self.folder).values())) > 3, 20, "a piece")
            run.signal(signal.SIGINT)
            self.assertEqual(run.wait(), -signal.SIGINT)
        self.assertEqual(contents(self.folder), {self.file.name: b"old"})
        if cell.FULL:
            self.back_up()  # waits until the abandoned download gives way
        self.assertEqual(self.server.stop(), 0)

    def test_a_wrong_target_is_refused(self):
        self.begin(1)
        for target, status in (self.folder, 2), ("", 2), (self.folder / "a/b", 1):
            done = self.cell.ctl("backup", target)
            self.assertEqual(done.returncode, status, done.stderr)
            self.assertIn(str(target), done.stderr)

    @unittest.skipIf(NO_MOUNTS, NO_MOUNTS)
    def test_a_full_disk_at_either_end_is_an_error(self):
        self.begin(1, small_disk.SmallCell, size_mib=64)
        self.fill()
        self.shrink_folder()
        self.refused(1, "No space left on device")
        small_disk.fill_up(self.server)
        self.refused(UNREACHABLE, "space")
        self.assertNotIn("backup.partial", os.listdir(self.server.directory))
        self.assertEqual(self.cell.ok("get", "/ready"), "1\n")


def sealed(backup):
    """With the checksum of docs/internals/storage-format.md."""
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
    xxh3.restype, xxh3.argtypes = ctypes.c_uint64, [ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64]
    seal = 0
    for page in backup[:4096], backup[4096:8184], *(backup[at:at + 4096] for at in range(8192, len(backup), 4096)):
        seal = xxh3(page, len(page), seal)
    return backup[:8184] + seal.to_bytes(8, "little") + backup[8192:]


class Verify(Case):
    def test_damaged_and_foreign_files_are_refused(self):
        self.begin(1)
        self.back_up()
        good = self.file.read_bytes()
        for data, text in ((b"", "empty"), (good[:-1], "cut off"), (good + b"\0", "checksum"),
                           (good.replace(b"ready", b"reaDy"), "checksum"),
                           (b"text\n" * 999, "not a Coord backup"),
                           (contents(self.server.directory)["state.db"], "not a Coord backup")):
            self.file.write_bytes(data)
            self.verify(self.file, CORRUPT, text)
            self.assertEqual(contents(self.folder), {self.file.name: data})

    def test_what_could_not_be_checked_is_not_called_damaged(self):
        self.begin(1)
        self.verify(self.file, MISSING, "No such file")
        self.verify(self.folder / "not-mounted/file", MISSING, "No such file")
        self.verify(self.folder, MISSING, "not a data directory")
        self.verify("/dev/null", MISSING, "not a regular file")
        self.back_up()
        good = self.file.read_bytes()
        done = cell.run(["sh", "-c", 'TMPDIR="$1.missing" "$0" verify - <"$1"', cell.COORDD, self.file])
        self.assertEqual(done.returncode, 23, done.stderr)
        self.file.write_bytes(sealed(good[:60] + (100).to_bytes(4, "big") + good[64:]))
        self.verify(self.file, LATER, "has format 100")
        self.file.write_bytes(good)
        with contextlib.closing(sqlite3.connect(self.file)) as db, db:
            db.execute("UPDATE backup SET level = 100")
        self.file.write_bytes(sealed(self.file.read_bytes()))
        self.verify(self.file, LATER, "needs a newer coordd")

    def test_a_directory_is_checked_and_not_changed(self):
        self.begin(1, options=("--reserve-mib", "0", "--wal-mib", "1"))
        directory = pathlib.Path(self.server.directory)
        self.back_up()  # makes a checkpoint
        self.verify(directory, LOCKED, "running")
        self.server.kill()
        before = contents(directory)
        self.verify(directory)
        done = cell.run(["env", f"TMPDIR={self.folder}/missing", cell.COORDD, "verify", directory])
        self.assertEqual(done.returncode, 23, done.stderr)
        self.assertTrue(contents(directory) == before)
        for name, damage, text in (
                ("state.db", "UPDATE record SET checksum = 1", "checksum"),
                ("state.db", "DELETE FROM record WHERE substr(key, 1, 1) = x'04'", "state"),
                ("log.db", "UPDATE log SET checksum = 1 WHERE slot = 2", "log.db")):
            with contextlib.closing(sqlite3.connect(directory / name)) as db, db:
                db.execute(damage)
            self.verify(directory, CORRUPT, text)
            for file, data in before.items():
                (directory / file).write_bytes(data)


class Schedule(Case):
    def schedule(self, server, every, keep):
        self.assertEqual(server.stop(), 0)
        server.start("--backup-dir", self.folder, "--backup-every", every, "--backup-keep", keep)
        server.wait_started()

    def files(self, server):
        return sorted(self.folder.glob(f"prod-{cell.CELL_ID}-m{server.id}-*.backup"))

    def test_a_scheduled_backup_replaces_the_oldest_of_its_own_member(self):
        self.begin(3)
        self.file.write_bytes(b"old")
        other = self.cell.servers[1]
        self.schedule(other, "1d", "1")
        self.schedule(self.server, "1s", "2")
        oldest = cell.until(lambda: self.files(self.server), 20, "the first backup")[0]
        self.cell.ok("put", "/later", "1")
        self.cell.wait_agree()
        earlier = self.files(self.server)[-1]

        def is_replaced():
            self.cell.ok("put", "/later", str(time.time()))
            return not earlier.exists() and self.files(other)
        cell.until(is_replaced, 30, "it is replaced")
        self.assertEqual(self.server.stop(), 0)
        self.assertFalse(oldest.exists())
        self.assertEqual(len(self.files(self.server)), 2)
        self.assertEqual(len(contents(self.folder)), 4)
        for file in self.files(self.server) + self.files(other):
            self.verify(file)
            self.assertEqual(file.stat().st_mode & 0o777, 0o600)
        self.assertIn("/later", nodes(self.files(self.server)[-1]))

    def test_equal_backups_do_not_push_out_the_last_one_before_a_deletion(self):
        self.begin(1)
        self.cell.ok("put", "/precious", "1")
        self.schedule(self.server, "1s", "2")
        cell.until(lambda: len(self.files(self.server)) == 2, 20, "two backups")
        self.cell.ok("rm", "/precious")
        for number in range(4):
            newest = self.files(self.server)[-1]
            with self.cell.begin("lock", "--transient", f"/transient{number}") as holder:  # sessions and their nodes do not count
                holder.line()
                cell.until(lambda: self.files(self.server)[-1] != newest, 20, "another backup")
                holder.process.terminate()
                holder.wait()
        self.assertEqual(self.server.stop(), 0)
        self.assertEqual(["/precious" in nodes(file) for file in self.files(self.server)], [True, False])

    def test_a_restore_keeps_a_hold_of_the_level_and_a_clone_does_not(self):
        self.begin(1)
        self.cell.ok("level", "hold")
        self.back_up()
        for words in ("--first", "--no-wait"), ("--clone", "copy"):
            self.cell.kill_all()
            self.server.directory += words[0]
            cell.run([cell.COORDD, "restore", "--dir", self.server.directory, "--address", self.server.address, *words, self.file], check=True)
            self.cell.start()
            self.assertEqual("hold" in self.cell.ok("level").splitlines()[0], "--first" in words)

    def test_the_schedule_survives_a_restart(self):
        self.begin(1)
        self.schedule(self.server, "1h", "5")
        made = cell.until(lambda: self.files(self.server), 20, "the first backup")
        self.schedule(self.server, "1h", "5")
        cell.stays(lambda: self.files(self.server) == made, 1.5, "no backup is due")
        cell.until(lambda: re.search(r"backup +\d.* ago on member 1\n", self.cell.ctl("status").stdout),
                   20, "status shows the age")

    @unittest.skipIf(NO_MOUNTS, NO_MOUNTS)
    def test_a_failed_backup_deletes_nothing_and_is_retried(self):
        self.begin(1)
        self.fill()
        self.shrink_folder()
        old = self.folder / f"prod-{cell.CELL_ID}-m1-20200101T000000Z.backup"
        old.write_bytes(b"old")
        self.schedule(self.server, "1h", "1")
        cell.until(lambda: "No space left" in self.cell.ctl("status").stdout, 20, "it fails")
        self.assertEqual(self.files(self.server), [old])
        cell.run(["mount", "-o", "remount,size=8m", self.folder], check=True)
        cell.until(lambda: not old.exists(), 30, "the retry replaces it")
        self.verify(*self.files(self.server))


class CutOff(Case):
    def test_no_backup_misses_a_write_that_takes_no_revision(self):
        """Member 1 stops hearing the others, but still believes that it follows the leader."""
        self.begin(3)
        self.server.kill()
        port = cell.free_ports(1)
        gate = Forwarder(self.server.port, port)
        self.addCleanup(gate.close)
        for server in self.cell.servers[1:]:
            server.kill()
            server.start(*cell.STEADY)
        self.server.start("--listen", f"127.0.0.1:{port}", *cell.STEADY,
                          "--backup-dir", self.folder / "own", "--backup-every", "1s")
        others = self.cell.servers[1].address + "," + self.cell.servers[2].address
        self.cell.wait_ready()
        self.cell.move_leader(2)
        sequencer = self.cell.ok("lock", "--keep", "1h", "/ready").strip()
        self.cell.wait_agree()
        cell.until(lambda: list(self.folder.glob("own/*.backup")), 20, "a scheduled backup")

        gate.to = cell.free_ports(1)
        for silent in gate.pairs:
            silent.set()
        self.cell.endpoints = f"127.0.0.1:{port},{others}"
        self.cell.ok("--endpoints", others, "lock", "--renew", sequencer, "--keep", "2h")
        self.cell.ok("--endpoints", others, "quota", "set", "/shop", "nodes=10")
        acknowledged_ms = time.time() * 1000
        self.back_up()
        cell.until(lambda: "error backup" in self.server.said(), 20, "the scheduled one fails")
        for file in self.file, *self.folder.glob("own/*.backup"):
            if about(file, "time_ms") > acknowledged_ms + 1000 or file == self.file:
                self.assertTrue(b"shop" in file.read_bytes(), file)


class BadDisk(Case):
    """The state has 5 MB, and the disk hangs after the first of them."""

    def begin_and_hang(self):
        self.begin(1, options=("--reserve-mib", "0"))
        self.rewrite()
        self.fault = pathlib.Path(self.cell.top, "fault")
        self.fault.write_text("backup")
        self.server.kill()
        with mock.patch.dict(os.environ, COORD_FAILING_DISK=str(self.fault),
                             LD_PRELOAD=os.path.join(cell.HELPERS, "failing-disk.so")):
            self.server.start("--reserve-mib", "0", "--checkpoint-bytes", "4000000",
                              "--backup-dir", self.folder)
        self.server.wait_started()

    def rewrite(self):
        for i in range(20):
            self.cell.ok("put", f"/big{i}", "-", input=os.urandom(250_000), text=False)

    def wal_bytes(self):
        return os.path.getsize(os.path.join(self.server.directory, "state.db-wal"))

    def test_a_hung_disk_is_reported_and_does_not_hold_up_the_wal(self):
        self.begin_and_hang()
        cell.until(lambda: "disk of the backup hangs" in self.cell.ctl("status").stdout, 30,
                   "status reports it")
        self.assertRegex(self.server.said(), "error backup .*hangs")
        for _ in range(8):
            self.rewrite()
        self.assertLess(self.wal_bytes(), 25 * 2**20)
        self.fault.unlink()
        self.verify(*cell.until(lambda: list(self.folder.glob("*.backup")), 30, "the retry"))
        cell.until(lambda: "failed" not in self.cell.ctl("status").stdout, 20, "the error is gone")


def documented(heading):
    return manual.steps_by_heading("operate/backup.md")[heading]


class Manual(Case):
    def test_each_command_prints_what_the_manual_shows(self):
        self.begin(1)
        steps = [*documented("Make a backup"), *documented("Verify"),
                 *documented("Read a backup with sqlite3")]
        self.assertGreater(len(steps), 8)
        environment = {**self.cell.environment(), "PATH": cell.BIN + ":" + os.environ["PATH"]}
        for _, command, shown in steps:
            if "/var/lib/coord" in command:
                self.server.stop()
            done = cell.run(["sh", "-c", command.replace("/var/lib/coord", self.server.directory)],
                            env=environment, cwd=self.folder)
            self.assertEqual(done.returncode, 0, command + done.stderr)
            printed = re.sub(r"progress .*\n", "", done.stderr) + done.stdout
            self.assertEqual(re.sub(r"\d+", "N", printed).splitlines(),
                             [re.sub(r"\d+", "N", line) for line in shown], command)


if __name__ == "__main__":
    cell.main()
