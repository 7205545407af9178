"""Replaces members while the other faults go on. The cell has five voters before and after."""

import json

from support import cell
from support.cell import REMOVED
from faults import OTHERS, heal, hosts_of, kill_leader, of

REPLACE_S = 60


def listed(run):
    done = run.cell.ctl("--deadline", "5s", "member", "ls", "-o", "json")
    return json.loads(done.stdout)["members"] if done.returncode == 0 else []


def disturb(run, new):
    """One fault at a random moment of the replacement."""
    run.hold(run.random.uniform(0, 0.3) ** 2 * 4)
    kind = run.random.choice(("none", "leader", "newcomer", "all", "cut"))
    if kind == "leader":
        leader = kill_leader(run)
        run.hold(run.random.uniform(0, 1.0))
        run.start(leader)
    elif kind in ("newcomer", "all"):
        killed = [new] if kind == "newcomer" else [s for s in run.cell.servers if s.is_running()]
        for member in killed:
            member.kill()
        run.say("kill", f"during the replacement: {kind}")
        run.start(*killed)
    elif kind == "cut" and run.network.can_cut:
        leader, before = run.cell.leader(), run.network.stats()["cut"]
        run.network.cut_both([leader.host], hosts_of(run.cell.others(leader)))
        run.say("cut", f"leader {leader.id} from the other members, during the replacement")
        run.hold(run.random.uniform(0.3, 1.5))
        heal(run, before)


@of(OTHERS, "replace a member", 6)
def replace_a_member(run):
    old = run.cell.leader() if run.random.random() < 0.5 else run.random.choice(run.cell.servers)
    is_lost = run.random.random() < 0.5
    if is_lost:
        old.kill()
    old.expected_exit = REMOVED
    done = run.cell.ctl("--deadline", "20s", "member", "replace", str(old.id), "--force",
                        "--no-wait", "-o", "raw")
    run.demand(lambda: done.returncode == 0, 0, f"member replace: {done.stderr}")
    new = run.cell.successor(old, done.stdout.strip())
    run.say("replace", f"{'lost' if is_lost else 'running'} member {old.id} by {new.id}")
    run.start(new)
    disturb(run, new)
    wanted = {s.id: "voter" for s in run.cell.others(old)}
    run.demand(lambda: {m["id"]: m["role"] for m in listed(run)} == wanted, REPLACE_S,
               f"member {new.id} did not replace member {old.id}")
    if is_lost:
        run.start(old)
    run.demand(lambda: old.process.poll() == REMOVED, cell.READY_S,
               f"removed member {old.id} did not exit")
    run.cell.retire(old)
    run.clients.endpoints = run.cell.endpoints  # running clients have to learn them
    run.count("members replaced")
    run.progress("after the replacement")
