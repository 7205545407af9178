#!/usr/bin/env python3
"""The drill: every routine job, by the manual's own commands and as fast as they allow, costs nobody a lock.

Holders with the default lease, short commands and a watcher use a cell with TLS on four routes at once: directly, through
the manual's nginx and haproxy, and through the gateway."""

import filecmp
import json
import os
import resource
import time
from unittest import mock

from support import balancers, cell, hosts, manual, release, traffic

WAVE = 10  # of them start at a time, because hundreds of new processes would starve each other
CHECKS_S = 7  # haproxy gives a server up after three checks, 2 s apart
# The file of an old package is not empty.
INSTALL = """
for package; do :; done
[ -e "$package" ] || exit 100
[ -s "$package" ] || rm -f old
[ ! -s "$package" ] || [ -e old ] || case $* in *--allow-downgrades*) touch old ;; *) exit 100 ;; esac"""


class Drill(hosts.Hosts):
    PAGE = "operate/routine.md"
    HOLDERS = 10  # on each route; tests/bench/crowds has more

    def setUp(self):
        release.LAST.build()
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        super().setUp()
        self.set_up_last_release()
        self.balancers = [self.enterContext(traffic.Balanced(name, self.folder, self.environment)) for name in ("nginx", "haproxy")]
        self.use("abcde")
        self.routes = [self.enterContext(traffic.Commands("direct", self.environment)), *self.balancers,
                       self.enterContext(traffic.Gateway(self.environment()))]

    def set_up_last_release(self):
        """A machine runs it while it has the file `old`."""
        self.program("coordd", f'[ ! -e old ] || exec {release.LAST.coordd} "$@"\nexec {cell.COORDD} "$@"')
        self.program("coordctl", f'[ ! -e {self.folder}/old ] || exec {release.LAST.coordctl} "$@"\nexec {cell.COORDCTL} "$@"')
        self.program("apt-get", INSTALL + hosts.APT_GET)
        (self.folder / "previous").mkdir()
        for package in "coordd", "coordctl":
            (self.folder / f"{package}_1.deb").touch()
            (self.folder / f"previous/{package}_0.deb").write_text("old")
        for host in "abcde":
            (self.folder / host / "old").touch()
        self.sh(f"{release.LAST.coordctl} setup prod --name prod " + " ".join(f"{host}.example" for host in "abcde"))
        self.assertRegex((self.folder / "prod/member-1/coordd.conf").read_text(), f"(?m)^metrics_listen = .*:{balancers.METRICS_PORT}$")
        self.assertIn(f"check port {balancers.METRICS_PORT} ", balancers.recipe("haproxy"))
        self.start("abcde")
        self.play("operate/setup.md", "Found the cell")

    def play(self, page, heading):
        for step in manual.steps_by_heading(page)[heading]:
            self.sh(step.command)

    def environment(self):
        return self._options()["env"]

    def use(self, machines):
        """Gives the clients and the balancers these machines."""
        addresses = [self.names[f"{host}:7400"] for host in machines]
        self.endpoints = ",".join(addresses)
        for balancer in self.balancers:
            balancer.balance([int(address.split(":")[1]) for address in addresses])

    def look(self, *words):
        return json.loads(self.sh(f"coordctl {' '.join(words)} --json").removesuffix("(exit 0)"))

    def holders(self):
        return {lock["path"]: [holder["session"] for holder in lock["holders"]] for lock in self.look("locks /held")["locks"]}

    def pids(self, machines):
        return {(self.folder / host / "pid").read_text() for host in machines}

    def assert_installed(self, machines):
        for seat, host in enumerate(machines, 1):
            for file in (self.folder / f"prod/member-{seat}").iterdir():
                self.assertTrue(filecmp.cmp(file, self.folder / host / "etc" / file.name, shallow=False), file)
            self.assertEqual(list((self.folder / host).glob("member-*")), [])

    def nobody_has_failed(self):
        problems = {route.name: route.problems() for route in self.routes}
        if any(problems.values()):
            for log in sorted(self.folder.glob("?/log")):
                print(f"--- {log.parent.name}", *[line for line in log.read_text().splitlines() if " session " not in line][-40:], sep="\n")
            self.fail("\n".join(f"{name}: {len(found)} failures {found[:3]}" for name, found in problems.items()))
        return True

    def all_are_served(self):
        """Each route completes a round of commands, and its watcher sees that."""
        for route, rounds in [(route, route.rounds + 1) for route in self.routes]:
            cell.until(lambda: self.nobody_has_failed() and route.rounds >= rounds and route.has_watched(rounds), 20,
                       f"the route {route.name} serves")

    # ---- the jobs ----

    def upgrade(self):
        before = self.pids("abcde")
        self.follow("Upgrade")
        self.assertEqual(before & self.pids("abcde"), set())
        self.assertEqual(list(self.folder.glob("?/old")), [])

    def go_back(self):
        self.follow("Go back to the previous release")
        for host in "abcde":
            pid = int((self.folder / host / "pid").read_text())
            self.assertTrue(os.path.samefile(f"/proc/{pid}/exe", release.LAST.coordd), host)
        self.assertTrue((self.folder / "old").exists(), "coordctl has gone back too")

    def restart(self, machines):
        before = self.pids(machines)
        self.follow("Restart the servers")
        self.assertEqual(before & self.pids(machines), set())

    def change_a_setting(self):
        self.follow("Roll out the files")
        for host in "abcdef":  # for the neighbour; the setting names each server's own folder
            (self.folder / host / "cells").mkdir()
            self.names[f"{host} /var/lib/coord/cells"] = str(self.folder / host / "cells")
        self.sh("echo 'cells_dir = /proc/self/cwd/cells' >>prod/coordd.conf")
        self.follow("Change a setting")
        self.assertIn("backup_keep = 48", (self.folder / "e/etc/coordd.conf").read_text())
        self.restart("abcde")

    def renew(self):
        before = (self.folder / "a/etc/cert.pem").read_text()
        self.follow("Renew the certificates")
        self.assertNotEqual((self.folder / "a/etc/cert.pem").read_text(), before)
        self.assert_installed("abcde")

    def replace_a_disk(self):
        self.follow("Replace a lost disk")
        self.sh("coordctl member ls", "6 voter c:7400 ...seat 3...")

    def shrink(self):
        self.use("abc")
        self.follow("Shrink a cell")
        self.assert_installed("abc")

    def restart_three(self):
        """The fewer servers, the quicker all have been down."""
        with mock.patch.dict(self.names, {"in a b c d e": "in a b c"}):
            self.restart("abc")

    def grow(self):
        for host, seat in ("d", 4), ("e", 5):
            self.sh(f"coordctl cert renew prod member-{seat} --readmit && ssh {host}.example 'rm -rf /var/lib/coord/*'")
        self.follow("Grow a cell")
        self.use("abcde")

    def replace_a_machine(self):
        self.follow("Replace a machine")
        self.sh("coordctl member ls", "... voter f:7400 ...seat 5...")
        self.use("abcdf")
        self.names["e.example"] = self.names["f.example"]  # in the later recipes, f is the fifth host
        (self.folder / "machines/e.example").unlink()
        (self.folder / "machines/e.example").symlink_to(self.folder / "f")

    def add_a_neighbour(self):
        self.on_each("abcdf", manual.blocks("add-ons/cells.md", "A cell for each team on the same five machines")[0].text)
        self.play("add-ons/cells.md", "Found it")

    def stop_the_neighbour(self):
        self.on_each("abcdf", "coordd cell stop --dir /var/lib/coord/cells/search")
        cell.stays(self.nobody_has_failed, CHECKS_S, "all are served")
        self.restart("abcdf")  # so that the holders need the balancers again

    def look_without_a_majority(self):
        for host in "abc":
            self.kill(host)
        time.sleep(CHECKS_S)  # time for a wrong check to do harm; the commands must work at any time
        looks = [(self.enterContext(cell.Running([cell.COORDCTL, *words], env=route.environment())), code) for route in self.balancers
                 for words, code in ((["backup", "--stale", str(self.folder / f"{route.name}.backup")], 0), (["status"], 70), (["doctor"], 70))]
        for look, code in looks:
            self.assertEqual(look.wait(), code, (look.process.args, look.said(), look.complained()))

    def jobs(self):
        return (self.upgrade, self.go_back, self.upgrade, self.change_a_setting, self.renew, self.replace_a_disk, self.shrink,
                self.restart_three, self.grow, self.replace_a_machine, self.add_a_neighbour, self.stop_the_neighbour)

    def start_traffic(self):
        """Returns the holders."""
        for number in range(self.HOLDERS):
            for route in self.routes:
                route.hold(number)
            time.sleep(traffic.LEASE_S / 3 / self.HOLDERS)  # spreads their KeepAlives evenly
            if (number + 1) % WAVE == 0:
                cell.until(lambda: self.nobody_has_failed() and len(self.holders()) == len(self.routes) * (number + 1), 20, "all hold")
        held = self.holders()
        for route in self.routes:
            route.begin()
        return held

    def test_routine_work_costs_nobody_a_lock(self):
        held = self.start_traffic()
        for job in self.jobs():
            began = time.monotonic()
            job()
            print(f"{job.__name__}: {time.monotonic() - began:.1f} s", flush=True)
            self.nobody_has_failed()
            if cell.FULL:
                self.all_are_served()
        cell.stays(self.nobody_has_failed, traffic.LEASE_S, "every holder renews its lease")
        self.all_are_served()
        self.assertEqual(self.holders(), held)
        for route in self.routes:
            route.over.set()
        for route in self.routes:
            route.stop()
            print(f"{route.name}: {self.HOLDERS} holders kept their locks, {route.rounds} rounds of commands succeeded")
        self.nobody_has_failed()
        self.look_without_a_majority()


if __name__ == "__main__":
    cell.main()
