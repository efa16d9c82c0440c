"""A headline answers the question of its study. The runs are simulated."""

from pathlib import Path

import pytest

from tests.laws.drawn import stored
from tests.support.facts import facts, numbers

pytestmark = pytest.mark.slow

LINKS = {"profile": "tcp-10mbit", "request_bytes": 4000, "clients": 60, "window": 8}
BUSY = LINKS | {"batch_bytes_max": 8192, "warmup_s": 2, "duration_s": 4}


@pytest.mark.long
def test_after_a_fault_it_is_about_the_wait_of_each_variant(tmp_path: Path) -> None:
    load = {"network_delay_ms": 10, "clients": 1, "warmup_s": 0.1, "duration_s": 4}
    base = load | {"faults": "0.3 pause host 0", "client_timeout_ms": 200}
    _, results = stored(tmp_path, base, axes={"suspect_timeout_ms": [500, 2000]})
    sentence, waits = results.findings.sentence, sorted(results.points["unavailability_s"])
    shown = [float(each.replace(",", "")) for each in numbers(sentence)]
    assert shown == pytest.approx([waits[0], 500, waits[1], 2000], rel=0.01)


def test_many_subjects_get_bars_and_two_of_them_the_sentence(tmp_path: Path) -> None:
    base = {"network_delay_ms": 5, "clients": 1, "warmup_s": 0.2, "duration_s": 1}
    protocols = ["jpaxos", "spaxos", "raft", "pigraft", "sraft"]
    _, results = stored(tmp_path, base, axes={"protocol": protocols})
    assert len([each for each in facts(results.findings.sentence) if each[0].isalpha()]) == 2
    assert len([*results.figure().select_traces({"type": "bar"})]) == len(protocols)


@pytest.mark.long
def test_a_gain_names_the_crashes_that_it_no_longer_tolerates(tmp_path: Path) -> None:
    cases = {
        "small": {"request_bytes": 2000},
        "one": {},
        "many": {"groups": 0, "group_replicas": 3},
    }
    _, results = stored(tmp_path, BUSY | {"protocol": "raft", "replicas": 5}, cases=cases)
    assert "1 crash instead of 2" in results.findings.sentence


@pytest.mark.long
def test_a_peak_with_default_options_names_better_ones(tmp_path: Path) -> None:
    _, results = stored(tmp_path, BUSY | {"replicas": 5}, axes={"protocol": ["raft", "pigraft"]})
    assert "relay_groups=1" in results.findings.reason
