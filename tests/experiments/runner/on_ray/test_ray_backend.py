"""The backend for Ray, on a local Ray."""

import os
import re
import signal
import sys
from contextlib import suppress
from pathlib import Path

import numpy as np
import pandas as pd
import psutil
import pytest
import ray

from actors.cluster import cluster_status, ray_nodes
from actors.protocols.clients.latency_histogram import bucket_value_s
from actors.protocols.registry import PROTOCOLS
from actors.transport.clock import TIMER_RESOLUTION_S
from experiments.errors import ConnectionFailed, RunFailed, Terminated
from experiments.metrics.run_metrics import run_metrics
from experiments.metrics.run_result import RunResult
from experiments.metrics.stopping_rule import StoppingRule
from experiments.runner import run_rows
from experiments.runner.on_ray.machine_speed import invalidate_if_late
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.on_ray.ray_connection import RayConnection
from experiments.runner.suite_plan import pending_runs
from experiments.schema.bottleneck import Cause
from experiments.schema.tables import EVENTS_COLUMNS, TABLES
from experiments.storage import environment, store
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, expand
from experiments.suite.run_config import BIN_S, RunConfig
from tests.support.fake_backend import measured
from tests.support.fixed_runs import run_all
from tests.support.on_ray import TIMEOUT_S, assert_nothing_is_left, run_until_valid
from tests.support.own_protocols import imported
from tests.support.recorded_sweep import Recorder
from tests.support.safety import assert_safe

pytestmark = pytest.mark.ray

SHORT = {"warmup_s": 0.1, "duration_s": 0.3, "cooldown_s": 0.0, "clients": 8}


def test_a_run_with_coordinators_is_safe_and_measured(live: RayBackend) -> None:
    config = RunConfig(protocol="spaxos", client_actors=2, service="kv", kv_writes="put", **SHORT)
    measured = live.run(config)
    assert_safe(measured.safety)
    assert measured.outcome == "ok"
    assert measured.linearizability_checked == 1.0
    _assert_tables_are_as_documented(config, measured)
    numbers = run_metrics(config, measured.tables)
    assert numbers["throughput_rps"] > 0
    assert 0 < numbers["latency_ms_p50"] <= numbers["latency_ms_p99"]
    assert numbers["in_flight_last_third"] > 0
    assert numbers["cpu_cores_busiest_client_actor"] > 0
    assert 0 <= measured.background_cpu_share <= 1
    assert_nothing_is_left()


def test_a_run_ends_as_soon_as_it_has_a_steady_window(
    live: RayBackend, monkeypatch: pytest.MonkeyPatch
) -> None:
    def suffices(_rule: StoppingRule, _latencies: object, window: range, _bins_max: int) -> bool:
        """Converge after two seconds, however busy this machine is."""
        return window.stop >= 20

    monkeypatch.setattr(StoppingRule, "_suffices", suffices)
    config = RunConfig(**SHORT | {"duration_s": 60.0, "run_length": "as_needed"})
    measured = live.run(config)
    assert_safe(measured.safety)
    assert measured.outcome == "ok"
    assert 0.5 <= measured.window_start_s < measured.window_s < 30
    assert run_metrics(measured.measured_config(config), measured.tables)["p99_interval_share"] > 0


def _assert_tables_are_as_documented(config: RunConfig, measured: RunResult) -> None:
    for name, columns in TABLES.items():
        table = measured.tables[name]
        assert list(table.columns[: len(columns)]) == list(columns)
        always_known = [key for key in columns if not key.startswith(("link_", "network_"))]
        assert table[always_known].notna().all(axis=None)
    timeline, counters = measured.tables["timeline"], measured.tables["counters"]
    assert timeline["completed"].sum() == measured.tables["latency"]["count"].sum() > 0
    actors = counters.drop_duplicates("actor").groupby("role")["host"].agg(sorted).to_dict()
    hosts = list(range(config.replicas))
    coordinators = {"coordinator": hosts} if PROTOCOLS.find(config.protocol).coordinator else {}
    assert actors == {"replica": hosts, "client_actor": [-1] * config.client_actors} | coordinators
    assert sorted(measured.tables["placement"]["actor"]) == sorted(set(counters["actor"]))
    for column, version in environment.describe().items():
        if column in TABLES["placement"]:
            assert set(measured.tables["placement"][column]) == {version}
    assert measured.version_mismatch == ""
    answered = timeline.groupby("client_actor")["completed"].sum()
    assert (answered > 0).sum() == len(actors["client_actor"])
    assert not counters.duplicated(["actor", "bin"]).any()
    cpu_s = counters.groupby("actor")["cpu_s"].sum()
    assert (cpu_s > 0).all()


def test_a_stale_read_makes_a_run_invalid(live: RayBackend) -> None:
    config = RunConfig(
        protocol=imported("tests.support.deliberate_bugs:STALE_PROTOCOL"),
        reads_from="any_replica",
        service="kv",
        kv_writes="put",
        kv_keys=1,
        **SHORT,
    )
    measured = live.run(config)
    assert measured.safety.startswith("not linearizable: a client read a stale value of key 0")
    assert measured.evidence.keys() == {"history.edn"}


@pytest.mark.long
def test_replies_take_as_long_as_the_round_trips_between_regions(live: RayBackend) -> None:
    """The leader is in Paris, and Ohio is the nearest other region."""
    regions = "paris tokyo 60, paris ohio 20, tokyo ohio 50"
    run, measured, _ = run_until_valid(live, RunConfig(regions=regions, client_actors=3, **SHORT))
    _assert_tables_are_as_documented(run.config, measured)
    fastest = measured.tables["latency"].groupby("client_actor")["bucket"].min().to_numpy()
    round_trips_s = np.array([20, 80, 40]) / 1000  # To the leader, and from it to Ohio.
    early_s = 4 * TIMER_RESOLUTION_S  # Each of the four messages on the way may be early.
    assert (1.01 * bucket_value_s(fastest) >= round_trips_s - early_s).all()  # Buckets are 2% wide.


def test_large_messages_are_safe_with_ray_calls_as_transport(live: RayBackend) -> None:
    """Ray sends more than 100 KiB through its object store, which may change the order."""
    settings = {**SHORT, "duration_s": 1.0, "request_bytes": 150_000}
    config = RunConfig(transport="ray", **settings)
    measured = live.run(config)
    assert_safe(measured.safety)
    assert measured.outcome == "ok"
    _assert_tables_are_as_documented(config, measured)
    totals = measured.tables["counters"].groupby("actor")[["calls_in", "calls_out"]].sum()
    assert (totals > 0).all(axis=None)
    assert measured.tables["counters"]["frames_rejected"].sum() == 0
    assert_nothing_is_left()


@pytest.mark.long
def test_a_null_actor_is_measured_like_a_protocol(live: RayBackend) -> None:
    config = RunConfig(
        protocol="unreplicated", replicas=1, transport="ray", backend="null_actor", **SHORT
    )
    measured = live.run(config)
    assert_safe(measured.safety)
    assert measured.outcome == "ok"
    _assert_tables_are_as_documented(config, measured)
    numbers = run_metrics(config, measured.tables)
    assert numbers["throughput_rps"] > 0
    assert numbers["cpu_us_per_request_leader_host"] > 0
    assert_nothing_is_left()


def test_a_null_actor_runs_only_on_nodes_for_hosts(live: RayBackend) -> None:
    config = RunConfig(
        protocol="unreplicated",
        replicas=1,
        transport="ray",
        backend="null_actor",
        host_labels="is=a",
        **SHORT,
    )
    with pytest.raises(RunFailed, match="hosts need 1 CPUs with is=a, the cluster has 0"):
        live.run(config)
    assert_nothing_is_left()


def test_faults_happen_in_the_window_and_are_in_the_tables(live: RayBackend) -> None:
    config = RunConfig(
        clients=8,
        client_actors=2,
        arrival_rate_rps=200.0,
        warmup_s=0.5,
        duration_s=3.0,
        cooldown_s=0.0,
        suspect_timeout_ms=300.0,
        client_timeout_ms=300.0,
        faults="0.3 kill host leader; 0.5 kill client_actor 1",
    )
    measured = live.run(config)
    assert_safe(measured.safety)
    assert measured.outcome == "ok"
    events = measured.tables["events"]
    assert list(events.columns) == list(EVENTS_COLUMNS)
    happened = dict(zip(events["event"], events["target"], strict=True))
    assert {"kill", "view"} == happened.keys()
    kills = events[events["event"] == "kill"]
    host, client_actor = kills["target"]
    assert client_actor == "client_actor-1"
    leader = int(host.removeprefix("host-"))
    other = (leader + 1) % 3
    assert kills["time_s"].between(config.warmup_s + 0.3, config.load_s).all()
    sampled_s = measured.tables["counters"].groupby("actor")["time_s"].max()
    # The samples from before the kills are there.
    assert config.warmup_s < sampled_s[f"replica-{leader}"] < sampled_s[f"replica-{other}"]
    assert config.warmup_s < sampled_s["client_actor-1"] < sampled_s["client_actor-0"]
    assert set(measured.tables["timeline"]["client_actor"]) == {0, 1}
    assert run_metrics(config, measured.tables)["unavailability_s"] > 0


@pytest.mark.long
def test_an_exception_in_a_service_fails_its_run_but_not_the_sweep(
    live: RayBackend, tmp_path: Path
) -> None:
    own = imported("tests.support.deliberate_bugs:FAILING_SERVICE")
    suite = Suite(name="s", base=SHORT | {"replicas": 1}, axes={"service": [own, "null"]})
    with ResultsWriter(tmp_path, suite) as writer:
        run_all(suite, expand(suite), backend=live, results=writer, observers=[])
    rows = store.read_runs(tmp_path).set_index("service")
    assert rows.loc["null", "outcome"] == "ok"
    assert re.fullmatch(
        r"replica-\d stopped: ZeroDivisionError: \d / 0 .*", rows.loc[own, "outcome"]
    )
    assert rows.loc[own, "throughput_rps"] != rows.loc[own, "throughput_rps"]  # nan
    assert_nothing_is_left()


def test_a_strict_spread_on_one_machine_is_a_failed_run(live: RayBackend) -> None:
    with pytest.raises(RunFailed, match="strict_spread needs 3 nodes, the cluster has 1"):
        live.run(RunConfig(placement="strict_spread", **SHORT))


def test_a_local_ray_listens_on_the_loopback_interface_only(live: RayBackend) -> None:
    """Anyone who reaches Ray can run code."""
    children = psutil.Process().children()
    parts = [each for each in children if each.name() in {"gcs_server", "raylet"}]
    assert len(parts) == 2
    listening = set()
    for process in (*parts, *parts[0].children(recursive=True), *parts[1].children(recursive=True)):
        with suppress(psutil.NoSuchProcess):  # A worker may end meanwhile.
            for connection in process.net_connections("tcp"):
                if connection.status == psutil.CONN_LISTEN:
                    listening.add(connection.laddr.ip.removeprefix("::ffff:"))
    assert listening == {"127.0.0.1"}


def test_signals_to_the_process_group_of_the_command_do_not_reach_ray(live: RayBackend) -> None:
    """A command that is ended by `timeout` needs Ray to clean up."""
    children = {process.name(): process.pid for process in psutil.Process().children()}
    assert os.getpgrp() not in {os.getpgid(children[name]) for name in ("gcs_server", "raylet")}


def test_ctrl_c_while_ray_starts_takes_effect_after_the_start(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """An interrupted start would leave processes behind for a minute."""
    steps = []

    def start(**_: object) -> None:
        signal.raise_signal(signal.SIGINT)
        steps.append("started")

    def stop() -> None:
        steps.append("stopping")
        signal.raise_signal(signal.SIGINT)
        steps.append("stopped")

    monkeypatch.setattr(ray, "is_initialized", lambda: False)
    monkeypatch.setattr(ray, "init", start)
    monkeypatch.setattr(ray, "shutdown", stop)
    before = signal.getsignal(signal.SIGINT)
    with pytest.raises(KeyboardInterrupt):
        RayBackend().__enter__()
    assert steps == ["started", "stopping", "stopped"]
    assert signal.getsignal(signal.SIGINT) is before


def test_sigterm_while_ray_starts_takes_effect_after_the_start(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Ray would install its own handler, and end this process in the middle of the start."""
    steps = []

    def start(**_: object) -> None:
        ray._private.utils.set_sigterm_handler(lambda number, _: sys.exit(number))
        signal.raise_signal(signal.SIGTERM)
        steps.append("started")

    monkeypatch.setattr(ray, "is_initialized", lambda: False)
    monkeypatch.setattr(ray, "init", start)
    monkeypatch.setattr(ray, "shutdown", lambda: steps.append("stopped"))
    with pytest.raises(Terminated):
        RayBackend().__enter__()
    assert steps == ["started", "stopped"]


def test_a_ray_that_starts_too_slowly_is_started_again(monkeypatch: pytest.MonkeyPatch) -> None:
    steps = []

    def start(**_: object) -> None:
        steps.append("started")
        if len(steps) == 1:
            raise Exception("The node timed out during startup.")  # As Ray does.

    monkeypatch.setattr(ray, "is_initialized", lambda: False)
    monkeypatch.setattr(ray, "init", start)
    monkeypatch.setattr(ray, "shutdown", lambda: steps.append("stopped"))
    with RayConnection():
        pass
    assert steps == ["started", "started", "stopped"]


def test_a_failed_start_of_ray_is_reported_and_leaves_no_process(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    started: list[psutil.Process] = []

    def start(**_: object) -> None:
        started.append(psutil.Popen(["sleep", "600"]))
        raise Exception("The node timed out\nduring startup.")  # As Ray does.

    before = psutil.Popen(["sleep", "600"])
    monkeypatch.setattr(ray, "is_initialized", lambda: False)
    monkeypatch.setattr(ray, "init", start)
    monkeypatch.setattr(ray, "shutdown", lambda: None)
    try:
        with pytest.raises(RunFailed, match="a local Ray: The node timed out during startup"):
            RayBackend().__enter__()
        assert psutil.wait_procs(started, TIMEOUT_S)[1] == []
        assert before.is_running()
    finally:
        for process in (before, *started):
            with suppress(psutil.NoSuchProcess):
                process.kill()
                process.wait()


# --- Retries ------------------------------------------------------------------------------------


DOUBLINGS_MAX = 5
LIMITED = Suite(name="s", base=SHORT | {"profile": "ethernet-100mbit", "dilation": 2})


class Machine:
    """Replaces Ray by a machine that is fast enough from the dilation `keeps_up_from`.

    Ray dies during the first `deaths` runs. It can be restarted if it `is_own`.
    """

    def __init__(self, keeps_up_from: float = 1, deaths: int = 0, is_own: bool = True) -> None:
        self.dilations: list[float] = []
        self.is_ray_there = True
        self._keeps_up_from = keeps_up_from
        self._deaths = deaths
        self._is_own = is_own

    def run(self, config: RunConfig, _run_id: str) -> RunResult:
        self.dilations.append(config.dilation)
        if len(self.dilations) <= self._deaths:
            self.is_ray_there = False
            raise RunFailed("replica-0 died")
        if config.dilation >= self._keeps_up_from:
            return measured(config)
        late = measured(config, "too late")
        counters = late.tables["counters"].assign(samples=1, sampled_late_s=0.005)
        return late._replace(tables={**late.tables, "counters": counters})

    def _run_together(self, configs: dict[str, RunConfig]) -> list[RunResult]:
        return [self.run(config, run_id) for run_id, config in configs.items()]

    def renew(self) -> None:
        if not self._is_own:
            raise ConnectionFailed("Ray has stopped answering")
        self.is_ray_there = True

    def sweep(
        self, folder: Path, monkeypatch: pytest.MonkeyPatch, suite: Suite = LIMITED
    ) -> Recorder:
        """Run the missing runs of a suite."""
        backend, recorder = RayBackend(), Recorder()
        monkeypatch.setattr(backend, "_run_together", self._run_together)
        monkeypatch.setattr(backend._connection, "renew", self.renew)
        monkeypatch.setattr(ray_nodes, "is_ray_there", lambda: self.is_ray_there)
        monkeypatch.setattr(ray_nodes, "CHECK_AGAIN_S", 0.0)
        monkeypatch.setattr(cluster_status, "autoscaler_report", lambda: None)
        monkeypatch.setattr(ray_nodes, "answering_nodes", dict)
        with ResultsWriter(folder, suite) as writer:
            runs = pending_runs(suite, writer)
            run_all(suite, runs, backend=backend, results=writer, observers=[recorder])
        return recorder


def test_a_run_that_falls_behind_is_retried_with_more_dilation(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine = Machine(keeps_up_from=8)
    reports = [reason for reason, _ in machine.sweep(tmp_path, monkeypatch).reports]
    assert machine.dilations == [2, 4, 8]
    reason = "this machine was too slow; repeating it with dilation={}"
    assert reports == ["started", reason.format(4), "started", reason.format(8), "started", "ok"]
    (row,) = store.read_runs(tmp_path).to_dict("records")
    assert (row["outcome"], row["dilation"]) == ("ok", 8)
    assert machine.sweep(tmp_path, monkeypatch).reports == []


def test_a_run_stays_invalid_if_more_dilation_does_not_help(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine = Machine(keeps_up_from=1000)
    machine.sweep(tmp_path, monkeypatch)
    assert machine.dilations == [2 * 2**doublings for doublings in range(DOUBLINGS_MAX + 1)]
    assert store.read_runs(tmp_path)["outcome"].to_list() == ["too late"]


class BusyMachine(Machine):
    """Is never late. In real time, each replica would keep `cores` busy."""

    def __init__(self, cores: float, background_share: float = 0.0, uplink: float = 0.8) -> None:
        super().__init__()
        self._uplink = uplink
        self._cores = cores
        self._background_share = background_share

    def run(self, config: RunConfig, _run_id: str) -> RunResult:
        found = super().run(config, _run_id)
        sent = self._uplink * config.egress_mbit_s * 1e6 / 8 * BIN_S
        counters = found.tables["counters"].assign(
            cpu_s=self._cores * BIN_S, network_bytes_out=sent, network_bytes_in=0.0
        )
        tables = {**found.tables, "counters": counters}
        return found._replace(tables=tables, background_cpu_share=self._background_share, nodes=1)


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    ("cores", "uplink", "dilations", "limit"),
    [
        (0.1, 0.8, [2], Cause.CLIENTS),
        (0.41, 0.8, [2, 4], Cause.CLIENTS),
        (1.0, 0.8, [2, 4], Cause.CLIENTS),
        (1000.0, 0.8, [2, 4], Cause.MACHINE),
        (1000.0, 0.1, [2], Cause.MACHINE),
    ],
)
def test_modelled_hosts_are_slowed_down_once_if_the_machine_keeps_them_from_their_peak(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, *, cores, uplink, dilations, limit
) -> None:
    """Three replicas share one core. The last result is valid, even if that core limited it."""
    for module in (run_rows, environment):
        monkeypatch.setattr(module, "available_cores", lambda: 1)
    machine = BusyMachine(cores, uplink=uplink)
    machine.sweep(tmp_path, monkeypatch)
    assert machine.dilations == dilations
    (row,) = store.read_runs(tmp_path).to_dict("records")
    assert (row["outcome"], row["limited_by"]) == ("ok", limit)


def test_a_run_is_not_slowed_down_if_other_programs_saturate_the_machine(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine = BusyMachine(0.1, background_share=0.9)
    machine.sweep(tmp_path, monkeypatch)
    assert machine.dilations == [2]
    assert store.read_runs(tmp_path)["limited_by"].to_list() == [Cause.MACHINE]


def test_unmodelled_hosts_are_not_slowed_down(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine = BusyMachine(0.5)
    for module in (run_rows, environment):
        monkeypatch.setattr(module, "available_cores", lambda: 1)
    machine.sweep(tmp_path, monkeypatch, Suite(name="s", base=SHORT))
    assert machine.dilations == [1]
    assert store.read_runs(tmp_path)["limited_by"].to_list() == [Cause.MACHINE]


class PausedMachine(Machine):
    """Stalls for the whole window of each run."""

    def run(self, config: RunConfig, _run_id: str) -> RunResult:
        found = super().run(config, _run_id)
        end_s = config.warmup_s + config.duration_s
        counters = found.tables["counters"].assign(samples=1, sampled_late_s=0.0)
        late = counters.groupby("actor").tail(1)
        late = late.assign(time_s=end_s + 20.0, sampled_late_s=20.0 + config.duration_s)
        tables = {**found.tables, "counters": pd.concat([counters, late], ignore_index=True)}
        return invalidate_if_late(config, found._replace(tables=tables))


def test_a_run_on_a_paused_machine_is_retried_at_the_same_speed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine = PausedMachine()
    reports = [reason for reason, _ in machine.sweep(tmp_path, monkeypatch).reports]
    assert machine.dilations == [2] * (DOUBLINGS_MAX + 1)
    assert re.fullmatch(
        r"the machine stood still for \S+ s of the window; repeating it", reports[1]
    )


def test_a_run_during_which_the_machine_stalled_is_invalid() -> None:
    """On unmodelled hosts, too: their throughput would be too low."""
    assert "stood still" in PausedMachine().run(RunConfig(**SHORT), "").outcome


@pytest.mark.sampled(every=5)
@pytest.mark.parametrize(
    ("uplink", "queued", "latency_s", "lag_ms", "is_valid"),
    [
        (0.5, 0, 0.062, 0.9, True),
        (0.5, 0, 0.062, 3.0, False),
        (0.5, 0, 0.5, 3.0, True),
        (0.5, 10**6, 0.5, 3.0, False),
        (1.0, 0, 0.062, 3.0, True),
        (1.0, 0, 0.062, 9.0, False),
    ],
)
def test_a_lag_makes_a_run_invalid_only_if_it_changes_the_results(
    uplink: float, queued: int, latency_s: float, lag_ms: float, is_valid: bool
) -> None:
    """At a saturated uplink, late requests wait less. At a full window, they delay all others."""
    (run,) = expand(LIMITED)
    found = BusyMachine(0.1, uplink=uplink).run(run.config, "")
    bucket = np.searchsorted(bucket_value_s(np.arange(1000)), latency_s)
    tables = {
        "latency": found.tables["latency"].assign(bucket=bucket),
        "counters": found.tables["counters"]
        .assign(handed_over=1, late_s=lag_ms / 1e3, samples=1, sampled_late_s=0.0)
        .assign(batches=1, batch_bytes=65_000, batch_requests=2300, batcher_requests=queued),
    }
    found = found._replace(tables={**found.tables, **tables})
    assert (invalidate_if_late(run.config, found).outcome == "ok") == is_valid


def test_an_unsafe_run_is_never_retried(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    machine = Machine()
    monkeypatch.setattr(
        machine, "run", lambda config, _: measured(config, "too late", "executed twice")
    )
    machine.sweep(tmp_path, monkeypatch)
    assert store.read_runs(tmp_path)["safety"].to_list() == ["executed twice"]


def test_a_run_during_which_ray_dies_is_retried_on_a_new_ray(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    recorder = Machine(deaths=1).sweep(tmp_path, monkeypatch)
    reason = "Ray died and was restarted; repeating it"
    assert [report for report, _ in recorder.reports] == ["started", reason, "started", "ok"]


@pytest.mark.parametrize(("deaths", "is_own"), [(1, False), (2, True)])
def test_a_sweep_stops_without_a_row_for_the_run_that_has_lost_ray_for_good(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, deaths: int, is_own: bool
) -> None:
    with pytest.raises(ConnectionFailed, match="Ray "):
        Machine(deaths=deaths, is_own=is_own).sweep(tmp_path, monkeypatch)
    with ResultsWriter(tmp_path, LIMITED) as results:
        assert [row["verdict"] for row in results.history.rows.values()] == ["retry"] * is_own
