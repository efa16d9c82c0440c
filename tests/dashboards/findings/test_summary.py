"""The main finding of a result set, with its reason and further facts."""

import re
from pathlib import Path

import pandas as pd
import pytest

from dashboards.findings import Fact, Findings, compared_runs, conditions, fastest, find, host_load
from dashboards.plots import headline
from dashboards.style import theme
from experiments.results.estimates.points import aggregate_repeats
from experiments.suite import Suite
from tests.dashboards.report.test_suite_report import write_results
from tests.dashboards.result_set import (
    at_peak,
    counters_of,
    failed,
    results_in_regions,
    results_with_faults,
    runs_of,
)
from tests.support.facts import facts, numbers


def findings_of(runs: pd.DataFrame) -> Findings:
    return find(runs, aggregate_repeats(runs))


def fact_of(runs: pd.DataFrame, *keywords: str) -> Fact:
    """Return the fact whose title has all these words or numbers."""
    (found,) = (each for each in findings_of(runs).facts if {*each.title.split()} >= {*keywords})
    return found


def faster(runs: pd.DataFrame, protocol: str, times: float) -> pd.DataFrame:
    """Return runs in which `protocol` has `times` times the peak throughput of the other."""
    rate = runs["clients"] * 10.0
    rate = rate.where(runs["protocol"] != protocol, times * rate)
    return at_peak(runs).assign(throughput_rps=rate)


def below_peak(runs: pd.DataFrame, *protocols: str) -> pd.DataFrame:
    """Return runs in which the protocols had too few clients to reach their peaks."""
    return runs.assign(
        limited_by=runs["limited_by"].mask(runs["protocol"].isin(protocols), "clients")
    )


def test_the_faster_protocol_is_named_with_how_much_faster_it_is() -> None:
    runs = runs_of(clients=(10, 1000))
    assert facts(findings_of(faster(runs, "spaxos", 2.4)).sentence) == ["S-Paxos", "2.4", "JPaxos"]
    assert facts(findings_of(faster(runs, "jpaxos", 3)).sentence) == ["JPaxos", "3.0", "S-Paxos"]
    assert not numbers(findings_of(faster(runs, "jpaxos", 1.05)).sentence)


def test_the_ratio_is_a_lower_bound_if_only_the_slower_protocol_has_a_peak() -> None:
    runs = below_peak(faster(runs_of(clients=(10, 1000)), "spaxos", 2.48), "spaxos")
    found = findings_of(runs)
    assert facts(found.sentence) == ["S-Paxos", "2.4", "JPaxos"]
    assert "at least" in found.sentence
    assert facts(found.reason) == ["S-Paxos", "1,000"]
    assert "--peak" in found.reason


@pytest.mark.parametrize(
    ("times", "protocols"), [(2, ["jpaxos"]), (2, ["jpaxos", "spaxos"]), (1.05, ["spaxos"])]
)
def test_the_sentence_has_no_ratio_without_a_peak_that_is_clearly_lower(
    times: float, protocols: list[str]
) -> None:
    runs = faster(runs_of(clients=(10, 1000)), "spaxos", times)
    found = findings_of(below_peak(runs, *protocols))
    assert facts(found.sentence) == [*map(theme.protocol_name, protocols)]
    assert found.reason.endswith("paxoscope run SUITE --peak")


@pytest.mark.parametrize(("egress_mbit_s", "needs_a_model"), [(0.0, True), (100.0, False)])
def test_a_model_is_advised_against_a_slow_machine_only_if_the_hosts_have_none(
    egress_mbit_s: float, needs_a_model: bool
) -> None:
    runs = faster(runs_of(clients=(10, 1000)), "spaxos", 2)
    reason = findings_of(runs.assign(limited_by="machine", egress_mbit_s=egress_mbit_s)).reason
    assert "--set backend=simulation" in reason
    assert ("--set profile=" in reason) == needs_a_model


def test_a_difference_within_the_noise_of_repeats_is_no_clear_result() -> None:
    runs = faster(runs_of(clients=(3, 100, 1000)), "spaxos", 1.3)
    scatter = runs["repeat"].map({0: 0.7, 1: 1.0, 2: 1.3})
    noisy = {key: scatter * runs[key] for key in ("throughput_rps", "latency_ms_mean")}
    found = findings_of(runs.assign(**noisy))
    assert facts(found.sentence) == ["S-Paxos", "1.30", "0.700", "2.41", "JPaxos"]
    assert "noise" in found.sentence
    assert not found.reason
    fact = fact_of(runs.assign(**noisy), "3", "clients")
    assert "noise" in fact.value


def test_the_latency_of_overloaded_open_loop_clients_is_not_compared() -> None:
    """It depends on the length of the run. JPaxos answers at most 70,000 requests/s."""
    loads = [
        runs_of(clients=(1000,)).assign(arrival_rate_rps=1000.0 * rate) for rate in (20, 75, 140)
    ]
    runs = pd.concat(loads, ignore_index=True)
    offered = runs["arrival_rate_rps"]
    answered = offered.where(runs["protocol"] == "spaxos", offered.clip(upper=70_000))
    found = findings_of(runs.assign(throughput_rps=answered, overloaded=1.0 * (answered < offered)))
    assert "JPaxos is overloaded at 75,000 but not at 20,000" in found.sentence
    assert ["%" in fact.value for fact in found.facts[1:3]] == [False, False]


def test_points_without_replies_are_left_out_of_latencies() -> None:
    runs = faster(runs_of(clients=(3, 1000), repeats=1), "spaxos", 2)
    idle = runs["clients"] == 3
    runs = runs.assign(
        throughput_rps=runs["throughput_rps"].mask(idle, 0.0),
        latency_ms_mean=runs["latency_ms_mean"].mask(idle),
    )
    assert facts(findings_of(runs).sentence) == ["S-Paxos", "2.0", "JPaxos"]


def test_a_saturated_leader_is_the_reason() -> None:
    runs = faster(runs_of(clients=(10, 1000)), "spaxos", 2)
    bottleneck = runs["protocol"].map(
        {"jpaxos": "CPU of the leader", "spaxos": "CPU of every host"}
    )
    found = findings_of(runs.assign(busiest_resource=bottleneck))
    assert re.search("JPaxos.*leader.*CPU", found.sentence)
    assert re.search("S-Paxos.*CPU of every host", found.reason)
    assert "leader" not in findings_of(at_peak(runs, "CPU of every host")).sentence


def test_the_reason_names_leaders_if_they_limit_both_protocols() -> None:
    runs = faster(runs_of(("jpaxos", "multipaxos"), clients=(10, 1000)), "jpaxos", 2)
    found = findings_of(at_peak(runs, "CPU of the leader"))
    assert re.search("Both.*leader.*JPaxos", found.reason)


def test_a_fact_names_the_faster_protocol_if_it_differs() -> None:
    runs = pd.concat(
        [
            faster(runs_of(clients=(10, 100, 1000), replicas=(3,)), "spaxos", 2),
            faster(runs_of(clients=(10, 100, 1000), replicas=(5,)), "jpaxos", 3),
        ],
        ignore_index=True,
    )
    fact = fact_of(runs, "With", "5", "hosts")
    assert (fact.settings, facts(fact.value)) == ({"replicas": 5}, ["JPaxos", "3.0", "S-Paxos"])
    assert facts(fact.text) == ["30.0", "JPaxos", "10.0", "S-Paxos"]


def test_equal_peaks_do_not_hide_a_difference_with_fewer_clients() -> None:
    """With 500 clients JPaxos has 2.8 times the throughput, with 8,000 about the same."""
    clients = (3, 500, 8000)
    limited = faster(runs_of(clients=clients), "spaxos", 2).assign(egress_mbit_s=100.0)
    shared = at_peak(runs_of(clients=clients)).assign(case="this machine")
    rates = {"jpaxos": (2e3, 28e3, 29e3), "spaxos": (2e3, 10e3, 28e3)}
    shared["throughput_rps"] = [
        rates[protocol][clients.index(count)]
        for protocol, count in shared[["protocol", "clients"]].itertuples(index=False)
    ]
    fact = fact_of(pd.concat([limited, shared], ignore_index=True), "In", '"this')
    assert "same" in fact.value
    assert facts(fact.text)[-4:] == ["500", "JPaxos", "2.8", "S-Paxos"]


def test_latencies_at_equal_throughput_name_the_clients_that_it_takes() -> None:
    """Beyond the knee, latency only shows the number of clients. So 8,000 are not compared."""
    runs = runs_of(clients=(500, 1000, 8000), repeats=1)
    runs["throughput_rps"] = [50e3, 100e3, 101e3, 100e3, 200e3, 210e3]
    runs["latency_ms_mean"] = 1e3 * runs["clients"] / runs["throughput_rps"]
    fact = fact_of(runs, "100", "requests/s")
    assert facts(fact.text)[:4] == ["10.0", "JPaxos", "5.00", "S-Paxos"]
    assert facts(fact.text)[4:] == ["JPaxos", "1,000", "S-Paxos", "500"]


def test_overloaded_points_are_not_used_to_compare_latencies() -> None:
    runs = runs_of(clients=(10, 100, 1000), repeats=1).assign(throughput_rps=10_000.0)
    latency_ms = runs["clients"] / 10.0
    fact = fact_of(runs.assign(latency_ms_mean=latency_ms), "only", "10")
    assert facts(fact.text) == ["1.00"]


def test_only_valid_repeats_count() -> None:
    runs = runs_of(clients=(10,), repeats=3)
    bad = runs["repeat"] > runs["repeat"].min()
    found = findings_of(runs.assign(outcome=runs["outcome"].mask(bad, "no quorum")))
    assert "once" in found.conditions
    assert numbers(found.conditions)[-2:] == ["4", "6"]


def test_latencies_are_compared_at_similar_throughput() -> None:
    runs = faster(runs_of(clients=(10, 1000)), "spaxos", 1.02)
    slow = runs["protocol"] == "jpaxos"
    runs["latency_ms_mean"] = slow.map({True: 400.0, False: 200.0}) * (1 + (runs["clients"] > 10))
    fact = fact_of(runs, "10.0", "requests/s")
    assert facts(fact.value) == ["S-Paxos", "50%"]
    assert facts(fact.text) == ["800", "JPaxos", "400", "S-Paxos"]


def test_each_compared_latency_was_measured() -> None:
    """S-Paxos answers 10.4% more than JPaxos, and JPaxos 9.4% less than S-Paxos."""
    runs = faster(runs_of(clients=(10, 1000), repeats=1), "spaxos", 1.104)
    assert theme.MISSING_VALUE not in str(findings_of(runs).facts)


@pytest.mark.parametrize(
    ("latency_ms", "value"),
    [(400.0, ["JPaxos", "75%"]), (105.0, []), (50.0, ["S-Paxos", "50%"])],
)
def test_the_price_of_the_faster_protocol_is_its_latency_with_few_clients(
    latency_ms: float, value: list[str]
) -> None:
    """A single client does not count, because it is beside the leader."""
    runs = faster(runs_of(clients=(1, 3, 500, 1000)), "spaxos", 2)
    latencies = runs["protocol"].map({"jpaxos": 100.0, "spaxos": latency_ms})
    fact = fact_of(runs.assign(latency_ms_mean=latencies), "3", "clients")
    assert (facts(fact.value), fact.settings) == (value, {"clients": 3})


def test_the_number_of_open_loop_clients_is_not_called_a_low_load() -> None:
    runs = runs_of(clients=(200,)).assign(arrival_rate_rps=2000.0, throughput_rps=2000.0)
    assert not any("clients" in fact.settings for fact in findings_of(runs).facts)


def test_a_fact_says_up_to_which_load_nothing_is_gained() -> None:
    runs = faster(runs_of(clients=(10, 100, 1000)), "spaxos", 2)
    rate = runs["throughput_rps"].where(runs["clients"] == 1000, runs["clients"] * 10.0)
    fact = fact_of(runs.assign(throughput_rps=rate), "100", "clients")
    assert ("same" in fact.value, fact.settings) == (True, {"clients": 100})


def test_the_conditions_do_not_repeat_the_case_of_the_hosts() -> None:
    runs = runs_of(clients=(10, 1000))
    slow = runs.assign(case="100 Mbit/s hosts", egress_mbit_s=100.0, capacity_rps=1e9)
    both = pd.concat([runs.assign(case="fast"), slow], ignore_index=True)
    found = findings_of(at_peak(both).assign(capacity_rps=float("inf")))
    assert "100 Mbit/s hosts" in found.sentence, "the other case may have another winner"
    assert "100 Mbit/s hosts" not in found.conditions


def test_the_conditions_say_where_and_how_fast_modelled_hosts_really_ran() -> None:
    runs = runs_of(clients=(10, 1000)).assign(egress_mbit_s=100.0, nodes=1)
    runs["dilation"] = runs["protocol"].map({"jpaxos": 2.0, "spaxos": 4.0})  # It was repeated.
    conditions = findings_of(runs).conditions
    assert all(fact in conditions for fact in ("modelled", "one machine", "25 to 50%"))
    assert "machine" not in findings_of(runs.assign(backend="simulation")).conditions


def test_a_difference_that_a_late_machine_may_cause_may_be_noise() -> None:
    runs = faster(runs_of(clients=(3, 1000)), "spaxos", 2).assign(lag_ms=0.5)
    latencies = runs["protocol"].map({"jpaxos": 0.6, "spaxos": 1.0})
    fact = fact_of(runs.assign(latency_ms_mean=latencies), "3", "clients")
    assert "noise" in fact.value


def test_protocols_are_compared_up_to_the_last_load_that_both_have() -> None:
    runs = faster(runs_of(clients=(10, 100, 1000), repeats=1), "spaxos", 2)
    lost = runs.index[(runs["clients"] == 1000) & (runs["protocol"] == "spaxos")]
    found = findings_of(failed(runs, lost[0], outcome="no quorum", safety=""))
    assert facts(found.sentence) == ["100", "S-Paxos", "2.0", "JPaxos"]


def test_protocols_are_compared_at_equal_numbers_of_hosts() -> None:
    """They are equally fast here, but JPaxos lacks runs."""
    runs = pd.concat(
        [
            runs_of((protocol,), clients=(100,), replicas=(hosts,)).assign(
                throughput_rps=9000.0 / hosts
            )
            for protocol, sizes in (("jpaxos", (5, 9)), ("spaxos", (3, 5, 9, 15)))
            for hosts in sizes
        ],
        ignore_index=True,
    )
    found = findings_of(at_peak(runs))
    assert ("same" in found.sentence, numbers(found.sentence)) == (True, [])
    assert facts(found.reason)[:3] == ["JPaxos", "3", "15"]
    assert [fact.settings for fact in found.facts[:2]] == [{"replicas": 5}, {"replicas": 9}]


def test_protocols_with_different_settings_are_not_compared() -> None:
    runs = runs_of(clients=(10,))
    found = findings_of(runs.assign(window=runs["protocol"].map({"jpaxos": 1, "spaxos": 2})))
    assert found.comparison is None
    assert "same settings" in found.reason
    assert "times" not in found.sentence


@pytest.mark.long
def test_after_tuning_the_best_accepted_settings_of_each_protocol_are_compared(
    tmp_path: Path,
) -> None:
    """Each has settings of its own, so no two protocols have equal ones."""
    own = {"jpaxos": "window", "spaxos": "dissemination_window"}
    tables = [
        runs_of((protocol,), clients=(10, 100)).assign(
            **{key: window, "throughput_rps": window, "latency_ms_p99": window}
        )
        for protocol, key in own.items()
        for window in range(3, 13 if protocol == "spaxos" else 9)
    ]
    runs = at_peak(pd.concat(tables, ignore_index=True))
    found = findings_of(runs)
    assert facts(found.sentence) == ["S-Paxos", "1.50", "JPaxos"]
    assert "best settings" in found.conditions
    other = runs.assign(case="fast", throughput_rps=1000 / runs["throughput_rps"])
    of_cases = findings_of(pd.concat([runs, other], ignore_index=True))
    assert facts(of_cases.sentence) == facts(found.sentence)
    assert of_cases.facts[0].settings == {"case": "fast"}
    (tmp_path / "suite.toml").write_text("p99_ms_max = 10")
    found = find(runs, aggregate_repeats(runs), tmp_path)
    assert facts(found.sentence) == ["S-Paxos", "1.25", "JPaxos"]
    assert numbers(found.conditions)[-2:] == ["99", "10"]
    (tmp_path / "suite.toml").write_text("p99_ms_max = 1")
    found = find(runs, aggregate_repeats(runs), tmp_path)
    assert (found.comparison, facts(found.sentence)) == (None, ["99", "1"])


def test_a_single_protocol_is_compared_by_who_answers_reads() -> None:
    rows = [("log", 1.0, 4.0), ("leader", 1.1, 2.0), ("any_replica", 3.0, 4.1)]
    tables = [
        runs_of(("jpaxos",), clients=(10, 100)).assign(
            reads_from=reader, throughput_rps=1000 * rate, latency_ms_mean=latency_ms
        )
        for reader, rate, latency_ms in rows
    ]
    found = findings_of(at_peak(pd.concat(tables, ignore_index=True)))
    assert facts(found.sentence) == ["JPaxos", "1.00", "3.00"]
    assert re.search("highest.*any replica.*lowest.*log", found.reason)
    assert numbers(found.facts[-1].value) == ["2.00", "4.10"]


def test_a_single_protocol_is_shown_with_its_best_throughput() -> None:
    runs = runs_of(("jpaxos",), clients=(10,)).assign(throughput_rps=1234.0)
    assert facts(findings_of(runs).sentence) == ["JPaxos", "1.23"]


def test_without_a_valid_run_there_is_no_comparison() -> None:
    runs = runs_of(clients=(10,)).assign(outcome="no quorum")
    assert findings_of(runs).comparison is None
    assert "valid" in findings_of(runs).sentence


def test_after_faults_the_waits_of_clients_are_compared_in_each_case() -> None:
    """The protocols lead to the same time without a leader."""
    runs = runs_of(clients=(10,)).assign(faults="1 kill host leader", leaderless_s=0.2)
    waits_s = runs["protocol"].map({"jpaxos": 0.5, "spaxos": 0.3})
    silent = runs.assign(faults="1 pause host leader", case="silent crash", unavailability_s=0.7)
    both = [runs.assign(case="crash", unavailability_s=waits_s), silent]
    found = findings_of(pd.concat(both, ignore_index=True))
    assert facts(found.sentence) == ["0.300", "0.700", "S-Paxos", "0.500", "0.700", "JPaxos"]
    assert re.search("highest.*silent crash", found.reason)
    crash, _, leaderless, *_ = found.facts
    assert facts(crash.text) == ["0.300", "S-Paxos", "0.500", "JPaxos"]
    assert set(numbers(leaderless.text)) == {"0.200"}


def test_a_case_that_names_no_fault_is_added_to_the_name_of_the_fault() -> None:
    runs = runs_of(clients=(10,)).assign(faults="1 kill host leader", case="large batches")
    assert re.search("crash.*large batches", findings_of(runs).sentence)


def test_the_waits_of_many_protocols_are_given_as_a_range() -> None:
    one = runs_of(clients=(10,)).query("protocol == 'jpaxos'")
    one = one.assign(faults="1 kill host leader", leaderless_s=0.2)
    waits_s = {"jpaxos": 0.5, "spaxos": 0.3, "raft": 0.6, "pigpaxos": 0.4}
    runs = [one.assign(protocol=name, unavailability_s=wait_s) for name, wait_s in waits_s.items()]
    found = findings_of(pd.concat(runs, ignore_index=True))
    assert facts(found.sentence) == ["0.300", "S-Paxos", "0.600", "Raft"]
    assert facts(found.reason) == ["0.400", "PigPaxos", "0.500", "JPaxos", "0.200"]


def test_waits_after_faults_name_what_differs_between_them() -> None:
    """Large requests may wait for reasons of their own."""
    runs = runs_of(clients=(10,)).assign(faults="1 kill host leader", leaderless_s=0.2)
    small = runs.assign(request_bytes=100, unavailability_s=0.5)
    large = runs.assign(request_bytes=4000, unavailability_s=1.5)
    found = findings_of(pd.concat([small, large], ignore_index=True))
    assert "request size" in found.sentence
    by_size = [numbers(f"{fact.title} {fact.text}") for fact in found.facts[:2]]
    assert by_size == [["100", "0.500"], ["4,000", "1.50"]]
    slow = small.assign(profile="ethernet-10mbit")
    found = findings_of(pd.concat([small, slow], ignore_index=True))
    assert sorted(re.findall(r"profile = ([\w-]+)", repr(found))) == ["ethernet-10mbit", "none"]


def test_few_times_without_a_leader_are_shown_as_median_and_range() -> None:
    """The interval of their mean reached below 0 s."""
    runs = results_with_faults("2 kill host leader", protocols=("jpaxos", "spaxos"), repeats=3).runs
    found = findings_of(runs.assign(leaderless_s=[0.29, 0.29, 1.11] * 2))
    assert facts(found.reason) == ["0.290", "0.290", "1.11"]
    assert "1,000 ms" in found.conditions, "the timeout for suspecting the leader"


def test_in_regions_the_latencies_are_compared(tmp_path: Path) -> None:
    runs, tables = results_in_regions()
    write_results(tmp_path, runs, **tables)
    found = find(runs, aggregate_repeats(runs), tmp_path)
    assert re.search("3 hosts.*JPaxos.*Paris.*S-Paxos.*Tokyo", found.sentence)
    paris, _ = found.facts
    assert ("Paris" in paris.title, facts(paris.value)) == (True, ["JPaxos", "59%"])


def test_each_workload_has_its_own_comparison() -> None:
    runs = pd.concat(
        [
            faster(runs_of(clients=(10,)), "spaxos", times).assign(workload=name, case=name)
            for name, times in (("A", 2), ("B", 3))
        ],
        ignore_index=True,
    )
    found = findings_of(runs)
    assert re.search(r"\bB\b.*3\.0.*\bA\b.*2\.0", found.sentence)
    assert [(each.settings, numbers(each.value)) for each in found.facts[:2]] == [
        ({"case": "A"}, ["2.0"]),
        ({"case": "B"}, ["3.0"]),
    ]


def test_the_conditions_say_how_many_replies_were_checked() -> None:
    runs = runs_of(clients=(10,)).assign(completed=100.0)
    shares = {1.0: "all replies", 0.8765: "87.6%", 0.0: "."}
    for share, words in shares.items():
        found = findings_of(runs.assign(linearizability_checked=share))
        assert words in found.conditions
        assert ("linearizability" in found.conditions) == (share > 0)


def test_the_load_of_hosts_shows_the_resource_that_limits_each_protocol() -> None:
    runs = runs_of(clients=(1000,)).assign(egress_mbit_s=100.0, ingress_mbit_s=100.0)
    counters = counters_of(runs)
    is_spaxos = counters["run_id"].isin(runs.loc[runs["protocol"] == "spaxos", "run_id"])
    busy = {"network_bytes_in": 1e5 * is_spaxos, "network_bytes_out": 1e5 * ~is_spaxos}
    hosts = host_load(runs, counters.assign(**busy)).hosts
    assert {*zip(hosts["protocol"], hosts["resource"], strict=True)} == {
        ("jpaxos", "uplink"),
        ("spaxos", "downlink"),
    }


def test_followers_show_their_own_busiest_resource() -> None:
    """The leader's uplink is saturated, and theirs is idle."""
    runs = runs_of(("jpaxos",), clients=(1000,)).assign(egress_mbit_s=100.0, ingress_mbit_s=100.0)
    counters = counters_of(runs)
    leads = counters["host"] == 0
    busy = {"network_bytes_in": 5e4 * ~leads, "network_bytes_out": 1e5 * leads}
    hosts = host_load(runs, counters.assign(**busy)).hosts
    assert [*zip(hosts["leads"], hosts["resource"], strict=True)] == [
        (True, "uplink"),
        (False, "downlink"),
    ]


def test_the_load_of_hosts_is_that_of_the_compared_runs() -> None:
    runs = runs_of(clients=(10, 1000))
    comparison = findings_of(runs).comparison
    assert comparison is not None
    compared = compared_runs(runs, comparison)
    assert (set(compared["clients"]), len(compared)) == ({1000}, 6)
    load = host_load(compared, counters_of(compared))
    assert (load.resource, load.unit) == ("CPU", "cores")
    assert load.hosts.groupby("protocol")["leads"].sum().to_list() == [1, 1]


def test_the_size_in_a_key_value_store_is_that_of_a_record_and_not_of_a_request() -> None:
    tables = [
        faster(
            runs_of(("jpaxos", "spaxos", "multipaxos"), clients=(10, 100, 1000)), "spaxos", times
        ).assign(request_bytes=size, service="kv")
        for size, times in ((20, 2), (1000, 5))
    ]
    text = repr(findings_of(pd.concat(tables, ignore_index=True)))
    assert {*re.findall(r"(\w+?)s? (?:of|size =) [\d,]+ (?:and [\d,]+ )?bytes", text)} == {"record"}


def test_the_leader_has_a_bar_and_the_others_share_one() -> None:
    runs = faster(runs_of(clients=(10, 1000), replicas=(7,)), "spaxos", 2)
    comparison = findings_of(runs).comparison
    assert comparison is not None
    compared = compared_runs(runs, comparison)
    (bars,) = headline.host_usage(host_load(compared, counters_of(compared))).data
    assert list(bars.y) == [
        *("JPaxos, <b>leader</b>", "JPaxos, other hosts"),
        *("S-Paxos, <b>leader</b>", "S-Paxos, other hosts"),
    ]


def test_the_fastest_protocols_are_named_for_each_size_of_requests() -> None:
    """S-Paxos is nearly as good as Mandator for large requests."""
    points = pd.DataFrame({"request_bytes": [16, 16, 1024, 1024]})
    points["service"] = "null"
    points["protocol"] = ["mandator", "spaxos"] * 2
    points["throughput_rps"] = 900, 100, 500, 480
    few = points.assign(protocol="jpaxos", throughput_rps=9e9, replicas=3)
    text = fastest(pd.concat([few, points.assign(replicas=5)]))
    assert facts(text) == ["5", "Mandator", "16", "Mandator", "S-Paxos", "1,024"]


def test_hosts_that_ran_other_protocols_or_loads_are_compared_by_these() -> None:
    three = faster(runs_of(clients=(10, 100, 1000)), "spaxos", 2)
    five = runs_of(("jpaxos", "multipaxos"), replicas=(5,), clients=(10, 100, 1000))
    five = faster(five, "multipaxos", 3)
    lacks_load = (five["protocol"] == "multipaxos") & (five["clients"] == 100)
    renamed = five.replace({"protocol": {"jpaxos": "raft"}})
    swapped = five.replace({"protocol": {"multipaxos": "spaxos"}})
    for others in (five, renamed, swapped[~lacks_load]):
        found = findings_of(pd.concat([three, others], ignore_index=True))
        assert any(each.settings == {"replicas": 5} and "3.0" in each.value for each in found.facts)


def test_the_settings_that_were_run_last_are_compared(tmp_path: Path) -> None:
    """The terminal shows only these. The folder also has the runs before."""
    before = faster(runs_of(clients=(10, 1000)), "spaxos", 2)
    last = faster(runs_of(("jpaxos", "multipaxos"), clients=(10, 1000)), "jpaxos", 3)
    last = last.assign(replicas=5, run_id=last["run_id"] + "-last")
    runs = pd.concat([before, last], ignore_index=True)
    axes = {"protocol": ["jpaxos", "multipaxos"], "clients": [10, 1000]}
    settings = {"replicas": 5, "warmup_s": 2.0, "duration_s": 1.0}
    write_results(tmp_path, runs, Suite(name="synthetic", base=settings, axes=axes))
    shown = find(last, aggregate_repeats(last), tmp_path)
    assert facts(shown.sentence) == ["JPaxos", "3.0", "MultiPaxos"]
    found = find(runs, aggregate_repeats(runs), tmp_path)
    assert found.sentence == shown.sentence
    assert re.search("12 runs.*earlier", found.conditions)


def test_all_runs_are_compared_if_those_that_were_run_last_have_one_protocol(
    tmp_path: Path,
) -> None:
    runs = faster(runs_of(clients=(10, 1000)), "spaxos", 2)
    settings = {"protocol": "jpaxos", "warmup_s": 2.0, "duration_s": 1.0}
    write_results(
        tmp_path, runs, Suite(name="synthetic", base=settings, axes={"clients": [10, 1000]})
    )
    found = find(runs, aggregate_repeats(runs), tmp_path)
    assert facts(found.sentence) == ["S-Paxos", "2.0", "JPaxos"]


def test_all_runs_are_compared_if_those_that_were_run_last_have_failed(tmp_path: Path) -> None:
    before = faster(runs_of(clients=(10, 1000)), "spaxos", 2)
    last = before.assign(replicas=5, run_id=before["run_id"] + "-last", outcome="error")
    axes = {"protocol": ["jpaxos", "spaxos"], "clients": [10, 1000]}
    settings = {"replicas": 5, "warmup_s": 2.0, "duration_s": 1.0}
    runs = pd.concat([before, last], ignore_index=True)
    write_results(tmp_path, runs, Suite(name="synthetic", base=settings, axes=axes))
    found = find(runs, aggregate_repeats(runs), tmp_path)
    assert facts(found.sentence) == ["S-Paxos", "2.0", "JPaxos"]
    assert "earlier settings" not in found.conditions


def test_the_conditions_say_how_many_hosts_there_were() -> None:
    points = aggregate_repeats(runs_of(clients=(10,)).assign(backend="simulation"))
    assert "3 simulated hosts " in conditions(points)
    more = pd.concat([points, points.assign(replicas=7)])
    assert numbers(conditions(more))[:2] == ["3", "7"]
    assert "1 simulated host " in conditions(points.assign(replicas=1))
