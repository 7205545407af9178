#!/usr/bin/env python3
"""A gateway with --state-dir leaves its claims to the next one, and no lock gets two holders."""

import configparser
import http.client
import json
import os
import pathlib
import resource
import shlex
import shutil
import signal
import stat
import time

from support import cell, gateways, manual, processes

BOTH = signal.SIGTERM, signal.SIGKILL
TRY = {"try": True}


class Scene(gateways.Case):
    """The holder's gateway is `own`, and its rival waits at `g`."""

    def setUp(self):
        self.path = "/" + self._testMethodName
        self.own = self.enterContext(gateways.Resuming(self.cell))

    def contest(self, **fields):
        self.held = self.own.hold(self.path, **fields)
        self.rival = self.g.claim(self.path).expect(202)
        self.held = self.own.reach(self.own.renew(self.held), "held")

    def restart(self, how=signal.SIGKILL):
        self.own.stop(how)
        self.own.start()

    def resumed(self, claim):
        return self.own.reach(self.own.renew(claim), "held")

    def reason(self, claim):
        return self.own.reach(self.own.renew(claim), "lost")["reason"]

    def rival_waits(self):
        cell.stays(lambda: self.g.renew(self.rival)["state"] == "waiting", 0.5, "the rival waits")

    def passes_on(self):
        """Returns when the rival heard of its grant."""
        granted = self.g.reach(self.g.renew(self.rival), "held")
        now = time.monotonic()
        self.assertGreater(granted["token"], self.held["token"])
        self.g.release(granted)
        return now

    def force(self):
        self.assertIn("revoked", self.cell.ctl("unlock", "--force", "--wait", "0s", self.path).stderr)


class Resumption(Scene):
    def test_every_kind_of_claim_keeps_its_id_and_token(self):
        kinds: list[dict] = [{}, {"shared": True}, {"limit": 2}, {"transient": True}, {"value": "me"}, {"delay_ms": 60000}]
        paths = [f"{self.path}/{number}" for number in range(len(kinds) - 1)] + [("/" + "x" * 255) * 4]
        claims = [self.own.hold(path, **kind) for path, kind in zip(paths, kinds)]
        for how in BOTH * 2:
            self.restart(how)
            for claim in claims:
                self.assertEqual(self.resumed(claim)["sequencer"], claim["sequencer"])
        for claim, path in zip(claims, paths):
            self.own.release(claim).expect(204)
            cell.until(lambda path=path: not self.g.ask("GET", "/v1/holders" + path)["holders"], 10, "it is released")
        self.g.ask("GET", "/v1/nodes" + paths[3]).expect(404)
        self.assertEqual(self.g.ask("GET", "/v1/nodes" + paths[4]).body, b"")
        self.g.hold(paths[5], **TRY)
        self.restart()
        self.assertEqual({self.own.renew(claim).status for claim in claims}, {410})

    def test_a_claim_that_nobody_renews_ends_after_its_ttl_and_delay(self):
        self.contest(ttl_ms=4000, delay_ms=1000)
        self.restart()
        self.assertGreater(self.passes_on(), self.held.until + 1)

    def test_the_waiters_of_the_last_gateway_leave_the_queue(self):
        for how in BOTH:
            held = self.g.hold(self.path)
            waiter = self.own.claim(self.path).expect(202)
            self.restart(how)
            self.own.renew(waiter).expect(410)
            cell.until(lambda: not self.g.ask("GET", "/v1/holders" + self.path)["waiters"], 10, "the queue is empty")
            self.g.release(held)
            self.own.release(self.own.hold(self.path))

    def test_a_lock_that_a_dead_waiter_got_passes_on_when_its_session_expires(self):
        self.held = self.g.hold(self.path)
        waiter = self.own.claim(self.path, ttl_ms=4000).expect(202)
        self.rival = self.g.claim(self.path).expect(202)
        self.own.stop(signal.SIGKILL)
        self.g.release(self.held)
        self.own.start()
        self.own.renew(waiter).expect(410)
        self.passes_on()

    def test_a_release_that_a_crash_cut_off_can_be_repeated(self):
        self.contest()
        self.cell.servers[0].pause()
        try:
            self.own.release(self.held).expect(204)
            self.restart()
            self.assertEqual(self.own.renew(self.held).expect(410)["reason"], "released")
            self.own.release(self.held).expect(204)
        finally:
            self.cell.servers[0].resume()
        self.assertLess(self.passes_on(), self.held.until)

    def test_a_claim_is_resumed_when_the_cell_returns(self):
        self.contest(ttl_ms=12000)
        self.cell.servers[0].pause()
        try:
            self.restart()
            doubted = self.own.renew(self.held)
            self.assertEqual((doubted["state"], doubted["safe_ms"], doubted["token"]), ("jeopardy", 0, self.held["token"]))
        finally:
            self.cell.servers[0].resume()
        self.assertEqual(self.resumed(self.held)["token"], self.held["token"])

    @cell.full_only
    def test_more_claims_than_attach_at_once_wait_for_a_silent_cell(self):
        with cell.Cell(1) as own, gateways.Resuming(own, "--max-claims", "1500") as self.own:
            claims = []
            for batch in range(15):
                sent = [self.own.send("POST", "/v1/locks", {"path": f"/{batch}/{number}", "ttl_ms": 60000, **TRY}) for number in range(100)]
                claims += [request.wait().expect(200) for request in sent]
            own.servers[0].pause()
            self.restart()
            cell.stays(lambda: self.own.process.poll() is None, 3.5, "the gateway outlasts two timeouts of its sessions")
            own.servers[0].resume()
            for claim in claims[::50]:
                self.assertEqual(self.resumed(claim)["token"], claim["token"])

    def test_a_request_that_crosses_the_closing_of_its_connection_is_told_so(self):
        idle = http.client.HTTPConnection("127.0.0.1", self.own.port, cell.deadline(30))
        self.addCleanup(idle.close)
        idle.request("GET", "/readyz")
        idle.getresponse().read()
        self.own.stop(signal.SIGTERM)
        idle.request("DELETE", "/v1/nodes/ready")
        answer = idle.getresponse()
        self.assertEqual((answer.status, answer.headers["Coord-Resumes"], json.load(answer)["error"]), (408, "true", "UNAVAILABLE"))

    def test_int_stops_for_good(self):
        self.contest()
        self.assertEqual(self.held.headers["Coord-Resumes"], "true")
        self.own.process.send_signal(signal.SIGINT)
        lost = self.own.reach(self.held, "lost")
        self.assertEqual((lost["reason"], lost.headers["Coord-Resumes"]), ("stopping", None))
        self.own.release(self.held).expect(204)
        self.assertEqual(self.own.running.wait(), 0)
        self.assertLess(self.passes_on(), self.held.until)


class Force(Scene):
    def test_a_lock_forced_in_between_stays_until_its_holder_releases_it(self):
        for how in BOTH:
            self.contest()
            self.own.stop(how)
            self.force()
            self.own.start()
            self.assertEqual(self.reason(self.held), "revoked")
            self.rival_waits()
            self.own.release(self.held).expect(204)
            self.assertLess(self.passes_on(), self.held.until)

    def test_a_lock_forced_in_between_stays_until_the_promise_ends(self):
        self.contest(ttl_ms=4000)
        self.own.stop(signal.SIGKILL)
        self.force()
        self.own.start()
        self.assertGreater(self.passes_on(), self.held.until)

    def test_a_session_killed_in_between_stays_until_its_holder_releases_it(self):
        self.contest()
        self.own.stop(signal.SIGKILL)
        self.cell.ctl("session", "kill", "--wait", "0s", str(self.cell.lock(self.path)["holders"][0]["session"]))
        self.own.start()
        self.assertIn(self.reason(self.held), ("revoked", "session_ended"))
        self.rival_waits()

    def test_a_loss_is_final_and_its_promise_outlasts_the_gateway(self):
        self.contest()
        self.restart()
        self.resumed(self.held)
        self.force()
        self.assertEqual(self.reason(self.held), "revoked")
        for how in BOTH:
            self.restart(how)
            self.assertEqual(self.own.renew(self.held).expect(410)["reason"], "revoked")
            self.rival_waits()
        self.own.release(self.held).expect(204)
        self.assertLess(self.passes_on(), self.held.until)


class Files(Scene):
    def refusal(self, folder):
        done = self.cell.ctl("gateway", "--listen", "127.0.0.1:0", "--no-token", "--state-dir", str(folder))
        self.assertEqual(done.returncode, 1, done)
        return done.stderr

    def test_a_second_gateway_is_refused_while_the_first_is_paused(self):
        self.contest()
        processes.pause(self.own.process.pid)
        self.assertIn("another gateway uses", self.refusal(self.own.folder))
        self.own.process.send_signal(signal.SIGCONT)
        self.resumed(self.held)

    def test_a_copy_of_the_folder_serves_no_claim(self):
        self.contest()
        other = gateways.Resuming(self.cell)
        shutil.copytree(self.own.folder, other.folder)
        with other:
            other.renew(self.held).expect(410)
            other.release(self.held).expect(410)
            self.assertIn("is a copy", other.running.complained())
        self.rival_waits()
        self.resumed(self.held)

    def promise_after_a_copy(self):
        """Returns the file's content from before the holder got its lock."""
        first = self.g.hold(self.path)
        waiter = self.own.claim(self.path).expect(202)
        outdated = self.own.file.read_bytes()
        self.rival = self.g.claim(self.path).expect(202)
        self.g.release(first)
        self.held = self.own.reach(waiter, "held")
        return outdated

    def lock_outlasts_two_starts(self):
        for _ in range(2):
            self.own.start()
            self.own.release(self.own.hold(self.path + "/other"))
            self.own.renew(self.held).expect(410)
            self.rival_waits()
            self.own.stop(signal.SIGKILL)

    def test_an_outdated_file_releases_no_lock_that_was_promised_since(self):
        outdated = self.promise_after_a_copy()
        self.own.stop(signal.SIGKILL)
        self.own.file.write_bytes(outdated)
        self.lock_outlasts_two_starts()

    def test_nor_does_a_file_that_is_put_back_under_a_running_gateway(self):
        self.own.file.write_bytes(self.promise_after_a_copy())
        self.own.hold(self.path + "/later")
        self.own.stop(signal.SIGTERM)
        self.lock_outlasts_two_starts()

    def test_nor_is_such_a_lock_released_early_if_it_was_forced(self):
        self.own.file.write_bytes(self.promise_after_a_copy())
        self.own.hold(self.path + "/later")
        self.own.stop(signal.SIGKILL)
        self.force()
        self.lock_outlasts_two_starts()

    def test_a_damaged_file_costs_only_the_damaged_claims(self):
        def flip(data):
            return data[:-100] + bytes([data[-100] ^ 1]) + data[-99:]
        for number, (damage, status) in enumerate([(flip, 200), (lambda data: data[:-1], 200), (lambda data: b"x" * len(data), 410)]):
            with gateways.Resuming(self.cell) as self.own:
                self.path = f"/damaged/{number}"
                first = self.own.hold(self.path + "-first")
                self.contest()
                self.own.stop(signal.SIGKILL)
                self.own.file.write_bytes(damage(self.own.file.read_bytes()))
                self.own.start()
                self.own.release(self.held).expect(410)
                self.rival_waits()
                self.assertEqual(self.own.renew(first).status, status)

    def test_a_file_that_cannot_be_written_is_dropped(self):
        self.contest()
        resource.prlimit(self.own.process.pid, resource.RLIMIT_FSIZE, (self.own.file.stat().st_size,) * 2)
        self.assertIsNone(self.own.hold(self.path + "/more").headers["Coord-Resumes"])
        self.assertIn("cannot write", self.own.running.complained())
        self.restart()
        self.own.release(self.held).expect(410)
        self.rival_waits()

    def test_only_the_gateways_user_can_read_the_secrets(self):
        self.assertEqual([stat.S_IMODE(path.stat().st_mode) for path in (self.own.folder, self.own.file)], [0o700, 0o600])
        self.own.stop(signal.SIGTERM)
        self.own.file.chmod(0o640)
        self.assertIn("mode 0600", self.refusal(self.own.folder))
        self.own.file.chmod(0o600)
        if os.geteuid() == 0:
            os.chown(self.own.file, 65534, 0)
            self.assertIn("the gateway's user", self.refusal(self.own.folder))
        self.own.file.unlink()
        self.own.file.symlink_to("elsewhere")
        self.assertIn("symbolic link", self.refusal(self.own.folder))
        self.assertEqual(os.listdir(self.own.folder), [self.own.file.name])


class Unit(manual.Page):
    PAGE = "use/other-languages.md"

    def test_the_units_restart_keeps_a_lock_and_its_stop_ends_it(self):
        own = self.scene(cell.Cell(1))
        g = gateways.Gateway(own)
        self.names.update({"/etc/coord": str(self.folder), "127.0.0.1:7470": f"127.0.0.1:{g.port}"})
        self.program("systemctl", "")
        self.follow("A systemd unit")
        settings = dict(line.split("=", 1) for line in (self.folder / "gateway/shop.conf").read_text().splitlines())
        unit = configparser.ConfigParser(interpolation=None)
        unit.read(pathlib.Path(cell.ROOT, "tools/gateway/coord-gateway@.service"))
        service = unit["Service"]
        command = service["ExecStart"].replace("${RUNTIME_DIRECTORY}", str(self.folder / "run"))
        g.options = tuple(shlex.split(command.replace("$GATEWAY_OPTIONS", settings["GATEWAY_OPTIONS"]))[2:])
        with g:
            held = g.hold("/a")
            g.stop(signal.Signals[service["RestartKillSignal"]])
            g.start()
            held = g.reach(g.renew(held), "held")
            g.process.send_signal(signal.Signals[service["KillSignal"]])
            self.assertEqual(g.reach(held, "lost")["reason"], "stopping")


if __name__ == "__main__":
    cell.main()
