"""On real hosts, every figure of a run shows the traffic of the interfaces, and shows it once."""

import pandas as pd
import pytest

from dashboards.figures.host_usage import usage_of_hosts
from experiments.metrics.node_usage import load_by_actor
from experiments.suite.run_config import BIN_S, config_of
from tests.support.conservation import assert_conserved, bars_by_host
from tests.support.node_samples import measured_with, traffic

LINK = {"link_mbit_s": 10.0} | traffic(6.9, 9.5)
FRAMES = {"network_bytes_out": 0.2e6 / 8 * BIN_S, "network_bytes_in": 1e6 / 8 * BIN_S}
BATCHES = {"network_bytes_out": 5.8e6 / 8 * BIN_S, "network_bytes_in": 8e6 / 8 * BIN_S}


def test_the_roles_divide_the_interface_in_proportion_to_their_frames() -> None:
    run, tables = measured_with(LINK | FRAMES, coordinators=BATCHES)
    figure = usage_of_hosts(pd.DataFrame([run]), tables["counters"])
    outbound = bars_by_host(figure, "Outbound")
    assert outbound["replica"].tolist() == pytest.approx([69 * 0.2 / 6] * 3)
    assert outbound["coordinator"].tolist() == pytest.approx([69 * 5.8 / 6] * 3)


@pytest.mark.parametrize("frames", [FRAMES, {}])
def test_all_figures_agree_with_the_interface(frames: dict[str, float]) -> None:
    run, tables = measured_with(LINK | frames, coordinators=BATCHES if frames else {})
    assert_conserved(run, tables)


def test_the_overhead_that_ray_is_assumed_to_have_leaves_no_host_above_its_cores() -> None:
    run, tables = measured_with(LINK | {"host_cores": 1.0}, {"cpu_s": 0.098}, cores_per_host=1)
    figure = usage_of_hosts(pd.DataFrame([run]), tables["counters"])
    assert bars_by_host(figure, "CPU").sum(axis=1).max() == pytest.approx(100)


def test_the_clients_on_a_hosts_node_fill_the_rest_of_its_link() -> None:
    leader = {"has_clients": 1.0} | traffic(10, 4.5)
    run, tables = measured_with(LINK | FRAMES, leader, coordinators=BATCHES)
    figure = usage_of_hosts(pd.DataFrame([run]), tables["counters"])
    outbound, inbound = (bars_by_host(figure, each) for each in ("Outbound", "Inbound"))
    assert outbound["clients"].tolist() == pytest.approx([40, 0, 0])
    assert outbound.sum(axis=1).tolist() == pytest.approx([100, 69, 69])
    assert inbound.sum(axis=1).tolist() == pytest.approx([45, 95, 95])


def test_a_pinned_host_is_placed_with_the_load_of_its_own_core_and_not_of_its_machine() -> None:
    run, tables = measured_with({"host_cores": 1.0}, {"cpu_s": 0.089}, cores_per_host=1)
    loads = load_by_actor(config_of(run), tables["counters"])
    assert loads["replica-0"].cpu_share == pytest.approx(0.9)
