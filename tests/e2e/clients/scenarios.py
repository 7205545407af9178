"""What each client of the gateway must do. A subclass of Suite names its language."""

import base64
import contextlib
import json
import pathlib
import shutil
import signal
import tempfile
import time
import tomllib
import unittest
from urllib.parse import quote

from support import cell, clients, gateways, secure
from support.http_proxy import Fate, Proxy

MISTAKES = tomllib.loads(pathlib.Path(__file__).with_name("mistakes.toml").read_text())["mistake"]
LONG = {"ttl_ms": 60000}  # does not end during a scenario
SHORT = {"ttl_ms": 6000, "margin_ms": 1200}
TRY = {"try": True}


def content(node):
    return node and base64.b64decode(node["content"])


def has_half_closed_connection(port):
    """Whether a client has not yet closed a connection that the server on this port has closed."""
    rows = [line.split() for name in ("tcp", "tcp6") if (table := pathlib.Path("/proc/net", name)).exists()
            for line in table.read_text().splitlines()]
    return any(row[2].endswith(f":{port:04X}") and row[3] == "08" for row in rows)  # CLOSE_WAIT


class Scene(unittest.TestCase):
    """A driver, a proxy, a gateway and a cell. The test itself asks the gateway `g` directly."""

    LANGUAGE = None

    @classmethod
    def setUpClass(cls):
        cls.language = cls.LANGUAGE(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.cell = cls.enterClassContext(cell.Cell(1))
        cls.g = cls.enterClassContext(gateways.Gateway(cls.cell))

    def setUp(self):
        self.path = f"/{self._testMethodName}/{time.time_ns()}"
        self.proxy = self.enterContext(Proxy(self.g.port))
        self.driver = self.start(self.proxy.url)

    def start(self, address, **environment):
        return self.enterContext(clients.Driver(self.language.command, address, **environment))

    def own_cell(self):
        """For a scenario that harms the cell or the gateway."""
        self.cell = self.enterContext(cell.Cell(1))
        self.g = self.enterContext(gateways.Gateway(self.cell))
        self.proxy.port = self.g.port

    def call(self, op, **fields):
        return self.driver.call(op, self.path, **fields)

    def hold(self, op="lock", **fields):
        call = self.call(op, **fields)
        call.event("granted")
        return call

    def parties(self):
        """The numbers of holders and of waiters."""
        listing = self.g.ask("GET", "/v1/holders" + quote(self.path))
        return len(listing["holders"]), len(listing["waiters"])

    def reach(self, holders, waiters=0):
        cell.until(lambda: self.parties() == (holders, waiters), 10, f"{holders} hold and {waiters} wait")

    def force(self):
        self.enterContext(self.cell.begin("unlock", "--force", self.path))

    def withhold_answers(self):
        """The gateway still gets the requests. Returns the gate."""
        gate = self.proxy.gate()
        self.proxy.rule = lambda _: Fate(gate=gate)
        return gate

    def goes_on_renewing(self):
        def renewals():
            return sum(exchange.is_renewal and b'"held"' in exchange.answer for exchange in self.proxy.exchanges)
        known = renewals()
        cell.until(lambda: renewals() > known + 1 or self.proxy.seen("DELETE") or self.parties() != (1, 0), 20, "renewals")
        self.assertEqual((self.proxy.seen("DELETE"), self.parties()), ([], (1, 0)))


class Rules(Scene):
    def test_1_a_silent_gateway_is_reported_a_margin_ahead(self):
        call = self.hold(**SHORT)
        self.withhold_answers()
        warned = call.event("warned")
        self.assertEqual(warned["reason"], "gateway_silent")
        self.assertTrue(100 < warned["safe_ms"] <= SHORT["margin_ms"], warned)

    def test_1_a_silent_cell_is_reported_a_margin_ahead(self):
        self.own_cell()
        call = self.hold(**SHORT)
        self.cell.servers[0].pause()
        warned = call.event("warned")
        self.assertEqual(warned["reason"], "cell_silent")
        self.assertTrue(100 < warned["safe_ms"] <= SHORT["margin_ms"], warned)

    def test_1_force_and_term_are_reported(self):
        self.own_cell()
        forced, stopped = self.hold(**LONG), self.driver.call("lock", "/other", **LONG)
        stopped.event("granted")
        self.force()
        self.assertEqual(forced.event("warned")["reason"], "revoked")
        self.g.process.terminate()
        self.assertEqual(stopped.event("warned")["reason"], "stopping")

    def test_1_a_late_answer_does_not_prolong_the_safe_time(self):
        gate = self.withhold_answers()
        call = self.call("lock", **LONG)
        held = cell.until(lambda: next((one for one in self.proxy.exchanges if one.answer), None), 20, "an answer")
        while b'"held"' not in held.answer:  # the cell was slow, so the grant comes with a renewal
            opened, gate, known = gate, self.withhold_answers(), len(self.proxy.exchanges)
            opened.set()
            held = cell.until(lambda: next((one for one in self.proxy.exchanges[known:] if one.answer), None), 20, "an answer")
        cell.stays(lambda: not call.events("granted"), 0.5, "the answer is late")
        self.withhold_answers()
        gate.set()
        granted = call.event("granted")
        self.assertLess(granted["at"] + granted["safe_ms"], held.arrival * 1000 + json.loads(held.answer)["safe_ms"] + 10)

    def test_1_after_a_pause_no_time_is_left(self):
        call = self.hold(ttl_ms=3000)
        self.driver.signal(signal.SIGSTOP)
        call.order("look")
        self.g.hold(self.path)
        self.driver.signal(signal.SIGCONT)
        state = call.event("state")
        self.assertEqual((state["safe_ms"], bool(state["reason"])), (0, True))
        self.assertEqual(call.order("return").error(), "LOST")

    @cell.full_only
    def test_1_a_holder_survives_the_pause_that_the_pages_name(self):
        calls = []
        for number in range(24):  # their renewals are spread over the period of a KeepAlive
            calls.append(self.driver.call("lock", f"{self.path}/{number}"))
            calls[-1].event("granted")
            cell.stays(lambda: not calls[0].events("warned"), 4 / 24, "the lock is held")
        for _ in range(5):
            cell.stays(lambda: not any(call.events("warned") for call in calls), 4.3, "the locks are held")
            self.driver.signal(signal.SIGSTOP)
            time.sleep(12 / 5)
            self.driver.signal(signal.SIGCONT)
        for call in calls:
            call.order("return").result()

    def test_2_cancelled_work_keeps_its_lock_until_it_ends(self):
        call = self.hold(**SHORT)
        call.order("cancel").event("cancelled")
        self.goes_on_renewing()
        call.order("return").result()
        self.assertTrue(self.proxy.seen("DELETE"))
        self.reach(0)

    def test_2_work_that_throws_releases_its_lock(self):
        for op in "lock", "lead":
            self.assertEqual(self.hold(op, value="me", **LONG).order("throw").error(), "THROWN")
            self.reach(0)

    def test_2_a_grant_ends_before_its_release_and_without_an_alarm(self):
        for op, ending in ("lock", "throw"), ("lock", "return"), ("lead", "return"):
            call, gate, arrivals = self.hold(op, value="me", **LONG), self.proxy.gate(), []

            def rule(exchange, gate=gate, arrivals=arrivals):
                if exchange.method == "DELETE":
                    arrivals.append(exchange)
                    gate.wait()
                return Fate()
            self.proxy.rule = rule
            self.assertFalse(self.call("inspect", if_held=call.id).result()["has_ended"])
            call.order(ending)
            cell.until(lambda arrivals=arrivals: arrivals, 20, "the release is on its way")
            self.assertEqual(self.call("inspect", if_held=call.id).result(), {"has_ended": True, "is_alarm": False})
            self.assertEqual(self.parties(), (1, 0))
            gate.set()
            self.assertEqual((call.error(), call.events("warned")), ("THROWN" if ending == "throw" else None, []))
            self.reach(0)

    def test_2_and_3_warned_work_keeps_its_lock_and_stays_warned(self):
        call = self.hold(**SHORT)
        gate = self.withhold_answers()
        warned = call.event("warned")
        gate.set()
        self.goes_on_renewing()
        self.assertEqual(call.look()["reason"], warned["reason"])
        self.assertLessEqual(call.look()["safe_ms"], warned["safe_ms"])
        self.assertEqual(call.order("return").error(), "LOST")
        self.reach(0)

    def test_3_the_call_reports_the_loss_although_the_work_succeeds(self):
        call = self.hold(**LONG)
        self.force()
        call.event("warned")
        self.assertEqual((call.order("return").error(), call.event("done")["reason"]), ("LOST", "revoked"))

    def test_3_a_leader_campaigns_anew_after_its_work_has_ended(self):
        call = self.hold("lead", value="me", **LONG)
        self.force()
        warned = call.event("warned")
        self.assertEqual(sum(one.target == "/v1/locks" for one in self.proxy.exchanges), 1)
        self.assertGreater(call.order("return").event("granted", 1)["token"], warned["token"])
        call.order("return").result()
        self.reach(0)

    def test_4_a_waiter_that_gives_up_leaves_the_queue(self):
        self.g.hold(self.path)
        call = self.call("lock", **LONG)
        cell.until(lambda: any(one.is_renewal for one in self.proxy.exchanges), 20, "it waits")
        self.assertEqual(call.order("cancel").error(), "CANCELLED")
        self.assertEqual(self.call("lock", wait_ms=200, **LONG).error(), "TIMEOUT")
        self.call("close").result()
        self.assertEqual(len({one.target for one in self.proxy.seen("DELETE")}), 2)
        self.reach(1)

    def test_4_a_grant_that_crosses_the_cancellation_is_released(self):
        gate = self.withhold_answers()
        call = self.call("lock", **LONG)
        self.reach(1)
        self.assertEqual(call.order("cancel").error(), "CANCELLED")
        gate.set()
        self.call("close").result()
        self.assertEqual((len(self.proxy.seen("DELETE")), call.events("granted")), (1, []))
        self.reach(0)

    def test_4_a_crowd_that_gives_up_wastes_no_grant(self):
        held = self.g.hold(self.path)
        crowd = [self.call("lock", **LONG) for _ in range(40)]
        self.reach(1, 32)
        for call in crowd[:38]:
            call.order("cancel")
        self.assertEqual({call.error() for call in crowd[:38]}, {"CANCELLED"})
        self.reach(1, 2)
        self.g.release(held)
        for _ in range(2):
            winner = cell.until(lambda: next((call for call in crowd if call.events("granted")), None), 20, "a grant")
            crowd.remove(winner)
            winner.order("return").result()
        self.reach(0)
        self.assertLess(sum(one.target == "/v1/locks" for one in self.proxy.exchanges), 40)

    def test_4_a_release_is_repeated(self):
        call = self.hold(**LONG)
        self.proxy.rule = lambda one: Fate(status=502 if one.method == "DELETE" and not self.proxy.seen("DELETE") else 0)
        call.order("return").result()
        self.reach(0)

    def test_5_renewals_wait_neither_for_the_work_nor_for_watches(self):
        call = self.call("lock", block_ms=6500, **SHORT)
        cell.until(lambda: self.proxy.exchanges, 20, "the claim is made")
        for number in range(20):
            self.driver.call("get", f"/quiet/{number}", watch=True)
        self.assertIsNone(call.event("granted")["reason"])
        call.order("return").result()

    def test_5_a_renewal_without_an_answer_is_repeated_in_time(self):
        gate = self.proxy.gate()
        call = self.hold(ttl_ms=8000, margin_ms=200)
        known = len(self.proxy.exchanges)
        self.proxy.rule = lambda _: Fate(gate=gate if len(self.proxy.exchanges) == known else None)
        cell.until(lambda: len(self.proxy.exchanges) > known + 2 or call.events("warned"), 20, "renewals go on")
        call.order("return").result()

    def test_a_watch_of_children_fails_when_the_folder_outgrows_one_answer(self):
        self.cell.ok("mkdir", "-p", self.path)
        call = self.call("children", watch=True)
        call.event("value")
        for number in range(9):
            self.cell.ok("put", f"{self.path}/{number}", "-", input="x" * (256 << 10))
        self.assertEqual(call.error(), "TOO_LARGE")

    def test_6_a_watch_ends_with_the_latest_value(self):
        self.own_cell()
        call = self.call("get", watch=True)
        self.assertIsNone(call.event("value")["value"])

        def arrives(text):
            cell.until(lambda: call.events("done") or content(call.events("value")[-1]["value"]) == text, 20, text)
            self.assertEqual(call.events("done"), [])
        self.g.kill()
        for text in "1", "2":
            self.cell.ok("put", "--parents", self.path, text)
        self.g.start()
        arrives(b"2")
        self.cell.kill_all()
        self.cell.start()
        self.cell.ok("put", self.path, "3")
        arrives(b"3")
        self.cell.ok("rm", self.path)
        arrives(None)
        self.assertEqual([content(event["value"]) for event in call.events("value")], [None, b"2", b"3", None])
        self.assertEqual(call.order("cancel").error(), "CANCELLED")

    def test_6_retries_back_off(self):
        self.proxy.rule = lambda _: Fate(status=502 if self.proxy.exchanges else 0)
        self.call("get", watch=True)
        cell.until(lambda: len(self.proxy.exchanges) > 7, 20, "seven attempts")
        fifth, sixth, seventh = (one.arrival for one in self.proxy.exchanges[5:8])
        self.assertGreater(min(sixth - fifth, seventh - sixth), 0.7)

    def test_7_only_the_grant_stands_for_the_lock(self):
        call = self.hold(**LONG)
        self.assertEqual(call.order("nest").event("nested")["error"], "LOCK_HELD")
        self.assertEqual(self.call("lock", **TRY).error(), "LOCK_HELD")
        self.call("put", content="1", if_held=call.id).result()
        call.order("return").result()
        self.reach(0)
        self.assertEqual(self.call("put", content="2", if_held=call.id).error(), "STALE_SEQUENCER")


class Features(Scene):
    def test_waiters_are_served_in_order_with_rising_tokens(self):
        calls = [self.hold(**LONG)]
        for count in 1, 2:
            calls.append(self.call("lock", **LONG))
            self.reach(1, count)
        tokens = []
        for call in calls:
            tokens.append(call.event("granted")["token"])
            call.order("return").result()
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_shared_locks_semaphores_and_transient_nodes(self):
        kinds: list[tuple[dict[str, int], dict[str, int]]] = [({"shared": True}, {}), ({"limit": 2}, {"limit": 2})]
        for kind, third in kinds:
            calls = [self.hold(transient=True, **kind, **LONG) for _ in range(2)]
            refused = self.call("lock", **third, **TRY).event("done")
            self.assertEqual(refused["error"], "LOCK_HELD")
            self.assertIn(f"pid {self.g.process.pid}", refused["text"])
            for call in calls:
                call.order("return").result()
            cell.until(lambda: self.call("get").result() is None, 10, "the node goes")

    def test_a_waiter_outlasts_its_gateway(self):
        self.own_cell()
        with gateways.Gateway(self.cell) as other:
            held = other.hold(self.path)
            call = self.call("lock", **SHORT)
            cell.until(lambda: any(one.is_renewal for one in self.proxy.exchanges), 20, "it waits")
            self.g.kill()
            self.g.start()
            other.release(held)
            self.assertGreater(call.event("granted")["token"], held["token"])

    def test_an_election_and_a_service_are_followed(self):
        parent, _, name = self.path.rpartition("/")
        leaders, instances = self.call("leader", watch=True), self.driver.call("children", parent, watch=True)
        self.assertEqual((leaders.event("value")["value"], instances.event("value")["value"]), (None, []))
        call = self.hold("lead", value="größe:80", **LONG)
        leader = {"value": "größe:80", "token": call.event("granted")["token"]}
        self.assertEqual((leaders.event("value", 1)["value"], self.call("leader").result()), (leader, leader))

        def shows(held):
            return [(child["name"], child["held"]) for child in instances.events("value")[-1]["value"]] == [(name, held)]
        cell.until(lambda: shows(True), 10, "the instance is held")
        call.order("return").result()
        cell.until(lambda: shows(False), 10, "the instance has left")
        self.assertEqual((leaders.event("value", 2)["value"], self.call("leader").result()), (None, None))

    def test_writes_and_their_conditions(self):
        first = self.call("put", content="a", if_absent=True).result()
        self.assertEqual(self.call("put", if_absent=True).error(), "NODE_EXISTS")
        second = self.call("put", content="b", if_generation=first).result()
        for op in "put", "delete":
            self.assertEqual(self.call(op, if_generation=first).error(), "BAD_GENERATION")
        self.assertEqual(self.call("get").result(), {"content": "Yg==", "generation": second})
        self.g.ask("PUT", f"/v1/nodes{self.path}/binary", bytes(range(256)) * 1024)
        self.assertEqual(content(*self.call("children").result()), bytes(range(256)) * 1024)
        self.assertEqual(content(self.driver.call("get", self.path + "/binary").result()), bytes(range(256)) * 1024)
        self.assertEqual(self.call("delete").error(), "NOT_EMPTY")
        self.driver.call("delete", self.path + "/binary").result()
        self.call("delete", if_generation=second).result()
        self.assertEqual((self.call("get").result(), self.call("delete").error()), (None, "NO_NODE"))

    def test_a_write_without_an_answer_is_not_repeated(self):
        self.call("get").result()
        self.proxy.rule = lambda _: Fate(is_cut=True)
        self.assertEqual((self.call("put").error(), self.call("delete").error()), ("MAYBE_APPLIED",) * 2)
        self.assertEqual([one.method for one in self.proxy.exchanges], ["GET", "PUT", "DELETE"])

    def test_paths_arrive_as_they_were_given(self):
        names = ["a b", "100%", "%2F", "%zz", "a?b=c&d", "#1", "a+b", "a;b\\c", '"<>', "...", "größe", "锁", "🔒"]
        for name in names:
            path = f"{self.path}/{name}"
            call = self.driver.call("lock", path, **LONG)
            call.event("granted")
            self.driver.call("put", path, content=name, if_held=call.id).result()
            self.assertEqual(content(self.driver.call("get", path).result()), name.encode())
        listed = self.g.ask("GET", "/v1/children" + self.path)["children"]
        self.assertEqual({(child["name"], child["content"], child["held"]) for child in listed},
                         {(name, name, True) for name in names})
        self.assertIn("ready", [child["name"] for child in self.driver.call("children", "/").result()])

    def test_a_proxy_finds_nothing_to_resolve_in_a_path(self):
        for path in "/users/../admin", "/users/./a", "/users/..", "/users//a", "/users/", "//":
            for op in "get", "children", "put", "delete", "lock":
                self.assertEqual(self.driver.call(op, path).error(), "INVALID", (op, path))
        self.assertEqual(self.proxy.exchanges, [])
        self.driver.call("put", "/users/..a/b %2F").result()
        self.driver.call("get", "/users/..a/b %2F").result()
        self.assertEqual([one.target.rstrip("?") for one in self.proxy.exchanges], ["/v1/nodes/users/..a/b%20%252F"] * 2)


class Closing(Scene):
    def test_closing_ends_campaigns_and_watches(self):
        leader = self.hold("lead", value="me", **LONG)
        standby = self.call("lead", value="other", **LONG)
        watch = self.call("get", watch=True)
        watch.event("value")
        self.reach(1, 1)
        closing = self.call("close")
        self.assertEqual(standby.error(), "CLOSED")
        self.assertEqual(watch.error(), None if self.language.name == "js" else "CLOSED")
        cell.until(lambda: leader.events("cancelled", "warned"), 20, "the leader is told")
        self.reach(1)
        leader.order("return").result()
        closing.result()
        self.reach(0)
        self.assertEqual(len(leader.events("granted")), 1)

    def test_closing_leaves_other_locks_and_later_calls_alone(self):
        call = self.hold(**LONG)
        closing = self.call("close")
        cell.stays(lambda: not call.events("cancelled", "warned") and self.parties() == (1, 0), 0.3, "the work goes on")
        call.order("return").result()
        closing.result()
        self.hold("lead", value="me", **LONG).order("return").result()


class Restarts(Scene):
    def connect(self, kind):
        """The driver reaches the gateway directly, so that it sees a refused connection."""
        self.g = self.enterContext(kind(self.cell))
        self.driver = self.start(self.g.url)
        self.call("put").result()

    def stop(self, how):
        """Returns when the client has dropped its connections. A write on one of them might have arrived."""
        self.g.stop(how)
        cell.until(lambda: not has_half_closed_connection(self.g.port), 20, "the client has closed its connections")

    def test_only_a_call_with_a_time_limit_waits_for_a_plain_gateway(self):
        self.assertEqual(self.start(f"127.0.0.1:{cell.free_ports(1)}").call("lock", "/a", wait_ms=60000).error(), "UNREACHABLE")
        self.connect(gateways.Gateway)
        self.stop(signal.SIGTERM)
        limited = self.call("lock", wait_ms=60000)
        for call in self.call("lock"), self.call("lock", **TRY), self.call("get"), self.call("put"):
            self.assertEqual(call.error(), "UNREACHABLE")
        self.assertEqual(self.call("lock", wait_ms=200).error(), "TIMEOUT")
        self.g.start()
        limited.event("granted")

    def test_a_write_that_crosses_the_closing_of_its_connection_is_repeated(self):
        self.proxy.port = self.enterContext(gateways.Resuming(self.cell)).port
        self.call("get").result()
        self.proxy.rule = lambda _: Fate() if self.proxy.seen("PUT") else Fate(status=408, headers=b"Coord-Resumes: true\r\n")
        self.call("put", if_absent=True).result()
        self.assertEqual(len(self.proxy.seen("PUT")), 2)

    def test_all_calls_and_a_release_wait_for_a_gateway_that_resumes(self):
        self.connect(gateways.Resuming)
        for how in signal.SIGTERM, signal.SIGKILL:
            staying, leaving = self.hold(**LONG), self.driver.call("lock", self.path + "/left", **LONG)
            leaving.event("granted")
            self.stop(how)
            leaving.order("return")
            locks = [self.driver.call("lock", self.path + "/left"), self.driver.call("lock", self.path + "/try", **TRY)]
            others = [self.call("get"), self.call("put", if_held=staying.id), self.call("children", watch=True)]
            cell.stays(lambda calls=locks + others: not any(call.events("done") for call in calls), 0.5, "the calls wait")
            self.g.start()
            others.pop().event("value")
            for call in locks:
                call.event("granted")
                call.order("return")
            for call in *locks, *others, leaving:
                call.result()
            staying.order("return").result()


class AsyncRelease(Scene):
    def test_only_the_option_makes_a_release_async_and_it_outlasts_its_client(self):
        first = self.hold(async_release=True, **LONG)
        second = self.call("lock", **LONG)
        self.reach(1, 1)
        first.order("return").result()
        second.event("granted")
        second.order("return").result()
        self.hold(async_release=True, **LONG).order("return").result()
        self.call("close").result()
        self.driver.signal(signal.SIGKILL)
        self.reach(0)
        self.assertEqual([b"respond-async" in exchange.request for exchange in self.proxy.seen("DELETE")], [True, False, True])


class KeptLocks(Scene):
    def keep(self, **fields):
        return self.call("keep", keep_ms=600000, **fields)

    def test_a_kept_lock_outlasts_its_client_until_it_is_unlocked_or_ends(self):
        self.path += "/a +&%"
        kept = self.keep(note="disk swap").result()
        self.driver.signal(signal.SIGKILL)
        self.driver = self.start(self.proxy.url)
        holder, = self.g.ask("GET", "/v1/holders" + quote(self.path))["holders"]
        self.assertEqual((holder["note"], holder["token"], holder["sequencer"]), ("disk swap", kept["token"], kept["sequencer"]))
        self.assertEqual((self.keep(**TRY).error(), self.keep(wait_ms=100).error()), ("LOCK_HELD", "TIMEOUT"))
        waiter = self.keep()
        self.reach(1, 1)
        self.call("unlock", sequencer=kept["sequencer"]).result()
        self.call("renew", sequencer=waiter.result()["sequencer"], keep_ms=1).result()
        self.reach(0)
        for op in "renew", "unlock":
            self.assertEqual(self.call(op, sequencer=kept["sequencer"], keep_ms=1).error(), "STALE_SEQUENCER")

    def test_a_wait_for_a_kept_lock_outlasts_one_request_and_ends_with_its_caller(self):
        self.g.hold(self.path)
        refusal = json.dumps({"error": "LOCK_HELD", "text": "the lock was not granted within wait_ms"}).encode()
        self.proxy.rule = lambda _: Fate() if self.proxy.exchanges else Fate(status=409, body=refusal)
        waiter = self.keep()
        self.reach(1, 1)
        self.assertEqual(waiter.order("cancel").error(), "CANCELLED")
        self.reach(1, 0)

    def test_a_kept_lock_is_not_asked_for_again_after_a_lost_answer(self):
        self.proxy.rule = lambda _: Fate(is_cut=True)
        self.assertEqual((self.keep().error(), len(self.proxy.exchanges), self.parties()), ("MAYBE_APPLIED", 1, (1, 0)))
        self.proxy.rule = lambda _: Fate()
        self.assertIn("keep_ms", self.call("keep", keep_ms=0).event("done")["text"])


class Errors(Scene):
    CALLS = (("lock", {}), ("lead", {"value": "me"}), ("get", {}), ("children", {"watch": True}), ("put", {}), ("delete", {}),
             ("keep", {"keep_ms": 1}), ("once", {"period_ms": 1}))

    def refuses(self, driver, path, code, cause):
        """Each kind of call fails, with at most one request."""
        for op, fields in self.CALLS:
            known = len(self.proxy.exchanges)
            done = driver.call(op, path, **fields).event("done")
            self.assertEqual(done["error"], code, (op, path, done))
            self.assertRegex(done["text"], cause)
            self.assertLessEqual(len(self.proxy.exchanges), known + 1)

    def test_a_wrong_address_is_named(self):
        closed = f"127.0.0.1:{cell.free_ports(1)}"
        self.refuses(self.start(closed), "/a", "UNREACHABLE", f"(?i){closed}.*refused")
        self.refuses(self.start("ftp://" + closed), "/a", "INVALID", "address")
        for status in 200, 404:
            self.proxy.rule = lambda _, status=status: Fate(status=status)
            self.refuses(self.driver, "/a", "UNREACHABLE", self.proxy.url + " is not a Coord gateway")

    def test_a_refused_token_is_named(self):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "token")
        self.refuses(self.start(self.proxy.url, COORD_GATEWAY_TOKEN_FILE=str(file)), "/a", "INVALID", "token file")
        file.touch(0o600)
        file.write_text("secret\n")
        self.proxy.port = self.enterContext(gateways.Gateway(self.cell, "--token-file", str(file))).port
        self.refuses(self.driver, "/a", "PERMISSION", "token")
        self.proxy.exchanges.clear()
        self.driver = self.start(self.proxy.url + "/", COORD_GATEWAY_TOKEN_FILE=str(file))
        call = self.hold(**SHORT)
        self.goes_on_renewing()
        call.order("return").result()

    def test_an_invalid_path_or_option_is_named(self):
        for path in "", "a", "//a", "/a//b", "/a/../b", "/a\0b":
            self.refuses(self.driver, path, "INVALID", "path: ")
        for name, options in [("ttl", {"ttl_ms": 1999}), ("margin", {"ttl_ms": 4000, "margin_ms": 1001}),
                              ("limit", {"limit": -1}), ("shared", {"shared": True, "limit": 2})]:
            self.assertIn(name, self.call("lock", **options).event("done")["text"])

    def test_a_lasting_refusal_of_the_gateway_is_made_known(self):
        own = self.enterContext(secure.Secured())
        own.ok("acl", "set", "/", "other=write")
        guest = own.certs.user("guest")
        stranger = secure.Certs(self.enterContext(tempfile.TemporaryDirectory())).user("stranger")
        shutil.copy(guest / "ca.pem", stranger)

        def begin(**environment):
            gateway = self.enterContext(cell.Running([cell.COORDCTL, "--deadline", "2s", "gateway", "--listen", "127.0.0.1:0", "--no-token"],
                                                     env=own.environment() | environment))
            driver = self.start(gateway.line(), REPORT_RETRIES="1")
            return driver, {"/lead": driver.call("lead", "/lead", value="me"), "/lock": driver.call("lock", "/lock"),
                            "/watch": driver.call("get", "/watch", watch=True)}

        for cause, (driver, calls) in {"tset": begin(COORD_CELL="tset"), "certificate": begin(COORD_TLS=str(stranger))}.items():
            for path, call in calls.items():
                cell.until(lambda: any(path in told["text"] and cause in told["text"] for told in clients.Call(driver, "").events("retry")),
                           30, f"onRetry names {path} and {cause}")
                self.assertEqual(call.events("done"), [])
        self.assertEqual({call.error() for call in begin(COORD_TLS=str(guest))[1].values()}, {"PERMISSION"})

    def test_a_refusal_by_the_cell_ends_the_wait(self):
        self.g.hold(self.path, limit=2)
        self.assertEqual(self.call("lock", limit=3).error(), "INVALID")


class Suite(Rules, Features, Closing, Restarts, AsyncRelease, KeptLocks, Errors):
    changed: list[pathlib.Path]  # since the last build

    @contextlib.contextmanager
    def planted(self, mistake):
        file = self.language.library / mistake["file"]
        sound = file.read_text()
        self.assertEqual(sound.count(mistake["old"]), 1, mistake)
        file.write_text(sound.replace(mistake["old"], mistake["new"]))
        self.language.build([*self.changed, file])
        try:
            yield
        finally:
            file.write_text(sound)
            self.changed = [file]

    @cell.full_only  # like the other mutants
    def test_the_scenarios_find_a_planted_mistake_against_each_rule(self):
        mistakes = [mistake for mistake in MISTAKES if mistake["language"] == self.language.name]
        self.assertEqual({mistake["scenario"].split("_")[1] for mistake in mistakes}, set("1234567"))
        self.changed = []
        self.addCleanup(lambda: self.language.build(self.changed))
        for mistake in mistakes:
            with self.subTest(mistake["what"]), self.planted(mistake):
                result = unittest.TestResult()
                type(self)(mistake["scenario"]).run(result)
                self.assertEqual(result.errors, [])
                self.assertTrue(result.failures, "the scenario does not find it")
                print(f"found: {mistake['what']}:", result.failures[0][1].partition("AssertionError: ")[2].splitlines()[0][:150])
