"""Before anything is measured: what is not there is installed and built."""

import glob
import os
import sys

import installed
from machine import run, say

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
RELEASE = os.path.join(ROOT, "build/release/bin")
INSTALL_S = 900
COMPARED = ("coordd", "coordctl", "coord_shared")  # targets
BUILD_S = 1800
OURS = ("coordd", "coordctl", "coord-bench")
BUILD = os.path.join(ROOT, "tests/bench/peers/build")


def base(name):
    """etcd-tuned is etcd."""
    return name.partition("-")[0]


def _install(what):
    run([os.path.join(ROOT, "tools/dev/install-deps"), what], INSTALL_S)


def ours(folder, names=OURS):
    """Our programs, in the folder where they are built; elsewhere they must be there."""
    missing = [name for name in names if not os.access(os.path.join(folder, name), os.X_OK)]
    if not missing:
        return
    if folder != RELEASE:
        raise RuntimeError(f"{folder} has no {' and no '.join(missing)}")
    build(*names)


def build(*names: str) -> None:
    say("building " + ", ".join(names))
    _install("build")
    run(["cmake", "--preset", "release"], BUILD_S, cwd=ROOT)
    run(["cmake", "--build", "--preset", "release", "--target", *names], BUILD_S, cwd=ROOT)


def last_release() -> str:
    """Builds it from the repository's history. Returns the folder of its programs."""
    sys.path.append(os.path.join(ROOT, "tests/e2e/support"))
    import release
    last = release.LAST
    if last.missing():
        raise RuntimeError(f"{last.missing()}; use --release-bin, or leave it out of --against")
    say(f"building release {last.version}")
    last.build()
    return os.path.join(last.optimised(*COMPARED), "bin")


def linked(programs: str, path: str, *sources: str) -> None:
    """Links the sources with the shared library of the build that has those programs."""
    lib = os.path.join(os.path.dirname(programs), "lib")
    if not os.path.exists(f"{lib}/libcoord.so"):
        raise RuntimeError(f"{programs} has no ../lib/libcoord.so")
    run(["cc", "-std=c11", "-O2", "-g", f"-I{ROOT}", f"-I{ROOT}/libcoord/include", "-o", path, *sources,
         f"{lib}/libcoord.so", "-pthread", f"-Wl,--disable-new-dtags,-rpath,{lib}"], BUILD_S)


def generator(programs: str, path: str, *sources: str) -> None:
    """This tree's coord-bench, with that library."""
    linked(programs, path, *sources, *glob.glob(f"{glob.escape(ROOT)}/tools/bench/*.c"))


def cache_server(programs: str) -> None:
    """A page fault also maps the cached pages around it. A server's resident size therefore depends
    on how much of its file is cached, so each build starts with all of it."""
    with open(os.path.join(programs, "coordd"), "rb") as file:
        file.read()


def _sources(name):
    peers = os.path.dirname(BUILD)
    folders = [os.path.join(ROOT, "tools/bench"),
               *(os.path.join(peers, folder) for folder in os.listdir(peers)
                 if folder == "common" or folder.startswith(name))]
    return [BUILD, *(os.path.join(folder, file) for folder in folders
                     for file in os.listdir(folder))]


def _is_built(name, folder):
    program = os.path.join(folder, f"{name}-load")
    return (os.access(program, os.X_OK) and os.path.getmtime(program)
            >= max(os.path.getmtime(path) for path in _sources(name)))


def peer(name, folder):
    _install(name)
    say(f"installing {name}")
    installed.version(name)
    if not _is_built(name, folder):
        say(f"building what loads {name}")
        run([BUILD, name, folder], BUILD_S)
