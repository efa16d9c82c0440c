import math
import re

import pandas as pd
import pytest

from dashboards.figures.transport_cost import (
    PANELS,
    cost_per_curve,
    has_both_transports,
    summary_sentences,
    transport_costs,
)
from tests.support.results.result_set import counters_of, runs_of


@pytest.fixture
def runs() -> pd.DataFrame:
    """Return both protocols over sockets, over Ray calls ten times slower, and a null actor."""
    by_socket = runs_of(clients=(1, 100))
    ray = by_socket.assign(
        transport="ray",
        throughput_rps=by_socket["throughput_rps"] / 10,
        latency_ms_p50=by_socket["latency_ms_p50"] * 8,
        run_id=by_socket["run_id"] + "-ray",
    )
    null = ray[ray["protocol"] == "jpaxos"].assign(
        backend="null_actor",
        throughput_rps=2_500.0,
        latency_ms_p50=1.25,
    )
    null["run_id"] += "-null"
    return pd.concat([by_socket, ray, null], ignore_index=True)


@pytest.fixture
def costs(runs: pd.DataFrame) -> pd.DataFrame:
    counters = counters_of(runs)
    by_call = counters["run_id"].str.contains("ray")
    counters["cpu_s"] = 20e-6 * counters["network_messages_in.Accept"].where(~by_call, 0)
    counters.loc[by_call, "cpu_s"] = 300e-6 * counters["network_messages_in.Accept"]
    return cost_per_curve(runs, counters)


@pytest.mark.system
def test_tcp_is_also_compared_with_ray_calls(runs: pd.DataFrame) -> None:
    over_tcp = runs.replace({"transport": {"sockets": "tcp"}})
    table = cost_per_curve(over_tcp, counters_of(over_tcp))
    assert "JPaxos, TCP" in set(table["curve"])
    assert "Ray calls vs. sockets" in next(iter(summary_sentences(table)))


def test_transport_costs_need_runs_that_differ_only_in_transport(runs: pd.DataFrame) -> None:
    assert has_both_transports(runs)
    assert not has_both_transports(runs[runs["transport"] == "sockets"])
    windows = runs["window"].where(runs["clients"] > 1, 4)
    assert not has_both_transports(runs.assign(window=windows))


def test_each_curve_has_the_median_and_interval_of_its_repeats(
    runs: pd.DataFrame, costs: pd.DataFrame
) -> None:
    assert set(costs["curve"]) == {
        *("JPaxos, sockets", "JPaxos, Ray calls", "S-Paxos, sockets", "S-Paxos, Ray calls"),
        "Null actor",
    }
    assert (costs["repeats"] == 3).all()
    row = costs[(costs["curve"] == "S-Paxos, Ray calls") & (costs["clients"] == 100)].iloc[0]
    same = runs[runs["run_id"].str.fullmatch(r"spaxos-3-100-\d-ray")]
    assert row["throughput_rps"] == same["throughput_rps"].median()
    assert row["throughput_rps_low"] < row["throughput_rps"] < row["throughput_rps_high"]
    assert row["host_us_per_message"] == pytest.approx(150)


def test_the_summary_gives_ratios_and_the_cost_of_an_empty_call(costs: pd.DataFrame) -> None:
    jpaxos, spaxos, null = summary_sentences(costs)
    assert [*map(float, re.findall(r"([\d.]+) times", jpaxos))] == [0.1, 8.0, 15.0]
    assert spaxos.startswith("<b>S-Paxos</b>")
    assert re.findall(r"[\d.,]+ (?:ms|calls)", null) == ["1.25 ms", "2,500 calls"]


def test_a_single_transport_has_no_summary(costs: pd.DataFrame) -> None:
    assert list(summary_sentences(costs[costs["transport"] == "sockets"])) == []


@pytest.mark.system
def test_sockets_are_solid_ray_calls_dashed_and_the_null_actor_dotted(
    costs: pd.DataFrame,
) -> None:
    traces = transport_costs(costs).data
    panels = len(PANELS)
    assert len(traces) == panels * costs["curve"].nunique()
    dashes = {trace.name: trace.line.dash for trace in traces}
    assert dashes == {
        "JPaxos, sockets": "solid",
        "JPaxos, Ray calls": "dash",
        "S-Paxos, sockets": "solid",
        "S-Paxos, Ray calls": "dash",
        "Null actor": "dot",
    }
    assert sum(trace.showlegend for trace in traces) == len(dashes)
    for trace in traces:
        assert list(trace.x) == [1, 100]
        assert all(math.isfinite(y) and y > 0 for y in trace.y)


def test_a_hover_label_shows_all_measures(costs: pd.DataFrame) -> None:
    [first, *_] = transport_costs(costs).data
    for title in ("client", "Throughput", "Latency", "µs/message"):
        assert title in first.hovertext[0]
