"""A row has its throughput at the peak and its latency at a shared load, under two headings."""

import math

import pandas as pd
import pytest

from dashboards.export.tables import result_table, to_latex, to_markdown
from experiments.analysis import regressions
from experiments.analysis.comparison_table.frame import as_frame
from experiments.analysis.last_suite import LastSuite
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE, SweepContext
from experiments.analysis.sweep_pair import SweepPair
from experiments.text.headline import headline_of
from tests.support.results.table_texts import printed, texts_of
from tests.support.sweeps import (
    at_equal_load,
    context_of,
    speedup_by_hosts,
    sweep_of,
    with_price,
    without_noise,
)


def auto(medians_ms=with_price, **axes) -> pd.DataFrame:
    return at_equal_load(sweep_of(speedup_by_hosts, **axes), medians_ms)


def answer(runs: pd.DataFrame, context: SweepContext = NO_SUITE) -> str:
    sweep = Sweep(runs, context)
    return headline_of(sweep, sweep.table()).answer


def groups(runs: pd.DataFrame, context: SweepContext = NO_SUITE) -> dict[str, list[str]]:
    return {
        name: [column.measure or column.role for column in columns]
        for name, columns in texts_of(runs, context=context).groups
    }


def test_the_gain_is_at_the_peaks_and_the_price_at_the_reference_rate() -> None:
    _, spaxos = as_frame(Sweep(auto(), NO_SUITE).table()).to_dict("records")
    assert (spaxos["throughput_rps"], spaxos["vs_protocol"]) == (600, 2)
    assert (spaxos["latency_at_arrival_rate_rps"], spaxos["latency_vs_protocol"]) == (100, 1.5)


def test_the_first_rate_of_a_suite_is_the_reference() -> None:
    sweep = Sweep(auto(), context_of(axes={"arrival_rate_rps": [250.0, 100.0]}))
    assert as_frame(sweep.table())["latency_vs_protocol"][1] == 0.75


def test_a_stale_rate_that_only_some_protocols_have_is_not_the_reference() -> None:
    runs = auto(lambda protocol, **_: {100: 10.0} | ({20: 9.0} if protocol == "jpaxos" else {}))
    assert list(as_frame(Sweep(runs, NO_SUITE).table())["latency_at_arrival_rate_rps"]) == [
        100,
        100,
    ]


@pytest.mark.parametrize(("recorded_rps", "rate_rps"), [(0, 20), (140, 140), (7, 20)])
def test_the_record_picks_the_reference_in_a_reused_folder(recorded_rps, rate_rps) -> None:
    runs = auto(lambda **_: dict.fromkeys([20, 100, 140, 250], 10.0))
    sweep = Sweep(runs, SweepContext(LastSuite.of({"load": "auto"}), recorded_rps))
    assert set(as_frame(sweep.table())["latency_at_arrival_rate_rps"]) == {rate_rps}


@pytest.mark.parametrize("finished", ["peak_role == 'at'", "peak_role == 'rate'"])
def test_an_unfinished_sweep_gets_no_advice_about_its_load(finished: str) -> None:
    caveats = texts_of(auto().query(finished), context=context_of(load="auto")).caveats
    changes = {key for each in caveats if each.fix for key in each.fix.change}
    assert not changes & {"load", "arrival_rate_rps"}


def test_the_latency_at_a_peak_is_in_no_row() -> None:
    by_load = as_frame(Sweep(auto(), NO_SUITE).table(), by_load=True)
    assert list(by_load["latency_ms_p50"].isna()) == list(by_load["arrival_rate_rps"] == 0)


@pytest.mark.parametrize(
    ("runs", "load"),
    [(auto(), "100 requests/s"), (sweep_of(replicas=[3, 5], clients=[3, 24]), "3 clients")],
)
def test_each_load_heads_its_own_columns(runs: pd.DataFrame, load: str) -> None:
    by_heading = groups(runs)
    assert by_heading[f"At {load}"] == ["latency_ms_p50", "ratio", "latency_ms_p99"]
    assert {"throughput_rps", "load", "limit"} < set(by_heading["At the peak"])


def test_one_load_needs_no_groups() -> None:
    assert list(groups(sweep_of())) == [""]


@pytest.mark.parametrize("width", [72, 80, 120])
def test_a_terminal_has_each_group_above_its_columns(width: int) -> None:
    lines = printed(auto(replicas=[3, 5]), width).splitlines()
    (at,) = (index for index, line in enumerate(lines) if "At the peak" in line)
    start = len(lines[at].partition("At 100")[0].rstrip("\N{BOX DRAWINGS LIGHT HORIZONTAL} "))
    assert lines[at + 1].index("Throughput") < start < lines[at + 1].index("Median")
    assert max(len(line.rstrip()) for line in lines[at : at + 8]) <= width


def test_a_paper_has_the_same_groups() -> None:
    table = result_table(Sweep(auto(), NO_SUITE).table())
    assert list(dict.fromkeys(group for group, _ in table)) == [
        "",
        "At the peak",
        "At 100 requests/s",
    ]
    assert to_latex(table).count(r"\cmidrule") == 2
    assert "At 100 requests/s: " in to_markdown(table)


def test_the_answer_adds_a_conclusive_price() -> None:
    assert "1.5× its median latency at 100 requests/s." in answer(auto())  # noqa: RUF001


@pytest.mark.parametrize(("raft_rps", "is_named"), [(590, True), (400, False)])
def test_the_answer_names_an_alternative_that_ties_with_the_best(raft_rps, is_named) -> None:
    peaks_rps = {"jpaxos": 300.0, "spaxos": 600.0, "raft": raft_rps, "mencius": 310.0}
    peaks = sweep_of(
        lambda protocol, **_: {"throughput_rps": peaks_rps[protocol]}, protocol=[*peaks_rps]
    )
    runs = at_equal_load(peaks, with_price)
    assert ("Raft" in answer(runs)) == is_named


def test_the_answer_keeps_the_price_of_an_inconclusive_end() -> None:
    runs = auto(replicas=[3, 5])
    runs["median_error_share"] = runs["replicas"].map({3: 0.2, 5: 0.0})
    assert answer(runs).count("1.5") == 2
    assert answer(runs).count("inconclusive") == 1


def test_equal_client_counts_are_not_a_price() -> None:
    assert "latency" not in answer(without_noise(sweep_of(speedup_by_hosts, clients=[3, 24])))


@pytest.mark.parametrize(("rate_rps", "ratio"), [(100, 2.0), (50, math.nan)])
def test_a_baseline_has_latency_ratios_only_at_equal_rates(rate_rps: float, ratio: float) -> None:
    before, after = auto(lambda **_: {100: 10.0}), auto(lambda **_: {rate_rps: 20.0})
    table = as_frame(SweepPair.of(Sweep(before, NO_SUITE), Sweep(after, NO_SUITE)).sweep.table())
    current = table[table["folder"] == "B"]
    assert list(current["vs_first"]) == [1, 1]
    assert list(current["latency_vs_first"]) == pytest.approx([ratio] * 2, nan_ok=True)


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(("reference_rps", "shared_rps"), [(100, 100), (50, 250)])
def test_a_regression_is_found_at_a_rate_that_both_sweeps_have(reference_rps, shared_rps) -> None:
    before = auto(lambda **_: {100: 10.0, 250: 10.0}).assign(tuned="clients duration_s")
    after = auto(lambda **_: {reference_rps: 30.0, 250: 30.0}).assign(tuned="clients duration_s")
    points = regressions.compare(Sweep(before, NO_SUITE), Sweep(after, NO_SUITE))
    assert set(points.loc[points["verdict"] == "worse", "arrival_rate_rps"]) == {shared_rps}


def test_a_lower_load_that_beats_the_search_is_the_peak() -> None:
    def searched(clients: int, **_):
        rate_rps, role = {200: (1181.0, "below"), 720: (1140.0, "at")}[clients]
        return {"throughput_rps": rate_rps, "peak_role": role, "tuned": "clients"}

    runs = without_noise(sweep_of(searched, protocol=["spaxos"], clients=[200, 720]))
    assert list(as_frame(Sweep(runs, NO_SUITE).table())["throughput_rps"]) == [1181]


@pytest.mark.parametrize(("throughput_rps", "marks"), [(1070.0, "≥"), (1200.0, "")])
def test_a_search_that_given_clients_cap_is_a_lower_bound(throughput_rps, marks) -> None:
    found = {"tuned": "window", "peak_role": "at", "capacity_rps": 1230.0}
    runs = without_noise(sweep_of(lambda **_: found | {"throughput_rps": throughput_rps}))
    assert set(as_frame(Sweep(runs, NO_SUITE).table())["throughput_rps_marks"]) == {marks}


def test_one_saturating_client_count_offers_an_equal_load() -> None:
    def fixes(runs: pd.DataFrame) -> list[str]:
        return [each.fix.options for each in texts_of(runs).footnotes if not each.mark]

    assert fixes(sweep_of()) == ["--set load=auto"]
    assert not fixes(sweep_of(clients=[3, 100]))
    assert not fixes(sweep_of().assign(limited_by="clients", busiest_share=0.2))
    assert not fixes(auto())


MESSAGES = "messages_per_request"


def with_messages(runs: pd.DataFrame) -> pd.DataFrame:
    """Give S-Paxos half the messages of JPaxos at the peaks, and twice as many below them."""
    of_spaxos = runs["peak_role"].map({"at": 5.0, "rate": 20.0})
    return runs.assign(**{MESSAGES: of_spaxos.where(runs["protocol"] == "spaxos", 10.0)})


def test_a_cost_is_compared_at_the_reference_rate_and_every_table_names_it() -> None:
    runs, context = with_messages(auto()), context_of(measure=MESSAGES)
    table = Sweep(runs, context).table()
    assert as_frame(table)["vs_protocol"][1] == 2
    assert groups(runs, context)["At 100 requests/s"][:2] == [MESSAGES, "ratio"]
    assert {group for group, title in result_table(table) if "Message" in title} == {
        "At 100 requests/s"
    }
    assert "100 requests/s" in answer(runs, context)


def test_a_cost_without_a_reference_rate_is_said_to_be_at_the_peaks() -> None:
    runs, context = with_messages(auto().query("peak_role == 'at'")), context_of(measure=MESSAGES)
    assert as_frame(Sweep(runs, context).table())["vs_protocol"][1] == 0.5
    assert "highest throughput" in answer(runs, context)


def test_the_latencies_at_two_searched_peaks_have_no_ratio() -> None:
    peaks = auto().query("peak_role == 'at'").assign(clients=[27, 52])
    assert as_frame(Sweep(peaks, NO_SUITE).table())["latency_vs_protocol"].isna().all()


@pytest.mark.parametrize("rates", [{100: 10.0}, {}])
def test_a_searched_peak_is_judged_by_its_throughput_alone(rates: dict[float, float]) -> None:
    before = auto(lambda **_: rates, protocol=["jpaxos"])
    after = before.copy()
    after.loc[after["peak_role"] == "at", ["throughput_rps", "latency_ms_p99"]] *= 2
    after.loc[after["peak_role"] == "rate", "latency_ms_p99"] /= 2
    points = regressions.compare(Sweep(before, NO_SUITE), Sweep(after, NO_SUITE))
    assert list(points["verdict"]) == ["better"] * (1 + len(rates))
    assert points["latency_ms_p99_change"].dropna().tolist() == [-0.5] * len(rates)
    assert points["throughput_rps_change"].dropna().tolist() == [1]


@pytest.mark.parametrize(("rate_rps", "unshared_rps"), [(100, None), (50, 100)])
def test_a_comparison_knows_the_rate_that_b_lacks(rate_rps, unshared_rps) -> None:
    before, after = auto(lambda **_: {100: 10.0}), auto(lambda **_: {rate_rps: 10.0})
    sides = Sweep(before, NO_SUITE), Sweep(after, NO_SUITE)
    assert regressions.unshared_reference_rate_rps(*sides) == unshared_rps
