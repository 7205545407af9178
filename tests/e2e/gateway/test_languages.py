#!/usr/bin/env python3
"""The page "Other languages", and what other tools make of the gateway."""

import http.server
import tempfile
import threading
import unittest

from support import browser, cell, gateways, manual
from support.clients import succeed


class Page(manual.Page):
    PAGE: str = "use/other-languages.md"

    def test_the_commands(self):
        self.scene(cell.Cell(1))
        self.names["127.0.0.1:7470"] = f"127.0.0.1:{cell.free_ports(1)}"
        self.assertIn('"state":"held"', self.follow("Other languages"))
        self.follow("Configuration and watches")
        self.follow("Kept locks")
        self.assertEqual(self.cell.json("locks", "/")["locks"], [])
        self.assertIn('"held":true', self.follow("Register a service"))

    def test_the_lines_for_a_lock_succeed_only_while_it_is_safe(self):
        state, safe_ms = "", 0

        class Answers(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                self.send_response(200 if state == "held" else 202)
                self.end_headers()
                self.wfile.write(f'{{"id":"a","state":"{state}","safe_ms":{safe_ms}}}\n'.encode())

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Answers))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        top = self.enterContext(tempfile.TemporaryDirectory())
        _, take, renew, _ = manual.steps_by_heading(Page.PAGE)["Other languages"]
        for state, safe_ms, code in ("held", 50000, 0), ("held", 9999, 1), ("waiting", 0, 1), ("jeopardy", 0, 1):
            for step in take, renew:
                command = step.command.replace(":7470", f":{server.server_port}")
                self.assertEqual(cell.run(["sh", "-c", command], cwd=top).returncode, code, (state, command))


@cell.full_only
class Tools(unittest.TestCase):
    def test_redocly_accepts_the_openapi_file(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        succeed("npm", "install", "--prefix", top, "--ignore-scripts", "--no-audit", "--no-fund",
                "--no-update-notifier", "@redocly/cli@1.34.5")
        said = succeed("node", top + "/node_modules/.bin/redocly", "lint", str(gateways.SPEC_FILE),
                       REDOCLY_TELEMETRY="off", REDOCLY_SUPPRESS_UPDATE_NOTICE="true", CI="true")
        self.assertNotIn("warning", said)

    def test_a_page_of_another_origin_can_neither_lock_nor_read(self):
        own = self.enterContext(cell.Cell(1))
        g = self.enterContext(gateways.Gateway(own))
        g.ask("PUT", "/v1/nodes/script", b"window.leaked = true").expect(200)
        site = self.enterContext(http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), lambda *request: http.server.SimpleHTTPRequestHandler(*request, directory=own.top)))
        threading.Thread(target=site.serve_forever, daemon=True).start()
        self.addCleanup(site.shutdown)
        page = self.enterContext(browser.Browser())
        page.open(g.url + "/readyz")
        page.shows("ready", "body")  # so the browser reaches the gateway
        page.open(f"http://127.0.0.1:{site.server_port}/")

        def fetch(url, **options):
            return page.value(f"fetch('{url}', {options}).then(answer => answer.text(), () => '')")
        self.assertIn("Directory", fetch("/"))
        for mode in "cors", "no-cors":
            self.assertEqual(fetch(g.url + "/v1/nodes/script", mode=mode), "")
            self.assertEqual(fetch(g.url + "/v1/locks", mode=mode, method="POST", body='{"path":"/page"}'), "")
        self.assertFalse(page.value(
            "new Promise(end => document.body.append(Object.assign(document.createElement('script'), "
            f"{{src: '{g.url}/v1/nodes/script', onload: end, onerror: end}}))).then(() => window.leaked)"))
        g.ask("GET", "/v1/nodes/page").expect(404)


if __name__ == "__main__":
    cell.main()
