"""The measured numbers in the docs match what their commands give in virtual time."""

import re
from pathlib import Path

import pytest

import paxoscope
from tests.docs.pages import read, unwrapped

FINDINGS_PAGE = read("explanations/findings.md")
FINDINGS_TEXT = unwrapped("explanations/findings.md")
GAIN_ROW = re.compile(
    r"^\| (\d+ Gbit/s) \| ([\d,]+) bytes \| (\w+) \| ([\d.]+) \| ([\d.]+) \|$", re.MULTILINE
)

pytestmark = pytest.mark.release


def peaks(suite: str, out: Path, by: str, **settings: object):
    points = paxoscope.run(suite, out=out, parallel=1, loads_below_peak=0, **settings).points
    return points.set_index(by)


@pytest.mark.parametrize("row", GAIN_ROW.findall(FINDINGS_PAGE), ids=lambda row: " ".join(row[:2]))
def test_the_speedups_from_offloading(row: tuple[str, ...], tmp_path: Path) -> None:
    case, size, limit, *gains = row
    found = peaks("raft_relief", tmp_path, "protocol", case=case, request_bytes=size, replicas=5)
    assert found.loc["raft", "limited_by"] == limit
    rates = found["throughput_rps"] / found.loc["raft", "throughput_rps"]
    assert [rates["pigraft"], rates["sraft"]] == pytest.approx([*map(float, gains)], abs=0.1)


def test_the_peaks_with_the_costs_of_the_authors_jpaxos(tmp_path: Path) -> None:
    (row,) = re.findall(r"\(`java17`\) \| ([\d,]+) \| ([\d,]+) \| ([\d.]+) \|", FINDINGS_PAGE)
    *stated_rps, ratio = (float(cell.replace(",", "")) for cell in row)
    rates = peaks("java17_replicas", tmp_path, "protocol", replicas=11)["throughput_rps"]
    assert [rates["jpaxos"], rates["spaxos"]] == pytest.approx(stated_rps, rel=0.01)
    assert rates["spaxos"] / rates["jpaxos"] == pytest.approx(ratio, abs=0.05)


def test_the_latencies_at_low_load(tmp_path: Path) -> None:
    (stated,) = re.findall(
        r"takes ([\d.]+) ms with Raft, ([\d.]+) ms with relays and ([\d.]+) ms", FINDINGS_TEXT
    )
    found = peaks("raft_relief", tmp_path, "protocol", case="low load", replicas=5)
    means_ms = found.loc[["raft", "pigraft", "sraft"], "latency_ms_mean"]
    assert [*means_ms] == pytest.approx([*map(float, stated)], abs=0.02)


def test_the_speedup_from_relays_without_batching(tmp_path: Path) -> None:
    (gain,) = re.findall(r"relays give ([\d.]+) times the peak", FINDINGS_TEXT)
    settings = {"case": "1 Gbit/s", "request_bytes": 100, "replicas": 5, "batch_bytes_max": 1}
    found = peaks("raft_relief", tmp_path, "protocol", protocol=["raft", "pigraft"], **settings)
    rates = found["throughput_rps"]
    assert rates["pigraft"] / rates["raft"] == pytest.approx(float(gain), abs=0.1)


def test_the_speedup_if_any_replica_answers_reads(tmp_path: Path) -> None:
    (gain,) = re.findall(r"JPaxos reaches ([\d.]+) times its former peak throughput", FINDINGS_TEXT)
    found = peaks("reads", tmp_path, "reads_from", reads_from=["log", "any_replica"], repeats=1)
    rates = found["throughput_rps"]
    assert rates["any_replica"] / rates["log"] == pytest.approx(float(gain), abs=0.1)
