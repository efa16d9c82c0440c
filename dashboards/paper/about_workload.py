"""Writes the sentences about clients and their requests."""

from collections.abc import Collection, Iterator
from pathlib import PurePath

import pandas as pd

from dashboards.findings import listed
from dashboards.paper.message_sizes import SIZES
from dashboards.paper.references import cite
from dashboards.paper.wording import for_each, protocol_names
from dashboards.style.phrases import READS, count, either, percent, span, values
from dashboards.style.setting_labels import defaults
from experiments.results import presentations
from experiments.results.host_resources import are_real
from experiments.results.rows import runs_in
from experiments.results.trace_mix import trace_mix
from experiments.suite.run_config import config_of

_MIX = ["kv_get_fraction", "kv_reads", "kv_writes"]
_POPULARITY = ["kv_zipf_skew", "kv_popular_keys", "kv_conflict_fraction"]

DESCRIBED = (
    *("clients", "arrival_rate_rps", "service", "workload", "request_bytes", "reads_from"),
    *("kv_keys", "kv_value_sizes", "kv_trace", "client_groups", *_MIX, *_POPULARITY),
)

_READS = {"get": "reads", "scan": "scans of 1 to 100 records"}
_WRITES = {
    "mixed": {"puts": 0.8, "compare-and-sets": 0.1, "deletes": 0.1},
    "put": {"writes of a whole record": 1.0},
    "exchange": {"writes that return the previous record": 1.0},
    "insert": {"inserts": 1.0},
    "update": {"updates of a tenth of a record": 1.0},
    "read_and_update": {"atomic read-modify-writes": 1.0},
}
"""The operations of each value of `kv_writes`, with their shares of the writes."""

_TRACED = {
    "get": "reads",
    "put": "puts",
    "compare_and_set": "compare-and-sets",
    "delete": "deletes",
    "exchange": "writes that return the previous record",
    "scan": "scans",
    "update": "partial updates",
    "read_and_update": "atomic read-modify-writes",
}


def load(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how many clients there were, and when they sent."""

    def describe(some: pd.DataFrame) -> str:
        if not some["arrival_rate_rps"].any():
            return f"the load came from {count(some['clients'], 'closed-loop client')}"
        return (
            "requests arrived in a Poisson process (open loop) at "
            f"{values(some['arrival_rate_rps'])} requests/s; up to {values(some['clients'])} "
            "could be outstanding, and latency includes any wait before sending"
        )

    return for_each(runs, [runs["arrival_rate_rps"] > 0], describe)


def independence(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how independently clients passed hosts with limits."""
    is_limited = pd.Series([config_of(e).is_limited for e in runs_in(runs)], runs.index)
    # Results without this column are older than `client_groups`, and only show its default.
    is_limited &= runs["unanswered"].notna()

    def describe(some: pd.DataFrame) -> str:
        if not is_limited[some.index].any():
            return ""
        if (groups := some["client_groups"]).max() == 1:
            return "the clients of each client process sent their requests in lockstep"
        return (
            "clients were independent: requests and replies passed the modelled hosts singly, or "
            f"in groups of at most one per {values(groups)} clients"
        )

    return for_each(runs, [is_limited, runs["client_groups"] > 1], describe)


def service(runs: pd.DataFrame) -> Iterator[str]:
    """Describe what was replicated, and what it held."""
    starts_empty = (runs["kv_writes"] == "mixed") & (runs["service"] == "kv")
    yield from for_each(runs, ["service", "kv_trace", starts_empty, "kv_value_sizes"], _service)
    if loading := runs["loading_share"].fillna(0.0).max().round(2):
        yield f"Up to {loading:.0%} of the measured requests of a run still loaded the store."


def _service(runs: pd.DataFrame) -> str:
    run = runs.iloc[0]
    size = count(runs["request_bytes"], "byte")
    if run["service"] == "null":
        return f"requests had a payload of {size}, and the service did no work"
    if run["service"] != "kv":
        own = f"request_bytes = {values(runs['request_bytes'])}"
        return f"the service was {PurePath(run['service']).name}, with {own}"
    if run["kv_trace"]:
        trace = PurePath(run["kv_trace"]).name
        return f"the clients replayed the trace {trace} in a loop, against a key-value store"
    if run["kv_value_sizes"] != "fixed":
        size += f" on average ({run['kv_value_sizes']}ly distributed)"
    if run["kv_writes"] == "mixed":
        space = count(runs["kv_keys"], "key")
        return (
            f"the service was an initially empty key-value store with {space} and values of {size}"
        )
    records = count(runs["kv_keys"], "record")
    return f"the service was a key-value store, which the clients loaded with {records} of {size}"


def operations(runs: pd.DataFrame) -> Iterator[str]:
    """Describe which operations the clients of the key-value store drew, and how often."""
    drawn = _with_drawn_requests(runs)
    mixes = [
        (workload_name(alike), _mix(alike))
        for _, alike in drawn.groupby(["workload", *_MIX, *_POPULARITY])
    ]
    ycsb = cite("ycsb") if (drawn["workload"] != "none").any() else ""
    whose = "" if len(drawn) == len(runs) else " of the key-value store"
    match [*dict.fromkeys(mixes)]:
        case [("", mix)]:
            yield f"The workload{whose} consisted of {mix}."
        case [(name, mix)]:
            yield f"The workload{whose} was {name}{ycsb}, with {mix}."
        case [_, *_] as several:
            named = (f"{name} ({mix})" if name else f"a mix of {mix}" for name, mix in several)
            yield f"The workloads{whose} were {listed(named)}{ycsb}."


def traced_operations(runs: pd.DataFrame) -> Iterator[str]:
    """Describe which operations each trace has, if its file is still the one that was replayed."""
    for path, alike in runs[runs["kv_trace"] != ""].groupby("kv_trace"):
        if shares := trace_mix(str(path), alike["own_digests"]):
            rounded = {_TRACED[name]: float(f"{share:.3g}") for name, share in shares.items()}
            mix = listed(f"{percent([share])} {name}" for name, share in rounded.items())
            yield f"The trace {PurePath(str(path)).name} consisted of {mix}."


def workload_name(runs: pd.DataFrame) -> str:
    """Return the name of the YCSB workload that runs share, or "" if they have none."""
    name = str(runs["workload"].iloc[0])
    if name == "none":
        return ""
    if ":" in name:
        return f"{name.partition(':')[0]}, a workload of YCSB"
    usual = defaults("none", name)
    is_changed = any((runs[key] != usual[key]).any() for key in (*_MIX, *_POPULARITY))
    return f"{'a variant of ' if is_changed else ''}{name.upper().replace('-', ' ')}"


def _mix(runs: pd.DataFrame) -> str:
    reads, kind, writes = runs[_MIX].iloc[0]
    shares = {_READS[kind]: reads} | {
        name: share * (1 - reads) for name, share in _WRITES[writes].items()
    }
    return listed(f"{percent([share])} {name}" for name, share in shares.items() if share)


def keys(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how the clients of the key-value store chose keys."""

    def describe(some: pd.DataFrame) -> str:
        if _with_drawn_requests(some).empty:
            return ""
        run = some.iloc[0]
        text = "keys were drawn uniformly"
        if run["kv_zipf_skew"]:
            kind = "scrambled Zipf" if run["kv_popular_keys"] == "scattered" else "Zipf"
            skew = values(some["kv_zipf_skew"])
            text = f"keys were drawn from a {kind} distribution with a skew of {skew}"
        if run["kv_popular_keys"] == "latest" and run["kv_writes"] == "insert":
            text += " over the latest records"
        if some["kv_conflict_fraction"].any():
            text += f", but {percent(some['kv_conflict_fraction'])} of the requests shared one key"
        return text

    kinds = ["service", "kv_trace", "kv_popular_keys", "kv_writes"]
    return for_each(runs, [*kinds, runs["kv_zipf_skew"] > 0], describe)


def _with_drawn_requests(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the runs whose requests the settings `kv_*` determine."""
    return runs[(runs["service"] == "kv") & (runs["kv_trace"] == "")]


def sizes(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how large requests and replies were measured to be."""
    measured = runs[SIZES].dropna().round()
    if len(measured):
        requests, replies = (span(measured[key].tolist()) for key in SIZES)
        which = " of each workload" if len(measured) > 1 else ""
        yield (
            f"At the highest throughput{which}, requests averaged {requests} bytes and replies "
            f"{replies} bytes, including headers."
        )


def reads(runs: pd.DataFrame) -> Iterator[str]:
    """Describe how reads were served, if there were any."""
    alone = [name for name, each in presentations.shipped().items() if not each.is_replicated]
    runs = runs[~runs["protocol"].isin(alone)]  # They have neither a log nor a leader.
    whose = f" of {protocol_names(runs[~are_real(runs)])}" if are_real(runs).nunique() > 1 else ""
    runs = runs[~are_real(runs) | (runs["reads_from"] != "log")]  # They serve reads in their way.
    drawn = _with_drawn_requests(runs)
    has_reads = runs["read_ms_p50"].notna() | (runs["reads_from"] != "log")
    used = {*runs.loc[has_reads, "reads_from"], *drawn.loc[drawn[_MIX[0]] > 0, "reads_from"]}
    if used:
        subject = "Reads" if len(used) == 1 else "Depending on the run, reads"
        yield f"{subject}{whose if used == {'log'} else ''} were served {served(used)}."


def served(reads_from: Collection[str]) -> str:
    """Return where reads were served with these values of the setting."""
    return either(text for key, text in READS.items() if key in reads_from)
