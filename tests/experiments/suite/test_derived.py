"""A disk makes the log durable, and regions get clients, unless the suite says otherwise."""

from pathlib import Path

import pytest

import paxoscope
from experiments.analysis.sweep_context import Baseline
from experiments.analysis.variation import swept_settings
from experiments.storage import store
from experiments.suite import Suite
from experiments.suite.run_config import RunConfig, first_conflict
from experiments.text.setting_names import value_texts_among

SHORT = {"backend": "simulation", "clients": 1, "window": 2, "warmup_s": 0.1, "duration_s": 0.1}


def point(**base) -> RunConfig:
    return next(Suite(name="a", base=base).points())


def run(folder: Path, **settings):
    file = folder / "a.toml"
    file.write_text(Suite(name="a", base=SHORT | {"network_delay_ms": 1}).to_toml())
    paxoscope.run(file, out=folder / "out", **settings)
    return store.read_runs(folder / "out")


@pytest.mark.parametrize("disk", [{"disk": "ssd"}, {"disk_sync_ms": 1}, {"disk_mb_s": 10}])
def test_a_disk_makes_the_log_durable_unless_the_crash_model_is_set(disk) -> None:
    assert point(**disk).crash_model == "full"
    assert point(**disk, crash_model="crash_stop").crash_model == "crash_stop"


def test_a_protocol_without_a_durable_log_still_runs_in_a_disk_sweep() -> None:
    assert not first_conflict(point(disk="ssd", protocol="unreplicated", replicas=1))


def test_regions_need_no_other_setting() -> None:
    config = point(regions="aws-2021", backend="simulation")
    assert config.client_actors == 5
    assert not first_conflict(config)
    assert point(regions="aws-2021", clients=2).client_actors == 2
    assert point(regions="aws-2021", client_actors=1).client_actors == 1


@pytest.mark.system
def test_each_disk_adds_its_sync_time_and_is_the_only_varied_setting(tmp_path: Path) -> None:
    runs = run(tmp_path, disk=["none", "ssd", "cloud-volume"])
    latency_ms = runs.set_index("disk")["latency_ms_mean"].to_dict()
    assert latency_ms == pytest.approx({"none": 4, "ssd": 4.5, "cloud-volume": 6}, rel=0.02)
    assert swept_settings(runs) == ["disk"]
    assert len(paxoscope.load(tmp_path / "out").table()) == 3
    assert "no sync" in value_texts_among("disk", ["none"], runs, Baseline())["none"]
    assert (
        "2 ms"
        in value_texts_among("disk", ["none"], runs.assign(crash_model="full"), Baseline())["none"]
    )


@pytest.mark.system
def test_a_dropped_override_no_longer_belongs_to_the_last_suite(tmp_path: Path) -> None:
    run(tmp_path, disk="ssd", crash_model="crash_stop")
    runs = run(tmp_path, disk="ssd")
    assert list(runs[runs["in_last_suite"]]["crash_model"]) == ["full"]


@pytest.mark.system
def test_a_sweep_shows_if_too_few_clients_leave_regions_empty(tmp_path: Path) -> None:
    runs = run(tmp_path, regions="a b 2, a c 2, b c 2", clients=[2, 3, 6])
    assert "client_actors" in swept_settings(runs)
    assert swept_settings(runs[runs["clients"] >= 3]) == ["clients"]
