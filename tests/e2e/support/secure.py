"""Certificates for the end-to-end tests."""

import os
import pathlib
import shutil
import tempfile
import time

from support import cell

REQUIRE = ("--tls", "require")
OFF = ("--tls", "off")
NEW_KEY = "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"


def openssl(*arguments: object) -> str:
    done = cell.run(["openssl", *map(str, arguments)])
    if done.returncode != 0:
        raise AssertionError(done.stderr)
    return str(done.stdout)


def sign(request: pathlib.Path, ca: pathlib.Path, days: tuple[int, int], out: pathlib.Path) -> None:
    """Issues a certificate that is valid between these days from now."""
    start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + 86400 * day)) for day in days)
    with tempfile.TemporaryDirectory() as top:
        pathlib.Path(top, "index").touch()
        pathlib.Path(top, "conf").write_text(f"[own]\ndatabase={top}/index\nserial={top}/serial\npolicy=any\n"
                                             "copy_extensions=copy\n[any]\ncommonName=optional\n")
        openssl("ca", "-batch", "-notext", "-config", f"{top}/conf", "-name", "own", "-rand_serial", "-md", "sha256",
                "-cert", ca / "cert.pem", "-keyfile", ca / "key.pem", "-startdate", start, "-enddate", end,
                "-outdir", top, "-in", request, "-out", out)


def age(folder: pathlib.Path, ca: pathlib.Path, days_left: int) -> pathlib.Path:
    """Replaces the folder's certificate with one that is a year old."""
    with tempfile.NamedTemporaryFile() as request:
        openssl("x509", "-x509toreq", "-copy_extensions", "copy", "-in", folder / "cert.pem",
                "-key", folder / "key.pem", "-out", request.name)
        sign(pathlib.Path(request.name), ca, (-365, days_left), folder / "cert.pem")
    return folder


class Certs:
    """A directory of `coordctl cert`."""

    def __init__(self, top: str, members: str = "1") -> None:
        """`members` is a list of ids, or "byzantine"."""
        self.dir = pathlib.Path(tempfile.mkdtemp(dir=top)) / "certs"
        self.ok("new", *(["--byzantine"] if members == "byzantine" else ["--members", members]))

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

    def age(self, name: str, days_left: int) -> pathlib.Path:
        return age(self.dir / name, self.dir / "ca", days_left)

    def install(self, number: int, directory: str) -> None:
        shutil.copytree(self.dir / f"member-{number}", os.path.join(directory, "tls"),
                        dirs_exist_ok=True)

    def custom(self, name: str, alt_names: str, days: tuple[int, int] = (-1, 90)) -> pathlib.Path:
        """A folder made by the openssl program, valid between these days from now."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.dir.parent))
        shutil.copy(self.dir / "ca/ca.pem", folder)
        openssl("req", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}",
                "-addext", f"subjectAltName={alt_names}", "-addext", "extendedKeyUsage=serverAuth,clientAuth",
                "-keyout", folder / "key.pem", "-out", folder / "request")
        sign(folder / "request", self.dir / "ca", days, folder / "cert.pem")
        return folder


class Authority:
    """A CA of the openssl program. Its folder has cert.pem and key.pem."""

    def __init__(self, top: str, name: str, parent: "Authority | None" = None, days: int = 30) -> None:
        self.dir = pathlib.Path(tempfile.mkdtemp(dir=top))
        self.cert = openssl("req", "-x509", *NEW_KEY, "-subj", f"/CN={name}", "-days", days,
                            "-keyout", self.dir / "key.pem", *(parent.signer() if parent else ()))
        (self.dir / "cert.pem").write_text(self.cert)
        if parent and days < 30:  # then it is near its end
            self.cert = (age(self.dir, parent.dir, days) / "cert.pem").read_text()
        (self.dir / "index").touch()
        (self.dir / "conf").write_text(
            f"[own]\ndatabase={self.dir}/index\ncrlnumber={self.dir}/number\n"
            "[scoped]\nissuingDistributionPoint=critical,@point\n[point]\nfullname=URI:file:///crl\n")

    def signer(self) -> tuple[object, ...]:
        return "-CA", self.dir / "cert.pem", "-CAkey", self.dir / "key.pem"

    def issue(self, name: str, trusted: str, member: int = 1, days: int = 30) -> pathlib.Path:
        """A TLS folder. The name "member" gives that of this member."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.dir))
        names = f"DNS:coord-member,DNS:coord-member-{member}" if name == "member" else f"DNS:{name}"
        openssl("req", "-x509", *NEW_KEY, "-subj", f"/CN={name}", *self.signer(), "-days", days,
                "-addext", f"subjectAltName={names}", "-addext", "basicConstraints=CA:false",
                "-keyout", folder / "key.pem", "-out", folder / "cert.pem")
        (folder / "ca.pem").write_text(trusted)
        return folder

    def crl(self, number: int, *revoked: pathlib.Path, scoped: bool = False,
            dates: list[str] | None = None) -> str:
        """Revokes the certificates in these folders, and returns the whole list."""
        ca = ("ca", "-config", self.dir / "conf", "-name", "own", "-md", "sha256", "-crldays", "9",
              "-cert", self.dir / "cert.pem", "-keyfile", self.dir / "key.pem")
        (self.dir / "number").write_text(f"{number:02x}\n")
        for folder in revoked:
            openssl(*ca, "-revoke", folder / "cert.pem")
        period = ("-crl_lastupdate", dates[0], "-crl_nextupdate", dates[1]) if dates else ()
        return openssl(*ca, "-gencrl", *period, *(("-crlexts", "scoped") if scoped else ()))


class Secured(cell.Cell):
    """Its commands run as an operator. Once it serves, "/" gets the list `rights`, unless that is empty."""

    rights: tuple[str, ...] = ("known=write",)

    def __init__(self, members: int = 1, program: str = cell.COORDD, port: int | None = None,
                 options: tuple[str, ...] = ()) -> None:
        super().__init__(members, program=program, options=REQUIRE + options, port=port)
        self.certs = Certs(self.top, ",".join(str(s.id) for s in self.servers))
        self.tls = str(self.certs.dir / "member-1")

    def init(self) -> None:
        super().init()
        for server in self.servers:
            self.certs.install(server.id, server.directory)

    def wait_ready(self, seconds: float = cell.READY_S) -> None:
        super().wait_ready(seconds)
        if self.rights and "require" in self.options:
            self.ok("acl", "set", "/", *self.rights)
        self.rights = ()

    def environment(self) -> dict[str, str]:
        return {**super().environment(), "COORD_TLS": self.tls}


class Closed(Secured):
    """It keeps the list that a new cell gets."""

    rights = ()
