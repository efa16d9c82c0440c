"""Compares ways to charge a soft quota. It needs two idle cores for about 20 minutes.

    python -m tests.benchmarks.quota_probes [--rounds 4] [--out results/quota_probes.csv]

A quota of `time` charges CPU time. The others scale it by how fast a probe runs at each payment.
They take turns on 3 and 11 hosts, on the idle machine and beside `disturbing_program`. Each round
has new processes, and another order.

The reference is the quota of time on a quiet machine. The output also has that quota with both
protocols running `together`, which then meet the same speed of the machine but also crowd it.

A candidate's *spread* is the coefficient of variation of the throughput of one protocol and host
count, over all rounds and both conditions, averaged over the four points. The smallest spread wins,
if it is at most half that of `time`, and if both its speedups on the idle machine are within 10% of
the reference. Otherwise `time` stays.
"""

import argparse
import itertools
import random
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np
import pandas as pd
import ray
from msgspec.structs import replace

from actors.cluster.actor_lifecycle import ACTOR_CLASSES
from actors.cluster.cluster import Cluster
from actors.cluster.inventory import this_node
from actors.cluster.node_actors import CoordinatorActor, NodeActor, ReplicaActor
from actors.cluster.node_agent import NodeAgents
from actors.cluster.placement import PlacementConfig
from actors.runtime.soft_quota import SoftQuota
from actors.runtime.steady_cores import SteadyCores
from actors.runtime.work_probe import _decode, _encode, _Message, probe_ms, usual_probe_ms
from experiments.metrics.run_result import RunResult
from experiments.reproduction.real_hosts import suites, survey
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.run_rows import with_bottleneck
from experiments.suite.measured_suites import REPLICAS
from experiments.suite.run_config import RunConfig
from tests.benchmarks.disturbing_program import disturbing

HOSTS = (3, 11)
SPREAD_RATIO_MAX = 0.5
BIAS_SHARE_MAX = 0.1
REFERENCE_SPEEDUPS = pd.Series({3: 2.45, 11: 6.65})
"""The middle of four measurements with a quota of time, on a machine whose speed was steady."""

IDLE, DISTURBED = CONDITIONS = ["idle", "disturbed"]
TOGETHER = "together"

_SHOWN = [
    "protocol", "throughput_rps", "limited_by", "lost_quota_share", "background_cpu_share",
    "cpu_cores_leader_host", "cpu_cores_other_hosts", "completed",
]  # fmt: skip


def _arrays_ms() -> float:
    """Like a host, also touch much code, which a cold cache slows more than a tight loop."""
    began_s = time.thread_time()
    for _ in range(2):
        messages = [_decode(_encode(_Message(number, number, b""))) for number in range(40)]
        clients = np.array([message.client for message in messages], np.uint32)
        both = np.concatenate([clients, np.frombuffer(clients.tobytes(), np.uint32)])
        np.bincount(both[np.argsort(both)][both > 3]).cumsum().max()
    return 1e3 * (time.thread_time() - began_s)


PROBES: dict[str, Callable[[], float]] = {
    "time": lambda: 1.0,
    "messages": probe_ms,
    "arrays": _arrays_ms,
}


def _with_candidate(actor_class: type[NodeActor], choice: Path) -> Any:
    """Return an actor class whose quota has the probe that the file `choice` names."""

    def create_quota(self: NodeActor) -> SoftQuota | None:
        # Actors get this function by value, and must import the probes themselves.
        from tests.benchmarks.quota_probes import PROBES  # noqa: PLW0406 - see above.

        quota = actor_class._create_quota(self)
        assert quota
        name, usual_ms = choice.read_text().split()
        probe, reference_ms = PROBES[name], float(usual_ms)
        quota._speed = lambda: reference_ms / probe()
        return quota

    return ray.remote(type(actor_class.__name__, (actor_class,), {"_create_quota": create_quota}))


def _points() -> list[RunConfig]:
    machine = survey.of_machine(this_node(), slowness=1.0)
    points = suites.suites_for(machine, quick=True)[REPLICAS].points()
    return [replace(each, warmup_s=3, duration_s=5) for each in points if each.replicas in HOSTS]


class _SideBySide(RayBackend):
    """Also executes runs with soft quotas at the same time, on one node."""

    def run_both(self, configs: list[RunConfig]) -> list[RunResult]:
        """Each run gets a node agent of its own, because an agent ends all quotas that it knows."""
        placements = self._nodes.placements(configs[:1]) * len(configs)
        with patch.object(self._nodes, "placements", return_value=placements):
            return self._run_together({config.protocol: config for config in configs})

    def _cluster(self, config: RunConfig, run_id: str, placement: PlacementConfig) -> Cluster:
        with patch.object(self, "_agents", _SECOND if run_id == "spaxos" else self._agents):
            return super()._cluster(config, run_id, placement)


_SECOND = NodeAgents()


def measure(
    rounds: int, probes: list[str], conditions: list[str], choice: Path
) -> Iterator[dict[str, Any]]:
    """Yield a row for each run."""
    cores = SteadyCores()
    usual_ms = {name: usual_probe_ms(PROBES[name]) for name in {"time", *probes}}
    cores.stop()
    print("usual times of the probes, in ms:", usual_ms)
    classes = {
        "replica": _with_candidate(ReplicaActor, choice),
        "coordinator": _with_candidate(CoordinatorActor, choice),
    }
    with patch.dict(ACTOR_CLASSES, classes), _SideBySide() as backend:
        for seed, hosts in itertools.product(range(rounds), HOSTS):
            pair = [replace(each, seed=seed) for each in _points() if each.replicas == hosts]
            alone = [[config] for config in pair]
            turns = [("time", TOGETHER, pair), *itertools.product(probes, conditions, alone)]
            random.Random(f"{seed} {hosts}").shuffle(turns)
            for name, condition, configs in turns:
                choice.write_text(f"{name} {usual_ms[name]}")
                with disturbing(seed) if condition == DISTURBED else nullcontext():
                    results = backend.run_both(configs)
                keys = {"probe": name, "condition": condition, "round": seed, "hosts": hosts}
                for run in map(with_bottleneck, configs, results, strict=True):
                    yield keys | {key: value for key, value in run.items() if key in _SHOWN}


def judge(runs: pd.DataFrame) -> None:
    """Print each candidate's spreads and speedups, and the winner."""
    keys = ["probe", "condition", "hosts", "round"]
    pairs = runs.pivot_table("throughput_rps", keys, "protocol")
    speedups = pairs.assign(speedup=pairs["spaxos"] / pairs["jpaxos"]).pivot_table(
        "speedup", keys[:2], "hosts", "median"
    )
    candidates = runs[runs["condition"] != TOGETHER]
    rates = candidates.groupby(["probe", "hosts", "protocol"])["throughput_rps"]
    spreads = (rates.std() / rates.mean()).unstack(["hosts", "protocol"])
    spread = spreads.mean(axis=1)
    print(spreads.round(3), spread.round(3), speedups.round(2), sep="\n\n")
    idle = speedups.query("condition == @IDLE").droplevel("condition")
    bias = idle.div(REFERENCE_SPEEDUPS).sub(1).abs()
    is_steadier = spread <= SPREAD_RATIO_MAX * spread["time"]
    allowed = spread[is_steadier & (bias.max(axis=1) <= BIAS_SHARE_MAX)]
    print("\nwinner:", allowed.idxmin() if len(allowed) else "time")


def main() -> None:
    """Measure, store each run as it ends, and judge."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--probes", nargs="+", choices=PROBES, default=list(PROBES))
    parser.add_argument("--conditions", nargs="+", choices=CONDITIONS, default=CONDITIONS)
    parser.add_argument("--out", type=Path, default=Path("results/quota_probes.csv"))
    arguments = parser.parse_args()
    arguments.out.parent.mkdir(parents=True, exist_ok=True)
    rows = []
    with tempfile.TemporaryDirectory() as folder:
        choice = Path(folder) / "choice"
        for row in measure(arguments.rounds, arguments.probes, arguments.conditions, choice):
            rows.append(row)
            pd.DataFrame(rows).to_csv(arguments.out, index=False)
    judge(pd.DataFrame(rows))


if __name__ == "__main__":
    main()
