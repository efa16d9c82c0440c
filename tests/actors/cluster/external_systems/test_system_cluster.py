"""External systems on the local Ray."""

import re
import tempfile
from pathlib import Path
from typing import Any

import pytest

import paxoscope
from actors.cluster.external_systems.process import FOLDER_PREFIX
from experiments.analysis.sweep_context import NO_SUITE
from experiments.errors import RunFailed
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.storage import store, to_placement
from experiments.suite.run_config import RunConfig
from experiments.text.methods.paragraph import methods_paragraph
from experiments.text.methods.references import PLAIN
from tests.support import command, tutorial_system
from tests.support.external_systems import needs_etcd
from tests.support.on_ray import assert_nothing_is_left
from tests.support.safety import assert_safe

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
    assert_safe(result.safety)
    assert result.linearizability_checked == 1
    events, counters = result.tables["events"], result.tables["counters"]
    assert {"kill", "view", "restart", "recovered", "pause", "resume"} <= {*events["event"]}
    killed = events[events["event"] == "kill"].iloc[0]
    before = counters[(counters["time_s"] < killed["time_s"]) & (counters["leads"] == 1)]
    assert killed["target"] == f"host-{before.sort_values('time_s')['host'].iloc[-1]}"
    assert counters["unknown"].sum() > 0
    placement = to_placement(result.tables["placement"].to_dict("records"))
    (node,) = placement.nodes
    assert (node.replicas, len(node.client_actors)) == ((0, 1, 2), config.client_actors)
    assert placement.leader in node.replicas
    assert node.cpu_share > 0
    assert_nothing_is_left()


@pytest.mark.long
@needs_etcd
def test_a_host_that_does_not_start_shows_the_end_of_its_log(live: RayBackend) -> None:
    with pytest.raises(RunFailed, match="exited with code 2; its log ends: "):
        live.run(etcd_config(replicas=1, protocol_options="flags=--max-txn-ops=many"))
    assert_nothing_is_left()


FORGETFUL = """
repeats = 1
[base]
protocol = "tests.support.memory_store:SYSTEM"
replicas = 2
service = "kv"
kv_keys = 200
clients = 4
suspect_timeout_ms = 300
warmup_s = 0.3
duration_s = 3
faults = "0.5 kill host leader; +1 restart it"
"""


@pytest.mark.long
@pytest.mark.provokes_violation
def test_the_first_lines_say_how_long_writes_failed_and_which_was_lost(tmp_path: Path) -> None:
    """The only primary keeps its data in memory. It has one backup, and needs a third port."""
    (tmp_path / "forgetful.toml").write_text(FORGETFUL)
    ended = command.run("run", "forgetful.toml", "--out", "out", folder=tmp_path)
    (run,) = store.read_runs(tmp_path / "out").to_dict("records")
    assert ended.code == 1, ended
    assert 1 <= run["write_unavailability_s"] < 2.6
    first = " ".join(ended.out.splitlines()[:2])
    assert f"writes for {run['write_unavailability_s']:.1f} s" in first
    assert re.search(r"write of value \d+ to key \d+ was lost.*host 0 answered", first)
    kept = tmp_path / "out" / "unsafe" / run["run_id"]
    assert (kept / "host-0.log").read_text().count("listening") == 2
    assert "was lost" in paxoscope.judge(kept / "history.edn").reason


@pytest.mark.long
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
    runs = store.read_runs(tmp_path / "out")
    (run,) = runs.to_dict("records")
    assert run["linearizability_checked"] == 1
    assert run["cpu_cores_leader_host"] > 0
    assert run["network_mbit_s_out_leader_host"] > 2 * run["network_mbit_s_out_other_hosts"] > 0
    paragraph = methods_paragraph(runs, NO_SUITE, PLAIN)
    assert run["system_version"] in paragraph
    assert "batch_bytes_max" not in paragraph
