"""Writes the sentences of a paper's methods paragraph about the clients and their requests.

Most public functions cover one subject each. They take a table of runs, and yield sentences. The
module `paragraph` joins these.

The setting `service` is "null", which does no work, "kv", a key-value store, or a user's file.
Requests to the store are either replayed from the file `kv_trace`, or *drawn* at random as the
other `kv_*` settings say. The setting `workload` names a preset for them from YCSB, the Yahoo!
Cloud Serving Benchmark, or is "none".
"""

from collections.abc import Collection, Iterator
from pathlib import PurePath

import pandas as pd

from actors.notation.formatting import (
    counted_values,
    either,
    format_shares,
    format_span,
    format_values,
    listed,
    round_significant,
)
from experiments.metrics.trace_mix import trace_mix
from experiments.schema.rows import are_external, runs_in
from experiments.schema.run_annotations import IGNORED_SETTINGS, annotations_in
from experiments.storage import presentations
from experiments.suite.defaults import default_settings
from experiments.suite.run_config import config_of
from experiments.text.methods.clauses import for_each, protocol_names
from experiments.text.methods.message_sizes import SIZES
from experiments.text.methods.references import cite
from experiments.text.setting_names import READS

_MIX = ["kv_get_fraction", "kv_reads", "kv_writes"]
"""The settings for drawn requests: the share of reads, the kind of read, and the kind of write."""
_POPULARITY = ["kv_zipf_skew", "kv_popular_keys", "kv_conflict_fraction"]
"""The settings that determine the keys of drawn requests."""

DESCRIBED = (
    *("clients", "arrival_rate_rps", "service", "workload", "request_bytes", "reads_from"),
    *("kv_keys", "kv_start", "kv_value_sizes", "kv_trace", "client_groups", *_MIX, *_POPULARITY),
)
"""The settings that these sentences describe, so that the methods need not list them."""

_READ_OPERATIONS = {"get": "reads", "scan": "scans of 1 to 100 records"}
"""The operation of each value of `kv_reads`."""

_WRITE_OPERATIONS = {
    "mixed": {"puts": 0.8, "compare-and-sets": 0.1, "deletes": 0.1},
    "put": {"writes of a whole record": 1.0},
    "exchange": {"writes that return the previous record": 1.0},
    "insert": {"inserts": 1.0},
    "update": {"updates of a tenth of a record": 1.0},
    "read_and_update": {"atomic read-modify-writes": 1.0},
}
"""The operations of each value of `kv_writes`, with their shares of the writes."""

_TRACE_OPERATIONS = {
    "get": "reads",
    "put": "puts",
    "compare_and_set": "compare-and-sets",
    "delete": "deletes",
    "exchange": "writes that return the previous record",
    "scan": "scans",
    "update": "partial updates",
    "read_and_update": "atomic read-modify-writes",
}
"""The text for each operation that a trace file can contain."""


def load(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how many clients there were, and when they sent."""

    def describe(group: pd.DataFrame) -> str:
        if not group["arrival_rate_rps"].any():
            return f"the load came from {counted_values(group['clients'], 'closed-loop client')}"
        return (
            "requests arrived in a Poisson process (open loop) at "
            f"{format_values(group['arrival_rate_rps'])} requests/s; "
            f"up to {format_values(group['clients'])} could be outstanding, "
            "and latency includes any wait before sending"
        )

    return for_each(runs, [runs["arrival_rate_rps"] > 0], describe)


def independence(runs: pd.DataFrame) -> Iterator[str]:
    """Describe whether clients sent their requests independently of each other, or in lockstep.

    This concerns runs on modelled hosts. To save time, the model moves up to
    `clients / client_groups` requests through a host together.
    """
    has_modelled_hosts = pd.Series(
        [config_of(run).is_modelled for run in runs_in(runs)], runs.index
    )
    ignores_groups = annotations_in(runs, IGNORED_SETTINGS).str.contains("client_groups")
    needs_sentence = has_modelled_hosts & ~ignores_groups

    def describe(group: pd.DataFrame) -> str:
        if not needs_sentence[group.index].any():
            return ""
        client_groups = group["client_groups"]
        if client_groups.max() == 1:
            return "the clients of each client process sent their requests in lockstep"
        return (
            "clients were independent: requests and replies passed the modelled hosts singly, or "
            f"in groups of at most one request per {format_values(client_groups)} clients"
        )

    return for_each(runs, [needs_sentence, runs["client_groups"] > 1], describe)


def service(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what was replicated, and what it held."""
    starts_empty = (runs["kv_writes"] == "mixed") & (runs["kv_start"] == "empty")
    starts_empty &= runs["service"] == "kv"
    yield from for_each(
        runs, ["service", "kv_trace", starts_empty, "kv_value_sizes"], _service_clause
    )
    loading_share = runs["loading_share"].fillna(0.0).max().round(2)
    if loading_share:
        yield f"Up to {loading_share:.0%} of a run's measured requests still loaded the store."


def _service_clause(runs: pd.DataFrame) -> str:
    """Return the clause about runs that share their service, its trace and its initial content."""
    run = runs.iloc[0]
    size = counted_values(runs["request_bytes"], "byte")
    if run["service"] == "null":
        return f"requests had a payload of {size}, and the service did no work"
    if run["service"] != "kv":
        size_setting = f"request_bytes = {format_values(runs['request_bytes'])}"
        return f"the service was {PurePath(run['service']).name}, with {size_setting}"
    if run["kv_trace"]:
        trace = PurePath(run["kv_trace"]).name
        return f"the clients replayed the trace {trace} in a loop, against a key-value store"
    if run["kv_value_sizes"] != "fixed":
        # The name of the distribution becomes an adverb, such as "uniformly".
        size += f" on average ({run['kv_value_sizes']}ly distributed)"
    if (run["kv_writes"], run["kv_start"]) == ("mixed", "empty"):
        key_count = counted_values(runs["kv_keys"], "key")
        return (
            f"the service was an initially empty key-value store with {key_count} "
            f"and values of {size}"
        )
    records = counted_values(runs["kv_keys"], "record")
    return f"the service was a key-value store, which the clients loaded with {records} of {size}"


def operations(runs: pd.DataFrame) -> Iterator[str]:
    """Describe which operations the clients of the key-value store drew, and how often."""
    drawn = _with_drawn_requests(runs)
    names_and_mixes = [
        (workload_name(group), _describe_mix(group))
        for _, group in drawn.groupby(["workload", *_MIX, *_POPULARITY])
    ]
    workloads = list(dict.fromkeys(names_and_mixes))
    citation = cite("ycsb") if (drawn["workload"] != "none").any() else ""
    # If some runs had another service or a trace, the sentence must say what it is about.
    of_the_store = "" if len(drawn) == len(runs) else " of the key-value store"
    if len(workloads) == 1:
        name, mix = workloads[0]
        if name:
            yield f"The workload{of_the_store} was {name}{citation}, with {mix}."
        else:
            yield f"The workload{of_the_store} consisted of {mix}."
    elif workloads:
        phrases = (f"{name} ({mix})" if name else f"a mix of {mix}" for name, mix in workloads)
        yield f"The workloads{of_the_store} were {listed(phrases)}{citation}."


def traced_operations(runs: pd.DataFrame) -> Iterator[str]:
    """Describe which operations each trace has, if its file is still the one that was replayed."""
    for path, group in runs[runs["kv_trace"] != ""].groupby("kv_trace"):
        # The column `own_digests` has the hash of the file as it was during the run.
        share_by_operation = trace_mix(str(path), group["own_digests"])
        if not share_by_operation:
            continue
        phrases = []
        for operation, share in share_by_operation.items():
            rounded_share = round_significant(share)
            phrases.append(f"{format_shares([rounded_share])} {_TRACE_OPERATIONS[operation]}")
        yield f"The trace {PurePath(str(path)).name} consisted of {listed(phrases)}."


def workload_name(runs: pd.DataFrame) -> str:
    """Return the name of the YCSB workload that runs share, or "" if they have none."""
    name = str(runs["workload"].iloc[0])
    if name == "none":
        return ""
    if ":" in name:  # A user's own file of YCSB properties is stored as "<name>: <settings>".
        own_name, _, _settings = name.partition(":")
        return f"{own_name}, a YCSB workload"
    no_host_profile = "none"
    preset = default_settings(no_host_profile, name)
    is_changed = any((runs[key] != preset[key]).any() for key in (*_MIX, *_POPULARITY))
    title = name.upper().replace("-", " ")  # "ycsb-a" becomes "YCSB A".
    return f"a variant of {title}" if is_changed else title


def _describe_mix(runs: pd.DataFrame) -> str:
    """Return the operations that runs share, such as "95% reads and 5% inserts"."""
    read_share, read_kind, write_kind = runs[_MIX].iloc[0]
    shares = {_READ_OPERATIONS[read_kind]: read_share}
    for name, share_of_writes in _WRITE_OPERATIONS[write_kind].items():
        shares[name] = share_of_writes * (1 - read_share)
    return listed(f"{format_shares([share])} {name}" for name, share in shares.items() if share)


def keys(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how the clients of the key-value store chose keys."""

    def describe(group: pd.DataFrame) -> str:
        if _with_drawn_requests(group).empty:
            return ""
        run = group.iloc[0]
        text = "keys were drawn uniformly"
        if run["kv_zipf_skew"]:
            kind = "scrambled Zipf" if run["kv_popular_keys"] == "scattered" else "Zipf"
            skew = format_values(group["kv_zipf_skew"])
            text = f"keys were drawn from a {kind} distribution with a skew of {skew}"
        if run["kv_popular_keys"] == "latest" and run["kv_writes"] == "insert":
            text += " over the latest records"
        if group["kv_conflict_fraction"].any():
            shares = format_shares(group["kv_conflict_fraction"])
            text += f", but {shares} of the requests shared one key"
        return text

    settings = ["service", "kv_trace", "kv_popular_keys", "kv_writes"]
    return for_each(runs, [*settings, runs["kv_zipf_skew"] > 0], describe)


def _with_drawn_requests(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the runs whose requests the settings `kv_*` determine."""
    return runs[(runs["service"] == "kv") & (runs["kv_trace"] == "")]


def sizes(runs: pd.DataFrame) -> Iterator[str]:
    """Describe the measured request and reply sizes."""
    # The module `message_sizes` adds the columns `SIZES`. They are nan if a run was not measured.
    measured = runs[SIZES].dropna().round()
    if len(measured):
        requests, replies = (format_span(measured[key].tolist()) for key in SIZES)
        of_each = " of each workload" if len(measured) > 1 else ""
        yield (
            f"At the highest throughput{of_each}, requests averaged {requests} bytes and replies "
            f"{replies} bytes, including headers."
        )


def reads(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how reads were served, if there were any.

    The setting `reads_from` has the *read path*: through the log like a write, which is the
    default, at the leader under a lease, or at any replica.
    """
    unreplicated = [
        name
        for name, protocol in presentations.built_in_protocols().items()
        if not protocol.is_replicated
    ]
    runs = runs[~runs["protocol"].isin(unreplicated)]  # They have neither a log nor a leader.
    # With the read path "log", an external system serves reads in its own way. So a sentence about
    # the log holds only for Paxoscope's protocols, and names them if both kinds ran.
    is_external_system = are_external(runs)
    has_both_kinds = is_external_system.nunique() > 1
    of_protocols = f" of {protocol_names(runs[~is_external_system])}" if has_both_kinds else ""
    has_known_read_path = ~is_external_system | (runs["reads_from"] != "log")

    read_paths = _used_read_paths(runs[has_known_read_path])
    if read_paths == {"log"}:
        yield f"Reads{of_protocols} were served {describe_read_paths(read_paths)}."
    elif len(read_paths) == 1:
        yield f"Reads were served {describe_read_paths(read_paths)}."
    elif read_paths:
        yield f"Depending on the run, reads were served {describe_read_paths(read_paths)}."


def _used_read_paths(runs: pd.DataFrame) -> set[str]:
    """Return the values of `reads_from` in the runs that measured, configured or drew reads."""
    measured_reads = runs["read_ms_p50"].notna()
    chose_read_path = runs["reads_from"] != "log"
    drawn = _with_drawn_requests(runs)
    drew_reads = drawn["kv_get_fraction"] > 0
    return {
        *runs.loc[measured_reads | chose_read_path, "reads_from"],
        *drawn.loc[drew_reads, "reads_from"],
    }


def describe_read_paths(reads_from: Collection[str]) -> str:
    """Return the text that follows "reads were served", for some values of `reads_from`."""
    return either(text for key, text in READS.items() if key in reads_from)
