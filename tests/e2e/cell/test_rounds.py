#!/usr/bin/env python3
"""What a leader answers under its lease alone when it is told to trust the clocks, and what it
answers otherwise: nothing that no majority has confirmed."""

import unittest

from support import cell, wire

LEASE = ("--lease-ms", "20000", "--firm-ms", "20000")


def begin(cell_, leader):
    """A session stream and a KeepAlive stream of one session: what to read and beat with."""
    session = wire.Stream(leader.address, wire.SESSION)
    return session, wire.Stream(leader.address, wire.KEEPALIVE), *wire.open_session(session)


class Rounds(unittest.TestCase):
    def ask_alone(self, options, check):
        """Reads, beats, and a session that comes back, at a leader whose followers all stand
        still: check() judges the counts of answers meanwhile. All are answered afterwards."""
        with cell.Cell(members=3, options=options) as cell_:
            leader = cell_.leader()
            followers = cell_.followers()
            session, keepalive, number, secret = begin(cell_, leader)
            other, unused, other_number, other_secret = begin(cell_, leader)
            back = wire.Stream(leader.address, wire.SESSION)
            with session, keepalive, other, unused, back:
                keepalive.send(wire.beat(number, secret, 1))
                keepalive.wait_messages(1)
                read_before = len(session.reply().messages)
                for follower in followers:
                    follower.pause()
                session.send(wire.session_get(1001, "/ready"))
                keepalive.send(wire.beat(number, secret, 2))
                back.send(wire.session_attach(other_number, other_secret))

                def answers():
                    return (len(session.reply().messages) - read_before,
                            len(keepalive.reply().messages) - 1, len(back.reply().messages))
                check(answers)
                for follower in followers:
                    follower.resume()
                session.wait_messages(read_before + 1)
                keepalive.wait_messages(2)
                self.assertEqual(wire.begun(back.wait_messages(1))[0], 0)

    def test_under_a_lease_it_answers_alone(self):
        self.ask_alone((*LEASE, "--trust-clocks", "1"), lambda answers: cell.until(
            lambda: answers() == (1, 1, 1), 10, "all three are answered"))

    def test_by_default_it_answers_nothing_alone(self):
        self.ask_alone(LEASE, lambda answers: cell.stays(
            lambda: answers() == (0, 0, 0), 1, "nothing is answered"))

    def test_without_trust_in_clocks_it_answers_nothing_alone(self):
        self.ask_alone((*LEASE, "--trust-clocks", "0"), lambda answers: cell.stays(
            lambda: answers() == (0, 0, 0), 3, "nothing is answered"))


if __name__ == "__main__":
    cell.main()
