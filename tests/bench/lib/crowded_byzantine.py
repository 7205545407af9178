"""The events of crowded.py in a Byzantine cell, and the sizes that such a cell is held to."""

import concurrent.futures
import threading
import time

from support import byzantine
import crowded
from crowded import Dimension

DIMENSIONS = (
    Dimension("sessions", "sessions", 50, 5000, 1),
    Dimension("waiters", "waiters", 10, 10, 1024),
    Dimension("watches", "watches", 5, 5, 2048, as_team=True),
    Dimension("watchers", "values", 50, 500, 1, as_team=True, value_bytes=128000),
)
PROBE_EVERY_S = 0.5


class CrowdedByzantine(crowded.Crowded):
    """During each event, new clients write a node beside the crowd."""

    def new_cell(self, members: int) -> byzantine.Byzantine:
        new = byzantine.Byzantine()
        new.options = ()  # those of crowded.py take their place
        return new

    def view(self) -> int:
        return int(self.cell.json("status")["byzantine"]["view"])

    def probe(self, stop: threading.Event) -> float:
        longest = 0.0
        while not stop.wait(PROBE_EVERY_S):
            began = time.monotonic()
            self.ok("put", "/probe", "")
            longest = max(longest, time.monotonic() - began)
        return longest

    def play(self, event: crowded.Event) -> crowded.Outcome:
        view, stop = self.view(), threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            probing = pool.submit(self.probe, stop)
            try:
                outcome = super().play(event)
            finally:
                stop.set()
        outcome.probe_s = probing.result()
        outcome.elections = self.view() - view - event.elections
        return outcome
