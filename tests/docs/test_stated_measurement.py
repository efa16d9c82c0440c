"""The peaks of real hosts in the README and the manual match the built-in measurement."""

import re

import pytest

from experiments.reproduction.paper_rules import ratios_by_hosts
from experiments.reproduction.real_hosts.peak_table import peak_rows
from experiments.reproduction.real_hosts.stored import built_in_measurement
from experiments.schema.phases import PHASES
from experiments.suite.measured_suites import LINKS, REPLICAS, UNLOADED
from experiments.text.numbers import spelled_out_times
from tests.docs.pages import blocks, read, rows, section

BUILT_IN = built_in_measurement()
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
    points = BUILT_IN.points[UNLOADED].query("replicas == 3 and accept_to == 'leader'")
    stated = {label: cells[:2] for label, *cells in rows(ON_LATENCY)}
    for phase in PHASES:
        assert stated[phase.label] == [f"{ms:.2f}" for ms in points[phase.column]]


@pytest.mark.parametrize("page", ["../README.md", "explanations/findings.md"])
def test_the_headline_has_its_ratios_for_links_and_for_cpus(page: str) -> None:
    most_hosts = BUILT_IN.hardware.hosts_apart_max  # The most that both suites have.
    ratios = (ratios_by_hosts(BUILT_IN.points, suite)[most_hosts] for suite in (LINKS, REPLICAS))
    stated = re.findall(r"(?:at least )?\d\.\d times", read(page))[:2]
    assert sorted(stated) == sorted(
        spelled_out_times(ratio._replace(low=ratio.value, high=ratio.value)) for ratio in ratios
    )


def test_the_headline_has_the_simulated_gain_and_price_of_the_findings() -> None:
    (answer,) = blocks(section(read("explanations/findings.md"), "At equal load"), "text")
    gain, price = re.findall(r"([\d.]+)\N{MULTIPLICATION SIGN}", answer)
    stated = re.findall(r"([\d.]+) times", section(read("../README.md"), "Headline result"))
    assert stated[-2:] == [price, gain]
