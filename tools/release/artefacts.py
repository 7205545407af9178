"""Makes the files of a release. All come from the unpacked source archive, which shows that it is whole."""

import dataclasses
import hashlib
import os
import pathlib
import platform
import re
import shutil
import tarfile
from collections.abc import Iterable

import versions
from steps import one, run

GLIBC_MINOR_MAX = 34  # RHEL 9 and Amazon Linux 2023


@dataclasses.dataclass(frozen=True)
class Release:
    version: str
    seconds: int  # the time of the files in its archives
    work: pathlib.Path  # outside the checkout
    helm: str

    @property
    def image(self) -> pathlib.Path:
        return self.files / f"coord-image-{self.version}-linux-{platform.machine()}.oci.tar"

    @property
    def files(self) -> pathlib.Path:
        return self.work / "files"

    @property
    def source(self) -> pathlib.Path:
        return self.work / f"coord-{self.version}"

    @property
    def build(self) -> pathlib.Path:
        return self.source / "build/release"


def _archive(release: Release, name: str, folder: pathlib.Path, paths: Iterable[str]) -> pathlib.Path:
    """The same files give the same bytes."""
    def neutral(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = 0, 0, "root", "root", release.seconds
        entry.mode = 0o755 if entry.mode & 0o100 else 0o644
        return entry

    path = release.files / f"{name}.tar"
    with tarfile.open(path, "w") as archive:
        for each in sorted(paths):
            archive.add(folder / each, f"{name}/{each}", filter=neutral)
    run("gzip", "--no-name", path)
    return path.with_suffix(".tar.gz")


def _check_glibc(name: str, minor: re.Match[str] | None) -> None:
    if not minor or int(minor[1]) > GLIBC_MINOR_MAX:
        raise versions.Refused(f"{name} does not run with glibc 2.{GLIBC_MINOR_MAX}; `objdump -T` shows the versions that a program needs")


def source(release: Release, paths: Iterable[str]) -> None:
    run("tar", "-xf", _archive(release, release.source.name, versions.ROOT, paths), cwd=release.work)


def programs(release: Release) -> None:
    run("cmake", "--workflow", "--preset", "release", cwd=release.source)


def debian(release: Release) -> None:
    run(release.source / "tools/debian/build", release.work / "debian")
    for package in (release.work / "debian").glob("*.deb"):
        shutil.copy(package, release.files)


def wheels(release: Release) -> None:
    run(release.source / "tools/wheel/build", "--build", release.build, release.files)
    for wheel in release.files.glob("*.whl"):
        _check_glibc(wheel.name, re.search(r"manylinux_2_(\d+)", wheel.name))


def archive(release: Release) -> None:
    run(release.source / "tools/archive/build", "--build", release.build, release.files, SOURCE_DATE_EPOCH=release.seconds)
    path = one(release.files, "coord-[0-9]*-linux-*.tar.gz")
    _check_glibc(path.name, re.search(r"glibc 2\.(\d+)", run("tar", "-xOf", path, "--wildcards", "*/README")))


def image(release: Release) -> None:
    run(release.source / "tools/container/build", "--build", release.build, "--archive", release.image)


def npm(release: Release) -> None:
    folder = shutil.copytree(release.source / "libcoord/js", release.work / "npm")
    shutil.copy(release.source / "LICENSE", folder)
    run("npm", "pack", "--offline", "--pack-destination", release.files, cwd=folder)


def jar(release: Release) -> None:
    """Maven takes its plugins from Debian. It writes to its repository, and so gets a copy."""
    folder, repository = shutil.copytree(release.source / "libcoord/java", release.work / "java"), release.work / "maven"
    (folder / "src/main/resources/META-INF").mkdir(parents=True, exist_ok=True)
    shutil.copy(release.source / "LICENSE", folder / "src/main/resources/META-INF")
    run("cp", "--recursive", "--symbolic-link", "--dereference", "/usr/share/maven-repo", repository)
    run("mvn", "--offline", "--batch-mode", f"-Dmaven.repo.local={repository}", "-Dmaven.test.skip", "package", cwd=folder)
    for path in folder.glob("target/*.jar"):
        shutil.copy(path, release.files)
    shutil.copy(folder / "pom.xml", one(release.files, "*[0-9].jar").with_suffix(".pom"))


def chart(release: Release) -> None:
    run(release.helm, "package", release.source / "tools/container/chart", "--destination", release.files)


def site(release: Release) -> None:
    run(release.source / "tools/dev/site", release.build)
    folder = shutil.copytree(release.source / "build/site", release.work / "site")  # without the themes' links to /usr/share
    _archive(release, f"coord-site-{release.version}", folder,
             (str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file()))


def notes_and_checksums(release: Release) -> None:
    """Outside a workflow the project has no address, and the notes' links are relative to the source archive."""
    server, repository = os.environ.get("GITHUB_SERVER_URL"), os.environ.get("GITHUB_REPOSITORY")
    address = f"{server}/{repository}/blob/v{release.version}/" if server and repository else ""
    (release.files / "RELEASE-NOTES.md").write_text(versions.notes(address), "utf-8")
    (release.files / "SHA256SUMS").write_text("".join(
        f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in sorted(release.files.iterdir())), "utf-8")
