#!/usr/bin/env python3
"""Plays the parts of docs/operate/routine.md that stop the cell. test_drill.py plays the others."""

import json

from support import cell, hosts, manual


class Routine(hosts.Hosts):
    PAGE = "operate/routine.md"

    def test_all_addresses_change_and_the_log_names_the_mend(self):
        self.set_up("abcde")
        self.follow("Roll out the files")
        self.sh("coordctl put /kept yes")
        self.sh("coordctl ready --voters 5 --deadline 1m && coordctl member ls -o json >list")
        ids = {member["address"]: member["id"] for member in json.loads((self.folder / "list").read_text())["members"]}
        self.names["runuser -u coord -- "] = ""
        for seat, host in enumerate("abcde", 1):
            address = f"127.0.0.1:{cell.free_ports(1)}"
            (self.folder / "machines" / address).symlink_to(self.folder / host)
            self.names |= {f"{host}2.example": address, f"{host}2.example:7400": address,
                           f"{seat}={host}2.example:7400": f"{ids[self.names[host + ':7400']]}={address}"}
        stop, roll_out, *_ = manual.steps_by_heading("operate/routine.md")["Change all addresses"]
        for step in stop, roll_out:
            self._run(step)
        self.sh("ssh a2.example systemctl start coordd")
        cell.until(lambda: "`coordd set-addresses`" in (self.folder / "a/log").read_text(), 30, "the log names the mend")
        self.follow("Change all addresses")
        self.sh("coordctl --endpoints e2.example:7400 get /kept", "yes")


class Ready(hosts.Hosts):
    PAGE = "operate/routine.md"

    def test_it_names_what_is_missing(self):
        self.set_up()
        self.sh("coordctl ready --deadline 1m --json", '"voters_count": 3,', '"failures_tolerated": 1')
        self.sh("coordctl ready --deadline 1s --voters 5", "...not ready...", "(exit 1)")
        self.kill("c")
        self.sh("coordctl ready --deadline 2s", "...not ready:...c:7400...", "(exit 1)")
        self.kill("a")
        self.kill("b")
        self.sh("coordctl ready --deadline 1s", "(exit 69)")


if __name__ == "__main__":
    cell.main()
