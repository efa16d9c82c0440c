"""The series that a claim's figure is drawn from."""

from experiments.analysis.estimates.estimate import Estimate
from experiments.reproduction.claim import series_of


def test_the_interval_of_a_lower_bound_does_not_stretch_the_figure() -> None:
    speedups = {7: Estimate(4.1, 3.0, 5.6), 11: Estimate(2.6, 0.1, 52.0, "at least")}
    assert series_of("S-Paxos", "spaxos", speedups).intervals == ((3.0, 5.6), (2.6, 2.6))
