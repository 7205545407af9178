"""The faults of a cell with seats (--memory, --wipe). The other faults go on, and most of their kills
become reboots, which empty the directory, as long as a majority keeps its data."""

import json
import os
import shutil
from typing import Any

from support import cell
from faults import heal, hosts_of, kill_leader, of

FAULTS: list[Any] = []
MINORITY = 2
SEATED_S = 60


def lose_memory(run: Any, member: Any) -> None:
    """Of a member that is down, unless a minority has lost it already."""
    if len(run.rebooted | {member.seat}) > MINORITY:
        return
    run.rebooted.add(member.seat)
    run.count("reboots")
    run.say("reboot", f"seat {member.seat}")
    empty(member)


def empty(member: Any) -> None:
    """The directory may be a mount point."""
    for entry in os.scandir(member.directory) if os.path.isdir(member.directory) else ():
        if entry.is_dir():
            shutil.rmtree(entry.path)
        else:
            os.unlink(entry.path)


def all_vote(run: Any) -> bool:
    done = run.cell.ctl("--deadline", "5s", "member", "ls", "-o", "json")
    members = json.loads(done.stdout)["members"] if done.returncode == 0 else []
    run.cell.listen()
    return (sorted((m["seat"], m["id"], m["role"]) for m in members)
            == [(s.seat, s.id, "voter") for s in run.cell.servers]
            and all(m["ready"] and m["stored_level"] for m in members))


def wait_seated(run: Any) -> None:
    if not run.rebooted:
        return
    run.demand(lambda: all_vote(run), SEATED_S, f"seats {sorted(run.rebooted)} did not come back")
    run.rebooted.clear()


def reboot(run: Any, member: Any) -> None:
    member.kill()
    lose_memory(run, member)
    run.start(member)


@of(FAULTS, "reboot in turn")
def all_in_turn(run: Any) -> None:
    for member in run.some(run.cell.servers, len(run.cell.servers)):
        reboot(run, member)
        wait_seated(run)
    run.count("reboots of all in turn")
    run.progress("after that")


@of(FAULTS, "disturbed reboot", 5)
def a_disturbed_reboot(run: Any) -> None:
    """One more fault at a random moment of the rejoin."""
    member = run.random.choice(run.cell.servers)
    reboot(run, member)
    run.hold(run.random.uniform(0, 0.6) ** 2)
    kind = run.random.choice(("again", "leader", "all", "cut"))
    if kind == "again":
        reboot(run, member)
    elif kind == "leader":
        run.start(kill_leader(run))
    elif kind == "all":
        for server in run.cell.servers:
            server.kill()
        run.say("kill", "all, during the rejoin")
        run.start(*run.cell.servers)
    elif run.network.can_cut:
        leader, before = run.cell.leader(), run.network.stats()["cut"]
        run.network.cut_both([leader.host], hosts_of(run.cell.others(leader)))
        run.say("cut", f"leader {leader.id} from the other members, during the rejoin")
        run.hold(run.random.uniform(0.3, 1.5))
        heal(run, before)
    run.progress("after that")


def revision_after_a_write(run: Any) -> int:
    done = run.cell.ctl("--deadline", f"{cell.READY_S}s", "put", "/total-loss", "1")
    run.demand(lambda: done.returncode == 0, 0, f"no write: {done.stderr}")
    return int(run.cell.json("status")["revision"])


def tokens_rise_after_a_total_loss(run: Any) -> bool:
    """The last act of a run, because it loses what the histories show."""
    before = revision_after_a_write(run)
    for member in run.cell.servers:
        member.kill()
        empty(member)
        run.rebooted.add(member.seat)
    run.start(*run.cell.servers)
    wait_seated(run)
    after = revision_after_a_write(run)
    run.count("total losses")
    run.say("founded", f"again after a total loss; the revision went from {before} to {after}")
    return after > before
