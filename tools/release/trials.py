"""Installs each file of a release in a folder outside the checkout, and takes a lock with it.

Each trial has a cell of its own on loopback. Its servers come from the wheel, unless the trial is about another server."""

import contextlib
import html
import json
import os
import pathlib
import platform
import random
import re
import shlex
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from artefacts import Release
from steps import one, run
from versions import Refused

READY_S, LOCK_S, STOP_S = 120, 600, 30
# A trial can bind its ports minutes after it chose them. The tests use lower ports, and outgoing connections get higher ones.
PORTS = range(32000, 32700)
GRANTED = "alone, with the fencing token"  # what the manual's examples print under their lock
JOB_COORDCTL = "/opt/coord/bin/coordctl"
OTHER_DEBIAN = "trixie"  # Debian 13, whose glibc is not the one that a release bundles
LOCK = "lock", "/jobs/report", "--", "echo", GRANTED
PYTHON = f"""import coord
with coord.connect() as cell, cell.lock("/jobs/report") as grant:
    print("{GRANTED}", grant.sequencer)"""


def _free_ports(count: int) -> int:
    """Returns the first of `count` free ports in a row."""
    starts = list(PORTS[::count])
    random.shuffle(starts)  # two runs at once must not both take the first ports
    for first in starts:
        with contextlib.suppress(OSError), contextlib.ExitStack() as held:
            for port in range(first, first + count):
                held.enter_context(socket.create_server(("127.0.0.1", port)))
            return first
    raise Refused(f"no {count} ports in a row are free between {PORTS.start} and {PORTS.stop}")


@contextlib.contextmanager
def _server(folder: pathlib.Path, sign: str, *command: object) -> Iterator[None]:
    """Waits until its output matches the sign."""
    log, end = folder / "server.log", time.monotonic() + READY_S
    with log.open("w") as output:
        process = subprocess.Popen(list(map(str, command)), cwd=folder, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    try:
        while not re.search(sign, log.read_text(), re.MULTILINE):
            if process.poll() is not None or time.monotonic() > end:
                raise Refused(f"{command[0]} did not start:\n{log.read_text()}")
            time.sleep(0.05)
        yield
    finally:
        process.terminate()
        try:
            process.wait(STOP_S)
        except subprocess.TimeoutExpired:
            process.kill()


def _venv(release: Release) -> pathlib.Path:
    return release.work / "trial-wheels/venv/bin"


@contextlib.contextmanager
def _cell(folder: pathlib.Path, programs: pathlib.Path) -> Iterator[dict[str, Any]]:
    """Gives the environment of its clients."""
    port = _free_ports(2)
    with _server(folder, "^ready$", programs / "coordd", "dev", "--dir", "cell", "--members", 1, "--port", port, "--http", port + 1):
        yield {"COORD_ENDPOINTS": f"127.0.0.1:{port}", "COORD_GATEWAY": f"127.0.0.1:{port + 1}"}


def _expect(wanted: str, folder: pathlib.Path, *command: object, **environment: Any) -> None:
    said = run("timeout", "--foreground", LOCK_S, *command, cwd=folder, **environment)
    if wanted not in said:
        raise Refused(f"{command[0]} did not print '{wanted}', but:\n{said}")


def _example(release: Release, name: str, folder: pathlib.Path) -> str:
    return str(shutil.copy(release.source / "docs/examples" / name, folder))


def wheels(release: Release, folder: pathlib.Path) -> None:
    """It comes first. cffi is the system's, so that pip needs no index."""
    run("/usr/bin/python3", "-m", "venv", "--system-site-packages", "venv", cwd=folder)
    programs = _venv(release)
    run(programs / "pip", "install", "--no-index", "--ignore-installed", "--no-deps", *release.files.glob("*.whl"), cwd=folder)
    _expect(f"coordd {release.version}\n", folder, programs / "coordd", "--version")
    with _cell(folder, programs) as clients:
        _expect(GRANTED, folder, programs / "python", "-c", PYTHON, **clients)
        _expect(GRANTED, folder, programs / "coordctl", *LOCK, **clients)


def archive(release: Release, folder: pathlib.Path) -> None:
    (programs := folder / "with a space").mkdir()
    run("tar", "--strip-components=1", "-xf", one(release.files, "coord-[0-9]*-linux-*.tar.gz"), cwd=programs)
    with _cell(folder, programs) as clients:
        _expect(GRANTED, folder, programs / "coordctl", *LOCK, **clients)


def _unpack_image(path: pathlib.Path, folder: pathlib.Path) -> Any:
    """Puts the files of an OCI archive into the folder's root/, and returns the image's settings."""
    def blob(descriptor: dict[str, str]) -> pathlib.Path:
        return folder / "blobs" / descriptor["digest"].replace(":", "/")

    run("tar", "-xf", path, cwd=folder)
    manifest = json.loads(blob(json.loads((folder / "index.json").read_bytes())["manifests"][0]).read_bytes())
    for name in "root/proc", "root/dev":
        (folder / name).mkdir(parents=True)
    for layer in manifest["layers"]:
        run("tar", "--numeric-owner", "-xf", blob(layer), "-C", "root", cwd=folder)
    return json.loads(blob(manifest["config"]).read_bytes())["config"]


def image(release: Release, folder: pathlib.Path) -> None:
    """No container runtime is at hand. The commands run on the image's files, in a network and with processes of their own."""
    config, is_root = _unpack_image(release.image, folder), os.geteuid() == 0
    user = [f"--{kind}={number}" for kind, number in zip(("setuid", "setgid"), config["User"].split(":")) if is_root]
    inside = shlex.join(["env", "-i", *config["Env"], "unshare", "--root=root", f"--wd={config['WorkingDir']}", *user])
    script = f"""PATH=$PATH:/usr/sbin; ip link set lo up; mount --rbind /dev root/dev
        timeout {READY_S} {inside} {shlex.join(config["Cmd"])} | grep '^usage: coordd '
        {inside} coordd dev >server.log 2>&1 &
        timeout {READY_S} sh -c 'until grep -qsx ready server.log; do sleep 0.1; done' || cat server.log
        {inside} coordctl lock --once-at @daily --zone Europe/Berlin /jobs/report -- coordctl locks"""
    _expect("/jobs/report", folder, "unshare", *([] if is_root else ["--map-root-user"]), "--net", "--pid", "--kill-child",
            "--mount-proc=root/proc", "sh", "-ec", script)


def _build_job_image(release: Release, folder: pathlib.Path, base: str) -> None:
    """Adds the manual's line to the lines of `base`, and unpacks the result into the folder's root/."""
    line = re.search(r"(?m)^COPY --from=(\S+) .*", (release.source / "docs/use/scheduled-jobs.md").read_text("utf-8"))
    if not line:
        raise Refused("docs/use/scheduled-jobs.md has no line that copies coordctl into an image")
    (folder / "context/Containerfile").write_text(f"{base}\n{line[0]}\n", "utf-8")
    buildah = "buildah", "--storage-driver=vfs", f"--root={folder}/store", f"--runroot={folder}/run"
    try:
        run(*buildah, "tag", run(*buildah, "pull", "--quiet", f"oci-archive:{release.image}").split()[-1], line[1])
        run(*buildah, "build", "--pull-never", "--tag", f"oci-archive:{folder}/job.tar", folder / "context")
    finally:
        run(*buildah, "rmi", "--all", "--force")  # without root, its files belong to other users
    _unpack_image(folder / "job.tar", folder)


def _run_job_twice(folder: pathlib.Path, port: int, tls: pathlib.Path, *job: str) -> None:
    """Calls the job twice for one tick in the folder's root/. It must run only the first time."""
    shutil.copytree(tls, folder / "root/tls")
    inside = ("unshare", *([] if os.geteuid() == 0 else ["--map-root-user"]), "--pid", "--kill-child", "--mount-proc=root/proc", "sh", "-ec",
              'mount --rbind /dev root/dev; exec env -i "$@"', "sh", f"COORD_ENDPOINTS=127.0.0.1:{port}", "COORD_TLS=/tls",
              shutil.which("unshare"), "--root=root")
    lock = JOB_COORDCTL, "lock", "--once-at", "0 3 29 2 *", "--zone", "Asia/Tokyo", f"/jobs/{folder.name}", "--"
    said = [run("timeout", "--foreground", LOCK_S, *inside, *lock, *job, cwd=folder) for _ in range(2)]
    if [GRANTED in each for each in said] != [True, False]:
        raise Refused(f"the job in the image '{folder.name}' did not run exactly once:\n{''.join(said)}")
    _expect("-02-28T18:00", folder, *inside, JOB_COORDCTL, "get", f"/jobs/{folder.name}")


def job_images(release: Release, folder: pathlib.Path) -> None:
    """The manual's line puts coordctl into an empty image, and into one with another glibc. Neither has tzdata."""
    empty, other, port = folder / "empty", folder / OTHER_DEBIAN, _free_ports(2)
    for each in empty, other:
        (each / "context").mkdir(parents=True)
    run("mmdebstrap", "--variant=extract", "--include=base-files,dash", "--skip=output/dev", OTHER_DEBIAN, other / "context/base.tar")
    _build_job_image(release, empty, "FROM scratch")
    _build_job_image(release, other, "FROM scratch\nADD base.tar /")
    with _server(folder, "^ready$", release.build / "bin/coordd", "dev", "--dir", "cell", "--members", 1, "--port", port, "--tls"):
        tls = folder / "cell/certs/dev"
        run(release.build / "bin/coordctl", "--endpoints", f"127.0.0.1:{port}", "--tls-dir", tls, "put", "/granted", GRANTED)
        _run_job_twice(empty, port, tls, JOB_COORDCTL, "get", "/granted")  # it has no other program
        has_own_libraries = 'while read -r line; do case $line in */opt/coord/*) exit 1; esac; done </proc/$$/maps'
        _run_job_twice(other, port, tls, "/usr/bin/dash", "-ec", f"{has_own_libraries}; echo {GRANTED}")


def source(release: Release, folder: pathlib.Path) -> None:
    """The programs, the C library and the Go module."""
    prefix = folder / "prefix"
    run("cmake", "--install", release.build, "--prefix", prefix)
    package = one(prefix, "**/coord.pc")
    flags = run("pkg-config", "--cflags", "--libs", "coord", PKG_CONFIG_PATH=package.parent).split()
    run("cc", _example(release, "lock.c", folder), "-o", "lock", *flags, cwd=folder)
    go = shutil.copytree(release.source / "docs/examples/go/lock", folder / "go")
    module = (release.source / "libcoord/go/go.mod").read_text("utf-8").split()[1]
    for words in (("mod", "init", "trial"), ("mod", "edit", "-replace", f"{module}={release.source}/libcoord/go"),
                  ("mod", "tidy"), ("build", "-buildvcs=false")):
        run("go", *words, cwd=go, GOPROXY="off")
    with _cell(folder, prefix / "bin") as clients:
        _expect(GRANTED, folder, prefix / "bin/coordctl", *LOCK, **clients)
        _expect("we hold", folder, "./lock", clients["COORD_ENDPOINTS"], "file", "line", LD_LIBRARY_PATH=package.parent.parent)
        _expect(GRANTED, folder, go / "trial", **clients)


def debian(release: Release, folder: pathlib.Path) -> None:
    """apt installs them in a minimal root, which shows that they name all that they need."""
    kit = folder / "trial"
    kit.mkdir()
    for path in *release.files.glob("*.deb"), release.source / "tools/release/try-packages":
        shutil.copy(path, kit)
    for name in "libcoord-dev", "libcoord0":  # the root has no compiler
        run("dpkg-deb", "--extract", one(kit, f"{name}_*.deb"), folder)
    run("cc", one(folder, "usr/share/doc/**/lock.c"), "-o", kit / "lock", "-Iusr/include", one(folder, "usr/lib/*/libcoord.so"), cwd=folder)
    (kit / "lock.py").write_text(PYTHON, "utf-8")
    run(*(("unshare", "--mount") if os.geteuid() == 0 else ()), "mmdebstrap", "--variant=apt", "--format=null",
        "--dpkgopt=force-unsafe-io", "--customize-hook=copy-in trial /srv",
        f'--customize-hook=chroot "$1" env -u TMPDIR /srv/trial/try-packages {_free_ports(2)}',
        platform.freedesktop_os_release()["VERSION_CODENAME"], "/dev/null", cwd=folder)


def npm(release: Release, folder: pathlib.Path) -> None:
    run("npm", "install", "--offline", "--no-audit", "--prefix", folder, one(release.files, "coord-client-*.tgz"), cwd=folder)
    with _cell(folder, _venv(release)) as clients:
        _expect(GRANTED, folder, "node", _example(release, "js/lock.mjs", folder), **clients)


def jar(release: Release, folder: pathlib.Path) -> None:
    path = f"{shutil.copy(one(release.files, '*[0-9].jar'), folder)}:/usr/share/java/gson.jar"
    with _cell(folder, _venv(release)) as clients:
        _expect(GRANTED, folder, "java", "-cp", path, _example(release, "java/Lock.java", folder), **clients)


def chart(release: Release, folder: pathlib.Path) -> None:
    """No cluster is at hand. The pod's command runs here with the chart's settings, and with local addresses and folders."""
    import yaml  # it may have been installed since this program started

    archive, port = one(release.files, "coord-[0-9]*.tgz"), _free_ports(2)
    values, tls = ("--set", "replicas=1,tls.secret=coord-tls"), folder / "certs/member-1"
    run(_venv(release) / "coordctl", "cert", "new", tls.parent, "--members", 1)
    run(release.helm, "lint", "--strict", archive, *values, cwd=folder)
    run(release.helm, "template", "coord", archive, *values, "--output-dir", folder, cwd=folder)
    objects = {each["kind"]: each for path in folder.rglob("*.yaml") for each in yaml.safe_load_all(path.read_text("utf-8")) if each}
    container, = objects["StatefulSet"]["spec"]["template"]["spec"]["containers"]
    if container["image"].rpartition(":")[2] != release.version.removesuffix("-dev"):
        raise Refused(f"the chart names the image {container['image']}")
    settings = re.sub(r"[\w.-]+:7400\b", f"127.0.0.1:{port}", objects["ConfigMap"]["data"]["coordd.conf"]).replace("/etc/coord-tls", str(tls))
    (folder / "coordd.conf").write_text(re.sub(r"[\w.-]+:7480\b", f"127.0.0.1:{port + 1}", settings), "utf-8")
    program, *words = (re.sub("^/(var/lib|etc)/coord", lambda _: str(folder), word) for word in container["command"])
    with _server(folder, " empty seat=", _venv(release) / program, *words, "--seat", 1):  # a pod knows it from its host name
        coordctl = _venv(release) / "coordctl", "--deadline", f"{READY_S}s"
        run(*coordctl, "found", "--no-wait", COORD_ENDPOINTS=f"127.0.0.1:{port}", COORD_TLS=tls)
        _expect(GRANTED, folder, *coordctl, *LOCK, COORD_ENDPOINTS=f"127.0.0.1:{port}", COORD_TLS=tls)


def site(release: Release, folder: pathlib.Path) -> None:
    """Each client's reference is there, and the first example of the page on Python runs."""
    run("tar", "--strip-components=1", "-xf", one(release.files, "coord-site-*"), cwd=folder)
    for page, name in (("man/coord_lock_path.3.html", "coord_lock_path"), ("api/python/index.html", "coord.aio.Cell"),
                       ("api/go.html", "Cell.WithLock"), ("api/java/coord/Cell.html", "LockOptions"),
                       ("api/js/classes/index.Cell.html", "withLock")):
        if name not in (folder / page).read_text("utf-8"):
            raise Refused(f"the site's page {page} does not describe {name}")
    block = re.findall(r'(?s)<div class="highlight">(.*?)</div>', (folder / "docs/use/python.html").read_text("utf-8"))[0]
    example = re.sub(r"<[^>]*>", "", block)
    with _cell(folder, _venv(release)) as clients:
        _expect(GRANTED, folder, _venv(release) / "python", "-c", html.unescape(example), **clients)
