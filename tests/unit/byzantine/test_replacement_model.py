#!/usr/bin/env python3
"""An exhaustive model of how a Byzantine cell replaces machines (decision 49).

Agreement is taken as given: a block is decided by four members of its term that hold its ancestors.
A machine that is behind fetches the log while somebody still has it. Else it installs a state
whose root three members of its term confirm. It knows only the keys of the term that it is in.

Liars help whenever the search wants them to. Two properties are checked in every reachable state:

  stuck      The liars fall silent, and some honest member can never catch up.
  deceived   A member accepts three keys that an attacker holds. The key of a replaced machine
             counts as stolen.
"""

import collections
import functools
import os
import sys
import unittest

DATA = "data"  # any other block is the seat whose machine it replaces
QUORUM, ROOTS = 4, 3
KEEP = 1  # a machine serves so many blocks of its log
UNBORN, OFF = "unborn", "off"

# `applied` counts blocks. The machine has the log and the roots from `base` on. Of the
# ends of terms it keeps the `blocks` that it applied, and the `roots` of the states that it had.
Machine = collections.namedtuple("Machine", "applied base blocks roots")
EMPTY = Machine(0, 0, (), ())
Rules = collections.namedtuple("Rules", "await_stayers keep_end keep_root keep_fetched_root stayers_witness")
AMENDED = Rules(*[True] * len(Rules._fields))


class Model:
    def __init__(self, blocks, liars, rules):
        self.blocks, self.liars, self.rules = blocks, set(liars), rules
        self.ends = [at for at, block in enumerate(blocks) if block != DATA]
        self.terms = [tuple(range(5))]
        for at in self.ends:
            members = list(self.terms[-1])
            members[blocks[at]] = 4 + len(self.terms)
            self.terms.append(tuple(members))
        self.term_at = [sum(end < at for end in self.ends) for at in range(len(blocks) + 1)]
        self.recovers = functools.lru_cache(maxsize=None)(self.recovers)

    def first_state(self):
        machines = [OFF if m in self.liars else EMPTY if m < 5 else UNBORN
                    for m in range(5 + len(self.ends))]
        return 0, tuple(machines)

    def term_of(self, machines, m):
        return m - 4 if machines[m] == UNBORN else self.term_at[machines[m].applied]

    def count(self, machines, members, helping, holds):
        return sum(helping if m in self.liars else
                   isinstance(machines[m], Machine) and holds(machines[m]) for m in members)

    def stayers(self, term):
        return [m for m in self.terms[term] if m in self.terms[term + 1]]

    def can_decide(self, machines, at, head, helping):
        term = self.term_at[at]

        def in_term(x):
            return self.term_at[x.applied] == term
        if (self.rules.stayers_witness and at == head and self.blocks[at] != DATA
                and self.count(machines, self.stayers(term), helping, in_term) < 4):
            return False
        return self.count(machines, self.terms[term], helping,
                          lambda x: x.applied >= at and in_term(x)) >= QUORUM

    def serves(self, source, at):
        return source.base <= at < source.applied <= at + KEEP or at in source.blocks

    def after_block(self, me, at):
        is_end = at in self.ends
        return Machine(at + 1, me.base,
                       me.blocks + ((at,) if is_end and self.rules.keep_end else ()),
                       me.roots + ((at + 1,) if is_end and self.rules.keep_root else ()))

    def after_transfer(self, me, applied):
        keeps = applied - 1 in self.ends and self.rules.keep_fetched_root
        return Machine(applied, applied, me.blocks, me.roots + ((applied,) if keeps else ()))

    def moves_of(self, head, machines, m, helping):
        me = machines[m]
        term = self.term_of(machines, m)
        members = self.terms[term]
        if m not in members or term > self.term_at[head]:
            return
        if me != UNBORN and me.applied < len(self.blocks):
            at = me.applied
            served = at < head and self.count(machines, members, helping,
                                              lambda x: self.serves(x, at))
            if served or ((helping or at < head) and self.can_decide(machines, at, head, helping)):
                yield self.after_block(me, at)
        for at in range(self.ends[term - 1] + 1 if me == UNBORN else me.applied + 1, head + 1):
            if m not in self.terms[self.term_at[at - 1]] and me != UNBORN:
                break  # the next term does not link with a replaced machine
            if (self.count(machines, members, helping, lambda x: x.applied == at) and
                    self.count(machines, members, helping,
                               lambda x: x.base <= at <= x.applied or at in x.roots) >= ROOTS):
                yield self.after_transfer(EMPTY if me == UNBORN else me, at)

    def may_stop(self, machines, m):
        """Whether the operator has been told that the machine can be switched off."""
        term = max(t for t, members in enumerate(self.terms) if m in members)
        if term == len(self.ends):
            return False
        asked = self.stayers(term) if self.rules.await_stayers else self.terms[term]
        return self.count(machines, asked, True, lambda x: x.applied > self.ends[term]) >= 4

    def successors(self, state, helping):
        head, machines = state
        for m, me in enumerate(machines):
            if me == OFF:
                continue
            moves = list(self.moves_of(head, machines, m, helping))
            if helping and me != UNBORN and self.may_stop(machines, m):
                moves.append(OFF)
            for move in moves:
                yield (head if move == OFF else max(head, move.applied),
                       machines[:m] + (move,) + machines[m + 1:])

    def honest_members(self, head):
        return [m for m in self.terms[self.term_at[head]] if m not in self.liars]

    def recovers(self, state):
        head, machines = state
        if all(machines[m] != UNBORN and machines[m].applied == head
               for m in self.honest_members(head)):
            return True
        return any(self.recovers(after) for after in self.successors(state, False))

    def is_deceived(self, state):
        head, machines = state
        honest = self.honest_members(head)
        return any(sum(key not in honest for key in self.terms[self.term_of(machines, m)]) >= 3
                   for m in honest if machines[m] != UNBORN)

    def search(self, is_bad):
        """The first bad state, or None. Fails unless some run decides every block."""
        seen = {self.first_state()}
        queue = collections.deque(seen)
        while queue:
            state = queue.popleft()
            if is_bad(state):
                return state
            for after in self.successors(state, True):
                if after not in seen:
                    seen.add(after)
                    queue.append(after)
        assert any(head == len(self.blocks) for head, _ in seen)
        return None


def stuck(blocks, liars, rules):
    model = Model(blocks, liars, rules)
    return model.search(lambda state: not model.recovers(state))


def deceived(blocks, liars, rules):
    model = Model(blocks, liars, rules)
    return model.search(model.is_deceived)


ONE = (DATA, 3, DATA, DATA)


@unittest.skipUnless(os.environ.get("COORD_TEST_FULL") == "1", "like the other models, it runs in `tests/run all`")
class Replacement(unittest.TestCase):
    def test_the_cell_survives_a_liar_that_falls_silent(self):
        self.assertIsNone(stuck(ONE, [4], AMENDED))

    def test_the_liar_itself_can_be_replaced(self):
        self.assertIsNone(stuck(ONE, [3], AMENDED))

    def test_switching_off_after_any_four_reports_leaves_a_member_behind(self):
        self.assertIsNotNone(stuck(ONE, [4], AMENDED._replace(await_stayers=False)))

    def test_without_the_last_block_of_its_term_a_member_never_learns_the_new_key(self):
        self.assertIsNotNone(stuck(ONE, [4], AMENDED._replace(keep_end=False)))

    def test_without_the_last_root_of_its_term_a_member_finds_no_three_equal_roots(self):
        self.assertIsNotNone(stuck(ONE, [4], AMENDED._replace(keep_root=False)))

    def test_a_member_that_fetched_the_last_state_must_keep_its_root_too(self):
        self.assertIsNotNone(stuck(ONE, [4], AMENDED._replace(keep_fetched_root=False)))

    def test_no_member_accepts_three_stolen_keys(self):
        self.assertIsNone(deceived((0, 1), [4], AMENDED))

    def test_with_any_three_witnesses_a_sleeping_member_accepts_three_stolen_keys(self):
        self.assertIsNotNone(deceived((0, 1), [4], AMENDED._replace(stayers_witness=False)))


if __name__ == "__main__":
    sys.path.append(os.path.join(os.path.dirname(__file__), "../../e2e"))
    from support import runner
    runner.main()
