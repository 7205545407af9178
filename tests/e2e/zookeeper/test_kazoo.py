#!/usr/bin/python3
"""kazoo's own tests, with three relays in the place of the ZooKeeper servers that they would start.

The long tier runs a part. KAZOO_TESTS selects others, as pytest's -k does."""

import logging
import os
import sys
import unittest
from unittest import mock

from support import cell, realm, relays

sys.dont_write_bytecode = True
import kazoo.client
import kazoo.exceptions
import kazoo.testing.harness
import kazoo.tests
import pytest

WITH_A_SERVER = 391  # of kazoo 2.8.0, without the unserved ones
UNSERVED = ("TestReconfig", "TestReadOnlyMode", "test_build")
# These wait for conditions, and not for a time.
QUICK = "test_sasl or test_client.py and (TestClientTransactions or test_create or test_delete or test_get_ or test_set_)"


class Member:
    """What kazoo's harness expects of a server."""

    def __init__(self, relay):
        self.relay, self.address = relay, relay.address

    @property
    def running(self):
        return self.relay.is_running()

    def run(self):
        if not self.running:
            self.relay.launch()
        self.relay.wait_serving()

    def stop(self):
        if self.running:
            assert self.relay.stop() == 0


class Ensemble(tuple):
    def start(self):
        for member in self:
            member.run()


class Selection:
    """A plugin of pytest."""

    def __init__(self):
        self.passed, self.others = set(), set()

    def pytest_collection_modifyitems(self, items):
        items[:] = [item for item in items
                    if item.cls and issubclass(item.cls, kazoo.testing.harness.KazooTestHarness)
                    and not any(word in item.nodeid for word in UNSERVED)]

    def pytest_runtest_logreport(self, report):
        (self.passed if report.passed else self.others).add(report.nodeid)


def confine(three):
    """Some tests try ZooKeeper's default port, where somebody else's server may listen."""
    own = {("127.0.0.1", relay.port) for relay in three}

    def refuse_others(event, arguments):
        if event == "socket.connect" and tuple(arguments[1][:2]) not in own:
            raise ConnectionRefusedError(f"{arguments[1]} is no relay of this test")
    sys.addaudithook(refuse_others)


def start_and_name_a_refusal(client, timeout=15, start=kazoo.client.KazooClient.start):
    """kazoo reports a time-out if its login is refused before the thread that called start() runs again."""
    with mock.patch.object(client, "_session_callback", wraps=client._session_callback) as told:
        try:
            start(client, timeout)
        except client.handler.timeout_exception as failure:
            if mock.call(kazoo.client.KeeperState.AUTH_FAILED) in told.mock_calls:
                raise kazoo.exceptions.AuthFailedError() from failure
            raise


class Kazoo(unittest.TestCase):
    def test_its_suite_passes(self):
        own = self.enterContext(cell.Cell(cell.sized(1, 3), options=cell.STEADY))
        three = self.enterContext(relays.serving(own, 3, "--sasl-users", realm.users_file(own.top, "jaasuser:jaas_password"),
                                                 "--sasl-keytab", self.enterContext(realm.Realm(own.top)).keytab))
        confine(three)
        self.enterContext(mock.patch.object(kazoo.client.KazooClient, "start", start_and_name_a_refusal))
        ensemble, selection = Ensemble(map(Member, three)), Selection()
        kazoo.testing.harness.get_global_cluster = lambda: ensemble
        logging.getLogger("kazoo").addHandler(logging.NullHandler())
        folder = os.path.dirname(kazoo.tests.__file__)
        wanted = os.environ.get("KAZOO_TESTS", cell.sized(QUICK, ""))
        os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
        files = [f"{folder}/test_{name}.py" for name in ("client", "sasl")] if wanted == QUICK else [folder]
        status = pytest.main([*files,
                              "--rootdir", folder, "-k", wanted, "-q", "--tb=short", "--disable-warnings",
                              "-p", "no:cacheprovider", *(["--assert=plain"] if wanted == QUICK else [])],
                             [selection])
        self.assertEqual((status, selection.others), (0, set()))
        self.assertGreaterEqual(len(selection.passed), {"": WITH_A_SERVER, QUICK: 46}.get(wanted, 1))


if __name__ == "__main__":
    cell.main()
