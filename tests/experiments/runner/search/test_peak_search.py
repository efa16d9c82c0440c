"""`--peak` finds settings that saturate a resource, and its ratios belong to the protocols."""

import math
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import paxoscope
from experiments.analysis.estimates.estimate import AT_LEAST
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.analysis.warnings.result_checks import group_by_rule
from experiments.runner.search.peak_search import PeakPlan
from experiments.runner.search.trials import best_trial
from experiments.schema.bottleneck import RESOURCES
from experiments.storage import store
from experiments.storage.history import History
from experiments.suite import parse
from experiments.suite.run_config import UNPLANNED_WINDOWS, RunConfig
from tests.benchmarks import peaks as benchmark
from tests.support.command import Command

ZONES = """
loads_below_peak = 0
[base]
backend = "simulation"
profile = "ethernet-10mbit"
network_delay_ms = 50
request_bytes = 1000
[axes]
protocol = ["jpaxos", "spaxos"]
"""
"""The leader of JPaxos sends each request twice. Each host of S-Paxos receives it once."""

LINK_RPS = 10e6 / 8 / 1008


def run(folder: Path, **chosen: object):
    (folder / "zones.toml").write_text(ZONES)
    return paxoscope.run(folder / "zones.toml", out=folder / "results", parallel=1, **chosen)


def advised(results) -> list[str]:
    """Return the options that the first warning about a peak advises."""
    sweep = Sweep(results.runs, SweepContext.read(results.folder), results.folder)
    summaries = group_by_rule(sweep.warnings)
    return next(each.fix for each in summaries if each.rule.is_about_peak).options.split()


def rates(results) -> dict[str, float]:
    return results.points.groupby("protocol")["throughput_rps"].max().to_dict()


@pytest.fixture(scope="module")
def found(tmp_path_factory: pytest.TempPathFactory):
    return run(tmp_path_factory.mktemp("peaks"), peak=True, loads_below_peak=3)


@pytest.mark.system
def test_the_peaks_are_what_the_links_can_carry(found) -> None:
    assert rates(found) == pytest.approx({"jpaxos": LINK_RPS / 2, "spaxos": LINK_RPS}, rel=0.05)
    peaks = found.points[found.points["peak_role"] == "at"]
    assert peaks["limited_by"].isin(RESOURCES).all()
    assert found.findings.comparison.ratio == pytest.approx(2, rel=0.05)
    assert "--peak" not in repr(found)


@pytest.mark.long
def test_smaller_loads_have_the_batch_size_of_their_peak_and_their_own_windows(found) -> None:
    for _, curve in found.points.groupby("protocol"):
        assert list(curve["peak_role"]) == ["below"] * 3 + ["at"]
        assert curve["throughput_rps"].is_monotonic_increasing
        assert curve["batch_bytes_max"].nunique() == 1 < curve["window"].nunique()
    assert len(found.figure("latency_by_throughput").data) >= 4


@pytest.mark.long
def test_the_report_shows_the_chosen_settings_and_the_bottlenecks(found) -> None:
    page = found.report().read_text()
    section = page[page.index("Settings at the peaks") :].partition("</section>")[0]
    peak = found.points.query("peak_role == 'at' and protocol == 'jpaxos'").iloc[0]
    assert f">{peak['window']}<" in section
    assert "s uplink<" in section
    assert page.rindex('class="figure"') < page.index(section)  # A long table would hide them.


@pytest.mark.long
def test_trials_are_stored_but_do_not_count(found) -> None:
    assert "trial" in set(store.all_runs(found.folder)["peak_role"])
    assert "trial" not in set(paxoscope.runs(found.folder)["peak_role"])


@pytest.mark.long
def test_a_finished_search_runs_nothing_again(found) -> None:
    before = store.all_runs(found.folder)[["run_id", "wall_s"]]
    run(found.folder.parent, peak=True, loads_below_peak=3)
    assert store.all_runs(found.folder)[["run_id", "wall_s"]].equals(before)


@pytest.mark.long
def test_an_interrupted_search_goes_on_with_its_next_trial() -> None:
    """With a window of 1, the first trial stays far below the capacity."""
    base = {"backend": "simulation", "profile": "ethernet-10mbit", "network_delay_ms": 20}
    base |= {"window": 1, "request_bytes": 1000}
    suite = parse({"name": "narrow", "peak": True, "base": base})
    plan, rows = PeakPlan(suite, History()), {}
    for _ in range(2):
        (trial,) = plan.ready()
        rows[trial.run_id] = benchmark.measure(suite, trial)
        plan.searches[0].add(rows[trial.run_id])
        assert PeakPlan(suite, History(rows.values())).ready() == plan.ready()
    assert len(rows) == 2


def test_an_unsafe_trial_becomes_the_result_of_its_search() -> None:
    base = {"backend": "simulation", "profile": "ethernet-10mbit", "network_delay_ms": 50}
    suite = parse({"name": "unsafe", "peak": True, "loads_below_peak": 0, "base": base})
    (search,) = PeakPlan(suite, History()).searches
    row = {"outcome": "ok", "safety": "ok", "throughput_rps": 8500.0, "capacity_rps": 17e3}
    row |= {"limited_by": "clients", "busiest_share": 0.5, "dilation": 1.0}
    search.add(row)
    unsafe = search.next.config
    search.add(row | {"safety": "replicas disagree"})
    assert search.next is None
    assert [each.clients for each in search.points()] == [unsafe.clients]


@pytest.mark.long
def test_a_user_setting_stays_and_is_named_if_it_is_the_bottleneck(tmp_path: Path) -> None:
    results = run(tmp_path, peak=True, window=2, batch_bytes_max=4096)
    jpaxos = results.points.query("protocol == 'jpaxos'").iloc[0]
    assert (jpaxos["window"], jpaxos["batch_bytes_max"], jpaxos["limited_by"]) == (
        2,
        4096,
        "window",
    )
    assert "window = 2" in results.findings.reason
    assert results.table()["vs_protocol_direction"][1] == "open"


@pytest.mark.long
def test_the_printed_command_leads_from_a_full_window_to_the_peaks(tmp_path: Path) -> None:
    small = {"batch_bytes_max": 8192, "dissemination_batch_bytes_max": 8192}
    results = run(tmp_path, clients=[100, 200], duration_s=8, **small, **UNPLANNED_WINDOWS)
    busiest = results.points.query("clients == 200")
    assert set(busiest["limited_by"]) == {"window", "dissemination_window"}
    arguments = ["run", str(tmp_path / "zones.toml"), "--set", "duration_s=8", *advised(results)]
    arguments += [f"--set={key}={value}" for key, value in small.items()]
    assert Command(*arguments, "--out", str(results.folder), "--no-report").ended().code == 0
    assert paxoscope.load(results.folder).findings.comparison.ratio == pytest.approx(2, rel=0.05)


@pytest.mark.long
def test_only_a_lower_bound_is_stated_if_the_faster_protocol_has_no_peak(tmp_path: Path) -> None:
    results = run(tmp_path, peak=True, clients=300, dissemination_window=40)
    assert list(results.points["limited_by"]) == ["uplink", "clients"]
    assert results.table()["vs_protocol_marks"][1].startswith(AT_LEAST)
    assert advised(results) == ["--set", "clients=auto"]


@pytest.mark.long
def test_a_precision_applies_to_the_peaks(tmp_path: Path) -> None:
    for precision in (0, 10):  # The longer runs replace the first one.
        results = run(tmp_path, peak=True, precision=precision, jitter_ms=1, protocol="jpaxos")
    (peak,) = paxoscope.load(results.folder).points.to_dict("records")
    assert peak["repeats"] >= 3
    assert peak["throughput_rps_high"] <= 1.1 * peak["throughput_rps"]


@pytest.mark.long
def test_the_search_chooses_the_option_with_the_highest_capacity(tmp_path: Path) -> None:
    """With one relay group, the leader sends each request once."""
    (peak,) = run(tmp_path, peak=True, protocol="pigraft", replicas=5).points.to_dict("records")
    assert peak["protocol_options"] == "relay_groups=1"
    assert peak["throughput_rps"] == pytest.approx(LINK_RPS, rel=0.1)


@pytest.mark.long
def test_runs_with_faults_have_no_peak_and_run_as_they_are(tmp_path: Path) -> None:
    results = run(tmp_path, peak=True, clients=5, faults="1 kill host follower")
    assert list(results.runs["tuned"]) == ["", ""]


@pytest.mark.system
def test_hosts_without_limits_keep_their_clients_and_lose_their_other_limits(
    tmp_path: Path,
) -> None:
    far = {"profile": "none", "network_delay_ms": 0.1, "regions": "a b 70, a c 65, b c 125"}
    far |= {"client_actors": 3, "clients": 30, "request_bytes": 20, "warmup_s": 1, "duration_s": 2}
    narrow = {"window": 32, "dissemination_window": 2}
    (fixed,) = run(tmp_path, protocol="spaxos", **narrow, **far).points.to_dict("records")
    assert fixed["limited_by"] == "dissemination_window"
    results = run(tmp_path, protocol="spaxos", peak=True, **far)
    (tuned,) = results.points.query("tuned != ''").to_dict("records")
    assert (tuned["clients"], tuned["limited_by"]) == (30, "clients")
    assert tuned["throughput_rps"] > 1.5 * fixed["throughput_rps"]


def _trials_on_real_hosts(
    limit: str, half_speed_clients: int, client_cores: float = 0.5, **top_level: object
) -> tuple[list[RunConfig], RunConfig]:
    """Return the trials and the peak, on hosts that gain from larger batches."""
    base = {"protocol": "jpaxos", "request_bytes": 20}
    suite = parse({"name": "real", "peak": True, "loads_below_peak": 0, "base": base, **top_level})
    (search,) = PeakPlan(suite, History()).searches
    while search.next:
        clients = search.next.config.clients
        row = {"outcome": "ok", "safety": "ok", "capacity_rps": math.nan, "dilation": 1.0}
        row |= {"throughput_rps": 200_000 * clients / (clients + half_speed_clients)}
        row |= {"limited_by": limit, "busiest_share": 1.0, "batch_loss_share": math.nan}
        row["busiest_resource"] = f"{limit} of the leader"
        row["cpu_cores_busiest_client_actor"] = client_cores
        search.add(row | {"batch_bytes_mean": 3.5 * clients})
    (peak,) = search.points()
    return [config for config, _ in search.trials], peak


@pytest.mark.parametrize(("limit", "steps"), [("uplink", 1), ("CPU", 2), ("machine", 2)])
def test_a_search_on_real_hosts_ends_soon_after_they_are_saturated(limit: str, steps: int) -> None:
    (first, *later), peak = _trials_on_real_hosts(limit, half_speed_clients=10)
    assert [each.clients > first.clients for each in later] == [True] * steps
    assert peak.clients == first.clients
    assert first.load_s < peak.load_s


def test_a_busy_cpu_gets_more_clients_and_larger_batches_until_that_gains_nothing() -> None:
    trials, peak = _trials_on_real_hosts("CPU", half_speed_clients=4000)
    assert [each.clients for each in trials] == [4000, 16_000, 64_000]
    assert [each.batch_bytes_max for each in trials] == [65_507, 1 << 18, 1 << 20]
    assert peak.clients == 64_000, "half as many again would wait for over 0.5 s"


def test_a_search_crosses_a_plateau_of_one_step() -> None:
    suite = parse({"name": "real", "peak": True, "base": {"request_bytes": 65_536}})
    (search,) = PeakPlan(suite, History()).searches
    for rate_rps in (894, 927, 1500, 1510, 1490):
        row = {"outcome": "ok", "safety": "ok", "capacity_rps": math.nan, "dilation": 1.0}
        row |= {"limited_by": "machine", "busiest_share": 0.5, "busiest_resource": ""}
        search.add(row | {"throughput_rps": rate_rps, "cpu_cores_busiest_client_actor": 0.3})
        if search.next is None:
            break
    assert search.peak_rps == 1500


def test_busy_clients_get_more_actors_as_far_as_the_nodes_have_cores() -> None:
    survey = {"can_pin": True, "client_actors_max": 3}
    trials, _ = _trials_on_real_hosts("CPU", 4000, client_cores=1.0, survey=survey)
    assert [each.client_actors for each in trials] == [1, 2, 3]


@settings(max_examples=5, derandomize=True, deadline=None)
@given(
    change=st.sampled_from(
        [
            {"client_actors": 7},
            {"client_groups": 200},
            {"duration_s": 30},
            {"window": 200},
            {"seed": 9},
        ]
    )
)
@pytest.mark.long
def test_a_setting_that_should_not_matter_does_not_move_the_ratio(
    found, tmp_path_factory, change
) -> None:
    changed = run(tmp_path_factory.mktemp("changed"), peak=True, **change)
    ratio = found.findings.comparison.ratio
    assert changed.findings.comparison.ratio == pytest.approx(ratio, rel=0.05)


@pytest.mark.system
@pytest.mark.parametrize("task", [(1, "jpaxos"), (3, "multipaxos"), (4, "pigpaxos"), (6, "raft")])
@pytest.mark.sampled(every=4, first=3)
def test_drawn_hosts_reach_their_capacity(task: tuple[int, str]) -> None:
    assert benchmark.search(task).share >= benchmark.REACHED_SHARE


def test_without_batching_the_window_covers_the_requests_of_a_round_trip() -> None:
    """With 3 hosts, the leader sends 6,200 requests/s twice, and a round trip takes 0.2 s."""
    hosts = {"profile": "ethernet-100mbit", "network_delay_ms": 100, "request_bytes": 1000}
    base = {"backend": "simulation", "protocol": "multipaxos", **hosts}
    (first,) = PeakPlan(parse({"name": "far", "peak": True, "base": base}), History()).ready()
    assert first.config.window > 6200 * 0.2


@pytest.mark.parametrize(
    ("rates_rps", "lags", "confirmed"),
    [
        ((60, 96, 99, 100), (0, 0, 0, 0), 1),
        ((60, 94, 98, 100), (0, 0, 0, 0.2), 2),
        ((60, 97, 99, 100), (0, 0.2, 0, 0), 2),
        ((60, 97, 99, 100), (0, 0.2, 0.2, 0.2), 1),
    ],
)
def test_real_hosts_confirm_the_smallest_load_near_the_best_and_prefer_no_lag(
    rates_rps, lags, confirmed
) -> None:
    saturated = {"limited_by": "CPU", "busiest_resource": "CPU of the leader", "busiest_share": 1.0}
    trials = [
        (RunConfig(clients=4000 * 4**step), saturated | {"throughput_rps": rps})
        for step, rps in enumerate(rates_rps)
    ]
    for (_, row), lag in zip(trials, lags, strict=True):
        row["follower_lag_share"] = lag
    assert best_trial(trials) == best_trial(trials[::-1]) == trials[confirmed]
