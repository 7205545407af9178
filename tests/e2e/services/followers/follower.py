"""The followers in Python of test_followers.py, whose support module has their protocol.

follower.py threads|asyncio NODE FOLDER FLOOD_FILE"""

import asyncio
import contextlib
import os
import sys
import threading
import time

import coord
import coord.aio

STYLE, NODE, FOLDER, FLOOD_FILE = sys.argv[1:]
PAUSE_S = 0.1


def say(line):
    os.write(1, line.encode() + b"\n")


def on_node(state):
    say("node " + ("missing" if state.value is None else state.value.decode()))


def on_folder(state):
    say("folder" + "".join(f" {name}={value.decode()}" for name, value in state.children.items()))


def follow(cell):
    node, folder = cell.follow_node(NODE, on_node), cell.follow_node(FOLDER, on_folder)

    def report():
        while True:
            say(f"current-node {node.current:d}\ncurrent-folder {folder.current:d}")
            time.sleep(PAUSE_S)

    threading.Thread(target=report, daemon=True).start()


def with_threads():
    follow(cell := coord.Cell())
    while True:
        time.sleep(PAUSE_S)
        if os.path.exists(FLOOD_FILE):
            with contextlib.suppress(coord.Error):
                cell.set("/flood", "")


async def with_asyncio():
    follow(cell := coord.aio.Cell())
    while True:
        await asyncio.sleep(PAUSE_S)
        if os.path.exists(FLOOD_FILE):
            with contextlib.suppress(coord.Error):
                await cell.set("/flood", "")


if STYLE == "asyncio":
    asyncio.run(with_asyncio())
else:
    with_threads()
