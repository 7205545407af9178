#!/usr/bin/env python3
"""Plays the commands of the pages under docs/use, and of docs/reference/grpc.md."""

import os
import re
import shlex
import shutil
import subprocess

from support import cell, manual
from support.examples import build_example, build_program, read
from support.foreign_exports import consul, etcd


class Page(manual.Page):
    def setUp(self):
        super().setUp()
        self.scene(cell.Cell(1, options=cell.STEADY))
        self.names["127.0.0.1:7400"] = self.cell.endpoints

    def put(self, nodes):
        for path, content in nodes.items():
            self.cell.ok("put", "--parents", path, "-", input=content, text=isinstance(content, str))

    def start_program(self, heading):
        """Builds and starts the C program under the heading."""
        (self.folder / "main.c").write_text(self._real(self.documented(heading, "c"), ""))
        program = build_program(self.folder / "main.c", self.folder / "main", "-Wno-unused-parameter")
        return self.enterContext(cell.Running([program]))


class Elections(Page):
    PAGE = "use/elections.md"

    def test_a_program_leads_after_two_scripts(self):
        self.follow("Elections")
        program = self.start_program("Elections")
        self.cell.wait_in_line("/app/primary")
        self.cell.ok("resign", "/app/primary")
        self.assertEqual((self.running["two"].wait(), program.wait()), (76, 0))
        self.assertRegex(program.said(), r"^(leading as \S+:/app/primary\n){3}$")
        self.assertEqual(self.cell.ok("get", "/app/state").strip(), "ok")


class Watches(Page):
    PAGE = "use/watches.md"

    def test_a_script_and_a_program(self):
        self.follow("Following a configuration node")
        program = self.start_program("Following a configuration node")
        self.assertEqual(program.line(), "the setting is green")
        self.put({"/app/config": "red"})
        self.assertEqual(program.line(1), "the setting is red")


THROWS = """
#include <coord/coord.h>
#include <iostream>
#include <stdexcept>
struct Service {
    coord_error lead(coord_lock *) { throw std::runtime_error("no disk"); }
};
WORK
int main()
{
    Service service;
    coord_keeper *keeper;
    coord_lock *lock;
    if (coord_keeper_connect(nullptr, nullptr, nullptr, &keeper) != COORD_OK)
        return 1;
    std::cout << coord_error_name(coord_lead(keeper, "/throws", "", 0, nullptr, work, &service)) << ' ';
    std::cout << coord_error_name(coord_keeper_lock(keeper, "/throws", nullptr, 0, &lock)) << '\\n';
}
"""


class Library(Page):
    PAGE = "use/library.md"

    def test_a_lock(self):
        program = self.start_program("Acquiring a lock")
        self.assertEqual(program.wait(), 0)
        self.assertRegex(program.said(), r"^working under \S+:/jobs/report\n$")

    def test_the_leader_is_the_example_and_passes_its_test(self):
        self.assertEqual(self.documented("Leading", "c"), read("docs/examples/lead.c"))
        build_example("lead", self.folder)
        self.names["7450"] = str(cell.free_ports(1))
        self.assertIn("the leadership was lost", self.follow("Testing your program"))

    def test_linking(self):
        self.names.update({"build/release": os.path.dirname(cell.BIN), "docs/": cell.ROOT + "/docs/"})
        self.assertIn("we hold ", self.follow("Linking your program"))
        self.assertEqual((self.folder / "log.txt").read_text(), "one line\n")

    def test_a_leader_writes_once_more_after_its_stop(self):
        program = read("docs/examples/lead.c").replace("            return e;", "            break;")
        last = self.documented("A last write", "c")
        (self.folder / "main.c").write_text(program.replace("    return COORD_OK;", last + "    return COORD_OK;"))
        command = [build_program(self.folder / "main.c", self.folder / "main"), "/leader", "a"]
        leader = self.enterContext(cell.Running(command, env=self.cell.environment()))
        leader.line()
        leader.process.terminate()
        self.assertEqual((leader.wait(), self.cell.ok("get", "/demo/state").strip()), (0, "stopped"))

    def test_an_exception_in_the_work_ends_the_leadership(self):
        (self.folder / "main.cc").write_text(THROWS.replace("WORK", self.documented("The work must return", "cpp")))
        program = build_program(self.folder / "main.cc", self.folder / "main", "-lstdc++")
        done = cell.run([program], env=self.cell.environment())
        self.assertEqual((done.stdout, done.stderr), ("INTERNAL OK\n", "the leader has failed: no disk\n"))


class LibraryReference(Page):
    PAGE = "reference/library.md"

    def test_a_transaction_changes_all_or_nothing(self):
        def values():
            return [self.cell.ctl("get", "-o", "raw", path).stdout for path in ("/app/live", "/app/draft")]

        self.put({"/app/live": "old", "/app/draft": "new", "/app/frozen": ""})
        program = self.start_program("Transactions")
        self.assertEqual((program.wait(), values()), (1, ["old", "new"]))
        self.assertIn("part 1 has failed", program.complained())
        self.cell.ok("rm", "/app/frozen")
        self.assertEqual((cell.run([self.folder / "main"]).returncode, values()), (0, ["new", ""]))

    def test_the_recipe_for_children(self):
        self.assertRegex(self.follow("Following many children"),
                         r"(?m)^child-added +/jobs/two  revision \d+ ")
        self.assertEqual(self.cell.ctl("stat", "/jobs").returncode, 1)


class Locks(Page):
    PAGE = "use/locks.md"

    def test_a_cron_job_and_the_ways_to_wait(self):
        self.follow("Locks in scripts")
        self.names.update({"a:7400,b:7400,c:7400": self.cell.endpoints, "0 3 * * * /usr/bin": cell.BIN,
                           "/usr/local/bin/report": "echo reported"})
        self.assertEqual(self._script(self.documented("Locks in scripts", "crontab")), "reported\n")

    def test_a_url_as_a_name(self):
        self.follow("A URL or an e-mail address as a name")

    def test_kept_locks(self):
        self.assertIn("disk swap", self.follow("Kept locks"))
        self.assertIn("migrating\n", self.follow("Hold a lock across the steps of a CI job"))
        self.assertEqual(self.cell.json("locks")["locks"], [])


class CommandLine(Page):
    PAGE = "use/shell.md"

    def test_looking_around(self):
        self.follow("The command line")

    def test_a_script(self):
        printed = self.follow("Calling coordctl from a script")
        for line in ("present /shop \n", "content /shop/stock 9\n", "created /shop/sold one chair\n",
                     "created /shop/order-00", "├── sold  (9 bytes, "):
            self.assertIn(line, printed)

    def test_a_counter(self):
        script = self.documented("A counter", "sh")
        self.assertEqual(sorted(self._script(f"for i in 1 2 3; do ({script}) & done; wait").split()), ["1", "2", "3"])

    def test_a_barrier(self):
        script = self.documented("A barrier", "sh") + "coordctl ls /batch-7/arrived | wc -l"
        self.assertEqual(self._script(f"for name in a b c; do ({script}) & done; wait").split(), ["3"] * 3)

    def test_the_interactive_shell(self):
        """Types each line when the output of the one before is there."""
        self.put({"/app/port": "80"})
        shell = self.enterContext(self.cell.begin(stdin=subprocess.PIPE, text=True, cwd=self.folder))
        for line in self.documented("The interactive shell", "coordctl").splitlines():
            if typed := re.match(r"prod:\S+ \[.*?\]> (.*)", line):
                print(typed[1], file=shell.process.stdin, flush=True)
            elif not line.startswith("[1] started"):  # only on a terminal
                shown = re.sub(r"(revision|generation) \d+", r"\1 ...", line)
                cell.until(lambda: manual.shows(shell.said(), [shown]), 10, line)
        shell.process.stdin.close()
        self.assertEqual(shell.wait(), 0, shell.complained())
        self.assertIn(":/app/deploy", (self.folder / "sequencer.txt").read_text())


class Data(Page):
    PAGE = "use/data.md"

    def test_export_and_import(self):
        self.put({"/app/settings/key": b"\0\xff", "/app/settings/port": "8080"})
        self.names["revision 41"] = "revision ..."
        self.follow("Export and import")
        self.assertEqual(self.cell.ok("get", "/staging/settings/port"), "8080\n")

    def commit(self, files):
        """Commits and pushes a folder with exactly these files."""
        shutil.rmtree(self.folder / "settings", ignore_errors=True)
        for name, content in files.items():
            (self.folder / "settings" / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / "settings" / name).write_bytes(content)
        self._script("[ -e .git ] || { git init -q -b main; git init -q --bare origin; git remote add origin origin; }\n"
                     "git add settings; git -c user.name=t -c user.email=t@example.org commit -qm change\n"
                     "git push -q origin main")

    def publish(self):
        return cell.run(["sh", "-c", self.documented("Publish settings from git", "sh")], 120, **self._options())

    def published(self):
        return {name: self.cell.ok("get", "-o", "raw", f"/app/settings/{name}", text=False)
                for name in self.cell.ok("ls", "/app/settings").split()}

    def test_publishing_makes_the_nodes_equal_to_the_files_whatever_their_names(self):
        self.put({r"/app/settings/x\nput\t\057app\057primary\tb": "1", "/app/settings/port": "80", "/app/primary": "a"})
        self.commit({"port": b"8080\n", "empty": b"", "bytes": bytes(range(256))})
        self.follow("Publish settings from git")
        self.assertEqual(self.published(), {"port": b"8080\n", "empty": b"", "bytes": bytes(range(256))})
        self.assertEqual(self.cell.ok("get", "/app/primary"), "a\n")

    def test_a_job_publishes_only_the_tip_of_the_branch(self):
        self.commit({"port": b"1"})
        self.commit({"port": b"2"})
        self.follow("Publish settings from git")
        self._script("git checkout -q HEAD~1")
        self.assertEqual(self.publish().returncode, 0)
        self._script("rm -rf origin")
        self.assertNotEqual(self.publish().returncode, 0)
        self.assertEqual(self.published(), {"port": b"2"})

    def test_a_job_publishes_if_later_commits_leave_the_settings_alone(self):
        self.commit({"port": b"1"})
        self._script("echo bot >CHANGELOG; git add CHANGELOG")
        self.commit({"port": b"1"})
        self._script("git checkout -q HEAD~1")
        self.assertEqual(self.publish().returncode, 0)
        self.assertEqual(self.published(), {"port": b"1"})

    def test_imports_from_others(self):
        """Scripts print what etcdctl and consul would."""
        self.program("etcdctl", "printf %s " + shlex.quote(etcd({"/app/port": "1"})))
        self.program("consul", "printf %s " + shlex.quote(consul({"app/port": "2", "app/host": "h"})))
        self.follow("From etcd and Consul")
        self.assertEqual([self.cell.ok("get", path) for path in ("/app/port", "/staging/app/port")],
                         ["1\n", "2\n"])

    def test_a_backup_through_pipes(self):
        self.assertIn("records, whole", self.follow("Pipes and devices"))

    def test_find_and_grep(self):
        self.put({"/app/a.conf": "x", "/app/b": "Timeout = 5"})
        self.assertRegex(self.follow("Find and grep"), r"^/app/a.conf\n/app/b:1:Timeout = 5\n$")

    def test_a_deadlock(self):
        shells = {path: self.enterContext(self.cell.begin(stdin=subprocess.PIPE, text=True))
                  for path in ("/a", "/b")}
        for path, shell in shells.items():
            print("lock", path, file=shell.process.stdin, flush=True)
            shell.line()
        for path, shell in zip(("/b", "/a"), shells.values()):
            print("lock", path, file=shell.process.stdin, flush=True)
        self.names.update({text: "..." for text in (
            "7 (web1, pid 311)", "8 (web2, pid 954)", "2026-03-02T11:31:00.210Z", "2026-03-02T11:31:02.473Z")})
        self.follow("Who waits for whom")


class Render(Page):
    PAGE = "use/render.md"

    def test_a_file_a_folder_and_a_template(self):
        """nginx checks the draft. A script stands for systemctl, and a sleep for the running nginx."""
        self.put({"/app/config": "blue", "/app/conf.d/one": "1", "/app/port": str(cell.free_ports(1)),
                  "/app/servers/a": "127.0.0.1:81"})
        self.program("systemctl", 'echo "$@" >reloaded')
        nginx = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
        self.program("nginx", f'exec {nginx} -e stderr -p "$PWD" "$@"')
        temporary = "".join(f"{kind}_temp_path {self.folder};"
                            for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (self.folder / "nginx.tmpl").write_text(
            f"pid {self.folder}/test.pid; events {{ }} http {{ access_log off; {temporary}\n"
            + self.documented("Templates", "mustache").replace("listen ", "listen 127.0.0.1:") + "}\n")
        service = self.enterContext(cell.Running(["sleep", "600"]))
        (self.folder / "nginx.pid").write_text(str(service.process.pid))
        self.names.update({"/etc/nginx": str(self.folder), "/run": str(self.folder)})
        self.follow("Files that follow the cell")
        for name, text in (("app.conf", "blue"), ("reloaded", "reload app"), ("conf.d/one", "1"),
                           ("nginx.conf", "server 127.0.0.1:81; # a")):
            path = self.folder / name
            cell.until(lambda: path.exists() and text in path.read_text(), 10, name)
        self.assertEqual(service.wait(), -1, "SIGHUP")

    def test_a_version_that_does_not_start_stops_only_one_machine(self):
        self.put({"/app/config": "blue"})
        self.program("systemctl", "cp app.conf loaded; ! grep -q mistake loaded")
        (step,) = manual.steps_by_heading("use/render.md")["Reload one machine at a time"]
        folders, machines = [self.folder / name for name in "abc"], []
        for folder in folders:
            folder.mkdir()
            (folder / "loaded").touch()
            options = {**self._options(), "cwd": folder}
            machines.append(self.enterContext(cell.Running(["sh", "-c", "exec " + step.command], **options)))

        def count(version):
            return sum((folder / "loaded").read_text() == version for folder in folders)

        cell.until(lambda: count("blue") == 3, 30, "all machines run the first version")
        self.put({"/app/config": "mistake"})
        cell.until(lambda: all("exit" in machine.complained() for machine in machines), 30, "each machine has had its turn")
        self.assertEqual((count("mistake"), count("blue")), (1, 2))
        self.put({"/app/config": "green"})
        cell.until(lambda: count("green") == 3, 60, "all machines run the next version")
        cell.until(lambda: not self.cell.json("locks")["locks"], 30, "the last reload has ended")

    def test_machines_reload_one_at_a_time(self):
        """Each machine is a folder. Its restart lasts until the test lets it end."""
        self.put({"/app/config": "blue"})
        self.program("systemctl", "touch began; until [ -e may-end ]; do sleep 0.05; done; cp app.conf loaded")
        (step,) = manual.steps_by_heading("use/render.md")["Reload one machine at a time"]
        self.follow("Reload one machine at a time")
        cell.until((self.folder / "began").exists, 30, "the first machine reloads")
        second = self.folder / "second"
        second.mkdir()
        (second / "may-end").touch()
        self.enterContext(cell.Running(["sh", "-c", "exec " + step.command], **{**self._options(), "cwd": second}))
        self.cell.wait_in_line("/app/reload")
        self.assertFalse((second / "began").exists())
        (self.folder / "may-end").touch()
        for loaded in self.folder / "loaded", second / "loaded":
            cell.until(lambda: loaded.exists() and loaded.read_text() == "blue", 30, loaded)
        cell.until(lambda: not self.cell.json("locks")["locks"], 30, "both reloads have ended")

    def test_mode_holds_for_a_file_that_exists(self):
        self.put({"/app/config": "blue"})
        self._script("echo old >old.conf; chmod 644 old.conf; for file in old.conf new.conf; do "
                     "coordctl watch --once --mode 600 --render $file /app/config; done")
        self.assertEqual(self._script("stat -c %a old.conf new.conf; cat old.conf"), "600\n600\nblue")


class Grpc(Page):
    PAGE = "reference/grpc.md"

    def test_the_example(self):
        """It passes over a server that is down and the followers."""
        own = self.scene(cell.Cell(3, options=cell.STEADY))
        addresses = [self.endpoints, *(server.address for server in [*own.followers(), own.leader()])]
        self.names.update({"127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402": ",".join(addresses),
                           "-I proto": f"-I {cell.ROOT}/proto"})
        (self.folder / "execute.py").write_text(
            self.documented("Reads and writes without a session", "python"))
        self.follow("Reads and writes without a session")


if __name__ == "__main__":
    cell.main()
