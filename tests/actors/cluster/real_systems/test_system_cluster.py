"""Real systems on the local Ray."""

import tempfile
from pathlib import Path
from typing import Any

import pytest

from actors.cluster.real_systems.process import FOLDER_PREFIX
from dashboards.paper.methods import methods
from dashboards.paper.references import PLAIN
from experiments.errors import RunFailed
from experiments.results import store
from experiments.runner.ray_backend import RayBackend
from experiments.suite.run_config import RunConfig
from tests.support import command, tutorial_system
from tests.support.on_ray import assert_nothing_is_left
from tests.support.real_systems import needs_etcd

pytestmark = pytest.mark.ray


def etcd_config(**settings: Any) -> RunConfig:
    return RunConfig(protocol="etcd", service="kv", kv_keys=10, clients=8, warmup_s=0.2, **settings)


@needs_etcd
def test_etcd_is_linearizable_if_its_leaders_are_killed_and_paused(live: RayBackend) -> None:
    faults = "0.3 kill host leader; +1.5 restart it; +0.2 pause host leader; +1.5 resume it"
    config = etcd_config(
        faults=faults,
        crash_model="full",
        heartbeat_interval_ms=50,
        suspect_timeout_ms=500,
        client_timeout_ms=500,
        duration_s=6,
    )
    result = live.run(config)
    assert (result.safety, result.linearizability_checked) == ("ok", 1)
    events, counters = result.tables["events"], result.tables["counters"]
    assert {"kill", "view", "restart", "recovered", "pause", "resume"} <= {*events["event"]}
    killed = events[events["event"] == "kill"].iloc[0]
    before = counters[(counters["time_s"] < killed["time_s"]) & (counters["leads"] == 1)]
    assert killed["target"] == f"host-{before.sort_values('time_s')['host'].iloc[-1]}"
    assert counters["unknown"].sum() > 0
    assert_nothing_is_left()


@needs_etcd
def test_a_host_that_does_not_start_shows_the_end_of_its_log(live: RayBackend) -> None:
    with pytest.raises(RunFailed, match="election-timeout"):  # It must be five heartbeats.
        live.run(etcd_config(replicas=1, suspect_timeout_ms=200))
    assert_nothing_is_left()


def test_the_tutorial_leads_to_a_report_and_leaves_nothing_behind(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    tutorial_system.write_files(tmp_path)
    with tempfile.TemporaryDirectory() as temporary:  # Ray needs a short path.
        monkeypatch.setenv("TMPDIR", temporary)
        settings = "--set", "clients=8", "--set", "duration_s=0.5"
        ended = command.run("run", "load.toml", *settings, "--out", "out", folder=tmp_path)
        assert not [*Path(temporary).glob(f"{FOLDER_PREFIX}*")]
    assert ended.code == 0, ended
    assert (tmp_path / "out" / "report.html").is_file()
    runs = store.runs(tmp_path / "out")
    (run,) = runs.to_dict("records")
    assert run["linearizability_checked"] == 1
    assert run["cpu_cores_leader_host"] > 0
    assert run["network_mbit_s_out_leader_host"] > 2 * run["network_mbit_s_out_other_hosts"] > 0
    paragraph = methods(runs, PLAIN)
    assert run["system_version"] in paragraph
    assert "batch_bytes_max" not in paragraph
