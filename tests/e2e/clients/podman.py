#!/usr/bin/python3
"""Imitates `podman run` and `podman exec` with a network namespace, for the programs in IMAGE_BIN.

As in a container, a connection to the published port does not come from a loopback address."""

import argparse
import contextlib
import ctypes
import os
import pathlib
import signal
import socket
import subprocess
import sys
import threading

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
ADDRESS = "192.0.2.1"  # it exists only inside the namespace
TOP, IMAGE = pathlib.Path(os.environ["TMPDIR"]), pathlib.Path(os.environ["IMAGE_BIN"])


def isolate():
    uid, gid = os.getuid(), os.getgid()
    if ctypes.CDLL(None).unshare(CLONE_NEWUSER | CLONE_NEWNET) != 0:
        sys.exit("cannot make a network namespace")
    for name, text in ("setgroups", "deny"), ("uid_map", f"0 {uid} 1"), ("gid_map", f"0 {gid} 1"):
        pathlib.Path("/proc/self", name).write_text(text)
    subprocess.run(["ip", "-batch", "-"], input=f"link set lo up\naddr add {ADDRESS} dev lo\n", text=True, check=True)


def copy(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


def publish(listener, port):
    while True:
        ends = listener.accept()[0], socket.create_connection((ADDRESS, port))
        for pair in ends, ends[::-1]:
            threading.Thread(target=copy, args=pair, daemon=True).start()


def run(*words):
    parser = argparse.ArgumentParser()
    parser.add_argument("--rm", action="store_true")
    for name in "--name", "-p", "image", "program":
        parser.add_argument(name)
    parser.add_argument("arguments", nargs=argparse.REMAINDER)
    options = parser.parse_args(words)
    host, outer, inner = options.p.split(":")
    try:
        listener = socket.create_server((host, int(outer)))
    except OSError:
        sys.exit(10)  # the test cell then tries another port
    isolate()
    (TOP / options.name).write_text(str(os.getpid()))
    threading.Thread(target=publish, args=(listener, int(inner)), daemon=True).start()
    environment = os.environ | {"XDG_STATE_HOME": str(TOP)}
    child = subprocess.Popen([IMAGE / options.program, *options.arguments], env=environment)
    signal.signal(signal.SIGTERM, lambda *_: child.terminate())
    sys.exit(child.wait())


def execute(name, program, *arguments):
    enter = "nsenter", "--user", "--net", "--preserve-credentials", "--target", (TOP / name).read_text()
    os.execvp("nsenter", [*enter, IMAGE / program, *arguments])


if sys.argv[1] == "run":
    run(*sys.argv[2:])
elif sys.argv[1] == "exec":
    execute(*sys.argv[2:])
else:
    sys.exit(__doc__)
