"""The load for Python, on Coord or on ZooKeeper. README.md has its protocol."""

import concurrent.futures
import sys
import time
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import NamedTuple

import coord
import kazoo.client


class Service(NamedTuple):
    lock: Callable[[str], AbstractContextManager[object]]
    read: Callable[[str], object]


def on_coord() -> Service:
    cell = coord.connect()
    return Service(lambda path: cell.lock(path, transient=True), cell.get)


def on_zookeeper(endpoint: str) -> Service:
    client = kazoo.client.KazooClient(endpoint)
    client.start()
    return Service(client.Lock, client.get)


def measure(service: Service, line: str) -> list[int]:
    kind, path, *numbers = line.split()
    workers, duration_ms, pause_ms, work_ms = map(int, numbers)
    end = time.perf_counter() + duration_ms / 1000

    def work(worker: int) -> list[int]:
        times: list[int] = []
        while time.perf_counter() < end:
            if pause_ms:
                time.sleep(pause_ms / 1000)
            began = time.perf_counter()
            if kind == "lock":
                with service.lock(f"{path}-{worker}-{len(times)}"):
                    pass
            elif kind == "contend":
                with service.lock(path):
                    time.sleep(work_ms / 1000)
            else:
                service.read(path)
            times.append(round((time.perf_counter() - began) * 1e6))
        return times

    with concurrent.futures.ThreadPoolExecutor(workers) as threads:
        return [one for times in threads.map(work, range(workers)) for one in times]


def main() -> None:
    service = on_zookeeper(sys.argv[1]) if len(sys.argv) > 1 else on_coord()
    for line in sys.stdin:
        print(measure(service, line), flush=True)


main()
