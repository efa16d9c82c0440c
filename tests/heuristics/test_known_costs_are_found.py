"""Calibration on simulated runs returns their costs within 10%, or reports them as undetermined."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from actors.protocols.config import HostLimits
from experiments.extras.calibration.system_fit import fit_runs
from experiments.model.capacity import capacity
from experiments.suite.run_config import config_of
from tests.heuristics.scoring import Corpus, scored_on
from tests.properties.drawn import PATIENT, Settings, stored

_NOT_MODELLED = (
    "profile",
    "disk",
    "dilation",
    "cores_per_host",
    "soft_quota_cores",
    "modelled_cores",
    "execution_threads",
)
LIMITS = [key for key in HostLimits.__struct_fields__ if key not in _NOT_MODELLED]


def mistakes(folder: Path, hosts: Settings, **parts: object) -> dict[str, tuple[float, ...]]:
    """Return the limits that calibration gets wrong without saying so: true and fitted values."""
    times = {"warmup_s": 1.0, "duration_s": 2.0, "window": 8, "batch_bytes_max": 16_000}
    times["heartbeat_interval_ms"] = (
        2000  # On hosts this slow, they would be a tenth of all messages.
    )
    _, results = stored(folder, PATIENT | times | hosts, **parts)
    model, _, fitted, costs, notes = fit_runs(results.runs, None, None, {})
    found = model.limits(costs, fitted)
    is_open = {key for key in LIMITS if key in costs and costs[key].is_open}
    is_open |= {key for key in LIMITS if key not in found and key in " ".join(notes)}
    if len(fitted) > 1:  # Even undetermined costs predict an unmeasured system's capacity.
        true = config_of(fitted[0].row | {"seed": 1, "replicas": 7, "crash_model": "crash_stop"})
        predicted_rps = capacity(replace(true, **found)).throughput_rps
        assert predicted_rps == pytest.approx(capacity(true).throughput_rps, rel=0.1)
    return {
        key: (hosts[key], found.get(key))
        for key in hosts.keys() & {*LIMITS} - is_open
        if found.get(key) != pytest.approx(hosts[key], rel=0.1)
    }


def wrong_costs(hosts: Settings, folder: Path) -> str | None:
    busy = {"clients": 100, "duration_s": 4.0}
    cases = {
        f"{replicas} {size}": busy | {"replicas": replicas, "request_bytes": size, **batches}
        for replicas in (3, 5)
        for size, batches in ((100, {"batch_delay_ms": 50}), (2000, {"batch_bytes_max": 4100}))
    }
    if "disk_mb_s" in hosts:
        assert {*LIMITS} <= hosts.keys(), "give the new limit a visible cost in the corpus"
        cases["alone"] = {"clients": 1, "request_bytes": 100}
    wrong = mistakes(folder, hosts, cases=cases)
    return f"true and fitted costs: {wrong}" if wrong else None


@pytest.mark.system
@scored_on("costs", misses=0, of=6)
def test_known_costs_are_found(corpus: Corpus, tmp_path_factory: pytest.TempPathFactory) -> None:
    """If a new limit of hosts fails here, give its field a trait, or read it in `hosts_of`."""
    corpus.score(lambda hosts: wrong_costs(hosts, tmp_path_factory.mktemp("costs")))


@pytest.mark.long
def test_a_sync_is_not_taken_for_the_time_to_write(tmp_path: Path) -> None:
    hosts = {"protocol": "raft", "profile": "tcp-100mbit", "request_bytes": 16_000, "window": 8}
    disk = {"crash_model": "full", "disk_sync_ms": 5, "disk_mb_s": 4, "batch_bytes_max": 65_507}
    assert mistakes(tmp_path, hosts | disk, axes={"clients": [1, 100]}) == {}


@pytest.mark.long
def test_groups_do_not_count_for_the_bandwidth_of_a_disk(tmp_path: Path) -> None:
    hosts = {"protocol": "raft", "profile": "tcp-100mbit", "replicas": 5, "request_bytes": 2000}
    disk = {"crash_model": "full", "disk_mb_s": 1, "clients": 100}
    cases = {"one": {}, "many": {"groups": 0, "group_replicas": 3}}
    assert mistakes(tmp_path, hosts | disk, cases=cases) == {}
