"""A leader change does not make a saturated leader look half idle."""

import re

import pandas as pd
import pytest

from dashboards.figures.host_load import host_load
from dashboards.figures.host_usage import usage_of_hosts
from experiments.metrics.bottlenecks.evidence import evidence
from experiments.schema.rows import as_run
from experiments.suite.run_config import config_of
from experiments.text.bottleneck_explanation import explain
from tests.support.results.result_set import runs_of

LINKS_MBIT_S = (5.0, 10.0, 10.0)
MODELLED = {"egress_mbit_s": 10.0, "slow_hosts": "0 link 50%"}
REAL = {"link_mbit_s": 5.0, "host_cores": 1.0, "own_node": 1.0}


def handover(
    settings: dict[str, object], follower_shares: tuple[float, ...] = (0.1, 0.1, 0.1)
) -> tuple[pd.DataFrame, pd.DataFrame]:
    """Slow host 0 leads for 60% of a run, and then host 1. A leader uses 90% of its uplink."""
    runs = runs_of(("jpaxos",), clients=(1_000,), repeats=1)
    runs = runs.assign(warmup_s=0.0, duration_s=10.0, **settings)
    rows = []
    for number in range(100):
        for host, mbit_s in enumerate(LINKS_MBIT_S):
            leads = host == (number >= 60)
            sent_bytes = (0.9 if leads else follower_shares[host]) * mbit_s * 1e5 / 8
            rows.append((number, (number + 1) / 10, host, host, float(leads), sent_bytes, mbit_s))
    columns = ["bin", "time_s", "actor", "host", "leads", "network_bytes_out", "link_mbit_s"]
    counters = pd.DataFrame(rows, columns=columns)
    counters = counters.assign(run_id=runs["run_id"].item(), role="replica", cpu_s=0.001)
    return runs, counters.assign(host_cores=settings.get("host_cores", float("nan")))


@pytest.mark.parametrize("settings", [MODELLED, REAL])
def test_each_leader_counts_relative_to_its_own_link(settings: dict[str, object]) -> None:
    runs, counters = handover(settings)
    run = as_run(runs.iloc[0])
    assert evidence(config_of(run), counters, run)["busiest_share"] == pytest.approx(0.9)
    assert "90%" in " ".join(explain(run, counters).sentences)
    bars = host_load(runs, counters).hosts.set_index(["leads", "slow_host"])["used"]
    assert bars.to_dict() == pytest.approx({(True, -1): 90, (False, -1): 10, (False, 0): 58})


def test_a_host_that_is_saturated_in_both_roles_is_the_busiest() -> None:
    runs, counters = handover(MODELLED, follower_shares=(1.0, 0.1, 0.1))
    run = as_run(runs.iloc[0])
    assert evidence(config_of(run), counters, run)["busiest_share"] == pytest.approx(0.94)


def test_the_bar_of_a_host_says_how_long_it_led() -> None:
    bars = usage_of_hosts(*handover(MODELLED)).data[0]
    assert [re.findall(r"\d+%", name) for name in bars.y] == [["60%"], ["40%"], []]
