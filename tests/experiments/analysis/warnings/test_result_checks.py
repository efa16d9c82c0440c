"""The checks of results: each rule reports its problem, and nothing about valid results."""

import math
import re
from pathlib import Path

import pandas as pd
import pytest

from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings import templates
from experiments.analysis.warnings.result_checks import (
    COLUMNS,
    PERCENTILE,
    at_percentile,
    check_comparable,
    check_results,
    group_by_rule,
)
from experiments.analysis.warnings.rules import RULES
from experiments.metrics.bottlenecks.detection import limited_by
from experiments.metrics.offered_load import sustained_load
from experiments.runner.run_rows import row_of
from experiments.runner.simulated.simulated_backend import simulate
from experiments.storage import environment
from experiments.storage.importer.annotations import with_annotations, with_undecided_reasons
from experiments.suite import expand, load_suite, parse
from tests.support.facts import numbers
from tests.support.results.diagnosed import FAULTLESS
from tests.support.results.result_set import failed, runs_of

TOP = FAULTLESS[FAULTLESS["clients"] == 16_000]
SINGLE = FAULTLESS.iloc[:1]
OPEN = SINGLE.assign(arrival_rate_rps=10_000.0, throughput_rps=10_000.0)


def rules(runs: pd.DataFrame, percentile: str = PERCENTILE) -> dict[str, str]:
    """Return the warnings about the first run, by rule."""
    found = at_percentile(check_results(runs, NO_SUITE), percentile)
    of_first = found[found["run_id"] == runs["run_id"].iloc[0]]
    return dict(zip(of_first["rule"], of_first["words"], strict=True))


def judged(runs: pd.DataFrame = FAULTLESS, **columns: object) -> pd.DataFrame:
    """Return runs with other values, and the resulting bottleneck. By default, no host is busy."""
    idle = {"busiest_resource": "CPU of the leader", "busiest_share": 0.4, "backlog_share": 0.0}
    runs = runs.assign(**(idle | {"machine_share": 0.5} | columns))
    return runs.assign(limited_by=[*map(limited_by, runs.to_dict("records"))])


def test_valid_results_have_no_warnings() -> None:
    found = check_results(FAULTLESS, NO_SUITE)
    assert found.empty
    assert tuple(found.columns) == COLUMNS


@pytest.mark.parametrize("name", RULES)
def test_every_warning_is_whole_sentences_and_names_settings_only_in_commands(name: str) -> None:
    rule = RULES[name]
    assert rule.manual_fix.endswith(".") or rule.fix_recipe
    for sentence in ". ".join(filter(None, [rule.message, rule.manual_fix])).split(". "):
        assert not sentence[0].islower()
        assert "_" not in re.sub(r"\{.*?\}|sysctl -w \S+", "", sentence)


@pytest.mark.parametrize("name", RULES)
def test_every_warning_can_be_filled_in_for_a_run_and_for_a_group(name: str) -> None:
    words = RULES[name].message
    run = {key: "abc" if "code" in key else 2 for key in templates.columns(words)}
    assert "{" not in templates.of_run(words, run)
    assert "77" in numbers(templates.of_group(words, [run, run], 77))


@pytest.mark.parametrize(
    ("rule", "column", "is_about"),
    [
        ("few-repeats", "throughput_rps", True),
        ("few-repeats", "cpu_us_per_request", True),
        ("client-bound", "throughput_rps", True),
        ("client-bound", "latency_ms_p50", False),
        ("lost-messages", "latency_ms_p999", True),
        ("lost-messages", "latency_ms_p50", False),
        ("offered-rate-missed", "latency_ms_p50", True),
        ("offered-rate-missed", "cpu_us_per_request", False),
    ],
)
def test_a_rule_applies_to_certain_columns_or_to_all(
    rule: str, column: str, is_about: bool
) -> None:
    assert RULES[rule].is_about(column) == is_about


def test_warnings_can_be_joined_with_runs_even_if_there_are_none() -> None:
    for runs in (FAULTLESS, FAULTLESS.assign(warmup_s=0.0)):
        found = check_results(runs, NO_SUITE).merge(runs, on="run_id")
        assert len(found) in {0, len(runs)}


def test_warnings_are_grouped_by_rule_worst_first() -> None:
    cold = runs_of(("jpaxos",), clients=(1, 100)).assign(duration_s=5.0, warmup_s=0.0)
    warnings = check_results(failed(cold, 0, outcome="no quorum", safety=""), NO_SUITE)
    summed = group_by_rule(at_percentile(warnings))
    assert [(each.name, each.runs) for each in summed] == [
        ("invalid-run", 1),
        ("no-warmup", 5),
        ("few-repeats", 2),
        ("client-bound", 3),
    ]
    words = {each.name: each.message for each in summed}
    assert words["invalid-run"] == warnings["words"].iloc[0]
    assert numbers(words["no-warmup"]) == ["5", "0"]
    assert numbers(words["few-repeats"]) == ["2"], "two runs are one point"


def together(runs: pd.DataFrame, rule: str) -> list[str]:
    """Return the numbers in the warning of a rule about all runs."""
    found = group_by_rule(at_percentile(check_results(runs, NO_SUITE)))
    return numbers(next(each.message for each in found if each.name == rule))


def test_the_warning_about_a_group_has_the_range_of_its_numbers() -> None:
    late = FAULTLESS[:3].assign(network_delay_ms=0.1, latency_ms_p50=0.3, lag_ms=[0.11, 0.13, 0.1])
    assert together(late, "lag") == ["3", "0.10", "0.13", "0.30"]


def test_too_few_repeats_are_counted_by_point() -> None:
    assert together(FAULTLESS[FAULTLESS["repeat"] < 2], "few-repeats") == ["4", "2"]


def test_warnings_can_be_stored_and_grouped_again(tmp_path: Path) -> None:
    check_results(FAULTLESS.assign(warmup_s=0.0), NO_SUITE).to_parquet(tmp_path / "warnings")
    (summary,) = group_by_rule(pd.read_parquet(tmp_path / "warnings"))
    assert (summary.name, summary.runs, numbers(summary.message)) == ("no-warmup", 12, ["0"])


# --- Runs that do not count ---------------------------------------------------------------------


def test_a_failed_run_is_an_error_and_nothing_else() -> None:
    runs = failed(SINGLE, 0, outcome="no quorum", safety="").assign(warmup_s=0.0)
    assert [*rules(runs)] == ["invalid-run"]
    assert "no quorum" in rules(runs)["invalid-run"]
    assert set(check_results(runs, NO_SUITE)["severity"]) == {"error"}


def test_an_unsafe_run_is_an_error_that_the_same_command_does_not_repeat() -> None:
    ((rule, words),) = rules(failed(SINGLE, 0, safety="executed twice")).items()
    assert rule == "unsafe-run"
    assert "executed twice" in words
    assert "same command" not in RULES["unsafe-run"].manual_fix


def test_a_safe_run_that_fell_behind_reports_a_slow_machine() -> None:
    late = failed(SINGLE, 0, outcome="replica-0 was 9 ms late", safety="ok")
    assert "replica-0 was 9 ms late" in rules(late)["machine-too-slow"]


# --- Method of measurement ----------------------------------------------------------------------


@pytest.mark.parametrize(
    ("warmup_s", "latency_ms", "is_reported"),
    [(0.0, 1.0, True), (0.1, 20.0, False), (0.1, 40.0, True), (2.0, 40.0, False)],
)
def test_a_warmup_must_last_three_mean_latencies(
    warmup_s: float, latency_ms: float, is_reported: bool
) -> None:
    runs = FAULTLESS.assign(warmup_s=warmup_s, latency_ms_mean=latency_ms)
    assert ("no-warmup" in rules(runs)) == is_reported


@pytest.mark.parametrize(
    ("settings", "is_reported"),
    [({}, True), ({"kv_keys": 1000}, False), ({"kv_writes": "mixed"}, False)],
)
def test_a_warmup_must_include_the_loading_of_a_store(
    settings: dict[str, object], is_reported: bool
) -> None:
    """In 2 s, 10,000 requests insert as many keys. Then the measured workload begins."""
    loaded = {"service": "kv", "kv_writes": "put", "kv_keys": 100_000, "throughput_rps": 5000.0}
    assert ("no-warmup" in rules(FAULTLESS.assign(**(loaded | settings)))) == is_reported


def test_a_measured_window_must_not_load_the_store() -> None:
    assert "no-warmup" in rules(FAULTLESS.assign(loading_share=0.5))


@pytest.mark.parametrize(
    ("settings", "is_reported"),
    [
        ({"kv_writes": "put"}, True),
        ({"kv_get_fraction": 1.0}, True),
        ({"kv_writes": "put", "kv_trace": "x"}, False),
        ({}, False),
    ],
)
def test_reads_of_a_loaded_store_should_find_something(
    settings: dict[str, object], is_reported: bool
) -> None:
    """In a store that is empty at first, some find nothing. A trace has its own misses."""
    runs = FAULTLESS.assign(missed_read_share=0.5, **settings)
    assert ("missed-reads" in rules(runs)) == is_reported


def test_a_measurement_of_a_few_batches_has_an_uncertain_throughput() -> None:
    """A batch may answer all 1,000 requests that are in flight."""
    assert "few-batches" not in rules(FAULTLESS.assign(completed=11_000.0))
    assert "few-batches" not in rules(OPEN.assign(completed=300.0, in_flight=0.1))
    assert numbers(rules(FAULTLESS.assign(completed=4000.0))["few-batches"]) == ["25%"]


def test_a_measurement_of_a_few_bins_is_too_short() -> None:
    (words,) = rules(FAULTLESS.assign(duration_s=0.9)).values()
    assert numbers(words) == ["9", "10"]


@pytest.mark.parametrize(
    ("percentile", "is_reported"), [("latency_ms_p95", False), ("latency_ms_p99", True)]
)
def test_a_percentile_needs_enough_slower_requests(percentile: str, is_reported: bool) -> None:
    """Of 500 requests 25 lie beyond the 95th percentile, and 5 beyond the 99th."""
    found = rules(FAULTLESS.assign(completed=500.0), percentile=percentile)
    assert ("too-short" in found) == is_reported
    if is_reported:
        assert numbers(found["too-short"]) == ["5", "10"]


def test_a_measurement_of_a_few_latencies_is_too_short() -> None:
    found = rules(FAULTLESS.assign(latency_ms_p99=1_000.0))
    assert numbers(found["too-short"]) == ["5", "10"]


@pytest.mark.parametrize(("repeats", "is_reported"), [(1, True), (2, True), (3, False)])
def test_a_point_needs_three_repeats(repeats: int, is_reported: bool) -> None:
    runs = FAULTLESS[FAULTLESS["repeat"] < repeats]
    assert ("few-repeats" in rules(runs)) == is_reported


def test_failed_repeats_do_not_count() -> None:
    assert "few-repeats" in rules(failed(FAULTLESS, 1, outcome="no quorum"))


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    "settings",
    [
        *({"arrival_rate_rps": 1.0}, {"service": "kv"}, {"jitter_ms": 1.0}),
        {"faults": "1..2 kill host leader"},
    ],
)
def test_simulated_runs_need_repeats_only_if_they_depend_on_the_seed(
    settings: dict[str, object],
) -> None:
    simulated = SINGLE.assign(backend="simulation")
    assert "few-repeats" not in rules(simulated)
    assert "few-repeats" in rules(simulated.assign(**settings))


def test_lag_is_reported_if_it_distorts_the_latency_of_modelled_hosts() -> None:
    limited = FAULTLESS.assign(network_delay_ms=0.1, latency_ms_p50=1.0, lag_ms=0.2)
    assert numbers(rules(limited)["lag"]) == ["0.20", "1.00"]
    assert not rules(limited.assign(latency_ms_p50=10.0))
    assert not rules(limited.assign(network_delay_ms=0.0))


def test_different_frame_settings_are_reported_for_every_run() -> None:
    mixed = FAULTLESS.copy()
    mixed.loc[mixed["protocol"] == "jpaxos", "requests_per_frame_max"] = 1
    found = check_results(mixed, NO_SUITE)
    reported = found[found["rule"] == "mixed-frames"]
    assert sorted(reported["run_id"]) == sorted(mixed["run_id"])
    (words,) = set(reported["words"])
    assert "none, 1" in words


def test_hosts_that_share_nodes_of_a_cluster_are_reported() -> None:
    """On one machine, all hosts share a node."""
    assert numbers(rules(FAULTLESS.assign(nodes=2))["shared-nodes"]) == ["3", "2"]
    assert check_results(FAULTLESS.assign(nodes=1), NO_SUITE).empty


@pytest.mark.parametrize("rule", ["mixed-placement", "shared-nodes"])
def test_the_advice_on_nodes_leads_to_new_runs(rule: str) -> None:
    """The same command would skip the runs, because they are finished."""
    settings = [f"{key}={value}" for key, value in RULES[rule].fix_recipe.settings.items()]
    before = {run.run_id for run in expand(load_suite("demo"))}
    after = {run.run_id for run in expand(load_suite("demo", settings))}
    assert before.isdisjoint(after)


def test_runs_on_fewer_nodes_than_others_are_reported() -> None:
    mixed = FAULTLESS.copy()
    mixed.loc[mixed.index[0], "nodes"] = 2
    assert numbers(rules(mixed)["mixed-placement"]) == ["2", "3"]
    assert "mixed-placement" not in rules(mixed.assign(nodes=2))
    # A suite may sweep the number of hosts. Simulated and failed runs have no nodes.
    other = mixed.assign(replicas=mixed["replicas"].where(mixed["nodes"] == 3, 5))
    assert "mixed-placement" not in rules(other)
    assert check_results(
        mixed.assign(nodes=mixed["nodes"].where(mixed["nodes"] == 3, 0)), NO_SUITE
    ).empty


# --- The load -----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("answered", "is_reported"), [(10_000, False), (9_600, False), (9_000, True)]
)
def test_a_missed_offered_rate_is_reported_beyond_tolerance_and_noise(
    answered: float, is_reported: bool
) -> None:
    """Of 50,000 arrivals 1,500 may be missing, and 671 more as noise."""
    found = rules(OPEN.assign(throughput_rps=float(answered)))
    assert ("offered-rate-missed" in found) == is_reported
    if is_reported:
        assert numbers(found["offered-rate-missed"]) == ["90.0%", "10,000"]


def test_a_rate_above_the_computed_capacity_is_reported_although_nearly_all_is_answered() -> None:
    found = rules(OPEN.assign(throughput_rps=9_850.0, capacity_rps=9_850.0))
    assert numbers(found["above-capacity"]) == ["10,000", "9,850"]


def test_the_latency_of_an_overloaded_run_is_not_shown_so_only_the_overload_is_reported() -> None:
    slow = OPEN.assign(throughput_rps=9_000.0, latency_ms_p99=2_000.0, retried=7.0)
    assert {"too-short", "lost-messages"} <= rules(slow.assign(overloaded=0.0)).keys()
    assert rules(slow.assign(overloaded=1.0)).keys() == {"offered-rate-missed", "few-repeats"}


def test_requests_that_a_fault_keeps_waiting_are_reported_and_not_taken_for_overload() -> None:
    stalled = OPEN.assign(faults="3 pause host leader", throughput_rps=6_000.0)
    found = rules(stalled.assign(unanswered=20_000.0, lower_bound_percentile=95.0))
    assert numbers(found["unanswered-requests"]) == ["20,000"]
    assert "p95" in found["unanswered-requests"]
    assert "offered-rate-missed" not in found


def test_unanswered_requests_without_a_fault_need_a_longer_cool_down() -> None:
    late = OPEN.assign(unanswered=200.0, lower_bound_percentile=99.0, latency_ms_p999=400.0)
    found = at_percentile(check_results(late, NO_SUITE))
    (summary,) = group_by_rule(found[found["rule"] == "unanswered-requests"])
    assert summary.fix.change == {"cooldown_s": 0.8}


def test_a_store_that_still_fills_is_reported_with_the_time_that_it_needs() -> None:
    runs = FAULTLESS.assign(filling_share=0.6, filling_requests=741_663.0, throughput_rps=20_000.0)
    assert numbers(rules(runs)["filling-store"]) == ["60%", "740,000", "37.1"]
    assert "filling-store" not in rules(runs.assign(filling_share=0.02))


def test_closed_loop_clients_always_keep_up() -> None:
    assert sustained_load(FAULTLESS.assign(throughput_rps=0.0)).all()


@pytest.mark.parametrize("throughput_rps", [0.0, float("nan")])
def test_runs_without_throughput_are_checked_too(throughput_rps: float) -> None:
    assert "offered-rate-missed" not in rules(FAULTLESS.assign(throughput_rps=throughput_rps))
    assert "offered-rate-missed" in rules(OPEN.assign(throughput_rps=throughput_rps))


def grown(first: float, last: float) -> pd.DataFrame:
    """Return an open-loop run with these numbers of requests in flight."""
    return OPEN.assign(in_flight_first_third=first, in_flight_last_third=last)


def test_a_growing_number_of_requests_in_flight_is_reported() -> None:
    found = rules(grown(27_500.0, 61_000.0))
    assert numbers(found["growing-queue"]) == ["27,500", "61,000"]


@pytest.mark.parametrize(
    ("first", "last"),
    [(50_000.0, 50_000.0), (10.0, 680.0), (50_000.0, 59_000.0), (9.0, math.nan)],
)
def test_a_steady_or_randomly_growing_queue_is_not_reported(first: float, last: float) -> None:
    """Of 50,000 arrivals, 671 more may be noise. Growth by a fifth is no trend."""
    assert "growing-queue" not in rules(grown(first, last))


def test_closed_loop_clients_have_no_queue() -> None:
    assert "growing-queue" not in rules(grown(1.0, 9_999.0).assign(arrival_rate_rps=0.0))


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos", "multipaxos"])
def test_too_few_clients_to_saturate_a_host_are_reported(protocol: str) -> None:
    runs = runs_of((protocol,), clients=(4_000,)).assign(duration_s=5.0)
    assert numbers(rules(judged(runs))["client-bound"]) == ["4,000", "40%"]
    assert "client-bound" not in rules(judged(runs, backlog_share=0.9))


@pytest.mark.parametrize(
    "what", [{"clients": 3}, {"regions": "aws-2020"}, {"faults": "1 kill host leader"}]
)
def test_runs_that_do_not_measure_a_peak_are_never_client_bound(what: dict[str, object]) -> None:
    assert "client-bound" not in rules(judged(SINGLE, **what))


def test_a_warning_names_no_busiest_resource_if_hosts_have_no_limits() -> None:
    unlimited = judged(SINGLE, busiest_resource="", busiest_share=math.nan)
    assert numbers(rules(unlimited)["client-bound"]) == ["1,000"]


@pytest.mark.parametrize(("batch_bytes", "is_noted"), [(500.0, True), (60_000.0, False)])
def test_a_real_cpu_that_serves_small_batches_may_not_be_at_its_peak(
    batch_bytes: float, is_noted: bool
) -> None:
    runs = judged(SINGLE, busiest_share=1.0, batch_bytes_mean=batch_bytes)
    assert ("small-real-batches" in rules(runs)) == is_noted


def test_no_search_for_a_peak_is_advised_for_simulated_hosts_without_limits() -> None:
    unlimited = SINGLE.assign(backend="simulation", network_delay_ms=0.1)
    assert "client-bound" not in rules(judged(unlimited))
    assert "peak-not-reached" not in rules(judged(unlimited, peak_role="at", tuned="window"))


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    ("columns", "rule"),
    [
        ({"disk_busy_share": 1.0}, "undetermined-limit"),
        ({"nodes": 3, "congested_share": math.nan}, "undetermined-limit"),
        ({"system_version": "1", "congested_share": 0.0}, "undetermined-limit"),
        ({"client_link_share": 0.95}, "saturated-client-link"),
    ],
)
def test_more_clients_are_not_advised_if_something_else_may_be_saturated(
    columns: dict[str, object], rule: str
) -> None:
    found = rules(judged(SINGLE, own_node=1.0, **columns))
    assert rule in found
    assert "client-bound" not in found


def test_a_run_that_answers_its_offered_rate_is_not_client_bound() -> None:
    assert "client-bound" not in rules(judged(OPEN))


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("what", [{"backend": "null_actor"}, {"protocol": "unreplicated"}])
def test_runs_without_ordering_are_client_bound_only_if_their_host_is_idle(
    what: dict[str, str],
) -> None:
    runs = SINGLE.assign(replicas=1, **what)
    assert "client-bound" in rules(judged(runs))
    assert "client-bound" not in rules(judged(runs, busiest_share=0.95))


def test_only_the_point_with_the_most_clients_can_be_client_bound() -> None:
    runs = runs_of(("jpaxos",), clients=(1, 100)).assign(duration_s=5.0)
    reported = (
        check_results(runs, NO_SUITE).query("rule == 'client-bound'").merge(runs, on="run_id")
    )
    assert set(reported["clients"]) == {100}


def test_more_clients_are_not_advised_if_twice_as_many_have_gained_nothing() -> None:
    runs = judged(runs_of(("jpaxos",), clients=(50, 100)).assign(duration_s=5.0))
    for rate, is_advised in ((10.0 * runs["clients"], True), (1000.0, False)):
        found = check_results(runs.assign(throughput_rps=rate), NO_SUITE)
        assert ("client-bound" in {*found["rule"]}) == is_advised


def test_a_run_that_saturates_a_host_is_not_client_bound() -> None:
    runs = runs_of(("jpaxos",), clients=(100,)).assign(duration_s=5.0)
    assert "client-bound" not in rules(judged(runs, busiest_share=0.95))


def test_small_batches_are_reported_if_they_waste_a_saturated_resource() -> None:
    wasteful = judged(TOP, busiest_share=0.95, batch_loss_share=0.4)
    ((rule, words),) = rules(wasteful).items()
    assert (rule, numbers(words)) == ("small-batches", ["40%"])
    assert "CPU of the leader" in words
    assert not rules(judged(wasteful, busiest_share=0.95, batch_loss_share=0.1))
    assert "small-batches" not in rules(judged(wasteful, busiest_share=0.4))


@pytest.mark.parametrize(
    "evidence", [{"backlog_share": 0.9}, {"busiest_share": 0.95, "batch_loss_share": 0.4}]
)
def test_windows_and_batches_are_reported_only_for_the_most_clients(
    evidence: dict[str, float],
) -> None:
    runs = judged(FAULTLESS, **evidence)
    assert set(check_results(runs, NO_SUITE).merge(runs, on="run_id")["clients"]) == {16_000}


@pytest.mark.sampled(every=5)
@pytest.mark.parametrize(
    ("settings", "is_reported"),
    [
        ({}, True),
        ({"disk_sync_ms": 1.0}, False),
        ({"disk_mb_s": 100.0}, False),
        ({"backend": "ray"}, False),
        ({"crash_model": FAULTLESS["crash_model"]}, False),
        ({"faults": "1 kill host leader"}, False),
    ],
)
def test_a_simulated_disk_without_limits_is_reported(
    settings: dict[str, object], is_reported: bool
) -> None:
    runs = FAULTLESS.assign(backend="simulation", crash_model="full").assign(**settings)
    assert ("unmodelled-disk" in rules(runs)) == is_reported


# --- Problems during a run ----------------------------------------------------------------------


def test_resent_requests_and_dropped_frames_are_reported() -> None:
    for retried in (0, 7):
        (words,) = rules(FAULTLESS.assign(retried=float(retried), dropped=100.0)).values()
        assert numbers(words) == ["100", str(retried)]


@pytest.mark.parametrize(
    ("retry_wait_s", "latency_ms", "is_reported"),
    [(0.3, 8.0, True), (0.1, 8.0, False), (0.3, 150.0, False), (math.nan, 8.0, False)],
)
def test_downtime_largely_due_to_the_client_timeout_is_reported(
    retry_wait_s: float, latency_ms: float, is_reported: bool
) -> None:
    failover = FAULTLESS.assign(faults="1 kill host leader", unavailability_s=0.52)
    found = rules(failover.assign(retry_wait_s=retry_wait_s, latency_ms_p50=latency_ms))
    assert numbers(found.get("late-retry", "")) == (
        ["0.30", "0.52", "2,000"] if is_reported else []
    )


def test_losses_caused_by_injected_faults_are_not_reported() -> None:
    runs = FAULTLESS.assign(retried=7.0, dropped=100.0, faults="1 kill host leader")
    assert "lost-messages" not in rules(runs)


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    ("protocol", "setting"), [("jpaxos", "window"), ("spaxos", "dissemination_window")]
)
def test_a_full_window_is_named_if_no_host_is_saturated(protocol: str, setting: str) -> None:
    runs = TOP[TOP["protocol"] == protocol].assign(**{setting: 7}, client_actors=3)
    for regions in ("", "aws-2020"):
        ((rule, words),) = rules(judged(runs, backlog_share=0.9, regions=regions)).items()
        assert (rule, numbers(words)) == ("full-window", ["7", "40%"])
        assert f" {setting} = 7" in words
    assert "full-window" not in rules(judged(runs, backlog_share=0.5))
    assert "full-window" not in rules(judged(runs, backlog_share=0.9, busiest_share=0.95))


@pytest.mark.system
def test_between_regions_a_full_window_is_reported_without_a_full_batch() -> None:
    far = judged(TOP, regions="aws-2020", window_full_share=0.9, client_actors=3)
    assert [*rules(far)] == ["full-window"]
    for no_limit in (
        {"window_full_share": 0.5},
        {"busiest_share": 0.95},
        {"regions": ""},
        {"planned": "window"},
    ):
        assert "full-window" not in rules(judged(far, **no_limit)), no_limit


def test_an_until_steady_run_that_does_not_converge_is_reported() -> None:
    changing = TOP.assign(run_length="until_steady", p99_error_share=0.2)
    assert "unsteady" in rules(changing)
    assert "unsteady" not in rules(changing.assign(p99_error_share=0.02))
    assert "unsteady" not in rules(changing.assign(run_length="fixed"))


def test_backpressure_is_reported_like_a_full_window() -> None:
    words = rules(judged(TOP, pending_requests_max=1_000))["full-window"]
    assert "pending_requests_max = 1,000" in words


@pytest.mark.long
def test_a_wan_window_is_reported_only_if_a_larger_one_has_more_throughput() -> None:
    """Measured in virtual time."""
    base = {
        "backend": "simulation",
        "protocol": "pigpaxos",
        "replicas": 5,
        "clients": 250,
        "client_actors": 5,
        "client_groups": 1,  # The clients of an actor send together, so they need one instance.
        "regions": "aws-2021",
        "network_delay_ms": 0.1,
        "suspect_timeout_ms": 2000,
        "retransmit_timeout_ms": 1000,
    }
    suite = parse({"name": "s", "repeats": 1, "base": base, "axes": {"window": [2, 6, 64]}})
    runs = sorted(expand(suite), key=lambda run: run.config.window)
    rows = [row_of(suite, run, simulate(run.config), environment.describe()) for run in runs]
    small, enough, large = (row["throughput_rps"] for row in rows)
    assert small < 0.9 * large
    assert enough == pytest.approx(large, rel=0.02)
    assert ["full-window" in rules(pd.DataFrame([row])) for row in rows] == [True, False, False]


def test_leaders_that_are_replaced_without_a_fault_are_reported() -> None:
    """On an overloaded network their messages arrive too late."""
    runs = FAULTLESS.assign(leader_changes=7.0)
    assert numbers(rules(runs)["changing-leader"]) == ["7"]
    assert "changing-leader" not in rules(runs.assign(faults="1 kill host leader"))


def test_rejected_connections_are_reported_if_they_take_notable_cpu() -> None:
    """A few in 5 s are normal, because some programs scan the network."""
    assert rules(FAULTLESS.assign(rejected=100.0)) == {}
    found = rules(FAULTLESS.assign(rejected=12_000.0))
    assert numbers(found["rejected-connections"]) == ["2,400"]


@pytest.mark.parametrize(
    ("cores", "is_reported"), [(0.0, False), (0.8, False), (0.95, True), (math.nan, False)]
)
def test_a_client_actor_that_keeps_a_core_busy_is_saturated(
    cores: float, is_reported: bool
) -> None:
    words = rules(judged(cpu_cores_busiest_client_actor=cores)).get("saturated-client-actor", "")
    assert numbers(words) == (["95%"] if is_reported else [])


@pytest.mark.parametrize(
    ("share", "settings", "is_reported"),
    [
        (0.05, {}, False),
        (0.47, {}, True),
        (0.47, {"cpu_us_per_message": 5.0}, False),
        (math.nan, {}, False),
    ],
)
def test_other_programs_are_reported_if_the_run_depends_on_real_cpu(
    share: float, settings: dict[str, float], is_reported: bool
) -> None:
    found = rules(FAULTLESS.assign(background_cpu_share=share, **settings))
    expected = {"busy-machine": ["47%"]} if is_reported else {}
    assert {rule: numbers(words) for rule, words in found.items()} == expected


def test_different_frame_settings_between_folders_are_reported_for_both() -> None:
    runs = pd.concat(
        [runs_of(clients=(1,)).assign(folder=name, requests_per_frame_max=frame)
         for name, frame in (("a", 1), ("b", 128))]
    )  # fmt: skip
    reported = check_comparable(runs)
    (words,) = set(reported["words"])
    assert numbers(words) == ["1", "128"]
    assert reported.groupby("folder")["run_id"].nunique().to_dict() == {"a": 6, "b": 6}
    assert check_comparable(runs[runs["folder"] == "a"]).empty


def test_runs_of_several_commits_are_reported() -> None:
    runs = FAULTLESS.assign(
        started_at=[f"2026-01-{day:02}" for day in range(1, 1 + len(FAULTLESS))]
    )
    assert rules(runs.assign(commit="aaaa")) == {}
    commits = ["aaaaaaaaaaaa", *["bbbbbbbbbbbb"] * (len(runs) - 1)]
    words = rules(runs.assign(commit=commits))["mixed-code"]
    assert re.findall("a{3,}|b{3,}", words) == ["a" * 9, "b" * 9]


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        ({"service": "null", "linearizability_checked": 0.0}, "keys"),
        ({"kv_writes": "mixed", "linearizability_checked": 0.0}, "unique"),
        ({"kv_writes": "mixed", "unknown": 3}, "stale"),
        ({"kv_writes": "mixed"}, None),
        ({"unknown": 3}, None),
    ],
)
def test_a_verdict_on_an_external_system_says_why_it_may_miss_violations(
    settings: dict[str, object], reason: str | None
) -> None:
    exact = {"service": "kv", "kv_writes": "put", "linearizability_checked": 1.0, "unknown": 0}
    stored = SINGLE.assign(system_version="1", **(exact | settings))
    found = rules(with_annotations(with_undecided_reasons(stored))).get("weak-verdict")
    assert reason in found if reason else found is None


@pytest.mark.parametrize(("wait_share", "is_reported"), [(0.05, False), (0.3, True)])
def test_a_busy_open_loop_client_is_judged_by_how_late_it_sends(
    wait_share: float, is_reported: bool
) -> None:
    wait_ms = wait_share * OPEN["latency_ms_mean"]
    busy = judged(OPEN, cpu_cores_busiest_client_actor=0.95, phase_ms_client=wait_ms)
    assert ("saturated-client-actor" in rules(busy)) == is_reported


@pytest.mark.system
def test_an_overload_that_unsettles_the_leader_is_not_blamed_on_a_timeout() -> None:
    base = {"backend": "simulation", "network_delay_ms": 1, "cpu_us_per_executed_request": 4000}
    base |= {"arrival_rate_rps": 300, "warmup_s": 4, "duration_s": 8, "suspect_timeout_ms": 500}
    (run,) = expand(suite := parse({"name": "overload", "base": base}))
    row = row_of(suite, run, simulate(run.config), environment.describe())
    assert row["leader_changes"] > 0
    assert row["busiest_resource"] == "CPU of every host"
    found = rules(pd.DataFrame([row]))
    assert "offered-rate-missed" in found
    assert "changing-leader" not in found


@pytest.mark.parametrize(("completed", "is_reported"), [(200.0, True), (400.0, False)])
def test_a_constant_latency_needs_fewer_tail_samples(completed: float, is_reported: bool) -> None:
    latencies = dict.fromkeys(["latency_ms_p50", "latency_ms_p99", "latency_ms_p999"], 10.0)
    assert ("too-short" in rules(FAULTLESS.assign(completed=completed, **latencies))) == is_reported
