"""Synthetic runs on real hosts, from the samples of three hosts and their clients."""

import math
from collections.abc import Sequence
from typing import Any

import numpy as np
import pandas as pd

from actors.cluster.links import Link
from experiments.metrics.run_result import RunResult
from experiments.metrics.surveyed_links import with_surveyed_links
from experiments.runner.run_rows import row_of
from experiments.schema.rows import Run
from experiments.schema.tables import TABLES, TIMELINE_COLUMNS
from experiments.storage import environment
from experiments.suite import Suite, run_of
from experiments.suite.definition import Survey
from experiments.suite.run_config import BIN_S, RunConfig
from tests.support.links import address_of

SUITE = Suite(name="nodes")
BINS = np.arange(30)

Samples = dict[str, float]
"""The gauges of an actor, and its counts in one bin."""

NODE = {
    "host_cores": 8.0, "link_mbit_s": math.nan, "own_node": 1.0, "send_queue_bytes": 0.0,
    "machine_busy_s": 0.1, "machine_idle_s": 0.7, "cpu_s": 0.002,
}  # fmt: skip
QUOTA = {"host_cores": 0.2, "quota_cores": 0.2, "quota_cpu_s": 0.004}


def traffic(out_mbit_s: float, in_mbit_s: float) -> Samples:
    bytes_per_mbit_s = BIN_S * 1e6 / 8
    return {
        "interface_bytes_out": out_mbit_s * bytes_per_mbit_s,
        "interface_bytes_in": in_mbit_s * bytes_per_mbit_s,
    }


def measured_with(
    hosts: Samples | None = None,
    leader: Samples | None = None,
    clients_node: Samples | None = None,
    *,
    coordinators: Samples | None = None,
    nodes: int = 3,
    links: Sequence[Link] = (),
    **settings: Any,
) -> tuple[Run, dict[str, pd.DataFrame]]:
    """Return a run and its tables. The leader has the samples of all hosts, and its own."""
    ends = {"bin": BINS + 1, "time_s": (BINS + 1) * BIN_S, "sampled_late_s": 0.0, "samples": 1}
    clients = NODE | traffic(1, 1) | (clients_node or {})
    actors = [clients | _actor("client_actor", 0) | {"host": -1}]
    for host in range(3):
        replica = NODE | traffic(1, 1) | (hosts or {}) | ((leader or {}) if host == 0 else {})
        actors.append(replica | _actor("replica", host) | {"leads": host == 0})
        actors.append({"cpu_s": 0.001} | (coordinators or {}) | _actor("coordinator", host))
    tables = {name: pd.DataFrame(columns=[*columns]) for name, columns in TABLES.items()}
    counters = pd.concat((pd.DataFrame(ends | actor) for actor in actors), ignore_index=True)
    tables["counters"] = counters.astype({"leads": float})
    idle = dict.fromkeys(TIMELINE_COLUMNS, 0)
    tables["timeline"] = pd.DataFrame(idle | ends | {"bin": BINS, "completed": 100})
    config = RunConfig(**{"protocol": "spaxos", "warmup_s": 1, "duration_s": 2, **settings})
    result = RunResult("ok", "ok", tables, nodes=nodes, background_cpu_share=0.0)
    if links:
        placement = pd.DataFrame(actors)[["actor", "role", "host"]]
        addresses = placement["host"].replace(-1, 3).map(address_of)
        tables["placement"] = placement.assign(number=placement["host"], address=addresses)
        survey = Survey(can_pin=True, client_actors_max=1, links=tuple(links))
        result = with_surveyed_links(config, result._replace(clients_apart=1.0), survey)
    run = row_of(SUITE, run_of(SUITE, config), result, {**environment.describe(), "cores": 8})
    return run, {name: table.assign(run_id=run["run_id"]) for name, table in result.tables.items()}


def _actor(role: str, number: int) -> dict[str, Any]:
    return {"actor": f"{role}-{number}", "role": role, "host": number}
