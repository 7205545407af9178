#!/usr/bin/env python3
"""A server whose filter of system calls refuses mincore says so once, and names the cure."""

import errno
import os
import pathlib
import platform
import sys
import tempfile
import unittest

from support import cell

MINCORE = {"x86_64": 27, "aarch64": 232}.get(platform.machine())
KILL, EPERM = 0x80000000, 0x50000 | errno.EPERM
# Installs a seccomp filter, and then becomes the server.
FILTERED = """#!{python}
import ctypes, os, struct, sys
rules = (0x20, 0, 0, 0), (0x15, 0, 1, {call}), (6, 0, 0, {answer}), (6, 0, 0, 0x7FFF0000)
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
prctl, zeros = ctypes.CDLL(None).prctl, 3 * [ctypes.c_long(0)]
assert prctl(38, ctypes.c_long(1), *zeros) == 0
assert prctl(22, ctypes.c_long(2), struct.pack("HP", len(rules), ctypes.addressof(code))) == 0
os.execv({program!r}, [{program!r}, *sys.argv[1:]])
"""


@unittest.skipUnless(MINCORE, "the number of mincore on this processor is unknown")
class Filter(unittest.TestCase):
    def test_a_start_warns_once(self):
        if cell.run(["stat", "-f", "-c", "%T", "/var/tmp"]).stdout.strip() not in ("ext2/ext3", "xfs"):
            self.skipTest("/var/tmp is neither on ext4 nor on xfs")
        top = self.enterContext(tempfile.TemporaryDirectory(dir="/var/tmp"))  # TMPDIR is often a tmpfs
        own = cell.Cell(1, options=("--reserve-mib", "1", "--wal-mib", "1"))
        (server,) = own.servers
        server.directory = os.path.join(top, "data")
        self.enterContext(own).ok("put", "/kept", "yes")
        self.assertNotIn("mincore", server.said())
        for count, answer in enumerate((EPERM, KILL), 1):
            script = pathlib.Path(own.top, f"filtered-{count}")
            script.write_text(FILTERED.format(python=sys.executable, call=MINCORE, answer=answer, program=cell.COORDD))
            script.chmod(0o755)
            server.stop()
            server.start(*own.options, program=str(script))
            self.assertEqual(own.ok("--deadline", "60s", "get", "/kept").strip(), "yes")
            self.assertEqual(server.said().count("SystemCallFilter=mincore"), count, server.said())


if __name__ == "__main__":
    cell.main()
