#!/usr/bin/python3
"""import FOLDER PATH, import --delete and diff PATH FOLDER."""

import asyncio
import contextlib
import json
import os
import pathlib
import pty
import random
import signal
import socket
import subprocess
import tempfile
import threading
import time
import unittest

from exports import exported, own
from support import batches, cell, outside
from support.foreign_exports import etcd

SYNC = "--overwrite", "--delete"
NAMES = ["a", "a b", "a ", " a", "a.b", "-r", "--", "...", ".hidden", ".gitignore", "é", "e\u0301", "😀", "*", "$(x)"]
NAMES += ["'", '"', "\\", r"a\nput\t\057x", "%2F", "#", "ls", "local", "\u202e", "n" * 255]


def setUpModule():
    unittest.enterModuleContext(own)


def fill(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    return str(folder)


def files_of(folder):
    found = (path for path in folder.rglob("*") if path.is_file() and path.name != ".coordctl-files")
    return {str(path.relative_to(folder)): path.read_bytes() for path in found}


def random_tree(rng, depth=0):
    files = {}
    for name in rng.sample(NAMES, rng.randint(1, 6)):
        if depth < 3 and rng.random() < 0.4:
            files |= {f"{name}/{below}": value for below, value in random_tree(rng, depth + 1).items()}
        else:
            files[name] = rng.choice([b"", b"\n", b"one\n", b"a\r\nb\r\n", rng.randbytes(rng.randint(1, 99))])
    return files | ({".coordctl-value": b"own %d\n" % rng.randrange(3)} if rng.random() < 0.3 else {})


class Case(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.top = "/" + self.id().rpartition(".")[2]

    def folder(self, files):
        return fill(pathlib.Path(tempfile.mkdtemp(dir=self.scratch)), files)

    def nodes(self):
        return {path[len(self.top) :]: value for path, value in exported(self.top).items()}

    def events(self):
        return own.json("history", "-r", self.top)["events"]

    def refused(self, code, cause, *words, **options):
        before = self.events()
        done = own.ctl("import", *words, **options)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(cause, done.stderr)
        self.assertEqual(self.events(), before)


class Files(Case):
    def test_files_become_nodes_and_markers_do_not(self):
        skipped = [".git/config", "d/.git", ".coordctl-files", "d/.coordctl-new/x", "d/.f.coordctl-reload"]
        folder = self.folder(dict.fromkeys(skipped, b"no") | {"d/.coordctl-value": b"own\n", "d/e/f": b"1"})
        os.symlink("d/e", folder + "/link")
        own.ok("import", folder + "/", self.top)
        self.assertEqual(
            self.nodes(), {"": b"", "/d": b"own\n", "/d/e": b"", "/d/e/f": b"1", "/link": b"", "/link/f": b"1"}
        )

    def test_files_are_exact_and_trim_cuts_only_a_text_of_one_line(self):
        cut = {"lf": b"a\n", "crlf": b"a\r\n", "blank": b"\n"}
        exact = {"two": b"a\nb\n", "open": b"a\nb", "gap": b"a\n\n", "nul": b"\0\n", "latin": b"\xe9\n", "empty": b""}
        own.ok("import", self.folder(cut | exact), self.top)
        self.assertEqual(self.nodes(), {"": b""} | {"/" + name: value for name, value in (cut | exact).items()})
        cut["full"] = b"x" * 262144 + b"\n"
        folder = self.folder(cut | exact)
        own.ok("import", "--trim", "--overwrite", folder, self.top)
        wanted = {name: value.rstrip() for name, value in cut.items()} | exact
        self.assertTrue(self.nodes() == {"": b""} | {"/" + name: value for name, value in wanted.items()})
        own.ok("diff", "--trim", self.top, folder)

    def test_gitkeep_is_skipped_and_its_directory_stays(self):
        own.ok("import", self.folder({"list/a": b"1", "emptied/b": b"2"}), self.top)
        own.ok("put", self.top + "/list/.gitkeep", "")
        folder = self.folder({"list/a": b"1", "list/.gitkeep": b"", "emptied/.gitkeep": b"", "new/.gitkeep": b"note"})
        own.ok("import", *SYNC, folder, self.top)
        self.assertEqual(self.nodes(), {"": b"", "/list": b"", "/list/a": b"1", "/emptied": b"", "/new": b""})

    def test_the_stand_ins_of_git_crypt_and_lfs_need_bytes(self):
        own.ok("put", "-p", self.top + "/d/file", "in use")
        pointer = b"version https://git-lfs.github.com/spec/v1\noid sha256:" + b"0" * 64 + b"\nsize 12\n"
        for cause, content in ("git-crypt", b"\0GITCRYPT\0" + bytes(range(20))), ("LFS", pointer):
            for name, path in ("d/file", "/d/file"), ("d/.coordctl-value", "/d"):
                folder = self.folder({name: content, "a": b"1"})
                for options in SYNC, ("--trim", *SYNC):
                    self.refused(2, cause, *options, folder, self.top)
                self.refused(2, "--bytes", *SYNC, folder, self.top)
                own.ok("import", "--bytes", "--overwrite", folder, self.top)
                self.assertEqual(self.nodes()[path], content)
        own.ok("import", *SYNC, self.folder({"about": b"See " + pointer}), self.top)

    def test_a_bad_file_prevents_all_writes(self):
        own.ok("put", self.top, "")
        (self.scratch / "secret").write_text("x")
        for cause, make in (
            ("leaves the folder", lambda at: at.symlink_to("../secret")),
            ("leaves the folder", lambda at: at.symlink_to(self.scratch)),
            ("skipped file", lambda at: at.symlink_to(".git/config")),
            ("no file", lambda at: at.symlink_to("missing")),
            ("contains it", lambda at: at.symlink_to(".")),
            ("special file", lambda at: os.mkfifo(at.as_posix())),
            ("no regular file", lambda at: at.with_name(".coordctl-value").mkdir()),
            ("control character", lambda at: at.with_name("z\n").touch()),
            ("control character", lambda at: at.with_name("z\x85").touch()),
            ("not UTF-8", lambda at: at.with_name("z\udce9").touch()),
            ("64 levels", lambda at: at.joinpath(*"d" * 63).mkdir(parents=True)),
            ("262144 bytes", lambda at: at.write_bytes(b"x" * 262145)),
        ):
            with self.subTest(cause):
                folder = self.folder({str(i): b"" for i in range(130)} | {".git/config": b"token"})
                make(pathlib.Path(folder, "z"))
                self.refused(2, cause, folder, self.top, errors="replace")
        self.refused(2, "needs a path", self.folder({"a": b""}))

    def test_a_folder_above_the_limit_is_refused_before_the_first_write(self):
        own.ok("put", self.top, "")
        folder = self.folder({"0": bytes(256 << 10)})
        for i in range(1, 1025):
            os.link(f"{folder}/0", f"{folder}/{i}")
        self.refused(2, "the limit is 256 MiB", folder, self.top)

    def test_random_trees_come_back_from_render(self):
        path = self.top + "/in"
        for name in "in ", "in2/a", "i":
            own.ok("put", "-p", f"{self.top}/{name}", "outside")
        before = self.events()
        for seed in range(cell.sized(12, 300)):
            with self.subTest(seed=seed):
                files, out = random_tree(random.Random(f"{cell.SEED} {seed}")), self.scratch / str(seed)
                folder = self.folder(files)
                own.ok("import", *SYNC, folder, path)
                own.ok("watch", "--once", "--render", str(out), "-r", path)
                self.assertEqual(files_of(out), files)
                own.ok("diff", path, folder)
                self.assertEqual(own.json("import", "--delete", str(out), path)["transactions"], 0)
                others = [e for e in self.events() if not (e["path"] + "/").startswith(path + "/")]
                self.assertEqual([e for e in others if e not in before], [])


class Changes(Case):
    def test_a_preview_shows_what_one_transaction_then_does(self):
        old = self.folder({"same": b"s\n", "port": b"80\n", "old/a": b"1", "d/.coordctl-value": b"v", "d/x": b""})
        self.assertIn(f"Only in {old}: {self.top}/port", own.ctl("diff", self.top, old).stdout)
        own.ok("import", old, self.top)
        new = self.folder({"same": b"s\n", "port": b"81\n", "new": b"n", "d/x": b""})
        before = self.events()
        self.refused(1, "exists with other content", new, self.top, "--delete")
        changes = [("update", "/d"), ("create", "/new"), ("update", "/port"), ("delete", "/old/a"), ("delete", "/old")]
        lines = own.ok("import", "--dry-run", *SYNC, new, self.top).splitlines()
        self.assertEqual(lines[:-1], [f"{verb}  {self.top}{path}" for verb, path in changes])
        self.assertRegex(own.ctl("diff", self.top, new).stdout, r"\n-80\n\+81\n")
        shown = json.loads(own.ctl("diff", "--json", self.top, new).stdout)["changes"]
        self.assertCountEqual([c["path"] for c in shown], [self.top + path for _, path in changes])
        self.assertEqual(self.events(), before)
        self.assertEqual(
            own.ok("import", *SYNC, new, self.top), "1 created, 2 updated, 2 deleted, 3 unchanged, 0 skipped\n"
        )
        events = self.events()[len(before) :]
        self.assertCountEqual([e["path"] for e in events], [self.top + path for _, path in changes])
        self.assertEqual(len({e["revision"] for e in events}), 1)
        own.ok("diff", self.top, new)

    def test_two_mib_are_one_transaction(self):
        for count, transactions in (8, 1), (9, 9):
            folder = self.folder({str(i): bytes([count]) * (256 << 10) for i in range(count)})
            self.assertEqual(own.json("import", *SYNC, folder, self.top)["transactions"], transactions)

    def test_a_large_import_deletes_last_and_a_second_run_finishes_it(self):
        own.ok("import", self.folder({"0-old": b""}), self.top)
        folder = self.folder({f"n{i}": b"" for i in range(400)})
        own.ok("quota", "set", self.top, "nodes=200")
        self.assertIn("confirmed 128 of 401", own.ctl("import", *SYNC, folder, self.top).stderr)
        self.assertIn("/0-old", self.nodes())
        own.ok("quota", "rm", self.top)
        self.assertIn("took several transactions (3)", own.ok("import", *SYNC, folder, self.top))
        self.assertEqual(self.events()[-1]["path"], self.top + "/0-old")
        own.ok("diff", self.top, folder)

    def test_nothing_is_deleted_beside_a_transaction_that_is_refused(self):
        """The second round has room for the last writes, which exceed the quota, and for the first deletes."""
        old = {f"old{i}": b"" for i in range(200)}
        own.ok("import", self.folder(old), self.top)
        own.ok("quota", "set", self.top, "nodes=400")
        folder = self.folder({f"n{i}": b"" for i in range(256)})
        self.assertIn("confirmed 128 of 456", own.ctl("import", *SYNC, folder, self.top).stderr)
        self.assertLessEqual({f"/{name}" for name in old}, set(self.nodes()))

    def test_delete_leaves_what_programs_use(self):
        folder = self.folder({"port": b"80"})
        own.ok("put", "-p", self.top + "/a/gone", "1")
        self.enterContext(own.begin("create", "-e", self.top + "/a/ephemeral", "1")).line()
        self.enterContext(own.begin("lock", "--shared", self.top + "/b/c/held")).line()
        self.enterContext(own.begin("elect", self.top + "/primary", "--value", "me")).line()
        own.ok("lock", "--keep", "1h", self.top + "/kept")
        own.ok("lock", "--once-per", "1d", self.top + "/job", "--", "true")
        before = own.ok("find", self.top).split()
        done = own.ctl("import", *SYNC, folder, self.top)
        self.assertEqual(done.stdout, "1 created, 0 updated, 1 deleted, 1 unchanged, 5 skipped\n", done.stderr)
        for kind, count in ("job records", 1), ("leaders' values", 1), ("ephemeral nodes", 1), ("locked nodes", 2):
            self.assertIn(f"{kind} skipped: {count}", done.stderr)
        self.assertEqual(
            set(before) ^ set(own.ok("find", self.top).split()), {self.top + "/a/gone", self.top + "/port"}
        )
        own.ok("diff", self.top, folder)

    def test_delete_takes_an_export_but_no_empty_or_unbounded_source(self):
        own.ok("put", "-p", self.top + "/a", "1")
        saved = own.ok("export", self.top)
        own.ok("put", self.top + "/b", "2")
        for folder in self.folder({}), self.folder({".git/HEAD": b"x", "d/.coordctl-files": b""}):
            self.refused(1, "the source is empty", *SYNC, folder, self.top)
        self.refused(1, "the source is empty", *SYNC, input=saved.splitlines()[0])
        self.refused(2, "no nodes", *SYNC, "-", self.top, input="")
        self.refused(2, "--prefix", *SYNC, input=saved + '{"path":"/other","content":"1"}')
        self.refused(2, "ends with a slash", *SYNC, self.folder({"a": b"1"}), "/ls/local/")
        own.ok("import", "--delete", input=saved)
        self.assertEqual(self.nodes(), {"": b"", "/a": b"1"})

    def test_delete_refuses_the_root(self):
        own.ok("put", "-p", self.top + "/a", "1")
        folder, keys = self.folder({"port": b"80"}), etcd({"one/a": "1", "two/b": "2"})
        for root in "/", "/ls/local":
            self.refused(2, "--delete", *SYNC, folder, root)
            self.refused(2, "--delete", *SYNC, "-", root, input='{"path":"/x","content":"1"}')
        self.refused(2, "--delete", *SYNC, "--prefix", "/", input=keys)
        own.ok("import", *SYNC, "--prefix", "/", "-", self.top, input=keys)

    def test_an_empty_directory_loses_no_children_without_gitkeep(self):
        own.ok("import", self.folder({"port": b"80", "a/db/host": b"h"}), self.top)
        folder = pathlib.Path(self.folder({"port": b"81"}))
        (folder / "a/db").mkdir(parents=True)
        (folder / "never-filled").mkdir()
        for words in SYNC, ("--dry-run", *SYNC):
            self.refused(1, "/a/db", *words, str(folder), self.top)
        self.refused(1, ".gitkeep", *SYNC, str(folder), self.top)
        own.ok("import", "--overwrite", str(folder), self.top)
        (folder / "a/db/.gitkeep").touch()
        own.ok("import", *SYNC, str(folder), self.top)
        self.assertEqual(set(self.nodes()), {"", "/port", "/a", "/a/db", "/never-filled"})

    def test_delete_refuses_a_filtered_answer_of_etcd(self):
        own.ok("put", "-p", self.top + "/old", "1")
        whole, filtered = etcd({"app/a": "1"}), etcd({"app/b": "2"}, count=2)
        words = "--prefix", "app/", "-", self.top
        for given in filtered, whole + filtered, filtered + whole:
            self.refused(2, "count", *SYNC, *words, input=given)
        own.ok("import", *words, input=filtered)
        own.ok("import", *SYNC, *words, input=whole)
        self.assertEqual(self.nodes(), {"": b"", "/a": b"1"})

    def test_a_past_election_is_an_ordinary_node_and_diff_names_a_present_one(self):
        own.ok("mkdir", self.top)
        own.ok("mkdir", self.top + "/past")
        own.ok("elect", self.top + "/past", "--value", "a", "--", "true")
        self.enterContext(own.begin("elect", self.top + "/present", "--value", "me")).line()
        folder = self.folder({"past": b"db", "present": b"db"})
        self.assertRegex(own.ctl("diff", self.top, folder).stdout, r"/past\n(.*\n)+\+db")
        own.ok("import", *SYNC, folder, self.top)
        self.assertEqual([own.ok("get", self.top + name) for name in ("/past", "/present")], ["db\n", "me\n"])
        done = own.ctl("diff", self.top, folder)
        self.assertEqual((done.returncode, done.stdout), (0, ""))
        self.assertIn("leaders' values skipped: 1", done.stderr)

    def test_delete_succeeds_beside_short_locks(self):
        """The locks are on transient nodes, and on permanent ones that the import wants to delete."""
        own.ok("mkdir", "-p", self.top + "/locks")
        ends = threading.Event()

        def lock(name):
            while not ends.is_set():
                own.ctl("shell", input=f"lock {self.top}/{name}\nunlock {self.top}/{name}\n" * 20)

        for name in "locks/a", "locks/b", "old/held":
            locker = threading.Thread(target=lock, args=[name])
            locker.start()
            self.addCleanup(locker.join)
        self.addCleanup(ends.set)
        failures = []
        for number in range(cell.sized(20, 100)):
            own.ctl("mkdir", "-p", self.top + "/old/held")
            own.ok("put", self.top + "/gone", "1")
            done = own.ctl("import", *SYNC, self.folder({"port": b"%d" % number}), self.top)
            nodes = own.ok("ls", self.top).split()
            if done.returncode != 0 or "gone" in nodes or own.ok("get", self.top + "/port") != f"{number}\n":
                failures.append(done.stderr)
        self.assertEqual(failures, [])

    def test_a_hidden_node_prevents_only_the_imports_that_concern_it(self):
        stranger = f"--endpoints=[::ffff:127.0.0.1]:{own.servers[0].port}"
        files = {str(i): b"" for i in range(200)}
        own.ok("put", "-p", self.top + "/z", "secret")
        own.ok("acl", "set", self.top + "/z", "alice=write")
        self.refused(1, "unreadable child", stranger, *SYNC, self.folder(files), self.top)
        self.refused(1, "permission denied", stranger, self.folder(files | {"z": b""}), self.top)
        own.ok("import", stranger, self.folder(files), self.top)

    def test_a_long_import_draws_its_progress_on_a_terminal(self):
        # Progress appears after a second, so the import gets only short turns until it does.
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        os.set_blocking(ours, False)
        words = [cell.COORDCTL, "import", self.folder({str(i): b"" for i in range(3000)}), self.top]
        with subprocess.Popen(
            words, stderr=theirs, stdout=subprocess.DEVNULL, env=own.environment() | {"TERM": "xterm"}
        ) as process:
            os.close(theirs)
            shown = b""
            while process.poll() is None and b"\r" not in shown:
                process.send_signal(signal.SIGSTOP)
                time.sleep(0.55)
                process.send_signal(signal.SIGCONT)
                time.sleep(0.002)
                with contextlib.suppress(OSError):
                    shown += os.read(ours, 4096)
        self.assertRegex(shown, rb"\r(scan|read|import) ")
        self.assertEqual(process.returncode, 0)


class Size(Case):
    def many(self, count, width):
        return self.folder({f"{i // width}/{i}": b"%d\n" % i for i in range(count)})

    def requests(self, *words):
        """Returns the answer and the number of requests, each of which takes at most one round trip."""
        counted = []

        async def serve(reader, writer):
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", own.servers[0].port)
            answers, decoder = asyncio.create_task(batches.copy(far_reader, writer)), batches.Requests()
            with contextlib.closing(far_writer), contextlib.suppress(OSError, asyncio.IncompleteReadError):
                far_writer.write(await reader.readexactly(batches.PREFACE_BYTES))
                while True:
                    head = await reader.readexactly(batches.FRAME_HEAD_BYTES)
                    body = await reader.readexactly(int.from_bytes(head[:3], "big"))
                    counted.extend(decoder.of_frame(head, body))
                    far_writer.write(head + body)
            await answers

        async def run():
            listener = socket.create_server(("127.0.0.1", 0))
            port = listener.getsockname()[1]
            env = own.environment() | outside.only(port, port)
            async with await asyncio.start_server(serve, sock=listener):
                return await asyncio.to_thread(cell.run, [cell.COORDCTL, "--json", *words], env=env)

        done = asyncio.run(run())
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout), len(counted)

    def test_ten_thousand_files_take_at_most_200_round_trips(self):
        folder = self.many(10000, 200)
        answer, count = self.requests("import", *SYNC, folder, self.top)
        cell.measured("requests of a first import", count)
        self.assertEqual(answer["created"], 10051)
        self.assertTrue(answer["transactions"] <= count <= 200, count)
        last_change = "history", "--events", "-r", "-n", "1", self.top  # other tests' sessions still expire
        before = own.json(*last_change)["events"]
        for options in SYNC, ():
            answer, count = self.requests("import", *options, folder, self.top)
            cell.measured("requests of an unchanged import", count)
            self.assertEqual((answer["unchanged"], answer["transactions"]), (10051, 0))
            self.assertTrue(50 <= count <= 200, count)
        self.assertEqual((len(before), own.json(*last_change)["events"]), (1, before))
        answer, count = self.requests("import", "--trim", *SYNC, folder, self.top)
        cell.measured("requests of an import that changes every file", count)
        self.assertEqual(answer["updated"], 10000)
        self.assertTrue(answer["transactions"] <= count <= 200, count)

    def cost(self, count):
        """The processor seconds and KiB of a first and an unchanged import of one directory."""
        folder, seconds, memory = self.many(count, count), 0, 0
        for name in "first", "unchanged":
            words = [cell.COORDCTL, "import", *SYNC, folder, f"{self.top}/{count}"]
            began = time.monotonic()
            with subprocess.Popen(words, stdout=subprocess.DEVNULL, env=own.environment()) as process:
                _, process.returncode, usage = os.wait4(process.pid, 0)
            self.assertEqual(process.returncode, 0)
            cell.measured(f"{name} import of {count} files: seconds", time.monotonic() - began)
            cell.measured(f"{name} import of {count} files: KiB, at least those of this test", usage.ru_maxrss)
            seconds, memory = seconds + usage.ru_utime + usage.ru_stime, max(memory, usage.ru_maxrss)
        return seconds, memory

    def test_time_and_memory_grow_in_line_with_the_size(self):
        # Four times the files would cost sixteen times as much if the work were quadratic.
        count = cell.sized(4000, 100000)
        (seconds, memory), (more_seconds, more_memory) = self.cost(count // 4), self.cost(count)
        self.assertLess(more_seconds, 8 * seconds + 1)
        self.assertLess(more_memory, 5 * memory)


if __name__ == "__main__":
    cell.main()
