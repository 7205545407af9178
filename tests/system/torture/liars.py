"""The faults of a Byzantine cell (--byzantine). Such a cell must get on with one member down or
lying, and must stay safe with two liars and any other fault.

The same two members lie throughout a run: what a liar has signed counts against the cell for good."""

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

from support import byzantine
import faults
from faults import of

FAULTS: list[Any] = []
LIES_MAX = 4  # of one liar at a time

# These take two members out, so the cell may wait until they end.
TWO_OUT = [faults.some_followers, faults.stop_followers, faults.the_leader_and_another,
           faults.two_followers]
# These need a new leader while two members are out, or a witness.
UNFIT = [faults.the_leader_and_the_next, faults.kill_the_leader_while_another_is_cut_off,
         faults.kill_holders]
BESIDE_A_LIAR = [faults.the_leader, faults.stop_the_leader, faults.a_majority, faults.expire_a_client]


def bearable(fault: Any, may_stall: bool = False) -> Callable[[Any], None]:
    """The fault, without its demands for progress while too many members are out."""
    def inject(run: Any) -> None:
        run.may_stall = True
        fault(run)
        run.may_stall = False
        run.progress("after that")
    setattr(inject, "title", fault.title)
    return inject if may_stall or fault in TWO_OUT else fault


def fitting(deck: list[Any]) -> list[Any]:
    return [bearable(fault) for fault in deck if fault not in UNFIT]


def restart(run: Any, member: Any, lies: list[str]) -> None:
    member.kill()
    member.lies = lies
    run.start(member)


@contextlib.contextmanager
def lying(run: Any, member: Any) -> Iterator[None]:
    kinds = [kind for kind in byzantine.kinds() if kind != "twins"]  # they need a new directory
    lies = run.some(kinds, run.random.randint(1, LIES_MAX))
    run.say("lie", f"member {member.id}: {', '.join(lies)}")
    restart(run, member, lies)
    yield
    restart(run, member, [])
    run.cell.listen()
    run.counts["lies told"] = sum(server.lies_told for server in run.cell.servers)


@of(FAULTS, "a liar", 5)
def a_liar(run: Any) -> None:
    with lying(run, run.cell.liars[0]):
        run.progress("beside the liar")
        faults.step_down_to(run, None)  # in time it is the liar's turn to lead
        run.hold(run.random.uniform(1.0, 3.0))
        run.progress("beside the liar")
    run.progress("when it is honest")


@of(FAULTS, "a liar and a fault", 5)
def a_liar_and_a_fault(run: Any) -> None:
    cuts = [faults.the_leader_from_the_members, faults.clients_from_the_leader]
    with lying(run, run.cell.liars[0]):
        run.progress("beside the liar")
        bearable(run.random.choice(BESIDE_A_LIAR + (cuts if run.network.can_cut else [])), True)(run)
    run.progress("when it is honest")


@of(FAULTS, "two liars", 2)
def two_liars(run: Any) -> None:
    with lying(run, run.cell.liars[0]):
        with lying(run, run.cell.liars[1]):
            run.count("times with two liars")
            run.hold(run.random.uniform(2.0, 5.0))
        run.progress("beside one liar")
    run.progress("when both are honest")
