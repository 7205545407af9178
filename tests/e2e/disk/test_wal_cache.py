#!/usr/bin/env python3
"""Linux charges a server for the pages that a commit changes, and not for a large piece of its cached WAL."""

import os
import pathlib
import re
import tempfile
import unittest

from support import cell

WRITE_BYTES_MAX = 32 * 1024  # a commit changes two or three pages


class WalCache(unittest.TestCase):
    def charged_bytes(self, own):
        return int(re.findall(r"(?m)^write_bytes: (\d+)", pathlib.Path(f"/proc/{own.servers[0].pid}/io").read_text())[0])

    def check_a_write(self, own, prefix):
        before = self.charged_bytes(own)
        count = len(own.write(prefix, 100))
        charged = self.charged_bytes(own) - before
        if charged == 0:
            self.skipTest("/var/tmp is not on a disk")
        self.assertLess(charged / count, WRITE_BYTES_MAX)

    @unittest.skipUnless(os.path.exists("/proc/self/io"), "the kernel does not count a process's writes")
    def test_a_write_costs_a_few_pages_in_a_new_directory_and_after_a_cold_start(self):
        with cell.Cell(1, top=tempfile.mkdtemp(prefix="coord-e2e-", dir="/var/tmp")) as own:
            self.check_a_write(own, "/new")
            own.kill_all()
            with open(f"{own.servers[0].directory}/log.db-wal", "rb") as wal:
                os.posix_fadvise(wal.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            own.start()
            self.check_a_write(own, "/cold")


if __name__ == "__main__":
    cell.main()
