"""The answer line claims a lower median only at rates that were measured."""

import re

from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.text.curve_sentences import curve_sentences
from tests.support.sweeps import at_equal_load, context_of, speedup_by_hosts, sweep_of

RATES_RPS = 100, 180, 240, 270
"""JPaxos peaks at 300 requests/s, and S-Paxos at 600."""


def curves(*jpaxos_ms: float, **axes) -> Sweep:
    """Return curves on which S-Paxos always takes 20 ms, also at 500 requests/s."""

    def medians_ms(protocol, **_):
        if protocol == "jpaxos":
            return dict(zip(RATES_RPS, jpaxos_ms, strict=False))
        return dict.fromkeys([*RATES_RPS, 500], 20.0)

    return Sweep(at_equal_load(sweep_of(speedup_by_hosts, **axes), medians_ms), NO_SUITE)


def said(sweep: Sweep) -> str:
    return " ".join(curve_sentences(sweep.table(), None))


def facts(sweep: Sweep) -> list[str]:
    return re.findall(r"JPaxos|S-Paxos|crossover|\d+", said(sweep))


def test_curves_that_cross_name_the_rates_around_their_crossover() -> None:
    assert facts(curves(10, 12, 40, 60)) == ["S-Paxos", "crossover", "180", "240"]


def test_an_inconclusive_crossing_names_the_rate_at_which_the_other_may_lead() -> None:
    assert facts(curves(10, 12, 14, 21)) == ["JPaxos", "100", "240", "S-Paxos", "270"]


def test_curves_that_never_cross_have_no_crossover() -> None:
    assert facts(curves(10, 10, 11, 12)) == ["JPaxos"]


def test_a_range_ends_at_the_last_shared_rate_and_not_at_a_peak() -> None:
    assert facts(curves(40, 40)) == ["S-Paxos", "100", "180"]
    assert facts(curves(40, 40, 50, 60)) == ["S-Paxos", "100", "270"]


def test_the_rates_that_a_user_gives_do_not_stand_for_the_whole_curve() -> None:
    context = context_of(load="auto", axes={"arrival_rate_rps": [100, 180, 240]})
    assert facts(Sweep(curves(10, 10, 11).runs, context)) == ["JPaxos", "100", "240"]


def test_a_range_keeps_the_rates_without_a_clear_difference() -> None:
    assert facts(curves(21, 21.5, 30, 40)) == ["S-Paxos", "240"]
    assert facts(curves(19.5, 21.5, 30, 40)) == ["S-Paxos", "180", "270", "240"]


def test_one_rate_or_another_setting_is_no_curve() -> None:
    assert said(curves(10)) == said(curves(10, 12, 40, 60, replicas=[3, 5])) == ""
