"""The rules for warnings: when each applies, what it says, and what it advises.

After an experiment, each rule looks for runs whose numbers may mislead. It reads the table of runs,
with the columns that the module `run_facts` adds. `RULES`, at the end, collects all rules, and the
manual's page of warnings is generated from it. The module `templates` has the syntax of messages.
"""

from collections.abc import Callable, Mapping

import pandas as pd

from actors.services.kv_filling import FILLING_SHARE_MAX
from experiments.analysis.estimates.precision import REPEATS_MIN
from experiments.analysis.estimates.rate_gap import rate_gaps
from experiments.analysis.warnings.fixes import FixRecipe, PeakSearch, Target
from experiments.analysis.warnings.hardware_rules import ABOUT_HARDWARE
from experiments.analysis.warnings.rule import Rule
from experiments.analysis.warnings.run_facts import LATE_SHARE_MAX
from experiments.metrics import offered_load
from experiments.metrics.bottlenecks.detection import BATCH_SHARE_MAX, REAL_SATURATED_SHARE
from experiments.metrics.compaction import CYCLES_MIN
from experiments.metrics.disturbance import (
    BACKGROUND_SHARE_MAX,
    IDLE_BACKGROUND_SHARE,
    are_disturbed,
)
from experiments.metrics.served_clients import STARVED_FACTOR, STARVED_SHARE_MAX
from experiments.schema import bottleneck
from experiments.schema.bottleneck import Cause
from experiments.schema.peak_roles import AT
from experiments.schema.rows import are_external, runs_in
from experiments.schema.tail_samples import SAMPLES_MIN
from experiments.schema.validity import has_failed
from experiments.suite.run_config import WINDOW_ERROR_MAX, RunConfig

TOO_SHORT = "too-short"
"""The name of the only rule that is checked for each percentile."""

BUSY_MACHINE = "busy-machine"

MIXED_FRAMES = "mixed-frames"
"""The name of the only rule that also applies between several result folders."""


RUN_LONGER = "Run longer"

_HEADROOM = 1.25
"""A fix clears its threshold by this factor, so that noise does not undo it."""

_SIMULATE = FixRecipe(
    "Use the simulator",
    {
        "backend": "simulation",
        "soft_quota_cores": 0,
        # The simulator needs a nonzero delay.
        "network_delay_ms": Target(lambda runs: runs["network_delay_ms"].map({0: 0.1})),
    },
)
_ONE_NODE_PER_HOST = FixRecipe("Require one node per host", {"placement": "strict_spread"})
_LONGER_CLIENT_TIMEOUT = Target(lambda runs: 4 * runs["client_timeout_ms"])
_OFFER_LESS = FixRecipe(
    "Offer less load",
    {"arrival_rate_rps": Target(lambda runs: runs["throughput_rps"] / _HEADROOM, is_maximum=True)},
)
_SPREAD_CLIENTS = FixRecipe(
    "Add client processes",
    {"client_actors": Target(lambda runs: (2 * runs["client_actors"]).clip(upper=runs["clients"]))},
)


def _run_longer(needed_s: Callable[[pd.DataFrame], pd.Series[float]]) -> FixRecipe:
    return FixRecipe(RUN_LONGER, {"duration_s": Target(needed_s)})


def _warm_up_longer(needed_s: Callable[[pd.DataFrame], pd.Series[float]]) -> FixRecipe:
    return FixRecipe("Warm up longer", {"warmup_s": Target(needed_s)})


def _needed_warmup_s(runs: pd.DataFrame) -> pd.Series[float]:
    needs_s = [
        3 * runs["steady_latency_s"],
        runs["keys_to_load"] / runs["throughput_rps"],
        runs["warmup_s"] + runs["loading_share"] * runs["duration_s"],
    ]
    return (_HEADROOM * pd.concat(needs_s, axis=1).max(axis=1)).fillna(0).clip(lower=1)


def _needed_cooldown_s(runs: pd.DataFrame) -> pd.Series[float]:
    """Return a time in which the last requests of a run without faults get their replies."""
    needs_s = [1e-3 * runs["latency_ms_p999"], runs["cooldown_s"].clip(lower=0.1)]
    return 2 * pd.concat(needs_s, axis=1).max(axis=1).where(runs["faults"] == "")


_ABOUT_INVALID_RUNS = {
    "invalid-run": Rule(
        condition="The run failed.",
        finds=lambda runs: has_failed(runs) & ~runs["was_too_slow"],
        message="{runs} failed and {count:is|are} excluded from the results. {count:Error|First "
        "error}: {outcome.first}",
        manual_fix="Fix the cause and run the same command again. Only failed runs are repeated.",
        severity="error",
        scope="invalid runs",
    ),
    "unsafe-run": Rule(
        condition="The run violated safety. It is not repeated, because it proves a bug.",
        # An invalid run that has not failed must have violated safety.
        finds=lambda runs: runs["outcome"] == "ok",
        message="{runs} violated safety and {count:is|are} excluded from the results. "
        "{count:Violation|First violation}: {safety.first}",
        manual_fix="Fix the bug in the protocol, system or service, and rerun into a new result "
        "folder. Non-linearizable histories are stored under unsafe/ in the result folder.",
        severity="error",
        scope="invalid runs",
    ),
    "machine-too-slow": Rule(
        condition="The machine was too slow to model the hosts in real time, or it stalled for 5% "
        "of the measurement window.",
        finds=lambda runs: runs["was_too_slow"],
        message="This machine was too slow for {runs}, which {count:is|are} excluded from the "
        "results. {count:Error|First error}: {outcome.first}",
        manual_fix="Close other programs before you retry on Ray.",
        fix_recipe=_SIMULATE,
        severity="error",
        scope="invalid runs",
    ),
}

_ABOUT_FAULTS = {
    "outage": Rule(
        condition="The service was down after a fault.",
        finds=lambda runs: runs["outage"] != "",
        message="The service was down in {runs}: {outage.first}",
        manual_fix="Read these numbers as describing the outage, not normal operation.",
    ),
    "replica-behind": Rule(
        condition="After a fault, a live replica had not caught up when the measurement window "
        "ended.",
        finds=lambda runs: runs["replicas_behind"] != "",
        message="When the load ended, {replicas_behind} had not caught up, so another crash could "
        "have stalled the service",
        manual_fix="A replica needs spare capacity and time to catch up.",
        fix_recipe=_run_longer(lambda runs: 2 * runs["duration_s"]),
        concerns=("catch_up",),
    ),
    "costly-catch-up": Rule(
        condition="After a repair, throughput dropped for at least 1 s, and a replica spent at "
        "least half of that time catching up.",
        finds=lambda runs: (
            (runs["repair_cost_s"] >= 1)
            & ((runs["catch_up_s"] >= runs["repair_cost_s"] / 2) | (runs["replicas_behind"] != ""))
        ),
        message="A returning replica's catch-up lowered throughput for {repair_cost_s:.1f} s, so "
        "downtime and recovery include the cost of the repair",
        manual_fix="To measure the fault alone, remove the repair from the schedule.",
        concerns=("recovery", "unavailability"),
    ),
    "late-retry": Rule(
        condition="After a failover, `retry_wait_s` exceeds both a third of the downtime and 3 "
        "median latencies.",
        finds=lambda runs: (
            (runs["retry_wait_s"] > runs["unavailability_s"] / 3)
            # Finding the new leader takes a few round trips, whatever the timeout.
            & (1e3 * runs["retry_wait_s"] > 3 * runs["latency_ms_p50"])
        ),
        message="A client retried {retry_wait_s:.2f} s after the election, so the "
        "{unavailability_s:.2f} s downtime depends on the {client_timeout_ms:,g} ms client timeout",
        fix_recipe=FixRecipe(
            "Retry sooner",
            {
                "client_timeout_ms": Target(
                    lambda runs: runs["client_timeout_ms"] / 10, is_maximum=True
                )
            },
        ),
        concerns=("unavailability",),
    ),
    "short-timeout": Rule(
        condition="A round trip plus a disk sync takes at least `suspect_timeout_ms`.",
        finds=lambda runs: runs["timeout_conflict"] != "",
        message="Healthy hosts may suspect each other: {timeout_conflict.first}",
        fix_recipe=FixRecipe(
            "Raise the timeout",
            {
                "suspect_timeout_ms": Target(
                    lambda runs: 4 * runs[["suspect_timeout_ms", "latency_ms_p50"]].max(axis=1)
                )
            },
        ),
    ),
    "skipped-fault": Rule(
        condition="A fault targeted the leader while there was none.",
        finds=lambda runs: runs["skipped_faults"] > 0,
        message="There was no leader to target, so {skipped_faults:.0f} scheduled "
        "{skipped_faults:fault was|faults were} skipped",
        manual_fix="Inject the fault later, or target a host by number.",
    ),
}


def _lags_with(runs: pd.DataFrame, lagging_replicas: str) -> pd.Series[bool]:
    """Return the runs with this `lagging_replicas` setting in which a replica fell behind."""
    evidence = runs.filter(["limited_by", "system_version", "follower_lag_share"])
    is_behind_link = pd.Series(
        map(bottleneck.lags_behind_link, runs_in(evidence)), runs.index, bool
    )
    has_setting = (runs["lagging_replicas"] == lagging_replicas) & ~are_external(runs)
    return has_setting & (is_behind_link | (runs["limited_by"] == Cause.LAGGING_FOLLOWER))


ABOUT_LAG = {
    "lagging-follower": Rule(
        condition="A follower of an external system kept falling behind: `limited_by` is `lagging "
        "follower`.",
        finds=lambda runs: (runs["limited_by"] == Cause.LAGGING_FOLLOWER) & are_external(runs),
        message="A follower received {follower_lag_share:.0%} less data than it needed, so the "
        "throughput is an upper bound",
        fix_recipe=FixRecipe(
            "Reduce the load",
            {
                "clients": Target(
                    lambda runs: (runs["clients"] // 2).clip(lower=runs["client_actors"]),
                    is_maximum=True,
                )
            },
        ),
        concerns=("throughput",),
    ),
    "not-sustainable": Rule(
        condition="A protocol left a replica behind: `limited_by` is `lagging follower`, or the "
        "slowest replica executed over 10% fewer requests than the fastest while a link was "
        "saturated.",
        finds=lambda runs: _lags_with(runs, "leave_behind"),
        message="A replica kept falling behind, so the throughput is an upper bound. It executed "
        "{follower_lag_share:.0%} fewer requests than the fastest",
        fix_recipe=FixRecipe("Wait for stragglers", {"lagging_replicas": "wait"}),
        concerns=("throughput",),
    ),
    "growing-lag": Rule(
        condition="The protocol waits for stragglers, but backpressure had not set in when the "
        "measurement began.",
        finds=lambda runs: _lags_with(runs, "wait"),
        message="A replica was still falling behind, so the throughput is an upper bound",
        fix_recipe=_warm_up_longer(lambda runs: 2 * (runs["warmup_s"] + runs["duration_s"])),
        concerns=("throughput",),
    ),
}
"""The rules that explain why a throughput is an upper bound."""

_ABOUT_THE_MEASUREMENT = {
    **ABOUT_LAG,
    "starved-clients": Rule(
        condition=f"For most of the window, over {STARVED_SHARE_MAX:.0%} of the waiting clients "
        f"had a request that took over {STARVED_FACTOR} times the 99th percentile.",
        finds=lambda runs: runs["starved_share"] > STARVED_SHARE_MAX,
        message="{starved_share:.0%} of the waiting clients were starved, and sent too few "
        "requests to show in the percentiles",
        manual_fix="Check the throughput and latency per serving host.",
        concerns=("latency_ms_p",),
        scope="latencies",
    ),
    "lag": Rule(
        condition="On Ray, modelled hosts received messages late by more than 10% of the median "
        "latency.",
        finds=lambda runs: runs["is_modelled"] & (runs["lag_ms"] > 0.1 * runs["latency_ms_p50"]),
        message="This machine delivered messages {lag_ms:.2f} ms late on average, inflating the "
        "{latency_ms_p50:.2f} ms median latency",
        fix_recipe=_SIMULATE,
        concerns=("latency",),
        scope="latencies",
    ),
    "no-warmup": Rule(
        condition="The warm-up was 0, shorter than 3 mean latencies, or ended before the store was "
        "loaded. Runs with faults or overload skip the latency test.",
        finds=lambda runs: (
            (runs["warmup_s"] == 0)
            # After three latencies, clients that started together have spread out.
            | (runs["warmup_s"] < 3 * runs["steady_latency_s"])
            | (runs["loading_share"] > 0.01)
            | (runs["keys_to_load"] > runs["throughput_rps"] * runs["warmup_s"])
        ),
        message="The warm-up lasted only {warmup_s:g} s, so the results may include start-up "
        "effects",
        fix_recipe=_warm_up_longer(_needed_warmup_s),
    ),
    TOO_SHORT: Rule(
        condition="Fewer than 10 requests were slower than a percentile, or the measurement window "
        "is shorter than 10 times that percentile. On Ray, the window must also last 1 s, because "
        "one stall of the machine delays many requests. Runs with faults or overload are exempt, "
        "and a constant latency needs only 3 tail samples, or none in a deterministic simulation.",
        finds=lambda runs: runs["samples"] < SAMPLES_MIN,
        message="The {percentile_name} rests on {samples:.0f} independent tail "
        "{samples:sample|samples} instead of 10, so it may be noise",
        fix_recipe=_run_longer(lambda runs: _HEADROOM * runs["needed_s"]),
        concerns=("latency",),
        scope="percentiles",
    ),
    "unsteady": Rule(
        condition="A simulation without `duration_s` hit its cost cap before it converged: "
        "dropping a third of the window changes its throughput by over 5%, or its p99 if that has "
        "no confidence interval.",
        finds=lambda runs: (
            (runs["run_length"] == "until_steady")
            & (
                (runs["throughput_error_share"] > WINDOW_ERROR_MAX)
                | ((runs["p99_error_share"] > WINDOW_ERROR_MAX) & runs["p99_interval_share"].isna())
            )
        ),
        message="The results had not converged after {duration_s:g} s, so a longer run may differ",
        fix_recipe=_run_longer(lambda runs: 4 * runs["duration_s"]),
        concerns=("throughput", "latency"),
        scope="latencies",
    ),
    "missed-compaction": Rule(
        condition="The measurement window of a run without faults is shorter than "
        "`compaction_cycle_s`.",
        finds=lambda runs: (
            (runs["compaction_cycle_s"] > runs["duration_s"]) & (runs["faults"] == "")
        ),
        message="Log compaction stalls the replicas about every {compaction_cycle_s:,.1f} s, but "
        "the measurement lasted {duration_s:g} s, so long-run tail latency may be far higher",
        fix_recipe=_run_longer(lambda runs: CYCLES_MIN * runs["compaction_cycle_s"]),
        concerns=("throughput", "latency"),
    ),
    "no-replies": Rule(
        condition="No reply arrived during the measurement window of a run without faults.",
        finds=lambda runs: (runs["throughput_rps"] == 0) & (runs["faults"] == ""),
        message="No reply arrived during the {duration_s:g} s measurement, so there is no result "
        "to compare",
        fix_recipe=_run_longer(
            lambda runs: (
                _HEADROOM * SAMPLES_MIN * runs[["duration_s", "unavailability_s"]].max(axis=1)
            )
        ),
        concerns=("throughput",),
    ),
    "few-batches": Rule(
        condition="One batch can hold more than 10% of the measured requests.",
        finds=lambda runs: runs["batch_share"] > BATCH_SHARE_MAX,
        message="One batch holds up to {batch_share.max:.0%} of the measured requests, so the "
        "throughput may be off by that much",
        fix_recipe=_run_longer(
            lambda runs: _HEADROOM * runs["duration_s"] * runs["batch_share"] / BATCH_SHARE_MAX
        ),
        concerns=("throughput", "cpu"),
    ),
    "few-repeats": Rule(
        condition="A point has fewer than 3 valid runs. Deterministic simulations are exempt.",
        finds=lambda runs: (runs["repeats"] < REPEATS_MIN) & runs["is_random"],
        message="{points} {count:has|have} only {repeats} {repeats:repeat|repeats}, so small "
        "differences may be run-to-run noise",
        fix_recipe=FixRecipe("Add repeats", {"repeats": Target(lambda _: REPEATS_MIN)}),
        severity="note",
        counts_points=True,
    ),
    "saturated-client-actor": Rule(
        condition="A client process used at least 85% of a core. Open loops are exempt if the "
        f"client wait was at most {LATE_SHARE_MAX:.0%} of the mean latency, and so are searched "
        "peaks that saturated a host.",
        finds=lambda runs: (
            (runs["cpu_cores_busiest_client_actor"] >= REAL_SATURATED_SHARE)
            & runs["is_client_late"]
        ),
        message="A client process used {cpu_cores_busiest_client_actor:.0%} of a core, so the load "
        "generator may be the bottleneck",
        fix_recipe=_SPREAD_CLIENTS,
        concerns=("throughput", "latency"),
    ),
    "saturated-client-link": Rule(
        condition="`limited_by` is `client link`.",
        finds=lambda runs: runs["limited_by"] == Cause.CLIENT_LINK,
        message="A client node's link was {client_link_share:.0%} utilized, so the load generator "
        "is the bottleneck",
        manual_fix="Add client nodes to the cluster.",
        fix_recipe=_SPREAD_CLIENTS,
        concerns=("throughput", "latency"),
    ),
    BUSY_MACHINE: Rule(
        condition="In a run on Ray without a modelled CPU, other programs used more than "
        f"{BACKGROUND_SHARE_MAX:.0%} of a machine's CPU, or more than {IDLE_BACKGROUND_SHARE:.0%} "
        "while a host was starved. A run that used up its soft quota is exempt, unless its only "
        "node was saturated or it has no `usual_probe_ms`. Of several attempts at a run, "
        "the least disturbed one counts.",
        finds=are_disturbed,
        message="Other programs used {background_cpu_share:.0%} of the CPU during {runs}, which "
        "may have lowered throughput",
        manual_fix="Close them and repeat the command, which measures only the disturbed runs.",
        concerns=("throughput", "latency"),
    ),
}

_ABOUT_THE_LOAD = {
    "missed-reads": Rule(
        condition="More than 1% of reads missed, although the store was preloaded or the workload "
        "is read-only.",
        finds=lambda runs: (
            (runs["missed_read_share"] > 0.01)
            & (runs["kv_trace"] == "")  # A trace's misses are part of the recording.
            # Without writes, nothing ever fills the store.
            & ((runs["kv_writes"] != "mixed") | (runs["kv_get_fraction"] == 1))
        ),
        message="{missed_read_share:.0%} of reads missed, and their short replies may inflate "
        "throughput",
        manual_fix="Use equally fast clients, so that none reads keys that another has yet to "
        "write.",
        fix_recipe=FixRecipe("Preload the store", {"kv_writes": "put"}),
        concerns=("throughput", "latency"),
    ),
    "filling-store": Rule(
        condition="More than 3% of requests missed because the store started empty and was still "
        "filling.",
        finds=lambda runs: runs["filling_share"] > FILLING_SHARE_MAX,
        message="About {filling_share:.0%} of requests missed because the store was still filling, "
        "which may inflate throughput. Filling takes about {filling_rounded:,.0f} requests, or "
        "{filling_s:,.1f} s",
        fix_recipe=_warm_up_longer(lambda runs: _HEADROOM * runs["filling_s"]),
        concerns=("throughput", "latency"),
    ),
    "unanswered-requests": Rule(
        condition="Enough requests were unanswered at the end to make a percentile a lower bound.",
        finds=lambda runs: runs["is_cut_short"],
        message="The load ended with {unanswered:,.0f} {unanswered:request|requests} unanswered, "
        "so p{lower_bound_percentile.min:g} and higher percentiles are lower bounds",
        manual_fix="If a fault holds them up, make sure that it ends.",
        fix_recipe=FixRecipe(
            RUN_LONGER,
            {
                "duration_s": Target(lambda runs: 2 * runs["duration_s"] * (runs["faults"] != "")),
                "cooldown_s": Target(_needed_cooldown_s),
            },
        ),
        concerns=("latency",),
        scope="latencies",
    ),
    "draining-backlog": Rule(
        condition="A fault-free open loop answered over 3% more than the offered requests, and "
        "random arrivals do not explain the gap. The overload that ends a curve is exempt.",
        finds=lambda runs: (rate_gaps(runs) > 0) & ~runs["ends_curve"],
        message="Throughput was {answered_share:.0%} of the offered {arrival_rate_rps:,.0f} "
        "requests/s. The window measured a backlog from the warm-up, so the run is in no ratio",
        manual_fix="If an older release preloaded a store, run the suite into a new folder.",
        fix_recipe=_warm_up_longer(lambda runs: runs["warmup_s"] + runs["duration_s"]),
    ),
    # The next six explain why a latency is not shown, so they apply to all valid runs.
    "small-pool": Rule(
        condition="An open loop missed its offered load although no resource was saturated: "
        "`limited_by` is `clients`.",
        finds=lambda runs: runs["has_small_pool"],
        message="All {clients:,} clients were busy, so the offered {arrival_rate_rps:,.0f} "
        "requests/s queued before they reached a host",
        fix_recipe=FixRecipe(
            "Add clients",
            {
                # By Little's law, twice the clients that the offered load keeps busy.
                "clients": Target(
                    lambda runs: (2 * runs["clients"] / runs["answered_share"]).clip(
                        lower=RunConfig().clients
                    )
                )
            },
        ),
        concerns=("throughput", "latency"),
    ),
    "end-of-curve": Rule(
        condition="An automatic rate above the reference rate showed one of the next four signs "
        "of overload.",
        finds=lambda runs: runs["ends_curve"],
        message="The hosts did not sustain {arrival_rate_rps:,.0f} requests/s in an open loop, so "
        "latency has no steady value there",
        manual_fix="Plan with the highest rate that has a latency.",
        concerns=("latency",),
        severity="note",
    ),
    offered_load.RATE_MISSED: Rule(
        condition="Less than 97% of the open-loop requests were answered, and random arrivals do "
        "not explain the gap.",
        finds=lambda runs: (
            (runs["overload_sign"] == offered_load.RATE_MISSED) & ~runs["is_cut_short"]
        ),
        message="Throughput reached only {answered_share:.1%} of the offered "
        "{arrival_rate_rps:,.0f} requests/s, so latency grows without bound",
        fix_recipe=_OFFER_LESS,
        concerns=("latency",),
    ),
    offered_load.GROWING_QUEUE: Rule(
        condition="The throughput matched the offered rate, but the number of unanswered requests "
        "grew by more than 20% from the first third of the measurement window to the last, and "
        "random arrivals do not explain that.",
        finds=lambda runs: (
            (runs["overload_sign"] == offered_load.GROWING_QUEUE) & (runs["faults"] == "")
        ),
        message="Requests in flight grew from {in_flight_first_third.min:,.0f} to "
        "{in_flight_last_third.max:,.0f}, so latency has no steady state",
        fix_recipe=_OFFER_LESS,
        concerns=("latency",),
    ),
    offered_load.ABOVE_CAPACITY: Rule(
        condition="The offered load exceeds the computed capacity, but too slightly for the queue "
        "to grow visibly.",
        finds=lambda runs: runs["overload_sign"] == offered_load.ABOVE_CAPACITY,
        message="The offered {arrival_rate_rps:,.0f} requests/s exceed the computed capacity of "
        "{capacity_rps:,.0f}, so latency grows without bound",
        fix_recipe=_OFFER_LESS,
        concerns=("latency",),
    ),
    offered_load.STANDING_QUEUE: Rule(
        condition='With `load = "auto"`, the unanswered requests were over twice the client pool '
        "in both the first and the last third of the measurement window.",
        finds=lambda runs: runs["overload_sign"] == offered_load.STANDING_QUEUE,
        message="The hosts never worked off a backlog of {in_flight_last_third:,.0f} requests, so "
        "latency has no steady state",
        fix_recipe=_OFFER_LESS,
        concerns=("latency",),
    ),
}

_ABOUT_INCIDENTS = {
    "lost-messages": Rule(
        condition="Clients retransmitted requests, or hosts dropped messages, in a run without "
        "faults.",
        finds=lambda runs: (
            (runs["faults"] == "")
            & (runs["system_version"] == "")  # Only an external system has a version.
            & ((runs["retried"] > 0) | (runs["dropped"] > 0))
        ),
        message="Hosts dropped {dropped:,.0f} {dropped:message|messages} and clients retried "
        "{retried:,.0f} {retried:request|requests} without any fault, so tail latency includes "
        "timeouts",
        fix_recipe=FixRecipe(
            "Allow more queueing",
            {
                "queue_bytes_max": Target(
                    lambda runs: 4 * runs["queue_bytes_max"].where(runs["dropped"] > 0)
                ),
                "client_timeout_ms": _LONGER_CLIENT_TIMEOUT,
            },
        ),
        concerns=("latency_ms_p9",),  # The prefix of p95, p99 and p999.
        scope="latencies",
    ),
    "lost-operations": Rule(
        condition="Operations of an external system failed or timed out in a run without faults, "
        "unless the offered load exceeded what a resource allows.",
        finds=lambda runs: (
            (runs["faults"] == "") & (runs["lost_operations"] > 0) & ~runs["overloads_resource"]
        ),
        message="{lost_operations:,.0f} {lost_operations:operation|operations} failed or timed out "
        "without any fault, so tail latency includes retries. Most frequent error: "
        "{frequent_error.first}",
        manual_fix="Fix any errors other than timeouts first.",
        fix_recipe=FixRecipe("Raise the timeout", {"client_timeout_ms": _LONGER_CLIENT_TIMEOUT}),
        concerns=("throughput", "latency"),
    ),
    "weak-verdict": Rule(
        condition="The linearizability check was inconclusive.",
        finds=lambda runs: runs["weakness_of_verdict"] != "",
        message="The linearizability check was inconclusive, because {weakness_of_verdict.first}",
        manual_fix="It works best with unique values and few clients per key.",
        fix_recipe=FixRecipe("Write unique values", {"service": "kv", "kv_writes": "put"}),
        concerns=("safety",),
        severity="note",
    ),
    "changing-leader": Rule(
        condition="The leader changed in a run without faults, unless the offered load exceeded "
        "what a resource allows.",
        finds=lambda runs: (
            (runs["faults"] == "") & (runs["leader_changes"] > 0) & ~runs["overloads_resource"]
        ),
        message="The leader changed {leader_changes:.0f} {leader_changes:time|times} without any "
        "fault, and each election stalls requests",
        fix_recipe=FixRecipe(
            "Raise the timeout",
            {"suspect_timeout_ms": Target(lambda runs: 8 * runs["suspect_timeout_ms"])},
        ),
        concerns=("throughput", "latency"),
    ),
    "uneven-leaders": Rule(
        condition="At the end of a run with groups, one host led at least two groups more than "
        "another.",
        finds=lambda runs: runs["uneven_leaders"] != "",
        message="The hosts ended up leading {uneven_leaders} groups. The busiest host saturated, "
        "which cost {imbalance_loss_share:.0%} of the throughput",
        manual_fix="A host regains its groups only once it is up and responsive.",
        fix_recipe=FixRecipe("Rebalance the leaders", {"group_leaders": "balanced"}),
        concerns=("throughput",),
        severity="note",
    ),
    "rejected-connections": Rule(
        condition="The actors rejected more than 30 outside connections per second.",
        # A rejection takes 0.3 ms of CPU time, so 30 per second take 1% of a core.
        finds=lambda runs: runs["rejected_per_s"] > 30,
        message="Another program opened {rejected_per_s:,.0f} connections/s, and rejecting them "
        "took CPU time from the run",
        manual_fix="Stop that program and rerun into a new result folder.",
    ),
}

_ABOUT_BOTTLENECKS = {
    "full-window": Rule(
        condition="A window or backpressure was the bottleneck. Only the highest client count of "
        "each curve is checked.",
        finds=lambda runs: (
            runs["is_highest_set_load"]
            & runs["limited_by"].isin([*bottleneck.WINDOWS, Cause.BACKPRESSURE])
        ),
        message="Requests queued behind {limiting_setting}, so the bottleneck is this setting "
        "rather than the protocol. The busiest resource was {busiest_share:.0%} utilized",
        fix_recipe=PeakSearch(),
        concerns=("throughput", "latency"),
    ),
    "clients-in-one-region": Rule(
        condition="A multi-region run has several clients but only one client process.",
        finds=lambda runs: (
            (runs["regions"] != "")
            & (runs["replicas"] > 1)
            & (runs["clients"] > 1)
            & (runs["client_actors"] == 1)
        ),
        message="All {clients:,} clients were in host 0's region, which favours a protocol whose "
        "leader is there",
        fix_recipe=FixRecipe(
            "Spread the clients",
            {"client_actors": Target(lambda runs: runs["replicas"].clip(upper=runs["clients"]))},
        ),
        concerns=("latency",),
        scope="latencies",
    ),
    "small-batches": Rule(
        condition="The batch size or batch delay was the bottleneck. Only the highest client count "
        "of each curve is checked.",
        finds=lambda runs: (
            runs["is_highest_set_load"]
            & runs["limited_by"].isin([Cause.BATCH_SIZE, *bottleneck.DELAYS])
        ),
        message="The {busiest_resource} was saturated, but per-batch overhead took "
        "{batch_loss_share:.0%} of its capacity, so throughput is below the peak",
        fix_recipe=PeakSearch(),
        concerns=("throughput",),
    ),
    "small-real-batches": Rule(
        condition="A host's real CPU was saturated while batches were less than 25% full. Only the "
        "highest client count of each curve is checked, unless half as many clients reached 75% of "
        "its throughput. Runs with faults have no peak, and are exempt.",
        finds=lambda runs: (
            runs["is_highest_set_load"]
            & (runs["limited_by"] == Cause.CPU)
            & ~runs["is_modelled"]
            & runs["has_peak"]
            & (runs["batch_fill_share"] < 0.25)
            & ~runs["is_on_plateau"]
        ),
        message="The {busiest_resource} was saturated with batches of only {batch_bytes_mean:,.0f} "
        "bytes. More clients would fill the batches and may raise throughput",
        fix_recipe=PeakSearch(),
        concerns=("throughput",),
        severity="note",
    ),
    "client-bound": Rule(
        condition="There were too few clients to saturate a resource. Only the highest client "
        "count of each curve is checked, unless half as many clients reached 75% of its "
        "throughput. Runs with regions, with at most one client per host, or on unlimited "
        "simulated hosts are exempt.",
        finds=lambda runs: (
            runs["is_highest_set_load"]
            & runs["has_peak"]
            & (runs["limited_by"] == Cause.CLIENTS)
            & ~runs["is_on_plateau"]
            & ~runs["measures_latency"]
            & ~runs["has_small_pool"]
        ),
        message="{clients:,} clients did not saturate the system, so its peak throughput may be "
        "higher. The busiest resource was {busiest_share:.0%} utilized",
        fix_recipe=PeakSearch(),
        concerns=("throughput",),
        severity="note",
    ),
    "undetermined-limit": Rule(
        condition="`limited_by` is `undetermined`. Only the highest client count of each curve is "
        "checked, unless half as many clients reached 75% of its throughput.",
        finds=lambda runs: (
            runs["is_highest_set_load"] & (runs["doubt"] != "") & ~runs["is_on_plateau"]
        ),
        message="The bottleneck with {clients:,} clients is unknown, because {doubt.first}. Peak "
        "throughput may be higher",
        fix_recipe=PeakSearch(),
        concerns=("throughput",),
        severity="note",
    ),
    "peak-not-reached": Rule(
        condition="A peak search ended with a setting as the bottleneck, rather than a saturated "
        "resource.",
        finds=lambda runs: (
            (runs["peak_role"] == AT)  # The final run of a search.
            & runs["limited_by"].isin(bottleneck.OF_SETTINGS)
            & (runs["has_peak"] | (runs["limited_by"] != Cause.CLIENTS))
            & ~runs["measures_latency"]
        ),
        message="The peak search was limited by {limiting_setting}, so its result is a lower bound",
        manual_fix="A fixed duration also caps the search.",
        fix_recipe=PeakSearch(),
        concerns=("throughput",),
    ),
    "unfilled-link": Rule(
        condition="In a suite with `fills_link`, a CPU or the machine limited a peak.",
        finds=lambda runs: (
            runs["should_fill_link"]
            & (runs["peak_role"] == AT)
            & runs["limited_by"].isin([*bottleneck.OF_CPU, Cause.MACHINE, Cause.CLIENT_ACTOR])
        ),
        message="The CPUs could not fill the links with requests of {request_bytes:,} bytes, so "
        "this peak measures the cost per byte rather than the link",
        manual_fix="For a link-bound result, use slower links or faster cores.",
        concerns=("throughput",),
    ),
    "unmodelled-disk": Rule(
        condition="Simulated replicas wrote to unlimited disks in a run without faults.",
        finds=lambda runs: (
            (runs["crash_model"] == "full")
            & (runs["backend"] == "simulation")
            & (runs["faults"] == "")
            & (runs["disk_sync_ms"] + runs["disk_mb_s"] == 0)
        ),
        message="The simulated disks synced any amount of data within 2 ms, so real disks may give "
        "different results",
        fix_recipe=FixRecipe("Model a disk", {"disk": "ssd"}),
        concerns=("throughput", "latency"),
        severity="note",
    ),
}

_ABOUT_COMPARABILITY = {
    MIXED_FRAMES: Rule(
        condition="Compared runs differ in `requests_per_frame_max`, the limit on requests per "
        "client message.",
        finds=lambda runs: runs["frame_limits"] != "",
        message="The limit on requests per client message differs ({frame_limits}), so {runs} "
        "cannot be compared fairly",
        manual_fix="Rerun them with the same limit.",
    ),
    "mixed-code": Rule(
        condition="The folder's latest run used a different Paxoscope commit.",
        finds=lambda runs: runs["code"] != runs["latest_code"],
        message="{runs} used Paxoscope commit {code:.9} and the latest run used {latest_code:.9}, "
        "so they may not be comparable",
        manual_fix="Rerun into a new result folder.",
    ),
    "mixed-placement": Rule(
        condition="The hosts ran on fewer Ray nodes than in other runs with the same `replicas` "
        "and placement.",
        finds=lambda runs: (runs["nodes"] > 0) & (runs["nodes"] < runs["nodes_max"]),
        message="{runs} had {nodes} Ray {nodes:node|nodes} while others had {nodes_max}, so they "
        "are not comparable",
        manual_fix="Add the missing nodes.",
        fix_recipe=_ONE_NODE_PER_HOST,
    ),
    "shared-nodes": Rule(
        condition="The hosts ran on several Ray nodes, but some shared a node.",
        finds=lambda runs: (runs["nodes"] > 1) & (runs["nodes"] < runs["replicas"]),
        message="{replicas} hosts shared {nodes} Ray nodes, so some competed for cores and "
        "bypassed the network",
        manual_fix="Add nodes.",
        fix_recipe=_ONE_NODE_PER_HOST,
    ),
}

RULES: Mapping[str, Rule] = {
    **_ABOUT_INVALID_RUNS,
    **_ABOUT_FAULTS,
    **_ABOUT_THE_MEASUREMENT,
    **_ABOUT_THE_LOAD,
    **_ABOUT_INCIDENTS,
    **_ABOUT_BOTTLENECKS,
    **_ABOUT_COMPARABILITY,
    **ABOUT_HARDWARE,
}
"""Every rule, by its name."""
