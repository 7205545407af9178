#!/usr/bin/env python3
"""The man pages and the reference pages cover what the programs and the library have."""

import functools
import os
import pathlib
import re
import tempfile
import unittest

from support import cell, manual
from support.examples import build_program

ROOT = pathlib.Path(cell.ROOT)
BUILD = pathlib.Path(cell.BIN).parent


def first_column(page):
    return " ".join(re.findall(r"(?m)^\| ([^|]*)\|", (ROOT / "docs" / page).read_text()))


class ManPages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        prefix = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="coord-man-"))
        cell.run(["cmake", "--install", BUILD, "--component", "client", "--prefix", prefix], check=True)
        cls.man = pathlib.Path(prefix, "share/man")
        symbols = cell.run(["nm", "-D", "--defined-only", BUILD / "lib/libcoord.so"], check=True).stdout
        cls.functions = re.findall(r" T (coord_\w+)", symbols)

    def shown(self, name):
        done = cell.run(["man", "-M", self.man, "3", name], env={**os.environ, "MANWIDTH": "200"})
        self.assertEqual((done.returncode, done.stderr), (0, ""), name)
        return " ".join(done.stdout.split())

    def test_every_exported_function_has_a_page_with_its_prototype_and_a_description(self):
        self.assertGreater(len(self.functions), 170)
        found = cell.run(["man", "-M", self.man, "-w", "3", *self.functions])
        self.assertEqual((found.returncode, found.stderr), (0, ""))
        overview = (self.man / "man3/libcoord.3").read_text()
        for name, path in zip(self.functions, found.stdout.splitlines(), strict=True):
            page = pathlib.Path(path).read_text()
            self.assertRegex(page, rf"\.SH NAME\n.*\b{name}\b.* \\- \S", "a function needs a comment")
            self.assertRegex(page.partition(".SH DESCRIPTION")[0], rf"\b{name}\(")
            self.assertRegex(overview, rf"\b{name}\b")

    def other_spellings(self):
        """Maps each to its preferred call, as the end of `man libcoord` does."""
        last = re.search(r"other spellings ((?:coord_\w+[,:] |prefer coord_\w+ )+)SEE ALSO", self.shown("libcoord"))
        assert last, "libcoord(3) does not end with the other spellings"
        return {name: best for names, best in re.findall(r"(.+?): prefer (\w+) ", last[1]) for name in names.split(", ")}

    @cell.not_replayed
    def test_every_call_is_in_the_table_of_jobs_or_names_the_call_to_prefer(self):
        page = (ROOT / "docs/reference/library.md").read_text()
        rows = re.findall(r"(?m)^\| .*`.*", page.split("\n## ")[1])
        self.assertEqual([row for row in rows if not re.fullmatch(r" `coord_\w+` ", row.split("|")[2])], [], "one call for a job")
        listed, others = re.findall(r"`(coord_\w+)`", "".join(rows)), self.other_spellings()
        self.assertEqual(sorted([*listed, *(name for name in others if not name.endswith("_async"))]),
                         sorted(name for name in self.functions if not name.endswith("_async")))
        for name, best in others.items():
            self.assertIn(best.removesuffix("_async"), listed)
            self.assertIn(f"Prefer {best}", self.shown(name))
            if name + "_async" in self.functions:
                self.assertEqual(others.get(name + "_async"), best + "_async")

    @cell.not_replayed
    def test_the_examples_and_the_tools_use_the_preferred_calls(self):
        call = re.compile(rf"\b({'|'.join(self.other_spellings())})\(")
        files = [*ROOT.glob("tools/**/*.[ch]"), *ROOT.glob("docs/examples/*.[ch]"), *ROOT.glob("docs/**/*.md"), ROOT / "README.md"]
        self.assertGreater(len(files), 400)
        self.assertEqual([f"{path}: {name}" for path in files for name in call.findall(path.read_text())], [])

    def test_a_page_has_arguments_errors_and_types(self):
        self.assertRegex(self.shown("coord_lock_acquire_with"),
                         r"coord_error coord_lock_acquire_with\(coord_node \*node, .*DESCRIPTION Acquires .*"
                         r"ret_lock free with coord_unlock.*RETURN VALUE .*COORD_ERR_LOCK_HELD a try")
        self.assertRegex(self.shown("coord_session_open"), r"uint32_t ttl_ms; .*COORD_SESSION_OPTIONS_INIT")
        self.assertRegex(self.shown("libcoord"), r"Threads\. .*ERRORS .*COORD_ERR_MAYBE_APPLIED = 11")

    def test_the_examples_are_shown_and_run(self):
        self.assertRegex(self.shown("coord_campaign_with"), r"EXAMPLE .*coord_campaign_with\(session, ")
        self.assertGreaterEqual(sum(".SH EXAMPLE" in page.read_text() for page in self.man.glob("man3/*")), 20)
        with cell.Cell(1) as own:
            program = build_program(str(ROOT / "tools/man/examples.c"), own.top + "/examples")
            done = cell.run([program], env=own.environment())
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, "^working with the token [1-9][0-9]*\nthe permit is held\nthe leader is a:80\nblue\ncolour\n")
        self.assertRegex(done.stdout, r"\nchanged by \S+\nit did not exist\n")

    def test_groff_has_no_warning(self):
        done = cell.run(["groff", "-man", "-ww", "-Tutf8", "-rLL=200n", "-z",
                         *(page for page in self.man.glob("man3/*") if page.stat().st_size > 100)])
        self.assertEqual((done.returncode, done.stderr), (0, ""))


@functools.cache
def help_of(*command):
    done = cell.run([os.path.join(cell.BIN, command[0]), *command[1:], "--help"])
    return done.stdout if done.returncode == 0 else ""


class Pages(unittest.TestCase):
    @cell.not_replayed
    def test_every_option_of_serve_is_a_documented_setting(self):
        options = set(re.findall(r"(?m)^ +--([a-z-]+)", help_of("coordd", "serve"))) - {"config"}
        self.assertGreater(len(options), 20)
        documented = first_column("reference/settings.md")
        self.assertEqual([name for name in options if f"`{name.replace('-', '_')}`" not in documented], [])

    def test_every_exit_code_is_documented(self):
        header = ROOT / "coordd/daemon/exit_codes.h"
        codes = set(re.findall(r"COORDD_EXIT_\w+ = (\d+)", header.read_text()))
        codes |= set(re.findall(r"(\d+) [a-z]", help_of("coordctl").partition("Exit codes:")[2]))
        self.assertGreater(len(codes), 20)
        self.assertEqual(codes - set(first_column("reference/exit-codes.md").split()), set())

    def test_commands_in_running_text_have_the_options_that_it_gives_them(self):
        """Blocks are played. A command within a sentence or a table is checked against --help."""
        wrong, count = [], 0
        for page in [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")]:
            for quoted in re.findall(r"`([^`]+)`", manual.pages.prose(page.read_text())):
                line = " ".join(quoted.split()).partition(" -- ")[0].partition(" | ")[0]
                if not (command := re.match(r"(coordd|coordctl) ([a-z][a-z-]*)( [a-z]+\b(?![./=]))?", line)):
                    continue
                count += 1
                words = command[0].split()
                text = help_of(*words) or help_of(*words[:2])
                needed = [" ".join(words[:2]), *re.findall(r"--[a-z-]+", line)]
                if any(word not in text + "--help coordctl help" for word in needed):
                    wrong.append(f"{page.relative_to(ROOT)}: {line}")
        self.assertGreater(count, 100)
        self.assertEqual(wrong, [])


if __name__ == "__main__":
    cell.main()
