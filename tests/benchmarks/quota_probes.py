"""Compares ways to charge a soft quota. It needs two idle cores for about 20 minutes.

    python -m tests.benchmarks.quota_probes [--rounds 4] [--out results/quota_probes.csv]

A quota of `time` charges CPU time. The others scale it by how fast a probe runs at each payment.
They take turns on 3 and 11 hosts, on the idle machine and beside `disturbing_program`. Each round
has new processes, and another order.

The rule was fixed before the first run. A candidate's *spread* is the coefficient of variation of
the throughput of one protocol and host count, over all rounds and both conditions, averaged over
the four points. The smallest spread wins, if it is at most half that of `time`, and if both its
speedups are within 10% of those of `time` on the idle machine. Otherwise `time` stays.
"""

import argparse
import itertools
import random
import statistics
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from pathlib import Path
from typing import Any
from unittest.mock import patch

import msgspec
import numpy as np
import pandas as pd
import ray
from msgspec.structs import replace

from actors.cluster.actor_lifecycle import ACTOR_CLASSES
from actors.cluster.inventory import this_node
from actors.cluster.node_actors import CoordinatorActor, NodeActor, ReplicaActor
from actors.runtime.soft_quota import SoftQuota
from experiments.reproduction.real_hosts import hardware, suites
from experiments.runner.on_ray.ray_backend import RayBackend
from experiments.runner.sweep import with_bottleneck
from experiments.suite.measured_suites import REPLICAS
from experiments.suite.run_config import RunConfig
from tests.benchmarks.disturbing_program import disturbing

HOSTS = (3, 11)
SPREAD_RATIO_MAX = 0.5
BIAS_SHARE_MAX = 0.1

_SHOWN = [
    "throughput_rps", "limited_by", "lost_quota_share", "background_cpu_share", "speed_probe_ms",
    "cpu_cores_leader_host", "cpu_cores_other_hosts", "completed",
]  # fmt: skip


class _Message(msgspec.Struct, array_like=True):
    client: int
    sequence: int
    payload: bytes


_encode, _decode = msgspec.msgpack.Encoder().encode, msgspec.msgpack.Decoder(_Message).decode


def _messages() -> None:
    for number in range(400):
        _decode(_encode(_Message(number, number, b"")))


def _arrays() -> None:
    """Like a host, also touch much code, which a cold cache slows more than a tight loop."""
    for _ in range(2):
        messages = [_decode(_encode(_Message(number, number, b""))) for number in range(40)]
        clients = np.array([message.client for message in messages], np.uint32)
        both = np.concatenate([clients, np.frombuffer(clients.tobytes(), np.uint32)])
        np.bincount(both[np.argsort(both)][both > 3]).cumsum().max()


PROBES: dict[str, Callable[[], None] | None] = {
    "time": None,
    "messages": _messages,
    "arrays": _arrays,
}


def _time_s(probe: Callable[[], None]) -> float:
    began_s = time.thread_time()
    probe()
    return time.thread_time() - began_s


def _usual_s(probe: Callable[[], None]) -> float:
    """Return a probe's median time, with pauses as between a host's steps."""
    times_s = []
    for _ in range(100):
        time.sleep(0.01)
        times_s.append(_time_s(probe))
    return statistics.median(times_s)


def _with_candidate(actor_class: type[NodeActor], choice: Path) -> Any:
    """Return an actor class whose quota has the probe that the file `choice` names."""

    def create_quota(self: NodeActor) -> SoftQuota | None:
        from tests.benchmarks.quota_probes import PROBES, _time_s

        quota = actor_class._create_quota(self)
        name, usual_s = choice.read_text().split()
        probe, reference_s = PROBES[name], float(usual_s)
        quota._speed = (lambda: reference_s / _time_s(probe)) if probe else (lambda: 1.0)
        return quota

    return ray.remote(type(actor_class.__name__, (actor_class,), {"_create_quota": create_quota}))


def _points() -> list[RunConfig]:
    machine = hardware.with_soft_quota(this_node(), slowness=1.0, has_test_bed=False)
    points = suites.suites_for(machine, quick=True)[REPLICAS].points()
    return [replace(each, warmup_s=3, duration_s=5) for each in points if each.replicas in HOSTS]


def measure(rounds: int, choice: Path) -> Iterator[dict[str, Any]]:
    """Yield a row for each run."""
    usual_s = {name: _usual_s(probe) if probe else 0.0 for name, probe in PROBES.items()}
    print("usual times of the probes, in s:", usual_s)
    classes = {
        "replica": _with_candidate(ReplicaActor, choice),
        "coordinator": _with_candidate(CoordinatorActor, choice),
    }
    with patch.dict(ACTOR_CLASSES, classes), RayBackend() as backend:
        for seed, point in itertools.product(range(rounds), _points()):
            config = replace(point, seed=seed)
            turns = list(itertools.product(PROBES, (False, True)))
            random.Random(f"{seed} {point.protocol} {point.replicas}").shuffle(turns)
            for name, is_disturbed in turns:
                choice.write_text(f"{name} {usual_s[name]}")
                with disturbing(seed) if is_disturbed else nullcontext():
                    run = with_bottleneck(config, backend.run(config))
                keys = {"probe": name, "disturbed": is_disturbed, "round": seed}
                keys |= {"hosts": point.replicas, "protocol": point.protocol}
                yield keys | {key: run[key] for key in _SHOWN}


def judge(runs: pd.DataFrame) -> None:
    """Print each candidate's spreads and speedups, and the winner."""
    rates = runs.groupby(["probe", "hosts", "protocol"])["throughput_rps"]
    spreads = (rates.std() / rates.mean()).unstack(["hosts", "protocol"])
    keys = ["probe", "disturbed", "hosts"]
    medians = runs.pivot_table("throughput_rps", keys, "protocol", "median")
    speedups = (medians["spaxos"] / medians["jpaxos"]).unstack("hosts")
    spread = spreads.mean(axis=1)
    print(spreads.assign(mean=spread).round(3), medians.round(), speedups.round(2), sep="\n\n")
    bias = (speedups.xs(False, level="disturbed") / speedups.loc["time", False] - 1).abs()
    is_steadier = spread <= SPREAD_RATIO_MAX * spread["time"]
    allowed = spread[is_steadier & (bias.max(axis=1) <= BIAS_SHARE_MAX)]
    print("\nwinner:", allowed.idxmin() if len(allowed) else "time")


def main() -> None:
    """Measure, store each run as it ends, and judge."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--out", type=Path, default=Path("results/quota_probes.csv"))
    arguments = parser.parse_args()
    arguments.out.parent.mkdir(parents=True, exist_ok=True)
    rows = []
    with tempfile.TemporaryDirectory() as folder:
        for row in measure(arguments.rounds, Path(folder) / "choice"):
            rows.append(row)
            pd.DataFrame(rows).to_csv(arguments.out, index=False)
    judge(pd.DataFrame(rows))


if __name__ == "__main__":
    main()
