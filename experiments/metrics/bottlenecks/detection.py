"""Decides a run's bottleneck from the columns that `evidence` computes.

The first of these causes that applies is the bottleneck:

1. Saturated hosts left a follower ever further behind, so the throughput cannot last. But on equal
   hosts a saturated link stays the bottleneck: TCP shares it unevenly. Lag is a separate fact.
2. Open-loop clients got the rate that they offered.
3. The machine could not give some host its soft quota, even if another host saturated its own.
   That also explains a lag, so it overrides the first cause.
4. A host resource was saturated. If small batches wasted it, the bottleneck is their maximum size
   or, if they were not full, the batch delay.
5. A client actor, the clients' link, or a machine that actors share was saturated.
6. Something unobservable on real hosts may have been saturated: the bottleneck is undetermined.
   Likewise below the computed capacity, if batches were few and one more would saturate a resource.
7. The run reached the computed capacity, so its busiest resource is the bottleneck. In a short run,
   the utilization of a saturated resource can stay just below the threshold.
8. Full batches, or between regions any batches, waited for a window, or hosts applied backpressure.
9. Every resource had room and nothing waited, so there were too few clients.

The columns that end in `_share` are fractions from 0 to 1.

Counters do not always show a cause. For a simulated run,
`experiments.runner.simulated.bottleneck_pilots` then tests the `suspects` with pilots.
"""

import math

from msgspec.structs import replace

from actors.protocols.registry import PROTOCOLS
from actors.protocols.spaxos.batch_ids import ID_BYTES
from actors.services.registry import SERVICES
from experiments.metrics.measurement_window import measured_window
from experiments.metrics.offered_load import answers_offered_rate
from experiments.model.capacity import batch_settings, capacity, open_batches
from experiments.schema.bottleneck import (
    FOLLOWER_LAG_SHARE_MAX,
    LINK_LAG_SHARE_MAX,
    LINKS,
    SATURATED_SHARE,
    WINDOWS,
    Cause,
    Doubt,
    Place,
    busiest_resource,
    cause_of,
    is_at_soft_quota,
)
from experiments.schema.rows import Run, RunOrPoint, cell, is_external
from experiments.suite.run_config import RunConfig, config_of

REAL_SATURATED_SHARE = 0.85
"""Utilization from which real cores are saturated. They also work for Ray and the kernel."""

AT_CAPACITY_SHARE = 0.95
"""Share of the computed capacity from which no setting can raise the throughput much."""

LOST_QUOTA_SHARE_MAX = 1 - SATURATED_SHARE
"""A host that loses more of its soft quota for lack of a core could not have saturated it."""

BUSY_SHARE_MIN = 0.8
"""Below this utilization, the computed capacity does not describe the run, as when reads miss."""

CONGESTED_SHARE_MIN = 0.6
"""If data waits for the network for this share of the time, a link may be saturated."""

IDLE_SHARE = 0.1
"""Below this utilization, batches that grow take hardly any longer, so more clients help."""

BATCH_LOSS_SHARE_MAX = 0.15
"""Share of a saturated resource that small batches may waste."""

BATCH_SHARE_MAX = 0.1
"""Share of the measured requests that one batch may hold. A run with more has too few batches."""

BACKLOG_SHARE_MAX = 0.5
"""Share of the time for which a full batch may wait for the window."""

WINDOW_FULL_SHARE_MAX = 2 / 3
"""Share of the time for which the window may be full if the hosts are in several regions."""

_FULL_SHARES = {
    Cause.WINDOW: "window_full_share",
    Cause.DISSEMINATION_WINDOW: "dissemination_full_share",
}

_HARNESS = {
    Cause.CLIENT_ACTOR: "cpu_cores_busiest_client_actor",
    Cause.CLIENT_LINK: "client_link_share",
    Cause.MACHINE: "machine_share",
}
"""The parts of the test harness, each with its utilization column."""


def limited_by(run: Run) -> Cause:
    """Return a run's bottleneck cause; unknown if the run had faults or answered nothing."""
    if run["faults"] or not run["throughput_rps"] > 0:
        return Cause.UNKNOWN
    config = config_of(run)
    is_saturated = run["busiest_share"] >= _saturated_share(run, config)
    is_starved = run.get("lost_quota_share", 0.0) > LOST_QUOTA_SHARE_MAX
    if is_saturated and not is_starved and _has_left_a_follower(run):
        if not _is_link_bound_on_equal_hosts(run):
            return Cause.LAGGING_FOLLOWER
        if run["follower_lag_share"] > LINK_LAG_SHARE_MAX:
            return busiest_resource(run).cause
    if _got_offered_rate(run, config):
        return Cause.OFFERED_RATE
    if is_starved:
        return Cause.MACHINE
    find_cause = _cause_on_saturated_hosts if is_saturated else _cause_without_saturation
    return find_cause(run, config)


def _cause_without_saturation(run: Run, config: RunConfig) -> Cause:
    """Return what limited a run in which no host resource was visibly saturated."""
    for cause, column in _HARNESS.items():
        if column in run and cell(run, column) >= REAL_SATURATED_SHARE:
            return cause
    is_undetermined = _lacks_one_batch(run) if config.is_modelled else _doubt_on_real_hosts(run)
    if is_undetermined:
        return Cause.UNDETERMINED
    return busiest_resource(run).cause if is_at_capacity(run) else _cause_on_idle_hosts(run, config)


def is_at_capacity(run: Run) -> bool:
    """Return whether busy hosts reached their computed capacity, without a search for the peak.

    A search tries other settings, so it does not rely on the computation.
    """
    if run["tuned"] or not run["busiest_share"] >= BUSY_SHARE_MIN:
        return False
    return run["throughput_rps"] >= AT_CAPACITY_SHARE * run.get("capacity_rps", math.inf)


def batch_share(run: Run, config: RunConfig) -> float:
    """Return the share of the measured requests that one batch can hold; nan without any."""
    batch_requests, _ = open_batches(config)
    return min(run["in_flight"], batch_requests, run["clients"]) / (run["completed"] or math.nan)


def doubt_about(run: Run) -> Doubt | None:
    """Return why a run's bottleneck may be undetermined, or None."""
    return Doubt.FEW_BATCHES if _lacks_one_batch(run) else _doubt_on_real_hosts(run)


def _lacks_one_batch(run: Run) -> bool:
    """Return whether modelled hosts served few batches, and one more would have saturated them.

    A search for the peak chooses the length of its runs itself.
    """
    config = config_of(run)
    if run["tuned"] or not config.is_modelled or is_at_capacity(run):
        return False
    share = batch_share(run, config)
    return share > BATCH_SHARE_MAX and run["busiest_share"] * (1 + share) >= SATURATED_SHARE


def _doubt_on_real_hosts(run: Run) -> Doubt | None:
    """Return what may have limited a run on real hosts unseen, if anything.

    With one client for each host, no request waits for another, so nothing can be saturated.
    """
    is_measured = run.get("own_node", math.nan) >= 0  # A simulated run has no nodes.
    if not is_measured or run["clients"] <= run["replicas"]:
        return None
    if is_external(run):
        return Doubt.EXTERNAL_SYSTEM
    if run["nodes"] > 1 and not run["congested_share"] < REAL_SATURATED_SHARE:
        return Doubt.LINK
    if run["congested_share"] >= CONGESTED_SHARE_MIN:
        return Doubt.CONGESTION
    if run["disk_busy_share"] >= REAL_SATURATED_SHARE:
        return Doubt.DISK
    return None


def _saturated_share(run: Run, config: RunConfig) -> float:
    """Return the utilization from which the busiest resource of a run is saturated."""
    # CPU quota usage includes Ray and the kernel, so it needs no margin for them.
    is_under_quota = run.get("ray_cores", math.nan) >= 0 and run["throttled_share"] > 0
    is_quota = is_under_quota and busiest_resource(run).cause is Cause.CPU
    return SATURATED_SHARE if config.is_modelled or is_quota else REAL_SATURATED_SHARE


def _got_offered_rate(run: Run, config: RunConfig) -> bool:
    """Return whether a run has open-loop clients, and kept up with them."""
    _, window_s = measured_window(run)
    is_answered = answers_offered_rate(run["throughput_rps"], config.arrival_rate_rps, window_s)
    return bool(is_answered) and not run["overloaded"] > 0


def _has_left_a_follower(run: Run) -> bool:
    if run["slow_hosts"] and math.isnan(run["follower_lag_share"]):
        # The lag was not measured, but no host keeps up beyond the capacity.
        _, window_s = measured_window(run)
        sustained_rps = run["throughput_rps"] - run["in_flight"] / window_s
        return sustained_rps > (1 + FOLLOWER_LAG_SHARE_MAX) * run["capacity_rps"]
    # An external system's lag is estimated from traffic, and one host may have an extra client.
    one_client_share = 1 / run["clients"] if is_external(run) else 0.0
    return run.get("follower_lag_share", 0.0) > FOLLOWER_LAG_SHARE_MAX + one_client_share


def _is_link_bound_on_equal_hosts(run: Run) -> bool:
    """Return whether uneven sharing of a link explains the lag in a run.

    An external system may shed a follower on purpose, even if all hosts are equal.
    """
    busiest = busiest_resource(run)
    has_slow_host = run["slow_hosts"] or busiest.place is Place.SLOW_HOST
    return busiest.cause in LINKS and not has_slow_host and not is_external(run)


def _cause_on_saturated_hosts(run: Run, config: RunConfig) -> Cause:
    """Return the saturated resource, unless the run wasted it."""
    if run["batch_loss_share"] > BATCH_LOSS_SHARE_MAX and not is_at_soft_quota(run):
        setting_names = batch_settings(config)
        batch_bytes_max = getattr(config, setting_names.size)
        if run.get("batch_bytes_mean", math.nan) < batch_bytes_max / 2:
            setting, cause = setting_names.delay, Cause(setting_names.delay)
        else:
            setting, cause = setting_names.size, Cause.BATCH_SIZE
        # `tuned` lists the settings that a search for the peak has chosen. If the user has fixed
        # this one, the search has found the peak for its value, and the resource limits it.
        is_fixed_by_user = config.tuned and setting not in config.tuned.split()
        if not is_fixed_by_user:
            return cause
    return busiest_resource(run).cause


def _cause_on_idle_hosts(run: Run, config: RunConfig) -> Cause:
    """Return the setting that limited a run in which nothing was saturated."""
    setting_names = batch_settings(config)
    if run["backlog_share"] > BACKLOG_SHARE_MAX:
        return Cause(setting_names.window)
    # With dissemination, the leader has its own window. It limits if few ids fit an instance.
    ids_per_instance = config.batch_bytes_max // ID_BYTES
    has_few_ids = ids_per_instance < config.dissemination_window * setting_names.hosts
    if setting_names.disseminates and has_few_ids and run["window_full_share"] > BACKLOG_SHARE_MAX:
        return Cause.WINDOW
    # Between regions, even a batch that is not full waits for up to a long round trip.
    # Pilots have already widened a planned window as far as that helps.
    for window, column in _FULL_SHARES.items() if config.regions else ():
        is_full = column in run and cell(run, column) > WINDOW_FULL_SHARE_MAX
        if is_full and window not in config.planned.split():
            return window
    if config.clients > config.pending_requests_max * setting_names.hosts:
        return Cause.BACKPRESSURE
    return Cause.CLIENTS


def suspects(run: Run) -> list[Cause]:
    """Return what may have limited a run if its counters leave doubt: settings, then a resource.

    Batches that are not full grow with the clients. Whether that helps more than a larger window,
    or than waiting for requests, depends on how long the larger batches take.
    """
    cause = cause_of(run)
    # A backlog of full batches leaves only a window in doubt, which a peak search tests itself.
    is_settled = run["backlog_share"] > BACKLOG_SHARE_MAX and (run["tuned"] or cause not in WINDOWS)
    if is_settled or run["clients"] == 1:
        return []
    setting_names = batch_settings(config_of(run))
    windows = [Cause.WINDOW, Cause(setting_names.window)]
    # Pilots have already tried the planned windows.
    set_windows = [window for window in windows if window not in run["planned"].split()]
    lacks_clients_on_busy_hosts = cause is Cause.CLIENTS and run["busiest_share"] > IDLE_SHARE
    waits_for_a_window = cause in WINDOWS and run["busiest_share"] > 0
    if cause in (Cause(setting_names.delay), Cause.BATCH_SIZE):
        settings = [Cause.CLIENTS, Cause(setting_names.delay), cause]
    elif waits_for_a_window:
        settings = [Cause.CLIENTS, *windows]
    elif lacks_clients_on_busy_hosts and set_windows:
        settings = [Cause.CLIENTS, *set_windows]
    else:
        return []
    return [*dict.fromkeys(settings), busiest_resource(run).cause]


def better_options(row: RunOrPoint) -> str:
    """Return options with which the protocol of a run or a point has a clearly higher capacity.

    The text is empty if there are none, or if the user has chosen the options. It is also empty
    if the capacity depends on a user's service or trace, which readers of results do not have.
    """
    protocol = PROTOCOLS.built_in().get(row["protocol"])
    if protocol is None or row["protocol_options"]:
        return ""
    config = config_of({"seed": 0, **row}).workload_config()
    if config.service not in SERVICES.built_in() or config.kv_trace:
        return ""
    for options in protocol.tuned_options:
        with_options = capacity(replace(config, protocol_options=options))
        if with_options.throughput_rps * (1 - BATCH_LOSS_SHARE_MAX) > row["capacity_rps"]:
            return options
    return ""
