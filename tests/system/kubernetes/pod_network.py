"""Stands in for kube-proxy and the cluster's DNS, in this process's own namespaces."""

import contextlib
import pathlib
import signal

from cluster import SERVICES
from support import cell
from support.containers import must

GATEWAY = "10.0.0.1"
DOMAIN = "default.svc.cluster.local"
RECORDS_PORT = 5353


def make_bridge(folder: pathlib.Path) -> None:
    must(
        ["ip", "-batch", "-"],
        input=f"""link set lo up
                  link add pods address 02:00:00:00:00:01 up type bridge
                  address add {GATEWAY}/24 dev pods
                  route add {SERVICES} dev pods\n""",
    )
    must(["nft", "add table ip proxy; add chain ip proxy services { type nat hook output priority -100; }"])
    (folder / "resolv.conf").write_text(f"nameserver {GATEWAY}\nsearch {DOMAIN} cluster.local\noptions ndots:5\n")
    must(["mount", "--bind", folder / "resolv.conf", "/etc/resolv.conf"])


class PodNetwork(contextlib.ExitStack):
    """One dnsmasq has the records. Everybody asks a second one, which caches each answer for `cache_s`."""

    def __init__(self, folder: pathlib.Path, cache_s: int) -> None:
        super().__init__()
        self.hosts, self.rule = folder / "hosts", ""
        self.hosts.touch()
        self.records = self._dnsmasq(
            f"--port={RECORDS_PORT}", "--address=/#/", f"--addn-hosts={self.hosts}", f"--local-ttl={cache_s}"
        )
        self._dnsmasq(f"--server=127.0.0.1#{RECORDS_PORT}", f"--neg-ttl={cache_s}" if cache_s else "--cache-size=0")

    def _dnsmasq(self, *options: str) -> cell.Running:
        command = ["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", *options]
        server: cell.Running = self.enter_context(cell.Running(command))
        cell.until(lambda: "started" in server.complained(), 10, "dnsmasq runs")
        return server

    def publish(self, addresses: dict[str, str]) -> None:
        text = "".join(f"{address} {name}.{DOMAIN}\n" for name, address in addresses.items())
        if text != self.hosts.read_text():
            self.hosts.write_text(text)
            self.records.process.send_signal(signal.SIGHUP)

    def route(self, ready: list[str]) -> None:
        """Sends each new connection to a Service to a random one of these pods. Without any, it is refused."""
        targets = ready or [GATEWAY]
        choices = ", ".join(f"{number}: {address}" for number, address in enumerate(targets))
        rule = f"ip daddr {SERVICES} dnat to numgen random mod {len(targets)} map {{ {choices} }}"
        if rule != self.rule:
            must(["nft", f"flush chain ip proxy services; add rule ip proxy services {rule}"])
            self.rule = rule
