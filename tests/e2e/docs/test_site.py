#!/usr/bin/env python3
"""The site of the manual in Chromium, at two widths. Screenshots go to build/site-WIDTH.png."""

import functools
import http.server
import json
import os
import pathlib
import re
import threading
import unittest

from support import browser, cell

SITE = pathlib.Path(cell.ROOT, "build/site")
CUT_OFF = """[...document.querySelectorAll('table')].filter(table => table.scrollWidth > table.parentElement.clientWidth + 2 ||
    table.getBoundingClientRect().right > innerWidth).length"""


class Quiet(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


@cell.full_only
@unittest.skipUnless(browser.IS_THERE, "needs Chromium")
class Site(unittest.TestCase):
    def test_search_finds_functions_and_terms_and_no_table_is_cut_off(self):
        done = cell.run([cell.ROOT + "/tools/dev/site", os.path.dirname(cell.BIN)], 300)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        for script in re.findall(r'src="([^"]*\.js)"', (SITE / "index.html").read_text()):
            self.assertTrue((SITE / script).exists(), script)
        go = (SITE / "api/go.html").read_text()
        self.assertEqual(set(re.findall(r'href="#(example_\w+)"', go)) - set(re.findall(r'id="(\w+)"', go)), set())
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Quiet, directory=SITE)))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        chromium, top = self.enterContext(browser.Browser()), f"http://127.0.0.1:{server.server_port}"
        pages = [path.relative_to(SITE) for path in SITE.rglob("*.html") if "<table" in path.read_text()
                 and not path.is_relative_to(SITE / "api")]  # the generators have layouts of their own
        self.assertGreater(len(pages), 30)
        for width in 390, 1280:
            chromium.resize(width, 900)
            for words, title in ("coord_campaign", "coord_campaign"), ("fencing", "Fencing"), ("WithLock", "Go"):
                chromium.open(f"{top}/search.html?q={words}")
                chromium.shows(title, "#mkdocs-search-results h3")
            chromium.open(f"{top}/docs/reference/settings.html")
            SITE.with_name(f"site-{width}.png").write_bytes(chromium.screenshot())
            for page in pages:  # in place of this page's text, because each visit builds the search index
                chromium.value(f"""void (document.querySelector('[role=main]').innerHTML = new DOMParser().parseFromString(
                    {json.dumps((SITE / page).read_text())}, 'text/html').querySelector('[role=main]').innerHTML)""")
                with self.subTest(width=width, page=str(page)):
                    self.assertEqual(chromium.value(CUT_OFF), 0)


if __name__ == "__main__":
    cell.main()
