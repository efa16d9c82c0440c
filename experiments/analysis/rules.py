"""The rules for warnings: when each applies, what it says, and what it advises.

After an experiment, each rule looks for runs whose numbers may mislead. It reads the table of runs,
with the columns that the module `run_facts` adds. `RULES`, at the end, collects all rules, and the
manual's page of warnings is generated from it. The fields of a `Rule` are:

- `condition`: when the rule applies, in words for that page.
- `finds`: the same condition as a function, which selects rows of the table.
- `scope`: the rows that `finds` is given. By default these are the valid runs.
- `words`: the template of the warning. `{column:format}` is a value of the selected runs,
  `{column.first}` that of the first one, `{runs}` is "the run" or "3 runs", and `{column:one|many}`
  picks the singular or the plural. The module `wording` has the details.
- `remedy` and `settings`: the advice. `remedy_sets` has the settings that the remedy names.
- `concerns`: the prefixes of the columns that may mislead.

The column `limited_by` names what limited a run.
"""

from collections.abc import Mapping

import pandas as pd

from actors.services.kv_filling import FILLING_SHARE_MAX
from experiments.analysis.rule import LIMITING_SETTING, AdvisedSetting, Change, Highest, Rule
from experiments.analysis.run_facts import SAMPLES_MIN
from experiments.results.bottlenecks import limits
from experiments.results.bottlenecks.host_resources import are_real
from experiments.results.bottlenecks.limit_detection import (
    BATCH_SHARE_MAX,
    REAL_SATURATED_SHARE,
)
from experiments.results.bottlenecks.limits import Cause
from experiments.results.estimates.peaks import AT
from experiments.results.metrics import offered_load
from experiments.results.metrics.served_clients import STARVED_FACTOR, STARVED_SHARE_MAX
from experiments.results.rows import runs_in
from experiments.suite import AUTO
from experiments.suite.run_config import WINDOW_ERROR_MAX

TOO_SHORT = "too-short"
"""The name of the only rule that is checked for each percentile."""

MIXED_FRAMES = "mixed-frames"
"""The name of the only rule that also applies between several result folders."""

_OFFER_LESS = "To measure latency, lower the offered rate with --set arrival_rate_rps=NUMBER."
_SEARCH_THE_CLIENTS: Change = {"peak": True, "clients": AUTO}
_SEARCH_THE_LIMIT: Change = {"peak": True, LIMITING_SETTING: AUTO}

_ABOUT_INVALID_RUNS = {
    "invalid-run": Rule(
        condition="The run failed.",
        finds=lambda runs: (runs["outcome"] != "ok") & ~runs["was_too_slow"],
        words="{runs} failed, so {count:its|their} numbers do not count. The {count:|first }error "
        "was: {outcome.first}",
        remedy="Fix the cause, then run the same command again. It repeats only the failed runs.",
        severity="error",
        scope="invalid runs",
    ),
    "unsafe-run": Rule(
        condition="The run violated safety. It is not repeated, because it proves a bug.",
        # An invalid run that has not failed must have violated safety.
        finds=lambda runs: runs["outcome"] == "ok",
        words="{runs} violated safety, so {count:its|their} numbers do not count. The "
        "{count:|first }violation was: {safety.first}",
        remedy="Fix the bug in the protocol, system or service, then run the command again with "
        "another --out folder. Each history that is not linearizable is stored below unsafe/ in "
        "the result folder.",
        severity="error",
        scope="invalid runs",
    ),
    "machine-too-slow": Rule(
        condition="The machine was too slow to model the hosts in real time, or it stalled for 5% "
        "of the measurement window.",
        finds=lambda runs: runs["was_too_slow"],
        words="This machine was too slow for {runs}, so {count:its|their} numbers do not count. "
        "The {count:|first }error was: {outcome.first}",
        remedy="Close other programs and run the same command again.",
        settings=(AdvisedSetting("backend", "simulation", "Or use the simulator with {option}."),),
        severity="error",
        scope="invalid runs",
    ),
}

_ABOUT_FAULTS = {
    "outage": Rule(
        condition="After a fault, the service was down.",
        finds=lambda runs: runs["outage"] != "",
        words="The service was down in {runs}: {outage.first}",
        remedy="Read the numbers as those of an outage, not of a working service.",
    ),
    "replica-behind": Rule(
        condition="After a fault, a live replica had not caught up when the measurement window "
        "ended.",
        finds=lambda runs: runs["replicas_behind"] != "",
        words="When the load ended, {replicas_behind} had not caught up with the others. The "
        "system was less redundant than its throughput suggests, so a further crash could have "
        "stalled it",
        remedy="End the fault earlier, reduce the load, or measure longer with --set "
        "duration_s=SECONDS.",
        remedy_sets={"duration_s": None},
        concerns=("catch_up",),
    ),
    "costly-catch-up": Rule(
        condition="After a repair, the throughput fell for a second or more, and a replica had to "
        "catch up for at least half of that time.",
        finds=lambda runs: (
            (runs["repair_cost_s"] >= 1)
            & ((runs["catch_up_s"] >= runs["repair_cost_s"] / 2) | (runs["replicas_behind"] != ""))
        ),
        words="When a replica returned, the throughput fell for {repair_cost_s:.1f} s, because its "
        "catch-up competed with the clients. So the waits and latencies include the cost of the "
        "repair, and not only that of the fault",
        remedy="To see the cost of the fault alone, leave the repair out of the schedule.",
        remedy_sets={"faults": None},
        concerns=("recovery", "unavailability"),
    ),
    "late-retry": Rule(
        condition="After a failover, `retry_wait_s` exceeds a third of the longest wait, and 3 "
        "median latencies.",
        finds=lambda runs: (
            (runs["retry_wait_s"] > runs["unavailability_s"] / 3)
            # A few round trips to find the new leader take as long with any timeout.
            & (1e3 * runs["retry_wait_s"] > 3 * runs["latency_ms_p50"])
        ),
        words="A client retransmitted its request only {retry_wait_s:.2f} s after a new leader had "
        "been elected. So the longest wait of {unavailability_s:.2f} s depends on the clients' "
        "timeout of {client_timeout_ms:,g} ms, and not only on the protocol",
        remedy="To compare protocols, lower that timeout with --set client_timeout_ms=NUMBER.",
        remedy_sets={"client_timeout_ms": None},
        concerns=("unavailability",),
    ),
    "short-timeout": Rule(
        condition="A round trip, a sync to disk, or both together take at least "
        "`suspect_timeout_ms`.",
        finds=lambda runs: runs["timeout_conflict"] != "",
        words="Hosts may suspect each other although none has failed: {timeout_conflict.first}",
        remedy="Raise the timeout with --set suspect_timeout_ms=NUMBER.",
        remedy_sets={"suspect_timeout_ms": None},
    ),
    "skipped-fault": Rule(
        condition="A fault was aimed at the leader while there was no leader.",
        finds=lambda runs: runs["skipped_faults"] > 0,
        words="There was no leader when a fault was due to hit it, so {skipped_faults:.0f} "
        "{skipped_faults:event|events} of the schedule {skipped_faults:was|were} skipped",
        remedy="Inject the fault later, or name a host by its number.",
        remedy_sets={"faults": None},
    ),
}


def _lags_with(runs: pd.DataFrame, lagging_replicas: str) -> "pd.Series[bool]":
    """Return in which runs a replica of a protocol with this setting fell behind."""
    has_setting = (runs["lagging_replicas"] == lagging_replicas) & ~are_real(runs)
    return has_setting & (runs["limited_by"] == Cause.LAGGING_FOLLOWER)


def _lag_behind_links(runs: pd.DataFrame) -> "pd.Series[bool]":
    evidence = runs.filter(["limited_by", "system_version", "follower_lag_share"])
    return pd.Series(map(limits.lags_behind_link, runs_in(evidence)), runs.index, bool)


ABOUT_LAG = {
    "lagging-follower": Rule(
        condition="A follower of a real system fell ever further behind, so the column "
        "`limited_by` is `lagging follower`.",
        finds=lambda runs: (runs["limited_by"] == Cause.LAGGING_FOLLOWER) & are_real(runs),
        words="A follower received {follower_lag_share:.0%} less data than it needed, so it fell "
        "ever further behind. This throughput cannot be sustained, so it does not count as a peak",
        remedy="Use fewer clients.",
        remedy_sets={"clients": None},
        concerns=("throughput",),
    ),
    "not-sustainable": Rule(
        condition="A protocol left a replica behind, so the column `limited_by` is `lagging "
        "follower`.",
        finds=lambda runs: _lags_with(runs, "leave_behind"),
        words="A replica fell ever further behind. This throughput is that of the others, and "
        "cannot be sustained",
        settings=(AdvisedSetting("lagging_replicas", "wait", "Wait for it with {option}."),),
        concerns=("throughput",),
    ),
    "growing-lag": Rule(
        condition="A protocol waits for lagging replicas, but one had not reached its greatest lag "
        "when the window began.",
        finds=lambda runs: (
            _lags_with(runs, "wait")
            | (_lag_behind_links(runs) & (runs["lagging_replicas"] == "wait"))
        ),
        words="A replica was still falling behind, so the throughput is higher than it will be",
        remedy="Lengthen the warm-up with --set warmup_s=SECONDS.",
        remedy_sets={"warmup_s": None},
        concerns=("throughput",),
    ),
    "uneven-progress": Rule(
        condition="A link was saturated on equal hosts, and the slowest replica executed less than "
        f"{limits.PEAK_SHARE:.0%} as much as the fastest.",
        finds=lambda runs: _lag_behind_links(runs) & (runs["lagging_replicas"] != "wait"),
        words="A replica executed {follower_lag_share:.0%} less than the fastest one while a link "
        "was saturated, so this throughput is an upper bound",
        settings=(AdvisedSetting("lagging_replicas", "wait", "Wait for it with {option}."),),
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
        words="{starved_share:.0%} of the waiting clients were starved. They sent so few requests "
        "that the percentiles hide them",
        remedy="Look at the figure of the clients by the host that serves them.",
        concerns=("latency_ms_p",),
        scope="latencies",
    ),
    "lag": Rule(
        condition="On Ray, hosts with limits received their messages later than the model "
        "prescribes, by more than 10% of the median latency.",
        finds=lambda runs: runs["is_limited"] & (runs["lag_ms"] > 0.1 * runs["latency_ms_p50"]),
        words="This machine delivered messages {lag_ms:.2f} ms late on average, which inflates a "
        "median latency of {latency_ms_p50:.2f} ms",
        settings=(
            AdvisedSetting("backend", "simulation", "Use the simulator with {option}."),
            AdvisedSetting("dilation", 10, "Or run the hosts in slow motion with {option}."),
        ),
        concerns=("latency",),
        scope="latencies",
    ),
    "no-warmup": Rule(
        condition="There was no warm-up, it was shorter than 3 mean latencies, or it ended before "
        "the store was loaded. The latencies of runs with faults or overload do not count.",
        finds=lambda runs: (
            (runs["warmup_s"] == 0)
            # After three latencies, clients that started together have spread out.
            | (runs["warmup_s"] < 3 * runs["steady_latency_s"])
            | (runs["loading_share"] > 0.01)
            | (runs["keys_to_load"] > runs["throughput_rps"] * runs["warmup_s"])
        ),
        words="The warm-up of {warmup_s:g} s may have ended before the system reached a steady "
        "state, so the results may include its start-up",
        remedy="Warm up longer with --set warmup_s=SECONDS.",
        remedy_sets={"warmup_s": None},
    ),
    TOO_SHORT: Rule(
        condition="Fewer than 10 requests were slower than a percentile, or the measurement window "
        "is shorter than 10 times that percentile. On Ray, the window must also last 1 s, because "
        "one stall of the machine delays many requests. Runs with faults or overload are exempt.",
        finds=lambda runs: runs["samples"] < SAMPLES_MIN,
        words="Only {samples:.0f} independent {samples:sample lies|samples lie} above the "
        "{percentile_name} latency, so its value may be noise. Collecting 10 takes a measurement "
        "of at least {needed_s.max:,.0f} s",
        remedy="Measure longer with --set duration_s=SECONDS, or use a lower percentile.",
        remedy_sets={"duration_s": Highest("needed_s")},
        concerns=("latency",),
        scope="percentiles",
    ),
    "unsteady": Rule(
        condition="A simulation of no given length reached the limit of its cost, while its "
        "throughput or its 99th percentile still changed by over 5% without a third of it.",
        finds=lambda runs: (
            (runs["run_length"] == "until_steady")
            & (runs.filter(like="_error_share").max(axis=1) > WINDOW_ERROR_MAX)
        ),
        words="The results still changed when the measurement of {duration_s:g} s ended",
        remedy="Measure longer with --set duration_s=SECONDS.",
        remedy_sets={"duration_s": None},
        concerns=("throughput", "latency"),
        scope="latencies",
    ),
    "few-batches": Rule(
        condition="One batch can hold more than 10% of the measured requests.",
        finds=lambda runs: runs["batch_share"] > BATCH_SHARE_MAX,
        words="A single batch holds up to {batch_share.max:.0%} of the measured requests, so the "
        "throughput may be off by as much",
        remedy="Measure longer with --set duration_s=SECONDS.",
        remedy_sets={"duration_s": None},
        concerns=("throughput", "cpu"),
    ),
    "few-repeats": Rule(
        condition="A point has fewer than 3 valid runs. Simulated points in which nothing is "
        "random are exempt, because all their runs would be equal.",
        finds=lambda runs: (runs["repeats"] < 3) & runs["is_random"],
        words="{points} {count:varies|vary} from run to run and {count:has|have} only {repeats} "
        "{repeats:repeat|repeats}, so {count:its|their} differences from other points may be noise",
        settings=(AdvisedSetting("repeats", 3, "Use {option}."),),
        severity="note",
        counts_points=True,
    ),
    "saturated-client-actor": Rule(
        condition="A client actor, which is a process that runs clients, used at least 85% of a "
        "core.",
        # `limited_by` is not used: busy clients inflate the latency whatever limits the run.
        finds=lambda runs: runs["cpu_cores_busiest_client_actor"] >= REAL_SATURATED_SHARE,
        words="A process that runs clients used {cpu_cores_busiest_client_actor:.0%} of a core, so "
        "the results may show the limit of the clients, and not that of the protocol",
        remedy="Spread the clients over more cores with --set client_actors=NUMBER, or use fewer "
        "clients.",
        remedy_sets={"client_actors": None},
        concerns=("throughput", "latency"),
    ),
    "saturated-client-link": Rule(
        condition="The column `limited_by` is `client link`.",
        finds=lambda runs: runs["limited_by"] == Cause.CLIENT_LINK,
        words="The link of a node that runs clients was {client_link_share:.0%} used, so the "
        "results show the limit of the clients, and not that of the protocol",
        remedy="Add nodes for clients, and spread the clients over them with --set "
        "client_actors=NUMBER.",
        remedy_sets={"client_actors": None},
        concerns=("throughput", "latency"),
    ),
    "busy-machine": Rule(
        condition="Other programs used more than 10% of a machine's CPU, in a run on Ray without a "
        "modelled CPU.",
        # The kernel takes a few percent, and so does Ray on other machines than the command's.
        finds=lambda runs: (runs["background_cpu_share"] > 0.1) & ~runs["models_cpu"],
        words="Other programs used {background_cpu_share:.0%} of the CPU during {runs}, which may "
        "have lowered the throughput",
        remedy="Close other programs, then run the command again with another --out folder.",
        concerns=("throughput", "latency"),
    ),
}

_ABOUT_THE_LOAD = {
    "missed-reads": Rule(
        condition="More than 1% of the reads found no value, although the store was loaded first "
        "or the workload has no writes.",
        finds=lambda runs: (
            (runs["missed_read_share"] > 0.01)
            & (runs["kv_trace"] == "")  # The misses of a trace are recorded ones.
            # Without writes, nothing ever fills the store.
            & ((runs["kv_writes"] != "mixed") | (runs["kv_get_fraction"] == 1))
        ),
        words="{missed_read_share:.0%} of the reads found no value. Their replies are short, which "
        "may inflate the throughput",
        remedy="If some clients are slower than others, the fast ones read keys that are not "
        "written yet, so use clients that are equally fast.",
        settings=(AdvisedSetting("kv_writes", "put", "Load the store first with {option}."),),
        concerns=("throughput", "latency"),
    ),
    "filling-store": Rule(
        condition="More than 3% of the requests found no value, because the store started empty "
        "and was still filling.",
        finds=lambda runs: runs["filling_share"] > FILLING_SHARE_MAX,
        words="The store was still filling when the measurement began, so about "
        "{filling_share:.0%} of the requests found no value. Their replies are short, which "
        "may inflate the throughput. Filling the store takes about {filling_rounded:,.0f} "
        "requests, or at least {filling_s:,.1f} s",
        remedy="Use fewer keys with --set kv_keys=NUMBER, or warm up longer with --set "
        "warmup_s=SECONDS.",
        remedy_sets={"kv_keys": None, "warmup_s": None},
        settings=(AdvisedSetting("kv_writes", "put", "Or load the store first with {option}."),),
        concerns=("throughput", "latency"),
    ),
    "unanswered-requests": Rule(
        condition="So many requests were unanswered at the end that a percentile is only a lower "
        "bound.",
        finds=lambda runs: runs["is_cut_short"],
        words="When the load ended, {unanswered:,.0f} {unanswered:request was|requests were} still "
        "unanswered, so p{lower_bound_percentile.min:g} and all higher percentiles of the latency "
        "are only lower bounds",
        remedy="End the fault earlier, or measure longer with --set duration_s=SECONDS.",
        remedy_sets={"duration_s": None},
        concerns=("latency",),
        scope="latencies",
    ),
    # The next three explain why a latency is not shown, so they apply to all valid runs.
    offered_load.RATE_MISSED: Rule(
        condition="Less than 97% of the requests of open-loop clients were answered, and random "
        "arrivals do not explain the difference.",
        finds=lambda runs: (
            (runs["overload_sign"] == offered_load.RATE_MISSED) & ~runs["is_cut_short"]
        ),
        words="The throughput was only {answered_share:.1%} of the offered {arrival_rate_rps:,.0f} "
        "requests/s. The system is overloaded, so its latency grows with the length of the run",
        remedy=_OFFER_LESS,
        remedy_sets={"arrival_rate_rps": None},
        concerns=("latency",),
    ),
    offered_load.GROWING_QUEUE: Rule(
        condition="The throughput matched the offered rate, but the number of unanswered requests "
        "grew by more than 20% from the first third of the measurement window to the last, and "
        "random arrivals do not explain that.",
        finds=lambda runs: (
            (runs["overload_sign"] == offered_load.GROWING_QUEUE) & (runs["faults"] == "")
        ),
        words="The number of requests in flight grew from {in_flight_first_third.min:,.0f} to "
        "{in_flight_last_third.max:,.0f} during the measurement, so the latency has no steady "
        "state",
        remedy="Lower the offered rate with --set arrival_rate_rps=NUMBER, or warm up longer.",
        remedy_sets={"arrival_rate_rps": None},
        concerns=("latency",),
    ),
    offered_load.ABOVE_CAPACITY: Rule(
        condition="The offered rate exceeds the capacity that the limits of the hosts allow, but "
        "by so little that the run shows no growing queue yet.",
        finds=lambda runs: runs["overload_sign"] == offered_load.ABOVE_CAPACITY,
        words="The offered {arrival_rate_rps:,.0f} requests/s exceed the computed capacity of "
        "{capacity_rps:,.0f} requests/s. The system is overloaded, so its latency grows with the "
        "length of the run",
        remedy=_OFFER_LESS,
        remedy_sets={"arrival_rate_rps": None},
        concerns=("latency",),
    ),
}

_ABOUT_INCIDENTS = {
    "lost-messages": Rule(
        condition="Clients retransmitted requests, or hosts dropped messages, in a run without "
        "faults.",
        finds=lambda runs: (
            (runs["faults"] == "")
            & (runs["system_version"] == "")  # Only a real system, such as etcd, has a version.
            & ((runs["retried"] > 0) | (runs["dropped"] > 0))
        ),
        words="Although no fault was injected, hosts dropped {dropped:,.0f} "
        "{dropped:message|messages} and clients retransmitted {retried:,.0f} "
        "{retried:request|requests}. The tail latency therefore includes timeouts",
        remedy="Allow longer queues with --set queue_bytes_max=BYTES, or longer timeouts with "
        "--set client_timeout_ms=NUMBER.",
        remedy_sets={"queue_bytes_max": None, "client_timeout_ms": None},
        concerns=("latency_ms_p9",),  # The prefix of p95, p99 and p999.
        scope="latencies",
    ),
    "lost-operations": Rule(
        condition="Operations of a real system failed or timed out, in a run without faults.",
        finds=lambda runs: (runs["faults"] == "") & (runs["lost_operations"] > 0),
        words="Although no fault was injected, {lost_operations:,.0f} "
        "{lost_operations:operation|operations} failed or timed out. The tail latency therefore "
        "includes retries. The most frequent error was {frequent_error.first}",
        remedy="Fix the cause of the errors. If they are timeouts, use fewer clients, or raise the "
        "timeout with --set client_timeout_ms=NUMBER.",
        remedy_sets={"client_timeout_ms": None},
        concerns=("throughput", "latency"),
    ),
    "weak-verdict": Rule(
        condition="The check of the replies could not decide whether they are linearizable.",
        finds=lambda runs: runs["weakness_of_verdict"] != "",
        words="The check could not decide whether the replies are linearizable, because "
        "{weakness_of_verdict.first}",
        remedy="The check is quicker if fewer clients share a key.",
        settings=(
            AdvisedSetting("kv_writes", "put", "It is also quicker with {option}."),
            AdvisedSetting("service", "kv", "It needs the key-value store, so use {option}."),
        ),
        concerns=("safety",),
        severity="note",
    ),
    "changing-leader": Rule(
        condition="The leader changed in a run without faults.",
        finds=lambda runs: (runs["faults"] == "") & (runs["leader_changes"] > 0),
        words="The leader changed {leader_changes:.0f} {leader_changes:time|times}, although no "
        "fault was injected. Each change stalls requests and lowers the throughput",
        remedy="Reduce the load.",
        settings=(
            AdvisedSetting("suspect_timeout_ms", 8000, "Or raise the timeout with {option}."),
        ),
        concerns=("throughput", "latency"),
    ),
    "uneven-leaders": Rule(
        condition="At the end of a run with groups, one host led at least two groups more than "
        "another.",
        finds=lambda runs: runs["uneven_leaders"] != "",
        words="The hosts ended up leading {uneven_leaders} groups. The host with the most groups "
        "was then saturated, and the throughput was {imbalance_loss_share:.0%} lower than at the "
        "start",
        remedy="A host can get its groups back only if it is up again and answers quickly.",
        settings=(AdvisedSetting("group_leaders", "balanced", "It also needs {option}."),),
        concerns=("throughput",),
        severity="note",
    ),
    "rejected-connections": Rule(
        condition="The actors rejected more than 30 connections/s from outside of the run.",
        # A rejection takes 0.3 ms of CPU time, so 30 in a second take 1% of a core.
        finds=lambda runs: runs["rejected_per_s"] > 30,
        words="Another program tried to connect {rejected_per_s:,.0f} times/s. Rejecting these "
        "connections took CPU time from the run",
        remedy="Stop that program, then run the command again with another --out folder.",
    ),
}

_ABOUT_LIMITS = {
    "full-window": Rule(
        condition="A window or backpressure limited the throughput. Of runs that differ only in "
        "their clients, the rule examines the one with the most.",
        finds=lambda runs: (
            runs["is_highest_set_load"]
            & runs["limited_by"].isin([*limits.WINDOWS, Cause.BACKPRESSURE])
        ),
        words="Requests queued because of {limiting_setting}, so this setting limited the "
        "throughput, and not the protocol. The busiest link, CPU or disk was only "
        "{busiest_share:.0%} used",
        remedy="Use --peak to tune this setting. If the suite sets it, also add --set NAME=auto.",
        remedy_sets=_SEARCH_THE_LIMIT,
        concerns=("throughput", "latency"),
    ),
    "clients-in-one-region": Rule(
        condition="A run has several hosts in regions and several clients, but one client actor.",
        finds=lambda runs: (
            (runs["regions"] != "")
            & (runs["replicas"] > 1)
            & (runs["clients"] > 1)
            & (runs["client_actors"] == 1)
        ),
        words="All {clients:,} clients were in the region of host 0, which favours a protocol that "
        "has its leader there. The latency in other regions was not measured",
        remedy="To put clients beside each host, use --set client_actors=NUMBER with the number of "
        "hosts.",
        remedy_sets={"client_actors": None},
        concerns=("latency",),
        scope="latencies",
    ),
    "small-batches": Rule(
        condition="The size or the delay of batches limited the throughput. Of runs that differ "
        "only in their clients, the rule examines the one with the most.",
        finds=lambda runs: (
            runs["is_highest_set_load"]
            & runs["limited_by"].isin([Cause.BATCH_SIZE, *limits.DELAYS])
        ),
        words="The {busiest_resource} was saturated, but small batches wasted "
        "{batch_loss_share:.0%} of its capacity, so the throughput is below the peak",
        remedy="Use --peak to tune the batches. If the suite sets their size or delay, also add "
        "--set NAME=auto.",
        remedy_sets=_SEARCH_THE_LIMIT,
        concerns=("throughput",),
    ),
    "small-real-batches": Rule(
        condition="The real CPU of a host was saturated, while batches were less than a quarter "
        "full. Of runs that differ only in their clients, the rule examines the one with the most. "
        "It is exempt if half as many clients reached three quarters of its throughput.",
        finds=lambda runs: (
            runs["is_highest_set_load"]
            & (runs["limited_by"] == Cause.CPU)
            & ~runs["is_limited"]
            & (runs["batch_fill_share"] < 0.25)
            & ~runs["is_on_plateau"]
        ),
        words="The {busiest_resource} was saturated, but batches had only {batch_bytes_mean:,.0f} "
        "bytes. Larger batches take less CPU time for each request, so more clients may raise the "
        "throughput",
        remedy="Use --peak. If the suite sets the number of clients, also add --set clients=auto.",
        remedy_sets=_SEARCH_THE_CLIENTS,
        concerns=("throughput",),
        severity="note",
    ),
    "client-bound": Rule(
        condition="The number of clients limited the throughput. Of runs that differ only in their "
        "clients, the rule examines the one with the most. It is exempt if half as many clients "
        "reached three quarters of its throughput. Runs with regions, or with at most one client "
        "per host, are exempt because they measure latency. So are simulated hosts without limits, "
        "which have no peak.",
        finds=lambda runs: (
            runs["is_highest_set_load"]
            & runs["has_peak"]
            & (runs["limited_by"] == Cause.CLIENTS)
            & ~runs["is_on_plateau"]
            & ~runs["measures_latency"]
        ),
        words="The throughput with {clients:,} clients is below the peak, and more clients may "
        "raise it. The busiest link, CPU or disk was {busiest_share:.0%} used",
        remedy="Use --peak. If the suite sets the number of clients, also add --set clients=auto.",
        remedy_sets=_SEARCH_THE_CLIENTS,
        concerns=("throughput",),
        severity="note",
    ),
    "undetermined-limit": Rule(
        condition="The column `limited_by` is `undetermined`. Of runs that differ only in their "
        "clients, the rule examines the one with the most. It is exempt if half as many clients "
        "reached three quarters of its throughput.",
        finds=lambda runs: (
            runs["is_highest_set_load"] & (runs["doubt"] != "") & ~runs["is_on_plateau"]
        ),
        words="It is not known what limited the throughput with {clients:,} clients, because "
        "{doubt.first}. The throughput may be below the peak",
        remedy="Use --peak to see whether more clients raise it. If the suite sets their number, "
        "also add --set clients=auto. If the run was too short, measure longer.",
        remedy_sets=_SEARCH_THE_CLIENTS,
        concerns=("throughput",),
        severity="note",
    ),
    "peak-not-reached": Rule(
        condition="A search for the peak ended at a run that a setting limited, and not a "
        "saturated resource.",
        finds=lambda runs: (
            (runs["peak_role"] == AT)  # The run with which a search has ended.
            & runs["limited_by"].isin(limits.OF_SETTINGS)
            & (runs["has_peak"] | (runs["limited_by"] != Cause.CLIENTS))
            & ~runs["measures_latency"]
        ),
        words="The search for the peak ended at a run that was limited by {limiting_setting}. Its "
        "throughput is only a lower bound of the peak",
        remedy="If the suite sets this limit or the duration, let the search choose it with --set "
        "NAME=auto. Otherwise raise the limit.",
        remedy_sets=_SEARCH_THE_LIMIT,
        concerns=("throughput",),
    ),
    "unmodelled-disk": Rule(
        condition="Simulated replicas wrote to disks without limits, in a run without faults.",
        finds=lambda runs: (
            (runs["crash_model"] == "full")
            & (runs["backend"] == "simulation")
            & (runs["faults"] == "")
            & (runs["disk_sync_ms"] + runs["disk_mb_s"] == 0)
        ),
        words="The simulated disks synced any amount of data within 2 ms, so real disks may give a "
        "lower throughput",
        settings=(
            AdvisedSetting("disk", "ssd", "Model a real disk with {option}."),
            AdvisedSetting("disk", "cloud-volume", "For a slower one, use {option}."),
        ),
        concerns=("throughput", "latency"),
        severity="note",
    ),
}

_ABOUT_COMPARABILITY = {
    MIXED_FRAMES: Rule(
        condition="Compared runs differ in `requests_per_frame_max`, the number of requests that "
        "clients may send in one message.",
        finds=lambda runs: runs["frame_limits"] != "",
        words="The runs have different limits on the requests that clients send in one message "
        "({frame_limits}), so the results of {runs} are not comparable with each other",
        remedy="Run all of them with the same --set requests_per_frame_max=NUMBER.",
        remedy_sets={"requests_per_frame_max": None},
    ),
    "mixed-code": Rule(
        condition="The latest run in the folder used another commit of Paxoscope.",
        finds=lambda runs: runs["code"] != runs["latest_code"],
        words="{runs} used commit {code:.9} of Paxoscope and the latest run used "
        "{latest_code:.9}, so their results are not comparable",
        remedy="Run the suite again with another --out folder.",
    ),
    "mixed-placement": Rule(
        condition="The hosts ran on fewer Ray nodes than in other runs with the same `replicas` "
        "and placement.",
        finds=lambda runs: (runs["nodes"] > 0) & (runs["nodes"] < runs["nodes_max"]),
        words="{runs} had only {nodes} of the {nodes_max} Ray nodes that other runs had, so their "
        "results are not comparable",
        remedy="Add the missing nodes, and run the suite again. If the hosts are modelled or "
        "always shared nodes, use another --out folder.",
        settings=(
            AdvisedSetting(
                "placement",
                "strict_spread",
                "With {option}, a run fails if a node is missing, and the same command repeats it.",
            ),
        ),
    ),
    "shared-nodes": Rule(
        condition="The hosts ran on several Ray nodes, but some shared a node.",
        finds=lambda runs: (runs["nodes"] > 1) & (runs["nodes"] < runs["replicas"]),
        words="{replicas} hosts shared {nodes} Ray nodes, so some competed for cores, and their "
        "messages did not cross the network",
        remedy="Add nodes.",
        settings=(
            AdvisedSetting("placement", "strict_spread", "Then run the suite again with {option}."),
        ),
    ),
}

RULES: Mapping[str, Rule] = {
    **_ABOUT_INVALID_RUNS,
    **_ABOUT_FAULTS,
    **_ABOUT_THE_MEASUREMENT,
    **_ABOUT_THE_LOAD,
    **_ABOUT_INCIDENTS,
    **_ABOUT_LIMITS,
    **_ABOUT_COMPARABILITY,
}
"""Every rule, by its name."""
