"""Runs a file of tests in a network namespace of its own, as its root."""

import os
import subprocess
import sys

from support import cell

MARK = "COORD_TEST_UNSHARED"


def main(*more_namespaces: str, **environment: str) -> None:
    """In place of cell.main()."""
    unshare = ["unshare", "--map-root-user", "--net", *more_namespaces]
    if MARK in os.environ:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        cell.main()
    if cell.run([*unshare, "true"]).returncode != 0:
        cell.main(skip="namespaces are not available")
    os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, **environment, MARK: "1"})
