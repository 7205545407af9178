"""Times commands that are far from the servers.

The commands run in a network namespace whose 127.0.0.1 is that of the servers. Two TUN devices join the
namespaces, and each packet waits between them, so TCP's handshake counts too. Not every kernel has netem."""

import collections
import concurrent.futures
import ctypes
import fcntl
import io
import os
import select
import statistics
import struct
import time

from machine import run

DELAY_S = 0.010  # each way
COMMAND_S = 10
COUNT = 3
CLONE_NEWNET, TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x40000000, 0x400454CA, 0x1, 0x1000
DEVICE, NEAR, FAR = "distance", "192.0.2.1", "192.0.2.2"
NAMESPACE = "/proc/thread-self/ns/net"
ORIGINAL = os.readlink(NAMESPACE)


def _unshare() -> bool:
    """Gives a new network namespace to this thread, and to all that it starts."""
    return ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0


def isolate() -> bool:
    """Call it before servers start. It keeps the devices out of the machine's own network."""
    if allowed := _unshare():
        run(["ip", "link", "set", "lo", "up"], COMMAND_S)
    return allowed


def device(address: str, other: str) -> io.FileIO:
    tun = io.FileIO("/dev/net/tun", "r+")
    fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH22x", DEVICE.encode(), IFF_TUN | IFF_NO_PI))
    with open(f"/proc/sys/net/ipv4/conf/{DEVICE}/route_localnet", "w", encoding="ascii") as setting:
        setting.write("1")
    for words in (f"address add {address}", "link set up", f"route add {other} src {address}"):
        run(["ip", *words.split(), "dev", DEVICE], COMMAND_S)
    return tun


def _carry(one: io.FileIO, other: io.FileIO, work: concurrent.futures.Future) -> None:
    packets: collections.deque[tuple[float, io.FileIO, bytes]] = collections.deque()
    while packets or not work.done():
        wait_s = packets[0][0] - time.monotonic() if packets else DELAY_S
        if wait_s <= 0:
            _, target, packet = packets.popleft()
            target.write(packet)
        for source in select.select([one, other], [], [], max(wait_s, 0))[0]:
            packets.append((time.monotonic() + DELAY_S, other if source is one else one, source.read(1 << 16)))


def _took_us(command: list[str]) -> int:
    began = time.monotonic()
    run(command, COMMAND_S)
    return int(1e6 * (time.monotonic() - began))


def measure(command: list[str]) -> dict:
    with concurrent.futures.ThreadPoolExecutor(max_workers=1) as far_thread:
        if os.readlink(NAMESPACE) == ORIGINAL or not far_thread.submit(_unshare).result():
            raise RuntimeError("this workload needs the right to create network namespaces; run it as root")
        with device(NEAR, FAR) as near, far_thread.submit(device, FAR, "127.0.0.1").result() as far:
            work = far_thread.submit(lambda: [_took_us(command) for _ in range(COUNT)])
            _carry(near, far, work)
    return {"ops": COUNT, "p50_us": statistics.median(work.result())}
