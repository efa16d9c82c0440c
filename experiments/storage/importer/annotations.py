"""States how the runs of earlier releases differed from today's runs with the same settings."""

import pandas as pd

from actors.protocols.verdict.history_verdict import NO_KEYS
from experiments.schema.rows import are_external
from experiments.schema.run_annotations import (
    CHECK_GAP,
    IGNORED_SETTINGS,
    IMPLIED_OPTIONS,
    STOPPING_RULE,
)
from experiments.schema.validity import OK, is_valid
from experiments.storage.importer.revisions import revision_of

_CRITERION = "until omitting any third of the measurement changed the throughput and the"

_STOPPING_RULES = {
    "until_steady": f"lasted, up to a time limit, {_CRITERION} percentiles by at most 2%",
    "as_needed": "warmed up until the throughput was steady by White's marginal standard error "
    f"rule[@white1997], and lasted {_CRITERION} 99th percentile by at most 5%",
}
"""The rule of each `run_length`, in the revisions that did not wait for the p99."""

_REPEATED_VALUES = "values repeat, so a write with an unknown outcome could explain a stale read"


def with_annotations(runs: pd.DataFrame) -> pd.DataFrame:
    """Return runs with each column of `run_annotations` that one of them needs."""
    columns = {
        IMPLIED_OPTIONS: _implied_options(runs),
        IGNORED_SETTINGS: _ignored_settings(runs),
        STOPPING_RULE: _stopping_rules(runs),
        CHECK_GAP: _check_gaps(runs),
    }
    return runs.assign(**{name: texts for name, texts in columns.items() if any(texts)})


def with_undecided_reasons(runs: pd.DataFrame) -> pd.DataFrame:
    """Return runs with the reason for an inconclusive check, which releases up to 0.2.0 lack."""
    is_unchecked = are_external(runs) & ~(runs["linearizability_checked"] > 0)
    lacks_reason = is_unchecked & (runs["outcome"] == OK) & (runs["undecided"] == "")
    if not lacks_reason.any():
        return runs
    reasons = [
        NO_KEYS if service == "null" else "no reply had a unique value to check"
        for service in runs["service"]
    ]
    return runs.assign(undecided=runs["undecided"].mask(lacks_reason, reasons))


def _implied_options(runs: pd.DataFrame) -> list[str]:
    """Spell out the elections of revision 0, which `rows.options_today` may leave empty."""
    rows = runs[["protocol", "protocol_options", "revision"]].to_numpy(object)
    return [
        revision.options_today(protocol, options)
        if (revision := revision_of(number)).elects_in_turn(protocol)
        else ""
        for protocol, options, number in rows
    ]


def _ignored_settings(runs: pd.DataFrame) -> list[str]:
    """Name `client_groups` where it did not exist yet. It came with the measure `unanswered`."""
    predates_groups = is_valid(runs) & runs["unanswered"].isna()
    return ["client_groups" if predates else "" for predates in predates_groups]


def _stopping_rules(runs: pd.DataFrame) -> list[str]:
    return [
        "" if revision_of(number).awaits_p99 else _STOPPING_RULES.get(run_length, "")
        for number, run_length in zip(runs["revision"], runs["run_length"], strict=True)
    ]


def _check_gaps(runs: pd.DataFrame) -> list[str]:
    """Name the gap in the check of external systems, which was closed with the write downtime."""
    had_gap = are_external(runs) & runs["write_unavailability_s"].isna()
    is_affected = had_gap & (runs["kv_writes"] == "mixed") & (runs["unknown"] > 0)
    return [_REPEATED_VALUES if affected else "" for affected in is_affected]
