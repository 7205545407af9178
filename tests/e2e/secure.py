"""Certificates for the end-to-end tests."""

import os
import pathlib
import shutil
import tempfile
import time

import cell

REQUIRE = ("--tls", "require")


def openssl(*arguments: object) -> str:
    done = cell.run(["openssl", *map(str, arguments)])
    if done.returncode != 0:
        raise AssertionError(done.stderr)
    return str(done.stdout)


class Certs:
    """A directory of `coordctl cert`."""

    def __init__(self, top: str, members: str = "1") -> None:
        self.dir = pathlib.Path(tempfile.mkdtemp(dir=top)) / "certs"
        self.ok("new", "--members", members)

    def run(self, command: str, *arguments: str) -> tuple[int, str]:
        done = cell.run([cell.COORDCTL, "cert", command, str(self.dir), *arguments])
        return done.returncode, done.stdout + done.stderr

    def ok(self, command: str, *arguments: str) -> str:
        code, said = self.run(command, *arguments)
        if code != 0:
            raise AssertionError(f"cert {command}: {code}: {said}")
        return said

    def user(self, name: str, *arguments: str) -> pathlib.Path:
        return pathlib.Path(self.ok("user", name, "-o", "raw", *arguments).strip())

    def install(self, number: int, directory: str) -> None:
        shutil.copytree(self.dir / f"member-{number}", os.path.join(directory, "tls"),
                        dirs_exist_ok=True)

    def custom(self, name: str, alt_names: str, days: tuple[int, int] = (-1, 90)) -> pathlib.Path:
        """A folder made by the openssl program, valid between these days from now."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.dir.parent))
        shutil.copy(self.dir / "ca/ca.pem", folder)
        (folder / "index").touch()
        (folder / "conf").write_text(
            f"[own]\ndatabase={folder}/index\nserial={folder}/serial\npolicy=any\n"
            f"x509_extensions=leaf\n[any]\ncommonName=optional\n"
            f"[leaf]\nsubjectAltName={alt_names}\nextendedKeyUsage=serverAuth,clientAuth\n")
        start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + 86400 * day))
                      for day in days)
        openssl("req", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}",
                "-keyout", folder / "key.pem", "-out", folder / "request")
        openssl("ca", "-batch", "-config", folder / "conf", "-name", "own", "-rand_serial",
                "-md", "sha256", "-cert", self.dir / "ca/cert.pem", "-keyfile", self.dir / "ca/key.pem",
                "-startdate", start, "-enddate", end, "-outdir", folder,
                "-in", folder / "request", "-out", folder / "cert.pem")
        return folder


class Secured(cell.Cell):
    """Its commands run as an operator."""

    def __init__(self, members: int = 1) -> None:
        super().__init__(members, options=REQUIRE)
        self.certs = Certs(self.top, ",".join(str(s.id) for s in self.servers))
        self.tls = str(self.certs.dir / "member-1")

    def init(self) -> None:
        super().init()
        for server in self.servers:
            self.certs.install(server.id, server.directory)

    def environment(self) -> dict[str, str]:
        return {**super().environment(), "COORD_TLS": self.tls}
