#!/usr/bin/python3
"""Compares the shipped parser and rule of `--once-at` with cronsim, which imitates Debian's cron.

At full size each timer runs for a year in all twelve zones, and otherwise in one of them."""

import bisect
import itertools
import os
import pathlib
import random
import sys
import unittest
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from support import cell, registries

REQUIREMENTS = pathlib.Path(cell.ROOT, "tests/e2e/schedulers/requirements.txt")
sys.path.append(str(registries.python_site("schedulers-python", REQUIREMENTS)))
from cronsim import CronSim, CronSimError

HOUR, DAY, REPLICAS_COUNT = 3600, 86400, 3
ZONES = """UTC Europe/London Europe/Berlin Europe/Helsinki America/New_York America/Chicago America/Los_Angeles
America/Santiago Asia/Kolkata Asia/Tokyo Australia/Sydney Pacific/Auckland""".split()
FIELDS = (
    (0, 59, []),
    (0, 23, []),
    (1, 31, []),
    (1, 12, "jan FEB Mar apr may jun jul aug sep oct nov dec".split()),
    (0, 7, "sun MON Tue wed thu fri sat".split()),
)


# A timer takes the ticks, and returns the times at which one replica calls.
def delayed(least_s, most_s):
    return lambda ticks, chance: [tick + chance.uniform(least_s, most_s) for tick in ticks]


def persistent(ticks, chance):
    """The machine is off twice, and calls when it boots."""
    calls = delayed(0, 60)(ticks, chance)
    for _ in range(2):
        off = chance.uniform(ticks[0], ticks[-1] - 2 * DAY)
        boot = off + chance.uniform(HOUR, 2 * DAY)
        calls = [boot if off <= call < boot else call for call in calls]
    return calls


def also_at_start(ticks, chance):
    return ticks + [chance.uniform(ticks[0], ticks[-1]) for _ in range(52)]


UNDER_CRON = """0 3 * * *; 0 0 * * *; 30 2 * * *; 0 9 * * 1-5; 0 19 * * 1-5; 0 4 * * 0; 0 1 * * 4; 17 * * * *;
*/30 9-17 * * 1-5; 0 2 1 * *; 0 6 1,15 * *; 0 6 */2 * *; 0 */2 * * *; 0 */6 * * *; 0 0,12 * * *; 0 9,17 * * *;
*/7 * * * *; 0 */5 * * *""".split(
    ";"
)
UNDER_KUBERNETES = "59 23 * * *", "59 * * * *", "*/15 * * * *", "0 2 1 * *", "0 9,17 * * *"
TIMERS = [
    *((schedule.strip(), delayed(-0.5, 2)) for schedule in UNDER_CRON),
    *((schedule, delayed(2, 90)) for schedule in UNDER_KUBERNETES),
    *((schedule, persistent) for schedule in ("0 3 * * *", "0 0 * * *", "0 0 * * 1")),
    ("0 0 * * *", delayed(0, HOUR)),
    ("0 0 * * *", delayed(0, 12 * HOUR)),
    ("0 3 * * *", delayed(300, 3000)),
    ("0 18 * * *", also_at_start),
]


def ticks_of(schedule, start):
    return (int(tick.timestamp()) for tick in CronSim(schedule, start))


def first_ticks(schedule, start, count):
    """Summer time skips midnight in Santiago, but cronsim can begin that day at 00:00. By cron(8), a schedule with a
    wildcard follows the clock. So cronsim supplies only its local times there, and this function places them."""
    zone = start.tzinfo
    if zone.key != "America/Santiago" or not any(field.startswith("*") for field in schedule.split()[:2]):
        return list(itertools.islice(ticks_of(schedule, start), count))
    times = list(itertools.islice(CronSim(schedule, start.replace(tzinfo=None)), count))
    moments = {int(time.replace(tzinfo=zone, fold=fold).timestamp()) for time in times for fold in (0, 1)}
    shown = (moment for moment in moments if datetime.fromtimestamp(moment, zone).replace(tzinfo=None) in times)
    return sorted(moment for moment in shown if moment <= times[-1].replace(tzinfo=zone).timestamp())


def play(schedule, zone, calls):
    """Returns the tick, the next tick and whether the job ran for each call, or None if the schedule is refused."""
    lines = "".join(f"{int(call * 1000)}\n" for call in calls)
    done = cell.run([os.path.join(cell.HELPERS, "cron-calls"), schedule, zone], 300, input=lines)
    if done.returncode == 2:
        return None
    done.check_returncode()
    rows = (map(int, line.split()) for line in done.stdout.splitlines())
    return [(tick_ms / 1000, next_ms / 1000, ran) for tick_ms, next_ms, ran in rows]


def random_field(chance, least, most, names):
    def spell(value):
        return chance.choice([str(value), f"{value:02}", *names[value - least : value - least + 1]])

    def element():
        first, last = map(spell, sorted(chance.choices(range(least, most + 1), k=2)))
        step = chance.randint(1, most // 2)
        forms = first, f"{first}-{last}", f"{first}-{last}/{step}", f"*/{step}", f"{first}/{step}"
        invalid = f"{last}-{first}", str(most + 1), "*/0"
        return chance.choice(invalid if chance.random() < 0.01 else forms)

    return "*" if chance.random() < 0.4 else ",".join(element() for _ in range(chance.randint(1, 3)))


def noons_before_a_change(zone):
    noons = [datetime(2027, 1, 1, 12, tzinfo=ZoneInfo(zone)) + timedelta(days=days) for days in range(365)]
    return [noon for noon, later in itertools.pairwise(noons) if noon.utcoffset() != later.utcoffset()] or noons


class Cronsim(unittest.TestCase):
    def test_a_year_has_no_skipped_or_doubled_run(self):
        chance, runs_count = random.Random(cell.SEED), 0
        for (schedule, timer), one_zone in zip(TIMERS, itertools.cycle(ZONES)):
            for zone in cell.sized([one_zone], ZONES):
                start = datetime(2026, 12, 31, 23, 59, tzinfo=ZoneInfo(zone))
                end = start.timestamp() + 365 * DAY
                ticks = list(itertools.takewhile(lambda tick: tick <= end, ticks_of(schedule, start)))
                calls = sorted(call for _ in range(REPLICAS_COUNT) for call in timer(ticks, chance))
                runs = [tick for tick, _, ran in play(schedule, zone, calls) if ran]
                self.assertEqual((set(runs) ^ set(ticks), len(runs)), (set(), len(ticks)), (schedule, zone))
                runs_count += len(runs)
        print(f"{len(TIMERS)} timers, {runs_count} runs")

    def test_random_schedules_have_the_same_ticks(self):
        chance, starts = random.Random(cell.SEED), {zone: noons_before_a_change(zone) for zone in ZONES}
        for zone in ZONES * cell.sized(25, 400):
            schedule = " ".join(random_field(chance, *field) for field in FIELDS)
            with self.subTest(schedule=schedule, zone=zone):
                try:
                    ticks = first_ticks(schedule, chance.choice(starts[zone]), 200)
                except CronSimError:
                    self.assertIsNone(play(schedule, zone, []))
                    continue
                ticks = ticks[: max(2, bisect.bisect(ticks, ticks[0] + 3 * DAY))]
                pairs = list(itertools.pairwise(ticks))
                calls = [chance.uniform(tick, later - 2) for tick, later in pairs]
                self.assertEqual(play(schedule, zone, calls), [(*pair, True) for pair in pairs])


if __name__ == "__main__":
    cell.main()
