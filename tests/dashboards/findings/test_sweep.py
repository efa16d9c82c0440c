"""The headline of a sweep names what was varied, and where its result is largest and smallest."""

import math
import re
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

from dashboards.findings import Findings, find
from dashboards.plots.layout import place_settings
from experiments.analysis.result_checks import check_results
from experiments.results import suite_order
from experiments.results.bottlenecks.limit_detection import limited_by
from experiments.results.bottlenecks.limit_words import limit_in_words
from experiments.results.estimates.points import aggregate_repeats
from experiments.results.rows import runs_in
from experiments.results.storage import store
from experiments.suite import Suite
from tests.dashboards.findings.sweeps import sweep_of
from tests.dashboards.report.test_suite_report import write_results
from tests.support.facts import facts, numbers


def findings_of(runs: pd.DataFrame, folder: Path | None = None) -> Findings:
    return find(runs, aggregate_repeats(runs), folder)


def gain_by_hosts(protocol: str, replicas: int = 3, **_: Any) -> dict[str, Any]:
    """S-Paxos has 2, 4 and 6 times the throughput of JPaxos with 3, 5 and 7 hosts."""
    rates = {"jpaxos": 600.0 / (replicas - 1), "pigpaxos": 450.0, "spaxos": 600.0}
    return {"throughput_rps": rates[protocol]}


def below_peak(runs: pd.DataFrame, where: str) -> pd.DataFrame:
    return runs.assign(limited_by=runs["limited_by"].mask(runs.eval(where), "clients"))


def test_the_range_of_gains_comes_with_its_ends_and_its_trends() -> None:
    found = findings_of(sweep_of(gain_by_hosts, replicas=[3, 5, 7], request_bytes=[100, 200]))
    assert facts(found.sentence) == ["S-Paxos", "2.0", "6.0", "JPaxos"]
    assert re.search("hosts.*request size", found.sentence)
    assert re.search("largest with 7 hosts.*smallest with 3 hosts", found.reason)
    assert "It grows as the number of hosts increases." in found.reason
    assert [fact.settings["replicas"] for fact in found.facts[:2]] == [7, 3]


@pytest.mark.parametrize(("lower_load_limit", "gain"), [("CPU", "4.0"), ("clients", "3.0")])
def test_a_throughput_above_the_capacity_gives_way_to_another_peak(
    lower_load_limit: str, gain: str
) -> None:
    def results(protocol: str, clients: int) -> dict[str, Any]:
        if protocol == "spaxos":
            return {"throughput_rps": 600.0, "capacity_rps": 620.0}
        if clients == 100:
            return {"throughput_rps": 200.0, "capacity_rps": 155.0}
        return {"throughput_rps": 150.0, "capacity_rps": 155.0, "limited_by": lower_load_limit}

    assert numbers(findings_of(sweep_of(results, clients=[10, 100])).sentence) == [gain]


def test_a_missed_peak_makes_its_gain_a_bound_and_is_named() -> None:
    runs = sweep_of(gain_by_hosts, replicas=[3, 5, 7], request_bytes=[100, 200])
    found = findings_of(below_peak(runs, "protocol == 'spaxos' and replicas == 7"))
    assert "2.0 to at least 6 times" in found.sentence
    assert "S-Paxos did not reach its peak with 7 hosts:" in found.reason


def test_a_gain_over_a_missed_peak_is_not_in_the_range() -> None:
    runs = sweep_of(gain_by_hosts, replicas=[3, 5, 7])
    found = findings_of(below_peak(runs, "protocol == 'jpaxos' and replicas == 7"))
    assert numbers(found.sentence) == ["2.0", "4.0", "7", "6.0"]
    assert re.search("Where the peaks.*unknown with 7 hosts", found.sentence)
    assert "at most 6" in found.facts[2].value


def test_each_of_two_values_gets_its_own_sentence() -> None:
    runs = sweep_of(gain_by_hosts, disk=["ssd", "cloud-volume"])
    found = findings_of(below_peak(runs, "disk == 'cloud-volume'"))
    assert re.search(r"ssd, S-Paxos.* 2\.0 .*JPaxos\..*cloud-volume, .* not reach", found.sentence)


@pytest.mark.parametrize(("tuned", "is_bound"), [("", True), ("clients window", False)])
def test_saturation_far_below_the_capacity_is_a_peak_only_after_a_search(
    tuned: str, is_bound: bool
) -> None:
    runs = sweep_of(gain_by_hosts).assign(capacity_rps=[310.0, 1000.0], tuned=tuned)
    assert ("at least" in findings_of(runs).sentence) == is_bound


def test_the_advice_keeps_the_setting_that_was_varied(tmp_path: Path) -> None:
    runs = sweep_of(gain_by_hosts, window=[1, 2]).assign(limited_by="window")
    axes: Any = {"protocol": ["jpaxos", "spaxos"], "window": [1, 2]}
    write_results(tmp_path, runs, Suite(name="synthetic", base={"clients": 100}, axes=axes))
    found = findings_of(runs, tmp_path)
    assert "times" not in found.sentence
    assert ("clients=auto" in found.reason, "window=auto" in found.reason) == (True, False)


def test_a_reversal_is_named() -> None:
    def results(protocol: str, request_bytes: int) -> dict[str, Any]:
        return {"throughput_rps": 200.0 if protocol == "jpaxos" else request_bytes}

    found = findings_of(sweep_of(results, request_bytes=[100, 400, 800]))
    assert numbers(found.sentence) == ["0.500", "4.0"]
    assert "JPaxos is ahead of S-Paxos with requests of 100 bytes" in found.reason


def test_every_protocol_is_named() -> None:
    protocols = ["jpaxos", "pigpaxos", "spaxos"]
    found = findings_of(sweep_of(gain_by_hosts, protocol=protocols, replicas=[3, 7]))
    assert facts(found.sentence) == ["S-Paxos", "2.0", "6.0", "JPaxos", "PigPaxos", "1.50", "4.5"]
    assert "PigPaxos" in findings_of(sweep_of(gain_by_hosts, protocol=protocols)).reason


def test_a_single_protocol_gets_the_range_of_its_peaks() -> None:
    found = findings_of(sweep_of(gain_by_hosts, protocol=["jpaxos"], replicas=[3, 5, 7]))
    assert facts(found.sentence) == ["JPaxos", "100", "300"]
    assert "falls as the number of hosts" in found.reason


def test_a_setting_whose_zero_means_no_limit_has_no_trend() -> None:
    def results(egress_mbit_s: float, **_: Any) -> dict[str, Any]:
        return {"throughput_rps": 900.0 - egress_mbit_s}

    found = findings_of(sweep_of(results, protocol=["jpaxos"], egress_mbit_s=[0.0, 200.0, 400.0]))
    assert "falls" not in found.reason


def test_protocols_with_a_case_each_are_compared_and_their_settings_named() -> None:
    runs = sweep_of(gain_by_hosts).assign(case=["a", "b"], window=[4, 8], clients=[100, 200])
    found = findings_of(runs)
    assert facts(found.sentence) == ["S-Paxos", "2.0", "JPaxos"]
    assert facts(found.reason)[:6] == ["JPaxos", "4", "100", "S-Paxos", "8", "200"]


def test_an_open_loop_gets_latencies_and_says_where_it_is_overloaded() -> None:
    def results(protocol: str, replicas: int, arrival_rate_rps: float) -> dict[str, Any]:
        if (protocol, replicas, arrival_rate_rps) == ("jpaxos", 5, 200):
            return {"overloaded": 1.0, "throughput_rps": 150.0, "latency_ms_p50": math.nan}
        latency_ms = replicas * arrival_rate_rps / 100
        sustained = {"limited_by": "offered rate", "throughput_rps": arrival_rate_rps}
        return sustained | {"overloaded": 0.0, "latency_ms_p50": latency_ms}

    found = findings_of(sweep_of(results, replicas=[3, 5], arrival_rate_rps=[100.0, 200.0]))
    assert facts(found.sentence)[:6] == ["3.00", "6.00", "JPaxos", "3.00", "6.00", "S-Paxos"]
    assert "JPaxos is overloaded at 200 but not at 100 requests/s with 5 hosts" in found.sentence
    assert "10.0" not in found.sentence, "both ranges cover the same points"


def test_points_without_faults_are_reported_beside_the_faults() -> None:
    runs = sweep_of(gain_by_hosts, faults=["", "1 kill host leader"]).assign(unavailability_s=0.5)
    found = findings_of(runs)
    assert "0.500" in numbers(found.sentence)
    assert (found.facts[0].settings, numbers(found.facts[0].value)) == ({"faults": ""}, ["2.0"])


def test_bounds_that_hardly_differ_are_not_ranked() -> None:
    def results(protocol: str, window: int) -> dict[str, Any]:
        return {"throughput_rps": 600.0 if protocol == "jpaxos" else 1000.0 + window}

    runs = sweep_of(results, window=[1, 8, 16])
    found = findings_of(below_peak(runs, "protocol == 'spaxos' or window == 1"))
    assert re.search("at least 1.6 times.*unknown with window = 1", found.sentence)
    assert "largest" not in found.reason
    assert "1,008 requests/s" in found.facts[1].text, "no prefix beside 600 requests/s"


def test_a_bound_within_a_range_makes_the_range_a_bound() -> None:
    runs = sweep_of(gain_by_hosts, replicas=[3, 5, 7])
    found = findings_of(below_peak(runs, "protocol == 'spaxos' and replicas == 5"))
    assert "at least 2 to 6.0 times" in found.sentence


def failover(timeouts_ms: list[float], faults: list[str]) -> Findings:
    """Only Raft waits for its timeout after a crash. After a pause, all protocols do."""

    def results(protocol: str, faults: str, suspect_timeout_ms: float) -> dict[str, Any]:
        wait_s = suspect_timeout_ms / 1e3 if protocol == "raft" or "pause" in faults else 0.2
        return {"unavailability_s": wait_s, "leaderless_s": wait_s}

    protocols = ["jpaxos", "spaxos", "raft"]
    schedules = [f"1 {verb} host leader" for verb in faults]
    return findings_of(
        sweep_of(results, protocol=protocols, faults=schedules, suspect_timeout_ms=timeouts_ms)
    )


def test_a_trend_that_depends_on_another_setting_is_not_named() -> None:
    reason = failover([300.0, 600.0, 1200.0], ["kill", "pause"]).reason
    assert "grows" not in reason
    assert re.search(r"Raft is clearly behind[^.]*kill", reason)


def test_a_tie_of_the_best_does_not_hide_a_protocol_that_is_behind() -> None:
    first, second, leaderless, *_ = failover([600.0, 1200.0], ["kill"]).facts
    assert all("Raft" in fact.value for fact in (first, second, leaderless))


def test_a_latency_has_no_trend_beside_overloads() -> None:
    def results(arrival_rate_rps: float, replicas: int, **_: Any) -> dict[str, Any]:
        if arrival_rate_rps == 300:
            return {"overloaded": 1.0, "throughput_rps": 250.0, "latency_ms_p50": math.nan}
        sustained = {"limited_by": "offered rate", "throughput_rps": arrival_rate_rps}
        return sustained | {"overloaded": 0.0, "latency_ms_p50": float(replicas)}

    found = findings_of(sweep_of(results, replicas=[3, 5], arrival_rate_rps=[100.0, 200.0, 300.0]))
    assert "latency" in found.sentence
    assert "grows" not in found.reason
    assert found.facts[-1].title == "Peak throughput"


def test_an_offered_rate_near_saturation_is_not_the_only_limit_named() -> None:
    runs = sweep_of(protocol=["spaxos"], limited_by=["offered rate"], busiest_share=[0.5, 0.93])
    runs = runs.assign(busiest_resource="downlink of every host", arrival_rate_rps=600.0)
    assert ["downlink" in limit_in_words(run) for run in runs_in(runs)] == [False, True]


def test_the_region_of_the_clients_is_named_and_a_single_one_is_a_warning() -> None:
    runs = sweep_of(replicas=[3, 5], window=[1, 2])
    runs = runs.assign(regions="aws-2020", limited_by="clients", client_actors=1)
    found = findings_of(runs)
    assert all("Virginia" in text for text in (found.sentence, found.conditions))
    assert "clients-in-one-region" in set(check_results(runs)["rule"])
    assert "clients-in-one-region" not in set(check_results(runs.assign(client_actors=5))["rule"])


def test_the_conditions_have_the_time_of_a_sync() -> None:
    runs = sweep_of().assign(crash_model="full", disk_sync_ms=2.5)
    assert "2.5 ms" in findings_of(runs).conditions


def test_a_slow_decline_after_a_rise_is_no_growth() -> None:
    rates = {1: 100.0, 2: 300.0, 4: 290.0, 8: 280.0, 16: 270.0}
    runs = sweep_of(protocol=["jpaxos"], window=list(rates))
    assert "grows" not in findings_of(runs.assign(throughput_rps=runs["window"].map(rates))).reason


@pytest.mark.parametrize(("busiest_share", "is_peak"), [(0.85, True), (0.7, False)])
def test_busy_hosts_at_their_capacity_are_at_their_peak(
    busiest_share: float, is_peak: bool
) -> None:
    runs = sweep_of(gain_by_hosts).assign(capacity_rps=[302.0, 600.0], egress_mbit_s=10.0)
    runs = runs.assign(busiest_share=[busiest_share, 1.0])
    runs = runs.assign(limited_by=[limited_by(run).value for run in runs_in(runs)])
    assert (runs["limited_by"].iloc[0] != "clients") == is_peak
    assert ("2.0" in numbers(findings_of(runs).sentence)) == is_peak
    assert ("client-bound" in set(check_results(runs)["rule"])) != is_peak


def test_a_saturated_resource_is_named_even_below_the_capacity() -> None:
    runs = sweep_of(gain_by_hosts).assign(capacity_rps=[310.0, 1000.0])
    assert "S-Paxos was limited by the CPU" in findings_of(runs).reason


def latencies(**by_protocol: list[float]) -> Findings:
    """Return the findings of mean latencies with a single client, on 3, 5 and 7 hosts."""

    def results(protocol: str, replicas: int) -> dict[str, Any]:
        return {"latency_ms_mean": by_protocol[protocol][(replicas - 3) // 2]}

    runs = sweep_of(results, protocol=list(by_protocol), replicas=[3, 5, 7])
    return findings_of(runs.assign(clients=1, limited_by="clients"))


def test_a_protocol_is_behind_a_single_winner_as_it_is_behind_a_tie() -> None:
    found = latencies(jpaxos=[10, 10, 10], raft=[10, 10, 20], spaxos=[30, 30, 30])
    assert "S-Paxos is clearly behind the best in every combination." in found.reason


def test_a_tie_is_ahead_only_of_those_that_each_of_its_members_beats() -> None:
    found = latencies(jpaxos=[10, 10, 10], raft=[10.8, 10, 10], spaxos=[11.2, 30, 30])
    assert ["S-Paxos" in fact.value for fact in found.facts[:2]] == [False, True]


def follower_faults(*faults: str) -> Findings:
    """Only a slow follower has an effect, and only on S-Paxos."""

    def results(protocol: str, faults: str, **_: Any) -> dict[str, Any]:
        p99_ms = 7.0 if protocol == "jpaxos" else 80.0 if "slow" in faults else 5.0
        return {"latency_ms_p99": p99_ms, "unavailability_s": p99_ms / 1e3}

    return findings_of(sweep_of(results, faults=faults, replicas=[3, 5]))


def test_protocols_are_not_ranked_by_a_wait_that_they_also_have_without_faults() -> None:
    found = follower_faults("", "1 kill host follower")
    assert "without faults" in found.sentence
    assert "ahead" not in found.reason


def test_an_outage_counts_even_if_the_wait_without_faults_is_a_bound() -> None:
    runs = sweep_of(faults=["", "1 kill host leader"])
    runs = runs.assign(unavailability_s=[0.01, 0.5] * 2, unanswered=[1.0, 0.0] * 2)
    assert "without faults" not in findings_of(runs).sentence


def test_a_wait_is_not_said_to_follow_a_fault_unless_the_leader_was_lost() -> None:
    assert "After" not in follower_faults("1 kill host follower").sentence
    assert "After" in failover([300.0], ["kill"]).sentence


def test_the_fault_that_clients_notice_leads() -> None:
    found = follower_faults("", "1 kill host follower", "1 slow host follower by 50ms")
    assert re.search(r"slowdown.*80\.0 ms with S-Paxos.*Without faults.*5\.00", found.sentence)


def test_a_sweep_of_the_window_names_the_best_one() -> None:
    def results(protocol: str, window: int) -> dict[str, Any]:
        return {"throughput_rps": 100.0 * window if protocol == "jpaxos" else 900.0}

    found = findings_of(sweep_of(results, window=[1, 2, 4]))
    assert facts(found.sentence) == ["900", "S-Paxos", "100", "400", "JPaxos"]
    assert facts(found.reason)[:5] == ["JPaxos", "400", "4", "100", "1"]


def test_a_sweep_of_losses_without_peaks_gets_the_tail_latency() -> None:
    def results(loss_fraction: float, **_: Any) -> dict[str, Any]:
        return {"latency_ms_p99": 30 + 5000 * loss_fraction, "limited_by": "clients"}

    found = findings_of(sweep_of(results, loss_fraction=[0.0, 0.01, 0.05]))
    assert {"30.0", "280"} <= set(numbers(found.sentence))
    assert "--peak" not in found.reason


def test_clients_beside_the_first_host_of_different_regions_have_one_place() -> None:
    runs = sweep_of(regions=["aws-2020", "aws-2021"]).assign(limited_by="clients", client_actors=1)
    assert "clients were beside host 0." in findings_of(runs).conditions


def test_a_bound_at_the_low_end_of_a_range_may_also_pass_its_high_end() -> None:
    runs = sweep_of(gain_by_hosts, replicas=[3, 5, 7])
    found = findings_of(below_peak(runs, "protocol == 'spaxos' and replicas == 3"))
    assert "at least 2 to 6.0 times" in found.sentence


def test_a_throughput_below_the_peak_comes_with_its_load() -> None:
    runs = sweep_of(gain_by_hosts, replicas=[3, 5], clients=[20, 40]).assign(limited_by="clients")
    assert numbers(findings_of(runs).sentence)[0] == "40"


def test_an_extreme_that_protocols_share_names_them_all() -> None:
    found = latencies(jpaxos=[10, 20, 30], spaxos=[10, 20, 50])
    assert re.search("lowest for JPaxos and S-Paxos with 3 hosts", found.reason)


def test_waits_that_are_all_bounds_are_not_ranked() -> None:
    runs = sweep_of(faults=["1 kill host leader"], replicas=[3, 5])
    found = findings_of(runs.assign(unavailability_s=[1.0, 2.0, 3.0, 4.0], unanswered=1.0))
    assert not re.search("highest|ahead|noise", f"{found.reason} {found.facts[0].value}")


def test_a_fault_that_clients_do_not_notice_is_not_ranked_beside_one_that_they_do() -> None:
    def results(protocol: str, faults: str, **_: Any) -> dict[str, Any]:
        usual_s = 0.005 if protocol == "jpaxos" else 0.008
        return {"unavailability_s": 0.3 if "leader" in faults else usual_s}

    faults = ["", "1 kill host follower", "1 kill host leader"]
    found = findings_of(sweep_of(results, faults=faults, replicas=[3, 5]))
    assert re.search(r"leader.*0\.300.*follower.*without faults", found.sentence)
    assert "ahead" not in found.reason
    assert "5.00 ms" in repr(found)


def test_an_overload_by_too_few_clients_says_so() -> None:
    runs = sweep_of(arrival_rate_rps=[100.0, 900.0])
    runs = runs.assign(overloaded=[0.0, 1.0] * 2, limited_by=["offered rate", "clients"] * 2)
    assert "clients (100)" in findings_of(runs).reason


def test_a_protocol_without_a_valid_run_is_named() -> None:
    runs = sweep_of(protocol=["jpaxos", "spaxos", "raft"], replicas=[3, 5])
    runs = runs.assign(outcome=runs["outcome"].mask(runs["protocol"] == "raft", "timeout"))
    assert "Raft" in findings_of(runs).reason


def test_cases_have_the_order_of_their_suite(tmp_path: Path) -> None:
    cases: dict[str, Any] = {"memory": {}, "ssd": {}, "cloud": {}}
    runs = sweep_of(case=sorted(cases))
    write_results(tmp_path, runs, Suite(name="synthetic", cases=cases))
    stored = store.runs(tmp_path)
    assert [fact.settings["case"] for fact in findings_of(stored).facts[:3]] == list(cases)
    assert place_settings(aggregate_repeats(stored)).x_labels == list(cases)


def test_unknown_gains_get_their_measured_ratios_and_rule_out_a_trend() -> None:
    runs = sweep_of(gain_by_hosts, replicas=[3, 5, 7], request_bytes=[100, 200])
    found = findings_of(below_peak(runs, "request_bytes == 100 and replicas > 3"))
    assert re.search(r"unknown, S-Paxos had 4\.0 to 6\.0 times", found.sentence)
    assert "grows" not in found.reason


def test_a_plateau_is_no_growth_and_its_highest_point_has_a_narrow_lead() -> None:
    runs = sweep_of(protocol=["jpaxos"], window=[1, 2, 4])
    reason = findings_of(runs.assign(throughput_rps=[100.0, 300.0, 310.0])).reason
    assert "grows" not in reason
    assert numbers(reason) == ["4", "10%", "1"]


@pytest.mark.parametrize(("completed", "is_open"), [(60, True), (6000, False)])
def test_a_busy_run_of_few_batches_has_no_known_limit(completed: int, is_open: bool) -> None:
    runs = sweep_of(gain_by_hosts, replicas=[3, 5]).assign(egress_mbit_s=10.0, capacity_rps=700.0)
    runs = runs.assign(busiest_share=0.8, in_flight=30.0, completed=completed)
    runs = runs.assign(limited_by=[limited_by(run).value for run in runs_in(runs)])
    assert set(runs["limited_by"]) == {"undetermined" if is_open else "clients"}
    assert ("may not have reached" in findings_of(runs).reason) == is_open
    assert ("undetermined-limit" in set(check_results(runs)["rule"])) == is_open


def test_the_cases_of_several_folders_keep_the_order_of_their_suites() -> None:
    tables = []
    for cases in (["ssd", "cloud"], ["memory", "disk"]):
        tables.append(pd.DataFrame({"case": sorted(cases)}))
        suite_order.remember(tables[-1], {"cases": dict.fromkeys(cases)})
    ordered = suite_order.in_order(suite_order.concatenated(tables), ["case"])
    assert list(ordered["case"]) == ["ssd", "cloud", "memory", "disk"]


def test_the_conditions_keep_the_rate_of_each_disk_with_its_sync() -> None:
    disks = {"ssd": (500.0, 0.5), "hdd": (100.0, 15.0)}

    def results(case: str, **_: Any) -> dict[str, Any]:
        rate, sync_ms = disks[case]
        return {"crash_model": "full", "disk_mb_s": rate, "disk_sync_ms": sync_ms}

    conditions = findings_of(sweep_of(results, case=[*disks])).conditions
    assert numbers(conditions.partition("a disk")[2])[:4] == ["100", "15", "500", "0.5"]
