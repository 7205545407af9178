"""The five servers: a cell of tests/e2e that is spread over hosts, and whose logs are read
as they grow, to know who leads and what happened."""

import os
import re
import shutil

from support import byzantine, cell, secure
from network import Loopback, NotPermitted, command

PORT = 7400
SMALL_DISK = "256m"
BALLAST = "ballast"
# Often enough that a run sees checkpoints, logs that are cut, and state transfers.
OPTIONS = ("--checkpoint-slots", "4000", "--log-keep-slots", "800")
LEADER_S = 20
FAILING_DISK = os.path.join(cell.HELPERS, "failing-disk.so")


class Member(cell.Server):
    id: int  # in a seat it changes with each loss of the directory

    def __init__(self, server, network, host):
        super().__init__(server.id, server.port, server.directory)
        self.network = network
        self.host = host  # a successor runs on its predecessor's, with another port
        self.seat = self.id
        self.own_options = ()
        self.lies = []  # that it tells from its next start on
        self.lies_told = 0
        self.token = None  # of a member that joins
        self.expected_exit = None
        self.small_disk = False
        self.meant_to_run = False
        self.is_paused = False
        self.role, self.ballot = "none", 0
        self.reigns = set()  # ballots in which it served
        self.expired = set()  # sessions
        self.notices = []  # what it complained of
        self._read = 0
        if not isinstance(network, Loopback):
            self.port = PORT + self.id
            self.address = f"{network.address(host)}:{self.port}"

    def start(self, *arguments, program=cell.COORDD):
        self.meant_to_run = True
        self.is_paused = False
        self.role = "none"
        verb = ["join", "--address", self.address, self.token] if self.token else ["serve", *self.own_options]
        has_certificate = "--tls-dir" in arguments or os.path.isdir(f"{self.directory}/tls")
        if not has_certificate and not isinstance(self.network, Loopback):
            verb += "--tls", "off"
        for kind in self.lies:
            program, verb = byzantine.LIAR, [*verb, "--liar", f"{self.id}={kind}"]
        with open(self.log, "ab") as log:
            self.process = cell.spawn(
                self.network.inside(self.host, [program, *verb, "--dir", self.directory, *arguments]),
                stdin=cell.subprocess.DEVNULL, stdout=log, stderr=log,
                env={**os.environ, "LD_PRELOAD": FAILING_DISK, "COORD_FAILING_DISK": self.directory + ".fault"})

    def kill(self):
        self.meant_to_run = False
        super().kill()

    def pause(self):
        self.is_paused = True
        super().pause()

    def resume(self):
        super().resume()
        self.is_paused = False

    def ended_by_itself(self):
        return self.meant_to_run and self.process.poll() not in (None, self.expected_exit)

    # ---- what it says ----

    def listen(self):
        """Takes note of what was added to its log."""
        try:
            with open(self.log, encoding="utf-8", errors="replace") as file:
                file.seek(self._read)
                added = file.read()
        except OSError:
            return
        whole = added.rpartition("\n")[0] + "\n" if "\n" in added else ""
        self._read += len(whole.encode("utf-8", errors="replace"))
        for line in whole.splitlines():
            self._take(line)

    def _take(self, line):
        words = line.split(" ", 3)
        if len(words) < 3:
            self.notices.append(line)
            return
        _, level, event = words[:3]
        rest = dict(re.findall(r"(\w+)=(\S+)", words[3])) if len(words) > 3 else {}
        if event == "role":
            self.role, self.ballot = rest["role"], int(rest["ballot"])
        elif event == "started":
            self.role, self.id = "none", int(rest["member"])
        elif event == "lie":
            self.lies_told += 1
        elif event == "serving":
            self.reigns.add(int(rest["ballot"]))
        elif event == "session" and rest.get("what") == "expired":
            self.expired.add(int(rest["session"]))
        elif level != "info":
            self.notices.append(line)

    # ---- a disk that is slow, or hangs ----

    def impair_disk(self, fault: str) -> None:
        """tests/support/failing_disk.c names the faults."""
        with open(self.directory + ".fault", "w", encoding="ascii") as file:
            file.write(fault)

    def mend_disk(self) -> None:
        os.unlink(self.directory + ".fault")

    # ---- a disk that can be filled ----

    def mount_small_disk(self):
        os.makedirs(self.directory, exist_ok=True)
        command("mount", "-t", "tmpfs", "-o", f"size={SMALL_DISK}", "coord-torture", self.directory)
        self.small_disk = True

    def unmount_small_disk(self):
        if self.small_disk:
            # Lazily: the kernel may still be busy with what the last process had open.
            cell.run(["umount", "--lazy", self.directory])

    def fill_disk(self):
        """Nothing more can be written that needs space; how much was free, in bytes."""
        filled, step = 0, 1 << 20
        with open(os.path.join(self.directory, BALLAST), "wb") as file:
            while step >= 4096:
                try:
                    os.posix_fallocate(file.fileno(), filled, step)
                    filled += step
                except OSError:
                    step //= 2
        return filled

    def empty_disk(self):
        os.unlink(os.path.join(self.directory, BALLAST))


class Members(cell.Cell):
    """Five of them. `small_disks`: members whose directories are small file systems."""

    servers: list[Member]

    def __init__(self, network, top, small_disks, options=OPTIONS, seats=None):
        super().__init__(options=options, top=top)
        self.network = network
        self.control = getattr(network, "count", 0)
        self.servers = [Member(s, network, s.id) for s in self.servers]
        self.endpoints = ",".join(s.address for s in self.servers)
        self.members = ",".join(f"{s.id}={s.address}" for s in self.servers)
        for server in self.servers:
            if server.id in small_disks:
                server.mount_small_disk()
            if seats:
                server.own_options = ("--no-wait", "--seat", str(server.seat), "--cell",
                                      self.cell_id, "--name", self.name, "--members", self.members)
            if seats == "memory":
                server.own_options += ("--memory",)

    def init(self):
        if not self.servers[0].own_options:
            super().init()

    def ctl(self, *arguments, seconds=cell.CALL_S, **options):
        return cell.run(self.network.inside(self.control, [cell.COORDCTL, *arguments]), seconds,
                        env=self.environment(), **options)

    def successor(self, old, token):
        """A Member that joins with the token when it is started."""
        number = int(token.split(".")[1])
        new = Member(cell.Server(number, cell.free_ports(1), os.path.join(self.top, str(number))),
                     self.network, old.host)
        new.token = token
        if old.small_disk:
            new.mount_small_disk()
        self.servers.append(new)
        return new

    def retire(self, server):
        server.listen()
        super().retire(server)
        server.unmount_small_disk()
        shutil.rmtree(server.directory, ignore_errors=True)

    def listen(self):
        for server in self.servers:
            server.listen()

    def leading(self):
        """Who leads, by what the servers say themselves: of those that are up and not
        stopped the one that leads in the highest ballot; or None."""
        self.listen()
        up = [s for s in self.servers if s.is_running() and not s.is_paused]
        leaders = [s for s in up if s.role == "leader" and s.ballot in s.reigns]
        newest = max((s.ballot for s in up), default=0)
        return next((s for s in leaders if s.ballot == newest), None)

    def leader(self, seconds=LEADER_S):
        return cell.until(self.leading, seconds, "somebody leads")

    def others(self, *some):
        return [s for s in self.servers if s not in some]

    def reigns(self):
        self.listen()
        return set().union(*(s.reigns for s in self.servers + self.retired))

    def expired(self):
        self.listen()
        return set().union(*(s.expired for s in self.servers + self.retired))

    def keep_small_disks(self):
        """What is in file systems that go with this process, beside them."""
        for server in self.servers:
            if server.small_disk:
                shutil.copytree(server.directory, server.directory + ".kept", dirs_exist_ok=True,
                                ignore=shutil.ignore_patterns(BALLAST))


class ByzantineMembers(Members):
    """`liars`: the two members that lie at times. All clients are one operator."""

    def __init__(self, network, top, small_disks, random):
        super().__init__(network, top, small_disks)
        self.liars = random.sample(self.servers, 2)
        self.certs = secure.Certs(top, "byzantine")
        os.environ["COORD_TLS"] = str(self.certs.user("torture", "--operator"))

    def init(self):
        for server in self.servers:
            server.init(self.cell_id, self.members, self.name, "--byzantine")
            self.certs.install(server.id, server.directory)

    def listen(self):
        super().listen()
        for server in self.servers:
            if server.role == "leader":  # `ballot` is its view
                server.reigns.add(server.ballot)


__all__ = ["ByzantineMembers", "Members", "Member", "NotPermitted"]
