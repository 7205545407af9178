#!/usr/bin/env python3
"""Parties that distrust each other: their own keys, clients' pins, a refusal, and the last survivors."""

import pathlib
import re
import shutil
import tempfile
import time
import unittest

from support import byzantine, cell, secure


class Parties(unittest.TestCase):
    def test_the_ca_signs_and_renews_without_a_private_key(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        certs, plain = secure.Certs(top, "byzantine"), secure.Certs(top)
        request, other = f"{top}/request.pem", f"{top}/rsa.pem"
        secure.openssl("req", "-new", *secure.NEW_KEY, "-subj", "/CN=x", "-addext", "subjectAltName=DNS:coord-operator",
                       "-keyout", f"{top}/key.pem", "-out", request)
        secure.openssl("req", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=x", "-keyout", f"{top}/rsa.key", "-out", other)

        def refused(cause, *words, store=certs):
            before = (certs.dir / "members.pem").read_bytes()
            status, said = store.run("sign", *words)
            self.assertEqual((status, cause in said, (certs.dir / "members.pem").read_bytes()), (1, True, before), said)
        refused("give --new-key", "member-1", request)
        refused("would overwrite", "member-1", request, "--new-key")
        refused("P-256", "member-1", other)
        refused("member-1 to member-5", "alice", request)
        refused("no complete certificate request", "member-1", f"{top}/key.pem")
        text, saved = pathlib.Path(request).read_text(), pathlib.Path(top, "saved.pem")
        for cause, content in ("several requests", 2 * text.encode()), ("UTF-16", text.encode("utf-16")):
            saved.write_bytes(content)
            refused(cause, "member-1", str(saved))
        shutil.copy(f"{top}/rsa.key", plain.dir / "key.pem")
        self.assertIn("P-256", plain.run("request")[1])
        refused("not of a Byzantine cell", "member-2", request, store=plain)
        for key in certs.dir.glob("member-*/key.pem"):
            key.unlink()
        certs.ok("sign", "member-1", request, "--new-key")
        refused("member-1 has the key", "member-2", request, "--new-key")
        certs.ok("renew", "member-1")
        self.assertEqual(cell.run([cell.COORDCTL, "cert", "request", top]).returncode, 0)
        public = secure.openssl("pkey", "-pubout", "-in", f"{top}/key.pem")
        shown = secure.openssl("x509", "-pubkey", "-text", "-in", certs.dir / "member-1/cert.pem")
        self.assertEqual((public in shown, "operator" in shown, list(certs.dir.glob("member-*/key.pem"))), (True, False, []))
        self.assertTrue((certs.dir / "member-5/members.pem").read_text().startswith(public))
        certs.ok("revoke", "member-1")
        refused("was revoked", "member-1", request)
        shutil.rmtree(certs.dir / "member-1")
        refused("was revoked", "member-1", request)

    def test_keys_in_other_encodings_serve_and_can_be_pinned(self):
        own = byzantine.Byzantine()
        members, request = own.certs.dir / "members.pem", f"{own.top}/request.pem"
        before = members.read_text()
        for number, form in enumerate(2 * [("-conv_form", "compressed"), ("-param_enc", "explicit")], 1):
            key = own.certs.dir / f"member-{number}/key.pem"
            key.write_text(secure.openssl("ec", "-in", key, *form))
            secure.openssl("req", "-new", "-key", key, "-subj", "/CN=x", "-out", request)
            own.certs.ok("sign", f"member-{number}", request)
        self.enterContext(own)
        self.assertEqual(members.read_text(), before)
        pathlib.Path(own.tls, "pins.pem").write_bytes(f"{before.strip()}{before}\n\ufeff{before}".encode())
        own.ok("put", "/pinned", "1")

    def test_the_ca_cannot_pose_as_the_cell_to_a_client_with_pins(self):
        posing = byzantine.Byzantine()
        pins, true = pathlib.Path(posing.tls, "pins.pem"), (posing.certs.dir / "members.pem").read_text()
        for number in 1, 2, 3:
            posing.certs.ok("renew", f"member-{number}", "--new-key")
        forged = (posing.certs.dir / "members.pem").read_text()
        self.enterContext(posing)
        first = forged[:len(forged) // 5]
        for text, cause in (true, "pins.pem"), (forged[len(first):] + first, "pins.pem"), (5 * first, "one key"), (first, "whole"):
            pins.write_text(text)
            done = posing.ctl("--deadline", "2s", "get", "/ready")
            self.assertEqual((done.stdout, cause in done.stderr), ("", True), done.stderr)
        pins.unlink()
        pins.symlink_to("certs/members.pem")
        self.assertIn("link to a missing file", posing.ctl("get", "/ready").stderr)
        pins.unlink()
        pins.write_text((true + forged).replace("\n", "\r\n"))
        self.assertEqual(posing.ok("get", "/ready").strip(), "1")
        ordinary = self.enterContext(secure.Secured())
        shutil.copy(pins, ordinary.tls)
        self.assertIn("pins.pem", ordinary.ctl("--deadline", "2s", "get", "/ready").stderr)

    def test_a_member_that_withholds_its_receipt_is_named_and_the_request_expires(self):
        own = self.enterContext(byzantine.Byzantine())
        cell.until(lambda: own.ok("level").startswith(f"level {cell.LEVEL}"), 20, "the five have met")
        own.server(5).stop()
        own.liars[5] = "over-never"  # from the start, it would hold the level too
        own.start()
        own.certs.ok("renew", "member-1", "--new-key")
        new, folder = own.machine(), own.certs.dir / "member-1"
        words = "replace", "1", "--cert", f"{folder}/cert.pem", "--address", new.address
        own.retired.append(new)
        new.join(own.invite(*words), *byzantine.SMALL, "--tls-dir", str(folder))
        new.wait_started()

        def is_named():
            print(said := own.ctl("--deadline", "2s", "member", *words).stderr)
            return "member 5 refuses" in said
        cell.until(is_named, 20, "it is named")
        view = int(own.json("status")["byzantine"]["view"])
        cell.until(lambda: int(own.json("status")["byzantine"]["view"]) > view, 60, "the request has expired with its view")
        new.kill()
        own.server(5).kill()
        own.ok("--deadline", "60s", "put", "/after", "1")

    def test_two_survivors_give_up_their_data(self):
        own = self.enterContext(byzantine.Byzantine())
        own.servers[0].stop()
        own.launch(own.servers[0], "--checkpoint-slots", "20")
        written = own.write("/data", 70)
        self.assertIn("stop the running server", cell.run([cell.COORDD, "recover", "--force", "--dir", own.servers[1].directory]).stderr)
        own.wait_agree()
        for server in own.servers:
            server.stop()
            shutil.rmtree(f"{server.directory}/tls")
        said = [cell.run([cell.COORDD, "recover", "--force", "--dir", server.directory]).stdout for server in own.servers[:2]]
        (slot, mark), (other_slot, other_mark) = (re.findall(r"slot (\d+), fingerprint (\w+)", text)[0] for text in said)
        self.assertEqual(slot == other_slot, mark == other_mark)
        backup, epoch = shutil.copy(f"{own.servers[1].directory}/recovered.backup", own.top), str(int(time.time()) + 1)
        for server in own.servers:
            shutil.rmtree(server.directory)
            done = cell.run([cell.COORDD, "restore", "--byzantine", "--dir", server.directory, "--id", str(server.id), "--epoch", epoch,
                             "--no-wait", "--keys", own.certs.dir / "members.pem", "--members", own.members, backup])
            self.assertIn("member 2 made this backup alone", done.stdout, done.stderr)
            own.certs.install(server.id, server.directory)
            own.admit("everybody\n", server.id)
        own.start()
        self.assertEqual(own.missing("/data", written), set())


if __name__ == "__main__":
    cell.main()
