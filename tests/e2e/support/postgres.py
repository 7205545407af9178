"""Debian's PostgreSQL, on a UNIX socket."""

import glob
import os
import shutil
import tempfile

from support import cell


def prepare(test):
    """Creates a database that ends with the test. Returns the server's command and the DSN."""
    programs = max(glob.glob("/usr/lib/postgresql/*/bin"))
    top = test.enterContext(tempfile.TemporaryDirectory(prefix="coord-postgres-"))
    start = ["env", "--chdir", top]
    if os.geteuid() == 0:  # which PostgreSQL refuses
        shutil.chown(top, "nobody")
        start += ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--pdeathsig=KILL"]
    made = cell.run([*start, programs + "/initdb", "--no-sync", "--no-locale", "-A", "trust", "-U", "test", "data"])
    test.assertEqual(made.returncode, 0, made.stderr)
    return ([*start, programs + "/postgres", "-D", "data", "-k", top, "-h", "", "-F"],
            f"host={top} user=test dbname=postgres")
