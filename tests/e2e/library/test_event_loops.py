#!/usr/bin/env python3
"""Builds and runs the examples of docs/use/library.md, and checks what the library costs a process."""

import os
import re
import signal
import unittest

from support import cell

LIB = os.path.join(os.path.dirname(cell.BIN), "lib")
PACKAGES = {"poll": None, "libuv": "libuv", "glib": "glib-2.0"}


class EventLoops(unittest.TestCase):
    def start(self, own, loop):
        program, package = os.path.join(own.top, loop), PACKAGES[loop]
        flags = cell.run(["pkg-config", "--cflags", "--libs", package]).stdout if package else ""
        done = cell.run(["cc", "-std=c11", "-Wall", "-Wextra", "-Wpedantic", "-Werror", "-o", program,
                         os.path.join(cell.ROOT, f"docs/examples/loop_{loop}.c"),
                         "-I" + os.path.join(cell.ROOT, "libcoord/include"), "-L" + LIB,
                         "-Wl,-rpath," + LIB, "-lcoord", *flags.split()])
        self.assertEqual(done.returncode, 0, done.stderr)
        return self.enterContext(cell.Running([program, "/setting"], env=own.environment()))

    def test_each_example_waits_for_the_cell_and_follows_a_node_across_a_restart(self):
        own = cell.Cell(members=1)
        self.addCleanup(own.close)
        running = [self.start(own, loop) for loop in PACKAGES]
        own.init()
        for value in ("blue", "green"):
            own.servers[0].kill()
            own.start()
            own.ok("put", "--parents", "/setting", value)
            cell.until(lambda: all(r.lines()[-1:] == [value] for r in running), 30, value)
        self.assertEqual(len(os.listdir(f"/proc/{running[0].process.pid}/task")), 1)
        for example in running:
            example.signal(signal.SIGTERM)
            self.assertEqual(example.wait(), 0, example.complained())
        left = {session["pid"] for session in own.json("session", "ls")["sessions"]}
        self.assertFalse(left & {example.process.pid for example in running})

    def test_clients_load_no_grpc_and_no_cpp_library(self):
        for path, more in ((os.path.join(LIB, "libcoord.so"), ""), (cell.COORDCTL, "cjson")):
            loaded = set(re.findall(r"lib(\S+)\.so\S* =>", cell.run(["ldd", path]).stdout))
            self.assertEqual(loaded - {"c", "m", "xxhash"}, {"nghttp2", "protobuf-c", *more.split()})


if __name__ == "__main__":
    cell.main()
