"""Varied sweeps execute the recorded runs in the recorded order, and give the recorded numbers.

Together they meet every reason to repeat a run. If a change to the planner or to a protocol is
meant to alter them, run these tests with `--rewrite` and read the diff.
"""

from collections.abc import Iterator
from pathlib import Path

import pytest

import paxoscope
from experiments.cli import tune
from experiments.metrics.run_result import RunResult
from experiments.runner.progress.monitor import ProgressWriter
from experiments.suite import Suite
from tests.support.busy_hosts import IDLE_SHARE, BusyHosts
from tests.support.fake_backend import measured
from tests.support.fake_real_hosts import ONE_RATE, FakeRealHosts, queueing, retrying, served
from tests.support.scripted_ray import ScriptedRay

pytestmark = pytest.mark.system

SETTINGS = (
    "protocol", "replicas", "peak_role", "seed", "clients", "arrival_rate_rps", "batch_bytes_max",
    "client_timeout_ms", "warmup_s", "duration_s", "dilation",
)  # fmt: skip
RESULTS = ("outcome", "throughput_rps", "latency_ms_p99", "nodes", "background_cpu_share")
BOTH = ["jpaxos", "spaxos"]
GIVEN_LOAD = {"backend": "ray", "clients": 400, "soft_quota_cores": 0, "cooldown_s": 0}
SIMULATED = {"backend": "simulation", "parallel": 1}


def line(values) -> str:
    return " ".join(f"{each:.6g}" if isinstance(each, float) else str(each) for each in values)


def disturbed_grid(folder: Path, _monkeypatch) -> Iterator[None]:
    hosts = BusyHosts(folder)
    suite = Suite(name="s", repeats=3, base=GIVEN_LOAD, axes={"protocol": BOTH})
    for shares in ((0.4, 0.2, 0.3), (0.5,), ()):
        hosts.disturb(*shares)
        yield hosts.run(suite)


def disturbed_duets(folder: Path, _monkeypatch) -> Iterator[None]:
    hosts = BusyHosts(folder)
    base = GIVEN_LOAD | {"pairing": "duet"}
    for shares in ((0.05, 0.4, 0.2, 0.25, 0.3, 0.05), (0.05, 0.15)):
        hosts.disturb(*shares)
        yield hosts.run(Suite(name="s", repeats=6, base=base, axes={"protocol": BOTH}))


def disturbed_search(folder: Path, _monkeypatch) -> Iterator[None]:
    hosts = BusyHosts(folder)
    hosts.disturb(IDLE_SHARE, IDLE_SHARE, 0.9)
    yield hosts.run("real_hosts")


def corrected_rate_and_precision(folder: Path, _monkeypatch) -> Iterator[None]:
    hosts = FakeRealHosts(folder)
    hosts.behave = retrying(timeout_ms=10_000)
    for settings in ({"repeats": 2}, {"precision": 20, "repeats_max": 3}, {}):
        yield hosts.run(**ONE_RATE, **settings)


def corrected_load_that_returns(folder: Path, _monkeypatch) -> Iterator[None]:
    hosts = FakeRealHosts(folder)
    hosts.behave = retrying(timeout_ms=5000)
    for percentile in ("p99", "p99.9", "p99"):
        yield hosts.run(load="", arrival_rate_rps=500, repeats=2, percentile=percentile)


def failed_trial(folder: Path, _monkeypatch) -> Iterator[None]:
    hosts = FakeRealHosts(folder)
    hosts.behave = lambda config: (
        RunResult.failed("lost") if len(hosts.ran) == 2 else served(config)
    )
    yield hosts.run(**ONE_RATE)
    hosts.behave = served
    yield hosts.run(**ONE_RATE)


def latency_limit_and_tuning(folder: Path, _monkeypatch) -> Iterator[None]:
    hosts = FakeRealHosts(folder)
    hosts.behave = queueing
    yield hosts.run(protocol="jpaxos", p99_limit_ms=7)
    settings = {"protocol": "jpaxos", "window": [1, 4]}
    yield tune.run("real_hosts", settings, p99_ms=5, trials=2, out=folder, address="local")


def accidents(folder: Path, monkeypatch) -> Iterator[None]:
    mishaps = "lost node", "stall", "late", "", "Ray dies", "near peak", "near peak", "crash"
    ScriptedRay(monkeypatch, *mishaps, *6 * ["late"], *4 * ["lost node"], behave=measured)
    for _ in range(2):
        yield paxoscope.run(
            profile="ethernet-100mbit", protocol=BOTH, clients=4, repeats=3, out=folder
        )


def dilated_search(folder: Path, monkeypatch) -> Iterator[None]:
    ScriptedRay(monkeypatch, "late", "", "late", behave=measured)
    for repeats in (1, 2):
        settings = {"protocol": "jpaxos", "peak": True, "loads_below_peak": 1, "repeats": repeats}
        yield paxoscope.run(profile="ethernet-100mbit", out=folder, **settings)


def growing_cluster(folder: Path, monkeypatch) -> Iterator[None]:
    ScriptedRay(monkeypatch, "", "", "nodes join")
    for _ in range(2):
        yield paxoscope.run(**GIVEN_LOAD, protocol=BOTH, repeats=2, out=folder)


def simulated_burst(folder: Path, _monkeypatch) -> Iterator[None]:
    hosts = {"profile": "ethernet-10mbit", "request_bytes": 5000, "network_delay_ms": 5}
    lengths = {"warmup_s": 0.5, "duration_s": 0.7, "loads_below_peak": 1}
    yield paxoscope.run(**SIMULATED, **hosts, **lengths, protocol=BOTH, peak=True, out=folder)


def simulated_correction(folder: Path, _monkeypatch) -> Iterator[None]:
    hosts = {"replicas": 5, "egress_mbit_s": 0.5, "request_bytes": 5000, "network_delay_ms": 20}
    for repeats in (1, 2):
        settings = {"protocol": "pigraft", "faults": "1 kill host follower", "repeats": repeats}
        yield paxoscope.run(**SIMULATED, **hosts, **settings, out=folder)


@pytest.mark.parametrize(
    "commands",
    [
        disturbed_grid,
        disturbed_duets,
        disturbed_search,
        corrected_rate_and_precision,
        corrected_load_that_returns,
        failed_trial,
        latency_limit_and_tuning,
        accidents,
        dilated_search,
        growing_cluster,
        simulated_burst,
        simulated_correction,
    ],
)
def test_a_sweep_keeps_its_sequence_and_its_numbers(commands, golden, monkeypatch, tmp_path):
    lines, started = [line(SETTINGS), line(RESULTS)], ProgressWriter.started

    def record(writer, run) -> None:
        lines.append("ran    " + line(getattr(run.config, key) for key in SETTINGS))
        started(writer, run)

    monkeypatch.setattr(ProgressWriter, "started", record)
    for _ in commands(tmp_path / "results", monkeypatch):
        runs = paxoscope.runs(tmp_path / "results")[[*SETTINGS, *RESULTS, "in_last_suite"]]
        lines += [*sorted(f"counts {line(run)}" for run in runs.values), "---"]
    golden(f"{commands.__name__}.txt", "\n".join(lines) + "\n")
