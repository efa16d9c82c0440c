"""The headline of a sweep names what was varied, and where its result is largest and smallest."""

import math
import re
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

from dashboards.findings import Findings, find
from experiments.results.points import aggregate_repeats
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
    assert re.search("grows with the number of hosts.*hardly.*request size", found.reason)
    assert [fact.settings["replicas"] for fact in found.facts[:2]] == [7, 3]


def test_a_missed_peak_makes_its_gain_a_bound_and_is_named() -> None:
    runs = sweep_of(gain_by_hosts, replicas=[3, 5, 7], request_bytes=[100, 200])
    found = findings_of(below_peak(runs, "protocol == 'spaxos' and replicas == 7"))
    assert "2.0 to at least 6 times" in found.sentence
    assert "S-Paxos did not reach its peak with 7 hosts:" in found.reason


def test_a_gain_over_a_missed_peak_is_not_in_the_range() -> None:
    runs = sweep_of(gain_by_hosts, replicas=[3, 5, 7])
    found = findings_of(below_peak(runs, "protocol == 'jpaxos' and replicas == 7"))
    assert numbers(found.sentence) == ["2.0", "4.0"]
    assert "at most 6" in found.facts[2].value


def test_each_of_two_values_gets_its_own_sentence() -> None:
    runs = sweep_of(gain_by_hosts, disk=["ssd", "cloud-volume"])
    found = findings_of(below_peak(runs, "disk == 'cloud-volume'"))
    assert re.search(r"ssd, S-Paxos.* 2\.0 .*JPaxos\..*cloud-volume, neither", found.sentence)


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
    assert "falls with the number of hosts" in found.reason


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
    assert facts(found.sentence) == ["3.00", "6.00", "JPaxos", "3.00", "10.0", "S-Paxos"]
    assert "overloaded" in found.sentence
    assert "JPaxos is overloaded with 5 hosts and 200 requests/s" in found.reason


def test_points_without_faults_are_reported_beside_the_faults() -> None:
    runs = sweep_of(gain_by_hosts, faults=["", "1 kill host leader"]).assign(unavailability_s=0.5)
    found = findings_of(runs)
    assert "0.500" in numbers(found.sentence)
    assert (found.facts[0].settings, numbers(found.facts[0].value)) == ({"faults": ""}, ["2.0"])
