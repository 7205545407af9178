#!/usr/bin/env python3
"""Text that is pasted into coordctl's terminal, with and without bracketed paste."""

import os
import select
import termios

from support import cell
from interactive import CTRL_C, CTRL_D, PROMPT, Base, Terminal

LONG = "".join(f"{n:05}" for n in range(1200))


def marked(text):
    return f"\x1b[200~{text}\x1b[201~"


def send(t, text):
    """Reads the echo meanwhile, as a terminal does."""
    data = text.encode()
    os.set_blocking(t.master, False)
    while data:
        readable, writable, _ = select.select([t.master], [t.master], [], 60)
        assert readable or writable
        if readable:
            t.unread += os.read(t.master, 65536).replace(b"\r", b"")
        if writable:
            data = data[os.write(t.master, data[:1024]):]
    os.set_blocking(t.master, True)


class Paste(Base):
    def terminals(self):
        """A terminal with bracketed paste, one that ignores the request, and one that gets none."""
        for name, term, wrap in (("marks", "xterm", marked), ("ignores", "xterm", str),
                                 ("dumb", "dumb", str)):
            t, folder = Terminal(self, TERM=term), f"/{self._testMethodName}-{name}"
            t.run(f"mkdir {folder}")
            t.run(f"cd {folder}")
            yield t, folder, wrap

    def settle(self, t):
        t.expect(r"\nsettled\n.*" + PROMPT, "echo settled\r")

    def value(self, path):
        return self.own.ok("get", "-o", "raw", path)

    def test_a_pasted_tab_is_a_blank(self):
        for t, folder, wrap in self.terminals():
            t.run("put log-level 3")
            send(t, wrap("rm log\t# old\rrm log\t\rcreate\tsize\t\t9\rput tabs 'l\tb'\r"))
            self.settle(t)
            self.assertEqual({name: self.value(f"{folder}/{name}")
                              for name in self.own.ok("ls", folder).split()},
                             {"log-level": "3", "size": "9", "tabs": "l\tb"})

    def test_the_terminal_marks_pastes_only_at_the_prompt(self):
        t = Terminal(self)
        for keys, end in (("pwd\r", "\n/\n"), (CTRL_D, "\n")):
            t.expect(r"\x1b\[\?2004h")
            t.expect(r"\x1b\[\?2004l.*?" + end, keys)
        self.assertEqual(t.process.wait(60), 0)
        self.assertEqual(termios.tcgetattr(t.slave), t.modes)

    def test_pasted_editing_keys_are_text(self):
        t = Terminal(self)
        t.expect("generation", marked("put /keys 'a\x15b\x7f\x1b[Dc'") + "\r")
        self.assertEqual(self.value("/keys"), "a\x15b\x7f\x1b[Dc")

    def test_ctrl_c_drops_the_rest_of_a_paste(self):
        t = Terminal(self)
        t.expect("present", marked("watch /\rcreate /after-ctrl-c\r"))
        t.expect(PROMPT, CTRL_C)
        self.assertIn("no such node", t.run("get /after-ctrl-c"))

    def test_lines_pasted_after_a_command_are_its_input(self):
        for t, folder, wrap in self.terminals():
            send(t, wrap("put doc <<END\r\na\r\n\r\n\tb\r\nEND\r\n"
                         "put\u00a0refused <<END\rcreate ran\rEND\r"
                         "put typed\rcreate ran\r"))
            t.expect(r"finish with Ctrl-D.*create ran\S*\n> ")
            t.expect("generation", CTRL_D)
            self.assertEqual({name: self.value(f"{folder}/{name}")
                              for name in self.own.ok("ls", folder).split()},
                             {"doc": "a\n\n\tb\n", "typed": "create ran\n"})

    def test_a_long_line_pasted_during_a_command_arrives_whole(self):
        holder, t = Terminal(self), Terminal(self)
        holder.run("lock /gate")
        t.expect("waiting for session", "lock /gate\r")
        send(t, f"put /whole {LONG}\r")
        holder.run("unlock /gate")
        t.expect("/whole +generation")
        self.assertEqual(self.value("/whole"), LONG)

    def test_a_line_that_the_terminal_cut_is_refused(self):
        t = Terminal(self)
        os.mkfifo(self.top / "gate")
        t.expect("\nruns\n", "pwd | echo runs; cat gate\r")
        send(t, f"put /cut {LONG}\r")
        t.expect(LONG[-20:] + "\n")
        (self.top / "gate").write_text("")
        t.expect("the terminal cut this line.*" + PROMPT)
        t.expect("finish with Ctrl-D\n", "put /cut\r")
        send(t, f"{LONG}\r{CTRL_D}")
        t.expect("the terminal cuts a line.*" + PROMPT)
        self.assertIn("no such node", t.run("get /cut"))


if __name__ == "__main__":
    cell.main()
