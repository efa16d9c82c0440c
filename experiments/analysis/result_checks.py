"""Find runs whose numbers may mislead, and warn about them.

Rules need only the table of runs. Runs that failed, were unsafe or invalid are errors. All other
rules ignore them.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Literal, NamedTuple, get_args

import numpy as np
import pandas as pd

from actors.host_limits.timeouts import timeout_conflict
from actors.protocols.verdict.history_verdict import NO_KEYS
from actors.services.kv_filling import FILLING_SHARE_MAX
from experiments.analysis import wording
from experiments.analysis.advised_settings import advised, without_those_in_force
from experiments.results import limits, offered_load
from experiments.results.capacity import open_batches
from experiments.results.peaks import AT, as_asked
from experiments.results.precision import is_random
from experiments.results.statistics import PERCENTILES, POINT, is_valid, measured_window, varying
from experiments.suite.run_config import BIN_S, config_of

Severity = Literal["error", "warning", "note"]
"""error: the numbers do not count. warning: they may mislead. note: they may be incomplete."""

COLUMNS = ("run_id", "rule", "severity", "words", "percentile")
"""`percentile` is the column that a warning about a percentile concerns; otherwise empty."""

KEPT_UP_SHARE, NOISE_SIGMAS = offered_load.KEPT_UP_SHARE, offered_load.NOISE_SIGMAS
sustained_load = offered_load.sustained_load

PERCENTILE = "latency_ms_p99"
"""The percentile whose warnings are shown by default."""

ROUNDING = 1e-6
"""More than the rounding error of a count."""

SAMPLES_MIN = 10
"""Independent samples that must lie above a percentile. Noise alone makes these 7 to 13."""

PLATEAU_GAIN_MAX = 1.33
"""If twice the clients raise the throughput by less, something else than their number limits it."""

TOO_SHORT = "too-short"
"""The only rule that is checked for each percentile."""

MIXED_FRAMES = "mixed-frames"
"""The only rule that also applies between several result sets."""


class Rule(NamedTuple):
    """A reason why numbers may mislead, and what to do."""

    condition: str
    """When it applies, for the manual."""
    words: str
    """What was observed, and what that means for the result: a template of `wording`."""
    advice: str
    """What to do. A setting that may be in force already has a sentence of its own."""
    finds: Callable[[pd.DataFrame], "pd.Series[bool]"]
    """Selects from valid runs with the columns of `_with_facts`, or for errors from all others."""
    concerns: tuple[str, ...] = ()
    """Prefixes of the columns that may mislead; empty for all."""
    severity: Severity = "warning"

    @property
    def is_specific(self) -> bool:
        """Whether it is about one kind of numbers, and not about the whole run."""
        return len(self.concerns) == 1

    def is_about(self, column: str) -> bool:
        """Return whether it is about the number in this column of the table of runs."""
        return not self.concerns or column.startswith(self.concerns)


def _is_late(lost: pd.DataFrame) -> "pd.Series[bool]":
    """Return which runs ended but do not count, because the machine was too slow."""
    return (lost["outcome"] != "ok") & (lost["safety"] != "")


_OFFER_LESS = "To measure latency, lower the offered rate with --set arrival_rate_rps=NUMBER."

RULES: Mapping[str, Rule] = {
    "invalid-run": Rule(
        "The run failed.",
        "{runs} failed, so {count:its|their} numbers do not count. The {count:|first }error was: "
        "{outcome.first}",
        "Fix the cause, then run the same command again. It repeats only the failed runs.",
        lambda lost: (lost["outcome"] != "ok") & ~_is_late(lost),
        severity="error",
    ),
    "unsafe-run": Rule(
        "The run violated safety. It is not repeated, because it proves a bug.",
        "{runs} violated safety, so {count:its|their} numbers do not count. The {count:|first "
        "}violation was: {safety.first}",
        "Fix the bug in the protocol, system or service, then run the command again with another "
        "--out folder. The subfolder unsafe has each history that is not linearizable.",
        lambda lost: lost["outcome"] == "ok",
        severity="error",
    ),
    "machine-too-slow": Rule(
        "The machine was too slow to model the hosts, or stalled for 5% of the measurement window.",
        "This machine was too slow for {runs}, so {count:its|their} numbers do not count. The "
        "{count:|first }error was: {outcome.first}",
        "Close other programs and run the same command again, or add --set backend=simulation.",
        _is_late,
        severity="error",
    ),
    "outage": Rule(
        "After a fault, the service was down.",
        "The service was down in {runs}: {outage.first}",
        "Read its numbers as those of an outage, not of a working service.",
        lambda runs: runs["outage"] != "",
    ),
    "replica-behind": Rule(
        "After a fault, a live replica had not caught up when the measurement window ended.",
        "When the load ended, {replicas_behind} had not caught up with the others. The system was "
        "less redundant than its throughput suggests, so a further crash could have stalled it",
        "End the fault earlier, reduce the load, or measure longer with --set duration_s=SECONDS.",
        lambda runs: runs["replicas_behind"] != "",
        ("catch_up",),
    ),
    "short-timeout": Rule(
        "A round trip, a sync or both together take at least `suspect_timeout_ms`.",
        "Hosts may suspect each other although none has failed: {timeout_conflict.first}",
        "Raise the timeout with --set suspect_timeout_ms=NUMBER.",
        lambda runs: runs["timeout_conflict"] != "",
    ),
    "skipped-fault": Rule(
        "A fault was to hit the leader while nobody led.",
        "Nobody led when a fault was due to hit the leader, so {skipped_faults:.0f} "
        "{skipped_faults:event was|events were} skipped",
        "Inject the fault later, or name a host by its number.",
        lambda runs: runs["skipped_faults"] > 0,
    ),
    "lagging-follower": Rule(
        "The column `limited_by` is `lagging follower`.",
        "A follower received {follower_lag_share:.0%} less than it needed, so it fell ever "
        "further behind. This throughput cannot last, and is no peak",
        "Use fewer clients.",
        lambda runs: runs["limited_by"] == limits.LAGGING,
        ("throughput",),
    ),
    "lag": Rule(
        "On hosts with limits, the lag exceeds 10% of the median latency.",
        "This machine delivered messages {lag_ms:.2f} ms late on average, which inflates a median "
        "latency of {latency_ms_p50:.2f} ms",
        "Use --set backend=simulation. Or slow down time with --set dilation=10.",
        lambda runs: runs["is_limited"] & (runs["lag_ms"] > 0.1 * runs["latency_ms_p50"]),
        ("latency",),
    ),
    "no-warmup": Rule(
        "The warm-up is shorter than 3 mean latencies of a run that is not overloaded, or ended "
        "before the store was loaded.",
        "The warm-up of {warmup_s:g} s may have ended before the system reached a steady state, so "
        "the results may include its start-up",
        "Warm up longer with --set warmup_s=SECONDS.",
        # After three latencies, clients that started together have spread out.
        lambda runs: (
            (runs["warmup_s"] == 0)
            | (runs["warmup_s"] < 3 * runs["mean_s"])
            | (runs["loading_share"] > 0.01)
            | (runs["loaded_keys"] > runs["throughput_rps"] * runs["warmup_s"])
        ),
    ),
    TOO_SHORT: Rule(
        "The measurement window has fewer than 10 bins or 10 samples above the percentile, or is "
        "shorter than 10 times the percentile.",
        "Only {samples:.0f} independent {samples:sample lies|samples lie} above the "
        "{percentile_name}, so it may be noise. Collecting 10 takes at least {needed_s.max:,.0f} s",
        "Measure longer with --set duration_s=SECONDS, or use a lower percentile.",
        lambda runs: runs["samples"] < SAMPLES_MIN,
        ("latency",),
    ),
    "few-batches": Rule(
        "One batch holds more than 10% of the measured requests.",
        "A single batch holds up to {burst.max:.0%} of the measured requests, so the throughput "
        "may be off by as much",
        "Measure longer with --set duration_s=SECONDS.",
        lambda runs: runs["burst"] > 0.1,
        ("throughput", "cpu"),
    ),
    "few-repeats": Rule(
        "The point has fewer than 3 valid runs, unless it is simulated and nothing is random.",
        "{points} {count:has|have} only {repeats} {repeats:repeat|repeats}, so {count:its|their} "
        "differences from other points may be noise",
        "Use --set repeats=3.",
        lambda runs: (runs["repeats"] < 3) & runs["is_random"],
        severity="note",
    ),
    "saturated-client-actor": Rule(
        "A client actor used at least 85% of a core.",
        "A client actor used {cpu_cores_busiest_client_actor:.0%} of a core, so the results show "
        "the clients and not the protocol",
        "Spread the clients over more cores with --set client_actors=NUMBER, or use fewer clients.",
        # It also inflates the latency of a run that something else limits.
        lambda runs: runs["cpu_cores_busiest_client_actor"] >= limits.REAL_SATURATED_SHARE,
        ("throughput", "latency"),
    ),
    "busy-machine": Rule(
        "Other programs used more than 10% of a machine's CPU, on Ray without a modelled CPU.",
        "Other programs used {background_cpu_share:.0%} of the CPU during {runs}, which may have "
        "lowered the throughput",
        "Close other programs, then run the command again with another --out folder.",
        # Ray itself takes a few percent.
        lambda runs: (runs["background_cpu_share"] > 0.1) & ~runs["models_cpu"],
        ("throughput", "latency"),
    ),
    "missed-reads": Rule(
        "More than 1% of the reads missed, in a loaded store or one without writes.",
        "{missed_read_share:.0%} of the reads found no value. Their replies are short, which "
        "inflates the throughput",
        "Use clients that are equally fast. Or load the store first with --set kv_writes=put.",
        lambda runs: (
            (runs["missed_read_share"] > 0.01)
            & (runs["kv_trace"] == "")  # The misses of a trace are recorded ones.
            # Without writes, nothing ever fills the store.
            & ((runs["kv_writes"] != "mixed") | (runs["kv_get_fraction"] == 1))
        ),
        ("throughput", "latency"),
    ),
    "filling-store": Rule(
        "More than 3% of the requests missed because the store was still filling.",
        "The store was still filling when the measurement began, so about {filling_share:.0%} of "
        "the requests found no value. Their replies are short, which inflates the throughput. "
        "Filling the store takes about {filling_rounded:,.0f} requests, or at least "
        "{filling_s:,.1f} s",
        "Load the store first with --set kv_writes=put, use fewer keys with --set kv_keys=NUMBER, "
        "or warm up longer with --set warmup_s=SECONDS.",
        lambda runs: runs["filling_share"] > FILLING_SHARE_MAX,
        ("throughput", "latency"),
    ),
    "unanswered-requests": Rule(
        "So many requests were outstanding at the end that a percentile is only a lower bound.",
        "When the load ended, {unanswered:,.0f} {unanswered:request was|requests were} still "
        "unanswered, so the latencies from p{lower_bound_percentile.min:g} up are only lower "
        "bounds",
        "End the fault earlier, or measure longer with --set duration_s=SECONDS.",
        lambda runs: runs["is_cut_short"],
        ("latency",),
    ),
    offered_load.RATE_MISSED: Rule(
        "Significantly less than 97% of the open-loop requests were answered.",
        "The throughput was only {answered:.1%} of the offered {arrival_rate_rps:,.0f} requests/s. "
        "The system is overloaded, so its latency grows with the length of the run",
        _OFFER_LESS,
        lambda runs: (runs["overload_sign"] == offered_load.RATE_MISSED) & ~runs["is_cut_short"],
        ("latency",),
    ),
    offered_load.GROWING_QUEUE: Rule(
        "The offered rate was met, but the requests in flight grew by significantly more than 20% "
        "from the first third of the measurement window to the last.",
        "The number of requests in flight grew from {in_flight_first_third.min:,.0f} to "
        "{in_flight_last_third.max:,.0f} during the measurement, so the latency has no steady "
        "state",
        "Lower the offered rate with --set arrival_rate_rps=NUMBER, or warm up longer.",
        lambda runs: (runs["overload_sign"] == offered_load.GROWING_QUEUE) & (runs["faults"] == ""),
        ("latency",),
    ),
    offered_load.ABOVE_CAPACITY: Rule(
        "The offered rate exceeds the computed capacity, but was met without a growing queue.",
        "The offered {arrival_rate_rps:,.0f} requests/s exceed the computed capacity of "
        "{capacity_rps:,.0f} requests/s. The system is overloaded, so its latency grows with the "
        "length of the run",
        _OFFER_LESS,
        lambda runs: runs["overload_sign"] == offered_load.ABOVE_CAPACITY,
        ("latency",),
    ),
    "lost-messages": Rule(
        "Requests were retransmitted, or messages dropped, without faults.",
        "Although no fault was injected, hosts dropped {dropped:,.0f} {dropped:message|messages} "
        "and clients retransmitted {retried:,.0f} {retried:request|requests}. The tail latency "
        "therefore includes timeouts",
        "Allow longer queues with --set queue_bytes_max=BYTES, or longer timeouts with --set "
        "client_timeout_ms=NUMBER.",
        lambda runs: (
            (runs["faults"] == "")
            & (runs["system_version"] == "")
            & ((runs["retried"] > 0) | (runs["dropped"] > 0))
        ),
        ("latency_ms_p9",),
    ),
    "lost-operations": Rule(
        "Operations of a real system failed or timed out without faults.",
        "Although no fault was injected, {lost_operations:,.0f} "
        "{lost_operations:operation|operations} failed or timed out. The tail latency therefore "
        "includes retries. The most frequent error was {frequent_error.first}",
        "Fix its cause. For timeouts, use fewer clients or --set client_timeout_ms=NUMBER.",
        lambda runs: (runs["faults"] == "") & (runs["lost_operations"] > 0),
        ("throughput", "latency"),
    ),
    "weak-verdict": Rule(
        "The check of linearizability is undecided.",
        "Whether the replies are linearizable is {verdict.first}",
        "The check needs --set service=kv. Fewer clients for each key make it quicker. So does "
        "--set kv_writes=put.",
        lambda runs: runs["verdict"] != "",
        ("safety",),
        severity="note",
    ),
    "changing-leader": Rule(
        "The leader changed without faults.",
        "The leader changed {leader_changes:.0f} {leader_changes:time|times}, although no fault "
        "was injected. Each change stalls requests and lowers the throughput",
        "Reduce the load. Or raise the timeout with --set suspect_timeout_ms=8000.",
        lambda runs: (runs["faults"] == "") & (runs["leader_changes"] > 0),
        ("throughput", "latency"),
    ),
    "uneven-leaders": Rule(
        "At the end, one host led at least two groups more than another.",
        "The hosts ended up leading {uneven_leaders} groups. The host with the most groups was "
        "then saturated, and the throughput was {imbalance_loss_share:.0%} lower than at the start",
        "Leaders return only to a host that is up again and answers quickly. Sticky leaders never "
        "do, so use --set group_leaders=balanced.",
        lambda runs: runs["uneven_leaders"] != "",
        ("throughput",),
        severity="note",
    ),
    "rejected-connections": Rule(
        "More than 30 connections/s were rejected.",
        "Another program tried to connect {rejected_per_s:,.0f} times/s. Rejecting these "
        "connections took CPU time from the run",
        "Stop that program, then run the command again with another --out folder.",
        # Each takes 0.3 ms, so these take 1% of a core.
        lambda runs: runs["rejected_per_s"] > 30,
    ),
    "full-window": Rule(
        "A window or backpressure limited the run with the most clients of a curve.",
        "Requests queued because of {limiting_setting}, so a setting limited the throughput, and "
        "not the protocol. It needed only {busiest_share:.0%} of the busiest resource",
        "Use --peak to tune this setting. If the suite sets it, add --set NAME=auto.",
        lambda runs: (
            runs["is_as_set"] & runs["limited_by"].isin([*limits.WINDOWS, limits.BACKPRESSURE])
        ),
        ("throughput", "latency"),
    ),
    "window-between-regions": Rule(
        "Between regions, the window was full for two thirds of the time, but was not the limit.",
        "The window was full for {window_full_share:.0%} of the time, so requests waited for up to "
        "a round trip between regions. The latency depends on this setting",
        "Use a larger window. Try --set window=64. For S-Paxos, add --set dissemination_window=64.",
        lambda runs: (
            (runs["regions"] != "")
            & (runs["window_full_share"] > limits.WINDOW_FULL_SHARE_MAX)
            & runs["limited_by"].isin([limits.CLIENTS, limits.OFFERED_RATE])
        ),
        ("latency",),
    ),
    "small-batches": Rule(
        "The size or the delay of batches limited the run with the most clients of a curve.",
        "The {busiest_resource} was saturated, but small batches wasted {batch_loss_share:.0%} of "
        "its capacity, so the throughput is below the peak",
        "Use --peak to tune the batches. If the suite sets them, add --set NAME=auto.",
        lambda runs: (
            runs["is_as_set"] & runs["limited_by"].isin([limits.BATCH_SIZE, *limits.DELAYS])
        ),
        ("throughput",),
    ),
    "client-bound": Rule(
        "The clients limited the run with the most clients of a curve. Runs with regions or at "
        "most one client per host measure latency, and are exempt. So are runs with less than 1.33 "
        "times the throughput of half as many clients.",
        "The throughput with {clients:,} clients is below the peak, and more clients may raise it. "
        "It needed {busiest_share:.0%} of the busiest resource",
        "Use --peak. If the suite sets the number of clients, add --set clients=auto.",
        lambda runs: (
            runs["is_as_set"]
            & (runs["limited_by"] == limits.CLIENTS)
            & ~runs["is_on_plateau"]
            & ~runs["measures_latency"]
        ),
        ("throughput",),
        severity="note",
    ),
    "peak-not-reached": Rule(
        "A search for the peak ended at a run that a setting limited.",
        "The search ended before it reached the peak, at the limit of {limiting_setting}. The "
        "throughput is only a lower bound",
        "If the suite sets this limit or the duration, add --set NAME=auto. Otherwise raise it.",
        lambda runs: (
            (runs["peak_role"] == AT)
            & runs["limited_by"].isin(limits.OF_SETTINGS)
            & ~runs["measures_latency"]
        ),
        ("throughput",),
    ),
    "unmodelled-disk": Rule(
        "Simulated replicas wrote to disks without limits, in a run without faults.",
        "The simulated disks synced any amount of data within 2 ms, so real disks may give a lower "
        "throughput",
        "Model a real disk with --set disk=ssd or --set disk=cloud-volume.",
        lambda runs: (
            (runs["crash_model"] == "full")
            & (runs["backend"] == "simulation")
            & (runs["faults"] == "")
            & (runs["disk_sync_ms"] + runs["disk_mb_s"] == 0)
        ),
        ("throughput", "latency"),
        severity="note",
    ),
    MIXED_FRAMES: Rule(
        "Compared runs differ in `requests_per_frame_max`.",
        "The limit of requests per frame differs ({frames}), so the results of {runs} are not "
        "comparable with others",
        "Run all of them with the same --set requests_per_frame_max=NUMBER.",
        lambda runs: runs["frames"] != "",
    ),
    "mixed-code": Rule(
        "Other runs in the folder used a later commit of Paxoscope.",
        "{runs} used commit {code:.9} and the latest run used {latest_code:.9}, so their results "
        "are not comparable",
        "Run the suite again with another --out folder.",
        lambda runs: runs["code"] != runs["latest_code"],
    ),
    "mixed-placement": Rule(
        "The hosts ran on fewer nodes than in other runs with the same `replicas` and placement.",
        "{runs} had only {nodes} of the {nodes_max} Ray nodes that other runs had, so their "
        "results are not comparable",
        "Restart the lost nodes, and run the suite again with --set placement=strict_spread. Then "
        "a run fails if a node is missing, and the same command repeats it.",
        lambda runs: (runs["nodes"] > 0) & (runs["nodes"] < runs["nodes_max"]),
    ),
    "shared-nodes": Rule(
        "The hosts ran on several Ray nodes, but not on one each.",
        "{replicas} hosts shared {nodes} Ray nodes, so some competed for cores, and their messages "
        "did not cross the network",
        "Add nodes, and run the suite again with --set placement=strict_spread.",
        lambda runs: (runs["nodes"] > 1) & (runs["nodes"] < runs["replicas"]),
    ),
}
"""Every rule, by its name."""


class RuleSummary(NamedTuple):
    """The findings of one rule over all runs."""

    name: str
    rule: Rule
    """The rule, whose advice lacks the settings that these runs have already."""
    runs: int
    words: str
    """The warning about these runs together, without its last full stop."""


def check_results(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the warnings about runs: a row for each run, rule and percentile, with `COLUMNS`."""
    is_counted = is_valid(runs)
    lost, valid = runs[~is_counted], _with_facts(runs[is_counted])
    lost = lost.assign(percentile="", safety=lost["safety"].str.removesuffix("."))
    by_percentile = _by_percentile(valid[valid["faults"] == ""])  # Percentiles show the faults.
    rows = []
    for name, rule in RULES.items():
        table = lost if rule.severity == "error" else valid
        table = by_percentile if name == TOO_SHORT else table
        settings = [setting for setting, _ in advised(rule.advice)]
        columns = sorted({"run_id", "percentile", *wording.columns(rule.words), *settings})
        for run in table.loc[rule.finds(table).astype(bool), columns].to_dict("records"):
            words = wording.of_run(rule.words, run)
            rows.append((run["run_id"], name, rule.severity, words, run["percentile"]))
    # The dtype `str` would turn `Words` into plain text.
    found = pd.DataFrame(rows, columns=list(COLUMNS), dtype=object)
    return found.astype({key: str for key in COLUMNS if key != "words"})


def at_percentile(warnings: pd.DataFrame, percentile: str = PERCENTILE) -> pd.DataFrame:
    """Return warnings without those about other percentiles than this key of `PERCENTILES`."""
    return warnings[warnings["percentile"].isin(["", percentile])]


def check_comparable(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the findings that concern several result sets together, with their `folder`.

    `runs` have that column, too, because a run_id is unique only within a folder.
    """
    valid = runs.loc[is_valid(runs), ["folder", "run_id", "requests_per_frame_max"]]
    frames, rule = _frames_differ(valid), RULES[MIXED_FRAMES]
    found = valid[["folder", "run_id"]] if frames else valid[["folder", "run_id"]].head(0)
    text = wording.of_run(rule.words, {"frames": frames})
    words = pd.Series([text] * len(found), found.index, object)
    return found.assign(rule=MIXED_FRAMES, severity=rule.severity, words=words)


def group_by_rule(warnings: pd.DataFrame) -> list[RuleSummary]:
    """Return the findings of `check_results` by rule: errors, then warnings, then notes."""
    summed = [
        _summary(str(name), list(words))
        for name, words in warnings.groupby("rule", sort=False)["words"]
    ]
    return sorted(summed, key=lambda each: get_args(Severity).index(each.rule.severity))


def _summary(name: str, warnings: Sequence[str]) -> RuleSummary:
    rule = RULES[name]
    facts = [each.facts for each in warnings if isinstance(each, wording.Words)]
    advice = without_those_in_force(rule.advice, facts)
    return RuleSummary(name, rule._replace(advice=advice), len(warnings), _together(rule, warnings))


def _together(rule: Rule, warnings: Sequence[str]) -> str:
    """Return the warnings of one rule as a single one."""
    group = [each.facts for each in warnings if isinstance(each, wording.Words)]
    if len(group) < len(warnings):  # Warnings that were read from a file have only their text.
        return warnings[0]
    count = sum(1 / run["repeats"] if "{points}" in rule.words else 1 for run in group)
    return wording.of_group(rule.words, group, math.ceil(count - ROUNDING))


def _frames_differ(runs: pd.DataFrame) -> str:
    """Return the limits of requests per frame if runs have different ones, else an empty text."""
    values = sorted(runs["requests_per_frame_max"].unique())
    listed = ", ".join(f"{each:,}" if each else "none" for each in values)
    return listed if len(values) > 1 else ""


def _with_facts(runs: pd.DataFrame) -> pd.DataFrame:
    """Return runs with the columns that the rules need beside those of the table of runs."""
    rows = runs.to_dict("records")
    windows = np.array([*map(measured_window, rows)]).reshape(-1, 2)
    warmup_s, duration_s = windows.T
    configs = [*map(config_of, rows)]
    asked = as_asked(runs)
    curve = [key for key in POINT if key != "clients"]
    curves = asked.groupby(varying(asked, curve)).ngroup()
    placement = ["suite", "replicas", "placement", "host_labels"]
    batches = np.array([open_batches(config) for config in configs]).reshape(-1, 2)
    together = np.minimum(batches[:, 0], runs["clients"].to_numpy())
    # Scans take much longer than the inserts before them.
    is_loaded = (runs["kv_writes"] != "mixed") & (runs["kv_reads"] != "scan")
    is_loaded &= (runs["service"] == "kv") & (runs["kv_trace"] == "")
    is_loaded &= runs["loading_share"].isna()  # Only older results need this estimate.
    is_sustained = sustained_load(runs)
    code = runs["commit"].replace("", "unknown")
    facts: dict[str, Any] = {
        "code": code,
        "verdict": [*map(_weakness_of_verdict, rows)],
        "timeout_conflict": [*map(timeout_conflict, configs)],
        "lost_operations": runs["failed"] + runs["unknown"],
        "latest_code": code[runs["started_at"] == runs["started_at"].max()].max(),
        "is_limited": [config.is_limited for config in configs],
        "is_random": np.array([*map(is_random, configs, runs["leader_changes"])], bool),
        "models_cpu": [config.models_cpu for config in configs],
        "measures_latency": np.array([*map(limits.measures_latency, rows)], bool),
        "limiting_setting": [*map(limits.limit_in_words, rows)],
        "burst": runs["in_flight"].clip(upper=together) / runs["completed"].replace(0, np.nan),
        "loaded_keys": runs["kv_keys"].where(is_loaded, 0),
        # A fault raises the mean only after the warm-up, and no warm-up ends an overload.
        "mean_s": 1e-3 * runs["latency_ms_mean"].where((runs["faults"] == "") & is_sustained),
        "percentile": "",
        "repeats": runs.groupby(varying(runs, POINT))["run_id"].transform("size"),
        "answered": runs["throughput_rps"] / runs["arrival_rate_rps"],
        "overload_sign": offered_load.overload_sign(runs),
        "is_cut_short": runs["lower_bound_percentile"].notna() & ~(runs["overloaded"] > 0),
        "filling_rounded": [float(f"{each:.2g}") for each in runs["filling_requests"]],
        "filling_s": runs["filling_requests"] / runs["throughput_rps"],
        "warmup_s": warmup_s,
        "duration_s": duration_s,
        "rejected_per_s": runs["rejected"] / (duration_s * runs["dilation"]),
        # The highest load of a curve whose settings no search has chosen.
        "is_as_set": (runs["clients"] == runs["clients"].groupby(curves).transform("max"))
        & (runs["tuned"] == ""),
        "is_on_plateau": _is_on_plateau(runs, curves),
        "nodes_max": runs.groupby(placement)["nodes"].transform("max"),
        "frames": _frames_differ(runs),
    }
    return runs.assign(**facts)


def _is_on_plateau(runs: pd.DataFrame, curves: "pd.Series[int]") -> "pd.Series[bool]":
    """Return for each run whether half of the most clients of its curve got nearly as much."""
    is_half = 2 * runs["clients"] <= runs["clients"].groupby(curves).transform("max")
    with_half = runs["throughput_rps"].where(is_half).groupby(curves).transform("max")
    return runs["throughput_rps"] < PLATEAU_GAIN_MAX * with_half


def _weakness_of_verdict(run: limits.Row) -> str:
    """Return how and why the check of linearizability may have missed a violation, or ""."""
    if limits.is_undecided(run):
        older = NO_KEYS if run["service"] == "null" else "no reply had a unique value to check"
        return f"undecided, because {run['undecided'] or older}"
    # Results from before the complete search do not count the waits of writes.
    is_older = limits.is_real(run) and math.isnan(run["write_unavailability_s"])
    if is_older and run["kv_writes"] == "mixed" and run["unknown"] > 0:
        return "open, because values repeat, so unknown writes can excuse stale reads"
    return ""


def _by_percentile(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the facts for `TOO_SHORT`: a row for each run and percentile.

    `samples` is the number of independent measurements of the percentile. Only slower requests
    count. One stall of the machine delays all requests of a bin, but not in virtual time. Those
    that share a batch are answered together.
    """
    tables = []
    for percentile, q in PERCENTILES.items():
        slower = runs["completed"] * (1 - q / 100)
        bins = (runs["duration_s"] / BIN_S).where(runs["backend"] != "simulation", math.inf)
        round_trips = runs["duration_s"] * 1e3 / runs[percentile]
        samples = np.fmin.reduce([slower, bins, round_trips]) + ROUNDING
        name = "median" if q == 50 else f"{q:g}th percentile"
        needed_s = np.ceil(runs["duration_s"] * SAMPLES_MIN / samples).where(samples > ROUNDING)
        facts = {"percentile": percentile, "percentile_name": name}
        facts |= {"samples": samples // 1, "needed_s": needed_s}
        tables.append(runs[["run_id", "duration_s"]].assign(**facts))
    return pd.concat(tables)
