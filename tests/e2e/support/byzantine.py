"""A Byzantine cell of real servers, of which some may lie (tests/system/liar/README.md)."""

import os
import pathlib
import re
from collections.abc import Mapping

from support import cell, secure

LIAR = os.path.join(cell.HELPERS, "coordd-liar")
CONTEND = os.path.join(cell.HELPERS, "contend")
FIRST_LEADER = 2  # of view 1
SMALL = ("--reserve-mib", "1", "--wal-mib", "1")


def kinds() -> list[str]:
    return str(cell.run([LIAR, "kinds"]).stdout).split()


class Byzantine(cell.Cell):
    """`liars` maps member ids to their lies, separated by blanks. Commands run as an operator.
    The directories are made by `founder`, which is `program` unless it is given."""

    def __init__(self, liars: Mapping[int, str] | None = None, options: tuple[str, ...] = (),
                 program: str = cell.COORDD, port: int | None = None, founder: str | None = None) -> None:
        super().__init__(5, program=program, options=SMALL + options, port=port)
        self.founder = founder or program
        self.liars = dict(liars or {})
        self.certs = secure.Certs(self.top, "byzantine")
        self.tls = str(self.certs.user("root", "--operator"))

    def init(self) -> None:
        for server in self.servers:
            server.init(self.cell_id, self.members, self.name, "--byzantine", program=self.founder)
            self.certs.install(server.id, server.directory)

    def launch(self, server: cell.Server, *options: str) -> None:
        lies = [word for kind in self.liars.get(server.id, "").split()
                for word in ("--liar", f"{server.id}={kind}")]
        server.start(*self.options, *options, *lies, program=LIAR if lies else self.program)

    def start(self) -> None:
        for server in self.servers:
            if not server.is_running():
                self.launch(server)
        self.wait_ready()

    def environment(self) -> dict[str, str]:
        return {**super().environment(), "COORD_TLS": self.tls}

    def told(self, number: int) -> set[str]:
        """The lies that a member has told so far."""
        return set(re.findall(r" lie kind=(\S+)", self.server(number).said()))

    def admit(self, text: str | bytes, *numbers: int) -> None:
        """Replaces the admitted.txt of these members."""
        for number in numbers:
            new = pathlib.Path(self.server(number).directory, "tls/admitted.new")
            new.write_bytes(text.encode() if isinstance(text, str) else text)
            new.rename(new.with_suffix(".txt"))

    def contend(self, count: int, rounds: int) -> None:
        done = cell.run([CONTEND, str(count), str(rounds)], 600, env=self.environment())
        if done.returncode != 0 or f"held the lock {count * rounds} times" not in done.stdout:
            self.show_logs()
            raise AssertionError(f"contend: {done.returncode}: {done.stdout}{done.stderr}")


def restore(own, server, file, epoch, *options, clock=0):
    """The command's wall clock is `clock` seconds ahead."""
    env = {**os.environ, "LD_PRELOAD": os.path.join(cell.HELPERS, "failing-clock.so"), "COORD_FAILING_CLOCK": str(clock),
           "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
    return cell.run([cell.COORDD, "restore", "--byzantine", "--dir", server.directory, "--id", str(server.id),
                     "--members", own.members, "--epoch", str(epoch), *options, file], env=env)


class Restored(Byzantine):
    """Other machines with other keys. `epochs` has those that differ from `epoch`, by member."""

    def __init__(self, file, epoch, *options, epochs=None):
        super().__init__()
        self.arguments = file, epoch, options, epochs or {}
        self.fingerprints = []

    def init(self):
        file, epoch, options, epochs = self.arguments
        for server in self.servers:
            os.mkdir(server.directory, 0o700)
            self.certs.install(server.id, server.directory)
            self.admit("everybody\n", server.id)
            done = restore(self, server, file, epochs.get(server.id, epoch), *options)
            assert done.returncode == 0, done.stderr
            self.fingerprints.append(done.stdout.split()[-1])
