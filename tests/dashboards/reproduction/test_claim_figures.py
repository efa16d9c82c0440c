"""The claims on latency and on network load show what a request costs."""

from pathlib import Path

import pytest

import paxoscope
from dashboards.reproduction.claim_figures import draw_cost
from experiments.reproduction.claims import points_of
from experiments.reproduction.selection import wanted_figures
from experiments.suite.evaluations import DEFAULT, suites_of
from tests.experiments.reproduction.made_up_points import score
from tests.support.results.folders import write_suite
from tests.support.results.result_set import runs_of


@pytest.mark.system
def test_the_latency_claim_shows_the_phase_that_s_paxos_adds(tmp_path: Path) -> None:
    suite = "srds12_unloaded"
    paxoscope.run(suite, out=tmp_path / suite, case="n = 3", accept_to="all", duration_s=0.5)
    figure = draw_cost(tmp_path, "latency")
    (segments,) = (trace for trace in figure.data if trace.name == "Dissemination")
    assert [ms > 0 for ms in segments.x] == ["S-Paxos" in name for name in segments.y]


def test_results_without_a_breakdown_leave_it_out(tmp_path: Path) -> None:
    assert draw_cost(tmp_path, "latency") is None
    runs = runs_of(clients=(3,), repeats=1)
    write_suite(tmp_path, "srds12_unloaded", runs.drop(columns=[*runs.filter(like="phase_ms")]))
    assert draw_cost(tmp_path, "latency") is None


@pytest.mark.system
def test_the_network_claim_quotes_and_draws_the_cost_per_request(tmp_path: Path) -> None:
    (suite,) = suites_of(wanted_figures(DEFAULT, [], ["network-load"], quick=True))
    short = {"clients": 300, "warmup_s": 0.1, "duration_s": 0.1, "cooldown_s": 0}
    runs = paxoscope.run(suite, out=tmp_path / suite, **short).runs
    caveat = score("network-load", {suite: points_of(runs)})["caveat"]
    assert all(f"{cost:.3g}" in caveat for cost in runs["bytes_per_request"])
    assert "bytes" in draw_cost(tmp_path, "network-load").to_json()
