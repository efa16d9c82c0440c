"""The peaks of real hosts in the README and the manual match the built-in measurement."""

import re

from experiments.reproduction.main_claim import ratios_by_hosts
from experiments.reproduction.of_real_hosts import scorecard
from experiments.reproduction.real_hosts.peak_table import peak_rows
from experiments.reproduction.real_hosts.stored import built_in_measurement
from experiments.schema.phases import PHASES
from experiments.suite.measured_suites import CLIENTS, LINKS, REPLICAS, UNLOADED
from tests.docs.pages import read, rows, section

BUILT_IN = built_in_measurement()
AT_LIGHT_LOAD = BUILT_IN.points[UNLOADED].query("replicas == 3 and accept_to == 'leader'")
ON_PEAKS = section(read("explanations/findings.md"), "On emulated hosts")
ON_LATENCY = section(
    read("internals/measurement.md"), "Why S-Paxos adds more than a third to the latency"
)


def test_the_findings_have_its_peaks_and_ratios() -> None:
    table = rows(ON_PEAKS)
    peaks = peak_rows(BUILT_IN.points)
    assert [list(row[-4:]) for row in table] == [
        [hosts, of_jpaxos[3].partition(" (")[0], rate.partition(" (")[0], gain]
        for of_jpaxos, (_, hosts, _, rate, gain, *_) in zip(peaks[::2], peaks[1::2], strict=True)
    ]


def test_the_manual_has_its_latency_breakdown() -> None:
    stated = {label: cells[:2] for label, *cells in rows(ON_LATENCY)}
    for phase in PHASES:
        assert stated[phase.label] == [f"{ms:.2f}" for ms in AT_LIGHT_LOAD[phase.column]]


def test_the_findings_have_the_client_counts_between_which_its_curves_cross() -> None:
    rates = BUILT_IN.points[CLIENTS].pivot_table("throughput_rps", "clients", "protocol")
    leads = rates["spaxos"] > rates["jpaxos"]
    assert f"between {rates.index[~leads].max():,} and {rates.index[leads].min():,}" in ON_PEAKS


def test_the_validation_has_its_model_errors() -> None:
    scores = {score["id"]: score for score in scorecard(BUILT_IN.hardware, BUILT_IN.points)}
    errors = re.findall(r"([+-]\d+%) \(", scores["real-model"]["ours"])
    stated = section(read("internals/validation.md"), "Our own protocols on emulated hosts")
    assert re.findall(r"[+-]\d+%", stated) == errors


def test_its_gains_are_within_the_ranges_of_the_readme() -> None:
    most_hosts = BUILT_IN.hardware.hosts_apart_max  # The most that both suites have.
    for suite, (low, high) in zip((REPLICAS, LINKS), ranges_of("The gain"), strict=True):
        assert low <= round(ratios_by_hosts(BUILT_IN.points, suite)[most_hosts].value, 1) <= high


def test_its_price_is_within_the_range_of_the_readme() -> None:
    jpaxos_ms, spaxos_ms = AT_LIGHT_LOAD["latency_ms_mean"]
    ((low, high),) = ranges_of("The price")
    assert low <= round(spaxos_ms / jpaxos_ms, 1) <= high


def ranges_of(label: str) -> list[tuple[float, float]]:
    """Return the ranges in the README's list item with this label."""
    (item,) = re.findall(rf"^- \*\*{label}:.*(?:\n  .*)*", read("../README.md"), re.MULTILINE)
    ends = re.findall(r"(\d+\.\d)\N{EN DASH}(\d+\.\d)", item)
    return [(float(low), float(high)) for low, high in ends]
