"""The bottleneck of a run is derived from the usage and limits of its hosts."""

import math
from typing import Any

import pandas as pd
import pytest

from experiments.metrics.bottlenecks.detection import limited_by
from experiments.metrics.bottlenecks.evidence import evidence
from experiments.metrics.bottlenecks.host_resources import own_capacities
from experiments.suite.run_config import config_of
from experiments.text.bottleneck_explanation import BottleneckSummary, explain
from tests.support.facts import numbers
from tests.support.results.result_set import counters_of, runs_of

RUN = runs_of(("jpaxos",), clients=(1_000,), repeats=1).iloc[0].to_dict()
LIMITED = RUN | {
    "egress_mbit_s": 1_000.0,
    "ingress_mbit_s": 1_000.0,
    "cpu_us_per_client_request": 1.0,
    "capacity_rps": RUN["throughput_rps"],
    "bottleneck": "CPU of the leader",
}


def counters(run: dict[str, Any], cores: float = 0.5) -> pd.DataFrame:
    """Return counters in which the leader uses `cores` cores and each other host a tenth."""
    table = counters_of(pd.DataFrame([run]))
    share = (table["host"] == 0).map({True: 1.0, False: 0.1})
    return table.assign(cpu_s=0.1 * cores * share, modelled_cpu_s=0.1 * cores * share)


def explained(run: dict[str, Any], table: pd.DataFrame) -> BottleneckSummary:
    """Explain a run after finding its bottleneck from the counters, as a sweep does."""
    measured = run | evidence(config_of(run), table, run)
    return explain(measured | {"limited_by": limited_by(measured)}, table)


def with_bottleneck(explanation: BottleneckSummary) -> tuple[bool, str]:
    """Return whether the headline reports a peak, and the bottleneck that it names."""
    return "below" not in explanation.headline, explanation.headline.partition(" the ")[2]


def test_without_limits_the_usage_of_the_machine_is_shown() -> None:
    explanation = explained(RUN | {"nodes": 1}, counters(RUN, cores=1.0))
    assert with_bottleneck(explanation) == (True, "CPU of the leader")
    # The leader's host, two others, and the clients.
    assert [*map(numbers, explanation.sentences)] == [["1.30", "2"], ["1.00", "0.100"]]


def test_a_slower_run_keeps_no_more_cores_busy_than_the_machine_has() -> None:
    explanation = explained(RUN | {"nodes": 1, "dilation": 2.0}, counters(RUN, cores=2.0))
    assert [*map(numbers, explanation.sentences)] == [["1.30", "2"], ["1.00", "0.100"]]


def test_without_limits_the_usage_of_several_nodes_is_added() -> None:
    explanation = explained(RUN | {"nodes": 3}, counters(RUN, cores=1.0))
    assert numbers(explanation.sentences[0]) == ["1.30", "3"]
    assert "machine" not in " ".join(explanation.sentences)


def test_a_simulation_without_limits_depends_only_on_the_network() -> None:
    explanation = explained(
        RUN | {"backend": "simulation", "network_delay_ms": 0.1}, counters(RUN, cores=0.0)
    )
    assert with_bottleneck(explanation) == (False, "client count (1,000)")
    (sentence,) = explanation.sentences
    assert "network" in sentence


def test_without_a_cpu_model_the_network_can_be_the_bottleneck() -> None:
    run = RUN | {"egress_mbit_s": 1.0, "bottleneck": "egress of the leader"}
    run["capacity_rps"] = RUN["throughput_rps"]
    explanation = explained(run, counters(run, cores=0.0))
    assert with_bottleneck(explanation) == (True, "uplink of the leader")


def test_cpu_is_limited_only_if_it_is_modelled() -> None:
    assert set(own_capacities(RUN).values()) == {math.inf}
    assert own_capacities(RUN | {"egress_mbit_s": 100.0})["network_mbit_s_out"] == 100.0
    assert math.isinf(own_capacities(RUN | {"egress_mbit_s": 100.0})["cpu_cores"])
    assert own_capacities(LIMITED)["cpu_cores"] == 1.0


def test_a_run_at_its_capacity_names_the_bottleneck() -> None:
    run = LIMITED | {"throughput_rps": 1.01 * LIMITED["capacity_rps"]}
    explanation = explained(run, counters(run, cores=1.02))
    assert with_bottleneck(explanation) == (True, "CPU of the leader")
    assert numbers(explanation.sentences[0])[-1] == "100%"
    assert numbers(explanation.sentences[1])[::3] == ["100%", "10%"], "CPU of leader and others"


def test_a_saturated_host_is_named_even_below_the_capacity() -> None:
    run = LIMITED | {"capacity_rps": 2 * RUN["throughput_rps"]}
    _, limit = with_bottleneck(explained(run, counters(run, cores=0.95)))
    assert limit.startswith("CPU of the leader")


@pytest.mark.parametrize(
    ("rate_rps", "answered_rps", "words"),
    [
        (0.0, 100.0, "client count (1,000)"),
        (100.0, 100.0, "offered rate of 100 requests/s"),
        (9_000.0, 100.0, "client pool (1,000)"),
    ],
)
def test_a_run_below_its_capacity_names_another_reason(
    rate_rps: float, answered_rps: float, words: str
) -> None:
    run = LIMITED | {
        "arrival_rate_rps": rate_rps,
        "throughput_rps": answered_rps,
        "capacity_rps": 100 * answered_rps,
    }
    explanation = explained(run, counters(run))
    assert with_bottleneck(explanation) == (False, words)
    assert numbers(explanation.sentences[0])[-1] == "1%"
    assert "--peak" in explanation.sentences[-1]


def test_a_tiny_share_of_the_capacity_is_not_shown_as_0() -> None:
    run = LIMITED | {"capacity_rps": 1e4 * RUN["throughput_rps"]}
    assert "less than 1%" in explained(run, counters(run)).sentences[0]
