"""The rows of tests/bench/delays, and how one is measured."""

import functools
import os
import re
import subprocess
from typing import NamedTuple

from support import cell


class Row(NamedTuple):
    test: str  # a file below tests/e2e, and the class or test in it that plays the scene
    figure: str  # as the test names it in cell.measured
    target: float  # the largest good value


_WATCHES = "cell/test_watches.py Watches"
_BYSTANDER_P99 = "a bystander's write beside many watches, p99, ms"
_BYSTANDER_MAX = "a bystander's slowest write beside many watches, ms"
_RENDER = "coordctl/test_render.py Render.test_files_stay_whole_under_changes_and_kills"
_IMPORT = "coordctl/test_import_folder.py Size.test_ten_thousand_files_take_at_most_200_round_trips"
_DISTANT = "coordctl/test_one_confirmation.py DistantMembers"
ROWS = (
    Row("cell/test_crash.py Crash.test_a_killed_follower_is_not_noticed_and_catches_up",
        "the slowest write while two followers are killed, ms", 8000),
    Row("cell/test_hand_over.py HandOver.test_no_write_is_lost_and_at_most_one_is_slow", "the slowest write during hand-overs, ms", 8000),
    Row("cell/test_rolling_restart.py RollingRestart.test_with_a_large_state_a_slow_link_and_a_hung_disk",
        "the slowest write during a rolling restart with a large state, ms", 1000),
    Row("cell/test_fast_failover.py SlowRounds", "a KeepAlive and a read after the route has grown, round trips", 10),
    Row("cell/test_narrow.py Narrow.test_an_election_ends", "an election on links of 1 MB/s ends, s", 39),
    Row("cell/test_overload.py Overload", "five calls of a bystander during an overload, ms", 30000),
    Row("cell/test_balancers.py Balancers", "sessions in jeopardy behind a balancer", 0),
    *(row for test, slowest_ms in (("test_a_hundred_thousand_nodes_change_and_all_is_told", 2000),
                                   ("test_case_22__a_reader_that_does_not_read_costs_only_itself", 2000),
                                   ("test_case_14__a_thousand_watches_outlive_the_leader", 5000))
      for row in (Row(f"{_WATCHES}.{test}", _BYSTANDER_P99, 250), Row(f"{_WATCHES}.{test}", _BYSTANDER_MAX, slowest_ms))),
    Row(_DISTANT, "ls -R with members 70 ms apart, ms", 150),
    Row(_DISTANT, "a template's start with members 70 ms apart, ms", 300),
    Row(_DISTANT, "mv of 31 nodes with members 70 ms apart, ms", 400),
    Row(_RENDER, "a rendered file shows the last of many changes, s", 1),
    Row(_RENDER, "10,000 changes of a rendered node, s", 60),
    Row("coordctl/test_console_page.py Page.test_a_folder_of_100000_nodes_stays_usable",
        "the console opens a folder of 100,000 nodes and finds one, s", 10),
    Row("coordctl/test_console_outages.py Outages", "all views of the console report an outage, s", 3),
    Row(_IMPORT, "requests of a first import", 200),
    Row(_IMPORT, "requests of an unchanged import", 200),
    Row(_IMPORT, "requests of an import that changes every file", 200),
    Row("coordctl/test_slew.py Slew.test_a_slow_holder_gives_up_when_its_lease_ends",
        "a holder with a slow clock reports its loss after the end of its lease, s", 0.1),
    Row("library/test_python_grants.py Rule.test_a_try_at_a_silent_cell_raises_at_the_timeout",
        "a try with a timeout of 1 s gives up a silent cell, s", 3),
    Row("gateway/test_gateway_faults.py Bounds", "a full gateway refuses a request and renews a claim, s", 1),
    Row("gateway/test_gateway_faults.py Bounds", "a gateway with too many connections renews a claim, s", 1),
    Row("zookeeper/test_relay_failover.py Failover.test_a_silent_leader_is_left_and_a_killed_relay_loses_nothing",
        "a relay leaves a silent leader, s", 2),
    Row("zookeeper/test_relay_failover.py BehindBalancers", "a relay behind a balancer leaves a silent leader, s", 4.5),
)


@functools.cache
def _play(test: str) -> subprocess.CompletedProcess[str]:
    file, name = test.split()
    return subprocess.run([os.path.join(cell.E2E, file), name], env={**os.environ, "COORD_BIN": cell.BIN, "COORD_TEST_FULL": "1"},
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)


def measure(row: Row) -> float:
    """Returns the largest value of the figure. Raises RuntimeError if the test fails or does not log it."""
    done = _play(row.test)
    values = re.findall(rf"(?m)^measured: {re.escape(row.figure)}: (\S+)$", done.stdout)
    if done.returncode != 0 or not values:
        raise RuntimeError(f"{row.test} gave no result:\n{done.stderr[-2000:]}{done.stdout[-500:]}")
    return max(map(float, values))
