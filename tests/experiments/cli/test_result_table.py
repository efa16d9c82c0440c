"""The terminal shows the comparison table, as wide as it can."""

import re

import pandas as pd
import pytest

from experiments.analysis.estimates.ratio import TIE
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.text.headline import headline_of
from tests.support.results.table_texts import printed
from tests.support.sweeps import at_equal_load, speedup_by_hosts, sweep_of, without_noise

WAITS = dict.fromkeys(("unavailability_s", "leaderless_s", "recovery_s", "catch_up_s"), 0.7)


def test_the_table_has_the_numbers_and_the_ratios_and_the_answer_comes_last() -> None:
    runs = sweep_of(speedup_by_hosts, replicas=[3, 5])
    lines = printed(runs, 120).splitlines()
    assert {"150", "0.50\N{MULTIPLICATION SIGN}"} < {*next(x for x in lines if "150" in x).split()}
    sweep = Sweep(without_noise(runs), NO_SUITE)
    assert lines[-1] == headline_of(sweep, sweep.table()).answer


@pytest.mark.system
def test_bottlenecks_are_wrapped_before_they_are_left_out() -> None:
    runs = sweep_of(speedup_by_hosts, replicas=[3, 5])
    texts = [printed(runs, width) for width in range(50, 100)]
    narrowest = next(text for text in texts if "Bottleneck" in text)
    assert "leader's" in narrowest
    assert "leader's CPU" not in narrowest
    assert "leader's CPU" in texts[-1]


@pytest.mark.parametrize("width", range(30, 80, 7))
def test_a_narrow_terminal_shows_a_number_whole_or_not_at_all(width: int) -> None:
    runs = sweep_of(speedup_by_hosts, replicas=[3, 5], request_bytes=[20, 4000])
    runs = runs.assign(latency_ms_p50=123.0, latency_ms_p99=456.0)
    text, _, left_out = printed(runs, width).partition("The report has")
    narrow, wide = ({*re.findall(r"\d[\d,.]*", each)} for each in (text, printed(runs, 200)))
    assert "150" in narrow
    assert narrow <= wide
    assert bool(left_out) == ("456" not in narrow)


@pytest.mark.parametrize(
    "runs",
    [
        sweep_of(replicas=[3, 5], request_bytes=[20, 4000], clients=[10, 100]),
        sweep_of(case=["a case with a rather long name", "東京データセンター三台構成"]),
        sweep_of(faults=["1 kill host leader; 4 kill host follower", ""]).assign(**WAITS),
    ],
)
def test_on_80_columns_nothing_is_cut(runs: pd.DataFrame) -> None:
    text = printed(runs.assign(throughput_rps=1_230_000.0), 80)
    rows = [line for line in text.splitlines() if "1,230,000" in line]
    assert len(rows) >= 4
    assert max(map(len, rows)) <= 80
    assert "\N{HORIZONTAL ELLIPSIS}" not in text


def test_the_name_of_a_case_stays_text() -> None:
    assert "[bold]a" in printed(sweep_of(case=["[bold]a", "b"]), 120)


def test_without_a_valid_run_there_is_no_table() -> None:
    assert len(printed(sweep_of().assign(outcome="timeout"), 80).splitlines()) == 2


def test_a_failover_separates_the_election_from_the_retry_on_80_columns() -> None:
    runs = sweep_of(faults=["1 kill host leader", "1 pause host leader"]).assign(**WAITS)
    text = printed(runs.assign(leaderless_s=0.543, retry_wait_s=0.123), 80)
    assert len(re.findall(r"0\.543 +0\.123", text)) == len(runs)


def test_an_interval_does_not_shift_its_number() -> None:
    runs = sweep_of().assign(
        run_length="until_steady", latency_ms_p99=[77.7, 88.8], p99_interval_share=[0.5, 0.01]
    )
    lines = printed(runs, 140).splitlines()
    assert "77.7 (" in "".join(lines)
    assert len({x.index(p99) for x in lines for p99 in ("77.7", "88.8") if p99 in x}) == 1


def test_a_dropped_column_takes_its_footnote_with_it() -> None:
    """Only the column that compares host counts has a tie."""
    peaks = sweep_of(speedup_by_hosts, replicas=[3, 5])
    runs = at_equal_load(peaks, lambda protocol, **_: {50: 1.0 if protocol == "jpaxos" else 2.0})
    wide, narrow = printed(runs, 120), printed(runs, 70)
    assert any(line.startswith(TIE) for line in wide.splitlines())
    assert TIE not in narrow
