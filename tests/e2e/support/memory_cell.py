"""Cells of real servers with seats. A Server's `id` is its seat, and a reboot deletes its directory."""

import json
import os
import shutil
from typing import Any

from support import cell, secure


def says(server: cell.Server, words: str, times: int = 1) -> None:
    cell.until(lambda: server.said().count(words) >= times, cell.READY_S,
               f"seat {server.id} says '{words}'")


def grant(c: cell.Cell) -> str:
    return str(c.ok("lock", "/fenced", "--", "sh", "-c", "echo $COORD_LOCK_SEQUENCER").strip())


def token(c: cell.Cell) -> int:
    """The fencing token of a new grant."""
    return int(grant(c).split(":")[3])


class MemoryCell(cell.Cell):
    def __init__(self, members: int = 3, options: tuple[str, ...] = ("--no-wait",),
                 tls: bool = False, top: str | None = None, port: int | None = None) -> None:
        super().__init__(members, options=options, top=top, port=port)
        seats = ",".join(str(s.id) for s in self.servers)
        self.certs = secure.Certs(self.top, seats) if tls else None
        self.own_options: dict[int, tuple[str, ...]] = {}

    def init(self) -> None:
        """There is no such step."""

    def arguments(self, seat: int) -> tuple[str, ...]:
        tls = () if self.certs is None else (
            "--tls", "require", "--tls-dir", str(self.certs.dir / f"member-{seat}"))
        return ("--memory", "--seat", str(seat), "--cell", self.cell_id, "--name", self.name,
                "--members", self.members, *tls, *self.options, *self.own_options.get(seat, ()))

    def environment(self) -> dict[str, str]:
        tls = {} if self.certs is None else {"COORD_TLS": str(self.certs.dir / "member-1")}
        return {**super().environment(), **tls}

    def boot(self, *servers: cell.Server) -> None:
        for server in servers:
            server.start(*self.arguments(server.id))

    def start(self) -> None:
        self.boot(*(s for s in self.servers if not s.is_running()))
        self.wait_seated()
        self.wait_ready()

    def power_off(self, *servers: cell.Server) -> None:
        for server in servers:
            server.process.kill()
        for server in servers:
            server.kill()
            if os.path.exists(server.directory):
                shutil.rmtree(server.directory)

    def empty_all(self) -> None:
        """Reboots all servers, and waits until they have unlocked their directories for a restore."""
        self.power_off(*self.servers)
        counts = [server.said().count(" empty seat=") for server in self.servers]
        self.boot(*self.servers)
        for server, count in zip(self.servers, counts):
            says(server, " empty seat=", count + 1)

    def reboot(self, *servers: cell.Server) -> dict[int, int]:
        """Returns when they vote again, with the result of wait_seated."""
        self.power_off(*servers)
        self.boot(*servers)
        return self.wait_seated()

    def listing(self) -> dict[str, Any]:
        done = self.ctl("--deadline", "2s", "member", "ls", "-o", "json")
        return json.loads(done.stdout) if done.returncode == 0 else {"members": []}

    def wait_seated(self) -> dict[int, int]:
        """Until each seat has a voter that answers. Returns their ids by seat."""
        def look() -> dict[int, int] | None:
            members = self.listing()["members"]
            seated = len(members) == len(self.servers) and all(
                m["role"] == "voter" and m["ready"] and m["stored_level"] for m in members)
            return {m["seat"]: m["id"] for m in members} if seated else None
        try:
            ids: dict[int, int] = cell.until(look, cell.READY_S, "all seats vote")
        except AssertionError:
            self.show_logs()
            raise
        return ids

    def leading(self) -> cell.Server:
        def look() -> list[cell.Server]:
            return [s for s in self.servers for m in self.json("status")["members"]
                    if m["role"] == "leader" and m["address"] == s.address]
        found: list[cell.Server] = cell.until(look, cell.READY_S, "a seat leads")
        return found[0]


class DiskCell(MemoryCell):
    """Seats on disk. All share one file of settings and, with TLS, one certificate."""

    def init(self) -> None:
        self.configure()

    def configure(self, **more: str) -> None:
        """An empty value leaves the setting out."""
        settings = {"cell": self.cell_id, "name": self.name, "reserve_mib": "0", "wal_mib": "1", "founding": "empty",
                    "members": ",".join(f"{s.id}={s.address}" for s in self.servers)}
        if self.certs is not None:
            settings.update(tls="require", tls_dir=str(self.certs.dir / "member-1"),
                            tls_members="*=coord-member-1")
        with open(f"{self.top}/next.conf", "w", encoding="utf-8") as file:
            file.writelines(f"{key} = {value}\n" for key, value in {**settings, **more}.items() if value)
        os.replace(f"{self.top}/next.conf", f"{self.top}/seats.conf")

    def arguments(self, seat: int) -> tuple[str, ...]:
        return ("--config", f"{self.top}/seats.conf", "--seat", str(seat), *self.options,
                *self.own_options.get(seat, ()))

    def begin_epoch(self, server: cell.Server, *words: str) -> Any:
        """Runs `coordd restore` or `coordd recover` with the seat's settings."""
        return cell.run([cell.COORDD, *words, "--dir", server.directory, *self.arguments(server.id)[:4]])

    def copy_all(self) -> None:
        """As a file backup does, to DIRECTORY.copy."""
        for server in self.servers:
            shutil.rmtree(server.directory + ".copy", ignore_errors=True)
            if server.is_running():
                server.pause()
            shutil.copytree(server.directory, server.directory + ".copy")
            server.resume()

    def return_to_copies(self) -> None:
        self.power_off(*self.servers)
        for server in self.servers:
            os.rename(server.directory + ".copy", server.directory)
        self.boot(*self.servers)

    def start_clones(self) -> "DiskCell":
        """Copies of the directories, with `members` of their own. The caller closes the result."""
        clones = DiskCell(len(self.servers))
        clones.configure()
        self.copy_all()
        for original, clone in zip(self.servers, clones.servers):
            os.rename(original.directory + ".copy", clone.directory)
            os.unlink(clone.directory + "/positions")  # a block-level clone does not look like a copy
            clone.start(*clones.arguments(clone.id), "--listen", clone.address)
        return clones
