#!/usr/bin/env python3
"""Installs the pinned versions of etcd and ZooKeeper. As a program, it prints the folder of etcd's programs."""

import functools
import pathlib
import re
import subprocess
import sys

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.append(str(TESTS / "e2e/support"))
import registries

ETCD_MODULE = TESTS / "bench/peers/etcd"
# Without cgo, as etcd builds its releases.
ETCD_BUILD = """export CGO_ENABLED=0
"$0" build -o etcd go.etcd.io/etcd/server/v3
"$0" build -o etcdctl go.etcd.io/etcd/etcdctl/v3
"$0" build -o etcd-load ."""


@functools.cache
def etcd(program: str) -> str:
    """Returns the path of etcd, etcdctl or etcd-load."""
    return str(registries.fetched("etcd", ETCD_MODULE.iterdir(), "sh", "-ec", ETCD_BUILD, registries.current_go()) / program)


@functools.cache
def zookeeper_class_path() -> str:
    return registries.zookeeper_class_path()


@functools.cache
def version(peer: str) -> str:
    """Of etcd, zookeeper or redis."""
    if peer == "zookeeper":
        return str(re.findall(r"/zookeeper-([\d.]+)\.jar", zookeeper_class_path())[0])
    said = subprocess.check_output([etcd("etcd") if peer == "etcd" else "redis-server", "--version"], text=True)
    return str(re.findall(r"\d+\.\d+\.\d+", said)[0])


if __name__ == "__main__":
    print(etcd(""))
