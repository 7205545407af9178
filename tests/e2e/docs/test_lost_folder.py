#!/usr/bin/env python3
"""A roll-out without the cell's own folder changes nothing, and the manual's steps replace a folder that is lost."""

import shutil

from support import cell, hosts

HOSTS = "a.example b.example c.example"


class LostFolder(hosts.Hosts):
    PAGE = "operate/routine.md"

    def setUp(self):
        super().setUp()
        self.names |= {" d.example e.example": "", "in a b c d e": "in a b c"}
        self.follow("Roll out the files")

    def files(self):
        return {path: path.is_file() and path.read_bytes() for path in self.folder.rglob("*")}

    def admits_the_operator(self, server):
        return cell.run([cell.COORDCTL, "--endpoints", server, "ls", "/"], **self._options()).returncode == 0

    def test_a_roll_out_without_the_cells_folder_changes_nothing(self):
        self.sh(f"coordctl setup prod {HOSTS} && ./roll-out {HOSTS} && mv prod away")
        for mistake, said, code in (
            ("true", "Run this in the directory...", 2),
            ("mkdir prod && cp away/coordd.conf prod", "Run this in the directory...", 2),
            (f"rm -r prod && coordctl setup prod {HOSTS}", "... has the settings of another cell.", 1),
        ):
            self.sh(mistake)
            before = self.files()
            self.sh(f"./roll-out {HOSTS}", said, f"(exit {code})")
            self.assertEqual(self.files(), before, mistake)

    def test_a_roll_out_repairs_empty_settings_and_reports_a_failed_sync(self):
        self.sh(f"coordctl setup prod {HOSTS} && : >a/etc/coordd.conf && ./roll-out {HOSTS}")
        self.sh("cmp a/etc/coordd.conf prod/member-1/coordd.conf")
        self.program("sync", "exit 1")
        self.sh(f"./roll-out {HOSTS}", "(exit 1)")

    def test_the_new_ca_stays_when_its_steps_are_repeated(self):
        self.sh(f"coordctl setup prod {HOSTS} && ./roll-out {HOSTS} && mv prod lost")
        self.sh("mkdir prod && : >prod/coordd.conf")  # A failed ssh leaves this.
        self.follow("Trust both CAs")
        self.sh("cp prod/ca/cert.pem first.pem")
        self.follow("Trust both CAs")
        self.sh("cmp prod/ca/cert.pem first.pem && diff -B prod/member-1/coordd.conf lost/member-1/coordd.conf")

    def test_a_holder_keeps_its_lock_while_a_lost_ca_is_replaced(self):
        self.set_up()
        self.sh("for name in alice bob; do coordctl cert user prod $name && cp -rL prod/$name .; done")
        self.sh(f"coordctl acl set / admin=admin alice=write && coordctl cert revoke prod bob && ./roll-out {HOSTS}")
        self.sh("cp -r alice old")
        holder = self.enterContext(
            cell.Running([cell.COORDCTL, "--tls-dir", "alice", "lock", "/job"], **self._options())
        )
        sequencer = holder.line()
        shutil.rmtree(self.folder / "prod")

        def restart(refused):
            self.follow("Restart the servers")
            self.sh(f"coordctl --tls-dir alice check {sequencer}")
            self.sh(f"coordctl --tls-dir {refused} --deadline 2s ls /", "(exit 69)")

        self.follow("Trust both CAs")
        for server in self.endpoints.split(","):  # Each server rereads its files once a second.
            cell.until(lambda: self.admits_the_operator(server), 30, f"{server} trusts the new CA")
        self.sh("for folder in alice bob old; do cp both.pem $folder/ca.pem; done")
        self.follow("Change the certificates")
        restart(refused="bob")
        self.sh("cp prod/alice/* alice")
        self.follow("Drop the old CA")
        restart(refused="old")
        self.assertNotIn("warning", self.sh("coordctl status").lower())
        self.sh(f"coordctl cert renew prod --all-members && ./roll-out {HOSTS}")
        holder.process.terminate()
        self.assertEqual(holder.wait(), 0, holder.complained())


if __name__ == "__main__":
    cell.main()
