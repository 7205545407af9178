#!/usr/bin/env python3
"""Plays docs/use/history.md."""

from support import cell, manual, past, secure

# The page's commands run on a terminal, as users.
COORDCTL = """export COORD_TLS={}
exec python3 -c 'import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))' {} "$@" </dev/null"""


class History(manual.Page):
    PAGE = "use/history.md"

    def setUp(self):
        super().setUp()
        own = self.scene(secure.Secured(1, options=cell.STEADY))
        own.ok("acl", "set", "/", "known=write", "oncall=admin")
        self.users = {name: ("--tls-dir", str(own.certs.user(name))) for name in ("ci", "oncall", "web")}
        self.program("coordctl", COORDCTL.format(self.users["oncall"][1], cell.COORDCTL))
        self.names |= dict.fromkeys(("Jan 2 09:14", "Jan 8 11:30", "Jan 8 11:42", "Jan 2 09:00"), "...")
        self.names |= dict.fromkeys(("build-3, pid 311", "ops-1, pid 954", "ops-1, pid 977", "ops-1, pid 60"), "...")
        self.names |= dict.fromkeys(("host-b, pid 812", "01:40:07  03:14:55  3h 2m", "1h 34m  29", "52-91"), "...")
        self.names |= {"5054 changes take 2.1": "... changes take ...", "5052": "5052"}

    def write(self, user, path, value):
        return self.cell.json(*self.users[user], "put", "-p", path, value)

    def test_from_start_to_end(self):
        own = self.cell
        own.ok("import", "-", "/app/conf", input=past.export_of({f"/{i}": "x" for i in range(5051)}))
        conf = own.ok("export", "/app/conf")
        self.names["17"] = str(self.write("ci", "/app/port", "8080")["content_generation"])
        words = "elect", "/app/primary", "--value", "host-b:80", "--", "sh", "-c", "echo; exec sleep 600"
        with own.begin(*self.users["web"], *words) as leader:
            leader.line()
            self.names["03:12"] = past.utc(self.write("ci", "/ready", "1")["modified_ms"])
            own.ok(*self.users["oncall"], "unlock", "--force", "/app/primary")
            leader.wait()
        self.names["2h"] = past.utc(self.write("ci", "/ready", "1")["modified_ms"])
        own.ok("backup", f"{self.folder}/prod.backup")
        revision = self.write("oncall", "/app/port", "8081")["content_generation"]
        self.names |= {"41": str(revision), "52": str(revision + 1)}

        self.follow("History and undo")
        self.assertEqual(own.ok("export", "/app/conf"), conf)
        self.follow("Find a change")
        self.assertRegex(self.follow("Read the past"), r"(?s)^8080\n.*primary.*exported")
        self.follow("Take a mistake back")
        self.assertEqual(own.ok("get", "/app/port"), "8080\n")

        self.write("ci", "/app/motd", "hunter2")
        self.follow("Remove a secret")
        self.assertNotIn("hunter2", own.ok("history", "/app/motd", "--json"))

        own.ok("rm", "-r", "/app/conf")
        self.follow("Go further back")
        self.assertEqual(own.ok("export", "/app/conf"), conf)


if __name__ == "__main__":
    cell.main()
