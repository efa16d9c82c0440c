"""Gives the rows of releases up to 2.0 the columns by which today's rows count.

Those releases stored no questions, so each of their runs is a question of its own here. A run that
its release no longer counted gets the `round` 0. Release 2.0 lists these runs in its record, as
`replaced`. Without that list, they follow from the rows, by the rules of their time.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator
from operator import itemgetter
from typing import Any

import pandas as pd
from msgspec import UNSET
from msgspec.structs import replace

from experiments.metrics.disturbance import disturbance
from experiments.schema.peak_roles import AT, TRIAL, normalize_tuned
from experiments.schema.points import VARYING_IN_REPEATS
from experiments.schema.questions import LOAD_SETTINGS, reset_settings
from experiments.schema.rows import Run, runs_in
from experiments.schema.validity import OK, is_unsafe, is_unsafe_run, is_valid, is_valid_run
from experiments.storage.history import planned_id
from experiments.storage.record import Record
from experiments.suite.fitted import unfitted
from experiments.suite.run_config import RunConfig, config_of

COLUMNS = (
    "question_id", "settings_id", "attempt", "round", "badness",
    "verdict", "reason", "retry_reason",
)  # fmt: skip

UNKNOWN = "run:"
"""Begins the ids that stand for an unknown question and unknown settings."""

_LENGTHS = ("warmup_s", "duration_s", "cooldown_s")
"""The first searches changed these settings from a trial to its peak, without saying so."""

_TRIAL = "it was a trial of a peak search"


def with_visible_violations(table: pd.DataFrame) -> pd.DataFrame:
    """Return runs in which one that violated safety has not failed, even if it also stalled."""
    is_hidden = (table["outcome"] != OK) & ~table["safety"].isin([OK, ""])
    return table.assign(outcome=table["outcome"].mask(is_hidden, OK)) if is_hidden.any() else table


def lacks_verdicts(table: pd.DataFrame) -> bool:
    """Return whether stored rows need `with_verdicts`."""
    return "verdict" not in table or table["verdict"].hasnans


def is_imported(row: Run) -> bool:
    """Return whether a row has its `COLUMNS` only in memory."""
    return row["settings_id"].startswith(UNKNOWN)


def as_stored(row: Run) -> dict[str, Any]:
    """Return a row without the `COLUMNS` that it has only in memory."""
    dropped = COLUMNS if is_imported(row) else ()
    return {key: value for key, value in row.items() if key not in dropped}


def with_verdicts(table: pd.DataFrame, record: Record | None) -> pd.DataFrame:
    """Return runs with all `COLUMNS`, given the stored record of their folder."""
    run_ids, stored_ids = table["run_id"], {"", *table["run_id"]}
    if record is None or record.for_importer is UNSET:
        reasons = dict(_replacements(table))
    else:  # A replacement took effect only once the replacing run had its row.
        reasons = {
            run_id: replacement.get("reason", "")
            for run_id, replacement in record.for_importer.items()
            if replacement.get("by", "") in stored_ids
        }
    is_invalid_trial = (table["peak_role"] == TRIAL) & ~is_valid(table)
    is_replaced = run_ids.isin(reasons) & ~is_invalid_trial & ~is_unsafe(table)
    is_retry = is_replaced & (run_ids.map(reasons) != _TRIAL)
    first_ids = run_ids.map(planned_id)
    own_ids = UNKNOWN + first_ids.where(~is_invalid_trial, run_ids)
    has_failed = table["outcome"] != OK
    columns = {
        "question_id": (own_ids + "-" + table["peak_role"]).str.removesuffix("-"),
        "settings_id": own_ids,
        "attempt": 1 + first_ids.groupby(first_ids).cumcount(),
        "round": (~is_replaced).astype(int),
        "badness": table["disturbance"].fillna(0.0),
        "verdict": pd.Series("accepted", table.index).case_when(
            [(is_unsafe(table), "unsafe"), (has_failed, "failed"), (is_retry, "retry")]
        ),
        "reason": pd.Series("", table.index).case_when(
            [
                (is_unsafe(table), table["safety"]),
                (has_failed, table["outcome"]),
                (is_retry, run_ids.map(reasons)),
            ]
        ),
        "retry_reason": "",
    }
    imported = pd.DataFrame(columns, table.index)
    if "verdict" in table:  # Such a release has added rows to a folder.
        imported = table[list(COLUMNS)].fillna(imported).astype(imported.dtypes)
    return pd.concat([table.drop(columns=list(COLUMNS), errors="ignore"), imported], axis=1)


def search_of(row: Run) -> RunConfig:
    """Return what the trials and the peak of one search share."""
    return reset_settings(_point_of(_config_of(row)), _LENGTHS)


def _replacements(table: pd.DataFrame) -> Iterator[tuple[str, str]]:
    """Yield the id of each run that another has replaced, with the reason."""
    first_seeds = table["seed"] - table["repeat"]
    kinds = table[["run_length", "dilation"]].assign(seed=first_seeds).drop_duplicates()
    has_one_attempt_each = table["run_id"].map(planned_id).is_unique
    if len(kinds) == 1 and has_one_attempt_each and not table[["tuned", "fitted"]].any(axis=None):
        return  # No run can replace another. This saves much time.
    rows = runs_in(table)
    for rule in (_former_rates, _disturbed_attempts, _trials, _earlier_settings, _twins):
        found = dict(rule(rows))
        rows = [row for row in rows if row["run_id"] not in found]
        yield from found.items()


def _former_rates(rows: list[Run]) -> Iterator[tuple[str, str]]:
    reason = "a release up to 1.2 chose other request rates"
    return ((row["run_id"], reason) for row in rows if row["former_rate"] > 0)


def _disturbed_attempts(rows: list[Run]) -> Iterator[tuple[str, str]]:
    def occasion(row: Run) -> Hashable:
        is_duet = row["pairing"] == "duet"
        return (row["started_at"], row["seed"], row["replicas"]) if is_duet else row["run_id"]

    highest: defaultdict[Hashable, float] = defaultdict(float)
    kept: dict[str, tuple[tuple[object, ...], str]] = {}
    for row in rows:
        highest[occasion(row)] = max(highest[occasion(row)], disturbance(row))
    for row in rows:
        rank = not is_unsafe_run(row), not is_valid_run(row), highest[occasion(row)]
        first_id, entry = planned_id(row["run_id"]), (rank, row["run_id"])
        kept[first_id] = min(kept.get(first_id, entry), entry)
    reason = "it was measured several times on a busy machine, and another attempt was kept"
    kept_ids = {run_id for _, run_id in kept.values()}
    return ((row["run_id"], reason) for row in rows if row["run_id"] not in kept_ids)


def _trials(rows: list[Run]) -> Iterator[tuple[str, str]]:
    with_peak = {search_of(row) for row in rows if row["peak_role"] == AT}
    trials = defaultdict(list)
    for row in rows:
        if row["peak_role"] == TRIAL and is_valid_run(row):
            trials[_point_of(_config_of(row))].append(row)
    for of_search in trials.values():
        best = max(reversed(of_search), key=itemgetter("throughput_rps"))
        has_peak = search_of(best) in with_peak
        yield from ((row["run_id"], _TRIAL) for row in of_search if has_peak or row is not best)


def _earlier_settings(rows: list[Run]) -> Iterator[tuple[str, str]]:
    """Yield the runs before one with other chosen settings. A failure replaced no answer."""
    for of_question in _by_question(rows):
        if not any(row["tuned"] or row["fitted"] for row in of_question):
            continue
        later: set[RunConfig] = set()
        later_valid: set[RunConfig] = set()
        for row in reversed(of_question):
            settings = reset_settings(_config_of(row), [*VARYING_IN_REPEATS, "planned"])
            if (later_valid if is_valid_run(row) else later) - {settings}:
                yield row["run_id"], "its question was measured again with other settings"
            later.add(settings)
            later_valid |= {settings} if is_valid_run(row) else set()


def _twins(rows: list[Run]) -> Iterator[tuple[str, str]]:
    """Yield the short twins of a full run, and all but the last of equal simulations."""
    for of_question in _by_question(rows):
        twins = defaultdict(list)
        for row in of_question:
            twins[row["seed"], row["backend"] == "simulation" or str(row["repeat"])].append(row)
        for group in twins.values():
            full = [row for row in group if row["run_length"] == "fixed" and is_valid_run(row)]
            short = [row for row in group if full and row["run_length"] != "fixed"]
            for row in short:
                yield row["run_id"], "it ended early, and has a full-length twin"
            simulated = [row for row in full or group if row["backend"] == "simulation"]
            for row in list(filter(is_valid_run, simulated))[:-1]:
                yield row["run_id"], "a later simulation had the same settings and seed"


def _by_question(rows: list[Run]) -> Iterator[list[Run]]:
    """Yield the runs of each question, except trials, in stored order."""
    groups = defaultdict(list)
    for row in rows:
        if row["peak_role"] != TRIAL:
            config, load_key = _config_of(row), LOAD_SETTINGS.get(row["peak_role"], "peak_role")
            groups[_point_of(config), config.peak_role, getattr(config, load_key)].append(row)
    return iter(groups.values())


def _point_of(config: RunConfig) -> RunConfig:
    """Return the user's settings, in a form that is the same for all these releases."""
    tuned, load_key = config.tuned.split(), LOAD_SETTINGS.get(config.peak_role, "peak_role")
    chosen = [*tuned, *config.planned.split(), load_key, "peak_role", *VARYING_IN_REPEATS]
    point = reset_settings(unfitted(config), chosen)
    return replace(point, tuned=normalize_tuned(tuned), planned="") if tuned else point


def _config_of(row: Run) -> RunConfig:
    """Return a run's settings. The user's files count by their digests, wherever they are."""
    config = replace(config_of(row), own_files=row["own_digests"])
    return replace(config, kv_trace="") if config.own_files else config
