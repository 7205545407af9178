"""The geometric mean of ratios, and its confidence interval by Student's t on their logarithms."""

import bisect
import functools
import itertools
import math
import statistics
from typing import NamedTuple

CONFIDENCE = 0.95


@functools.cache
def student(degrees: int) -> float:
    """The two-sided quantile. With t = sqrt(degrees) tan(a), the density of a is cos(a)^(degrees - 1)."""
    steps = 20000
    step = math.pi / 2 / steps
    areas = list(itertools.accumulate(math.cos((i + 0.5) * step) ** (degrees - 1) for i in range(steps)))
    return math.sqrt(degrees) * math.tan((bisect.bisect_left(areas, CONFIDENCE * areas[-1]) + 1) * step)


class Interval(NamedTuple):
    mean: float
    width: float  # of the upper side, which is the wider, as a share of the mean; infinite for one ratio

    @property
    def low(self) -> float:
        return self.mean / (1 + self.width)

    @property
    def high(self) -> float:
        return self.mean * (1 + self.width)

    def overlaps(self, other: "Interval") -> bool:
        return self.low <= other.high and other.low <= self.high


def interval(ratios: list[float]) -> Interval:
    logs = [math.log(ratio) for ratio in ratios]
    half = math.inf if len(logs) < 2 else \
        student(len(logs) - 1) * statistics.stdev(logs) / math.sqrt(len(logs))
    return Interval(math.exp(statistics.fmean(logs)), math.expm1(half))
