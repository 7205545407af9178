#!/usr/bin/python3
"""Each view of a followed folder equals a model of that folder at the view's revision.

Random transactions run side by side, while access lists change, followers pause and leaders die."""

import bisect
import concurrent.futures
import contextlib
import os
import random
import signal
import unittest

from support import cell, gateways, package, release, secure, views

import coord

SEED = int(os.environ.get("COORD_TEST_SEED", "1"))
FOLDER, NAMES, ELECTION = "/f", "abcdefg", "vote"
SHOWN = 32  # the characters of a value that the viewer prints


def random_transaction(chance, number):
    """Returns its steps, each with a path and a value. The value of a deletion is None."""
    steps = []
    for _ in range(chance.choice((1, 2, 2, 3, 6))):
        path = chance.choice([FOLDER, f"{FOLDER}/a/deep", *(f"{FOLDER}/{name}" for name in NAMES)])
        value = f"{number}.{len(steps)}".ljust(chance.choice((0, 0, 0, 0, 0, 0, 0, 500, 500, 70000)), "x")
        if path in (FOLDER, f"{FOLDER}/a") or chance.random() < 0.7:
            steps.append((path, value * (chance.random() < 0.9)))
        else:  # the write first, so that the deletion succeeds
            steps += [(path, value), (path, None)]
    return steps


class Model:
    """The folder at each revision. A node is its value, its instance and the generation of its content."""

    def __init__(self):
        self.changes = {}  # by revision: the steps of a transaction, or the names that are hidden from then on

    def replay(self):
        nodes, hidden, generation = {}, frozenset(), 0
        self.revisions, self.states = [0], [({}, hidden, 0)]
        for revision, change in sorted(self.changes.items()):
            if isinstance(change, frozenset):
                hidden, change = change, ()
            for path, value in change:
                names = ("/" + path.removeprefix(FOLDER)).rstrip("/").split("/")[1:] or [""]
                for name in names[:2]:
                    if name not in nodes:
                        nodes[name] = "", revision, revision
                        generation = revision
                if len(names) < 3 and value is None:
                    del nodes[names[-1]]
                    generation = revision
                elif len(names) < 3:
                    nodes[names[-1]] = value, nodes[names[-1]][1], revision
            self.revisions.append(revision)
            self.states.append((dict(nodes), hidden, generation))

    def at(self, revision):
        """Returns the visible nodes, and the count and the generation of the children."""
        nodes, hidden, generation = self.states[bisect.bisect_right(self.revisions, revision) - 1]
        return {name: node for name, node in nodes.items() if name not in hidden}, len(nodes) - 1, generation


class Trial:
    program, maxDiff = cell.COORDD, None

    def setUp(self):
        self.chance, self.model, self.count = random.Random(SEED), Model(), 0
        self.cell = own = self.enterContext(secure.Secured(3, program=self.program))
        alice = str(own.certs.user("alice"))
        own.ok("acl", "set", "/", "known=read")
        self.c = self.enterContext(coord.connect(own.endpoints, tls=own.tls, ttl=60, timeout=cell.deadline(60)))
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(8))
        self.hidden = frozenset()

        environment = {**package.environment(own), "COORD_TLS": alice}
        self.viewers = [
            self.enterContext(views.Viewer(environment, "follow", FOLDER, callback_ms=ms)) for ms in (0, 0, 150)
        ]
        self.states = []
        follower = self.enterContext(coord.Cell(own.endpoints, tls=alice, ttl=60))
        self.copy = follower.follow_node(FOLDER, self.states.append)
        gateway = self.enterContext(gateways.Gateway(own, "--no-token", "--tls-dir", alice))
        self.pollers = [self.enterContext(views.Poller(gateway, FOLDER)) for _ in range(2)]
        for viewer in self.viewers:
            viewer.line()

    def commit(self, steps):
        transaction = self.c.transaction().set("/clock", "")
        for path, value in steps:
            transaction.delete(path) if value is None else transaction.set(path, value, parents=True)
        self.model.changes[transaction.commit()[0].stat.content_generation] = steps

    def elect(self, value):
        path = f"{FOLDER}/{ELECTION}"
        with self.c.elect(path, value) as grant:
            self.model.changes[grant.token] = [(path, value)]
        self.model.changes[self.c.stat(path).content_generation] = [(path, "")]

    def change_a_list(self):
        name = self.chance.choice(NAMES)
        self.hidden ^= {name}
        path = f"{FOLDER}/{name}"
        self.cell.ok("acl", "set", path, "bob=read" if name in self.hidden else "known=read")
        lists = self.cell.json("acl", "get", path)["lists"]
        self.model.changes[next(int(one["revision"]) for one in lists if one["path"] == path)] = self.hidden

    def burst(self, meanwhile=lambda: None):
        jobs = [self.pool.submit(self.elect, f"leader {self.count}")]
        for self.count in range(self.count + 1, self.count + self.chance.choice((2, 4, 30))):
            jobs.append(self.pool.submit(self.commit, random_transaction(self.chance, self.count)))
        meanwhile()
        for job in jobs:
            job.result()

    def kill_the_leader(self):
        """One viewer is paused meanwhile, so it must catch up from the history."""
        leader = self.cell.leader()
        self.viewers[1].signal(signal.SIGSTOP)
        self.burst(leader.kill)
        if self.chance.random() < 0.5:
            self.change_a_list()
        self.burst()
        self.viewers[1].signal(signal.SIGCONT)
        self.cell.start()

    def await_the_latest(self):
        self.model.replay()
        nodes = self.model.at(self.model.revisions[-1])[0]
        children = {name: node[0] for name, node in nodes.items() if name}
        for viewer in self.viewers:
            with contextlib.suppress(AssertionError):  # the next line shows the difference
                cell.until(lambda: self.nodes_of(viewer.latest()) == self.shown(nodes), 30, "it has the latest state")
            self.assertEqual(self.nodes_of(viewer.latest()), self.shown(nodes))
        state = coord.NodeState(nodes[""][0].encode(), {name: value.encode() for name, value in children.items()})
        cell.until(lambda: self.copy.current and self.copy.latest == state, 30, "Python has the latest state")
        for poller in self.pollers:
            cell.until(
                lambda: {name: (c["content"], c["held"]) for name, c in poller.children.items()}
                == {name: (value, False) for name, value in children.items()},
                30,
                "the gateway has the latest state",
            )

    @staticmethod
    def nodes_of(view):
        return {name: (n["value"], n["length"], n["instance"], n["content_generation"]) for name, n in view.items()}

    @staticmethod
    def shown(nodes):
        return {name: (value[:SHOWN], len(value), *numbers) for name, (value, *numbers) in nodes.items()}

    def judge_viewer(self, viewer):
        seen = viewer.views()
        self.assertEqual([revision for revision, _ in seen], sorted(revision for revision, _ in seen))
        for revision, view in seen:
            nodes, count, generation = self.model.at(revision)
            self.assertEqual(self.nodes_of(view), self.shown(nodes), f"at revision {revision}")
            self.assertEqual(list(view), sorted(view))
            if view and not self.model.states[bisect.bisect_right(self.model.revisions, revision) - 1][1]:
                self.assertEqual((view[""]["children_count"], view[""]["children_generation"]), (count, generation))
        viewer.signal(signal.SIGTERM)
        self.assertEqual(viewer.wait(), 0, viewer.complained())

    def judge_python(self):
        possible = (self.model.at(revision)[0] for revision in self.model.revisions)
        for state in self.states:
            values = {**state.children, **({} if state.value is None else {"": state.value})}
            self.assertTrue(any(values == {name: n[0].encode() for name, n in nodes.items()} for nodes in possible))

    def judge_gateway(self, poller):
        for answer in poller.answers:
            nodes = self.model.at(int(answer["revision"]))[0]
            self.assertEqual(
                [(child["name"], child["content"], int(child["content_generation"])) for child in answer["children"]],
                [(name, value, generation) for name, (value, _, generation) in sorted(nodes.items()) if name],
            )

    def test_each_view_equals_the_folder_at_its_revision(self):
        self.commit([(f"{FOLDER}/{ELECTION}", "")])
        for turn in range(cell.sized(24, 240)):
            if turn % 8 == 3:
                self.kill_the_leader()
            elif turn % 8 in (5, 6):
                self.burst(self.change_a_list)
            else:
                self.burst()
            if turn % 4 == 3:
                self.await_the_latest()
        for viewer in self.viewers:
            self.judge_viewer(viewer)
        self.judge_python()
        for poller in self.pollers:
            self.judge_gateway(poller)


class Current(Trial, unittest.TestCase):
    pass


class LastRelease(Trial, unittest.TestCase):
    program = release.LAST.coordd

    @classmethod
    def setUpClass(cls):
        release.LAST.build()


if __name__ == "__main__":
    cell.main()
