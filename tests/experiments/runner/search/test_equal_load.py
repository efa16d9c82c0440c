"""`load = "auto"` finds each peak, and then offers all protocols the same request rates."""

from pathlib import Path

import pytest
from msgspec.structs import asdict

import paxoscope
from experiments.errors import InputError
from experiments.runner.progress.suite_estimate import forecast_of
from experiments.runner.search.equal_load import EqualLoadPlan
from experiments.storage import has_placement
from experiments.storage.history import History
from experiments.suite import load_suite, parse

SUITE = """
load = "auto"
[base]
backend = "simulation"
profile = "ethernet-10mbit"
network_delay_ms = 5
request_bytes = 4000
[axes]
protocol = ["jpaxos", "spaxos"]
"""

LINK_RPS = 10e6 / 8 / 4008
HOSTS = {"backend": "simulation", "profile": "ethernet-10mbit", "request_bytes": 1000}
BOTH = {"protocol": ["jpaxos", "spaxos"]}


def rates_by_point(peaks_rps, axes=BOTH, **top_level):
    """Return the rates that follow searches whose first trials reach these peaks, or fail."""
    suite = parse({"name": "x", "load": "auto", "base": HOSTS, "axes": axes, **top_level})
    plan = EqualLoadPlan(suite, History())
    for trial, peak_rps in zip(plan.ready(), peaks_rps, strict=True):
        row = asdict(trial.config) | {
            "outcome": "ok" if peak_rps else "failed",
            "safety": "ok" if peak_rps else "",
            "limited_by": "uplink",
            "busiest_resource": "uplink of the leader",
            "throughput_rps": peak_rps,
            "capacity_rps": peak_rps,
        }
        next(search for search in plan.searches if search.next == trial).add(row)
    rates = {}
    for point in plan.suite_at_peaks().points():
        rates.setdefault((point.protocol, point.replicas), []).append(point.arrival_rate_rps)
    return list(rates.values())


def test_protocols_alone_get_whole_curves() -> None:
    shared = [0, 100, 360, 480, 540]
    assert rates_by_point([600, 1200]) == [shared, [*shared, 720, 960, 1080]]


def test_a_sweep_over_another_setting_gets_only_the_light_rate() -> None:
    """Five JPaxos hosts carry 300 unbatched requests/s, a third of which is the light rate."""
    axes = BOTH | {"replicas": [3, 5]}
    assert rates_by_point([600, 300, 1200, 1200], axes) == [[0, 100]] * 4
    assert rates_by_point([600, 450, 1200, 1200], axes) == [[0, 100]] * 4


def test_given_rates_replace_the_automatic_ones() -> None:
    axes = BOTH | {"arrival_rate_rps": [300, 50]}
    assert rates_by_point([600, 1200], axes) == [[0, 300, 50]] * 2


def test_a_failed_search_gets_no_rates_and_does_not_lower_the_others() -> None:
    assert rates_by_point([0, 1200]) == [[0], [0, 200, 720, 960, 1080]]


def test_a_suite_can_keep_an_earlier_reference_rate() -> None:
    assert rates_by_point([600, 1200], reference_rate_rps=50)[0][:2] == [0, 50]


def test_the_forecast_counts_the_open_loops_before_any_peak_is_known() -> None:
    suite = parse({"name": "x", "load": "auto", "repeats": 2, "base": HOSTS, "axes": BOTH})
    assert sum(each.runs for each in forecast_of(suite)) == 2 * (2 + 4 + 7)


def test_an_override_of_the_load_replaces_the_clients_and_the_reverse() -> None:
    cases = {"busy": {"clients": 50, "replicas": 5}}
    auto = parse({"name": "x", "axes": {"clients": [1, 2]}, "cases": cases}, ["load=auto"])
    assert auto.load == "auto"
    assert auto == auto.without("clients")
    fixed = parse({"name": "x", "load": "auto"}, ["clients=5"])
    assert (fixed.load, fixed.base) == ("", {"clients": 5})
    assert not parse({"name": "x", "load": "auto"}, ["peak=true"]).load


@pytest.mark.parametrize(
    ("text", "overrides", "named"),
    [
        (SUITE + "clients = [1, 2]", [], "clients"),
        (SUITE, ["load=auto", "clients=5"], "clients"),
        (SUITE, ["faults=1 kill host leader"], "faults"),
        (SUITE, ["profile=none"], "profile"),
        (SUITE, ["load=500"], "load"),
    ],
)
def test_a_load_without_a_meaning_is_refused_in_one_line(tmp_path, text, overrides, named) -> None:
    (tmp_path / "suite.toml").write_text(text)
    with pytest.raises(InputError, match=named) as refusal:
        load_suite(str(tmp_path / "suite.toml"), overrides)
    assert "\n" not in str(refusal.value)


def run(folder: Path, **chosen):
    (folder / "auto.toml").write_text(SUITE)
    return paxoscope.run(folder / "auto.toml", out=folder / "results", parallel=1, **chosen)


@pytest.mark.system
def test_a_sweep_states_the_gain_and_the_price_and_a_rerun_keeps_its_rate(tmp_path: Path) -> None:
    results = run(tmp_path, replicas=5, arrival_rate_rps=[20, 30])
    table = results.table().set_index("protocol")
    assert list(table["throughput_rps"]) == pytest.approx([LINK_RPS / 4, LINK_RPS], rel=0.05)
    assert list(table["latency_at_arrival_rate_rps"]) == [20, 20]
    assert table["latency_vs_protocol_direction"]["spaxos"] == "worse"
    assert "at 20 requests/s" in results.findings.sentence
    assert set(results.warnings["severity"]) <= {"note"}
    assert not has_placement(results.runs).any(), "a peak has only the tables of its trial"

    stored = str(results.folder / "suite.toml")
    assert not forecast_of(load_suite(stored), results.folder)
    rerun = paxoscope.run(
        stored,
        out=tmp_path / "rerun",
        arrival_rate_rps="auto",
        protocol="jpaxos",
        replicas=[3, 5],
        request_bytes=1000,
    )
    assert set(rerun.table()["latency_at_arrival_rate_rps"]) == {20}


@pytest.mark.long
def test_a_further_repeat_keeps_the_rates(tmp_path: Path) -> None:
    once = run(tmp_path, protocol="jpaxos")
    twice = run(tmp_path, protocol="jpaxos", repeats=2)
    assert len(twice.runs) == 2 * len(once.runs)
    assert set(once.runs["run_id"]) < set(twice.runs["run_id"])


@pytest.mark.long
@pytest.mark.ray
@pytest.mark.alone  # On busy cores, the open loop is repeated with up to 16-fold time dilation.
def test_ray_actors_have_the_median_of_the_simulator(tmp_path: Path) -> None:
    table = run(tmp_path, protocol="jpaxos", backend=["simulation", "ray"]).table()
    assert list(table["latency_at_arrival_rate_rps"]) == [50, 50]
    assert table["latency_vs_first"].iloc[1] == pytest.approx(1, abs=0.2)


@pytest.mark.long
def test_a_link_bound_leader_queues_as_m_d_1(tmp_path: Path) -> None:
    """Without batching, the leader's uplink needs a fixed time for each Poisson arrival."""
    unbatched = {"protocol": "jpaxos", "request_bytes": 8000, "batch_bytes_max": 1, "window": 64}
    unbatched |= {"network_delay_ms": 0.1}
    (tmp_path / "alone").mkdir()
    alone = run(tmp_path / "alone", **unbatched, clients=1, duration_s=1).runs
    at_rates = run(tmp_path, **unbatched).runs.query("peak_role == 'rate'")
    service_ms = 1e3 * 2 * 8020 * 8 / 10e6
    utilization = at_rates["throughput_rps"] * service_ms / 1e3
    expected_ms = utilization * service_ms / (2 * (1 - utilization))
    waits_ms = at_rates["phase_ms_ordering"] - alone["phase_ms_ordering"].item()
    assert len(at_rates) == 4
    assert list(waits_ms) == pytest.approx(list(expected_ms), rel=0.15, abs=service_ms / 10)
