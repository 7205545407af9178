"""Installs the npm packages of tools/dev/clients into build/npm-tools."""

import pathlib
import shutil
import subprocess

import tree

SETTINGS, NPM = pathlib.Path(tree.HERE, "clients"), pathlib.Path(tree.ROOT, "build/npm-tools")


def install() -> list[str]:
    """Only after the list of packages has changed. The settings are copied, so that their imports resolve.
    Returns the complaint, if there is one."""
    shutil.copytree(SETTINGS, NPM, dirs_exist_ok=True)
    stamp, wanted = NPM / "node_modules/.installed", (SETTINGS / "package-lock.json").read_bytes()
    if stamp.exists() and stamp.read_bytes() == wanted:
        return []
    if not shutil.which("npm"):
        return ["npm: is missing; run tools/dev/install-deps languages"]
    done = subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"], cwd=NPM,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", check=False)
    if done.returncode != 0:
        return [f"npm:\n{done.stdout.strip()}"]
    stamp.write_bytes(wanted)
    return []
