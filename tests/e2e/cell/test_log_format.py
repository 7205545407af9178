#!/usr/bin/env python3
"""The server's log as JSON, and with journald's priorities."""

import json
import os
import re
import tempfile
import unittest

from support import cell

JSON = ("--log-format", "json")


def events(text):
    def once(pairs):
        assert len(dict(pairs)) == len(pairs), pairs
        return dict(pairs)
    return [json.loads(line, object_pairs_hook=once) for line in text.split("\n")[:-1]]


class LogFormat(unittest.TestCase):
    def test_every_line_of_a_joining_member_is_an_object(self):
        own = self.enterContext(cell.Cell(1))
        server = own.machine()
        server.join(own.invite("add"), *JSON)
        self.addCleanup(server.kill)
        cell.until(lambda: own.listed()[server.id]["ready"], 20, "it has joined")
        self.assertEqual(server.stop(), 0)
        lines = {line["event"]: line for line in events(server.said())}
        self.assertLessEqual({"joined", "started", "link", "stopping"}, set(lines))
        started = lines["started"]
        self.assertEqual((started["level"], started["field_level"], started["member"], started["listen"]),
                         ("info", cell.LEVEL, server.id, server.address))
        self.assertRegex(started["time"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")

    def test_a_users_text_stays_one_value(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        name = 'a","level":"info\\\n<6>\x1b[2J\u2028é\U0001f512'
        done = cell.run([cell.COORDD, "serve", "--dir", f"{top}/{name}\udcff", *JSON])
        (line,) = events(done.stderr)
        self.assertEqual((done.returncode, line["level"]), (11, "error"))
        self.assertIn(name + "\ufffd", line["text"])
        self.assertNotRegex(done.stderr, "[\x1b\u2028]")

    def test_an_unknown_format_is_refused(self):
        done = cell.run([cell.COORDD, "serve", "--dir", "absent", "--log-format", "xml"])
        self.assertEqual(done.returncode, 2)
        self.assertIn("log_format: expected text or json, not 'xml'", done.stderr)

    def test_lines_have_priorities_only_on_the_journals_stream(self):
        own = cell.Cell(1)
        self.addCleanup(own.close)
        own.init()

        def first_line(directory, inode_offset, *options):
            with tempfile.NamedTemporaryFile("r") as log:
                about = os.stat(log.name)
                process = cell.spawn([cell.COORDD, "serve", "--dir", directory, *options], stderr=log, env={
                    **os.environ, "JOURNAL_STREAM": f"{about.st_dev}:{about.st_ino + inode_offset}"})
                cell.until(lambda: os.stat(log.name).st_size, 20, "it has logged")
                process.terminate()
                process.wait()
                log.seek(0)
                return re.sub(r"[\d:T.-]+Z", "TIME", log.readline())
        self.assertRegex(first_line(own.server(1).directory, 0), "^<6>TIME info ")
        self.assertRegex(first_line(f"{own.top}/absent", 0), "^<3>TIME error ")
        self.assertRegex(first_line(f"{own.top}/absent", 0, *JSON), '^<3>{"time":"TIME","level":"error"')
        self.assertRegex(first_line(f"{own.top}/absent", 1), "^TIME error ")


if __name__ == "__main__":
    cell.main()
