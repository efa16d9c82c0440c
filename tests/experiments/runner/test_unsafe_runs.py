"""A violation of safety is reported by every reader, whatever else happened to its run."""

import pytest

import paxoscope
from experiments.runner import sweep
from experiments.runner.on_ray import machine_speed
from experiments.storage import store
from tests.support.fake_real_hosts import served

pytestmark = pytest.mark.provokes_violation

ONE_RUN = {"load": "", "clients": 4, "protocol": "jpaxos", "repeats": 1, "duration_s": 2}
VIOLATION = "replicas diverged"


def unsafe(config):
    return served(config)._replace(safety=VIOLATION)


def assert_reported(results: paxoscope.Results) -> None:
    assert results.failures["safety"].tolist() == [VIOLATION]
    assert "unsafe-run" in set(results.warnings["rule"])
    assert not {"invalid-run", "machine-too-slow"} & set(results.warnings["rule"])


@pytest.mark.parametrize("mishap", ["stall", "edited file", "unusable tables"])
def test_no_mishap_hides_a_violation_or_gets_it_repeated(hosts, monkeypatch, mishap) -> None:
    with monkeypatch.context() as patch:
        if mishap == "stall":
            patch.setattr(machine_speed, "stall_s", lambda *_: 1.0)
            hosts.behave = lambda config: machine_speed.invalidate_if_late(config, unsafe(config))
        elif mishap == "edited file":
            patch.setattr(sweep, "has_changed_files", lambda _: True)
            hosts.behave = unsafe
        else:
            hosts.behave = lambda config: unsafe(config)._replace(tables={})
        assert_reported(hosts.run(**ONE_RUN))
    hosts.behave = served
    assert_reported(hosts.run(**ONE_RUN))
    assert not hosts.ran


def test_a_violation_that_release_2_stored_as_a_stall_is_reported(hosts) -> None:
    hosts.behave = unsafe
    hosts.run(**ONE_RUN)
    stalled = store.all_runs(hosts.folder).assign(outcome="the machine stood still")
    stalled.to_parquet(hosts.folder / store.RUNS_FILE)
    assert_reported(paxoscope.load(hosts.folder))
