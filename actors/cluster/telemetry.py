"""Metrics of a run while it is in progress, for a live display.

The driver polls each actor for its totals, and passes them to `LiveMetrics.record`, which turns
them into rates. `LiveMetrics.latest` combines the actors into one `TelemetryUpdate`.

Every poll returns the totals and latencies of the whole run, so a missed poll only leaves a gap.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np

from actors.cluster.demand import Place
from actors.faults.schedule import EventRow
from actors.protocols.clients.latency_histogram import Counts
from actors.protocols.types import NodeId, ReplicaId

POLL_INTERVAL_S = 0.4

REAL_HOST_POLL_INTERVAL_S = 2.0
"""A call costs an actor about 2 ms, which a real host cannot spend on requests."""

AGE_MARGIN_S = 0.6
"""Samples that are overdue by more are left out: their actors are paused, unreachable or dead."""

COUNTERS = ("completed", "cpu_s", "modelled_cpu_s", "network_bytes_in", "network_bytes_out")
"""The counters that are reported as their growth per second."""

GAUGES = ("view", "open_instances")
"""The gauges, which are reported as their latest values."""

NODE_COUNTERS = (
    "quota_cpu_s", "quota_exhausted_s", "machine_busy_s", "machine_idle_s", "interface_bytes_out",
    "interface_bytes_in",
)  # fmt: skip
NODE_GAUGES = ("host_cores", "quota_cores", "soft_quota", "link_mbit_s")
"""These and `NODE_COUNTERS` describe a whole Ray node. Only actors with a `HostMeter` have them."""


class TelemetryUpdate(NamedTuple):
    """The latest metrics of a run."""

    time_s: float
    """The time since the clients started."""
    throughput_rps: float
    latencies: Counts
    """The histogram of all requests since the clients started; shape (BUCKETS,)."""
    hosts: Mapping[ReplicaId, Mapping[str, float]]
    """By host, in order: `cpu_cores`, counters and gauges, summed over its actors."""
    nodes: Mapping[NodeId, Mapping[str, float]] = {}
    """By actor that measures its Ray node: `NODE_COUNTERS` per second, and `NODE_GAUGES`."""


class LiveMetrics:
    """The latest sample of each actor of a run. The driver has one for all its runs.

    `events` holds the faults and view changes of the run so far, and `places` the Ray node of each
    actor. Another thread may copy both, and call `latest`.
    """

    def __init__(self) -> None:
        self.waiting_for = ""
        """The other sweeps that have the nodes of the next run."""
        self.reset()

    def reset(self) -> None:
        """Remove the metrics of the previous run."""
        self.events: Sequence[EventRow] = ()
        self.places: Mapping[NodeId, Place] = {}
        self._totals: dict[NodeId, Mapping[str, float]] = {}
        self._rates: dict[NodeId, Mapping[str, float]] = {}
        """Each actor's latest sample: its time, gauges, and the growth of counters per second."""
        self._latencies: dict[NodeId, Counts] = {}
        self._intervals_s: dict[NodeId, float] = {}

    def interval_s(self, actor: NodeId, *, is_modelled: bool) -> float:
        """Choose and return the time until an actor is polled again. It is short at first."""
        is_real_host = actor.role != "client_actor" and not is_modelled
        if is_real_host and actor in self._rates:
            self._intervals_s[actor] = REAL_HOST_POLL_INTERVAL_S
        return self._intervals_s.get(actor, POLL_INTERVAL_S)

    def record(self, actor: NodeId, totals: Mapping[str, float], latencies: Counts | None) -> None:
        """Store the latest totals of an actor, which are empty before it starts to measure."""
        before = self._totals.get(actor)
        self._totals[actor] = totals
        if not before or totals["time_s"] <= before["time_s"]:
            return
        elapsed_s = totals["time_s"] - before["time_s"]
        gauges = ("time_s", "leads", *GAUGES, *NODE_GAUGES)
        metrics = {name: totals[name] for name in gauges if name in totals}
        for name in (*COUNTERS, *NODE_COUNTERS):
            if name in totals:  # A restarted actor counts from 0 again.
                metrics[name] = max(0.0, totals[name] - before.get(name, 0.0)) / elapsed_s
        # Another thread that sees the rates of a client actor must find its latencies, too.
        if latencies is not None:
            self._latencies[actor] = latencies
        self._rates[actor] = metrics

    def latest(self, *, models_cpu: bool) -> TelemetryUpdate | None:
        """Return the latest metrics, or None until a client actor has reported.

        With `models_cpu`, `cpu_cores` is modelled, not measured.
        """
        rates = sorted(self._rates.items(), key=lambda item: item[0].number)  # By actor's number.
        newest_s = max((metrics["time_s"] for _, metrics in rates), default=0.0)
        recent = [
            (actor, metrics)
            for actor, metrics in rates
            if newest_s - metrics["time_s"]
            <= self._intervals_s.get(actor, POLL_INTERVAL_S) + AGE_MARGIN_S
        ]
        clients = [metrics for actor, metrics in recent if actor.role == "client_actor"]
        if not clients:
            return None
        hosts: defaultdict[ReplicaId, defaultdict[str, float]]
        hosts = defaultdict(lambda: defaultdict(float))
        for actor, metrics in recent:
            if actor.role != "client_actor":
                for name in metrics.keys() - {"time_s", *NODE_COUNTERS, *NODE_GAUGES}:
                    hosts[actor.number][name] += metrics[name]
        for host in hosts.values():
            host["cpu_cores"] = host["modelled_cpu_s" if models_cpu else "cpu_s"]
        return TelemetryUpdate(
            time_s=max(client["time_s"] for client in clients),
            throughput_rps=sum(client["completed"] for client in clients),
            latencies=np.sum(list(self._latencies.values()), axis=0),
            hosts=hosts,
            nodes={actor: metrics for actor, metrics in recent if "host_cores" in metrics},
        )
