#!/usr/bin/python3
"""Plays the steps of releasing.md for the first publication in a copy of the tree, with the page's made-up addresses.

The parts of the release command that the addresses concern must then pass."""

import hashlib
import os
import pathlib
import shutil
import sys
import unittest.mock
import zipfile
from xml.etree import ElementTree

from support import cell, clients, manual, registries

# Runs in the copy. Its servers come from this build, instead of from the wheel.
RELEASE = """import os, pathlib, subprocess, sys
sys.path.insert(0, "tools/release")
import artefacts, trials, versions
release = artefacts.Release(versions.agreed(), 0, pathlib.Path(sys.argv[1]), sys.argv[2])
for folder in release.files, release.work / "trial-wheels/venv", release.work / "trial", versions.ROOT / "build":
    folder.mkdir(parents=True)
(release.work / "trial-wheels/venv/bin").symlink_to(os.environ["COORD_BIN"])
artefacts.source(release, subprocess.check_output(["git", "ls-files"], text=True).splitlines())
for name in "chart", "jar":
    getattr(artefacts, name)(release)
    getattr(trials, name)(release, release.work / "trial")
"""


@cell.full_only
@unittest.skipUnless(shutil.which("micromamba"), "needs micromamba")
class Publishing(manual.Page):
    PAGE = "internals/releasing.md"

    def test_a_release_can_be_made_with_the_new_addresses(self):
        copy, files = self.folder / "copy", self.folder / "work/files"
        helm = registries.helm()
        clients.succeed("sh", "-ec", 'mkdir "$0"; git ls-files -z | tar --null -T - -c | tar -xC "$0"; cd "$0"; git init -q; git add .',
                        copy, cwd=clients.ROOT)
        clients.succeed("bash", "-euo", "pipefail", "-c", self.documented("Publishing", "sh"), cwd=copy)

        self.assertIn("\n[Download a release](https://git.example/owner/coord/", (copy / "README.md").read_text())
        clients.succeed("go", "vet", "./...", cwd=copy / "docs/examples/go")
        self.assertIn("module git.example/owner/coord/libcoord/go\n", (copy / "libcoord/go/go.mod").read_text())
        rendered = clients.succeed(helm, "template", "coord", copy / "tools/container/chart", "-n", "coord", "--set", "tls.secret=coord-tls")
        self.assertIn('image: "registry.example/coord:', rendered)
        self.assertEqual(rendered.split(), (copy / "tools/container/coord.yaml").read_text().split())
        clients.succeed(sys.executable, "-Bc", RELEASE, files.parent, helm, cwd=copy, seconds=600, COORD_BIN=cell.BIN)
        self.check_the_bundle(files)
        clients.succeed("tools/release/version", "98.0.0-dev", cwd=copy)

    def check_the_bundle(self, files):
        self.enterContext(unittest.mock.patch.dict(os.environ, GNUPGHOME=str(self.folder)))
        self.addCleanup(clients.succeed, "gpgconf", "--kill", "all")
        clients.succeed("gpg", "--batch", "--passphrase", "", "--quick-generate-key", "coord@owner.example", "ed25519")
        clients.succeed("bash", "-euo", "pipefail", "-c", self.documented("Each release", "sh"), cwd=files, group="example.owner")
        with zipfile.ZipFile(files / "maven-bundle.zip") as bundle:
            bundle.extractall(self.folder / "bundle")
        folder, = self.folder.glob("bundle/example/owner/coord-client/*")
        for suffix in ".pom", ".jar", "-sources.jar", "-javadoc.jar":
            file = folder / f"coord-client-{folder.name}{suffix}"
            clients.succeed("gpg", "--verify", f"{file}.asc", file)
            for kind in "md5", "sha1":
                self.assertEqual(pathlib.Path(f"{file}.{kind}").read_text().strip(), hashlib.new(kind, file.read_bytes()).hexdigest())
        pom = {part.tag.partition("}")[2]: part.text for part in ElementTree.parse(next(folder.glob("*.pom"))).getroot()}
        self.assertLessEqual({"name", "description", "url", "licenses", "developers", "scm"}, set(pom))
        self.assertEqual(pom["groupId"], "example.owner")


if __name__ == "__main__":
    cell.main()
