"""Counts how often the intervals of a curve's interpolated readings cover one long run.

    python -m tests.benchmarks.curve_coverage [--seeds 20] [--longer 25]

Each seed measures a curve at three rates. The long run is at a fourth rate between them, which the
curve has to predict: its median, its p99, and the rate itself if the limit is that p99. One curve
is steep and the other flat. Their two rates also give a ratio, as in an answer line.
"""

import argparse
import time
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from experiments.analysis.curves.curve import Curve
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.estimates.points import summarise
from experiments.analysis.estimates.ratio import times_of
from experiments.schema.measures import MEDIAN, P99, THROUGHPUT
from experiments.schema.rows import Point, as_run, cell
from tests.properties.drawn import row
from tests.support.simulated import point

REQUESTS = 1200
"""About as many as an automatic rate measures."""

HOSTS = {
    "egress_mbit_s": 15, "ingress_mbit_s": 15, "network_delay_ms": 2, "request_bytes": 4000,
    "clients": 160, "window": 8, "dissemination_window": 8,
}  # fmt: skip


class Setting(NamedTuple):
    """A protocol on the `HOSTS`, the rates of its curve, and the rate of its long run."""

    protocol: str
    peak_rps: float
    rates_rps: Sequence[float]
    asked_rps: float

    def measure(self, rate_rps: float, seed: int, requests: int = REQUESTS) -> Point:
        """Simulate an open loop."""
        load = {"arrival_rate_rps": rate_rps, "duration_s": round(requests / rate_rps, 1)}
        config = point(**HOSTS, **load, protocol=self.protocol, warmup_s=0.5, seed=seed)
        return summarise([[as_run(row(config))]])[0]


SETTINGS = Setting("jpaxos", 233, (50, 140, 190), 100), Setting("spaxos", 468, (100, 280, 370), 190)


def main() -> None:
    """Print the coverage and the median width of each kind of interval."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--seeds", type=int, default=20)
    parser.add_argument("--longer", type=int, default=25)
    given = parser.parse_args()
    truths = [each.measure(each.asked_rps, 0, given.longer * REQUESTS) for each in SETTINGS]
    covered: Counter[str] = Counter()
    widths: dict[str, list[float]] = {}

    def check(name: str, estimate: Estimate, truth: float) -> None:
        covered[name] += estimate.low <= truth <= estimate.high
        widths.setdefault(name, []).append(estimate.high / estimate.low)

    for seed in range(1, given.seeds + 1):
        crossings = []
        for setting, truth in zip(SETTINGS, truths, strict=True):
            points = (setting.measure(rate_rps, seed) for rate_rps in setting.rates_rps)
            curve = Curve(points, setting.peak_rps)
            for measure in MEDIAN, P99:
                estimate = Estimate.of(curve.at(setting.asked_rps), measure)
                check(f"{setting.protocol} {measure}", estimate, cell(truth, measure))
            if crossing := curve.within(cell(truth, P99)).crossing:
                estimate = Estimate.of(crossing, THROUGHPUT)
                check(f"{setting.protocol} rate within the limit", estimate, setting.asked_rps)
                crossings.append(crossing)
        if len(crossings) == len(SETTINGS):
            first, second = (each.asked_rps for each in SETTINGS)
            times = times_of(crossings[0], crossings[1], THROUGHPUT)
            check("ratio of the rates", times, first / second)
    for name, each in widths.items():
        width = sorted(each)[len(each) // 2]
        print(f"{name}: {covered[name]} of {len(each)} cover, high / low = {width:.2f}")
    print(f"{time.process_time():.0f} CPU-seconds")


if __name__ == "__main__":
    main()
