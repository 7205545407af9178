#!/usr/bin/env python3
"""A Byzantine cell through kills and power cuts."""

import unittest

from support import byzantine, cell


class Restarts(unittest.TestCase):
    def test_writes_and_locks_outlive_the_leader_and_a_power_cut(self):
        own = self.enterContext(byzantine.Byzantine(options=("--checkpoint-slots", "8"),
                                                    program=cell.POWERCUT))
        holder = self.enterContext(own.begin("--deadline", "60s", "lock", "--ttl", "60s", "/held"))
        sequencer = holder.line(seconds=60)
        with cell.Writer(own, "/w") as writer:
            for seed in range(cell.sized(1, 6)):
                writer.line(len(writer.lines()) + 5, 60)
                leader = own.leader()
                leader.kill()
                writer.line(len(writer.lines()) + 5, 60)
                own.launch(leader)
                leader.wait_started()
                own.cut_power(seed)
                own.start()
            writer.line(len(writer.lines()) + 5, 60)
            writer.end()
            self.assertEqual(own.missing("/w", writer.acknowledged()), set())
        own.ok("check", sequencer)
        self.assertIsNone(holder.process.poll(), holder.complained())
        own.wait_agree()
        self.assertRegex("".join(s.said() for s in own.servers if s is not leader), r" started .* checkpoint=[1-9]")
        self.assertNotIn("lied", "".join(server.said() for server in own.servers))

    @cell.full_only
    def test_it_stops_with_two_down_and_goes_on_with_one(self):
        own = self.enterContext(byzantine.Byzantine())
        own.server(1).kill()
        own.ok("put", "/x", "with four")
        own.server(3).kill()
        self.assertEqual(own.ctl("--deadline", "2s", "put", "/x", "with three").returncode, 69)
        own.launch(own.server(1))
        self.assertEqual(own.ok("--deadline", "60s", "get", "/x").strip(), "with four")


if __name__ == "__main__":
    cell.main()
