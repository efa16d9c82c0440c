"""Metrics of the actors of a run: messages, bytes, CPU, memory, queue lengths.

Each actor has an `ActorMetrics`, which takes a sample about once in every *bin* of `bin_s` seconds.
A sample has *gauges*, which are current values such as a queue length, and *counts*, which only
grow. It becomes a row of a `MetricsTable`. `RunMetrics` holds the tables of all actors, with the
other results of the run.

Timers may be late, so a row has the time of its sample. It covers the time since the row before,
even if that is several bins.
"""

import math
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from actors.faults.schedule import EventRow
from actors.protocols.clients.latency_histogram import LatencyTable
from actors.protocols.clients.operation_latency import OperationLatencies
from actors.protocols.types import NodeId
from actors.protocols.verdict.history_verdict import HistoryVerdict
from actors.runtime.tracing.trace import Trace

BIN_S = 0.1
"""The length of a bin: the resolution of all tables over time, and of measurement windows."""

_EARLY_BINS = 0.05
"""By how much of a bin a sample may come early: timers aim at its edge and may be 1 ms off."""


class MetricsTable(NamedTuple):
    """The samples of one actor, a row each."""

    columns: tuple[str, ...]
    """`bin` and `time_s` of the sample, then gauges, then counts since the row before."""
    rows: NDArray[np.float64]
    """Shape (samples, columns); nan for a missing gauge, 0 for a missing count."""


EnoughRule = Callable[[Sequence[LatencyTable], float], bool]
"""Returns whether a run may end, given the latencies of each client actor so far, and the
seconds that loading a store took.
"""


class RunMetrics(NamedTuple):
    """The metrics of a run, on Ray or in virtual time, by the addresses of its actors."""

    actor_metrics: Sequence[tuple[NodeId, MetricsTable]]
    """The samples of each incarnation of each actor, in order."""
    latencies: dict[NodeId, LatencyTable]
    """By client actor, the times from when each request was due until its reply."""
    service_times: dict[NodeId, LatencyTable]
    """By client actor, the times from when each request was sent; empty for closed-loop clients."""
    safety_violation: str
    """"ok", or the guarantees that were broken."""
    linearizability_checked: float = 0.0
    """Share of the requests whose replies were checked."""
    events: Sequence[EventRow] = ()
    nodes: int = 0
    """Number of Ray nodes with hosts; 0 in virtual time."""
    machines: float = math.nan
    """Number of machines with hosts or clients; nan in virtual time."""
    background_cpu_share: float = math.nan
    """Share of a machine's cores that other work kept busy; nan where not measured."""
    operations: Sequence[OperationLatencies] = ()
    """The latencies of reads and of writes, of each client actor."""
    window_start_s: float = math.nan
    """When loading a store ended, if that was after the warm-up; otherwise nan."""
    unsent: Mapping[NodeId, LatencyTable] = {}
    """By client actor, how long requests had waited for a free client when the load ended."""
    verdict: HistoryVerdict = HistoryVerdict("undecided")
    """Whether the histories of the clients are linearizable."""
    frequent_error: str = ""
    """The most frequent error among an external system's clients."""
    logs: Mapping[int, bytes] = {}
    """The output of each host of an external system that was unsafe."""
    traces: Sequence[Trace] = ()
    """The sampled milestones of each incarnation of each node, on one clock."""
    cores_kept_awake: float = math.nan
    """Under a soft quota: 1 if the hosts ran on equal cores that never slept, else 0."""
    usual_probe_ms: float = math.nan
    """Under a soft quota: the time of the work probe at the speed that the quota is a share of."""


def end_of_bin_s(time_s: float) -> float:
    """Return the first boundary between two bins at or after a time."""
    # Rounding removes floating-point errors, which could move a time on a boundary to the next.
    bins = math.ceil(round(time_s / BIN_S, 6))
    return round(bins * BIN_S, 6)


class ActorMetrics:
    """The metrics of one actor in bins of `bin_s` seconds, from when this is created.

    `cpu_s` returns the CPU seconds used so far, and `rss_bytes` the resident memory now.
    """

    def __init__(
        self,
        bin_s: float = BIN_S,
        *,
        cpu_s: Callable[[], float],
        rss_bytes: Callable[[], float],
    ) -> None:
        self._bin_s = bin_s
        self._cpu_s = cpu_s
        self._rss_bytes = rss_bytes
        # Each is indexed by `local`: first the messages of the network, then those within a host.
        self._sent = _message_counters(), _message_counters()
        self._received = _message_counters(), _message_counters()
        self._gauges: list[Mapping[str, float]] = []
        self._totals: list[Mapping[str, float]] = [{"cpu_s": cpu_s()}]
        """The totals at the start and at each sample. A row has the difference of two entries."""

    def sent(self, message_type: type, size: int, local: bool) -> None:
        """Count a message of `size` bytes that leaves; `local` if it stays on its host."""
        tally = self._sent[local][message_type]
        tally[0] += 1
        tally[1] += size

    def received(self, message_type: type, size: int, local: bool) -> None:
        """Count a message of `size` bytes that arrives; `local` if it comes from its host."""
        tally = self._received[local][message_type]
        tally[0] += 1
        tally[1] += size

    def sample(
        self, time_s: float, gauges: Mapping[str, float], counts: Mapping[str, float]
    ) -> None:
        """Close a bin, `time_s` after the start of the run; `time_s` never decreases.

        Store `gauges` as they are, and the growth of `counts`, which never decrease either. A
        second sample in one bin replaces the first, whose gauges are lost.
        """
        bin_number = math.floor(time_s / self._bin_s + _EARLY_BINS)
        if self._gauges and self._gauges[-1]["bin"] >= bin_number:
            before_s = self._gauges[-1]["time_s"]
            assert before_s <= time_s, (before_s, time_s)
            del self._gauges[-1], self._totals[-1]
        rss_bytes = self._rss_bytes()
        self._gauges.append({"bin": bin_number, "time_s": time_s, "rss_bytes": rss_bytes, **gauges})
        totals = {"cpu_s": self._cpu_s(), **counts, **dict(self._message_totals())}
        self._totals.append({**self._totals[-1], **totals})

    def latest(self) -> dict[str, float]:
        """Return the latest sample: gauges, and counts in total. Empty before the first sample."""
        return {**self._gauges[-1], **self._totals[-1]} if self._gauges else {}

    def table(self) -> MetricsTable:
        """Return every sample."""
        gauge_names, gauges = _to_matrix(self._gauges, math.nan)
        count_names, totals = _to_matrix(self._totals, 0.0)
        counts = np.diff(totals, axis=0)
        assert (counts >= 0).all(), "a count decreased"
        columns = (*gauge_names, *count_names)
        assert len(set(columns)) == len(columns), f"a gauge and a count share a name: {columns}"
        return MetricsTable(columns, np.hstack((gauges, counts)))

    def _message_totals(self) -> Iterator[tuple[str, float]]:
        for direction, network_and_local in (("in", self._received), ("out", self._sent)):
            for scope, tallies in zip(("network", "local"), network_and_local, strict=True):
                for message_type, (messages, size) in tallies.items():
                    yield f"{scope}_messages_{direction}.{message_type.__name__}", messages
                    yield f"{scope}_bytes_{direction}.{message_type.__name__}", size


def _message_counters() -> defaultdict[type, list[int]]:
    """Return an empty table of [messages, bytes] by message type."""
    return defaultdict(lambda: [0, 0])


def _to_matrix(
    rows: Sequence[Mapping[str, float]], missing: float
) -> tuple[tuple[str, ...], NDArray[np.float64]]:
    """Return the names in `rows`, in the order in which they appear, and a column for each."""
    names = tuple(dict.fromkeys(name for row in rows for name in row))
    values = [[row.get(name, missing) for name in names] for row in rows]
    return names, np.array(values, np.float64).reshape(len(rows), len(names))
