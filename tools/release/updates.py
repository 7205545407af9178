"""Refuses a release that bundles a Debian package for which an update is pending.

Every update counts, because Debian also publishes security fixes in its point releases."""

import pathlib
import re
import subprocess
import tarfile
import tempfile

from steps import run
from versions import Refused

GZIP_MAGIC = b"\x1f\x8b"


def _listed(archive: tarfile.TarFile) -> dict[str, str]:
    """The versions in the status file of the archive of programs, or of the layers of an image."""
    found: dict[str, str] = {}
    for member in archive:
        if not member.isfile() or not (file := archive.extractfile(member)):
            continue
        if member.name.endswith("var/lib/dpkg/status"):
            found.update(re.findall(r"(?ms)^Package: (\S+)$.*?^Version: (\S+)$", file.read().decode()))
        elif member.name.startswith("blobs/") and file.read(2) == GZIP_MAGIC:
            file.seek(0)
            with tarfile.open(fileobj=file) as layer:
                found |= _listed(layer)
    return found


def _candidates(packages: set[str]) -> dict[str, str]:
    """The versions that apt would install now. The lists go to a new folder, so none is stale and no root is needed."""
    with tempfile.TemporaryDirectory(prefix="coord-lists-") as top:
        pathlib.Path(top, "lists/partial").mkdir(parents=True)
        options = "-o", f"Dir::State::Lists={top}/lists", "-o", f"Dir::Cache={top}"
        # A source other than Debian's may fail, so the lists are checked instead of the exit code.
        update = subprocess.run(["apt-get", *options, "-q", "update"], capture_output=True, text=True, check=False)
        labels = run("apt-get", *options, "indextargets", "--format", "$(LABEL)", "Identifier: Packages").splitlines()
        for label in "Debian", "Debian-Security":
            if label not in labels:
                raise Refused(f"apt got no package list from {label}, so pending updates are unknown\n{update.stderr}")
        policy = run("apt-cache", *options, "policy", *sorted(packages), LC_ALL="C")
    return dict(re.findall(r"(?m)^(\S+):\n.*\n +Candidate: (\d\S*)", policy))


def check(*archives: pathlib.Path) -> None:
    bundled: set[tuple[str, str]] = set()
    for path in archives:
        with tarfile.open(path) as archive:
            if not (listed := _listed(archive)):
                raise Refused(f"{path.name} has no list of its packages")
        bundled.update(listed.items())
    candidates = _candidates({name for name, _ in bundled})
    if stale := sorted({name for name, version in bundled if candidates.get(name) != version}):
        raise Refused(
            "the release would bundle packages that have updates; take them, and run it again:\n"
            f"  apt-get update && apt-get install --only-upgrade {' '.join(stale)}"
        )
