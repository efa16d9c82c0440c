"""The numbers in docs/internals match the suites and formulas beside them."""

import re
from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from actors.protocols.config import WorkloadConfig
from actors.services.kv_filling import filling_requests
from tests.docs.pages import blocks, read, rows, section, unwrapped


def runs_of(suite_text: str, folder: Path) -> pd.DataFrame:
    (suite := folder / "stated.toml").write_text(suite_text)
    return paxoscope.run(suite, out=folder / "out", parallel=1).runs


@pytest.mark.long
def test_the_latencies_of_mencius_under_faults(tmp_path: Path) -> None:
    page = section(read("internals/protocols.md"), "What it gains and costs")
    runs = runs_of(*blocks(page, "toml"), tmp_path).set_index(["case", "protocol"])
    for case, (_, *cells) in zip(("healthy", "slow", "cut", "crash"), rows(page), strict=True):
        for protocol, cell in zip(("jpaxos", "spaxos", "mencius"), cells, strict=True):
            found_ms = runs.loc[(case, protocol), ["latency_ms_p50", "latency_ms_p99"]]
            stated_ms = [*map(float, cell.split(","))]
            assert [*found_ms] == pytest.approx(stated_ms, abs=1), (case, protocol)


@pytest.mark.long
@pytest.mark.parametrize("number", [0, 1], ids=["regions", "slow relay"])
def test_the_settings_that_change_the_costs_of_designs(number: int, tmp_path: Path) -> None:
    page = section(read("internals/claims.md"), "The configuration of the four designs")
    stated_ms = {case: float(mean_ms) for case, mean_ms in rows(page)}
    runs = runs_of(blocks(page, "toml")[number], tmp_path)
    for case, mean_ms in zip(runs["case"], runs["latency_ms_mean"], strict=True):
        assert mean_ms == pytest.approx(stated_ms[case], rel=0.03), case


@pytest.mark.long
@pytest.mark.parametrize(
    ("settings", "quicker"),
    [
        ({"clients": 8}, "spaxos"),
        ({"clients": 1}, "jpaxos"),
        ({"clients": 8, "egress_mbit_s": 1000, "ingress_mbit_s": 1000}, "jpaxos"),
    ],
    ids=["lightest load", "fewer clients", "faster links"],
)
def test_only_queues_at_slow_links_hide_the_price_of_spaxos_in_intro(
    settings: dict[str, int], quicker: str, tmp_path: Path
) -> None:
    runs = paxoscope.run("intro", out=tmp_path, parallel=1, backend="simulation", **settings).runs
    assert runs.set_index("protocol")["latency_ms_mean"].idxmin() == quicker


def test_the_requests_that_fill_a_store() -> None:
    page = unwrapped("internals/statistics.md")
    stated = re.findall(r"(\d+),000 (?:requests )?at (\d+)%", page)
    assert len(stated) == 2
    for thousands, percent in stated:
        config = WorkloadConfig(
            service="kv", kv_writes="mixed", kv_keys=10_000, kv_get_fraction=int(percent) / 100
        )
        assert filling_requests(config) == pytest.approx(1000 * int(thousands), rel=0.01)
