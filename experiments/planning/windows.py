"""Plans the windows that the user has not set, from the hosts and the load of a run.

No constant suits all runs. In a narrow window, requests wait for a free place, and then move in one
convoy, which uses one resource after the other. In a wide window, batches are small, and their
messages take the CPU and the links. `_Pipeline` predicts the mean latency from these effects, and
the plan has the narrowest windows that are about as good as the best. For closed-loop clients, the
lowest mean latency is also the highest throughput.

Each window belongs to a `_Stage`. Most protocols have one, which orders batches of requests. With
dissemination, the first makes batches stable, and the second orders their ids.
"""

import math
from collections.abc import Sequence
from functools import lru_cache
from itertools import product
from typing import NamedTuple

from msgspec.structs import replace

from actors.protocols.config import WINDOW_MAX
from actors.systems.registry import find_protocol
from experiments.planning import margins
from experiments.planning.load import capacity_of
from experiments.planning.path import Waits, leader_round_trips_s, request_path, sync_s
from experiments.results.bottlenecks.limits import Cause
from experiments.results.model.capacity import batch_settings, open_batches
from experiments.suite.run_config import RunConfig, in_range, window_max

_WIDEST = {"window": WINDOW_MAX, "dissemination_window": margins.OPEN_BATCHES_ASSUMED}
"""Windows with which the capacity does not suffer from syncs, which all open batches share."""


def with_planned_windows(config: RunConfig, round_trip_s: float = 0.0) -> RunConfig:
    """Return `config` with a value for each window that its column `planned` lists.

    `round_trip_s` is what was measured between the real hosts of a run on Ray.
    """
    if not config.planned or not find_protocol(config.protocol).is_replicated:
        return config
    return replace(config, **_windows(replace(config, seed=0), round_trip_s))


@lru_cache(maxsize=4096)  # Repeats, and the estimates of time, ask for the same.
def _windows(config: RunConfig, round_trip_s: float) -> dict[str, int]:
    """Return the windows that the protocol of a run has, by their names. Given ones stay."""
    is_modelled = config.backend == "simulation" or config.has_costs
    pipeline = _Pipeline(config if is_modelled else _with_assumed_limits(config, round_trip_s))
    keys = [stage.key for stage in pipeline.stages]
    narrowest = 1 if is_modelled else margins.REAL_WINDOW_MIN
    choices = [_choices(config, key, narrowest) for key in keys]
    latencies_s = {windows: pipeline.latency_s(windows) for windows in product(*choices)}
    for index, loss_max in enumerate(margins.WINDOW_LOSSES_MAX[: len(keys)]):
        enough_s = min(latencies_s.values()) * (1 + loss_max)
        good = {windows[index] for windows, each_s in latencies_s.items() if each_s <= enough_s}
        # A window of 1 lets no two steps overlap, so it is the last resort.
        best = min(good - {1}, default=1)
        latencies_s = {each: latencies_s[each] for each in latencies_s if each[index] == best}
    (windows,) = latencies_s
    return dict(zip(keys, windows, strict=True))


def _choices(config: RunConfig, key: str, narrowest: int) -> list[int]:
    """Return the values that a window may get: powers of two, up to a place for each client."""
    if key not in config.planned.split():
        return [getattr(config, key)]
    widest = max(2, 2 * config.clients - 1)
    widest = min(widest, window_max(config) if key == "window" else int(in_range(key, widest)))
    powers = [2**power for power in range(widest.bit_length())]
    return [window for window in powers if window >= narrowest] or [1]


def _with_assumed_limits(config: RunConfig, round_trip_s: float) -> RunConfig:
    """Return the settings of a run, with assumed limits in place of those of real hosts."""
    delay_ms = config.network_delay_ms + 1e3 * max(round_trip_s, margins.REAL_ROUND_TRIP_S) / 2
    return replace(config, network_delay_ms=delay_ms, **margins.REAL_CPU_COSTS)


class _Stage(NamedTuple):
    """A part of the path of a request, in which a window limits the open batches."""

    key: str
    """The name of its window."""
    hosts: int
    """So many hosts have such a window."""
    open_s: float
    """For how long a batch stays in it on idle hosts."""
    batch_s: float
    """What each batch costs the busiest resource, beside its requests."""
    requests_max: float


def _stages(config: RunConfig) -> list[_Stage]:
    path, batching = request_path(config), batch_settings(config)

    def seconds(waits: Waits) -> float:
        _, to_quorum_s = leader_round_trips_s(config)
        return waits.plus(margins.UNDER_LOAD).seconds(to_quorum_s, sync_s(config))

    requests_max = max(1, open_batches(config)[0])
    open_s = seconds(path.in_window)
    stages = [_Stage(batching.window, batching.hosts, open_s, _batch_s(config), requests_max)]
    if batching.window != "window":
        # An instance of ids costs what a batch of empty requests costs a single leader.
        of_ids = replace(config, protocol="jpaxos", protocol_options="", service="null")
        of_ids = replace(of_ids, request_bytes=0, reads_from="log")
        stages.append(_Stage("window", 1, seconds(path.in_log), _batch_s(of_ids), math.inf))
    return stages


def _batch_s(config: RunConfig) -> float:
    """Return how much longer a request takes the busiest resource alone than in a full batch."""
    # With one open batch, each bears the cost of its own acknowledgements.
    single = {batch_settings(config).size: 1, "dissemination_window": 1}
    alone = capacity_of(config, **_WIDEST | single)
    return max(0.0, 1 / alone.throughput_rps - 1 / capacity_of(config, **_WIDEST).throughput_rps)


class _Pipeline:
    """Predicts the mean latency on modelled hosts, from a window for each of their `stages`."""

    def __init__(self, config: RunConfig) -> None:
        self.stages = _stages(config)
        self._config = config
        capacity = capacity_of(config, **_WIDEST)
        self._request_s = 1 / capacity.throughput_rps
        """How long a request in a full batch keeps the busiest resource busy."""
        is_cpu_bound = capacity.limit.cause is Cause.CPU
        self._convoy_loss = margins.CONVOY_LOSS_OF_CPUS if is_cpu_bound else margins.CONVOY_LOSS
        if request_path(config).relaying.round_trips:
            self._convoy_loss = margins.CONVOY_LOSS_WITH_RELAYS
        self._in_hosts_s = sum(stage.open_s for stage in self.stages)
        work_s = self._request_s + sum(stage.batch_s for stage in self.stages)
        self._unloaded_s = leader_round_trips_s(config)[0] + self._in_hosts_s + work_s

    def latency_s(self, windows: Sequence[int]) -> float:
        """Return the mean latency. In an overload, open-loop clients act as closed-loop ones."""
        if 0 < self._config.arrival_rate_rps * self._request_s < margins.BUSY_SHARE_MAX:
            return self._open_loop_s(windows)
        return self._closed_loop_s(windows)

    def _time_share(self, stage: _Stage) -> float:
        """Return which share of its time in all stages a request spends in this one."""
        return stage.open_s / self._in_hosts_s if self._in_hosts_s else 1 / len(self.stages)

    def _closed_loop_s(self, windows: Sequence[int]) -> float:
        """Return the latency by Little's law, from the time between two replies."""
        clients = self._config.clients
        # Each request goes to the group of its key, so one group may get twice its share.
        unevenness = 2 if self._config.group_count > 1 else 1
        busy_s, waiting_s, window_s = self._request_s, 0.0, 0.0
        # Requests that reach a stage together share a batch.
        requests: float = self._config.requests_per_piece
        for stage, window in zip(self.stages, windows, strict=True):
            at_one_host = clients / stage.hosts
            # Those that find no place in the window form a convoy.
            left_over = max(0.0, unevenness * at_one_host - window * requests)
            convoy_share = min(left_over, stage.requests_max, at_one_host) / at_one_host
            if left_over:
                waiting_s += stage.open_s * max(1 / window, margins.CONVOY_WAIT * convoy_share)

            # One more batch than the window holds is being filled.
            in_stage = at_one_host * self._time_share(stage)
            requests = min(max(in_stage / (window + 1), requests), stage.requests_max)
            busy_s += stage.batch_s * (1 / requests - 1 / stage.requests_max)
            if stage is self.stages[0]:  # Ids are too small to keep a link busy.
                busy_s *= 1 + self._convoy_loss * convoy_share**2

            # A batch also stays in the window while the hosts work on it, and on those of others.
            queued_s = margins.BATCHES_PER_BUSY_HOST * stage.hosts * requests * busy_s
            open_s = margins.OPEN_TIME_FACTOR * stage.open_s + queued_s
            window_s = max(window_s, open_s / (window * stage.hosts * stage.requests_max))
        # The longest of these times limits the rate. Where two are alike, queues add to it.
        return clients * math.hypot(busy_s, (self._unloaded_s + waiting_s) / clients, window_s)

    def _open_loop_s(self, windows: Sequence[int]) -> float:
        """Return the latency of idle hosts, with the waits for windows and in an M/M/1 queue."""
        rate_rps = self._config.arrival_rate_rps
        busy_share = rate_rps * self._request_s
        slowdown = 1 / (1 - busy_share)
        waiting_s, service_s, arrivals_per_s = 0.0, self._request_s, rate_rps
        for stage, window in zip(self.stages, windows, strict=True):
            own_work_s = self._request_s + stage.batch_s
            open_s = slowdown * (margins.OPEN_TIME_FACTOR * stage.open_s + own_work_s)
            places_per_s = stage.hosts * window / open_s
            if places_per_s * stage.requests_max < rate_rps:  # The window cannot carry the load.
                return self._closed_loop_s(windows)
            # An arrival that finds no place waits for one, and shares its batch with others.
            batches_per_s = 1 / math.hypot(1 / arrivals_per_s, 1 / places_per_s)
            waiting_s += open_s / window * (1 - batches_per_s / arrivals_per_s)
            busy_share += batches_per_s * stage.batch_s
            service_s += stage.batch_s
            arrivals_per_s = batches_per_s
        queued_s = service_s * busy_share / (1 - min(busy_share, margins.BUSY_SHARE_MAX))
        return self._unloaded_s + waiting_s + queued_s
