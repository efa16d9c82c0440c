"""The explanations' claims about faults and design costs match the results."""

import re
from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from experiments.model.capacity import capacity
from experiments.suite import load_suite
from tests.docs.pages import blocks, read, rows, section, unwrapped

pytestmark = pytest.mark.long

DESIGNS = {
    ("raft", 1, 0): "one leader",
    ("pigraft", 1, 0): "relays",
    ("sraft", 1, 0): "dissemination",
    ("mencius", 1, 0): "turns",
    ("raft", 5, 0): "groups",
    ("raft", 5, 3): "groups of three",
}


def design_of(protocol, groups, group_replicas):
    return DESIGNS[protocol, groups or 5, group_replicas]


@pytest.fixture(scope="module")
def prices(tmp_path_factory):
    """Return the points of `design_prices` that need no search, by condition and design."""
    cases = {each.case for each in load_suite("design_prices").points()}
    chosen = sorted(case for case in cases if not case.startswith("hot key"))
    out = tmp_path_factory.mktemp("prices")
    points = paxoscope.run("design_prices", out=out, parallel=1, repeats=1, case=chosen).points
    points["condition"] = points["case"].str.partition(",")[0]
    points["design"] = [
        *map(design_of, points.protocol, points.groups, points.group_replicas, strict=True)
    ]
    return points.set_index(["condition", "design"])


def test_whom_a_slow_follower_delays(prices):
    delay_ms = 20
    columns = ["latency_ms_p50", "latency_ms_p99"]
    added_ms = prices.loc["slow host", columns] - prices.loc["low load", columns]
    is_delayed = added_ms > delay_ms / 2
    assert [*is_delayed.loc["one leader"]] == [False, False]
    assert [*is_delayed.loc["turns"]] == [True, True]
    for design in ("relays", "dissemination", "groups"):
        assert [*is_delayed.loc[design]] == [False, True], design


def test_a_crashed_follower_costs_raft_nothing_and_host_0_costs_all_the_timeout(prices):
    waits_s = prices["unavailability_s"]
    assert waits_s["crash of host 4", "one leader"] < 0.1
    assert waits_s["crash of host 4", "turns"] > 0.8
    assert waits_s["crash of host 0"].between(0.8, 1.5).all()


def test_between_regions_mencius_and_a_leader_are_within_a_tenth(prices):
    means_ms = prices.loc["regions", "latency_ms_mean"]
    assert means_ms["turns"] == pytest.approx(means_ms["one leader"], rel=0.1)


def test_shared_dissemination_has_the_highest_latency_at_low_load(prices):
    assert prices.loc["low load", "latency_ms_mean"].idxmax() == "dissemination"


def capacities_rps(suite, **settings):
    return {
        design_of(each.protocol, each.groups, each.group_replicas): capacity(each).throughput_rps
        for each in load_suite(suite).points()
        if all(str(getattr(each, key)).startswith(str(value)) for key, value in settings.items())
    }


def test_only_groups_of_three_pass_the_ceiling_of_one_downlink():
    ceiling_rps = 1e9 / 8 / 4000
    found = capacities_rps("designs", replicas=5, request_bytes=4000)
    assert found.pop("groups of three") == pytest.approx(5 / 3 * ceiling_rps, rel=0.05)
    assert found.pop("one leader") == pytest.approx(ceiling_rps / 4, rel=0.05)
    assert [*found.values()] == pytest.approx([ceiling_rps] * 4, rel=0.05)


def test_a_hot_key_costs_only_groups_their_peak():
    usual = capacities_rps("designs", replicas=5, request_bytes=1000)
    hot = capacities_rps("design_prices", case="hot key")
    assert hot.pop("groups") == pytest.approx(usual["one leader"], rel=0.1)
    assert hot.pop("groups of three") == pytest.approx(2 * usual["one leader"], rel=0.1)
    assert hot == pytest.approx({design: usual[design] for design in hot}, rel=0.1)


def test_the_throughput_with_one_broken_link(tmp_path: Path):
    table = rows(section(read("internals/claims.md"), "One broken link"))
    stated = {name: row[1:4] for row in table for name in re.findall(r"`(\w+)`", row[0])}
    faults = ["", "2 cut host 0 from host 2", "2 cut host 1 from host 2"]
    settings = {"replicas": 3, "clients": 6, "window": 8, "network_delay_ms": 10, "duration_s": 30}
    protocols = ["jpaxos", "raft", "pigpaxos", "pigraft", "spaxos"]  # As in the findings.
    results = paxoscope.run(
        "partial_partitions",
        out=tmp_path,
        parallel=1,
        case="broken link",
        protocol=protocols,
        faults=faults,
        **settings,
    )
    for protocol, points in results.points.groupby("protocol"):
        rates_rps = points.set_index("faults").loc[faults, "throughput_rps"]
        assert [*rates_rps] == pytest.approx([*map(float, stated[protocol])], abs=1), protocol
    assert not results.points["leader_changes"].any()


def test_the_throughput_with_one_broken_link_at_saturation(tmp_path: Path):
    findings = unwrapped("explanations/findings.md")
    ((loss, gain),) = re.findall(r"costs S-Paxos (\d+)%. JPaxos gains (\d+)%", findings)
    faults = ["", "2 cut host 0 from host 2"]
    hosts = {"backend": "simulation", "profile": "ethernet-10mbit"}
    load = {"clients": 120, "request_bytes": 1000, "duration_s": 30}
    runs = paxoscope.run(
        out=tmp_path, parallel=1, protocol=["jpaxos", "spaxos"], faults=faults, **hosts, **load
    ).runs
    whole, cut = (runs[runs.faults == each].set_index("protocol") for each in faults)
    percents = 100 * (cut["throughput_rps"] / whole["throughput_rps"] - 1)
    assert percents.to_dict() == pytest.approx({"jpaxos": int(gain), "spaxos": -int(loss)}, abs=1)

    leader_bytes = [each.loc["jpaxos", "bytes_per_request_leader_host"] for each in (whole, cut)]
    assert leader_bytes == pytest.approx([2000, 1000], rel=0.1)
    counters = pd.read_parquet(tmp_path / "counters" / f"{cut.loc['jpaxos', 'run_id']}.parquet")
    totals = counters.groupby("host").sum(numeric_only=True)
    executed = totals["requests_executed"]
    assert executed[2] == pytest.approx(executed[0], rel=0.01)
    assert totals.loc[1, "network_bytes_out.CatchUpResponse"] > 0.9 * 1000 * executed[2]


def test_only_helped_elections_end_a_constrained_election(tmp_path: Path):
    (stated_s,) = re.findall(r"clients wait for ([\d.]+) s", unwrapped("explanations/protocols.md"))
    options = ["", "elections=helped"]
    settings = {"case": "constrained election", "protocol": "raft", "protocol_options": options}
    runs = paxoscope.run("partial_partitions", out=tmp_path, parallel=1, **settings).runs
    waits_s = runs.set_index("protocol_options")["unavailability_s"]
    assert waits_s["elections=helped"] == pytest.approx(float(stated_s), abs=0.1)
    assert not waits_s[""] < 5  # The links are cut for the last 6 s.


def test_the_leaders_of_groups_after_restarts(tmp_path: Path):
    page = section(read("internals/log.md"), "Transfer of leadership")
    (suite := tmp_path / "restarts.toml").write_text(*blocks(page, "toml"))
    runs = paxoscope.run(suite, out=tmp_path / "out", parallel=1).runs.set_index("group_leaders")
    for name, groups, changes in rows(page):
        run = runs.loc[name.strip("`")]
        assert (run["uneven_leaders"] or "2, 2 and 2") == groups
        assert run["leader_changes"] == int(changes)
