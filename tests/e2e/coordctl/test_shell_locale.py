#!/usr/bin/env python3
"""The interactive shell on a system without a UTF-8 locale. The tests hide the locales in a mount namespace."""

import os
import subprocess

from interactive import CTRL_C, PROMPT, Base, Terminal
from support import unshared

LOCALES, REFUSAL = "/usr/lib/locale", "this system has no UTF-8 locale"
ERASE_LINE, YANK = "\x15", "\x19"


class WithoutLocales(Base):
    def setUp(self):
        super().setUp()
        self.assertIn(unshared.MARK, os.environ)
        if os.path.isdir(LOCALES):
            subprocess.run(["mount", "-t", "tmpfs", "tmpfs", LOCALES], check=True)

    def test_a_line_that_would_lose_characters_is_refused_until_it_is_corrected(self):
        terminal = Terminal(self)
        terminal.expect(REFUSAL, "put /typed Grüße\r")
        terminal.expect("generation", ERASE_LINE + 'put /escaped "Gr\\xc3\\xbc\\xc3\\x9fe"\r')
        self.assertEqual(self.own.ok("get", "/escaped").strip(), "Grüße")
        self.assertEqual(self.own.ctl("get", "/typed").returncode, 1)

    def test_erased_text_that_comes_back_is_refused(self):
        terminal = Terminal(self)
        terminal.expect("generation", f"Grüße{ERASE_LINE}put /plain plain\r")
        terminal.expect(REFUSAL, f"put /yanked {YANK}\r")
        self.assertEqual(self.own.ctl("get", "/yanked").returncode, 1)

    def test_the_line_is_refused_if_editing_is_off(self):
        (self.top / ".editrc").write_text("edit off\n")
        terminal = Terminal(self)
        terminal.expect(f"{REFUSAL}.*{PROMPT}", "put /unedited Grüße\n")
        terminal.expect(rf"\^C.*{PROMPT}", CTRL_C)
        terminal.expect("generation", "put /again plain\n")
        self.assertEqual(self.own.ctl("get", "/unedited").returncode, 1)


if __name__ == "__main__":
    unshared.main("--mount")
