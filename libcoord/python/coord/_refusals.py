"""Logs why a connection has no session, because the calls that wait for one may never return."""

import logging
import time

from . import _background

CHECK_S = 1.0  # between two checks, while there is no safe session
REPEAT_S = 60.0  # after which a lasting reason is logged again
REASONS_MAX = 5  # in that time; further ones are not logged


class RefusalLog:
    """Logs each reason once a minute. The reasons can alternate, because they name a server."""

    def __init__(self) -> None:
        self._logged: dict[str, float] = {}

    def note(self, reason: str) -> None:
        now = time.monotonic()
        self._logged = {text: at for text, at in self._logged.items() if now - at < REPEAT_S}
        if reason not in self._logged and len(self._logged) < REASONS_MAX:
            self._logged[reason] = now
            _background.log(logging.WARNING, "still trying to reach the cell: %s", reason)
