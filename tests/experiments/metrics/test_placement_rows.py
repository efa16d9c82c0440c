"""A run's placement shows the same nodes, load and leader while it is live and afterwards."""

import math

import numpy as np
import pandas as pd
import pytest

from actors.cluster.demand import Place
from actors.cluster.telemetry import NODE_COUNTERS, LiveMetrics, TelemetryUpdate
from actors.protocols.types import NodeId
from experiments.metrics.placement_rows import live_rows, measured_rows
from experiments.schema.tables import PLACEMENT_COLUMNS
from experiments.storage.run_placement import to_placement
from experiments.suite.run_config import BIN_S, RunConfig

CLIENT = NodeId("client_actor", 0)
REPLICAS = [NodeId("replica", host) for host in range(2)]
PLACES = {
    REPLICAS[0]: Place("a", "192.0.2.1", 1),
    REPLICAS[1]: Place("b", "192.0.2.2", 1),
    NodeId("coordinator", 0): Place("a", "192.0.2.1", 1),
    CLIENT: Place("c", "192.0.2.3", 8),
}
MACHINE = {"host_cores": 8.0, "machine_busy_s": 2.0, "machine_idle_s": 6.0}
QUOTA = {"host_cores": 0.5, "quota_cores": 0.5, "quota_cpu_s": 0.4, "quota_exhausted_s": 0.1}
LINK = {"link_mbit_s": 10.0, "interface_bytes_out": 250_000.0, "interface_bytes_in": 500_000.0}
SAMPLES = {
    REPLICAS[0]: MACHINE | QUOTA | LINK | {"leads": 0.0, "view": 1.0},
    REPLICAS[1]: MACHINE | LINK | {"leads": 1.0, "view": 1.0, "link_mbit_s": math.nan},
    CLIENT: MACHINE | {"completed": 0.0},
}
"""Gauges, and counts per real second."""

Samples = dict[NodeId, dict[str, float]]


def after(real_s: float, sample: dict[str, float]) -> dict[str, float]:
    return sample | {name: real_s * sample[name] for name in NODE_COUNTERS if name in sample}


def stored(config: RunConfig, samples: Samples) -> pd.DataFrame:
    bins = np.arange(1, 11)
    counters = pd.concat(
        pd.DataFrame(
            {"actor": str(actor), "host": -1 if actor == CLIENT else actor.number}
            | {"bin": bins, "time_s": bins * BIN_S, **after(BIN_S * config.dilation, sample)}
        )
        for actor, sample in samples.items()
    ).reset_index(drop=True)
    return pd.DataFrame(measured_rows(config, PLACES, counters))


def live(config: RunConfig, samples: Samples) -> pd.DataFrame:
    metrics = LiveMetrics()
    for time_s in (1.0, 1.5):
        for actor, sample in samples.items():
            metrics.record(
                actor, after(time_s * config.dilation, sample) | {"time_s": time_s}, None
            )
    return pd.DataFrame(live_rows(config, PLACES, metrics.latest(models_cpu=False)))


def test_a_node_shows_the_soft_quota_of_its_busiest_host() -> None:
    places = dict.fromkeys(REPLICAS, PLACES[REPLICAS[0]])
    soft = QUOTA | {"soft_quota": 1.0}
    nodes = {REPLICAS[0]: soft, REPLICAS[1]: soft | {"quota_cpu_s": 0.1}}
    update = TelemetryUpdate(1.0, 0.0, np.zeros(1), {}, nodes)
    (node,) = to_placement(live_rows(RunConfig(), places, update)).nodes
    assert (node.host_cores, node.cpu_share, node.has_soft_quota) == (0.5, 0.8, True)


@pytest.mark.parametrize("rows_of", [stored, live])
@pytest.mark.parametrize("dilation", [1.0, 2.0])
def test_each_actor_has_the_load_of_its_node(rows_of, dilation: float) -> None:
    config = RunConfig(warmup_s=0, duration_s=1, network_delay_ms=1.0, dilation=dilation)
    rows = rows_of(config, SAMPLES)
    assert list(rows.columns) == list(PLACEMENT_COLUMNS)
    assert rows["node_id"].to_list() == ["a", "b", "a", "c"]
    assert rows["leads"].to_list() == [False, True, False, False]
    expected = {
        "host_cores": [0.5, 8, 0.5, 8],
        "cpu_share": [0.8, 0.25, 0.8, 0.25],
        "link_share": [0.4, math.nan, 0.4, math.nan],
        "network_mbit_s_out": [2, 2, 2, math.nan],
        "network_mbit_s_in": [4, 4, 4, math.nan],
    }
    for column, values in expected.items():
        assert rows[column].to_list() == pytest.approx(values, nan_ok=True), column


@pytest.mark.parametrize(
    ("groups", "view", "leaders"), [(1, 0.0, ["replica-1"]), (1, 1.0, []), (2, 0.0, [])]
)
def test_only_a_single_current_leader_is_marked(groups: int, view: float, leaders: list) -> None:
    samples = SAMPLES | {REPLICAS[0]: SAMPLES[REPLICAS[0]] | {"leads": 1.0, "view": view}}
    rows = live(RunConfig(groups=groups), samples)
    assert rows.loc[rows["leads"], "actor"].to_list() == leaders
