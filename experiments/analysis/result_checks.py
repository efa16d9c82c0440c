"""Find runs whose numbers may mislead, and say why and what to do.

Rules need only the table of runs. Runs that failed, were unsafe or invalid are errors. All other
rules ignore them.
"""

import math
from collections.abc import Callable, Mapping
from string import Formatter
from typing import Any, Literal, NamedTuple, get_args

import numpy as np
import pandas as pd

from actors.services.kv_filling import FILLING_SHARE_MAX
from experiments.results import limits, offered_load
from experiments.results.capacity import open_batches
from experiments.results.peaks import as_asked
from experiments.results.precision import WITHOUT_SEED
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

TOO_SHORT = "too-short"
"""The only rule that is checked for each percentile."""

MIXED_FRAMES = "mixed-frames"
"""The only rule that also applies between several result sets."""


class Rule(NamedTuple):
    """A reason why numbers may mislead, and what to do."""

    words: str
    """What was observed and what it means, in whole sentences without the last full stop.

    Names of columns are in braces.
    """
    advice: str
    """What to do."""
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


def _depends_on_seed(runs: pd.DataFrame) -> "pd.Series[bool]":
    """Return for each run whether its repeats can have other results."""
    is_random = (runs[[*WITHOUT_SEED]] != [*WITHOUT_SEED.values()]).any(axis=1)
    return is_random | runs["faults"].str.contains("..", regex=False)  # As in "1..2 kill host 0".


def _is_late(lost: pd.DataFrame) -> "pd.Series[bool]":
    """Return which runs ended but do not count, because the machine was too slow."""
    return (lost["outcome"] != "ok") & (lost["safety"] != "")


_FIND_PEAK = "Let --peak choose this setting. If the suite sets it, add --set NAME=auto."
_OFFER_LESS = "To measure latency, lower the offered rate with --set arrival_rate_rps=NUMBER."

RULES: Mapping[str, Rule] = {
    "invalid-run": Rule(
        "The run failed, so its numbers do not count. The reason was: {outcome}",
        "Fix the cause, then run the same command again. It repeats only the failed runs.",
        lambda lost: (lost["outcome"] != "ok") & ~_is_late(lost),
        severity="error",
    ),
    "unsafe-run": Rule(
        "The run violated a safety guarantee, so its numbers do not count. The violation was: "
        "{safety}",
        "Correct the bug in the protocol or the service, then run the command again with another "
        "--out folder.",
        lambda lost: lost["outcome"] == "ok",
        severity="error",
    ),
    "machine-too-slow": Rule(
        "This machine was too slow for the run, so its numbers do not count. The reason was: "
        "{outcome}",
        "Close other programs and run the same command again, or add --set backend=simulation.",
        _is_late,
        severity="error",
    ),
    "lag": Rule(
        "This machine delivered messages {lag_ms:.2f} ms late on average, which inflates a median "
        "latency of {latency_ms_p50:.2f} ms",
        "Use --set backend=simulation, or slow the run down with --set dilation=10.",
        lambda runs: runs["is_limited"] & (runs["lag_ms"] > 0.1 * runs["latency_ms_p50"]),
        ("latency",),
    ),
    "no-warmup": Rule(
        "The warm-up of {warmup_s:g} s ended before the system was steady, so the results include "
        "its start-up",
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
        "The {percentile_name} rests on only {samples:.0f} of the 10 independent samples that it "
        "needs, so it may be noise",
        "Measure longer with --set duration_s=SECONDS, or use a lower percentile.",
        lambda runs: runs["samples"] < 10,  # Of 10, chance alone makes 7 to 13.
        ("latency",),
    ),
    "few-batches": Rule(
        "A single batch holds up to {burst:.0%} of the measured requests, so the throughput may "
        "be off by as much",
        "Measure longer with --set duration_s=SECONDS.",
        lambda runs: runs["burst"] > 0.1,
        ("throughput", "cpu"),
    ),
    "few-repeats": Rule(
        "The point has only {repeats} of the 3 repeats that it needs, so its differences from "
        "other points may be noise",
        "Use --set repeats=3.",
        lambda runs: (runs["repeats"] < 3) & _depends_on_seed(runs),
    ),
    "saturated-client-actor": Rule(
        "A client actor used {cpu_cores_busiest_client_actor:.0%} of a core, so the run measured "
        "the clients and not the protocol",
        "Spread the clients over more cores with --set client_actors=NUMBER, or use fewer.",
        # It also inflates the latency of a run that something else limits.
        lambda runs: runs["cpu_cores_busiest_client_actor"] >= limits.REAL_SATURATED_SHARE,
        ("throughput", "latency"),
    ),
    "busy-machine": Rule(
        "Other programs used {background_cpu_share:.0%} of the CPU during the run, which may have "
        "lowered the throughput",
        "Close other programs, then run the command again with another --out folder.",
        # Ray itself takes a few percent.
        lambda runs: (runs["background_cpu_share"] > 0.1) & ~runs["models_cpu"],
        ("throughput", "latency"),
    ),
    "missed-reads": Rule(
        "Of all reads, {missed_read_share:.0%} found no value. Their replies are short, which "
        "inflates the throughput",
        "Use clients that are equally fast, or load the store first with --set kv_writes=put.",
        lambda runs: (
            (runs["missed_read_share"] > 0.01)
            & (runs["kv_trace"] == "")  # The misses of a trace are recorded ones.
            # Without writes, nothing ever fills the store.
            & ((runs["kv_writes"] != "mixed") | (runs["kv_get_fraction"] == 1))
        ),
        ("throughput", "latency"),
    ),
    "filling-store": Rule(
        "The store was still filling when the window began, so about {filling_share:.0%} of the "
        "requests found no value yet. Their short replies inflate the throughput. Filling takes "
        "about {filling_rounded:,.0f} requests, or at least {filling_s:,.1f} s",
        "Load the store first with --set kv_writes=put, use fewer keys with --set kv_keys=NUMBER, "
        "or warm up longer with --set warmup_s=SECONDS.",
        lambda runs: runs["filling_share"] > FILLING_SHARE_MAX,
        ("throughput", "latency"),
    ),
    "unanswered-requests": Rule(
        "When the load ended, {unanswered:,.0f} requests were still waiting. They count with the "
        "time that they had waited, so p{lower_bound_percentile:g} and higher percentiles are only "
        "lower bounds",
        "End the fault earlier, or measure longer with --set duration_s=SECONDS.",
        lambda runs: runs["is_cut_short"],
        ("latency",),
    ),
    offered_load.RATE_MISSED: Rule(
        "The system answered only {answered:.1%} of the offered {arrival_rate_rps:,.0f} "
        "requests/s. Its queue grows for as long as the run lasts, so it has no steady latency",
        _OFFER_LESS,
        lambda runs: (runs["overload_sign"] == offered_load.RATE_MISSED) & ~runs["is_cut_short"],
        ("latency",),
    ),
    offered_load.GROWING_QUEUE: Rule(
        "The requests in flight grew from {in_flight_first_third:,.0f} to "
        "{in_flight_last_third:,.0f} during the window, so the run has no steady latency",
        "Lower the offered rate with --set arrival_rate_rps=NUMBER, or warm up longer.",
        lambda runs: (runs["overload_sign"] == offered_load.GROWING_QUEUE) & (runs["faults"] == ""),
        ("latency",),
    ),
    offered_load.ABOVE_CAPACITY: Rule(
        "The offered {arrival_rate_rps:,.0f} requests/s exceed the computed capacity of "
        "{capacity_rps:,.0f}. The queue grows for as long as the run lasts, so there is no steady "
        "latency",
        _OFFER_LESS,
        lambda runs: runs["overload_sign"] == offered_load.ABOVE_CAPACITY,
        ("latency",),
    ),
    "lost-messages": Rule(
        "Without any fault, {dropped:,.0f} messages were dropped and {retried:,.0f} requests were "
        "retransmitted. The tail latency therefore includes timeouts",
        "Allow longer queues with --set queue_bytes_max=BYTES, or longer timeouts with --set "
        "client_timeout_ms=NUMBER.",
        lambda runs: (runs["faults"] == "") & ((runs["retried"] > 0) | (runs["dropped"] > 0)),
        ("latency_ms_p9",),
    ),
    "changing-leader": Rule(
        "The number of leader changes was {leader_changes:.0f}, although no fault was injected. "
        "Each change stalls requests and lowers the throughput",
        "Raise the timeout with --set suspect_timeout_ms=8000, or reduce the load.",
        lambda runs: (runs["faults"] == "") & (runs["leader_changes"] > 0),
        ("throughput", "latency"),
    ),
    "rejected-connections": Rule(
        "Another program tried to connect {rejected_per_s:,.0f} times/s. Rejecting these "
        "connections took CPU time from the run",
        "Stop that program, then run the command again with another --out folder.",
        # Each takes 0.3 ms, so these take 1% of a core.
        lambda runs: runs["rejected_per_s"] > 30,
    ),
    "full-window": Rule(
        "Requests waited because of {limit}, while {busiest}. The throughput belongs to this "
        "setting and not to the protocol",
        _FIND_PEAK,
        lambda runs: (
            runs["is_top"] & runs["limited_by"].isin([*limits.WINDOWS, limits.BACKPRESSURE])
        ),
        ("throughput", "latency"),
    ),
    "small-batches": Rule(
        "The {busiest_resource} was saturated, but small batches wasted {batch_loss_share:.0%} of "
        "it, so the throughput is below the peak",
        _FIND_PEAK,
        lambda runs: runs["is_top"] & (runs["limited_by"] == limits.BATCH_SIZE),
        ("throughput",),
    ),
    "client-bound": Rule(
        "With {limit}, {busiest}, so the throughput is below the peak",
        _FIND_PEAK,
        # Few clients, and those in regions, are meant to measure latency.
        lambda runs: (
            runs["is_top"]
            & (runs["limited_by"] == limits.CLIENTS)
            & (runs["regions"] == "")
            & (runs["clients"] > runs["replicas"])
        ),
        ("throughput",),
        severity="note",
    ),
    "unmodelled-disk": Rule(
        "The simulated disks synced any amount of data within 2 ms, so they could not limit the "
        "throughput. Real disks may be slower",
        "Model them with --set disk=ssd or --set disk=cloud-volume.",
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
        "The runs have different limits of requests per frame ({frames}), so their results are "
        "not comparable",
        "Run all of them with the same --set requests_per_frame_max=NUMBER.",
        lambda runs: runs["frames"] != "",
    ),
    "mixed-code": Rule(
        "The run used commit {code:.9} and the latest run used {latest_code:.9}, so their results "
        "are not comparable",
        "Run the suite again with another --out folder.",
        lambda runs: runs["code"] != runs["latest_code"],
    ),
    "mixed-placement": Rule(
        "The run had only {nodes} of the {nodes_max} Ray nodes that other runs had, so their "
        "results are not comparable",
        "Start the lost nodes and run it again, or add --set placement=strict_spread.",
        lambda runs: (runs["nodes"] > 0) & (runs["nodes"] < runs["nodes_max"]),
    ),
}
"""Every rule, by its name."""


class RuleSummary(NamedTuple):
    """The findings of one rule over all runs."""

    name: str
    rule: Rule
    runs: int
    words: str
    """What was found in the first run, and a sentence with the number of runs if it is above 1."""


def check_results(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the warnings about runs: a row for each run, rule and percentile, with `COLUMNS`."""
    is_counted = is_valid(runs)
    lost, valid = runs[~is_counted], _with_facts(runs[is_counted])
    lost = lost.assign(percentile="")
    by_percentile = _by_percentile(valid[valid["faults"] == ""])  # Percentiles show the faults.
    rows = []
    for name, rule in RULES.items():
        table = lost if rule.severity == "error" else valid
        table = by_percentile if name == TOO_SHORT else table
        fields = [field for _, field, _, _ in Formatter().parse(rule.words) if field]
        found = table.loc[rule.finds(table).astype(bool), ["run_id", "percentile", *fields]]
        for row in found.to_dict("records"):
            words = rule.words.format_map(row)
            rows.append((row["run_id"], name, rule.severity, words, row["percentile"]))
    return pd.DataFrame(rows, columns=list(COLUMNS), dtype=str)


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
    words = rule.words.format(frames=frames)
    return found.assign(rule=MIXED_FRAMES, severity=rule.severity, words=words)


def group_by_rule(warnings: pd.DataFrame) -> list[RuleSummary]:
    """Return the findings of `check_results` by rule: errors, then warnings, then notes."""
    summed = []
    for name, words in warnings.groupby("rule", sort=False)["words"]:
        several = (
            [f"This is one of {len(words):,} runs with this problem"] if len(words) > 1 else []
        )
        text = ". ".join([words.iloc[0], *several])
        summed.append(RuleSummary(str(name), RULES[str(name)], len(words), text))
    return sorted(summed, key=lambda each: get_args(Severity).index(each.rule.severity))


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
    code = runs["commit"].replace("", "unknown")
    facts: dict[str, Any] = {
        "code": code,
        "latest_code": code[runs["started_at"] == runs["started_at"].max()].max(),
        "is_limited": [config.is_limited for config in configs],
        "models_cpu": [config.models_cpu for config in configs],
        "limit": [*map(limits.limit_in_words, rows)],
        "busiest": [*map(_busiest, rows)],
        "burst": runs["in_flight"].clip(upper=together) / runs["completed"].replace(0, np.nan),
        "loaded_keys": runs["kv_keys"].where(is_loaded, 0),
        # A fault raises the mean, but only after the warm-up.
        "mean_s": 1e-3 * runs["latency_ms_mean"].where(runs["faults"] == ""),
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
        "is_top": runs["clients"] == runs["clients"].groupby(curves).transform("max"),
        "nodes_max": runs.groupby(placement)["nodes"].transform("max"),
        "frames": _frames_differ(runs),
    }
    return runs.assign(**facts)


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
        facts = {"percentile": percentile, "percentile_name": name, "samples": samples // 1}
        tables.append(runs[["run_id"]].assign(**facts))
    return pd.concat(tables)


def _busiest(run: Mapping[Any, Any]) -> str:
    if not run["busiest_resource"]:
        return "no resource was limited"
    return (
        f"the busiest resource, the {run['busiest_resource']}, was {run['busiest_share']:.0%} used"
    )
