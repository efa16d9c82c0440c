"""What cannot be combined with groups."""

from pathlib import Path

import pytest

from experiments.suite.run_config import RunConfig, conflicts
from tests.support.simulated import point


@pytest.mark.parametrize(
    ("settings", "key"),
    [
        ({"groups": 3, "protocol": "spaxos"}, "groups"),
        ({"groups": 3, "protocol": "unreplicated", "replicas": 1}, "groups"),
        ({"groups": 3, "service": "kv", "kv_reads": "scan"}, "groups"),
        ({"groups": 2, "replicas": 5, "group_replicas": 3}, "groups"),
        ({"replicas": 5, "group_replicas": 3}, "groups"),
        ({"groups": 5, "replicas": 5, "group_replicas": 4}, "group_replicas"),
        ({"groups": 5, "replicas": 5, "group_replicas": 1}, "group_replicas"),
        ({"groups": 5, "group_replicas": 5}, "group_replicas"),
        ({"groups": 256, "clients": 20_000}, "clients"),
    ],
    ids=str,
)
def test_what_cannot_work_is_refused_once(settings: dict[str, object], key: str) -> None:
    assert [each for each, _ in conflicts(RunConfig(**settings))] == [key]


def test_an_external_system_has_no_groups() -> None:
    assert "groups" in dict(conflicts(RunConfig(protocol="etcd", service="kv", groups=3)))


def test_the_scans_of_a_named_workload_are_refused() -> None:
    assert "groups" in dict(conflicts(point(groups=3, workload="ycsb-e", network_delay_ms=1)))


def test_a_trace_without_scans_may_have_groups(tmp_path: Path) -> None:
    (trace := tmp_path / "trace.csv").write_text("operation,key,size\nput,a,10\nget,a,0\n")
    assert not [*conflicts(RunConfig(groups=3, service="kv", kv_trace=str(trace)))]
