#!/usr/bin/env python3
"""The site of the manual in Chromium, at two widths. Screenshots go to build/site-*.png."""

import collections
import functools
import html
import http.server
import json
import os
import pathlib
import random
import re
import threading
import unittest

from support import browser, cell

SITE = pathlib.Path(cell.ROOT, "build/site")
# For each kind of query, the pages that describe it and how it is written there.
QUERIES = {"options": ("man/*.1.html", r"(?<![\w-])--[a-z][a-z-]+"), "functions": ("man/*.3.html", r"<h1[^>]*>(coord_\w+)"),
           "messages": ("docs/**/*.html", r'(?<=[ >])"(?=[a-z]+[:,]? )([^"<\n]{12,80})"')}
CUT_OFF = """[...document.querySelectorAll('table')].filter(table => table.scrollWidth > table.parentElement.clientWidth + 2 ||
    table.getBoundingClientRect().right > innerWidth).length"""


class Quiet(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


@cell.full_only
@unittest.skipUnless(browser.IS_THERE, "needs Chromium")
class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        done = cell.run([cell.ROOT + "/tools/dev/site", os.path.dirname(cell.BIN)], 300)
        assert done.returncode == 0, done.stdout + done.stderr
        server = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Quiet, directory=SITE)))
        threading.Thread(target=server.serve_forever).start()
        cls.addClassCleanup(server.shutdown)
        cls.chromium, cls.top = cls.enterClassContext(browser.Browser()), f"http://127.0.0.1:{server.server_port}"

    def search(self, query):
        """Returns the pages of the results."""
        self.chromium.value(f"""void (document.querySelector('#mkdocs-search-results').replaceChildren(),
            document.querySelector('#mkdocs-search-query').value = {json.dumps(query)}, doSearch())""")
        links = "[...document.querySelectorAll('#mkdocs-search-results a')].map(a => a.pathname.slice(1))"
        return cell.until(lambda: self.chromium.value(links), 10, f"{query} is found")

    def test_options_functions_and_messages_find_their_page(self):
        self.chromium.resize(1280, 900)
        self.chromium.open(f"{self.top}/search.html?q=fencing")
        self.chromium.shows("Fencing", "#mkdocs-search-results h3")
        self.assertEqual([page for page in self.search("cluster") if re.match("tests|coordd|libcoord|docs/internals", page)], [])
        for kind, (files, pattern) in QUERIES.items():
            homes = collections.defaultdict(set)
            for path in set(SITE.glob(files)) - set(SITE.glob("docs/internals/**/*")) - set(SITE.glob("docs/examples/**/*")):
                for found in re.findall(pattern, path.read_text().partition('role="main"')[2]):
                    homes[html.unescape(found)].add(str(path.relative_to(SITE)))
            for query in random.Random(cell.SEED).sample(sorted(homes), 20):
                with self.subTest(query=query):
                    first = self.search(query)[:5]
                    print(f"{query}: {first[0]}")
                    self.assertTrue(homes[query].intersection(first), first)
            SITE.with_name(f"site-{kind}.png").write_bytes(self.chromium.screenshot())

    def test_words_of_other_systems_find_their_guide(self):
        self.chromium.open(f"{self.top}/search.html?q=fencing")
        self.chromium.shows("Fencing", "#mkdocs-search-results h3")
        for query, guide in ("cluster", "concepts"), ("mutex", "use/locks"), ("add a node", "operate/routine"):
            with self.subTest(query=query):
                self.assertIn(f"docs/{guide}.html", self.search(query)[:5])

    def test_code_is_highlighted_and_no_list_or_block_runs_into_a_paragraph(self):
        self.assertIn('<span class="k">if</span>', (SITE / "index.html").read_text())
        for path in *SITE.glob("*.html"), *SITE.glob("docs/**/*.html"):
            paragraphs = re.findall(r"(?s)<p>(.*?)</p>", path.read_text())
            self.assertEqual([text for text in paragraphs if re.search(r"\n(- |1\. |\|)|```", text)], [], path)

    def test_search_finds_functions_and_terms_and_no_table_is_cut_off(self):
        chromium, top = self.chromium, self.top
        for script in re.findall(r'src="([^"]*\.js)"', (SITE / "index.html").read_text()):
            self.assertTrue((SITE / script).exists(), script)
        go = (SITE / "api/go.html").read_text()
        self.assertEqual(set(re.findall(r'href="#(example_\w+)"', go)) - set(re.findall(r'id="(\w+)"', go)), set())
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
