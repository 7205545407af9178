#!/usr/bin/env python3
"""A whole service. Run one copy on each machine:

    COORD_ENDPOINTS=... service.py NAME ADDRESS

Each copy follows a setting and the list of members, registers its address, and knows who leads. The leader counts
a checkpoint up. No copy ends because of an outage, and each may start before the cell. TERM and INT end it cleanly."""

import concurrent.futures
import functools
import logging
import os
import signal
import sys
import threading

import coord

CONFIG = "/service/config"
MEMBERS = "/service/members"
LEADER = "/service/leader"
CHECKPOINT = "/service/checkpoint"
STEP_S = 0.5
STOPS = signal.SIGTERM, signal.SIGINT

output_lock = threading.Lock()  # the leader and the show_ functions run in different threads


def say(line: str) -> None:
    with output_lock:
        print(line, flush=True)


def text(value: bytes) -> str:
    return value.decode(errors="backslashreplace")


def show_config(config: coord.NodeState) -> None:
    say("config " + text(config.value or b""))


def show_members(members: coord.NodeState) -> None:
    say("members" + "".join(f" {name}={text(address)}" for name, address in members.children.items()))


def show_leader(leader: coord.Leader | None) -> None:
    say("leader " + (text(leader.value) if leader else "none"))


def count_up(cell: coord.Cell, grant: coord.Grant) -> None:
    """The leader's work. It lets errors out, because lead() campaigns again after those of an outage."""
    while not grant.lost.wait(STEP_S):
        try:
            count = int(cell.get(CHECKPOINT).value) + 1
        except coord.NoNode:
            count = 1
        # The fence: the cell refuses this write if the leadership has passed on.
        cell.set(CHECKPOINT, str(count), if_sequencer=grant.sequencer)
        say(f"checkpoint {count} token {grant.token}")


def serve(name: str, address: str) -> None:
    """Returns after TERM or INT, and raises if the campaign fails."""
    # Any thread can receive a signal, but Python runs the handler only in the main thread, and does
    # not wake that thread for it. So the main thread waits on a pipe that gets each signal's number.
    signals, wake = os.pipe()
    os.set_blocking(wake, False)
    signal.set_wakeup_fd(wake)
    for number in STOPS:
        signal.signal(number, lambda *_: None)

    # With the witness, the leadership passes on as soon as this process dies.
    # A leadership that is taken by force passes on when the work has stopped, or when the lease ends.
    # So keep each step of the work short.
    with concurrent.futures.ThreadPoolExecutor(1) as pool, coord.Cell(witness=True) as cell:
        cell.follow_node(CONFIG, show_config)
        cell.follow_node(MEMBERS, show_members)
        cell.follow_leader(LEADER, show_leader)
        cell.register(f"{MEMBERS}/{name}", address, background=True)

        campaign = pool.submit(cell.lead, LEADER, address, functools.partial(count_up, cell))
        campaign.add_done_callback(lambda _: os.write(wake, bytes([signal.SIGTERM])))
        while os.read(signals, 1)[0] not in STOPS:
            pass
    # The close of the cell has stopped the work, resigned, and deleted the registration.
    campaign.result()


def main() -> int:
    if len(sys.argv) != 3 or "/" in sys.argv[1]:
        print("usage: service.py NAME ADDRESS, with a NAME that has no slash", file=sys.stderr)
        return 2
    logging.basicConfig()  # shows the package's warnings of outages and refusals
    try:
        serve(sys.argv[1], sys.argv[2])
    except coord.Error as error:
        print(f"service.py: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
