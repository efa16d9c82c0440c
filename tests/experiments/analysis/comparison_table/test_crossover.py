"""Whole curves say from which request rate a protocol has the lower median."""

import pytest

from experiments.analysis.comparison_table.crossover import Onset, crossover
from experiments.analysis.sweep import Sweep
from experiments.text.headline import headline_of
from tests.support.sweeps import at_equal_load, speedup_by_hosts, sweep_of

RATES_RPS = 100, 180, 240, 270
"""JPaxos peaks at 300 requests/s, and S-Paxos at 600."""


def curves(*jpaxos_ms: float, **axes) -> Sweep:
    """Return curves on which S-Paxos always takes 20 ms."""

    def medians_ms(protocol, **_):
        medians = jpaxos_ms if protocol == "jpaxos" else [20.0] * len(jpaxos_ms)
        return dict(zip(RATES_RPS, medians, strict=False))

    return Sweep(at_equal_load(sweep_of(speedup_by_hosts, **axes), medians_ms))


@pytest.mark.parametrize("order", [["jpaxos", "spaxos"], ["spaxos", "jpaxos"]])
@pytest.mark.parametrize(
    ("jpaxos_ms", "onset", "rates_rps"),
    [
        ((10, 12, 20, 40), Onset.NEAR, [240]),
        ((10, 20, 20.2, 40), Onset.NEAR, [180]),
        ((20, 20, 19.8, 40), Onset.NEAR, [240]),
        ((10, 12, 40, 60), Onset.BETWEEN, [180, 240]),
        ((10, 10, 11, 12), Onset.BETWEEN, [270, 300]),
        ((40, 10, 40, 60), Onset.BETWEEN, [180, 240]),
        ((40, 40, 50, 60), Onset.UNKNOWN, [100, 300]),
    ],
)
def test_the_crossover_is_as_exact_as_the_rates_allow(jpaxos_ms, onset, rates_rps, order) -> None:
    table = curves(*jpaxos_ms).table()
    base, row = sorted(table.rows, key=lambda row: order.index(row.protocol))
    row.baseline = base
    found = crossover(table, row)
    assert (found.winner.protocol, found.onset, found.rates_rps) == ("spaxos", onset, rates_rps)


@pytest.mark.parametrize(("jpaxos_ms", "rates_rps"), [(30, [100, 240]), (21, [180])])
def test_a_noisy_rate_widens_the_bracket_unless_its_medians_meet(jpaxos_ms, rates_rps) -> None:
    runs = curves(10, jpaxos_ms, 40, 60).runs
    runs["median_error_share"] = 0.5 * (runs["arrival_rate_rps"] == 180)
    table = Sweep(runs).table()
    assert crossover(table, table.rows[-1]).rates_rps == rates_rps


def test_the_answer_states_it() -> None:
    sweep = curves(10, 12, 40, 60)
    assert "180 and 240" in headline_of(sweep, sweep.table()).answer


def test_one_rate_or_another_setting_is_no_curve() -> None:
    for sweep in curves(10), curves(10, 12, 40, 60, replicas=[3, 5]):
        assert crossover(sweep.table(), sweep.table().rows[-1]) is None
