"""Measures how often the intervals of a sweep with a precision contain the true medians.

    python -m tests.benchmarks.precision.coverage [--cases 5000] [--precision 5]

A case is a point with two protocols, whose runs are drawn from a known distribution. They are
repeated until their intervals are as narrow as asked and their comparison is conclusive, by the
rules of `analysis.estimates.precision`. Prints a line for each distribution, run-to-run scatter
and protocol difference: the share of intervals that contain the true median, the share of cases in
which the protocols are told apart, and the mean number of repeats. Takes a minute.
"""

import argparse
import itertools
from collections.abc import Callable, Mapping
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from experiments.analysis.estimates.precision import REPEATS_MIN, interval_reach, reaches_apart
from experiments.suite import Suite

Values = NDArray[np.float64]
Scatter = Callable[[np.random.Generator, Values], Values]

OUTLIERS = 0.1
"""Share of the runs that are disturbed: by a third of their value."""


def _with_outliers(factor: float, share: float = OUTLIERS) -> Scatter:
    return lambda random, noise: (
        (1 + noise) * np.where(random.random(noise.shape) < share, factor, 1.0)
    )


SCATTERS: Mapping[str, Scatter] = {
    "normal": lambda _, noise: 1 + noise,
    "lognormal": lambda _, noise: np.exp(noise),
    "some runs are slow": _with_outliers(2 / 3),
    "some runs are fast": _with_outliers(4 / 3),
}
"""Distributions of single runs, by name. Their median is 1."""

HARD_SCATTERS: Mapping[str, Scatter] = {
    "evenly spread": lambda random, noise: (
        1 + noise.std() * 3**0.5 * random.uniform(-1, 1, noise.shape)
    ),
    "half of the runs are slow": _with_outliers(0.9, 0.5),
}
"""Distributions whose median scatters more. The second one has no clear median."""

DEVIATIONS = (0.005, 0.01, 0.02, 0.03, 0.05, 0.07, 0.1, 0.15)


DIFFERENCES = (0.0, 0.06, 0.08, 1.0)
"""By how much the second protocol is better. Only a difference of 1 is clear from the start."""


class Coverage(NamedTuple):
    """Statistics over many cases."""

    share: float
    """The share of the intervals that contain the true median."""
    told_apart: float
    """The share of the cases whose intervals do not overlap."""
    repeats: float
    """The mean number of repeats of a protocol."""


def coverage(
    scatter: Scatter, deviation: float, difference: float, precision: float, cases: int
) -> Coverage:
    """Repeat both protocols of many cases until nothing more is asked."""
    most = Suite(name="coverage", precision=precision).runs_per_point
    random, true_medians = np.random.default_rng(1), np.array([1, 1 + difference])
    noise = deviation * random.standard_normal((most, cases, 2))
    runs = true_medians * scatter(random, noise)
    counts = range(REPEATS_MIN, most + 1)
    medians_after = np.array([np.median(runs[:each], axis=0) for each in counts])
    reaches_after = np.array([interval_reach(runs[:each]) for each in counts])
    more = np.zeros((1, cases, 2), int)
    while True:
        medians, reaches = (
            np.take_along_axis(after, more, axis=0)[0] for after in (medians_after, reaches_after)
        )
        asked = precision / 100 * medians
        asked = np.minimum(asked, reaches_apart(medians, reaches, precision / 100))
        goes_on = (reaches > asked) & (more < len(counts) - 1)
        if not goes_on.any():
            break
        more += goes_on
    are_covered = np.abs(medians - true_medians) <= reaches
    are_apart = np.abs(medians[:, 1] - medians[:, 0]) > reaches.sum(axis=1)
    return Coverage(
        share=float(are_covered.mean()),
        told_apart=float(are_apart.mean()),
        repeats=REPEATS_MIN + float(more.mean()),
    )


def main() -> None:
    """Print the coverage of each distribution."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", type=int, default=5000)
    parser.add_argument("--precision", type=float, default=5.0, help="in percent")
    options = parser.parse_args()
    scatters = {**SCATTERS, **HARD_SCATTERS}
    for name, deviation, difference in itertools.product(scatters, DEVIATIONS, DIFFERENCES):
        found = coverage(scatters[name], deviation, difference, options.precision, options.cases)
        print(
            f"{name}, {deviation:.1%}, {difference:.0%} better: {found.share:.1%} contain it; "
            f"{found.told_apart:.1%} told apart after {found.repeats:.1f} repeats"
        )


if __name__ == "__main__":
    main()
