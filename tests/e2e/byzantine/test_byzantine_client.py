#!/usr/bin/env python3
"""What the library and the tools take from the servers of a Byzantine cell, outside the jury's
reports. Member 1 is the first endpoint, and its status is false."""

import json
import os
import sys
import unittest
import urllib.request

from support import byzantine, cell, package


class BesideAFalseStatus(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(byzantine.Byzantine({1: "false-status"}))

    def through(self, endpoints, *command, deadline="30s"):
        return self.cell.ctl("--deadline", deadline, "--endpoints", ",".join(endpoints), *command)

    def addresses(self, *numbers):
        return [self.cell.server(number).address for number in numbers]

    def test_the_status_has_only_what_three_say(self):
        def led():
            done = self.cell.ctl("status", "-o", "json")
            return done.returncode == 0 and json.loads(done.stdout)
        status = cell.until(led, 30, "three name a leader")
        self.assertEqual(self.cell.told(1), {"false-status"})
        self.assertEqual((status["cell"], status["name"], status["epoch"], status["byzantine"]["lied"]),
                         (self.cell.cell_id, self.cell.name, 1, []))
        self.assertEqual([(m["id"], m["address"], m["role"] == "leader") for m in status["members"]],
                         [(s.id, s.address, s.id == status["leader"]) for s in self.cell.servers])
        self.assertIn("member 1 names another cell or epoch", status["warnings"][0]["text"])
        self.assertEqual(status["warnings"][0]["kind"], "address")
        self.assertIn("member 1 names another cell or epoch", self.cell.ctl("doctor").stdout)
        self.assertEqual([m["id"] for m in self.cell.json("member", "ls")["members"]], [1, 2, 3, 4, 5])

    def test_a_member_at_several_addresses_has_one_voice(self):
        (first, second) = self.addresses(2, 3)
        aliases = [address.replace("127.0.0.1", "localhost") for address in (first, second)]
        done = self.through([first, second, *aliases, *self.addresses(1)], "get", "/ready", deadline="1s")
        self.assertEqual((done.returncode, done.stdout), (69, ""))
        self.assertEqual(self.through([*aliases, *self.addresses(1, 2, 3, 4, 5)], "get", "/ready").stdout.strip(), "1")

    def test_addresses_are_learned_from_three_members_but_not_from_one(self):
        self.assertEqual(self.through(self.addresses(2, 3, 4), "get", "/ready").stdout.strip(), "1")
        cell.until(lambda: "name all five as endpoints" in
                   self.through(self.addresses(2), "get", "/ready", deadline="1s").stderr, 60, "it says why")

    def test_step_down_goes_to_the_next_member_only(self):
        def moved():
            done = self.cell.ctl("step-down", "-o", "json")
            return done.returncode == 0 and json.loads(done.stdout)
        said = cell.until(moved, 60, "the leadership moves")
        self.assertNotEqual(said["leader"], said["before"])
        cell.until(lambda: "lead in turn" in self.cell.ctl("step-down", "--to", "6").stderr, 30, "it is refused")

    def test_top_and_the_console_read_through_a_session(self):
        holder = self.enterContext(self.cell.begin("lock", "/shown"))
        holder.line(seconds=60)
        cell.until(lambda: self.cell.json("top", "-n", "1", "--interval", "100ms")["locks_count"] == 1,
                   60, "top counts the lock")
        address = self.enterContext(self.cell.begin("console")).line(seconds=60)
        local = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with local.open(address + "api/node?path=/shown", timeout=cell.deadline(60)) as answer:
            self.assertEqual(json.load(answer)["lock_holders_count"], 1)
        cell.until(lambda: self.cell.ctl("top", "-n", "1", "--interval", "100ms", "relative").returncode == 2,
                   30, "a malformed path is refused")

    def test_a_status_without_a_certificate_warns_that_it_counts_no_voices(self):
        plain = {name: value for name, value in self.cell.environment().items() if name != "COORD_TLS"}
        done = cell.run([cell.COORDCTL, "--endpoints", f"unix-abstract:coord-127.0.0.1-{self.cell.server(2).port}",
                         "status"], env=plain)
        self.assertIn("each line is one server's word", done.stdout, done.stderr)

    def test_a_zookeeper_relay_does_not_follow_the_liar(self):
        relay = self.enterContext(cell.Running(
            [os.path.join(cell.BIN, "coord-zookeeper"), "serve", "--root", "/zk", "--anonymous", "1", "--listen",
             f"127.0.0.1:{cell.free_ports(1)}"], env=self.cell.environment()))
        cell.until(lambda: "Byzantine" in relay.complained(), 60, "it says why it does not serve")
        self.assertNotIn(" leader member=", relay.complained())

    def test_a_request_above_the_limit_is_refused_and_the_session_goes_on(self):
        program = """if True:
            import coord
            with coord.connect(witness=True, timeout=60) as cell:
                for count in 8, 1:
                    try:
                        with cell.transaction() as t:
                            for i in range(count):
                                t.create(f"/large-{i}", b"x" * 250_000)
                        print(len(cell.get("/large-0").value))
                    except coord.Error as e:
                        print(e)"""
        done = cell.run([sys.executable, "-c", program], 120, env=package.environment(self.cell))
        self.assertRegex(done.stdout, r"Byzantine cell's limit.*\n250000\n", done.stderr)


class TwoDown(unittest.TestCase):
    @cell.full_only
    def test_the_error_and_the_status_say_that_four_are_needed(self):
        own = self.enterContext(byzantine.Byzantine())
        for number in 4, 5:
            own.server(number).kill()
        done = own.ctl("--deadline", "3s", "put", "/x", "1")
        self.assertEqual(done.returncode, 69)
        self.assertIn("fewer than four servers answer", done.stderr)
        done = own.ctl("status")
        self.assertEqual(done.returncode, 70)
        self.assertIn("3 answered, and a Byzantine cell needs 4", done.stderr)

    def test_the_status_has_the_size_of_the_state_without_a_leader(self):
        own = self.enterContext(byzantine.Byzantine(options=("--state-mib", "32")))
        for number in 4, 5:
            own.server(number).kill()

        def unled():  # three can end a view, but open none
            status = json.loads(own.ctl("status", "-o", "json").stdout or "{}")
            roles = [m["role"] for m in status.get("members", [])]
            if "leader" in roles:
                own.ctl("--deadline", "2s", "step-down")
            return roles.count("unreachable") == 2 and "leader" not in roles and status
        status = cell.until(unled, 60, "three answer, and none of them leads")
        self.assertGreater(status["state_bytes"], 0)
        self.assertEqual(status["state_bytes_max"], 32 << 20)


if __name__ == "__main__":
    cell.main()
