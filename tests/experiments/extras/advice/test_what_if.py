"""What an answer rests on: where a resource goes, and which assumptions decide."""

import pytest

from experiments.extras.advice.what_if import Quantity
from tests.experiments.extras.advice.questions import computed


def test_the_leaders_cpu_is_split_by_its_uses() -> None:
    leader = computed(cpu_us=150, execution_us=50, request_bytes=20).designs[0]
    expected = {"clients": 0.75, "execution": 0.25, "replication": 0}
    assert leader.spending == pytest.approx(expected, abs=0.01)


@pytest.mark.long
def test_the_uplink_of_a_leader_that_serves_reads_goes_to_its_clients() -> None:
    leader = computed(link_mbit_s=20, request_bytes=None, workload="ycsb-c").designs[0]
    assert leader.spending["clients"] > 0.9


def test_a_cpu_time_that_may_be_execution_is_named() -> None:
    advice = computed(cpu_us=200, request_bytes=1000)
    assert advice.recommended.name == "shared dissemination"
    (doubt,) = advice.doubts
    assert (doubt.quantity, doubt.value, doubt.design) == (
        Quantity.CPU_IS_EXECUTION,
        130,
        "one leader",
    )
    executed = computed(cpu_us=20, execution_us=180, request_bytes=1000)
    assert executed.recommended.name == "one leader"
    assert executed.table["gain"][2] == pytest.approx(1.1, abs=0.03)
    assert executed.doubts == []


def test_the_smallest_execution_share_that_changes_the_advice_is_named() -> None:
    """Four hosts of two cores serve 2 / (45 + 105 / 4 µs) = 28,000 requests/s: no reserve."""
    hosts = {"link_mbit_s": 10_000, "request_bytes": 200, "cpu_us": 150, "cores": 2}
    (doubt,) = computed(**hosts, load_rps=25_000, crashes=1).doubts
    assert doubt.quantity == Quantity.CPU_IS_EXECUTION
    assert 35 < doubt.value < 55


@pytest.mark.long
@pytest.mark.parametrize("load_rps", [20_000, 40_000, 90_000])
def test_asking_again_confirms_each_doubt(load_rps: int) -> None:
    fields = {
        Quantity.LINK: "link_mbit_s",
        Quantity.REQUEST: "request_bytes",
        Quantity.CPU: "cpu_us",
        Quantity.CORES: "cores",
    }
    asked = {"link_mbit_s": None, "request_bytes": None, "crashes": 2, "load_rps": load_rps}
    advice = computed(**asked)
    assert advice.doubts
    for doubt in advice.doubts:
        again = computed(**asked | {fields[doubt.quantity]: f"{doubt.value:g}"}).recommended
        assert (again.name if again else "") == doubt.design


@pytest.mark.long
@pytest.mark.parametrize(
    "asked",
    [
        {"load_rps": 80_000, "crashes": 2},
        {"replicas": 3, "cpu_us": 500, "request_bytes": 500, "load_rps": 6000, "crashes": 1},
        {"workload": "ycsb-c", "delay_ms": 10, "p99_ms": 3, "crashes": 0},
        {"workload": "ycsb-a", "delay_ms": 10, "p99_ms": 15, "crashes": 0},
    ],
)
def test_asking_again_confirms_each_hardware_upgrade(asked: dict[str, object]) -> None:
    fields = {
        Quantity.LINK: "link_mbit_s",
        Quantity.CORES: "cores",
        Quantity.DELAY: "delay_ms",
        Quantity.HOSTS: "replicas",
    }
    remedies = computed(**asked).remedies
    assert remedies
    for remedy in remedies:
        again = computed(**asked | {fields[remedy.quantity]: f"{remedy.value:g}"})
        assert again.recommended.name == remedy.design


def test_only_what_the_user_has_not_given_is_an_assumption() -> None:
    advice = computed({"modelled_cores": 2}, delay_ms="250 us", load_rps=1000)
    assert advice.assumptions == {
        Quantity.CPU: 12.7,
        Quantity.EXECUTION: 1.4,
        Quantity.HOSTS_DOWN: 2,
    }
